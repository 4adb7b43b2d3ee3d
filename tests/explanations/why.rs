//! Tests that "Why?" traces an event back to the commands that caused it. Users learn Kafka from these causal chains, so each must be
//! complete.

use kafka_playground::judge::{ReportedClient, Reread};
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::record::{RecordId, TopicPartition};
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::why::{CauseKind, WhyTarget, cause_chain};
use kafka_playground::language::command::Command;
use kafka_playground::ledger::OffsetAndEpoch;
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::read::{ViewOptions, build_cluster_view};
use kafka_playground::scene::summary::ImpactTracker;
use kafka_playground::scene::view::OutcomeView;
use kafka_playground::scene::waiting::{self, WaitReason};
use kafka_playground::text::{self, Lang, PieceStyle, Rich};
use std::collections::BTreeSet;

fn chain(player: &Player, question: &WhyTarget) -> Vec<String> {
    let told =
        cause_chain(&player.lab, question).into_iter().map(|moment| text::describe_cause_step(Lang::En, player.lab.world(), &moment));
    told.map(|told| format!("{} {}", told.who, told.said.text())).collect()
}

const LOST: &str = "cluster brokers=3\ntopic orders replicas=1,2,3\nproducer p1 acks=1\nproduce p1 orders key=fig\nwait 5s\n\
     cut 1 2\ncut 1 3\nproduce p1 orders key=lime\nkill 1\nwait 12s\n";

const LOST_CHAIN: [&str; 8] = [
    "You cut 1 2",
    "You cut 1 3",
    "You send a record with key lime and acks=1",
    "broker-1 appends orders-0@1 in epoch 0; log end 1 → 2",
    "p1 gets the ack for orders-0@1, 11 ms after send(): acks=1 does not wait for followers",
    "You kill 1",
    "controller-3001 fences broker-1: no heartbeat for 9 s",
    "controller-3001 elects broker-2 to lead orders-0 in epoch 1",
];

#[test]
fn a_lost_record_leads_to_the_clicks_that_lost_it() {
    let record = WhyTarget::Record(TopicPartition::new(&"orders".into(), 0), OffsetAndEpoch { epoch: 0, offset: 1 });
    assert_eq!(chain(&Player::open(LOST).expect("the scenario"), &record), LOST_CHAIN);
    // Later, the last replica that has the record truncates it too. The chain must still show the producer's `acks` setting at the time of
    // sending, not its current setting.
    let later = format!("{LOST}heal\nclose p1\nproducer p1 acks=all\nstart 1\nwait 9s\n");
    let last = ["You start 1", "broker-1 truncates orders-0 to match its leader: log end 2 → 1"];
    assert_eq!(chain(&Player::open(&later).expect("the scenario"), &record), [&LOST_CHAIN[..], &last].concat());
}

#[test]
fn a_record_of_a_deposed_leader_leads_to_the_election_before_it() {
    // Why: the chain used to end with the ack and omit the new leader, which is the actual cause of the loss.
    let scenario = "cluster brokers=3\ntopic orders replicas=1,2,3\nproducer p1 acks=1\nproduce p1 orders key=fig\nwait 1s\n\
         cut 1 3001\nwait 12s\nproduce p1 orders key=lime\nheal\nwait 20s\n";
    let record = WhyTarget::Record(TopicPartition::new(&"orders".into(), 0), OffsetAndEpoch { epoch: 0, offset: 1 });
    let chain = chain(&Player::open(scenario).expect("the scenario"), &record);
    let steps = ["cut 1 3001", "elects broker-2", "broker-1 appends", "gets the ack", "broker-1 truncates"];
    let places = steps.map(|words| chain.iter().position(|step| step.contains(words)));
    assert!(places[0].is_some() && places.is_sorted(), "{chain:#?}");
}

#[test]
fn an_expired_member_leads_to_the_kill_of_that_member() {
    // Why: the member id of `c10` has the prefix `c1`, and blaming the wrong consumer would send users to the wrong machine.
    let run = "cluster brokers=1\ntopic t partitions=2\nconsumer c1 topics=t group=g\nconsumer c10 topics=t group=g\nwait 10s\nkill c10\nwait 60s\n";
    let player = Player::open(run).expect("the scenario");
    let expired = player.lab.facts().since(0).find(|(_, entry)| matches!(entry.fact, Fact::MemberLeft { expired: true, .. }));
    let (number, _) = expired.expect("its session expires");
    assert_eq!(chain(&player, &WhyTarget::Fact(number)).first().map(String::as_str), Some("You kill c10"));
}

const THREE_BROKERS: &str =
    "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1\nproduce p1 orders key=fig\nwait 5s\n";

#[test]
fn an_offline_partition_leads_to_every_kill_that_emptied_its_isr() {
    // The last kill alone is no explanation, because any of the three brokers could have been the leader.
    let run = format!("{THREE_BROKERS}kill 1\nwait 12s\nkill 2\nwait 12s\nkill 3\nwait 12s\n");
    let partition = TopicPartition::new(&"orders".into(), 0);
    let told = chain(&Player::open(&run).expect("the scenario"), &WhyTarget::Partition(partition));
    let kills: Vec<&String> = told.iter().filter(|line| line.starts_with("You")).collect();
    assert_eq!(kills, ["You kill 1", "You kill 2", "You kill 3"], "{told:#?}");
    assert_eq!(told.last().map(String::as_str), Some("controller-3001 finds no replica that is eligible to lead orders-0"), "{told:#?}");
}

#[test]
fn a_harmless_fail_over_says_that_the_copy_came_first() {
    let run = format!("{THREE_BROKERS}kill 1\nwait 12s\n");
    let partition = TopicPartition::new(&"orders".into(), 0);
    assert_eq!(
        chain(&Player::open(&run).expect("the scenario"), &WhyTarget::Partition(partition)),
        [
            "You send a record with key fig and acks=all",
            "broker-1 appends orders-0@0 in epoch 0; log end 0 → 1",
            "broker-2 copies orders-0@0",
            "You kill 1",
            "controller-3001 fences broker-1: no heartbeat for 9 s",
            "controller-3001 elects broker-2 to lead orders-0 in epoch 1: it had every acknowledged record when it took over",
        ]
    );
}

#[test]
fn a_refused_write_leads_to_every_kill_that_shrank_the_isr() {
    // The leader is up, so nothing in the scene shows why the write is stalled.
    let run = format!("{THREE_BROKERS}kill 2\nwait 12s\nkill 3\nwait 12s\nsend p1 orders key=lime\nwait 1s\n");
    let player = Player::open(&run).expect("the scenario");
    let sent =
        player.lab.world().ledger.recent_sends(player.lab.world().client("p1").expect("a producer")).last().expect("a record").record;
    let refusal = WhyTarget::Refusal(TopicPartition::new(&"orders".into(), 0));
    for question in [refusal, WhyTarget::Send(sent)] {
        let told = chain(&player, &question);
        for line in ["You kill 2", "You kill 3"] {
            assert!(told.iter().any(|told| told == line), "{question:?}: {line} is missing in {told:#?}");
        }
        assert!(told.iter().any(|line| line.contains("min.insync.replicas")), "{question:?}: {told:#?}");
    }
    let mut memory = SceneHistory::default();
    memory.catch_up(player.lab.facts());
    let cluster = build_cluster_view(player.lab.world(), &memory, &ViewOptions::default());
    let waits = waiting::record_wait_reasons(player.lab.world(), &cluster, sent);
    assert!(waits.iter().any(|wait| matches!(wait, WaitReason::Refused { isr: 1, min: 2, .. })), "{waits:?}");
}

/// Declares a list of an enum's variant names, and a function that returns a value's variant name. An unlisted variant is a compile error.
/// A listed variant that no scenario produces fails the test.
macro_rules! kinds {
    ($of:ident, $all:ident, $name:ident: $($kind:ident)*) => {
        const $all: &[&str] = &[$(stringify!($kind)),*];
        fn $name(of: &$of) -> &'static str {
            match of {
                $($of::$kind { .. } => stringify!($kind),)*
            }
        }
    };
}

kinds! { Fact, FACTS, fact_name:
    RecordSent RecordAcknowledged BatchSent BatchAcknowledged BatchAssumedStored RequestFailed RecordFailed BatchRetried ProducerIdAssigned RecordsRead OffsetsSkipped PositionReset FetchConnectionClosed ListedOffsetFetched PartitionsRevoked PartitionsAssigned
    PollingStopped PollingResumed PollOverdue ConsumerFailed MemberJoined MemberLeft MemberAway RebalanceOverdue TargetAssigned ProtocolChanged RebalanceStarted GroupStable GroupEmpty GroupDeleted OffsetsCommitted OffsetsRemoved RecordsShared Appended DuplicateFound ProduceRefused
    Replicated FetchIgnored HighWatermarkAdvanced InternalRecordsCommitted HighWatermarkLearned BecameLeader BecameFollower LeaderReplicaDeleted RecordsRemoved LogCompacted Truncated ReplicaFailed IsrProposed
    SharePositionLoaded ShareRecordsDelivered TransactionBegun OffsetsRequested OffsetsConfirmed Subscribed CommitRequested CommitConfirmed TransactionsInitialized EpochBumpedSilently ConsumerStarted OffsetsLookedUp ReadsForGroup ResetRequested TransactionFailed TransactionExtended TransactionDecided TransactionCompleted MarkerAppended
    BrokerRunning RegistrationTimedOut QuorumElectionStarted ControllerActivated ControllerRenounced MetadataTruncated MetadataLost MetadataDiverged BrokerRegistered RegistrationRefused
    BrokerFenced DirectoriesOffline BrokerUnfenced ShutdownStarted SessionEnded BrokerNodeExists ControllerElected ControllerResigned
    BrokerUnregistered LeaderElected IsrChanged TopicCreated TopicDeleted PartitionsAdded ConfigChanged ConfigNotSimulated AdminRefused AdminRequestOutdated Started
    Killed StopRequested ProcessKilled SessionsExpired Stopped Connected Disconnected PowerLost DiskLost DataLost DirectoryFailed DiskSlowed Paused Resumed LinkCut LinkSlowed LinkHealed ConnectionLost FaultInjected
    LimitSet HistoryAdded DirectoryOffline SegmentUnlinked ClientThrottled ListenerFailed
}

kinds! { WaitReason, WAITS, waiting_name:
    Followers IsrUpdate MinIsr Leader Session Reassignment Refused Link Retransmission Metadata Response Poll Work Timeout MemberSession Rebalance Release GroupType Coordinator Assignment NewPartitions Topic Transaction Records
}

/// Scenarios that together produce every kind of fact and every waiting state.
const SCENES: &[&str] = &[
    // A service fails on a record, a producer exceeds its quota, and a disk fills up.
    "cluster brokers=1 seed=1
     topic t
     fill t 1MB
     disk 1 size=2MB
     config client=* producer_byte_rate=10000
     service app topics=t fails=bad attempts=2
     producer p
     wait 5s
     produce p t value=bad size=120kB
     lose-segment 1 t-0@0
     send p t size=950kB
     wait 5s",
    // An admin client deletes the group `g`.
    "cluster brokers=1 seed=1
     topic t
     reset g t-0@0
     outside 1 connect admin 1
     outside 1 request 0 DeleteGroups BwoBZw
     wait 1s
     outside 1 request 1 OffsetFetch BwgBZwABAQEBdAA
     wait 1s",
    // A paused broker forwards a deletion after the topic was created again.
    "cluster brokers=2 seed=1
     topic t replicas=2
     pause 1
     delete t
     topic t replicas=2
     resume 1
     wait 1s",
    // A deleted topic takes its committed offsets with it.
    "cluster brokers=1 seed=1
     topic t
     reset g t-0@0
     delete t
     wait 1s",
    // librdkafka gets an ack for its second batch only.
    "cluster brokers=1 seed=1
     topic o replicas=1
     producer p1 enable.idempotence=false
     produce p1 o
     on Produce o error NOT_ENOUGH_REPLICAS
     outside 1 connect app 1 librdkafka 2.16.0
     outside 1 request 1 Produce AgAAAYCOzhwAAQFvAEaO146TAwIAnN6PpZhjAAAAAAA
     outside 1 request 2 Produce AgAAAYCOzhwAAQFvAEaE-fFrAgCo34-lmGMAAAACAA
     wait 1s",
    // kafka-python bumps its epoch. The coordinator is still loading at its first request.
    "cluster brokers=1 seed=1 transaction.state.log.num.partitions=1 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1
     outside 1 connect app 1 kafka-python 3.0.13
     outside 1 request 1 FindCoordinator CAABeA
     wait 1s
     outside 1 request 2 InitProducerId CAEBeMCpBwA
     wait 1s
     outside 1 request 3 InitProducerId CAEBeMCpBwA
     wait 1s
     outside 1 request 4 InitProducerId CAEBeMCpBwEAAA
     wait 1s",
    // An application seeks to the end.
    "cluster brokers=1 seed=1
     topic t replicas=1
     producer p1
     produce p1 t count=5
     outside 1 connect app 1 librdkafka 2.16.0
     outside 1 request 1 Fetch AwDAhD0CgICAMoCAgAECAAABAXQABwAAAQEA
     wait 1s
     outside 1 request 2 ListOffsets BAIBAXQAAAE
     wait 1s
     outside 1 request 3 Fetch AwDAhD0CgICAMoCAgAECAAABAXQABwAKAQEA
     wait 1s",
    // Faults of an application.
    "cluster brokers=1 seed=1
     consumer own assign=t-0 group=g
     reset idle t-0@0
     outside 1 connect app 1
     stop app
     kill app
     outside 0 killed app",
    // A member's session is ended early.
    "cluster brokers=1 seed=1
     topic t
     consumer c topics=t group=g
     wait 5s
     expire c",
    // Consumers that never get a partition.
    "cluster brokers=3 seed=1 auto.create.topics.enable=false
     topic t replicas=1,2,3
     share s1 topics=t group=s
     consumer c1 topics=t group=g
     consumer c2 topics=t group=s
     consumer c3 topics=missing group=m
     share s2 topics=t group=g
     wait 9s",
    // Records, groups and configurations.
    "cluster brokers=3 seed=1 broker.session.timeout.ms=600 broker.heartbeat.interval.ms=100 replica.lag.time.max.ms=500
     topic t replicas=1,2,3/2,3,1 retention.ms=1000 preallocate=true min.insync.replicas=2
     producer zero acks=0
     producer one acks=1
     producer all request.timeout.ms=1000 delivery.timeout.ms=3000
     produce zero t partition=0 value=a
     produce one t partition=0 value=a
     produce all t partition=0 value=a
     consumer c1 topics=t group=g auto.offset.reset=earliest
     consumer c2 topics=t group=g
     consumer c3 topics=t group=g session.timeout.ms=6000 heartbeat.interval.ms=500
     wait 8s
     cut 1 -> all
     send all t partition=0 value=b
     wait 2s
     heal
     await all
     freeze c2
     kill c3
     wait 8s
     thaw c2
     close c2
     close c1
     wait 1s
     consumer c4 assign=t-0 auto.offset.reset=none
     wait 1s
     partitions t 3
     config t min.insync.replicas=3
     config t min.insync.replica=3
     cut 2 1
     cut 2 3
     send one t partition=0 value=c
     wait 2s
     produce all t partition=0 value=c
     fail 3 t-0
     delete t",
    // The offsets of a transaction.
    "cluster brokers=1 seed=1
     topic t replicas=1
     producer p transactional.id=p
     consumer c assign=t-0 group=g
     begin p
     offsets p c",
    // A request that fails with an injected error.
    "cluster brokers=1 seed=1
     topic t replicas=1
     producer p1
     on Produce t error INVALID_RECORD
     produce p1 t value=a",
    // A stock client.
    "cluster brokers=1 seed=1
     topic t replicas=1
     outside 1 connect checkout 1
     outside 1 request 1 Produce AgAAAoCJegABAXQAZAACANDfj6WYYwABAQEA
     wait 1s
     delete t
     outside 1 request 2 Produce AgAAAoCJegABAXQAZAACANDfj6WYYwABAQEA
     wait 1s
     outside 1 close",
    // A stock consumer with `assign`.
    "cluster brokers=1 seed=1
     topic orders replicas=1
     outside 1 connect app 1
     outside 1 request 0 Fetch AwDAmgwCgICAMoCAgAEBAAABBm9yZGVycwAHAAABAQA
     wait 1s
     outside 1 close",
    // An application that doesn't poll.
    "cluster brokers=1 seed=1 group.initial.rebalance.delay.ms=0
     topic t replicas=1
     consumer c1 topics=t group=g max.poll.interval.ms=2000 heartbeat.interval.ms=500
     wait 3s
     poll c1 off
     wait 1s
     wait 3s
     poll c1 on
     wait 2s
     close c1
     consumer c2 topics=t group=g process=1s
     producer p1
     wait 1s
     produce p1 t value=v
     wait 500ms",
    // Old records that are removed by an administrator or by compaction.
    "cluster brokers=1 seed=1 log.cleaner.backoff.ms=500
     topic t replicas=1
     topic c replicas=1 cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0.01
     producer p1
     produce p1 t value=v count=3
     delete-records t-0 2
     produce p1 c key=a value=v count=3
     wait 2s
     produce p1 c key=a value=w
     wait 2s",
    // Transactions that commit, are fenced, or time out.
    "cluster brokers=1 seed=1 transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
     topic t replicas=1
     producer p1 transactional.id=x
     begin p1
     produce p1 t value=a
     commit p1
     begin p1
     produce p1 t value=b
     consumer rc assign=t-0 auto.offset.reset=earliest isolation.level=read_committed
     wait 1s
     producer p2 transactional.id=x
     produce p1 t value=c
     abort p1
     begin p2
     producer p3 transactional.id=y transaction.timeout.ms=1000
     begin p3
     produce p3 t value=d
     wait 4s
     commit p3",
    // The consumer protocol.
    "cluster brokers=1 seed=1 group.initial.rebalance.delay.ms=0 group.consumer.heartbeat.interval.ms=500 group.consumer.min.heartbeat.interval.ms=500 group.consumer.session.timeout.ms=6000 group.consumer.min.session.timeout.ms=3000
     topic t replicas=1/1
     consumer c1 topics=t group=g heartbeat.interval.ms=500
     wait 3s
     consumer c2 topics=t group=g group.protocol=consumer group.instance.id=i2 max.poll.interval.ms=3000
     wait 3s
     close c1
     wait 2s
     poll c2 off
     consumer c3 topics=t group=g group.protocol=consumer
     wait 2s
     poll c2 on
     wait 2s
     close c2
     wait 9s
     consumer c4 topics=t group=g group.protocol=consumer max.poll.interval.ms=2000
     poll c3 off
     wait 2s
     close c3
     wait 2s
     poll c4 off
     consumer c5 topics=t group=g group.protocol=consumer
     wait 1s
     freeze c4
     wait 5s",
    // A consumer whose broker loses power.
    "cluster brokers=3 seed=1
     topic t replicas=1,2,3
     consumer c1 assign=t-0
     wait 2s
     power-loss 1
     wait 12s",
    // A share group.
    "cluster brokers=1 seed=1 group.share.heartbeat.interval.ms=500
     topic t replicas=1
     config group=g share.auto.offset.reset=earliest
     producer p1
     produce p1 t value=a
     share s1 topics=t group=g
     wait 8s",
    // A record that reaches the next leader too late.
    crate::scene::space_time::LATE_FETCH_SCENARIO,
    // Faults of brokers, disks and network links.
    "cluster brokers=4 seed=1 broker.session.timeout.ms=600 broker.heartbeat.interval.ms=100 replica.lag.time.max.ms=500 log.dirs=a,b
     topic t replicas=1,2,3 min.insync.replicas=2
     producer one acks=1 linger.ms=0
     produce one t value=a
     wait 6s
     slow 1 2 latency=5ms
     disk 2 latency=5ms
     cut 1 2
     cut 1 3
     send one t value=b
     wait 10ms
     kill 1
     wait 2s
     heal
     start 1
     wait 2s
     stop 3
     wait 1s
     start 3
     kill 4
     start 4
     wait 2s
     reassign t-0 1,2,4
     pause 4
     wait 2s
     resume 4
     wait 1s
     send one t value=c
     power-loss 2
     start 2
     wait 2s
     lose-dir 2 b
     wait 1s
     lose-disk 1
     wait 2s
     kill 2
     kill 3
     wait 2s
     unregister 3
     stop 4",
    // The controllers' quorum.
    "cluster brokers=1 controllers=3 seed=1 broker.session.timeout.ms=600 broker.heartbeat.interval.ms=100
     wait 1s
     cut 3001 3002
     cut 3001 3003
     topic t replicas=1
     wait 8s
     heal
     wait 8s
     kill 3001
     kill 3002
     kill 3003
     kill 1
     start 1
     wait 70s",
    // The only controller loses its disk.
    "cluster brokers=1 seed=1
     topic t replicas=1
     lose-disk 3001
     start 3001",
    // Consumers that don't know a partition yet.
    "cluster brokers=1 seed=1
     topic t partitions=1
     consumer c1 topics=t group=g
     consumer c2 topics=t group=g
     wait 8s
     partitions t 2
     wait 1s",
    // ZooKeeper mode.
    "cluster brokers=3 profile=3.9-zk seed=1 zookeeper.session.timeout.ms=4000
     topic t replicas=1,2,3
     kill 3
     start 3
     wait 9s
     pause 2
     wait 9s
     resume 2
     wait 2s
     stop 1
     wait 9s",
];

/// Kafka terms, names and units that Korean engineers write in Latin letters.
const LATIN_WORDS_IN_KOREAN: &[&str] = &["kB", "MB", "ISR", "ID", "ZooKeeper", "ack", "acks", "fence", "fetch", "poll", "min", "ms", "TCP"];

/// Returns the sentence if it is empty or contains words of the other language. Names and code are exempt in Korean, because they are not
/// translated.
fn untranslated_text(lang: Lang, said: &Rich) -> Option<String> {
    let text = said.text();
    let has_hangul = |text: &str| text.chars().any(|c| matches!(c, '가'..='힣'));
    let plain = said.0.iter().flat_map(|piece| [if piece.kind == PieceStyle::Plain { &*piece.text } else { "" }, &piece.tail]);
    let mut words = plain.flat_map(|text| text.split(|c: char| !c.is_ascii_alphabetic())).filter(|word| !word.is_empty());
    let foreign = match lang {
        Lang::En => has_hangul(&text),
        Lang::Ko => words.any(|word| !LATIN_WORDS_IN_KOREAN.contains(&word)),
    };
    (text.trim().is_empty() || foreign).then_some(text)
}

/// Runs a scenario, and calls `look` after every step that emits a fact.
fn run(scene: &str, mut look: impl FnMut(&Lab)) -> Lab {
    let mut lab = Lab::new();
    for line in scene.lines() {
        let command = Command::parse_line(line).expect("reads").expect("a command");
        let id = lab.apply(&command).unwrap_or_else(|e| panic!("{line}: {e}"));
        while lab.take_answer(id).is_none() {
            let happened = lab.fact_count_at_playhead();
            assert!(lab.step(), "{line} has no answer");
            if lab.fact_count_at_playhead() > happened {
                look(&lab);
            }
        }
    }
    lab
}

/// Users can ask why any event happened, and why any client or partition is waiting.
#[test]
fn every_fact_and_every_waiting_state_is_explained_in_both_languages() {
    let (mut facts, mut waits, mut wrong) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for scene in SCENES {
        let mut memory = SceneHistory::default();
        let lab = run(scene, |lab| {
            let world = lab.world();
            memory.catch_up(lab.facts());
            let cluster = build_cluster_view(world, &memory, &ViewOptions::default());
            let partitions = world.metadata().into_iter().flat_map(|image| image.topics.keys()).flat_map(|topic| world.partitions(topic));
            let found = partitions
                .flat_map(|partition| waiting::partition_wait_reasons(world, &cluster, &partition))
                .chain(world.producers().flat_map(|(node, _)| waiting::producer_wait_reasons(world, &cluster, *node)))
                .chain(world.clients.keys().flat_map(|node| waiting::consumer_wait_reasons(world, &cluster, *node)));
            for state in found {
                waits.insert(waiting_name(&state));
                for lang in [Lang::En, Lang::Ko] {
                    wrong.extend(
                        untranslated_text(lang, &text::describe_wait_reason(lang, &state))
                            .map(|said| format!("{}: {said}", waiting_name(&state))),
                    );
                }
            }
        });
        for (number, entry) in lab.facts().since(0) {
            let name = fact_name(&entry.fact);
            facts.insert(name);
            let chain = cause_chain(&lab, &WhyTarget::Fact(number));
            if !matches!(
                chain.first().map(|moment| &moment.what),
                Some(CauseKind::Command(_) | CauseKind::Outside(..) | CauseKind::Timer(..))
            ) {
                wrong.insert(format!("{name} begins with {:?}", chain.first()));
            }
            for lang in [Lang::En, Lang::Ko] {
                let told = chain.iter().map(|moment| text::describe_cause_step(lang, lab.world(), moment));
                let fact = text::describe_fact(lang, &entry.fact, "it", entry.at, &|node| lab.world().name(node).to_string());
                wrong.extend(
                    told.chain([fact]).filter_map(|told| untranslated_text(lang, &told.said)).map(|said| format!("{name}: {said}")),
                );
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    let missing = |all: &[&'static str], seen: &BTreeSet<&str>| all.iter().copied().filter(|kind| !seen.contains(kind)).collect::<Vec<_>>();
    assert_eq!((missing(FACTS, &facts), missing(WAITS, &waits)), (Vec::new(), Vec::new()), "no scene has these");
}

/// Returns the latest range of records that `group` read twice.
fn last_reread(player: &Player, group: &str) -> Option<Reread> {
    ImpactTracker::default().updated_report(&player.lab, 0)?.client(&ReportedClient::Group(group.into()))?.last_reread.clone()
}

#[test]
fn records_read_twice_are_explained() {
    // Users ask "Why was this order billed twice?" about the consumer that reread the record. They may ask long after the slow consumer has
    // rejoined.
    let run = |then: &str| {
        let text = "cluster brokers=3\ntopic orders replicas=1,2,3\nproducer p\nproduce p orders value=1\nproduce p orders value=2\n\
                    produce p orders value=3\nconsumer c1 topics=orders group=g auto.offset.reset=earliest max.poll.interval.ms=10000 process=4s\n\
                    wait 7s\nconsumer c2 topics=orders group=g auto.offset.reset=earliest\n";
        Player::open(&format!("{text}{then}")).expect("the scenario")
    };
    let player = run("wait 30s\n");
    let twice = last_reread(&player, "g").expect("c2 reads what c1 had read");
    let names = [twice.previous_reader, twice.reader].map(|node| player.lab.world().name(node));
    assert_eq!((&*names[0], &*names[1], twice.first, twice.last), ("c1", "c2", 0, 2));
    let told = chain(&player, &WhyTarget::Fact(twice.fact));
    let reason = "c1 has not called poll() for max.poll.interval.ms, so it leaves group g";
    assert!(told.iter().any(|line| line == reason), "{told:#?}");
    // If the first consumer commits before it leaves, no record is read twice.
    assert_eq!(last_reread(&run("close c1\nwait 30s\n"), "g"), None);
}

#[test]
fn a_fenced_producer_leads_to_the_producer_that_fenced_it() {
    // A user who asks "Who fenced my producer?" needs the name of the other producer. With only the error, finding it can take days.
    let text = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer a transactional.id=x\nbegin a\nproduce a t value=1\n\
                producer b transactional.id=x\nproduce a t value=2\nwait 1s\n";
    let player = Player::open(text).expect("the scenario");
    let a = player.lab.world().client("a").expect("a");
    let told = chain(&player, &WhyTarget::Send(RecordId { producer: a.0, number: 1 }));
    for line in ["You producer b transactional.id=x", "b gets producer id 0, epoch 2: writes with an older epoch are refused from now on"] {
        assert!(told.iter().any(|told| told == line), "{line} is missing in {told:#?}");
    }
}

#[test]
fn a_producer_that_is_opened_again_waits_for_its_own_records_only() {
    // Changing `acks` on a producer's card closes the producer and opens a new one. The card must continue with the new producer's records.
    let text = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nproduce p t value=1 count=3\nclose p\n\
                producer p acks=1\nproduce p t value=2\n";
    let player = Player::open(text).expect("the scenario");
    let world = player.lab.world();
    let cluster = build_cluster_view(world, &SceneHistory::default(), &ViewOptions::default());
    let node = world.client("p").expect("p");
    assert_eq!(waiting::producer_wait_reasons(world, &cluster, node), []);
    let last = cluster.producers[0].outcomes.last().map(|(_, outcome)| outcome.clone());
    assert!(matches!(last, Some(OutcomeView::Acknowledged { offset: Some(3), .. })), "{last:?}");
}

#[test]
fn an_idle_consumer_waits_for_partitions_that_its_group_has_not_discovered() {
    // A user adds partitions for the idle members, but the group doesn't see them for five minutes. Meanwhile, the page must not claim that
    // the other members read all partitions.
    let text = "cluster brokers=1\ntopic t partitions=1\nconsumer a topics=t group=g\nwait 5s\nconsumer b topics=t group=g\nwait 10s\n\
                partitions t 2\nwait 5s\n";
    let player = Player::open(text).expect("the scenario");
    let world = player.lab.world();
    let cluster = build_cluster_view(world, &SceneHistory::default(), &ViewOptions::default());
    let idle = cluster.consumers().find(|consumer| consumer.positions.is_empty()).expect("one has nothing to read");
    let waits = waiting::consumer_wait_reasons(world, &cluster, idle.node);
    assert!(
        matches!(&waits[..], [WaitReason::NewPartitions { partitions, .. }] if partitions[..] == [TopicPartition::new(&"t".into(), 1)]),
        "{waits:?}"
    );
}

#[test]
fn records_read_in_another_group_do_not_count_as_read_twice() {
    // Groups read independently, so a consumer's reads in its previous group don't count for its new group.
    let text = "cluster brokers=1\ntopic t partitions=1\nproducer p\nconsumer a topics=t group=g auto.offset.reset=earliest\n\
                consumer b topics=t group=h auto.offset.reset=earliest\nwait 8s\nproduce p t value=1\nwait 2s\nclose a\n\
                consumer a topics=t group=h auto.offset.reset=earliest\nwait 12s\n";
    let player = Player::open(text).expect("the scenario");
    assert_eq!(last_reread(&player, "h"), None);
}

#[test]
fn an_idle_share_consumer_waits_for_its_missing_topic() {
    // The consumer joined long ago, and its topic is missing. The explanation "The coordinator has to answer first" would make users look
    // for a broken broker.
    let text = "cluster brokers=1 auto.create.topics.enable=false\nshare s topics=missing group=g\nwait 12s\n";
    let player = Player::open(text).expect("the scenario");
    let world = player.lab.world();
    let cluster = build_cluster_view(world, &SceneHistory::default(), &ViewOptions::default());
    assert_eq!(waiting::consumer_wait_reasons(world, &cluster, world.client("s").expect("s")), [WaitReason::Topic]);
}

/// Runs a scenario and returns the player and the view that the page would show.
fn open_with_view(text: &str) -> (Player, kafka_playground::scene::view::ClusterView) {
    let player = Player::open(text).expect("the scenario");
    let mut memory = SceneHistory::default();
    memory.catch_up(player.lab.facts());
    let cluster = build_cluster_view(player.lab.world(), &memory, &ViewOptions::default());
    (player, cluster)
}

#[test]
fn a_committed_record_leads_to_every_in_sync_follower() {
    // Why: a chain that names only one of two followers would wrongly suggest that two copies are enough for a commit.
    let (player, cluster) = open_with_view(&format!("{THREE_BROKERS}produce p1 orders key=lime\n"));
    let record = WhyTarget::Record(TopicPartition::new(&"orders".into(), 0), OffsetAndEpoch { epoch: 0, offset: 1 });
    let told = chain(&player, &record);
    for line in ["broker-2 copies orders-0@1", "broker-3 copies orders-0@1"] {
        assert!(told.iter().any(|told| told == line), "{line} is missing in {told:#?}");
    }
    // The followers learn the high watermark later, but their copies must not be shown as uncommitted.
    let pending: Vec<i64> =
        cluster.partitions().flat_map(|p| &p.logs).flat_map(|log| &log.cells).filter(|c| c.pending).map(|c| c.offset).collect();
    assert_eq!(pending, [] as [i64; 0]);
}

#[test]
fn an_empty_disk_that_is_elected_is_explained() {
    // Why: broker-3 comes back with all records, and then broker-1 is elected with an empty log. A user who reads only "unclean" would
    // blame Kafka.
    let text = "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1\nproduce p1 orders value=a\nkill 2\nwait 12s\n\
                kill 3\nwait 12s\nlose-disk 1\nwait 12s\nstart 1\nwait 12s\nstart 3\nwait 15s\n";
    let record = WhyTarget::Record(TopicPartition::new(&"orders".into(), 0), OffsetAndEpoch { epoch: 0, offset: 0 });
    let told = chain(&Player::open(text).expect("the scenario"), &record);
    let reason = "With ISR and ELR empty, only the last leader may lead. The controller can't see what is in the log of broker-3";
    assert!(told.iter().any(|line| line.contains(reason)), "{told:#?}");
    assert!(told.iter().any(|line| line == "You lose-disk 1"), "{told:#?}");
}

#[test]
fn a_record_sent_with_acks_0_is_not_called_acknowledged() {
    // Why: the main lesson of acks=0 is that a record can be lost without any error.
    let text = "cluster brokers=3\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p0 acks=0\n\
                @0.053333 send p0 orders value=one\n@0.079 kill 1\n@12 describe records\n";
    let (player, cluster) = open_with_view(text);
    let (record, outcome) = cluster.producers[0].outcomes.last().expect("an outcome");
    assert!(matches!(outcome, OutcomeView::Unasked { gone: true, .. }), "{outcome:?}");
    let told = chain(&player, &WhyTarget::Send(*record));
    assert!(told.iter().any(|line| line == "You kill 1"), "{told:#?}");
    // A record that is stored is shown as neither acknowledged nor lost.
    let (_, cluster) = open_with_view("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p0 acks=0\nproduce p0 t value=one\nwait 1s\n");
    let outcome = cluster.producers[0].outcomes.last().map(|(_, outcome)| outcome.clone());
    assert!(matches!(outcome, Some(OutcomeView::Unasked { gone: false, offset: Some(0), .. })), "{outcome:?}");
}

#[test]
fn no_waiting_state_names_a_follower_that_has_left_the_isr() {
    // Why: "waits for broker-2" was once shown beside a header that listed the ISR as 1,3. In slow motion, even a brief mismatch is visible
    // for seconds.
    let scene = "cluster brokers=3 seed=1 broker.session.timeout.ms=600 broker.heartbeat.interval.ms=100
     topic t replicas=1,2,3
     producer p1
     kill 2
     send p1 t value=a
     wait 2s";
    let (mut memory, mut has_news) = (SceneHistory::default(), false);
    run(scene, |lab| {
        let world = lab.world();
        memory.catch_up(lab.facts());
        let cluster = build_cluster_view(world, &memory, &ViewOptions::default());
        for column in cluster.partitions() {
            for wait in waiting::partition_wait_reasons(world, &cluster, &column.partition) {
                if let WaitReason::Followers { followers, .. } = &wait {
                    assert!(followers.iter().all(|id| column.isr.contains(id)), "{wait:?} beside ISR {:?}", column.isr);
                }
                has_news |= matches!(&wait, WaitReason::IsrUpdate { gone, .. } if gone[..] == [2]);
            }
        }
    });
    assert!(has_news, "the leader learns of the new ISR a little later than the controller decides it");
}

#[test]
fn an_invalid_config_value_is_reported_as_an_invalid_value() {
    // Why: the error for `message.max.bytes=abc` used to be "the nearest known name is message.max.bytes", and the error for `10s` was only
    // "ConfigException".
    let lab = run("cluster brokers=1\ntopic t\nconfig message.max.bytes=abc\nconfig t min.insync.replica=3", |_| {});
    let refused = lab.all_facts().iter().filter(|entry| matches!(entry.fact, Fact::AdminRefused { .. }));
    let told: Vec<String> =
        refused.map(|entry| text::describe_fact(Lang::En, &entry.fact, "", entry.at, &|_| String::new()).said.text()).collect();
    assert!(told[0].ends_with("Found message.max.bytes=abc, expected a 32-bit integer."), "{told:?}");
    assert!(told[1].ends_with("The nearest known name is min.insync.replicas."), "{told:?}");
    let command = Command::parse("consumer c1 topics=t group=g max.poll.interval.ms=10s").expect("reads");
    let error = command.config_error().map(|error| error.to_string());
    assert_eq!(error.as_deref(), Some("Found \"max.poll.interval.ms=10s\", expected a whole number of milliseconds."));
}
