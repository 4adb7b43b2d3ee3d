//! Tests the verdicts on transactional pipelines of simulated clients.

use crate::verdicts::{assert_says, assert_verdict, report, run};
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

pub(crate) const PIPELINE: &str = "cluster brokers=3 · topic in replicas=1,2,3 · topic out replicas=2,3,1 · producer seed · producer tx transactional.id=t \
    · consumer c1 topics=in group=g enable.auto.commit=false auto.offset.reset=earliest isolation.level=read_committed \
    · consumer check topics=out group=check auto.offset.reset=earliest isolation.level=read_committed · wait 8s \
    · produce seed in value=a · wait 1s · begin tx · produce tx out value=A";

#[test]
fn a_pipelines_lost_output_breaks_its_promise() {
    // Why: the input stays committed, so it never takes effect.
    let lost =
        format!("{} · offsets tx c1 · commit tx · wait 1s · lose-disk 2 · wait 30s", PIPELINE.replace("replicas=2,3,1", "replicas=2"));
    assert_verdict(&lost, "effect-once", (Broken, Some(Finding::LostOutput)));
}

#[test]
fn a_pipeline_must_read_or_send_again_after_an_abort() {
    // Why: a consumer does not go back by itself when a transaction is aborted, so the next commit passes over its input (KAFKA-17582).
    let next = "produce seed in value=b · wait 1s · produce tx out value=B · offsets tx c1 · commit tx · wait 2s";
    let forgets = format!("{PIPELINE} · abort tx · begin tx · {next}");
    assert_verdict(&forgets, "effect-once", (Broken, Some(Finding::NoEffect)));
    for cure in ["seek c1 in-0 0 · wait 1s · begin tx · produce tx out value=A2", "begin tx · produce tx out value=A"] {
        let mended = format!("{PIPELINE} · abort tx · {cure} · {next}");
        assert_eq!(assert_verdict(&mended, "effect-once", (Kept, None)), 2);
        assert_eq!(assert_verdict(&mended, "no-aborted-read", (Kept, None)), 1);
        assert_eq!(assert_verdict(&mended, "nothing-lost", (Kept, None)), 4, "the aborted record does not count");
        assert!(run(&mended).review().has_passed(), "{}", report(&run(&mended)));
    }
    let too_far = format!("{PIPELINE} · produce seed in value=b · wait 1s · abort tx · seek c1 in-0 1 · wait 1s · begin tx · {next}");
    assert_verdict(&too_far, "effect-once", (Broken, Some(Finding::NoEffect)));
    let other = "producer ty transactional.id=u · begin ty · produce seed in value=b · wait 1s · produce ty out value=B · offsets ty c1 · commit ty";
    // The aborting producer has never committed offsets, so it may also belong to another application.
    assert_verdict(&format!("{PIPELINE} · abort tx · {other} · wait 2s"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    let refused = PIPELINE.replace("begin tx", "on Produce out error INVALID_RECORD · begin tx");
    assert_verdict(&format!("{refused} · abort tx · begin tx · {next}"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    // An application can read its input again and drop it as seen, or commit its offset before its output.
    let drops = format!("{PIPELINE} · abort tx · seek c1 in-0 0 · wait 1s · begin tx · offsets tx c1 · commit tx");
    let commits_first = PIPELINE.replace("begin tx", "begin tx · offsets tx c1 · commit tx · begin tx") + " · abort tx";
    for scenario in [drops, commits_first] {
        assert_verdict(&format!("{scenario} · begin tx · {next}"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    }
    let without_offsets = format!("{PIPELINE} · commit tx · seek c1 in-0 0 · wait 1s · begin tx · produce tx out value=A2 · {next}");
    assert_verdict(&without_offsets, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    // The output of a retry from memory may differ, for example in a timestamp.
    let differs = format!("{PIPELINE} · abort tx · begin tx · produce tx out value=A2 · {next}");
    assert_verdict(&differs, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    let repeats =
        format!("{PIPELINE} · offsets tx c1 · commit tx · wait 1s · seek c1 in-0 0 · wait 1s · begin tx · produce tx out value=A · {next}");
    assert_verdict(&repeats, "effect-once", (Broken, Some(Finding::EffectTwice)));
    // An application can also repeat a batch from memory, without reading it again.
    let from_memory =
        format!("{PIPELINE} · offsets tx c1 · commit tx · begin tx · produce tx out value=A · offsets tx c1 · commit tx · wait 2s");
    assert_verdict(&from_memory, "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
}

#[test]
fn a_commit_outside_of_a_transaction_is_not_exactly_once() {
    // Why: `enable.auto.commit` is on by default, and commits the input of an aborted transaction.
    let next = "produce seed in value=b · wait 1s · begin tx · produce tx out value=B · offsets tx c1 · commit tx · wait 1s";
    assert_verdict(&format!("{PIPELINE} · abort tx · commit c1 · {next}"), "effect-once", (Broken, Some(Finding::NoEffect)));
    assert_verdict(&format!("{PIPELINE} · commit c1 · commit tx · {next}"), "effect-once", (NotTested, Some(Finding::PlainCommit)));
}

#[test]
fn an_aborted_record_is_never_late() {
    // Why: a `read_committed` consumer waits for the end of the transaction, and then has nothing to read.
    let scenario = format!("{PIPELINE} · wait 50s · abort tx · wait 1s · begin tx · produce tx out value=B · commit tx · wait 1s");
    assert_verdict(&scenario, "read-within 30s", (Kept, None));
}

#[test]
fn an_empty_transaction_is_committed_at_once() {
    // Why: the producer sends no request for it, so its commit seemed to wait for ever.
    let scenario = format!("{PIPELINE} · commit tx · begin tx · commit tx · wait 1m");
    assert_verdict(&scenario, "write-within 20s", (Kept, None));
}

#[test]
fn a_pipeline_must_go_back_in_every_partition() {
    // Why: only the first commit after the abort was checked, and that one belonged to the partition that was read again.
    let scenario = PIPELINE.replace("in replicas=1,2,3", "in replicas=1,2,3/1,2,3").replace("in value=a", "in partition=0 value=a")
        + " · produce seed in partition=1 value=b · wait 1s · produce tx out value=B · abort tx · seek c1 in-0 0 · wait 1s \
           · begin tx · produce tx out value=A · offsets tx c1 · commit tx · wait 2s";
    assert_verdict(&scenario, "effect-once", (Broken, Some(Finding::NoEffect)));
}

#[test]
fn outputs_that_differ_do_not_hide_a_second_processing() {
    // Why: with a timestamp in each output, only the reads and the offsets show that an input may have taken effect twice.
    let committed = format!("{PIPELINE} · offsets tx c1 · commit tx");
    let again = format!("{committed} · begin tx · produce tx out value=A2 · offsets tx c1 · commit tx · wait 1s");
    assert_verdict(&again, "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
    let own = "assign=in-0 group=g enable.auto.commit=false auto.offset.reset=earliest";
    let rivals = PIPELINE.replace(
        "consumer c1 topics=in group=g enable.auto.commit=false auto.offset.reset=earliest",
        &format!("consumer c2 {own} · consumer c1 {own}"),
    ) + " · offsets tx c1 · commit tx · producer ty transactional.id=u · produce seed in value=b · wait 1s \
           · begin ty · produce ty out value=A2 · produce ty out value=B · offsets ty c2 · commit ty · wait 1s";
    assert_verdict(&rivals, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

const CONSUMER: &str = "consumer c topics=in group=g auto.offset.reset=earliest enable.auto.commit=false isolation.level=read_committed";

/// The lines with which the pipeline writes one output, and commits what it has read.
fn process(output: &str) -> String {
    format!("wait 1s · begin p · produce p out {output} · offsets p c · commit p · wait 1s")
}

#[test]
fn input_that_the_log_loses_is_not_taken_for_the_record_that_replaces_it() {
    // Why: only offsets were compared. A dropped record seemed to be committed, and a new one seemed to be processed twice.
    let start = format!(
        "cluster brokers=3 · topic out replicas=2,3 · producer p transactional.id=x · consumer w topics=out group=w · wait 8s · broker 4 \
         · broker 5 · topic in replicas=4,5 unclean.leader.election.enable=true · producer s · {CONSUMER} · wait 10s · produce s in value=a \
         · wait 3s · {} · stop 5 · wait 2s · produce s in value=b",
        process("value=a")
    );
    let dropped = format!("wait 1s · close c · kill 4 · start 5 · wait 30s · {CONSUMER} · wait 10s");
    let processed = format!("produce s in value=b2 · {} · kill 4 · start 5 · wait 40s", process("value=b"));
    for middle in [dropped, processed] {
        let scenario = format!("{start} · {middle} · produce s in value=c · {}", process("value=c"));
        assert_verdict(&scenario, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    }
}

#[test]
fn output_that_compaction_undoes_is_lost() {
    // Why: the new leader had missed the pipeline's tombstone, and only `nothing-lost` said so.
    let scenario = format!(
        "cluster brokers=3 log.cleaner.backoff.ms=1000 · topic in replicas=1,3 · topic out replicas=1,2,3 cleanup.policy=compact \
         segment.ms=1000 min.cleanable.dirty.ratio=0.01 delete.retention.ms=1000 · producer s · producer p transactional.id=x · {CONSUMER} \
         · wait 8s · produce s in value=a · {} · produce s in value=delete · stop 2 · wait 3s · {} · {} · start 2 · wait 10s \
         · reassign out-0 2,1,3 · wait 2s · elect preferred out-0 · wait 3s",
        process("key=a value=a"),
        process("key=a"),
        ["wait 1s · produce s out key=f value=x · wait 4s"; 6].join(" · ")
    );
    assert_verdict(&scenario, "effect-once", (Broken, Some(Finding::LostOutput)));
}

#[test]
fn input_that_is_removed_before_the_pipeline_starts_gets_no_all_clear() {
    // Why: only `read-all` noticed it, so that `promise effect-once` made the run pass.
    let scenario = format!(
        "cluster brokers=3 log.retention.check.interval.ms=5000 · topic in retention.ms=30000 · topic out · producer s \
         · producer p transactional.id=x · {CONSUMER} · isolate c · produce s in value=a · wait 60s · heal c · wait 10s · produce s in value=b · {}",
        process("value=b")
    );
    assert_verdict(&scenario, "effect-once", (NotTested, Some(Finding::RemovedUnread)));
}

#[test]
fn skipped_input_has_no_effect_until_a_transaction_commits_it() {
    // Why: it was enough that the group read the record later, outside of any transaction.
    let scenario = "cluster brokers=3 · topic t replicas=1,2,3 min.insync.replicas=2 · topic o · producer i \
        · producer p transactional.id=x · consumer c topics=t group=g auto.offset.reset=earliest enable.auto.commit=false \
        · produce i t value=a · wait 5s · begin p · produce p o value=A · offsets p c · commit p · poll c off \
        · produce i t value=b count=2 · seek c t-0 2 · poll c on · wait 2s · begin p · produce p o value=B1 · offsets p c · commit p \
        · wait 1s · seek c t-0 1 · wait 1s";
    assert_eq!(assert_verdict(scenario, "effect-once", (Broken, Some(Finding::SkippedInput))), 1);
}

#[test]
fn half_of_a_committed_transaction_fails_the_run() {
    // Why: the debit was stored and the credit was not, but the check ran only for producers that commit offsets.
    let recording = include_str!("runs/half-transaction.txt");
    assert_eq!(assert_verdict(recording, "nothing-lost", (NotTested, Some(Finding::MissingFromCommit))), 1);
    assert!(!run(recording).review().has_passed());
}

#[test]
fn one_output_can_replace_several_aborted_ones_with_its_key() {
    // Why: the committed total was right, and `effect-once` was broken.
    assert_verdict(include_str!("runs/summary-after-abort.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
}

#[test]
fn aborted_output_may_not_belong_to_the_committed_input() {
    // Why: a correct filter was told that an input without any output had missed its effect.
    assert_verdict(include_str!("runs/filter-commits-prefix.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    assert_verdict(include_str!("runs/filter-aborts-other-work.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
}

#[test]
fn aborted_output_that_never_returns_to_its_topic_is_no_all_clear() {
    // Why: a filter has no usual number of outputs, and then a missing one went unnoticed.
    assert_verdict(include_str!("runs/abort-beside-other-pipeline.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    assert_verdict(include_str!("runs/abort-retried-in-one-topic.txt"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    assert_verdict(include_str!("runs/abort-after-early-commit.txt"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    assert_verdict(include_str!("runs/abort-after-refused-output.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
}

#[test]
fn an_equal_output_of_later_input_does_not_replace_an_aborted_one() {
    // Why: if the number of outputs varies, a counter's next "+1" looked like the retry of the aborted one.
    let scenario = format!(
        "{PIPELINE} · offsets tx c1 · commit tx · produce seed in value=b · wait 1s · begin tx · offsets tx c1 · commit tx \
         · produce seed in value=c · wait 1s · begin tx · produce tx out value=1 · abort tx · produce seed in value=d · wait 1s \
         · begin tx · produce tx out value=1 · offsets tx c1 · commit tx · wait 2s"
    );
    assert_verdict(&scenario, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn a_replay_without_surplus_output_may_be_harmless() {
    // Why: a pipeline that drops repeated input was told that it had processed it twice.
    assert_verdict(include_str!("runs/deduplicated-replay.txt"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn another_producer_may_forward_aborted_input() {
    // Why: a dead letter looks like the output of another pipeline, so neither verdict is certain.
    assert_verdict(include_str!("runs/dead-letter-by-other-producer.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
}

#[test]
fn a_refused_send_that_joins_the_next_transaction_was_not_committed() {
    // Why: the application got an exception and aborted, a consumer read the record, and all promises were kept.
    let scenario = "cluster brokers=3 offsets.topic.num.partitions=2 transaction.state.log.num.partitions=2 · topic t replicas=1,2,3 \
        · producer p transactional.id=x max.block.ms=3000 \
        · consumer c topics=t group=g auto.offset.reset=earliest isolation.level=read_committed · wait 8s · begin p \
        · produce p t key=k value=a · cut p 1 · cut p 2 · cut p 3 · abort p · heal · wait 15s \
        · produce p t key=k value=REFUSED · abort p · begin p · produce p t key=k value=good · commit p · wait 3s · read c";
    assert_verdict(scenario, "no-aborted-read", (Broken, Some(Finding::AbortedRead)));
    assert_verdict(&scenario.replace("key=k", "partition=0"), "no-aborted-read", (Broken, Some(Finding::AbortedRead)));
}

#[test]
fn a_retry_in_a_transaction_or_without_acks_does_not_hide_a_failure() {
    // Why: only the last attempt of a record was judged, so the failed write and its place in the order were forgotten.
    for recording in [include_str!("runs/retry-in-aborted-transaction.txt"), include_str!("runs/refused-retry-without-acks.txt")] {
        assert_verdict(recording, "write-within 60s", (Broken, Some(Finding::WriteFailed)));
        assert_verdict(recording, "key-order", (NotTested, Some(Finding::PossibleGap)));
    }
    assert_verdict(include_str!("runs/late-retry-in-transaction.txt"), "key-order", (NotTested, Some(Finding::UncertainOrder)));
}

#[test]
fn a_committed_retry_that_is_lost_later_is_no_failed_write() {
    // Why: the retry counted only while it was stored.
    let loss = "wait 2s · lose-disk 1 · lose-disk 2 · lose-disk 3 · start 1 · start 2 · start 3 · wait 20s · promise write-within 10s";
    let lab = run(&format!("{}{loss}", include_str!("runs/late-retry-in-transaction.txt")));
    assert_eq!(lab.review().verdicts[0].outcome, NotTested);
}

#[test]
fn input_of_an_instance_with_another_client_id_may_have_had_no_effect() {
    // Why: that instance never committed, so the group seemed to begin after the input of its aborted transaction.
    let recording = include_str!("runs/abort-under-another-client-id.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    assert_verdict(recording, "read-all", (NotTested, Some(Finding::PossiblyDropped)));
}

#[test]
fn a_late_start_casts_doubt_only_on_a_pipeline_that_exists() {
    // Why: the report of a run without transactions named a reason to doubt `effect-once`.
    let late = "producer p · topic t · consumer late topics=t,u group=late allow.auto.create.topics=false · wait 8s · produce p t \
        · topic u · produce p u · wait 400s · produce p u · wait 2s";
    assert_verdict(&format!("cluster brokers=3 · {late}"), "read-all", (NotTested, Some(Finding::LateStart)));
    assert_verdict(&format!("cluster brokers=3 · {late}"), "effect-once", (NotTested, None));
    assert_verdict(&format!("{PIPELINE} · offsets tx c1 · commit tx · {late}"), "effect-once", (NotTested, Some(Finding::LateStart)));
}

#[test]
fn a_key_that_comes_again_after_a_restart_is_no_sign_of_harm_with_one_output_per_input() {
    // Why: this pipeline is correct, and failed its run because the first instance had fetched ahead.
    let recording = include_str!("runs/key-again-after-restart.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    assert!(run(recording).review().has_passed());
}

#[test]
fn a_doubt_names_the_input_whose_offset_was_committed_twice() {
    // Why: it named the first input of the run, which was in order.
    assert_says(&run(include_str!("runs/transaction-from-memory.txt")), &["may have processed in-0@3 twice"]);
}

#[test]
fn a_replay_after_a_reset_is_a_second_effect_if_it_joins_the_first_output() {
    // Why: every reset excused a replay with other outputs, although the topic then has two outputs for one input.
    let replay = |topic: &str| {
        format!(
            "{PIPELINE} · offsets tx c1 · commit tx · topic other replicas=1,2,3 · close c1 · reset g in-0@0 · start c1 · wait 10s \
             · begin tx · produce tx {topic} value=again · offsets tx c1 · commit tx · wait 2s"
        )
    };
    assert_verdict(&replay("out"), "effect-once", (Broken, Some(Finding::EffectTwice)));
    assert_verdict(&replay("other"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn committed_input_that_is_read_again_is_no_second_effect_without_a_surplus_of_outputs() {
    // Why: a correct pipeline that rebuilt its state from its input was called broken, because two of its tombstones were equal.
    for recording in [include_str!("runs/state-rebuilt-from-input.txt"), include_str!("runs/state-rebuilt-by-other-consumer.txt")] {
        assert_verdict(recording, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
        assert!(run(recording).review().has_passed(), "{}", report(&run(recording)));
    }
    // Each input has two outputs. The pipeline goes back over the first input, and then gets a second one.
    for back in ["seek c1 in-0 0", "close c1 · reset g in-0@0 · start c1"] {
        let scenario = |outputs: &[&str]| {
            let outputs: String = outputs.iter().map(|value| format!("produce tx out value={value} · ")).collect();
            format!(
                "{PIPELINE} · produce tx out value=done · offsets tx c1 · commit tx · wait 1s · {back} · wait 10s · produce seed in value=b \
                 · wait 1s · begin tx · {outputs}offsets tx c1 · commit tx · wait 2s"
            )
        };
        assert_verdict(&scenario(&["B", "done"]), "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
        assert_verdict(&scenario(&["A", "done", "B", "done"]), "effect-once", (Broken, Some(Finding::EffectTwice)));
    }
}

#[test]
fn a_new_input_may_explain_all_outputs_after_a_reset() {
    // Why: a pipeline that dropped the replayed inputs was called broken, because its next input had three outputs.
    assert_verdict(include_str!("runs/replay-dropped-after-reset.txt"), "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
}

#[test]
fn a_single_transaction_with_a_surplus_gets_no_all_clear_after_a_reread() {
    // Why: two of four inputs took effect twice, but there was no other transaction to compare the six outputs with.
    assert_verdict(include_str!("runs/buffer-kept-at-rebalance.txt"), "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
}

#[test]
fn a_replay_into_a_new_output_topic_is_not_a_second_effect() {
    // Why: this is how Kafka Streams is reset, and the correct application broke a default promise.
    let recording = include_str!("runs/reprocessing-after-reset.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    assert!(run(recording).review().has_passed());
}

#[test]
fn input_that_is_never_committed_and_read_again_gets_no_all_clear() {
    // Why: only the partitions with a commit were examined, so each restart could process a whole topic again unnoticed.
    assert_verdict(include_str!("runs/forgotten-topic.txt"), "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
    assert_says(&run(include_str!("runs/forgotten-topic.txt")), &["near input refunds-0@0"]);
    assert_verdict(include_str!("runs/forgotten-topic-without-keys.txt"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn a_kept_pipeline_counts_the_input_that_it_has_not_committed() {
    // Why: that input takes effect again after the next restart, and the verdict did not say that it leaves it out.
    let lab = run(&format!("{PIPELINE} · offsets tx c1 · commit tx · produce seed in value=later · wait 2s"));
    assert_says(&lab, &["Not checked: 1 record that a pipeline read and no transaction committed."]);
}

#[test]
fn outputs_that_repeat_after_offsets_went_to_the_wrong_place_fail_the_run() {
    // Why: no transaction had committed the offsets of the group that read, so it did not count as a pipeline.
    for recording in [include_str!("runs/offsets-of-other-group.txt"), include_str!("runs/offsets-of-output-topic.txt")] {
        assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
        assert!(!run(recording).review().has_passed());
    }
    // Without any offsets, the application may only be meant to process its input at least once.
    assert_verdict(include_str!("runs/offsets-never-sent.txt"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    assert!(run(include_str!("runs/offsets-never-sent.txt")).review().has_passed());
}
