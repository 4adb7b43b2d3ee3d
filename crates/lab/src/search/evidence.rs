//! What the result of a search rests on. A search that finds nothing is an all-clear only if records were at risk and faults struck.

use super::durations::outlasting;
use super::fault::FaultKind;
use super::run::{Injection, SearchRun};
use super::traffic::LateWrite;
use super::variants::MIN_CONNECT_TIMEOUT;
use crate::cluster::apply::Refusal;
use crate::kafka::clients::producer::{Partitioner, ProducerConfig};
use crate::kafka::errors::ErrorCode;
use crate::kafka::record::{TopicPartition, is_internal};
use crate::lab::runner::ScenarioResult;
use crate::language::command::{Command, Promise};
use crate::sim::{MILLISECOND, Micros, NodeId, SECOND};
use crate::world::UnappliedCommand;
use crate::world::World;
use crate::world::account::{ClientStats, Finding};
use crate::world::promise::{Outcome, PromiseVerdict};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The search only samples the times of writes, and the time between two faults. Times that it had not tried made waits 6% and 9% longer.
const CLOSE_TO_LIMIT_PERCENT: Micros = 90;
/// How long TCP waits before it first repeats an attempt to connect (RFC 6298).
const FIRST_CONNECT_RETRY: Micros = SECOND;
/// How much later a ZooKeeper session can expire with the default `tickTime` of 3 s than with the simulated one of 500 ms.
const DEFAULT_TICK_DELAY: Micros = 2_500 * MILLISECOND;

/// The result of a search, or of one of its runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SearchOutcome {
    Kept,
    Broken,
    NotTested(NotTestedReason),
}

impl SearchOutcome {
    pub(super) fn of(verdict: &PromiseVerdict) -> SearchOutcome {
        match verdict.outcome {
            Outcome::Broken => SearchOutcome::Broken,
            Outcome::NotTested => SearchOutcome::NotTested(NotTestedReason::NotExercised),
            Outcome::Kept => SearchOutcome::Kept,
        }
    }
}

/// Why a search that found nothing says nothing about its promise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NotTestedReason {
    /// Kafka refused a line of the scenario, so the cluster is not the one that the user described.
    Refused(RefusedLine),
    NoTraffic,
    /// Records were sent with acks=0. Up to `missing` of them were not stored in a run with faults.
    NoAcksRequested {
        missing: u64,
    },
    /// Even without a fault, no record was acknowledged in these partitions. The list is empty if no send got as far as a partition.
    NothingAcknowledged {
        partitions: Vec<String>,
    },
    /// Even without a fault, these producers got no record acknowledged.
    ProducersFailed {
        producers: Vec<String>,
    },
    /// The promise is about consumers, but none read a record.
    NothingRead,
    /// The promise is `effect-once`, but the traffic adds no offsets to a transaction. The default traffic never does.
    NoOffsetsInTraffic,
    /// The search was stopped, or is still running.
    Unfinished,
    /// The report covers only some shards of the search.
    OtherShards,
    /// No fault could be injected, or none affects a partition with records.
    NoFaultStruck,
    /// This `on` or `after` line of the scenario had no effect in any run.
    IdleLine(String),
    /// Long after these faults, the promise was still in doubt, for example because a group never read a record. The list
    /// is empty if that is so without any fault.
    Undecided {
        faults: Vec<String>,
    },
    /// Most controllers lost their disks together. Whether the metadata survives is then a matter of chance.
    ElectionRace,
    /// After these faults, a replica that lacked an acknowledged record could have been elected by reconnecting first.
    UncleanRace {
        faults: Vec<String>,
    },
    /// After these faults, a partition that is written with acks=1 can change its leader. A write at that moment can be lost.
    EarlyAckRace {
        faults: Vec<String>,
    },
    /// After these faults, a consumer moved its position to the end of a log. It skipped nothing only because no record was written then.
    ResetToLatest {
        faults: Vec<String>,
    },
    /// After these faults, a consumer moved its position to the start of a log. Whether it then reads records again can depend on a race.
    ResetToEarliest {
        faults: Vec<String>,
    },
    /// After these faults, two consumers of a group had the same partition, or could have with other timing.
    TwoOwners {
        faults: Vec<String>,
    },
    /// After these faults, a member's request or session timed out. With other timing, its session may expire before it commits.
    SessionAtRisk {
        faults: Vec<String>,
    },
    /// After these faults, a share consumer lost its session with a leader. It had no unacknowledged record then only by chance.
    ShareSessionLost {
        faults: Vec<String>,
    },
    /// With these faults, a leader left a share consumer's fetch unanswered. A record that it acquires for one can wait until they end.
    ShareFetchStalled {
        faults: Vec<String>,
    },
    /// Other members of this share consumer's group got all records of the search.
    IdleShareConsumer {
        consumer: String,
    },
    /// With this fault and `truncate=hw`, the order in which brokers are fenced decides whether records are lost.
    TruncationRace {
        fault: String,
    },
    /// This share consumer still holds records at the end of a run. Once their locks expire, the next member that fetches gets them again.
    UnacknowledgedRecords {
        consumer: String,
    },
    /// These faults lost an acknowledged record. No group skipped it only because it had been read just before.
    LostAfterRead {
        faults: Vec<String>,
    },
    /// These faults lost a record that had been read. If its ack had been slower, a retry would have let the group read it again.
    RetryAfterRead {
        faults: Vec<String>,
    },
    /// With this fault, all in-sync replicas of a partition that does not flush every record have lost power. That did no harm by chance.
    FlushedByChance {
        fault: String,
        partition: String,
    },
    /// With these faults, records waited for a reader for almost as long as this setting allows, or longer.
    RetentionExceeded {
        faults: Vec<String>,
        setting: String,
    },
    /// These faults caused a wait that almost broke the promise. With other timing, it may be longer.
    CloseToLimit {
        faults: Vec<String>,
    },
    /// These faults caused a wait for a ZooKeeper session. With ZooKeeper's default `tickTime`, it can exceed the promised time.
    LateSessionExpiry {
        faults: Vec<String>,
    },
    /// A client waited until these faults were over. If TCP had needed one more attempt, the wait could have broken the promise.
    LateRetransmission {
        faults: Vec<String>,
    },
    /// With these faults, a transaction outlived its timeout, but no periodic check fell into that time.
    TransactionTooLong {
        faults: Vec<String>,
    },
    /// With these faults, a partition was offline for longer than a record may wait for its readers. It had no unread record by chance.
    OfflineTooLong {
        faults: Vec<String>,
        partition: String,
    },
    /// After these faults, a producer without idempotence retried a batch. With other traffic, a later batch may overtake it.
    UnorderedRetry {
        faults: Vec<String>,
    },
    /// After these faults, a producer could send a stored batch again without idempotence, or with a new epoch.
    UnrecognizedRetry {
        faults: Vec<String>,
    },
    /// After these faults, a producer gave up on a record. With other traffic, a later record may succeed and leave a gap.
    FailedRecord {
        faults: Vec<String>,
    },
    /// After these faults, a producer retried almost as often as `retries` allows. With other traffic, it may give up.
    FewRetriesLeft {
        faults: Vec<String>,
    },
    /// These faults took a partition below its minimum ISR. A producer with few retries may give up if it writes just then.
    BelowMinIsr {
        faults: Vec<String>,
    },
    /// These faults lost records of an internal topic. A pipeline can then process its input again, but the search repeats no transaction.
    CoordinatorStateLost {
        faults: Vec<String>,
    },
    /// This producer spreads the records of a key over several partitions. The traffic of the search names its partitions.
    KeysIgnored {
        producer: String,
    },
    /// This producer has an outdated number of partitions for this topic. The traffic of the search names its partitions.
    StaleMetadata {
        producer: String,
        topic: String,
    },
    /// This group has not noticed this new partition by the end of the run without faults, so its rebalance is still to come.
    PendingRebalance {
        group: String,
        partition: String,
    },
    /// The traffic of the search commits the transaction that this producer has open at the end of the scenario.
    OpenTransaction {
        producer: String,
    },
    /// This topic has grown, and earlier records with keys are still unread. The traffic of the search has other keys.
    KeysMoved {
        topic: String,
    },
    /// This group's committed offset is beyond the end of this partition. The traffic of the search may be too little to reach it.
    OffsetBeyondEnd {
        group: String,
        partition: String,
    },
    /// A fault can outlast the `delete.retention.ms` of this compacted topic. The traffic of the search has no tombstone.
    NoDeletions {
        topic: String,
    },
    /// This setting lets this client wait for more records, and that time plus the longest wait breaks the promise. The traffic of the
    /// search does not make the client wait.
    LongBatchingWait {
        client: String,
        setting: String,
    },
    /// This producer kept a transaction open for this long in the scenario. That time plus the longest wait exceeds the promised time or
    /// the transaction's timeout. The traffic of the search commits at once.
    LongTransaction {
        producer: String,
        duration: Micros,
    },
    /// The scenario sends a record with this many bytes of key and value to this topic, and this replica's `max.message.bytes` may be too
    /// low for it. The records of the search are small.
    LargeRecord {
        topic: String,
        broker: i32,
        bytes: usize,
    },
    /// A link or a disk of the scenario is so slow that the traffic and its timing decide whether a timeout expires.
    DelayNearTimeout,
    /// The scenario's waiting lines change the cluster more often than the search repeats its traffic.
    TooManyChanges,
    /// This node may fail, but starts only after the search has begun.
    LateNode(String),
    /// This producer runs only after the search has begun, so the default traffic leaves it out, and it has written nothing.
    LateProducer(String),
    /// A waiting line starts a stream to this topic, which would miss the restarts before it.
    LateStream(String),
    /// This partition is added after the search has begun, and the default traffic does not write to it.
    LatePartition(String),
    /// The scenario has broken the promise before the search began, and the search found no further harm.
    AlreadyBroken,
    /// A rolling restart can't begin, because a node is down or a replica is out of sync.
    Unhealthy,
    /// Nothing that the promise is about happened in any run.
    NotExercised,
}

/// A command of a scenario with the error that Kafka answered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedLine {
    pub command: String,
    pub error: String,
}

/// What the runs of a search have observed. The counts of records are those of the run without faults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evidence {
    pub refused: Option<RefusedLine>,
    /// Whether the scenario itself breaks the promise. The runs of the search then count only the harm that follows it.
    #[serde(default)]
    pub is_already_broken: bool,
    /// The configurations that the scenario sets, and that the simulation ignores.
    #[serde(default)]
    pub unsimulated: Vec<String>,
    /// Whether the scenario still changes the cluster after the last records of the default traffic.
    #[serde(default)]
    pub(super) has_untried_changes: bool,
    /// A node or a partition that a waiting line adds, and that the search leaves alone.
    #[serde(default)]
    pub(super) late_addition: Option<NotTestedReason>,
    has_traffic: bool,
    pub acknowledged: u64,
    pub read: u64,
    sent_without_ack: u64,
    /// The partitions with acknowledged records.
    pub written: Vec<String>,
    /// The partitions that were sent records, but acknowledged none.
    unacknowledged: Vec<String>,
    /// The producers that sent records, but got none acknowledged.
    failed_producers: Vec<String>,
    /// Whether a producer with acks=1 wrote to a partition with followers. Whether a fault loses its records is then a race.
    pub has_early_acks: bool,
    /// The faults that struck in at least one run, as indices into the report's `faults`.
    pub struck: BTreeSet<usize>,
    /// How long after a fault some runs repeated the traffic.
    #[serde(default)]
    pub late_writes: BTreeSet<Micros>,
    /// Whether a steady stream followed the fault in some runs.
    #[serde(default)]
    pub has_streams: bool,
    /// Whether some random runs within the scope had streams and bursts of their own.
    #[serde(default)]
    pub has_random_traffic: bool,
    /// The `on` and `after` lines of the scenario that have had no effect in any run.
    idle_lines: Vec<String>,
    /// The number of simulated runs with faults that kept the promise.
    pub(super) kept_runs: u64,
    /// The number of those that neither kept nor broke it, for example because a fault prevented every write.
    pub open_runs: u64,
    /// For a promise about a time, the longest wait in any run that kept it.
    #[serde(default)]
    pub longest_wait: Micros,
    /// The faults of the first run that left the promise in doubt.
    undecided: Option<Vec<String>>,
    /// Whether a run had a race between controllers with and without the metadata.
    #[serde(default)]
    has_election_race: bool,
    /// How often consumers reset their position in a way that can break the promise, in the run without faults.
    #[serde(default)]
    initial_resets: u32,
    /// How many acknowledged records were lost after a read in the run without faults.
    #[serde(default)]
    initial_losses: usize,
    /// What the first run showed that kept the promise only because of its timing or its traffic.
    #[serde(default)]
    near_miss: Option<NotTestedReason>,
    /// A producer whose partitioner ignores keys, and that wrote to a topic with several partitions.
    #[serde(default)]
    key_ignoring_producer: Option<String>,
    /// What the scenario has prepared, and the default traffic bypasses.
    #[serde(default)]
    pub(super) blind_spot: Option<NotTestedReason>,
    /// A wait that the default traffic bypasses, and how much longer a fault may then make a client wait.
    #[serde(default)]
    pub(super) bypassed_wait: Option<(NotTestedReason, Micros)>,
    /// The largest number of records that were sent with acks=0 and not stored, in any one run.
    missing_without_ack: u64,
}

impl Evidence {
    /// Starts with the first line of the scenario that failed to create a topic or a client, or to change a configuration.
    pub fn of_scenario(ScenarioResult { script, answers, world, .. }: &ScenarioResult) -> Evidence {
        let mut answered = script.iter().flat_map(|script| &script.steps).zip(answers);
        let refused = answered.find(|(step, answer)| !answer.is_empty() && changes_cluster(&step.command, world));
        let refused = refused.map(|(step, answer)| RefusedLine { command: step.command.to_string(), error: answer.join(" ") });
        Evidence { refused, ..Evidence::default() }
    }

    pub(super) fn on_run_without_faults(&mut self, run: &SearchRun) {
        let report = run.report();
        let of_clients = || report.top_level_clients().map(|client| &client.tally);
        self.acknowledged = report.total(|tally| tally.acknowledged);
        self.read = report.total(|tally| tally.read);
        self.sent_without_ack = of_clients().map(|tally| tally.sent_without_ack).sum();
        self.has_traffic =
            self.acknowledged + of_clients().map(|tally| tally.sent_without_ack + tally.given_up + tally.unacked).sum::<u64>() > 0;
        let has_failed = |tally: &ClientStats| {
            tally.acknowledged + tally.sent_without_ack == 0 && (tally.given_up > 0 || tally.longest_ack_wait.is_some())
        };
        self.failed_producers = report.clients.iter().filter(|of| has_failed(&of.tally)).map(|of| of.name.to_string()).collect();
        self.has_traffic |= !self.failed_producers.is_empty();
        self.idle_lines = idle_lines(&run.world);
        self.refused = self.refused.take().or_else(|| refused_line(&run.world));
        (self.initial_resets, self.initial_losses) = (run.risky_resets, count_lost_after_read(run));
        let world = &run.world;
        self.has_early_acks = risky_writes(world, 1).next().is_some();
        let ignores_keys = |config: &ProducerConfig| config.ignore_keys || config.partitioner == Partitioner::RoundRobin;
        let has_choice = |node| world.ledger.recent_sends(node).any(|sent| world.partitions(&sent.partition.topic).len() > 1);
        let spreading = world.producers().find(|(node, of)| ignores_keys(of.client.config()) && has_choice(**node));
        self.key_ignoring_producer = spreading.map(|(_, of)| of.name.to_string());
        for (partition, tally) in report.partitions.iter().filter(|(partition, _)| !is_internal(&partition.topic)) {
            if tally.acknowledged > 0 {
                self.written.push(partition.to_string());
            } else if tally.given_up > 0 {
                self.unacknowledged.push(partition.to_string());
            }
        }
    }

    /// Notes that the fault with this index has struck.
    pub(super) fn on_injected(&mut self, fault: usize, late_write: Option<LateWrite>) {
        self.struck.insert(fault);
        match late_write {
            Some(LateWrite::After(delay)) => _ = self.late_writes.insert(delay),
            Some(LateWrite::Stream(_)) => self.has_streams = true,
            None => {}
        }
    }

    pub(super) fn on_verdict(&mut self, run: &SearchRun, verdict: &PromiseVerdict) {
        if verdict.outcome == Outcome::NotTested && verdict.finding.is_some() && self.undecided.is_none() {
            self.undecided = (!are_doubts_inherent(run, &verdict.promise)).then(|| fault_names(run));
        }
        self.longest_wait = self.longest_wait.max(verdict.longest_wait());
        if run.injections.is_empty() {
            // No fault is to blame for a wait or an outage that the scenario has had.
            self.near_miss = self.near_miss.take().or_else(|| overrun_in(run, &verdict.promise));
            return;
        }
        // Of a line whose trigger has fired and whose command Kafka has refused, the run knows only that command.
        self.idle_lines.retain(|line| idle_lines(&run.world).iter().any(|idle| line.ends_with(idle)));
        self.has_election_race |= run.has_election_race();
        self.near_miss =
            self.near_miss.take().or_else(|| self.near_miss_in(run, &verdict.promise)).or_else(|| close_to_limit(run, verdict));
        match SearchOutcome::of(verdict) {
            SearchOutcome::Kept => self.kept_runs += 1,
            SearchOutcome::NotTested(_) => self.open_runs += 1,
            SearchOutcome::Broken => {}
        }
        self.missing_without_ack = self.missing_without_ack.max(verdict.missing_without_ack);
    }

    /// What happened in `run` that would break `promise` with other timing or other traffic.
    fn near_miss_in(&self, run: &SearchRun, promise: &Promise) -> Option<NotTestedReason> {
        let (faults, has_reset) = (fault_names(run), run.risky_resets > self.initial_resets);
        match promise {
            Promise::ReadOnce if has_reset => Some(NotTestedReason::ResetToEarliest { faults }),
            Promise::ReadOnce if run.may_have_two_owners() => Some(NotTestedReason::TwoOwners { faults }),
            Promise::ReadOnce if run.can_lose_session => Some(NotTestedReason::SessionAtRisk { faults }),
            Promise::ReadOnce if run.has_lost_share_session => Some(NotTestedReason::ShareSessionLost { faults }),
            Promise::ReadOnce if count_lost_after_read(run) > self.initial_losses => Some(NotTestedReason::RetryAfterRead { faults }),
            Promise::ReadAll | Promise::ReadWithin(_) if has_reset => Some(NotTestedReason::ResetToLatest { faults }),
            Promise::ReadAll | Promise::ReadWithin(_) if count_lost_after_read(run) > self.initial_losses => {
                Some(NotTestedReason::LostAfterRead { faults })
            }
            Promise::ReadWithin(limit) if run.has_stalled_share_fetch && can_outlast(run, *limit) => {
                Some(NotTestedReason::ShareFetchStalled { faults })
            }
            Promise::WriteWithin(_) if run.retries.is_near_limit => Some(NotTestedReason::FewRetriesLeft { faults }),
            Promise::WriteWithin(_) if run.retries.can_be_refused => Some(NotTestedReason::BelowMinIsr { faults }),
            Promise::EffectOnce if run.may_repeat_input() => Some(NotTestedReason::CoordinatorStateLost { faults }),
            Promise::StoredOnce if run.retries.can_duplicate => Some(NotTestedReason::UnrecognizedRetry { faults }),
            Promise::KeyOrder if run.retries.can_reorder => Some(NotTestedReason::UnorderedRetry { faults }),
            // After a fault that lasts for good, no later record may succeed either.
            Promise::KeyOrder if run.retries.has_failure && (run.active.is_empty() || run.retries.has_ack_after_failure) => {
                Some(NotTestedReason::FailedRecord { faults })
            }
            _ if run.has_unclean_race => Some(NotTestedReason::UncleanRace { faults }),
            _ if run.early_acks.has_race => Some(NotTestedReason::EarlyAckRace { faults }),
            _ => match &run.shortened_logs.at_risk {
                Some((fault, partition)) => {
                    Some(NotTestedReason::FlushedByChance { fault: fault.to_string(), partition: partition.to_string() })
                }
                None => overrun_in(run, promise),
            },
        }
    }

    pub(super) fn merge(&mut self, other: Evidence) {
        self.idle_lines.retain(|line| other.idle_lines.contains(line));
        self.struck.extend(other.struck);
        self.late_writes.extend(other.late_writes);
        self.has_streams |= other.has_streams;
        self.has_random_traffic |= other.has_random_traffic;
        self.undecided = self.undecided.take().or(other.undecided);
        self.near_miss = self.near_miss.take().or(other.near_miss);
        self.has_election_race |= other.has_election_race;
        self.longest_wait = self.longest_wait.max(other.longest_wait);
        self.kept_runs += other.kept_runs;
        self.open_runs += other.open_runs;
        self.missing_without_ack = self.missing_without_ack.max(other.missing_without_ack);
    }

    /// Why the cluster or its traffic cannot test `promise`, if that is so.
    pub(super) fn traffic_gap(&self, promise: &Promise) -> Option<NotTestedReason> {
        if let Some(refused) = &self.refused {
            Some(NotTestedReason::Refused(refused.clone()))
        } else if !self.has_traffic {
            Some(NotTestedReason::NoTraffic)
        } else if self.sent_without_ack > 0 && (self.acknowledged == 0 || self.missing_without_ack > 0) {
            Some(NotTestedReason::NoAcksRequested { missing: self.missing_without_ack })
        } else if self.acknowledged == 0 || !self.unacknowledged.is_empty() {
            Some(NotTestedReason::NothingAcknowledged { partitions: self.unacknowledged.clone() })
        } else if !self.failed_producers.is_empty() {
            Some(NotTestedReason::ProducersFailed { producers: self.failed_producers.clone() })
        } else if let Some(producer) = self.key_ignoring_producer.clone().filter(|_| *promise == Promise::KeyOrder) {
            Some(NotTestedReason::KeysIgnored { producer })
        } else {
            // A pipeline may have read its input before the search began.
            (promise.needs_readers() && *promise != Promise::EffectOnce && self.read == 0).then_some(NotTestedReason::NothingRead)
        }
    }

    /// Why the faults of a finished search have not tested its promise, if that is so.
    pub(super) fn fault_gap(&self) -> Option<NotTestedReason> {
        if self.is_already_broken {
            Some(NotTestedReason::AlreadyBroken)
        } else if let Some(faults) = &self.undecided {
            Some(NotTestedReason::Undecided { faults: faults.clone() })
        } else if self.has_election_race {
            Some(NotTestedReason::ElectionRace)
        } else if self.near_miss.is_some() {
            self.near_miss.clone()
        } else if self.blind_spot.is_some() {
            self.blind_spot.clone()
        } else if let Some((reason, _)) = self.bypassed_wait.as_ref().filter(|(_, margin)| self.longest_wait > *margin) {
            Some(reason.clone())
        } else if self.has_untried_changes {
            Some(NotTestedReason::TooManyChanges)
        } else if self.late_addition.is_some() {
            self.late_addition.clone()
        } else if let Some(line) = self.idle_lines.first() {
            Some(NotTestedReason::IdleLine(line.clone()))
        } else if self.struck.is_empty() {
            Some(NotTestedReason::NoFaultStruck)
        } else {
            (self.kept_runs == 0).then_some(NotTestedReason::NotExercised)
        }
    }
}

/// Whether the faults that last for good leave all of the run's doubts whatever Kafka does. A client that stays cut off reads and writes
/// nothing. A record on the disk of a broker that is down is not lost, and neither is a commit whose marker is written once it is back.
fn are_doubts_inherent(run: &SearchRun, promise: &Promise) -> bool {
    let hits_client = |injection: &Injection| injection.fault.nodes.iter().any(|node| run.world.clients.contains_key(node));
    let is_inherent = |doubt| match doubt {
        // The deletion is part of the scenario, so the outage ends there. The search also begins each fault as early as it can.
        Finding::DeletedOffline => !run.injections.is_empty(),
        _ if run.active.is_empty() => false,
        Finding::Unreplicated | Finding::UnreplicatedRead => true,
        Finding::HangingTransaction => {
            let ended = run.with_faults_ended();
            ended.report().findings.count(doubt) == 0 && !ended.is_broken()
        }
        _ => run.active_faults().any(hits_client),
    };
    promise.doubts(&run.report()).all(is_inherent)
}

/// The partitions that a producer with these `acks` has written to lately, each with that producer. They can repeat. With acks=1, only a
/// partition with followers is at risk.
pub(super) fn risky_writes(world: &World, acks: i16) -> impl Iterator<Item = (NodeId, &TopicPartition)> {
    let early = world.producers().filter(move |(_, producer)| producer.client.config().acks == acks);
    let written = early.flat_map(|(node, _)| world.ledger.recent_sends(*node).map(|sent| (*node, &sent.partition)));
    let has_followers = |partition| world.metadata().and_then(|image| image.partition(partition)).is_some_and(|of| of.replicas.len() > 1);
    written.filter(move |(_, partition)| acks == 0 || has_followers(partition))
}

/// A command that should have changed the cluster, also with `after` or `on`, and that Kafka has refused.
pub(super) fn refused_line(world: &World) -> Option<RefusedLine> {
    world.unapplied_commands().filter(|of| changes_cluster(&of.line, world)).find_map(|of| {
        let error = match of.refusal.as_ref()? {
            Refusal::Answered(error) => error.clone(),
            Refusal::Config(_) => ErrorCode::InvalidConfig.to_string(),
            // These lines are among the `idle_lines`.
            _ => return None,
        };
        Some(RefusedLine { command: of.line.to_string(), error })
    })
}

/// Whether the cluster differs from the one that the user described if Kafka has refused `command`.
fn changes_cluster(command: &Command, world: &World) -> bool {
    match command {
        // A producer may have created the topic afterwards, with other settings.
        Command::Topic { .. } => true,
        Command::Producer { producer: name, .. } | Command::Consumer { consumer: name, .. } | Command::Share { consumer: name, .. } => {
            world.client(name).is_none_or(|node| !world.clients.contains_key(&node))
        }
        Command::Config { .. } | Command::Partitions { .. } | Command::Reassign { .. } => true,
        Command::After { command, .. } | Command::On { command, .. } => changes_cluster(command, world),
        _ => false,
    }
}

/// A wait or an outage in `run` that was long enough to break the promise, and did not by chance.
fn overrun_in(run: &SearchRun, promise: &Promise) -> Option<NotTestedReason> {
    match (run.exceeded_retention(), promise) {
        (Some(setting), _) => Some(NotTestedReason::RetentionExceeded { faults: fault_names(run), setting: setting.to_owned() }),
        (None, Promise::ReadWithin(limit)) => {
            Some(NotTestedReason::OfflineTooLong { partition: run.long_outage(*limit)?.to_string(), faults: fault_names(run) })
        }
        (None, Promise::WriteWithin(_)) => {
            run.has_exceeded_transaction_timeout().then(|| NotTestedReason::TransactionTooLong { faults: fault_names(run) })
        }
        (None, Promise::ReadOnce) => {
            let mut holders = run.world.share_consumers().filter(|(node, of)| run.world.is_up(**node) && of.client.held_count() > 0);
            let (node, _) = holders.find(|(_, of)| of.client.uses_explicit_acknowledgement() || !of.client.is_polling())?;
            Some(NotTestedReason::UnacknowledgedRecords { consumer: run.world.name(*node).to_string() })
        }
        (None, _) => None,
    }
}

fn close_to_limit(run: &SearchRun, verdict: &PromiseVerdict) -> Option<NotTestedReason> {
    let (wait, limit) = (verdict.longest_wait(), verdict.promise.limit()?);
    if wait > limit / 100 * CLOSE_TO_LIMIT_PERCENT {
        return Some(NotTestedReason::CloseToLimit { faults: fault_names(run) });
    }
    // A write also fails if it exceeds a timeout of its producer.
    let timeouts = write_timeouts(&run.world).filter(|_| matches!(verdict.promise, Promise::WriteWithin(_)));
    let limit = timeouts.fold(limit, Micros::min);
    // A broker pings ZooKeeper three times per session timeout, so waiting for its session to expire takes more than half of that timeout.
    let has_awaited_session = run.world.zookeeper.is_some() && wait > run.world.session_timeout() / 2;
    if has_awaited_session && wait + DEFAULT_TICK_DELAY * run.injections.len() as Micros > limit {
        return Some(NotTestedReason::LateSessionExpiry { faults: fault_names(run) });
    }
    let cuts = run.injections.iter().filter(|of| matches!(of.fault.kind, FaultKind::CutOneWay | FaultKind::Cut | FaultKind::Isolate));
    // TCP doubles the time between its attempts, so the one that succeeds can come as long after a cut as the cut has lasted.
    // During a longer cut, the client's own timeouts decide.
    let can_exceed = |lasts| lasts < MIN_CONNECT_TIMEOUT && lasts <= wait && wait + lasts + FIRST_CONNECT_RETRY > limit;
    let depends_on_traffic = !matches!(verdict.promise, Promise::OnlineWithin(_));
    let is_at_risk = depends_on_traffic && cuts.filter_map(|cut| cut.lasts.finite()).any(can_exceed);
    is_at_risk.then(|| NotTestedReason::LateRetransmission { faults: fault_names(run) })
}

/// Whether a wait that ends only after a fault of the run can exceed `limit`.
fn can_outlast(run: &SearchRun, limit: Micros) -> bool {
    run.injections.iter().any(|injection| injection.lasts.finite().is_none_or(|lasts| outlasting(lasts) > limit))
}

fn write_timeouts(world: &World) -> impl Iterator<Item = Micros> {
    world.producers().map(|(_, producer)| producer.client.config()).map(|config| match config.transactional_id {
        Some(_) => config.delivery_timeout.min(config.max_block).min(config.transaction_timeout),
        None => config.delivery_timeout,
    })
}

fn fault_names(run: &SearchRun) -> Vec<String> {
    run.injections.iter().map(|injection| injection.fault.to_string()).collect()
}

/// Counts the records that were acknowledged, read and then lost.
fn count_lost_after_read(run: &SearchRun) -> usize {
    run.world.lost_records().iter().filter(|(partition, position)| run.world.fate(partition, *position).read).count()
}

/// The `on` and `after` lines that have had no effect, and the changes of the cluster that Kafka has refused.
pub(super) fn idle_lines(world: &World) -> Vec<String> {
    let is_idle =
        |of: &&UnappliedCommand| matches!(*of.line, Command::On { .. } | Command::After { .. }) || changes_cluster(&of.line, world);
    world.unapplied_commands().filter(is_idle).map(|of| of.line.to_string()).collect()
}
