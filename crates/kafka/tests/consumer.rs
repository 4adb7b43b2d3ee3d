//! Tests the consumer in isolation, with the test acting as the brokers.

use kafka_sim::clients::consumer::{Consumer, ConsumerConfig, ConsumerMemberState, ConsumerSubscription, OffsetReset};
use kafka_sim::config::{Config, Scope};
use kafka_sim::effect::{CallId, Channel, Effect, Effects, Reply};
use kafka_sim::errors::{ErrorCode, Exception};
use kafka_sim::protocol::group::{GroupRequest, GroupResponse, JoinGroup, JoinedMember};
use kafka_sim::protocol::{
    BrokerInfo, FetchRequest, FetchedPartition, ListedOffset, MetadataResponse, OffsetQuery, PartitionMetadata, Request, Response,
    TopicMetadata,
};
use kafka_sim::record::coordinator::CommittedOffset;
use kafka_sim::record::{BatchKind, Record, RecordBatch, Topic, TopicId, TopicPartition};
use kafka_sim::sim::rng::Rng;
use kafka_sim::sim::{EPOCH, MILLISECOND, Micros, NodeId, SECOND};
use kafka_sim::timer::ConsumerTimer;
use std::collections::BTreeMap;
use std::rc::Rc;

type Call = (CallId, NodeId, Channel, Rc<Request>);

struct ConsumerHarness {
    consumer: Consumer,
    rng: Rng,
    next_call: u64,
    now: Micros,
    calls: Vec<Call>,
    exited: bool,
    leader_epoch: i32,
    partitions: i32,
    committed: BTreeMap<TopicPartition, i64>,
    commits: Vec<Vec<(TopicPartition, i64, i32)>>,
    generation: i32,
}

fn partition(partition: i32) -> TopicPartition {
    TopicPartition { topic: Rc::from("t"), partition }
}

impl ConsumerHarness {
    fn new(subscription: ConsumerSubscription, config: ConsumerConfig) -> ConsumerHarness {
        let consumer = Consumer::new(Rc::from("c1"), config, subscription, vec![NodeId(1)]);
        let mut play = ConsumerHarness {
            consumer,
            rng: Rng::stream(1, "consumer"),
            next_call: 0,
            now: EPOCH,
            calls: Vec::new(),
            exited: false,
            leader_epoch: 0,
            partitions: 2,
            committed: BTreeMap::new(),
            commits: Vec::new(),
            generation: 0,
        };
        play.act(|consumer, now, out| consumer.start(now, out));
        play
    }

    fn of_group() -> ConsumerHarness {
        ConsumerHarness::of_group_with(ConsumerConfig::default())
    }

    fn of_group_with(config: ConsumerConfig) -> ConsumerHarness {
        let config = ConsumerConfig { group_id: Some(Rc::from("g")), auto_commit: true, ..config };
        ConsumerHarness::new(ConsumerSubscription::Topics(vec![Rc::from("t")]), config)
    }

    fn act(&mut self, act: impl FnOnce(&mut Consumer, Micros, &mut Effects)) {
        let mut out = Effects::new(&mut self.rng, &mut self.next_call, Vec::new());
        act(&mut self.consumer, self.now, &mut out);
        for effect in out.into_vec() {
            match effect {
                Effect::Call { call, to, channel, request, .. } => self.calls.push((call, to, channel, request)),
                Effect::Exit => self.exited = true,
                _ => {}
            }
        }
    }

    fn reply(&mut self, (call, from, _, request): Call, response: Response) {
        self.act(|consumer, now, out| consumer.on_reply(now, Reply { call, from, request, result: Ok(response) }, out));
    }

    fn take(&mut self, wanted: impl Fn(&Request) -> bool) -> Option<Call> {
        let index = self.calls.iter().position(|(_, _, _, request)| wanted(request))?;
        Some(self.calls.remove(index))
    }

    /// Responds to requests as a healthy cluster would, until only Fetch requests are pending.
    fn settle(&mut self) {
        while let Some(call) = self.take(|request| !matches!(request, Request::Fetch(_))) {
            let response = self.answer(&call.3);
            self.reply(call, response);
        }
    }

    fn answer(&mut self, request: &Request) -> Response {
        let group = match request {
            Request::Metadata { topics, .. } => return self.metadata(topics),
            Request::ListOffsets { partitions, .. } => {
                let offset = |query: &OffsetQuery| if *query == OffsetQuery::Earliest { 0 } else { 10 };
                return Response::ListOffsets(
                    partitions
                        .iter()
                        .map(|(p, _, q)| ListedOffset { partition: p.clone(), error: ErrorCode::None, offset: offset(q), leader_epoch: 0 })
                        .collect(),
                );
            }
            Request::OffsetForLeaderEpoch { partitions } => {
                let answer = partitions.iter().map(|(p, _, epoch)| (p.clone(), ErrorCode::None, *epoch, 3));
                return Response::OffsetForLeaderEpoch(answer.collect());
            }
            Request::Group(group) => group,
            other => panic!("{}", other.api()),
        };
        let error = ErrorCode::None;
        Response::Group(Box::new(match group {
            GroupRequest::FindCoordinator { .. } => GroupResponse::FindCoordinator { error, broker: 1 },
            GroupRequest::JoinGroup(JoinGroup { member_id, instance_id, protocols, .. }) => {
                let known = !member_id.is_empty();
                let member_id: Rc<str> = if known { member_id.clone() } else { Rc::from("c1-uuid") };
                self.generation += i32::from(known);
                let me =
                    JoinedMember { member_id: member_id.clone(), instance_id: instance_id.clone(), subscription: protocols[0].1.clone() };
                GroupResponse::JoinGroup {
                    error: if known { error } else { ErrorCode::MemberIdRequired },
                    generation: self.generation,
                    protocol: Some(protocols[0].0.clone()),
                    leader: member_id.clone(),
                    member_id,
                    skip_assignment: false,
                    members: vec![me],
                }
            }
            GroupRequest::SyncGroup { assignments, .. } => GroupResponse::SyncGroup { error, assignment: assignments[0].1.clone() },
            GroupRequest::Heartbeat { .. } => GroupResponse::Heartbeat { error },
            GroupRequest::LeaveGroup { .. } => GroupResponse::LeaveGroup { error, members: Vec::new() },
            GroupRequest::OffsetCommit { offsets, .. } => {
                self.commits.push(offsets.iter().map(|(p, committed)| (p.clone(), committed.offset, committed.leader_epoch)).collect());
                self.committed.extend(offsets.iter().map(|(p, committed)| (p.clone(), committed.offset)));
                GroupResponse::OffsetCommit(offsets.iter().map(|(p, ..)| (p.clone(), error)).collect())
            }
            GroupRequest::TxnOffsetCommit { .. } => panic!("producers commit in transactions"),
            GroupRequest::ConsumerGroupHeartbeat(_) => panic!("a member of the classic protocol"),
            GroupRequest::OffsetDelete { .. } | GroupRequest::DeleteGroup { .. } => panic!("only admin clients send delete requests"),
            GroupRequest::OffsetFetch { partitions, .. } => {
                let partitions = partitions.as_deref().expect("the partitions that it reads");
                let committed = |p: &TopicPartition| {
                    let offset = *self.committed.get(p)?;
                    Some(CommittedOffset { offset, leader_epoch: -1, metadata: None, timestamp_ms: 0, expires_at_ms: None })
                };
                GroupResponse::OffsetFetch { error, offsets: partitions.iter().map(|p| (p.clone(), Ok(committed(p)))).collect() }
            }
        }))
    }

    fn metadata(&self, topics: &[Topic]) -> Response {
        let partition = |partition| PartitionMetadata {
            error: ErrorCode::None,
            partition,
            leader: 1,
            leader_epoch: self.leader_epoch,
            replicas: vec![1],
            isr: vec![1],
        };
        let topic = |topic: &Topic| TopicMetadata {
            error: ErrorCode::None,
            topic: topic.clone(),
            topic_id: TopicId(1),
            partitions: (0..self.partitions).map(partition).collect(),
        };
        let brokers = vec![BrokerInfo { id: 1, rack: None }];
        Response::Metadata(Box::new(MetadataResponse { brokers, controller: -1, topics: topics.iter().map(topic).collect() }))
    }

    fn advance(&mut self, span: Micros) {
        self.now += span;
        self.act(|consumer, now, out| consumer.on_timer(now, ConsumerTimer::Poll, out));
    }

    /// Responds to the pending fetch with `count` records starting at its fetch offset, or with an error.
    fn respond_to_fetch(&mut self, count: i32, error: ErrorCode) {
        let call = self.take(|request| matches!(request, Request::Fetch(_))).expect("a fetch");
        let Request::Fetch(FetchRequest { partitions, .. }) = &*call.3 else { return };
        let one = partitions.iter().min_by_key(|p| p.partition.partition).expect("a partition");
        let record = |value: i32| Record {
            id: None,
            key: None,
            value: Some(Rc::from(format!("v{value}"))),
            timestamp_ms: 0,
            coordinator: None,
            headers: None,
            filler_bytes: 0,
        };
        let batch = RecordBatch {
            base_offset: one.fetch_offset,
            last_offset: one.fetch_offset + i64::from(count) - 1,
            leader_epoch: self.leader_epoch,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
            kind: BatchKind::Data,
            records: (0..count).map(|i| (i, record(i))).collect::<Vec<_>>().into(),
        };
        let fetched = FetchedPartition {
            partition: one.partition.clone(),
            topic_id: one.topic_id,
            error,
            high_watermark: one.fetch_offset + i64::from(count),
            last_stable_offset: -1,
            log_start_offset: 0,
            diverging: None,
            current_leader: None,
            aborted: Vec::new(),
            preferred_read_replica: None,
            batches: if count > 0 { vec![Rc::new(batch)] } else { Vec::new() },
        };
        self.reply(call, Response::Fetch(vec![fetched]));
    }

    fn offsets_read(&mut self) -> Vec<(i32, i64)> {
        self.consumer.take_records().iter().map(|r| (r.partition.partition, r.offset)).collect()
    }

    fn positions(&self) -> Vec<(i32, Option<i64>)> {
        self.consumer.positions().map(|(p, position)| (p.partition, position.valid_offset())).collect()
    }

    /// Starts a rebalance by responding to the next heartbeat with `REBALANCE_IN_PROGRESS`, as the coordinator does.
    fn rebalance(&mut self) {
        self.advance(3 * SECOND);
        let heartbeat = self.take(|request| matches!(request, Request::Group(GroupRequest::Heartbeat { .. }))).expect("a heartbeat");
        assert_eq!(heartbeat.2, Channel::Control);
        self.reply(heartbeat, Response::Group(Box::new(GroupResponse::Heartbeat { error: ErrorCode::RebalanceInProgress })));
    }
}

#[test]
fn an_assigned_consumer_reads_from_the_reset_position_on() {
    let config = ConsumerConfig { auto_offset_reset: OffsetReset::Earliest, ..ConsumerConfig::default() };
    let mut play = ConsumerHarness::new(ConsumerSubscription::Assigned(vec![partition(0)]), config);
    play.settle();
    play.respond_to_fetch(2, ErrorCode::None);
    assert_eq!(play.offsets_read(), [(0, 0), (0, 1)]);
    assert_eq!(play.positions(), [(0, Some(2))]);
    play.respond_to_fetch(0, ErrorCode::None);
    assert_eq!(play.offsets_read(), []);
}

/// With `auto.offset.reset=latest`, an out-of-range position is reset to the end of the log.
#[test]
fn out_of_range_is_reset() {
    let mut play = ConsumerHarness::new(ConsumerSubscription::Assigned(vec![partition(0)]), ConsumerConfig::default());
    play.settle();
    play.act(|consumer, now, out| assert!(consumer.seek(now, &partition(0), 99, out)));
    play.respond_to_fetch(0, ErrorCode::None);
    play.respond_to_fetch(0, ErrorCode::OffsetOutOfRange);
    play.settle();
    assert_eq!(play.positions(), [(0, Some(10))]);
}

/// With `auto.offset.reset=none` and no committed offset, polling fails, and the application gets the error once.
#[test]
fn no_policy_is_an_error() {
    let mut play = ConsumerHarness::of_group_with(ConsumerConfig { auto_offset_reset: OffsetReset::None, ..ConsumerConfig::default() });
    play.settle();
    play.advance(5 * SECOND);
    assert_eq!(play.consumer.take_errors(), [Exception::NoOffsetForPartition]);
    assert_eq!(play.positions(), [(0, None), (1, None)]);
}

/// If the new leader's log is shorter, the consumer goes back to where the logs diverge, not to the start or the end.
#[test]
fn truncation_is_noticed() {
    let config = ConsumerConfig { auto_offset_reset: OffsetReset::Earliest, ..ConsumerConfig::default() };
    let mut play = ConsumerHarness::new(ConsumerSubscription::Assigned(vec![partition(0)]), config);
    play.settle();
    play.respond_to_fetch(5, ErrorCode::None);
    play.leader_epoch = 1;
    play.respond_to_fetch(0, ErrorCode::FencedLeaderEpoch);
    play.advance(SECOND);
    play.settle();
    assert_eq!(play.positions(), [(0, Some(3))]);
}

/// An eager member commits its positions and revokes all partitions before it rejoins. Afterwards it resumes from the same positions.
#[test]
fn a_rebalance_commits_and_revokes_first() {
    let mut play = ConsumerHarness::of_group();
    play.settle();
    assert_eq!(play.consumer.membership().map(|m| m.state), Some(ConsumerMemberState::Stable));
    assert_eq!(play.positions(), [(0, Some(10)), (1, Some(10))]);
    play.respond_to_fetch(4, ErrorCode::None);
    play.rebalance();
    let commit = play.take(|request| matches!(request, Request::Group(GroupRequest::OffsetCommit { .. }))).expect("a commit first");
    assert!(play.take(|request| matches!(request, Request::Group(GroupRequest::JoinGroup(_)))).is_none());
    let response = play.answer(&commit.3);
    play.reply(commit, response);
    assert_eq!(play.positions(), []);
    play.settle();
    assert_eq!(play.consumer.membership().map(|m| m.generation), Some(2));
    assert_eq!(play.positions(), [(0, Some(14)), (1, Some(10))]);
}

/// After `UNKNOWN_MEMBER_ID` the consumer has lost its partitions, so it must not commit, and it rejoins as a new member.
#[test]
fn an_unknown_member_starts_over() {
    let mut play = ConsumerHarness::of_group();
    play.settle();
    play.advance(3 * SECOND);
    let heartbeat = play.take(|request| matches!(request, Request::Group(GroupRequest::Heartbeat { .. }))).expect("a heartbeat");
    play.reply(heartbeat, Response::Group(Box::new(GroupResponse::Heartbeat { error: ErrorCode::UnknownMemberId })));
    assert_eq!(play.positions(), []);
    let join = play.calls.iter().find_map(|call| match &*call.3 {
        Request::Group(GroupRequest::JoinGroup(join)) => Some(join.member_id.clone()),
        _ => None,
    });
    assert_eq!(join.as_deref(), Some(""));
    assert_eq!(play.commits.len(), 0);
}

#[test]
fn positions_are_committed_periodically_and_on_close() {
    let mut play = ConsumerHarness::of_group();
    play.settle();
    play.advance(4900 * MILLISECOND);
    play.settle();
    assert_eq!(play.commits.len(), 0);
    play.advance(200 * MILLISECOND);
    play.settle();
    assert_eq!(play.commits.len(), 1);
    play.respond_to_fetch(1, ErrorCode::None);
    play.act(|consumer, now, out| consumer.close(now, out));
    play.settle();
    assert_eq!(play.commits[1][0].1, 11);
    assert!(play.exited);
}

/// The leader of the group notices new partitions and starts a rebalance.
#[test]
fn new_partitions_are_assigned() {
    let mut play = ConsumerHarness::of_group();
    play.settle();
    play.partitions = 3;
    for _ in 0..101 {
        play.advance(3 * SECOND);
        play.settle();
    }
    assert_eq!(play.consumer.membership().map(|m| m.generation), Some(2));
    assert_eq!(play.positions().len(), 3);
}

/// The page may run overnight while nothing collects the consumed records, so the buffer that holds them must be bounded.
#[test]
fn unread_records_are_bounded() {
    let config = ConsumerConfig { auto_offset_reset: OffsetReset::Earliest, ..ConsumerConfig::default() };
    let mut play = ConsumerHarness::new(ConsumerSubscription::Assigned(vec![partition(0)]), config);
    play.settle();
    for _ in 0..11 {
        play.respond_to_fetch(1000, ErrorCode::None);
    }
    assert_eq!(play.consumer.received().dropped_count(), 1000);
    assert_eq!(play.consumer.take_records().len(), 10_000);
}

/// `by_duration` takes an ISO 8601 duration.
#[test]
fn durations_are_parsed() {
    let reset = |span: &str| {
        let configs = vec![("auto.offset.reset".into(), format!("by_duration:{span}").into())];
        ConsumerConfig::new(&Config::new(Scope::Consumer, &configs).expect("valid")).expect("valid together").auto_offset_reset
    };
    assert_eq!(reset("P1DT2H3M4.5S"), OffsetReset::ByDuration(93_784 * SECOND + SECOND / 2));
    assert_eq!(reset("PT0.000001S"), OffsetReset::ByDuration(1));
}

/// The default `partition.assignment.strategy` includes the range assignor, so the group rebalances eagerly.
#[test]
fn the_default_is_eager() {
    assert!(!ConsumerConfig::default().is_cooperative());
}
