//! Tests a group coordinator in isolation: sends it requests as members do, and checks its responses and facts.

use kafka_sim::errors::ErrorCode;
use kafka_sim::fact::Fact;
use kafka_sim::group::config::GroupConfig;
use kafka_sim::group::coordinator::GroupCoordinator;
use kafka_sim::group::effects::{AppendId, CoordinatorEffects};
use kafka_sim::group::state::GroupState;
use kafka_sim::metadata::{MetadataImage, TopicImage};
use kafka_sim::protocol::group::{GroupRequest, GroupResponse, JoinGroup, LeavingMember, OffsetAndMetadata};
use kafka_sim::protocol::subscription::{CONSUMER_PROTOCOL_TYPE, Subscription, decode_assignment, encode_assignment};
use kafka_sim::record::coordinator::{CommittedOffset, CoordinatorRecord, OpaqueBytes, ProducerIdAndEpoch};
use kafka_sim::record::{Record, TopicId, TopicPartition};
use kafka_sim::sim::network::Ticket;
use kafka_sim::sim::queue::Queue;
use kafka_sim::sim::rng::Rng;
use kafka_sim::sim::{EPOCH, MILLISECOND, Micros, SECOND};
use kafka_sim::timer::GroupTimer;
use std::collections::BTreeMap;
use std::rc::Rc;

/// A coordinator with its timers and a fake log. The log acknowledges every write immediately unless `hold` is set.
struct CoordinatorHarness {
    now: Micros,
    coordinator: GroupCoordinator,
    timers: Queue<GroupTimer>,
    rng: Rng,
    tickets: u64,
    answers: BTreeMap<Ticket, GroupResponse>,
    facts: Vec<Fact>,
    log: Vec<Record>,
    hold: bool,
    held: Vec<AppendId>,
}

const GROUP: &str = "g";

fn topic_partition(partition: i32) -> TopicPartition {
    TopicPartition::new(&"orders".into(), partition)
}

/// The metadata of the coordinator's broker, with the one topic that the members consume.
fn image() -> MetadataImage {
    let mut image = MetadataImage::default();
    image.topics.insert("orders".into(), TopicImage { id: TopicId(1), partitions: vec![Rc::default(); 4] });
    image
}

fn join(member: &str, instance: Option<&str>, client: &str, protocols: &[&str]) -> GroupRequest {
    let subscription = Subscription { topics: vec!["orders".into()], owned: Vec::new(), generation: -1, rack: None };
    GroupRequest::JoinGroup(JoinGroup {
        group: GROUP.into(),
        member_id: member.into(),
        instance_id: instance.map(Into::into),
        client_id: client.into(),
        session_timeout_ms: 45_000,
        rebalance_timeout_ms: 300_000,
        protocol_type: CONSUMER_PROTOCOL_TYPE.into(),
        protocols: protocols.iter().map(|name| ((*name).into(), subscription.encode(None))).collect(),
        version: JoinGroup::LATEST_VERSION,
    })
}

/// Sets the version of a JoinGroup request, to imitate an older client.
fn in_version(version: i16, request: GroupRequest) -> GroupRequest {
    match request {
        GroupRequest::JoinGroup(join) => GroupRequest::JoinGroup(JoinGroup { version, ..join }),
        other => panic!("{other:?} is not a JoinGroup"),
    }
}

fn leave(members: &[(&str, Option<&str>)]) -> GroupRequest {
    let member = |(id, instance): &(&str, Option<&str>)| LeavingMember { member_id: (*id).into(), instance_id: instance.map(Into::into) };
    GroupRequest::LeaveGroup { group: GROUP.into(), members: members.iter().map(member).collect() }
}

fn heartbeat(member: &str, generation: i32) -> GroupRequest {
    GroupRequest::Heartbeat { group: GROUP.into(), generation, member_id: member.into(), instance_id: None }
}

fn commit(member: &str, generation: i32, offset: i64) -> GroupRequest {
    commit_as(member, None, generation, OffsetAndMetadata::new(offset, 0), None)
}

fn commit_as(member: &str, instance: Option<&str>, generation: i32, offset: OffsetAndMetadata, retention_ms: Option<i64>) -> GroupRequest {
    let (member_id, instance_id) = (member.into(), instance.map(Into::into));
    let offsets = vec![(topic_partition(0), offset)];
    GroupRequest::OffsetCommit { group: GROUP.into(), generation, member_id, instance_id, retention_ms, offsets }
}

fn fetch() -> GroupRequest {
    GroupRequest::OffsetFetch { group: GROUP.into(), member: None, require_stable: true, partitions: Some(vec![topic_partition(0)]) }
}

fn offset_of(offsets: &[(TopicPartition, Result<Option<CommittedOffset>, ErrorCode>)]) -> Option<i64> {
    offsets[0].1.clone().expect("no error").map(|committed| committed.offset)
}

fn error_of(response: &GroupResponse) -> ErrorCode {
    match response {
        GroupResponse::FindCoordinator { error, .. }
        | GroupResponse::JoinGroup { error, .. }
        | GroupResponse::SyncGroup { error, .. }
        | GroupResponse::Heartbeat { error }
        | GroupResponse::DeleteGroup { error }
        | GroupResponse::OffsetDelete { error, .. }
        | GroupResponse::ConsumerGroupHeartbeat { error, .. }
        | GroupResponse::OffsetFetch { error, .. } => *error,
        GroupResponse::LeaveGroup { error, members } => members.first().map_or(*error, |(_, error)| *error),
        GroupResponse::OffsetCommit(partitions) => partitions[0].1,
    }
}

impl CoordinatorHarness {
    fn new() -> Self {
        CoordinatorHarness::with(GroupConfig::default())
    }

    fn with(config: GroupConfig) -> Self {
        let mut bench = CoordinatorHarness {
            now: EPOCH,
            coordinator: GroupCoordinator::new(config),
            timers: Queue::default(),
            rng: Rng::stream(1, "groups"),
            tickets: 0,
            answers: BTreeMap::new(),
            facts: Vec::new(),
            log: Vec::new(),
            hold: false,
            held: Vec::new(),
        };
        bench.load();
        bench
    }

    fn partition(&self) -> i32 {
        self.coordinator.partition_for(GROUP)
    }

    fn load(&mut self) {
        let mut out = CoordinatorEffects::default();
        let partition = self.partition();
        self.coordinator.load(self.now, partition, self.log.iter(), &mut out);
        self.apply_effects(out);
    }

    fn apply_effects(&mut self, out: CoordinatorEffects) {
        self.answers.extend(out.answers);
        self.facts.extend(out.facts);
        for (at, timer) in out.wakes {
            self.timers.push(at, timer);
        }
        for append in out.appends {
            assert_eq!(append.partition, self.partition());
            self.log.extend(append.records);
            if self.hold { self.held.push(append.id) } else { self.complete_append(append.id) }
        }
    }

    fn complete_append(&mut self, id: AppendId) {
        let mut out = CoordinatorEffects::default();
        self.coordinator.append_done(self.now, id, &mut out);
        self.apply_effects(out);
    }

    fn fail_append(&mut self, id: AppendId, error: ErrorCode) {
        let mut out = CoordinatorEffects::default();
        self.coordinator.append_failed(self.now, id, error, &mut out);
        self.apply_effects(out);
    }

    fn send(&mut self, request: &GroupRequest) -> Ticket {
        self.tickets += 1;
        let ticket = Ticket { flight: self.tickets, connection: 0 };
        let mut out = CoordinatorEffects::default();
        self.coordinator.on_request(self.now, ticket, request, &image(), &mut self.rng, &mut out);
        self.apply_effects(out);
        ticket
    }

    fn ask(&mut self, request: &GroupRequest) -> GroupResponse {
        let ticket = self.send(request);
        self.answers.remove(&ticket).unwrap_or_else(|| panic!("{request:?} was not answered at once"))
    }

    fn run(&mut self, span: Micros) {
        let until = self.now + span;
        while self.timers.next_at().is_some_and(|at| at <= until) {
            let (at, timer) = self.timers.pop().expect("a timer");
            self.now = at;
            let mut out = CoordinatorEffects::default();
            self.coordinator.on_timer(at, timer, &mut out);
            self.apply_effects(out);
        }
        self.now = until;
    }

    /// Joins a dynamic member in two steps. Returns its member id and the ticket of the second JoinGroup, which is still pending.
    fn join_new_member(&mut self, client: &str) -> (Rc<str>, Ticket) {
        let GroupResponse::JoinGroup { error, member_id, .. } = self.ask(&join("", None, client, &["range"])) else { panic!() };
        assert_eq!(error, ErrorCode::MemberIdRequired);
        let ticket = self.send(&join(&member_id, None, client, &["range"]));
        (member_id, ticket)
    }

    /// Takes the response to a delayed JoinGroup: error, generation, leader, and the number of members listed.
    fn take_join_response(&mut self, ticket: Ticket) -> (ErrorCode, i32, Rc<str>, usize) {
        match self.answers.remove(&ticket) {
            Some(GroupResponse::JoinGroup { error, generation, leader, members, .. }) => (error, generation, leader, members.len()),
            other => panic!("expected a JoinGroup answer, found {other:?}"),
        }
    }

    fn sync(&mut self, member: &str, generation: i32, assignments: &[(&Rc<str>, i32)]) -> Ticket {
        let bytes = |partition: &i32| encode_assignment(&[topic_partition(*partition)], &[]);
        self.sync_raw(member, generation, assignments.iter().map(|(id, partition)| ((*id).clone(), bytes(partition))).collect())
    }

    fn sync_raw(&mut self, member: &str, generation: i32, assignments: Vec<(Rc<str>, OpaqueBytes)>) -> Ticket {
        let (group, member_id) = (GROUP.into(), member.into());
        let sync =
            GroupRequest::SyncGroup { group, generation, member_id, instance_id: None, protocol_type: None, protocol: None, assignments };
        self.send(&sync)
    }

    fn take_sync_response(&mut self, ticket: Ticket) -> (ErrorCode, Vec<TopicPartition>) {
        match self.answers.remove(&ticket) {
            Some(GroupResponse::SyncGroup { error, assignment }) => (error, decode_assignment(&assignment, &[]).expect("an assignment").0),
            other => panic!("expected a SyncGroup answer, found {other:?}"),
        }
    }

    fn state(&self) -> GroupState {
        self.coordinator.group(GROUP).map_or(GroupState::Dead, |group| group.state())
    }

    /// Forms a stable first generation of two dynamic members. The first is the leader and has `orders-0`; the second has `orders-1`.
    fn two_members(&mut self) -> (Rc<str>, Rc<str>) {
        let (first, first_join) = self.join_new_member("c1");
        let (second, second_join) = self.join_new_member("c2");
        self.run(6 * SECOND);
        assert_eq!(self.take_join_response(first_join), (ErrorCode::None, 1, first.clone(), 2));
        assert_eq!(self.take_join_response(second_join), (ErrorCode::None, 1, first.clone(), 0));
        let follower = self.sync(&second, 1, &[]);
        assert!(!self.answers.contains_key(&follower), "a follower waits for the leader");
        let leader = self.sync(&first, 1, &[(&first, 0), (&second, 1)]);
        if !self.hold {
            assert_eq!(self.take_sync_response(leader), (ErrorCode::None, vec![topic_partition(0)]));
            assert_eq!(self.take_sync_response(follower), (ErrorCode::None, vec![topic_partition(1)]));
        }
        (first, second)
    }

    /// Advances time by `span`, sending a heartbeat for each member every 3 s.
    fn heartbeat_for(&mut self, members: &[&Rc<str>], generation: i32, span: Micros) {
        for _ in 0..span / (3 * SECOND) {
            self.run(3 * SECOND);
            for member in members {
                self.ask(&heartbeat(member, generation));
            }
        }
    }
}

#[test]
fn a_new_group_waits_longer_while_members_keep_joining() {
    // The initial rebalance delay of three seconds surprises users when their first consumer starts.
    let mut bench = CoordinatorHarness::new();
    let (_, first) = bench.join_new_member("c1");
    bench.run(3 * SECOND - 1);
    assert_eq!(bench.state(), GroupState::PreparingRebalance);
    bench.run(1);
    assert_eq!(bench.take_join_response(first).1, 1, "no other member joined, so the delay ends after 3 s");

    let mut bench = CoordinatorHarness::new();
    let (_, first) = bench.join_new_member("c1");
    bench.run(2 * SECOND);
    let (_, second) = bench.join_new_member("c2");
    bench.run(3 * SECOND);
    assert!(!bench.answers.contains_key(&first), "a member joined during the delay, which adds 3 s");
    let progress = bench.coordinator.group(GROUP).unwrap().rebalance_progress().unwrap();
    assert!(progress.initial_delay && progress.missing.is_empty());
    assert_eq!(progress.deadline, Some(EPOCH + 6 * SECOND));
    bench.run(SECOND);
    assert_eq!(bench.take_join_response(first).3, 2, "the leader gets the list of both members");
    assert_eq!(bench.take_join_response(second).3, 0);
}

#[test]
fn two_members_reach_a_stable_group_with_a_partition_each() {
    // Covers the complete first generation, including the data that `describe group` prints.
    let mut bench = CoordinatorHarness::new();
    let (first, second) = bench.two_members();
    assert!(first.starts_with("c1-") && first.len() == 3 + 36, "clientId-UUID");
    let described = bench.coordinator.describe(GROUP).unwrap();
    assert_eq!((described.state.name(), &*described.protocol), ("Stable", "range"));
    let members: Vec<_> = described.members.iter().map(|m| (&*m.client_id, m.assignment.clone())).collect();
    assert_eq!(members, [("c1", vec![topic_partition(0)]), ("c2", vec![topic_partition(1)])]);
    assert_eq!(error_of(&bench.ask(&heartbeat(&second, 1))), ErrorCode::None);
    assert_eq!(error_of(&bench.ask(&heartbeat(&second, 0))), ErrorCode::IllegalGeneration);
    assert_eq!(error_of(&bench.ask(&heartbeat("nobody", 1))), ErrorCode::UnknownMemberId);
    assert!(bench.facts.contains(&Fact::GroupStable { group: GROUP.into(), generation: 1, protocol: "range".into(), members: 2 }));
}

#[test]
fn an_assignment_is_handed_out_once_it_is_written() {
    // If the assignment were sent before it is written, a new coordinator could assign the same partition to another member.
    let mut bench = CoordinatorHarness::new();
    bench.hold = true;
    let (first, second) = bench.two_members();
    assert_eq!(bench.state(), GroupState::CompletingRebalance);
    assert_eq!(error_of(&bench.ask(&heartbeat(&second, 1))), ErrorCode::None, "heartbeats are accepted in CompletingRebalance");
    assert_eq!(error_of(&bench.ask(&commit(&second, 1, 5))), ErrorCode::RebalanceInProgress, "commits are not");
    let id = *bench.held.last().unwrap();
    bench.complete_append(id);
    assert_eq!(bench.state(), GroupState::Stable);
    assert_eq!(bench.answers.len(), 2);
    drop(first);

    let mut bench = CoordinatorHarness::new();
    bench.hold = true;
    bench.two_members();
    let id = *bench.held.last().unwrap();
    bench.fail_append(id, ErrorCode::NotEnoughReplicas);
    assert_eq!(bench.state(), GroupState::PreparingRebalance, "all members have to rejoin");
    assert!(bench.answers.values().all(|answer| error_of(answer) == ErrorCode::CoordinatorNotAvailable));
}

#[test]
fn a_third_member_makes_everyone_rejoin() {
    // This is the core of the rebalance protocol. Members learn of a rebalance from their heartbeat responses.
    let mut bench = CoordinatorHarness::new();
    let (first, second) = bench.two_members();
    let (third, third_join) = bench.join_new_member("c3");
    assert_eq!(error_of(&bench.ask(&heartbeat(&first, 1))), ErrorCode::RebalanceInProgress);
    assert_eq!(error_of(&bench.ask(&commit(&first, 1, 7))), ErrorCode::None, "commits are accepted until the generation ends");
    let first_join = bench.send(&join(&first, None, "c1", &["range"]));
    let progress = bench.coordinator.group(GROUP).unwrap().rebalance_progress().unwrap();
    assert_eq!(progress.missing, std::slice::from_ref(&second));
    assert_eq!(progress.deadline, Some(bench.now + 300 * SECOND));
    let second_join = bench.send(&join(&second, None, "c2", &["range"]));
    assert_eq!(bench.take_join_response(first_join), (ErrorCode::None, 2, first.clone(), 3), "the leader remains the leader");
    assert_eq!(bench.take_join_response(second_join).1, 2);
    assert_eq!(bench.take_join_response(third_join).1, 2);
    let stale = bench.sync(&second, 1, &[]);
    assert_eq!(bench.take_sync_response(stale).0, ErrorCode::IllegalGeneration);
    bench.sync(&first, 2, &[(&first, 0), (&second, 1), (&third, 2)]);
    assert_eq!(bench.state(), GroupState::Stable);
    let late = bench.sync(&third, 2, &[]);
    assert_eq!(
        bench.take_sync_response(late),
        (ErrorCode::None, vec![topic_partition(2)]),
        "a member that syncs late still gets its assignment"
    );
}

#[test]
fn a_member_that_does_not_rejoin_is_removed_after_the_rebalance_timeout() {
    // A stuck consumer that keeps sending heartbeats blocks the whole group, but for at most `max.poll.interval.ms`.
    let mut bench = CoordinatorHarness::new();
    let (first, second) = bench.two_members();
    let first_join = bench.send(&join(&first, None, "c1", &["range"]));
    bench.heartbeat_for(&[&second], 1, 3 * SECOND);
    let (third, third_join) = bench.join_new_member("c3");
    bench.heartbeat_for(&[&second], 1, 296 * SECOND);
    assert!(!bench.answers.contains_key(&first_join));
    bench.run(3 * SECOND);
    assert_eq!(bench.take_join_response(first_join), (ErrorCode::None, 2, first, 2));
    assert_eq!(bench.take_join_response(third_join).1, 2);
    assert_eq!(error_of(&bench.ask(&heartbeat(&second, 1))), ErrorCode::UnknownMemberId);
    drop(third);
}

#[test]
fn a_silent_member_expires_and_a_leaving_member_is_removed_immediately() {
    // After a crash the group waits for `session.timeout.ms`; after a clean close it does not wait.
    let mut bench = CoordinatorHarness::new();
    let (first, second) = bench.two_members();
    bench.heartbeat_for(&[&first], 1, 42 * SECOND);
    assert_eq!(bench.state(), GroupState::Stable, "the second member's session started at its SyncGroup");
    bench.heartbeat_for(&[&first], 1, 6 * SECOND);
    assert_eq!(bench.state(), GroupState::PreparingRebalance);
    assert!(bench.facts.contains(&Fact::MemberLeft { group: GROUP.into(), member: second, expired: true, stays_at_close: false }));
    let ticket = bench.send(&join(&first, None, "c1", &["range"]));
    assert_eq!(bench.take_join_response(ticket), (ErrorCode::None, 2, first.clone(), 1));
    let ticket = bench.sync(&first, 2, &[(&first, 0)]);
    assert_eq!(bench.take_sync_response(ticket).0, ErrorCode::None);
    let leave = leave(&[(&first, None)]);
    assert_eq!(error_of(&bench.ask(&leave)), ErrorCode::None);
    assert_eq!(bench.state(), GroupState::Empty);
    let described = bench.coordinator.describe(GROUP).unwrap();
    assert_eq!((described.generation, &*described.protocol), (3, ""));
    assert!(bench.facts.contains(&Fact::GroupEmpty { group: GROUP.into() }));
}

#[test]
fn members_that_never_sync_are_removed_and_the_others_rebalance() {
    // Without a deadline for SyncGroup, a member that dies between JoinGroup and SyncGroup would block its generation forever.
    let mut bench = CoordinatorHarness::new();
    let (first, _) = bench.join_new_member("c1");
    let (second, _) = bench.join_new_member("c2");
    bench.run(6 * SECOND);
    bench.sync(&first, 1, &[(&first, 0), (&second, 1)]);
    bench.heartbeat_for(&[&first, &second], 1, 303 * SECOND);
    assert_eq!(error_of(&bench.ask(&heartbeat(&first, 1))), ErrorCode::RebalanceInProgress);
    assert_eq!(error_of(&bench.ask(&heartbeat(&second, 1))), ErrorCode::UnknownMemberId);
}

#[test]
fn an_unused_member_id_expires() {
    // A pending member blocks a rebalance, so it must expire after its session timeout.
    let mut bench = CoordinatorHarness::new();
    let (first, second) = bench.two_members();
    let GroupResponse::JoinGroup { member_id: pending, .. } = bench.ask(&join("", None, "c3", &["range"])) else { panic!() };
    let first_join = bench.send(&join(&first, None, "c1", &["range"]));
    let second_join = bench.send(&join(&second, None, "c2", &["range"]));
    assert!(!bench.answers.contains_key(&first_join), "the group waits for the pending member");
    bench.run(45 * SECOND);
    assert_eq!((bench.take_join_response(first_join).1, bench.take_join_response(second_join).1), (2, 2));
    assert_eq!(error_of(&bench.ask(&join(&pending, None, "c3", &["range"]))), ErrorCode::UnknownMemberId);
}

#[test]
fn rejoining_without_a_change_triggers_a_rebalance_only_for_the_leader() {
    // A follower that repeats a JoinGroup after a lost response must not trigger a rebalance.
    let mut bench = CoordinatorHarness::new();
    let (first, second) = bench.two_members();
    let again = bench.ask(&join(&second, None, "c2", &["range"]));
    assert!(matches!(again, GroupResponse::JoinGroup { generation: 1, error: ErrorCode::None, .. }));
    assert_eq!(bench.state(), GroupState::Stable);
    bench.send(&join(&second, None, "c2", &["range", "roundrobin"]));
    assert_eq!(bench.state(), GroupState::PreparingRebalance, "a changed subscription triggers a rebalance");
    let ticket = bench.send(&join(&first, None, "c1", &["range"]));
    assert_eq!(bench.take_join_response(ticket).1, 2);
    bench.sync(&first, 2, &[]);
    assert_eq!(bench.state(), GroupState::Stable);
    bench.send(&join(&first, None, "c1", &["range"]));
    assert_eq!(bench.state(), GroupState::PreparingRebalance, "the leader may know of new partitions");
}

#[test]
fn a_static_member_that_restarts_gets_its_partitions_back_without_a_rebalance() {
    // `group.instance.id` lets a member restart without a rebalance. The previous process must be fenced, or both processes would read the
    // same partitions.
    let mut bench = CoordinatorHarness::new();
    let first_join = bench.send(&join("", Some("i1"), "c1", &["range"]));
    let second_join = bench.send(&join("", Some("i2"), "c2", &["range"]));
    bench.run(6 * SECOND);
    let (_, _, leader, members) = bench.take_join_response(first_join);
    assert!(leader.starts_with("i1-") && members == 2, "instanceId-UUID, joined at once");
    let Some(GroupResponse::JoinGroup { member_id: second, .. }) = bench.answers.remove(&second_join) else { panic!() };
    bench.sync(&leader, 1, &[(&leader, 0), (&second, 1)]);
    assert_eq!(bench.state(), GroupState::Stable);

    let GroupResponse::JoinGroup { error, generation, member_id, skip_assignment, .. } = bench.ask(&join("", Some("i2"), "c2", &["range"]))
    else {
        panic!()
    };
    assert_eq!((error, generation, skip_assignment), (ErrorCode::None, 1, false));
    assert_ne!(member_id, second);
    assert_eq!(bench.state(), GroupState::Stable);
    let ticket = bench.sync(&member_id, 1, &[]);
    assert_eq!(bench.take_sync_response(ticket), (ErrorCode::None, vec![topic_partition(1)]));
    let late = commit_as(&second, Some("i2"), 1, OffsetAndMetadata::new(3, 0), None);
    assert_eq!(error_of(&bench.ask(&late)), ErrorCode::FencedInstanceId);
    let old = GroupRequest::Heartbeat { group: GROUP.into(), generation: 1, member_id: second, instance_id: Some("i2".into()) };
    assert_eq!(error_of(&bench.ask(&old)), ErrorCode::FencedInstanceId);

    let leader_again = bench.ask(&join("", Some("i1"), "c1", &["range"]));
    let GroupResponse::JoinGroup { skip_assignment, members, .. } = leader_again else { panic!() };
    assert!(skip_assignment && members.len() == 2, "a restarted leader gets the list of members but does not assign");
}

#[test]
fn a_new_coordinator_continues_where_the_previous_one_stopped() {
    // The group survives because its state is in `__consumer_offsets`. Pending requests fail with `NOT_COORDINATOR`.
    let mut bench = CoordinatorHarness::new();
    let (first, second) = bench.two_members();
    assert_eq!(error_of(&bench.ask(&commit(&first, 1, 42))), ErrorCode::None);
    let (_, parked) = bench.join_new_member("c3");
    let partition = bench.partition();
    let mut out = CoordinatorEffects::default();
    bench.coordinator.resign(partition, &mut out);
    bench.apply_effects(out);
    assert_eq!(bench.take_join_response(parked).0, ErrorCode::NotCoordinator);
    assert_eq!(error_of(&bench.ask(&heartbeat(&first, 1))), ErrorCode::NotCoordinator);

    bench.coordinator = GroupCoordinator::new(GroupConfig::default());
    bench.coordinator.begin_load(partition);
    assert_eq!(error_of(&bench.ask(&heartbeat(&first, 1))), ErrorCode::CoordinatorLoadInProgress);
    bench.timers = Queue::default();
    bench.load();
    assert_eq!(bench.state(), GroupState::Stable);
    assert_eq!(error_of(&bench.ask(&heartbeat(&first, 1))), ErrorCode::None);
    let GroupResponse::OffsetFetch { offsets, .. } = bench.ask(&fetch()) else { panic!() };
    assert_eq!(offset_of(&offsets), Some(42));
    let ticket = bench.sync(&second, 1, &[]);
    assert_eq!(bench.take_sync_response(ticket), (ErrorCode::None, vec![topic_partition(1)]));
    bench.heartbeat_for(&[&first], 1, 42 * SECOND);
    assert_eq!(bench.state(), GroupState::Stable);
    bench.heartbeat_for(&[&first], 1, 6 * SECOND);
    assert_eq!(bench.state(), GroupState::PreparingRebalance, "the new coordinator starts every session anew");
}

#[test]
fn loading_emits_no_facts_for_old_commits() {
    // Why: loading the log must emit no facts, or observers would mistake old commits for new ones. An hour of transactions leaves
    // thousands of old commits.
    let mut bench = CoordinatorHarness::new();
    let producer = ProducerIdAndEpoch { id: 1, epoch: 0 };
    let committed = CommittedOffset { offset: 42, leader_epoch: 0, metadata: None, timestamp_ms: 0, expires_at_ms: None };
    let pending = CoordinatorRecord::PendingOffset { group: GROUP.into(), partition: topic_partition(0), committed, producer };
    let marker = CoordinatorRecord::EndMarker { producer_id: producer.id, commit: true, coordinator_epoch: 0 };
    let record = |coordinator| Record {
        id: None,
        key: None,
        value: None,
        timestamp_ms: 0,
        coordinator: Some(Rc::new(coordinator)),
        headers: None,
        filler_bytes: 0,
    };
    bench.log = vec![record(pending), record(marker)];
    bench.load();
    let GroupResponse::OffsetFetch { offsets, .. } = bench.ask(&fetch()) else { panic!() };
    assert_eq!(offset_of(&offsets), Some(42));
    assert_eq!(bench.facts, []);
}

#[test]
fn offsets_are_visible_once_they_are_written() {
    // An offset must not be visible before it is replicated, because a failover could still revert it.
    let mut bench = CoordinatorHarness::new();
    bench.hold = true;
    let ticket = bench.send(&commit("", -1, 5));
    let GroupResponse::OffsetFetch { offsets, .. } = bench.ask(&fetch()) else { panic!() };
    assert_eq!(offsets, [(topic_partition(0), Ok(None))]);
    let id = bench.held.remove(0);
    bench.fail_append(id, ErrorCode::RequestTimedOut);
    assert_eq!(error_of(&bench.answers[&ticket]), ErrorCode::CoordinatorNotAvailable);
    bench.complete_append(id);
    let GroupResponse::OffsetFetch { offsets, .. } = bench.ask(&fetch()) else { panic!() };
    assert_eq!(offset_of(&offsets), Some(5), "a write that timed out may still succeed");
    assert_eq!(bench.log[0].key.as_deref(), Some("g orders-0"));
    assert_eq!(bench.log[0].value.as_deref(), Some("offset=5 epoch=0"));
    assert_eq!(error_of(&bench.ask(&commit("someone", 3, 5))), ErrorCode::UnknownMemberId);
}

#[test]
fn a_commit_without_a_generation_is_refused_while_the_group_has_members() {
    // Commits need a valid member id and generation. Otherwise a non-member that uses the group's id could overwrite the members' commits.
    let mut bench = CoordinatorHarness::new();
    let (first, _) = bench.two_members();
    assert_eq!(error_of(&bench.ask(&commit("", -1, 5))), ErrorCode::UnknownMemberId);
    assert_eq!(error_of(&bench.ask(&commit(&first, 0, 5))), ErrorCode::IllegalGeneration);
    assert_eq!(error_of(&bench.ask(&commit(&first, 1, 5))), ErrorCode::None);
    assert_eq!(error_of(&bench.ask(&commit(&first, 1, 2))), ErrorCode::None, "commits may go backwards");
}

#[test]
fn invalid_join_requests_are_rejected() {
    // Each of these errors points to a configuration mistake, and users search for the error by name.
    let mut bench = CoordinatorHarness::with(GroupConfig { max_size: 2, ..GroupConfig::default() });
    bench.two_members();
    assert_eq!(error_of(&bench.ask(&join("", None, "c3", &["range"]))), ErrorCode::GroupMaxSizeReached);
    let mut bench = CoordinatorHarness::new();
    bench.two_members();
    assert_eq!(error_of(&bench.ask(&join("", None, "c3", &["sticky"]))), ErrorCode::InconsistentGroupProtocol);
    let mut short = join("", None, "c3", &["range"]);
    if let GroupRequest::JoinGroup(join) = &mut short {
        join.session_timeout_ms = 5_999;
    }
    assert_eq!(error_of(&bench.ask(&short)), ErrorCode::InvalidSessionTimeout);
    assert_eq!(error_of(&bench.ask(&join("unknown", None, "c3", &["range"]))), ErrorCode::UnknownMemberId);
}

#[test]
fn the_members_vote_for_an_assignor_that_all_of_them_support() {
    // Changing `partition.assignment.strategy` in a rolling restart depends on the members' vote for an assignor.
    let mut bench = CoordinatorHarness::new();
    let tickets = [["range", "sticky"], ["sticky", "range"], ["sticky", "range"]]
        .map(|protocols| bench.send(&join("", Some(&format!("i-{}", bench.tickets)), "c", &protocols)));
    bench.run(6 * SECOND);
    for ticket in tickets {
        let Some(GroupResponse::JoinGroup { protocol, .. }) = bench.answers.remove(&ticket) else { panic!() };
        assert_eq!(protocol.as_deref(), Some("sticky"));
    }
}

#[test]
fn the_offsets_of_an_empty_group_expire_and_then_the_group() {
    // Many people are surprised that a consumer starts over after it was off for more than a week.
    let mut bench = CoordinatorHarness::with(GroupConfig {
        offsets_retention_minutes: 1,
        offsets_retention_check_interval_ms: 30_000,
        ..GroupConfig::default()
    });
    let (first, second) = bench.two_members();
    assert_eq!(error_of(&bench.ask(&commit(&first, 1, 5))), ErrorCode::None);
    bench.heartbeat_for(&[&first, &second], 1, 120 * SECOND);
    assert_eq!(bench.coordinator.group(GROUP).unwrap().offsets().len(), 1, "offsets don't expire while a member subscribes to the topic");
    for member in [first, second] {
        bench.ask(&leave(&[(&member, None)]));
    }
    bench.run(SECOND);
    assert_eq!(bench.state(), GroupState::Empty);
    bench.run(91 * SECOND + MILLISECOND);
    assert_eq!(bench.state(), GroupState::Dead);
    assert!(bench.log.iter().rev().take(2).all(|record| record.value.is_none()), "tombstones for the offset and the group");
}

#[test]
fn a_static_rejoin_that_cannot_be_written_is_reverted() {
    // After a failed write the log may still hold the previous member id, so the new process must retry with an empty member id.
    let mut bench = CoordinatorHarness::new();
    let ticket = bench.send(&join("", Some("i1"), "c1", &["range"]));
    bench.run(3 * SECOND);
    let (_, _, old, _) = bench.take_join_response(ticket);
    bench.sync(&old, 1, &[(&old, 0)]);
    bench.hold = true;
    let ticket = bench.send(&join("", Some("i1"), "c1", &["range"]));
    let of_old = GroupRequest::Heartbeat { group: GROUP.into(), generation: 1, member_id: old.clone(), instance_id: Some("i1".into()) };
    assert_eq!(error_of(&bench.ask(&of_old)), ErrorCode::FencedInstanceId);
    let id = bench.held.remove(0);
    bench.fail_append(id, ErrorCode::NotEnoughReplicas);
    let Some(GroupResponse::JoinGroup { error, member_id, .. }) = bench.answers.remove(&ticket) else { panic!() };
    assert_eq!((error, &*member_id), (ErrorCode::CoordinatorNotAvailable, ""));
    assert_eq!(error_of(&bench.ask(&heartbeat(&old, 1))), ErrorCode::None);
}

#[test]
fn a_group_is_empty_after_everyone_left_in_the_initial_delay() {
    // A consumer that closes within its first three seconds must not leave the group stuck in a rebalance.
    let mut bench = CoordinatorHarness::new();
    let (first, parked) = bench.join_new_member("c1");
    assert_eq!(error_of(&bench.ask(&leave(&[(&first, None)]))), ErrorCode::None);
    assert_eq!(bench.take_join_response(parked).0, ErrorCode::UnknownMemberId);
    bench.run(3 * SECOND);
    assert_eq!(bench.state(), GroupState::Empty);
    let (_, parked) = bench.join_new_member("c2");
    bench.run(3 * SECOND);
    assert_eq!(bench.take_join_response(parked).1, 2, "an empty generation still counts");
}

#[test]
fn late_timers_still_expire_sessions() {
    // After a broker process was paused, its timers fire late. Sessions must still expire.
    let mut bench = CoordinatorHarness::new();
    bench.two_members();
    bench.now += 100 * SECOND;
    while let Some((_, timer)) = bench.timers.pop() {
        let mut out = CoordinatorEffects::default();
        bench.coordinator.on_timer(bench.now, timer, &mut out);
        bench.answers.extend(out.answers);
        bench.facts.extend(out.facts);
    }
    assert_eq!(bench.state(), GroupState::Empty);
}

#[test]
fn members_of_old_clients_join_with_one_request() {
    // Why: clients before JoinGroup version 4 don't handle MEMBER_ID_REQUIRED. segmentio/kafka-go sends version 2 and could never join.
    let mut bench = CoordinatorHarness::new();
    let ticket = bench.send(&in_version(3, join("", None, "c1", &["range"])));
    bench.run(3 * SECOND);
    let (error, generation, leader, members) = bench.take_join_response(ticket);
    assert_eq!((error, generation, members), (ErrorCode::None, 1, 1));
    assert!(leader.starts_with("c1-"));
}

#[test]
fn the_restarted_leader_of_an_old_client_does_not_learn_that_it_leads() {
    // Why: JoinGroup before version 9 has no `skip_assignment`, so the leader would compute an assignment for a stable group (KAFKA-13435).
    let mut bench = CoordinatorHarness::new();
    let ticket = bench.send(&in_version(8, join("", Some("i1"), "c1", &["range"])));
    bench.run(3 * SECOND);
    let (_, _, old, _) = bench.take_join_response(ticket);
    bench.sync(&old, 1, &[(&old, 0)]);
    let again = bench.ask(&in_version(8, join("", Some("i1"), "c1", &["range"])));
    let GroupResponse::JoinGroup { leader, member_id, members, skip_assignment, .. } = again else { panic!() };
    assert_eq!((leader, members.len(), skip_assignment), (old.clone(), 0, false));
    let ticket = bench.sync(&member_id, 1, &[]);
    assert_eq!(bench.take_sync_response(ticket).1, [topic_partition(0)]);
}

#[test]
fn static_members_leave_by_their_instance_ids() {
    // Why: admin clients and franz-go remove static members by instance id (KIP-345). Otherwise the group waits for their sessions to
    // expire.
    let mut bench = CoordinatorHarness::new();
    for instance in ["i1", "i2"] {
        bench.send(&join("", Some(instance), "c", &["range"]));
    }
    bench.run(6 * SECOND);
    let GroupResponse::LeaveGroup { members, .. } = bench.ask(&leave(&[("", Some("i1")), ("", Some("nobody")), ("", Some("i2"))])) else {
        panic!()
    };
    let errors: Vec<_> = members.into_iter().map(|(_, error)| error).collect();
    assert_eq!(errors, [ErrorCode::None, ErrorCode::UnknownMemberId, ErrorCode::None]);
    bench.run(300 * SECOND);
    assert_eq!(bench.state(), GroupState::Empty);
}

#[test]
fn subscriptions_and_assignments_are_opaque_to_the_coordinator() {
    // Why: clients have custom assignors, and Kafka Connect uses the same protocol for a different purpose.
    let mut bench = CoordinatorHarness::new();
    let connect = |member: &str, said: &'static [u8]| match join(member, Some("i1"), "worker", &["sessioned"]) {
        GroupRequest::JoinGroup(join) => GroupRequest::JoinGroup(JoinGroup {
            protocol_type: "connect".into(),
            protocols: vec![("sessioned".into(), said.into())],
            ..join
        }),
        _ => unreachable!(),
    };
    let ticket = bench.send(&connect("", b"\xff the offset of my configurations"));
    bench.run(3 * SECOND);
    let Some(GroupResponse::JoinGroup { member_id, members, .. }) = bench.answers.remove(&ticket) else { panic!() };
    assert_eq!(&*members[0].subscription, b"\xff the offset of my configurations");
    let ticket = bench.sync_raw(&member_id, 1, vec![(member_id.clone(), OpaqueBytes::from_static(b"\x00"))]);
    let Some(GroupResponse::SyncGroup { assignment, .. }) = bench.answers.remove(&ticket) else { panic!() };
    assert_eq!(&*assignment, b"\x00");
    assert_eq!(bench.coordinator.describe(GROUP).unwrap().members[0].assignment, [], "only consumers' assignments can be shown");
    assert_eq!(error_of(&bench.ask(&join("", None, "c1", &["sessioned"]))), ErrorCode::InconsistentGroupProtocol);
    let delete = GroupRequest::OffsetDelete { group: GROUP.into(), partitions: vec![topic_partition(0)] };
    assert_eq!(error_of(&bench.ask(&delete)), ErrorCode::NonEmptyGroup, "the coordinator can't tell which topics the members consume");
}

#[test]
fn commits_keep_their_metadata() {
    // Why: Kafka Streams stores its stream time in the commit metadata, and other clients store arbitrary data.
    let mut bench = CoordinatorHarness::new();
    let noted = |text: &str| OffsetAndMetadata { metadata: Some(text.into()), ..OffsetAndMetadata::new(5, 0) };
    assert_eq!(error_of(&bench.ask(&commit_as("", None, -1, noted("until noon"), None))), ErrorCode::None);
    let GroupResponse::OffsetFetch { offsets, .. } = bench.ask(&fetch()) else { panic!() };
    assert_eq!(offsets[0].1.clone().unwrap().unwrap().metadata.as_deref(), Some("until noon"));
    let too_long = noted(&"x".repeat(4097));
    assert_eq!(error_of(&bench.ask(&commit_as("", None, -1, too_long, None))), ErrorCode::OffsetMetadataTooLarge);
}

#[test]
fn a_client_may_choose_how_long_its_offsets_are_kept() {
    // Why: before OffsetCommit version 5 the client chose the retention time, and old clients still send it.
    let mut bench = CoordinatorHarness::with(GroupConfig { offsets_retention_check_interval_ms: 1_000, ..GroupConfig::default() });
    bench.ask(&commit_as("", None, -1, OffsetAndMetadata::new(5, 0), Some(60_000)));
    bench.run(59 * SECOND);
    assert_eq!(bench.coordinator.group(GROUP).map(|group| group.offsets().len()), Some(1));
    bench.run(2 * SECOND);
    assert_eq!(bench.state(), GroupState::Dead);
}

#[test]
fn only_unused_offsets_and_groups_can_be_deleted() {
    // Why: `kafka-consumer-groups.sh --delete` and `--delete-offsets` must not take anything away from running consumers.
    let mut bench = CoordinatorHarness::new();
    let (delete, delete_offsets) = (
        GroupRequest::DeleteGroup { group: GROUP.into() },
        GroupRequest::OffsetDelete { group: GROUP.into(), partitions: vec![topic_partition(0), topic_partition(1)] },
    );
    assert_eq!(error_of(&bench.ask(&delete)), ErrorCode::GroupIdNotFound);
    let (first, second) = bench.two_members();
    bench.ask(&commit(&first, 1, 5));
    assert_eq!(error_of(&bench.ask(&delete)), ErrorCode::NonEmptyGroup);
    let GroupResponse::OffsetDelete { partitions, .. } = bench.ask(&delete_offsets) else { panic!() };
    assert!(partitions.iter().all(|(_, error)| *error == ErrorCode::GroupSubscribedToTopic));
    bench.ask(&leave(&[(&first, None), (&second, None)]));
    bench.run(SECOND);
    assert_eq!(error_of(&bench.ask(&delete_offsets)), ErrorCode::None);
    let GroupResponse::OffsetFetch { offsets, .. } = bench.ask(&fetch()) else { panic!() };
    assert_eq!(offset_of(&offsets), None);
    bench.hold = true;
    let ticket = bench.send(&delete);
    let id = bench.held.remove(0);
    bench.fail_append(id, ErrorCode::NotEnoughReplicas);
    assert_eq!(error_of(&bench.answers[&ticket]), ErrorCode::CoordinatorNotAvailable);
    assert_eq!(bench.state(), GroupState::Empty, "the group is still in the log");
    bench.hold = false;
    assert_eq!(error_of(&bench.ask(&delete)), ErrorCode::None);
    assert_eq!(bench.state(), GroupState::Dead);
}
