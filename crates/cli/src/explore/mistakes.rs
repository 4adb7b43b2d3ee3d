//! The known mistakes of Kafka applications: how each shows in a run, and how it is usually fixed.

/// What the cluster saw the application do after the fault.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Signs {
    /// The application wrote with acks=0 or acks=1, and records were lost.
    pub(super) lost_with_weak_acks: bool,
    pub(super) lost_with_acks_all: bool,
    pub(super) reused_sequence: bool,
    /// The client has, or may have, reported a failed batch as delivered.
    pub(super) assumed_stored: bool,
    pub(super) reordered: bool,
    pub(super) stored_twice: bool,
    /// Whether equal records were stored, of which the cluster can't tell whether they are duplicates.
    pub(super) has_equal_records: bool,
    pub(super) never_stored: bool,
    pub(super) skipped: bool,
    pub(super) reread: bool,
    /// Every group's last commit is one below the end of what was read.
    pub(super) commits_one_too_low: bool,
    pub(super) passed_aborted_input: bool,
    pub(super) aborted: bool,
    pub(super) was_restarted: bool,
    /// The process of `--app` exited with code 0 before the test ended.
    pub(super) has_finished: bool,
    /// A static member was refused, because its predecessor had not left the group (KIP-848).
    pub(super) had_unreleased_instance_id: bool,
    /// A commit was refused, and the group neither committed nor was assigned partitions afterwards.
    pub(super) stopped_after_refused_commit: bool,
    /// A write or a transaction failed, and nothing was acknowledged afterwards.
    pub(super) stopped_writing: bool,
    /// The producer was fenced, or its sequence numbers were refused.
    pub(super) had_fatal_error: bool,
    /// Whether a promise is broken, or in a doubt that fails the run.
    pub(super) has_failed_promise: bool,
    pub(super) loops: bool,
}

/// How well a mistake fits a run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fit {
    No,
    /// Nothing contradicts it. This is enough if the fault is known to expose the mistake.
    Possible,
    /// The cluster saw it, or its typical effect.
    Likely,
}

fn fit(is_likely: bool, is_possible: bool) -> Fit {
    match (is_likely, is_possible) {
        (true, _) => Fit::Likely,
        (_, true) => Fit::Possible,
        _ => Fit::No,
    }
}

pub(super) struct Mistake {
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    pub(super) fix: &'static str,
    fit: fn(&Signs) -> Fit,
}

/// The mistakes with the clearest signs come first.
pub(super) const MISTAKES: &[Mistake] = &[
    Mistake {
        name: "weak-acks",
        title: "records are written with acks=0 or acks=1",
        fix: "Use acks=all, and min.insync.replicas=2 for the topic.",
        fit: |signs| fit(signs.lost_with_weak_acks, false),
    },
    Mistake {
        name: "weak-replication",
        title: "the topic's settings do not protect acknowledged records from this fault",
        fix: "Use three replicas, min.insync.replicas=2 and unclean.leader.election.enable=false. `kafka-playground search` tests such settings.",
        fit: |signs| fit(signs.lost_with_acks_all, false),
    },
    Mistake {
        name: "reused-sequence",
        title: "the client library reuses a sequence number",
        fix: "Use a library without this bug; KafkaJS 2.2.4 has it. Or turn idempotence off, and let consumers drop duplicates by an id.",
        fit: |signs| fit(signs.reused_sequence, false),
    },
    Mistake {
        name: "implicit-ack",
        title: "librdkafka reports a refused batch as delivered, because a later one was accepted (KAFKA-15591)",
        fix: "Set max.in.flight.requests.per.connection=1. Checking the delivery reports does not help.",
        fit: |signs| fit(signs.assumed_stored, false),
    },
    Mistake {
        name: "unreleased-instance-id",
        title: "a static member can't join while its predecessor's session lasts",
        fix: "Close the consumer on SIGTERM. After a crash, UNRELEASED_INSTANCE_ID is fatal until the session times out, so keep restarting.",
        fit: |signs| fit(signs.had_unreleased_instance_id, false),
    },
    Mistake {
        name: "no-rewind",
        title: "the consumer does not go back after an aborted transaction",
        fix: "After abortTransaction, seek every assigned partition to its committed offset.",
        fit: |signs| fit(signs.passed_aborted_input, signs.aborted && !signs.reread),
    },
    Mistake {
        name: "offset-reset",
        title: "an offset reset skips records",
        fix: "Use auto.offset.reset=earliest, or none and handle the error. With latest, a group also skips the start of a new partition. \
              No setting can read records that were deleted: keep them for longer than the consumer can lag.",
        fit: |signs| fit(signs.skipped, false),
    },
    Mistake {
        name: "reordering",
        title: "retries reorder records",
        fix: "Set enable.idempotence=true, and leave the retries to the producer. Also set max.in.flight.requests.per.connection=1, or its first \
              batch in a partition can still be overtaken (KAFKA-15591). With KafkaJS, or with a library that has no idempotence, \
              wait for the result of each send before the next one instead.",
        fit: |signs| fit(signs.reordered && !signs.reused_sequence && !signs.assumed_stored, false),
    },
    Mistake {
        name: "off-by-one",
        title: "the committed offset is one too low",
        fix: "Commit the offset of the next record to read: the processed record's offset plus one.",
        fit: |signs| fit(signs.commits_one_too_low && signs.reread, false),
    },
    Mistake {
        name: "failed-producer",
        title: "a producer that has failed for good is never replaced",
        fix: "After a fatal error, such as being fenced, exit and let a supervisor restart the application. Or create a new producer, \
              send again what has failed, and in a pipeline, seek the consumer back to its committed offsets. If the error should not be \
              fatal, update the client library.",
        fit: |signs| fit(signs.had_fatal_error && signs.stopped_writing, signs.stopped_writing),
    },
    Mistake {
        name: "refused-commit",
        title: "a refused commit stops the consumer",
        fix: "Catch the error of a commit that fails in a rebalance, and keep polling. The uncommitted records are delivered again.",
        fit: |signs| fit(signs.stopped_after_refused_commit, false),
    },
    Mistake {
        name: "ignored-send-result",
        title: "a record counts as sent before Kafka has acknowledged it",
        fix: "Check the result of every send; flush does not do that. Confirm a record, mark it as sent or commit its input only after its ack.",
        fit: |signs| {
            let is_explained = signs.aborted || signs.assumed_stored || (signs.had_fatal_error && signs.stopped_writing);
            fit(signs.never_stored && !is_explained, true)
        },
    },
    Mistake {
        name: "no-flush",
        title: "the producer is not flushed at shutdown",
        fix: "On SIGTERM, stop taking input, flush or close the producer and check the results. Only then commit and exit.",
        fit: |signs| fit(signs.never_stored && signs.was_restarted, false),
    },
    Mistake {
        name: "silent-exit",
        title: "the application exits with code 0 after an error, so it is not restarted",
        fix: "Exit with another code after an error. If your supervisor restarts it in any case, add `; exit 1` to a shell command in --app.",
        fit: |signs| fit(signs.has_finished && (signs.stopped_writing || signs.stopped_after_refused_commit), false),
    },
    Mistake {
        name: "resend",
        title: "a record is sent again although its first copy was stored",
        fix: "Let consumers drop duplicates by an id. Or use an idempotent producer, if your library has one, and leave the retries to it: it \
              can't recognize a record that you send again. In KafkaJS 2.2.4, leave idempotence off: it can lose records.",
        fit: |signs| fit(signs.stored_twice && !signs.reread && !signs.was_restarted && !signs.reused_sequence, signs.has_equal_records),
    },
    Mistake {
        name: "stuck-client",
        title: "the client library is stuck",
        fix: "Update the client library, and give every blocking call a time limit.",
        fit: |signs| fit(signs.loops, true),
    },
    Mistake {
        name: "late-transaction-request",
        title: "a late request ends the wrong transaction (KAFKA-17754)",
        fix: "Use a client and brokers with transaction version 2 (KIP-890), such as those of Kafka 4.0.",
        fit: |signs| fit(false, signs.has_failed_promise || signs.aborted),
    },
    Mistake {
        name: "commit-timeout",
        title: "a transaction's commit that has timed out is not repeated",
        fix: "After a timeout, call commit again, or close the producer and start over from the committed offsets. Don't abort or begin \
              another transaction: the first commit may still succeed.",
        fit: |_| Fit::Possible,
    },
    Mistake {
        name: "early-commit",
        title: "offsets are committed before the work is done",
        fix: "Commit a record only after it and all records before it are processed. Turn off automatic commits: some libraries, such as \
              librdkafka, commit even during synchronous work. With parallel workers, commit only up to the first unfinished record.",
        fit: |signs| fit(false, signs.was_restarted),
    },
    Mistake {
        name: "repeated-work",
        title: "work is repeated when records are delivered again",
        fix: "Make the work idempotent: store the record's id or offset together with its effect, and skip what is known. A transaction \
              covers only output to Kafka: when it aborts, also undo the changes to state in memory or in a database.",
        fit: |signs| fit(false, signs.reread || signs.stored_twice),
    },
    Mistake {
        name: "poison-record",
        title: "a record that can't be parsed stops the consumer",
        fix: "Catch parse errors for each record, also for a null value. Log the record or send it to a dead-letter topic, and go on.",
        fit: |_| Fit::Possible,
    },
];

/// The one or two mistakes that fit a run best. `exposes` names those that its fault usually exposes.
pub(super) fn diagnose(signs: &Signs, exposes: &[String]) -> Vec<&'static Mistake> {
    let expected = || exposes.iter().filter_map(|name| MISTAKES.iter().find(|mistake| mistake.name == name));
    let with = |fit: Fit| move |mistake: &&Mistake| (mistake.fit)(signs) == fit;
    let choices: [Vec<&Mistake>; 3] = [
        expected().filter(with(Fit::Likely)).take(2).collect(),
        MISTAKES.iter().filter(with(Fit::Likely)).take(1).collect(),
        expected().filter(with(Fit::Possible)).take(2).collect(),
    ];
    let mut best = choices.into_iter().find(|mistakes| !mistakes.is_empty()).unwrap_or_default();
    best.dedup_by_key(|mistake| mistake.name);
    best
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_producer_that_reuses_a_sequence_number_is_not_told_to_be_idempotent() {
        // Why: it is idempotent already. The duplicate and the wrong order are effects of the reuse, whatever the fault usually exposes.
        let signs = Signs { reused_sequence: true, stored_twice: true, reordered: true, ..Signs::default() };
        let found = diagnose(&signs, &["resend".into(), "reordering".into()]);
        assert_eq!(Vec::from_iter(found.iter().map(|mistake| mistake.name)), ["reused-sequence"]);
    }

    #[test]
    fn an_application_is_not_blamed_for_a_loss_with_acks_all() {
        // Why: it was told to check its results, although the only replica had lost its disk after the ack.
        let found = diagnose(&Signs { lost_with_acks_all: true, ..Signs::default() }, &["ignored-send-result".into()]);
        assert_eq!(Vec::from_iter(found.iter().map(|mistake| mistake.name)), ["weak-replication"]);
    }

    #[test]
    fn an_application_whose_library_reported_success_is_not_told_to_check_the_result() {
        // Why: it had checked every delivery report.
        let signs = Signs { assumed_stored: true, never_stored: true, skipped: true, ..Signs::default() };
        let found = diagnose(&signs, &["reordering".into(), "ignored-send-result".into()]);
        assert_eq!(Vec::from_iter(found.iter().map(|mistake| mistake.name)), ["implicit-ack"]);
    }
}
