//! Checks the inside views of groups and the Keys view by recomputing their numbers from the facts of the run.

use crate::long::short_or_long;
use kafka_playground::judge::{ClientStats, ClientWait, ReportedClient};
use kafka_playground::kafka::clients::producer::partitioner::KeyHash;
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::Lab;
use kafka_playground::lab::change::Change;
use kafka_playground::lab::group_protocol::{GroupProtocol, concerns_assignment};
use kafka_playground::lab::player::Player;
use kafka_playground::lab::twin::Twin;
use kafka_playground::scene::inside::compared::ProtocolComparison;
use kafka_playground::scene::inside::keys::{CLIENTS, KeyCounts, KeyMovement, KeyPlacement, MAX_KEYS};
use kafka_playground::scene::inside::members::{self, MemberCategory};
use kafka_playground::scene::inside::rebalance::{self, RebalanceInside};
use kafka_playground::scene::summary::ImpactTracker;
use kafka_playground::sim::rng::Rng;
use kafka_playground::sim::{Micros, NodeId, SECOND};
use std::collections::{BTreeMap, BTreeSet};

fn run_scenario(scenario: &str) -> Lab {
    Player::open(scenario).unwrap_or_else(|error| panic!("{error}\n{scenario}")).lab
}

/// Generates a scenario in which members join, leave, die and stop polling a few seconds apart. Then the group has time to settle.
fn random_run(seed: u64) -> String {
    let mut rng = Rng::stream(seed, "groups");
    let protocol =
        ["", " group.protocol=consumer", " partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"];
    let protocol = protocol[rng.below(3) as usize];
    let mut text = format!(
        "cluster brokers=3 seed={seed}\ntopic a partitions={} replication=2\ntopic b partitions=2 replication=2\n",
        2 + rng.below(5)
    );
    let mut alive: Vec<u64> = Vec::new();
    for number in 1..=4 + rng.below(4) {
        let what = rng.below(5);
        let who = |rng: &mut Rng| alive[rng.below(alive.len() as u64) as usize];
        match what {
            0 if alive.len() > 1 => {
                let gone = who(&mut rng);
                alive.retain(|member| *member != gone);
                text += &format!("close c{gone}\n");
            }
            1 if alive.len() > 1 => {
                let gone = who(&mut rng);
                alive.retain(|member| *member != gone);
                text += &format!("kill c{gone}\n");
            }
            2 if !alive.is_empty() => {
                let busy = who(&mut rng);
                text += &format!(
                    "poll c{busy} off\nconsumer x{number} topics=a,b group=g{protocol}\nwait {}s\npoll c{busy} on\n",
                    1 + rng.below(8)
                );
            }
            _ => {
                alive.push(number);
                text += &format!("consumer c{number} topics=a,b group=g{protocol}\n");
            }
        }
        text += &format!("wait {}ms\n", 200 + rng.below(20_000));
    }
    text + "wait 70s\n"
}

/// Statistics for the time since a rebalance began, recomputed from the facts.
#[derive(Debug, Default, PartialEq)]
struct ExpectedStats {
    unread: usize,
    longest: Micros,
    stopped: BTreeMap<String, Micros>,
    /// A histogram of the final assignment. It maps a partition count to the number of members that own that many partitions.
    members_by_partition_count: BTreeMap<usize, usize>,
}

fn recompute_stats(lab: &Lab, began: Micros) -> ExpectedStats {
    let world = lab.world();
    let mut owned: BTreeMap<NodeId, BTreeSet<TopicPartition>> = BTreeMap::new();
    let mut unread_since: BTreeMap<TopicPartition, Micros> = BTreeMap::new();
    let mut idle_since: BTreeMap<NodeId, Micros> = BTreeMap::new();
    let mut gaps: BTreeMap<TopicPartition, Micros> = BTreeMap::new();
    let mut result = ExpectedStats::default();
    for entry in lab.all_facts().iter().take(lab.fact_count_at_playhead()).filter(|entry| concerns_assignment(world, "g", entry)) {
        let (node, at) = (entry.node, entry.at);
        let mut lost: Vec<(NodeId, Vec<TopicPartition>)> = Vec::new();
        match &entry.fact {
            Fact::PartitionsAssigned { partitions, .. } => {
                if let Some(since) = idle_since.remove(&node).filter(|since| *since >= began) {
                    *result.stopped.entry(world.name(node).to_string()).or_default() += at - since;
                }
                for partition in partitions {
                    owned.entry(node).or_default().insert(partition.clone());
                    let since = unread_since.remove(partition).unwrap_or(if gaps.contains_key(partition) { at } else { began });
                    let gap = gaps.entry(partition.clone()).or_default();
                    if at >= began {
                        *gap = (*gap).max(at - since.max(began));
                    }
                }
            }
            Fact::PartitionsRevoked { partitions, .. } => lost.push((node, partitions.clone())),
            Fact::Killed | Fact::Stopped => {
                lost.push((node, owned.get(&node).into_iter().flatten().cloned().collect()));
                owned.remove(&node);
            }
            _ => {}
        }
        for (node, partitions) in lost {
            if let Some(left) = owned.get_mut(&node) {
                let had = left.len();
                left.retain(|partition| !partitions.contains(partition));
                if had > 0 && left.is_empty() {
                    idle_since.insert(node, at);
                }
            }
            for partition in partitions {
                if !owned.values().any(|all| all.contains(&partition)) {
                    unread_since.insert(partition, at);
                }
            }
        }
    }
    assert!(unread_since.is_empty(), "the group has settled, and reads everything: {unread_since:?}");
    result.longest = gaps.values().copied().max().unwrap_or(0);
    let least = result.stopped.values().copied().max().unwrap_or(0).max(result.longest) / rebalance::NEGLIGIBLE_WAIT_DIVISOR;
    result.unread = gaps.values().filter(|gap| **gap > least).count();
    result.stopped.retain(|_, stopped| *stopped > least);
    let up = world.consumers().map(|(node, _)| node).filter(|node| world.is_up(**node));
    for node in up {
        *result.members_by_partition_count.entry(owned.get(node).map_or(0, BTreeSet::len)).or_default() += 1;
    }
    result
}

/// Runs the commands of `lab` with another group protocol, as an independent run.
fn with_protocol(lab: &Lab, protocol: GroupProtocol) -> Lab {
    run_scenario(&Twin::simulate_to_playhead(lab, Change::Protocol { group: "g".into(), protocol }).expect("members").lab.scenario())
}

fn compare_protocols(lab: &Lab, protocols: &[GroupProtocol]) -> ProtocolComparison {
    let mut compared = ProtocolComparison::default();
    compared.catch_up(lab, &"g".into());
    while compared.advance(lab, &"g".into(), protocols, 1_000) {
        compared.catch_up(lab, &"g".into());
    }
    compared
}

fn rebalance(lab: &Lab) -> RebalanceInside {
    let own = GroupProtocol::for_group(lab.world(), "g").expect("members");
    let mut compared = compare_protocols(lab, &rebalance::other_protocols(own));
    rebalance::build_rebalance_view(&mut compared, lab, &"g".into()).expect("a rebalance")
}

#[test]
fn rebalance_statistics_match_the_facts() {
    // Why: users choose a group protocol by the rebalance statistics. The statistics must match the facts of this run, and the facts of
    // independent runs of the same commands under the other protocols.
    let (seeds, mut compared) = (short_or_long(6, 24), 0);
    for seed in 0..seeds {
        let lab = run_scenario(&random_run(seed));
        let view = rebalance(&lab);
        assert_eq!(view.by_protocol.len(), 3, "eager, cooperative and KIP-848");
        for one in &view.by_protocol {
            assert_eq!((one.progress, &one.stopped), (100, &None), "seed {seed}: every protocol is measured");
            let other = (!one.is_this_run).then(|| with_protocol(&lab, one.protocol));
            let again = recompute_stats(other.as_ref().unwrap_or(&lab), view.began);
            let stopped: BTreeMap<String, Micros> = one.stats.stopped.iter().map(|(name, lasts)| (name.to_string(), *lasts)).collect();
            let figures = (one.stats.unread, one.stats.longest, stopped);
            assert_eq!(figures, (again.unread, again.longest, again.stopped), "seed {seed}, {:?}\n{}", one.protocol, random_run(seed));
            compared += one.stats.unread;
        }
    }
    assert!(compared as u64 > seeds * 5 / 3, "only {compared} partitions had to wait");
}

#[test]
fn protocols_are_compared_over_the_whole_run() {
    // Why: the page once recommended the KIP-848 protocol based on five seconds of this run. Over the whole run, that protocol makes the
    // slow consumers read most records twice.
    let mut twice = 0;
    for (seed, process) in [(1, "1s"), (2, "300ms"), (3, "20ms"), (4, "1500ms")] {
        let member = format!("topics=orders group=g auto.offset.reset=earliest process={process} max.poll.interval.ms=10000");
        let lab = run_scenario(&format!(
            "cluster brokers=3 seed={seed}\ntopic orders partitions=4 replication=3 min.insync.replicas=2\nproducer p1\nconsumer c1 {member}\n\
             consumer c2 {member}\nwait 8s\nrate p1 orders 20/s key=a,b,c,d,e,f,g,h\nwait 60s\n"
        ));
        for one in &rebalance(&lab).by_protocol {
            let other = (!one.is_this_run).then(|| with_protocol(&lab, one.protocol));
            let report = ImpactTracker::default().updated_report(other.as_ref().unwrap_or(&lab), 0).expect("a report");
            let tally = report.client(&ReportedClient::Group("g".into())).expect("the group");
            // The comparison stops once the group has settled, so the full run may show a wait that is a few microseconds longer.
            let unread = |tally: &ClientStats| tally.unread.as_ref().map(ClientWait::duration).filter(|lasts| *lasts >= SECOND);
            let figures = |tally: &ClientStats| (tally.read_twice, tally.out_of_order, unread(tally));
            assert_eq!(figures(&one.tally), figures(tally), "seed {seed}, {:?}", one.protocol);
            twice += tally.read_twice;
        }
    }
    assert!(twice > 100, "only {twice} records were read twice");
}

#[test]
fn an_eager_rebalance_also_stops_members_that_keep_their_partitions() {
    // Why: the view answers "why has my group stalled?": one member is busy, and all other members wait for it.
    let join = "cluster brokers=3\ntopic orders partitions=6 replication=3\nconsumer c1 topics=orders group=g\nconsumer c2 topics=orders group=g\n\
                wait 20s\npoll c2 off\nwait 1s\nconsumer c3 topics=orders group=g\nwait 7s\npoll c2 on\nwait 20s\n";
    let view = rebalance(&run_scenario(join));
    let [eager, cooperative, modern] = &view.by_protocol[..] else { panic!("three protocols") };
    let longest = |one: &rebalance::ProtocolRebalance| one.stats.stopped.first().map_or(0, |(_, lasts)| *lasts);
    assert!(eager.is_this_run && *eager.stats.stopped[0].0 == *"c1" && longest(eager) > 6 * SECOND, "{:?}", eager.stats);
    assert!(longest(cooperative) == 0 && cooperative.stats.unread == 2, "{:?}", cooperative.stats);
    assert!(longest(modern) == 0 && modern.stats.unread == 2, "{:?}", modern.stats);
    // The busy member hands its partition over last.
    let reads = |one: &rebalance::ProtocolRebalance| one.stats.newcomers[0].reads.expect("c3 reads");
    assert!(reads(modern).0 < reads(eager).0 && reads(cooperative).1 > reads(eager).1);
}

#[test]
fn partition_counts_per_member_match_the_facts() {
    // Why: users who see that 98 of 198 members are idle will want another assignor. The view's comparison shows which one to choose.
    for seed in 0..short_or_long(2, 8) {
        let lab = run_scenario(&random_run(seed));
        let own = GroupProtocol::for_group(lab.world(), "g").expect("members");
        let mut compared = compare_protocols(&lab, &members::other_protocols(own));
        let view = members::build_members_view(&mut compared, &lab, &"g".into()).expect("members");
        let shares = recompute_stats(&lab, lab.now()).members_by_partition_count;
        for (glance, count) in &view.category_counts {
            if let MemberCategory::Partitions(partitions) = glance {
                assert_eq!(shares.get(partitions).copied().unwrap_or(0), *count, "seed {seed}: members with {partitions}");
            }
        }
        let protocols: usize = view.assignments.iter().map(|dealt| dealt.protocols.len()).sum();
        assert_eq!(protocols, 5, "four assignors of clients and the coordinator's");
        for dealt in &view.assignments {
            for protocol in &dealt.protocols {
                let other = with_protocol(&lab, *protocol);
                let shares: Vec<(usize, usize)> = recompute_stats(if dealt.is_this_run { &lab } else { &other }, lab.now())
                    .members_by_partition_count
                    .into_iter()
                    .collect();
                assert_eq!(dealt.member_counts, shares, "seed {seed}, {protocol:?}");
            }
        }
    }
}

#[test]
fn growing_lag_is_distinguished_from_constant_lag() {
    // Why: a group needs another consumer only if its lag is growing.
    let lab = run_scenario(
        "cluster brokers=3\ntopic t partitions=2 replication=3\nproducer p\nconsumer c1 topics=t group=g\nconsumer c2 topics=t group=g\nwait 10s\n\
         rate p t 40/s key=a,b,c,d,e,f\nwait 10s\npoll c1 off\nwait 10s\n",
    );
    let view = members::build_members_view(&mut ProtocolComparison::default(), &lab, &"g".into()).expect("members");
    let grows: Vec<(&str, bool)> = view.tiles.iter().map(|tile| (&*tile.name, tile.is_lag_growing())).collect();
    assert_eq!(grows, [("c1", true), ("c2", false)]);
    assert_eq!(view.lag, view.tiles.iter().map(|tile| tile.lag()).sum::<i64>());
}

#[test]
fn the_keys_view_matches_each_clients_partitioner() {
    // Why: users rely on the Keys view to decide whether two of their services may write to one topic, and whether to add partitions.
    let keys = KeyCounts::parse("acme\nglobex\nacme\n\ninitech\numbrella\n한국\nTT0124\nhooli\nstark\n");
    assert_eq!((keys.records, keys.rows.len(), &*keys.rows[0].key, keys.rows[0].records), (9, 8, "acme", 2));
    for client in CLIENTS {
        let partitioner = client.config.map(|config| format!(" partitioner.class={config}")).unwrap_or_default();
        let sends: String = keys.rows.iter().map(|row| format!("produce p t key={} value=1\n", row.key)).collect();
        let lab = run_scenario(&format!(
            "cluster brokers=1\ntopic t partitions=5 replication=1\nproducer p{partitioner}\n{sends}partitions t 7\nwait 6m\n{sends}"
        ));
        let sent = lab.all_facts().iter().filter_map(|entry| match &entry.fact {
            Fact::RecordSent { partition, .. } => Some(partition.partition as u32),
            _ => None,
        });
        let sent: Vec<u32> = sent.collect();
        let (before, after) = sent.split_at(keys.rows.len());
        let placed = KeyPlacement::new(&keys, [client.hash(), KeyHash::Murmur2], 5);
        assert_eq!(placed.places.iter().map(|places| places[0]).collect::<Vec<_>>(), before, "{client:?}");
        let moved = KeyMovement::new(&keys, client.hash(), 5, 7);
        assert_eq!(moved.moved, before.iter().zip(after).filter(|(before, after)| before != after).count(), "{client:?}");
        let records: u32 = placed.records.iter().map(|records| records[0]).sum();
        assert_eq!(records, keys.records);
    }
}

#[test]
fn long_lists_of_keys_are_read() {
    // Why: users paste the real keys of their topics.
    let keys = KeyCounts::parse(&KeyCounts::expand_pattern("user-{1..10000}"));
    assert_eq!((keys.rows.len(), &*keys.rows[9_999].key), (10_000, "user-10000"));
    let placed = KeyPlacement::new(&keys, [KeyHash::Murmur2, KeyHash::Crc32], 12);
    assert!((8_500..9_700).contains(&placed.differ), "about one key in twelve agrees by chance: {}", placed.differ);
    assert_eq!(KeyCounts::expand_pattern("no range"), "no range");
    let most = KeyCounts::parse(&"k\n".repeat(MAX_KEYS + 3));
    assert_eq!((most.records as usize, most.left_out), (MAX_KEYS, 3));
    // No user input may crash or hang the page.
    for odd in ["", "{", "{1..", "a{5..2}", "{99999999999..1}", "{0..4294967295}"] {
        KeyPlacement::new(&KeyCounts::parse(&KeyCounts::expand_pattern(odd)), [KeyHash::Fnv1a; 2], 0);
    }
}
