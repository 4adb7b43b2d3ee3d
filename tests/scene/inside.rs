//! Checks the inside views of producers, transactions and share groups against the facts and messages of random runs.
//!
//! Why: users rely on the numbers in these views to tell whether their producer is stuck or their group is done. The views read the nodes'
//! state. These tests compute the same numbers independently, from facts and messages alone.

use kafka_playground::kafka::clients::producer::BatchState;
use kafka_playground::kafka::fact::{Fact, ShareChange};
use kafka_playground::kafka::protocol::Request;
use kafka_playground::kafka::record::share::RecordState;
use kafka_playground::kafka::record::{RecordId, TopicPartition};
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::scene::inside::producer::BatchEvent;
use kafka_playground::scene::inside::transaction::{CellContent, TransactionPhase};
use kafka_playground::scene::inside::{producer, share, transaction};
use kafka_playground::sim::rng::Rng;
use kafka_playground::sim::{Micros, NodeId, SECOND};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The size limit passed to the views, large enough for every record of these runs.
const MAX_SHOWN_RECORDS: usize = 10_000;

fn partition(topic: &str, number: i32) -> TopicPartition {
    TopicPartition::new(&topic.into(), number)
}

/// Runs `set_up`, then applies random commands from `lines` at random times. Calls `watch` after every step, and `check` at random
/// intervals.
fn storm(seed: u64, set_up: &str, lines: &[&str], mut watch: impl FnMut(&Lab), mut check: impl FnMut(&Lab)) {
    let mut player = Player::open(&set_up.replace("SEED", &seed.to_string())).unwrap_or_else(|error| panic!("{error}"));
    let mut rng = Rng::stream(seed, "inside");
    for _ in 0..120 {
        // Commands that are invalid in the current state are refused or return an exception.
        let _ = player.execute_line(lines[rng.below(lines.len() as u64) as usize]);
        let until = player.lab.now() + rng.below(700_000) as Micros;
        while player.lab.world().next_at().is_some_and(|next| next <= until) {
            player.lab.step();
            watch(&player.lab);
            if rng.below(40) == 0 {
                check(&player.lab);
            }
        }
        player.lab.idle_to(until);
        check(&player.lab);
    }
}

/// The history of a producer's records, reconstructed from facts.
#[derive(Default)]
struct Sends {
    /// For each record, its partition and the time at which the producer chose that partition.
    sent: BTreeMap<RecordId, (TopicPartition, Micros)>,
    /// For each completed record, whether it was acknowledged (rather than failed), and the time of completion.
    ended: BTreeMap<RecordId, (bool, Micros)>,
    retried: Vec<(TopicPartition, Micros)>,
}

impl Sends {
    fn of(lab: &Lab, node: NodeId) -> Sends {
        let mut sends = Sends::default();
        for entry in lab.all_facts().iter().take(lab.fact_count_at_playhead()).filter(|entry| entry.node == node) {
            match &entry.fact {
                Fact::RecordSent { record, partition, .. } => _ = sends.sent.insert(*record, (partition.clone(), entry.at)),
                Fact::RecordAcknowledged { record, .. } => _ = sends.ended.insert(*record, (true, entry.at)),
                Fact::RecordFailed { record, .. } => _ = sends.ended.insert(*record, (false, entry.at)),
                Fact::BatchRetried { partition, .. } => sends.retried.push((partition.clone(), entry.at)),
                _ => {}
            }
        }
        sends
    }
}

#[test]
fn the_producer_view_matches_sends_and_requests() {
    const SET_UP: &str = "cluster brokers=3 seed=SEED replica.lag.time.max.ms=2000\ntopic orders replicas=1,2/2,1 min.insync.replicas=2\n\
                          producer p1 linger.ms=20 delivery.timeout.ms=40000 request.timeout.ms=9000\nwait 8s\n\
                          produce p1 orders partition=0\nproduce p1 orders partition=1\n";
    // Lagging followers make the leaders reject batches, so the producer retries.
    const LINES: [&str; 8] = [
        "send p1 orders partition=0 value=a count=3",
        "send p1 orders partition=1 value=b",
        "send p1 orders partition=0 value=c",
        "send p1 orders key=k value=d count=5",
        "cut 1 2",
        "heal",
        "slow p1 1 latency=30ms",
        "slow p1 2 latency=3ms",
    ];
    let (mut retrying, mut flying, mut numbered) = (0, 0, 0);
    for seed in 1..=6 {
        // Pending Produce requests, keyed by their first record. Each value holds the broker's id, and whether the response is in flight.
        let open = std::cell::RefCell::new(BTreeMap::<RecordId, (i32, bool)>::new());
        let numbers = std::cell::RefCell::new(BTreeMap::<RecordId, i32>::new());
        // The brokers whose connection to the producer broke. Pending requests to such a broker fail, and later requests wait for a new
        // connection.
        let apart = std::cell::RefCell::new(BTreeSet::<i32>::new());
        let (lost, read) = (std::cell::RefCell::new(BTreeMap::<i32, Micros>::new()), std::cell::Cell::new(0));
        let watch = |lab: &Lab| {
            let node = lab.world().client("p1").expect("a producer");
            for entry in lab
                .all_facts()
                .range(read.replace(lab.fact_count_at_playhead())..lab.fact_count_at_playhead())
                .filter(|entry| entry.node == node)
            {
                if let Fact::ConnectionLost { to, .. } = &entry.fact {
                    lost.borrow_mut().insert(to.0, entry.at);
                    apart.borrow_mut().insert(to.0);
                    open.borrow_mut().retain(|_, (broker, _)| *broker != to.0);
                }
            }
            let mut answered = BTreeSet::new();
            for (flight, request, response) in lab.world().messages() {
                let Request::Produce { batches, .. } = request else { continue };
                let (broker, is_ours) =
                    if response.is_some() { (flight.from, flight.to == node) } else { (flight.to, flight.from == node) };
                let Some(first) = batches.first().and_then(|(_, batch)| batch.records.simulated().first()?.1.id).filter(|_| is_ours) else {
                    continue;
                };
                for (_, batch) in batches {
                    for (number, (_, record)) in (batch.base_sequence..).zip(batch.records.simulated()) {
                        numbers.borrow_mut().insert(record.id.expect("a sent record"), number);
                    }
                }
                let is_known = open.borrow().contains_key(&first);
                if is_known || (response.is_none() && lost.borrow().get(&broker.0).is_none_or(|at| flight.sent_at >= *at)) {
                    open.borrow_mut().insert(first, (broker.0, response.is_some()));
                    apart.borrow_mut().remove(&broker.0);
                }
                if response.is_some() {
                    answered.insert(first);
                }
            }
            open.borrow_mut().retain(|first, (_, is_answered)| !*is_answered || answered.contains(first));
        };
        storm(seed, SET_UP, &LINES, watch, |lab| {
            let node = lab.world().client("p1").expect("a producer");
            let view = producer::build_producer_view(lab.world(), node, None, MAX_SHOWN_RECORDS).expect("the producer view");
            let sends = Sends::of(lab, node);
            let mut seen = BTreeSet::new();
            for row in &view.rows {
                for batch in &row.batches {
                    for (record, number) in &batch.records {
                        let (partition, _) = &sends.sent[record];
                        assert_eq!(*partition, row.partition, "seed {seed}");
                        let ended = sends.ended.get(record).map(|(is_acknowledged, _)| *is_acknowledged);
                        let shown = match batch.state {
                            BatchState::Acknowledged => Some(true),
                            BatchState::Failed(_) => Some(false),
                            _ => None,
                        };
                        assert_eq!(shown, ended, "seed {seed}, {record:?} at {}", lab.now());
                        if batch.state == BatchState::InFlight && open.borrow().contains_key(&batch.records[0].0) {
                            assert_eq!(*number, numbers.borrow().get(record).copied(), "seed {seed}, {record:?}");
                            numbered += 1;
                        }
                        seen.insert(*record);
                    }
                    retrying += usize::from(batch.state == BatchState::Retrying);
                }
                let numbers: Vec<i32> = row.batches.iter().flat_map(|batch| &batch.records).filter_map(|(_, number)| *number).collect();
                assert!(numbers.is_sorted(), "seed {seed}: {numbers:?}");
            }
            let without_end = sends.sent.keys().filter(|record| !sends.ended.contains_key(record));
            assert!(without_end.clone().all(|record| seen.contains(record)), "seed {seed}: an open record isn't shown");
            for connection in view.connections.iter().filter(|connection| !apart.borrow().contains(&connection.broker)) {
                let known = open.borrow().values().filter(|(broker, _)| *broker == connection.broker).count();
                assert_eq!(connection.requests.len(), known, "seed {seed}, broker {} at {}", connection.broker, lab.now());
                flying += known;
            }
            let Some(life) = &view.selected_batch else { return };
            let is_shown = |record: &&RecordId| sends.sent[*record].1 == life.created_at && sends.sent[*record].0 == life.partition;
            let first = sends.sent.keys().find(is_shown).unwrap_or_else(|| panic!("seed {seed}: no send at {}", life.created_at));
            assert_eq!(life.until, sends.ended.get(first).map_or(lab.now(), |(_, at)| *at), "seed {seed}");
            for (at, _) in life.steps.iter().filter(|(_, step)| *step == BatchEvent::Refused) {
                assert!(sends.retried.contains(&(life.partition.clone(), *at)), "seed {seed}: nothing was refused at {at}");
            }
            let deadline = life.timers.iter().find(|timer| timer.name == "delivery.timeout.ms").expect("its deadline");
            let is_open = !life.state.has_ended();
            assert_eq!(deadline.ends_at, Some(life.created_at + 40 * SECOND).filter(|at| is_open && *at > lab.now()), "seed {seed}");
        });
    }
    assert!(retrying > 20 && flying > 200 && numbered > 200, "{retrying} retries, {flying} requests, {numbered} numbers");
}

#[test]
fn the_transaction_view_matches_appends_and_markers() {
    const SET_UP: &str = "cluster brokers=3 seed=SEED\ntopic orders replicas=1,2,3\nproducer p1\nproducer t1 transactional.id=pay\n\
                          consumer c1 assign=orders-0 auto.offset.reset=earliest isolation.level=read_committed\n\
                          consumer c2 assign=orders-0 auto.offset.reset=earliest\nwait 8s\n";
    const LINES: [&str; 9] = [
        "begin t1",
        "begin t1",
        "send t1 orders value=a",
        "send t1 orders value=b count=2",
        "commit t1",
        "abort t1",
        "send p1 orders value=c",
        "slow 1 2 latency=20ms",
        "heal",
    ];
    let orders = partition("orders", 0);
    let (mut held_back, mut aborted, mut prepared) = (0, 0, 0);
    for seed in 1..=6 {
        storm(
            seed,
            SET_UP,
            &LINES,
            |_| {},
            |lab| {
                let Some(view) = transaction::build_transaction_view(lab.world(), &orders, None, MAX_SHOWN_RECORDS) else {
                    panic!("seed {seed}: no transaction view")
                };
                let transactional = lab.world().client("t1").expect("a producer").0;
                // Rebuild the log from facts alone, with the kind of content at each offset.
                let mut log: BTreeMap<i64, CellContent> = BTreeMap::new();
                let (mut open, mut ended) = (Vec::<i64>::new(), Vec::<(i64, i64)>::new());
                let mut high_watermark = 0;
                for entry in lab.all_facts().iter().take(lab.fact_count_at_playhead()) {
                    match &entry.fact {
                        Fact::Appended { partition, base_offset, records, .. } if *partition == orders => {
                            for (offset, record) in (*base_offset..).zip(records.iter()) {
                                let is_open = record.producer == transactional;
                                log.insert(offset, if is_open { CellContent::Undecided } else { CellContent::Counts });
                                open.extend(Some(offset).filter(|_| is_open));
                            }
                        }
                        Fact::MarkerAppended { partition, offset, commit, .. } if *partition == orders => {
                            log.insert(*offset, if *commit { CellContent::CommitMarker } else { CellContent::AbortMarker });
                            ended.push((open[0], *offset));
                            for record in open.drain(..) {
                                log.insert(record, if *commit { CellContent::Counts } else { CellContent::Aborted });
                            }
                        }
                        Fact::HighWatermarkAdvanced { partition, to, .. } if *partition == orders => high_watermark = *to,
                        _ => {}
                    }
                }
                assert_eq!((view.high_watermark, view.end_offset), (high_watermark, log.len() as i64), "seed {seed}");
                let unseen = ended.iter().filter(|(_, marker)| *marker >= high_watermark).map(|(first, _)| *first);
                let stable = unseen.chain(open.first().copied()).min().unwrap_or(high_watermark).min(high_watermark);
                assert_eq!(view.last_stable_offset, stable, "seed {seed} at {}", lab.now());
                for cell in &view.cells {
                    let told = log[&cell.at.offset];
                    // A transaction marker takes effect for consumers once the high watermark has passed it.
                    let is_unseen =
                        ended.iter().any(|(first, marker)| (*first..*marker).contains(&cell.at.offset) && *marker >= high_watermark);
                    let told = if is_unseen
                        && matches!(told, CellContent::Counts | CellContent::Aborted)
                        && cell.content == CellContent::Undecided
                    {
                        CellContent::Undecided
                    } else {
                        told
                    };
                    assert_eq!(cell.content, told, "seed {seed}, offset {}", cell.at.offset);
                }
                let hidden: Vec<i64> = (stable..high_watermark).collect();
                assert_eq!(view.blocking.as_ref().map_or(0, |holds| holds.offsets), hidden.len() as i64, "seed {seed}");
                if let Some(holds) = &view.blocking {
                    assert_eq!(&*holds.id, "pay");
                    let marker = ended.iter().find(|(first, _)| *first == stable).map_or(i64::MAX, |(_, marker)| *marker);
                    let is_its_own = |offset: i64| log[&offset] == CellContent::Undecided && offset < marker;
                    let is_other = |offset: &&i64| !log[*offset].is_marker() && !is_its_own(**offset);
                    if marker == i64::MAX {
                        assert_eq!(holds.others, hidden.iter().filter(is_other).count() as i64, "seed {seed} at {}", lab.now());
                    }
                    held_back += 1;
                }
                for reader in &view.readers {
                    let next = reader.next.unwrap_or(0);
                    let hidden = if reader.reads_committed { (high_watermark - next.max(stable)).max(0) } else { 0 };
                    assert_eq!(reader.hidden, hidden, "seed {seed}, {}", reader.name);
                    assert!(!reader.reads_committed || next <= stable, "seed {seed}: {} has read past {stable}", reader.name);
                }
                aborted += view.cells.iter().filter(|cell| cell.content == CellContent::Aborted).count();
                let transactions = view.rows.iter().flat_map(|row| &row.transactions);
                prepared += transactions.filter(|one| matches!(one.state, TransactionPhase::Prepared { .. })).count();
            },
        );
    }
    assert!(held_back > 50 && aborted > 50 && prepared > 0, "{held_back} times held back, {aborted} aborted, {prepared} prepared");
}

#[test]
fn a_fenced_producer_is_shown_before_it_knows() {
    // Why: users ask "who fenced my producer?" while the old producer instance still believes that it may write.
    let run = "cluster brokers=1\ntopic t partitions=1 replication=1\nproducer p1 transactional.id=tx\nbegin p1\nproduce p1 t value=a\n\
               producer p2 transactional.id=tx\nwait 1s\n";
    let fenced = |run: &str| {
        let player = Player::open(run).expect("the scenario");
        let writers = transaction::build_transaction_view(player.lab.world(), &partition("t", 0), None, MAX_SHOWN_RECORDS)
            .and_then(|view| view.writers)
            .expect("writers");
        let of = |name: &str| {
            let is_it = |one: &&transaction::ProducerInstance| one.producer.as_ref().is_some_and(|(_, producer)| **producer == *name);
            writers.instances.iter().find(is_it).unwrap_or_else(|| panic!("{name} in {:?}", writers.instances)).clone()
        };
        let (old, new) = (of("p1"), of("p2"));
        assert!(old.fenced_at.is_some() && new.fenced_at.is_none(), "{old:?} {new:?}");
        assert!(old.epochs.last().map(|(_, epoch)| *epoch) < new.epochs.last().map(|(_, epoch)| *epoch));
        old.error
    };
    assert_eq!(fenced(run), None);
    assert_eq!(fenced(&format!("{run}produce p1 t value=b\n")), Some("INVALID_PRODUCER_EPOCH"));
}

/// The state of a record in a share group, reconstructed from facts.
#[derive(Clone, Debug, Default, PartialEq)]
struct ExpectedShareRecord {
    state: Option<RecordState>,
    deliveries: i32,
    /// The member that has acquired the record, and the time at which the lock was last acquired or renewed.
    held: Option<(Rc<str>, Micros)>,
}

#[test]
fn the_share_group_view_matches_the_facts() {
    const SET_UP: &str = "cluster brokers=3 seed=SEED group.share.heartbeat.interval.ms=500 group.share.min.heartbeat.interval.ms=500\n\
                          topic mails partitions=1 replication=3\nconfig group=m share.auto.offset.reset=earliest share.record.lock.duration.ms=15000\n\
                          producer p1\nproduce p1 mails value=a count=4\n\
                          share s1 topics=mails group=m share.acknowledgement.mode=explicit\n\
                          share s2 topics=mails group=m share.acknowledgement.mode=explicit\nwait 8s\n";
    const LINES: [&str; 9] = [
        "send p1 mails value=b count=2",
        "send p1 mails value=c",
        "acknowledge s1 all accept",
        "acknowledge s1 all release",
        "acknowledge s2 all release",
        "acknowledge s2 all reject",
        "acknowledge s1 all renew",
        "poll s1 off",
        "poll s1 on",
    ];
    let (mut held, mut again, mut settled) = (0, 0, 0);
    for seed in 1..=6 {
        storm(
            seed,
            SET_UP,
            &LINES,
            |_| {},
            |lab| {
                let world = lab.world();
                let view = share::build_share_group_view(lab, &"m".into(), None, MAX_SHOWN_RECORDS).expect("the share group view");
                let mut told: BTreeMap<i64, ExpectedShareRecord> = BTreeMap::new();
                for entry in lab.all_facts().iter().take(lab.fact_count_at_playhead()) {
                    let Fact::RecordsShared { first_offset, last_offset, member, change, .. } = &entry.fact else { continue };
                    for offset in *first_offset..=*last_offset {
                        let known = told.entry(offset).or_default();
                        let state = match change {
                            ShareChange::Acquired { deliveries } => {
                                known.deliveries = *deliveries;
                                known.held = member.clone().map(|member| (member, entry.at));
                                known.state = Some(RecordState::Acquired);
                                continue;
                            }
                            ShareChange::Renewed => {
                                known.held = member.clone().map(|member| (member, entry.at));
                                continue;
                            }
                            ShareChange::DeadLettered | ShareChange::DeadLetterFailed => continue,
                            ShareChange::Accepted => RecordState::Acknowledged,
                            ShareChange::Rejected | ShareChange::Archived { .. } => RecordState::Archived,
                            ShareChange::Released | ShareChange::LockExpired | ShareChange::MemberGone => RecordState::Available,
                        };
                        (known.state, known.held) = (Some(state), None);
                    }
                }
                let partition = &view.partitions[0];
                for cell in &partition.cells {
                    let told = told
                        .get(&cell.at.offset)
                        .cloned()
                        .unwrap_or(ExpectedShareRecord { state: Some(RecordState::Available), ..ExpectedShareRecord::default() });
                    assert_eq!(
                        (cell.state, cell.deliveries),
                        (told.state, told.deliveries),
                        "seed {seed}, {} at {}",
                        cell.at.offset,
                        lab.now()
                    );
                    again += usize::from(cell.deliveries > 1);
                    settled += usize::from(cell.state.is_some_and(RecordState::is_terminal));
                }
                let mut shown: BTreeMap<i64, (NodeId, Micros)> = BTreeMap::new();
                for member in &partition.members {
                    for one in &member.holds {
                        shown.extend((one.first..=one.last).map(|offset| (offset, (member.node, one.left))));
                    }
                }
                let told = told.iter().filter_map(|(offset, shared)| {
                    let (member, since) = shared.held.as_ref()?;
                    Some((*offset, (world.share_member(member)?, (since + 15 * SECOND - lab.now()).max(0))))
                });
                let told: BTreeMap<i64, (NodeId, Micros)> = told.collect();
                assert_eq!(shown, told, "seed {seed} at {}", lab.now());
                held += shown.len();
            },
        );
    }
    assert!(held > 100 && again > 100 && settled > 100, "{held} held, {again} delivered again, {settled} settled");
}
