//! Tests that the client and the broker always agree on the partitions of a fetch session. An incremental fetch lists only the changes, so
//! after a disagreement a follower would silently stop replicating a partition.

use kafka_sim::errors::ErrorCode;
use kafka_sim::fetch_session::{FetchSession, FetchSessionHandler};
use kafka_sim::protocol::{FetchPartition, FetchRequest, Isolation};
use kafka_sim::record::{TopicId, TopicPartition};
use kafka_sim::sim::rng::Rng;
use std::rc::Rc;

fn request() -> FetchRequest {
    FetchRequest {
        replica: None,
        max_wait: 0,
        min_bytes: 1,
        max_bytes: 1,
        partition_max_bytes: 1,
        isolation: Isolation::HighWatermark,
        rack: None,
        session_epoch: 0,
        partitions: Vec::new(),
        forgotten: Vec::new(),
    }
}

fn random_partitions(rng: &mut Rng) -> Vec<FetchPartition> {
    let topic = Rc::from("t");
    let chosen = (0..8).filter(|_| rng.below(3) > 0).collect::<Vec<_>>();
    let partition = |partition| FetchPartition {
        partition: TopicPartition::new(&topic, partition),
        topic_id: TopicId(1),
        current_leader_epoch: 0,
        fetch_offset: rng.below(3) as i64,
        last_fetched_epoch: -1,
        log_start_offset: -1,
    };
    chosen.into_iter().map(partition).collect()
}

#[test]
fn the_broker_always_knows_what_its_client_fetches() {
    let mut rng = Rng::stream(1, "sessions");
    let (mut handler, mut session) = (FetchSessionHandler::default(), FetchSession::default());
    let mut named = 0;
    for _ in 0..1_000 {
        let wanted = random_partitions(&mut rng);
        let mut request = request();
        handler.fill_request(&mut request, wanted.iter().cloned());
        assert_eq!(session.update(&request), Ok(()));
        let known: Vec<_> = session.partitions().iter().map(|cached| cached.requested.clone()).collect();
        assert_eq!(known, wanted);
        assert_eq!(handler.partitions(), wanted);
        named += request.partitions.len();
    }
    assert!(named < 5_000, "a third of all partitions don't change, but {named} were named");
}

/// A restarted broker has lost its fetch sessions. It rejects incremental fetches until the client starts a new session.
#[test]
fn a_broker_without_the_session_rejects_incremental_fetches() {
    let mut rng = Rng::stream(2, "sessions");
    let mut handler = FetchSessionHandler::default();
    let mut next = |handler: &mut FetchSessionHandler| {
        let mut request = request();
        handler.fill_request(&mut request, random_partitions(&mut rng).into_iter());
        request
    };
    next(&mut handler);
    let mut restarted = FetchSession::default();
    assert_eq!(restarted.update(&next(&mut handler)), Err(ErrorCode::FetchSessionIdNotFound));
    handler.reset();
    assert_eq!(restarted.update(&next(&mut handler)), Ok(()));
    next(&mut handler);
    assert_eq!(restarted.update(&next(&mut handler)), Err(ErrorCode::InvalidFetchSessionEpoch));
}
