//! Tests the verdicts for which the cluster has to infer which input a transactional pipeline has processed.

use crate::verdicts::{assert_verdict, run};
use kafka_playground::world::account::Finding;
use kafka_playground::world::promise::Outcome::{Broken, Kept, NotTested};

#[test]
fn a_monitor_of_the_input_does_not_read_for_a_pipeline() {
    // Why: the member left before the markers of its last transaction were written, and the monitor was then taken for its successor.
    let skipping = include_str!("runs/monitor-beside-skipping-member.txt");
    assert_eq!(assert_verdict(skipping, "effect-once", (NotTested, Some(Finding::PossibleSkip))), 2);
    assert_verdict(include_str!("runs/monitor-beside-correct-member.txt"), "effect-once", (Kept, None));
    // Why: a transaction does not name its consumer, so the monitor's reads hid the two records that the pipeline never fetched.
    for recording in [
        include_str!("runs/monitor-before-first-commit.txt"),
        include_str!("runs/monitor-after-first-commit.txt"),
        include_str!("runs/monitor-throughout.txt"),
    ] {
        assert_eq!(assert_verdict(recording, "read-all", (NotTested, Some(Finding::PossibleSkip))), 2);
    }
    assert!(run(include_str!("runs/monitor-beside-correct-assign.txt")).review().has_passed());
}

#[test]
fn a_retry_may_take_several_transactions() {
    // Why: the transaction for the filtered record has no output, and was compared with the whole aborted one.
    assert_verdict(include_str!("runs/split-retry.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
}

#[test]
fn a_pipeline_that_reads_aborted_input_gets_no_all_clear() {
    // Why: `read_uncommitted` is the default of the Java client, and a record that is aborted and sent again then takes effect twice.
    let scenario = |isolation| {
        format!(
            "cluster brokers=3 · topic in · topic out · producer source transactional.id=s · producer tx transactional.id=t \
             · begin source · produce source in value=a · abort source · begin source · produce source in value=a · commit source \
             · consumer c topics=in group=g auto.offset.reset=earliest enable.auto.commit=false isolation.level={isolation} · wait 5s \
             · begin tx · produce tx out value=A · offsets tx c · commit tx · wait 1s"
        )
    };
    assert_verdict(&scenario("read_uncommitted"), "effect-once", (NotTested, Some(Finding::AbortedInput)));
    assert!(!run(&scenario("read_uncommitted")).review().has_passed(), "it fails a run without promises too");
    assert_verdict(&scenario("read_committed"), "effect-once", (Kept, None));
}

#[test]
fn offsets_for_the_wrong_group_get_no_all_clear() {
    // Why: neither group looked like a pipeline, so the report left the promise out and said that all were kept.
    assert_verdict(include_str!("runs/wrong-group.txt"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn an_input_whose_offsets_are_never_committed_gets_no_all_clear() {
    // Why: only partitions with transactional commits were checked, so the other topic was processed twice unnoticed.
    assert_verdict(include_str!("runs/one-input-committed.txt"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn a_transaction_that_repeats_the_previous_outputs_gets_no_all_clear() {
    // Why: the offsets were in order and no two outputs were equal, although five inputs had taken effect twice.
    assert_verdict(include_str!("runs/kept-buffer.txt"), "effect-once", (NotTested, Some(Finding::UncertainEffect)));
}

#[test]
fn a_generated_key_that_never_comes_again_proves_no_omission() {
    // Why: a correct pipeline that gives each output a new UUID was called broken.
    assert_verdict(include_str!("runs/generated-keys.txt"), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
}

#[test]
fn an_abort_is_not_blamed_on_one_input_if_another_is_read_again() {
    // Why: a correct pipeline was called broken, because the transaction after the abort was for a topic that it filters.
    let recording = include_str!("runs/two-inputs.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    assert!(run(recording).review().has_passed());
}

#[test]
fn a_commit_without_its_refused_records_gets_no_all_clear() {
    // Why: the offsets were in order, although 18 of 20 inputs had no output.
    let recording = include_str!("runs/refused-outputs.txt");
    assert_eq!(assert_verdict(recording, "effect-once", (NotTested, Some(Finding::MissingFromCommit))), 18);
    assert!(!run(recording).review().has_passed());
}

#[test]
fn input_that_is_read_again_within_a_transaction_gets_no_all_clear() {
    // Why: the offsets were right and the outputs differed, so nothing showed that three inputs were processed twice.
    assert_verdict(include_str!("runs/reread-in-transaction.txt"), "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
}

#[test]
fn a_producer_without_offsets_may_or_may_not_belong_to_a_pipeline() {
    // Why: its commits were ignored, so a repeated input went unnoticed. Its aborts were blamed on a pipeline that only filters.
    let consumer = |name| format!("consumer {name} topics=in group=g auto.offset.reset=earliest enable.auto.commit=false · wait 5s");
    let scenario = |rest: &str| {
        format!(
            "cluster brokers=3 · topic in · topic out · producer p · producer x transactional.id=x · producer y transactional.id=y \
             · produce p in key=a · {} · {rest} · wait 1s",
            consumer("c")
        )
    };
    let output = |producer, value| format!("begin {producer} · produce {producer} out key=a value={value}");
    let again = format!("{} · commit x · close c · {} · {} · offsets y d · commit y", output("x", 1), consumer("d"), output("y", 2));
    assert_verdict(&scenario(&again), "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
    let filter = format!(
        "{} · offsets y c · commit y · produce p in key=b count=2 · wait 1s · begin x · produce x out key=z count=2 · abort x \
         · {} · offsets y c · commit y",
        output("y", 1),
        output("y", 2)
    );
    assert_verdict(&scenario(&filter), "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    assert!(run(&scenario(&filter.replace("x out", "x other"))).review().has_passed());
}

#[test]
fn an_abort_without_stored_output_can_lose_input() {
    // Why: only aborted records counted as evidence, so a run that lost four inputs passed.
    let recording = include_str!("runs/empty-abort.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    assert!(!run(recording).review().has_passed());
}

#[test]
fn transactional_input_does_not_replace_aborted_output() {
    // Why: the input has the same keys and was committed too, so the aborted output seemed to have been sent again.
    let recording = include_str!("runs/transactional-input.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    assert!(!run(recording).review().has_passed());
}

#[test]
fn an_application_may_process_aborted_input_in_a_way_that_the_cluster_cannot_see() {
    // Why: both pipelines are correct and broke the promise. Their requests look like those of one that forgets to seek back.
    for recording in [include_str!("runs/merged-after-abort.txt"), include_str!("runs/plain-dead-letter.txt")] {
        assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    }
}

#[test]
fn offsets_that_are_committed_twice_without_output_are_no_second_effect() {
    // Why: the promise was called broken, although each input is in the output once.
    assert_verdict(include_str!("runs/separate-commits.txt"), "effect-once", (NotTested, Some(Finding::SeparateCommit)));
    assert!(!run(include_str!("runs/separate-commits.txt")).review().has_passed(), "it fails a run without promises too");
}

#[test]
fn an_output_that_comes_again_only_after_a_restart_fails_the_run() {
    // Why: a commit that is too low by one is a common bug, and it passed like a pipeline that writes equal outputs on purpose.
    let recording = include_str!("runs/off-by-one.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
    assert!(!run(recording).review().has_passed());
    let step = |input| format!("produce p in value={input} · wait 1s · begin x · produce x out value=ok · offsets x c · commit x");
    let on_purpose = format!(
        "cluster brokers=3 · topic in · topic out · producer p · producer x transactional.id=x \
         · consumer c topics=in group=g auto.offset.reset=earliest enable.auto.commit=false · wait 5s · {} · {} · wait 1s",
        step("a"),
        step("b")
    );
    assert!(run(&on_purpose).review().has_passed());
}

#[test]
fn a_commit_marker_that_is_lost_leaves_the_transaction_hanging() {
    // Why: the marker had been appended once, so the records counted as committed although no `read_committed` consumer can read them.
    let scenario = "cluster brokers=3 · topic a replicas=1 flush.messages=2 · producer p transactional.id=t · begin p \
        · produce p a count=2 · commit p · wait 1s · power-loss 1 · wait 12s · start 1 · wait 1m";
    assert_verdict(scenario, "nothing-lost", (NotTested, Some(Finding::HangingTransaction)));
    assert_verdict(scenario, "effect-once", (NotTested, None));
}

#[test]
fn going_back_in_another_partition_does_not_excuse_an_omission() {
    // Why: only in-1 has the key of the aborted output, but the run passed because that key is also used by other inputs.
    let recording = include_str!("runs/wrong-rewind.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    assert!(!run(recording).review().has_passed());
}

#[test]
fn a_second_omission_does_not_hide_the_first() {
    // Why: two transactions had too few outputs, so neither was an exception, and the run passed.
    let recording = include_str!("runs/two-omissions.txt");
    assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossibleOmission)));
    assert!(!run(recording).review().has_passed());
}

#[test]
fn a_consumer_can_close_before_its_transaction_reveals_its_group() {
    // Why: its exit was forgotten when the markers were written, so the input that it had only fetched counted as processed.
    for recording in [include_str!("runs/closed-before-markers.txt"), include_str!("runs/restart-before-markers.txt")] {
        assert_verdict(recording, "effect-once", (NotTested, Some(Finding::UncertainEffect)));
    }
}

#[test]
fn a_commit_does_not_cover_a_record_that_is_fetched_later() {
    // Why: the record was dropped with the buffer and had no output, but it counted as read and committed.
    for recording in [include_str!("runs/commit-beyond-read.txt"), include_str!("runs/commit-beyond-read-seek.txt")] {
        assert_eq!(assert_verdict(recording, "effect-once", (Broken, Some(Finding::SkippedInput))), 1);
    }
}

#[test]
fn a_reset_does_not_undo_what_a_pipeline_has_committed() {
    // Why: the input above the reset counted as dropped, and broke the promise. Only the second reset, which passes input, is a doubt.
    assert_verdict(include_str!("runs/reset-and-corrected.txt"), "effect-once", (NotTested, Some(Finding::PlainCommit)));
}

#[test]
fn a_group_that_passes_an_equal_record_gets_no_all_clear() {
    // Why: it never fetched the second of two equal payments, but that one was taken for a duplicate of the first.
    for recording in [include_str!("runs/equal-record-skipped.txt"), include_str!("runs/equal-record-skipped-by-share-group.txt")] {
        assert_verdict(recording, "read-all", (NotTested, Some(Finding::PassedEqualRecord)));
        assert_verdict(recording, "read-within 30s", (NotTested, Some(Finding::PassedEqualRecord)));
    }
    assert_verdict(include_str!("runs/equal-input-skipped.txt"), "effect-once", (NotTested, Some(Finding::PassedEqualRecord)));
}

#[test]
fn a_run_without_transactions_has_no_doubt_about_a_pipeline() {
    // Why: a health check that peeked at a record made the report begin with a doubt about a pipeline that did not exist.
    assert_verdict(include_str!("runs/peek-without-transactions.txt"), "effect-once", (NotTested, None));
    assert_verdict(include_str!("runs/peek-without-transactions.txt"), "read-once", (NotTested, Some(Finding::UnattributedReads)));
}

#[test]
fn a_monitor_is_not_taken_for_the_consumer_of_a_pipeline() {
    // Why: its seek counted as the pipeline's skip, and its reads hid the pipeline's bugs. Only the real consumer had fetched the offsets.
    let broken = |recording| Vec::from_iter(run(recording).review().verdicts.iter().filter(|of| of.outcome == Broken).map(|of| of.finding));
    assert_eq!(broken(include_str!("runs/monitor-seeks.txt")), []);
    assert_eq!(broken(include_str!("runs/monitor-and-repeat.txt")), [Some(Finding::EffectTwice)]);
    assert!(!run(include_str!("runs/monitor-and-no-seek.txt")).review().has_passed());
}

#[test]
fn a_refused_output_that_never_comes_again_fails_the_run() {
    // Why: only stored outputs were compared by key, so the run passed without the output of one input.
    // An input that was written in a transaction has the same key, and must not be taken for that output.
    for recording in [include_str!("runs/refused-output-not-repeated.txt"), include_str!("runs/refused-output-of-transactional-input.txt")]
    {
        assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossibleOmission)));
        assert!(!run(recording).review().has_passed());
    }
}

#[test]
fn repeated_output_fails_the_run_if_the_group_went_back_before_both_copies() {
    // Why: only a step back between the two copies counted, but an application can first finish the records that it has polled.
    for recording in [include_str!("runs/repeat-of-polled-batch.txt"), include_str!("runs/repeat-of-polled-batches.txt")] {
        assert_verdict(recording, "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
    }
}

#[test]
fn an_empty_input_partition_does_not_hide_repeated_output() {
    // Why: the repeat was attributed to the first partition, which had no record to report.
    assert_verdict(include_str!("runs/repeat-beside-empty-partition.txt"), "effect-once", (NotTested, Some(Finding::PossibleRepeat)));
}
