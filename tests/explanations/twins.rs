//! Tests twins, which repeat a run with one change: the first difference between the two runs, and their outcomes.

use crate::long::short_or_long;
use crate::stock_clients::{TestServer, produce};
use kafka_playground::kafka::fact::Fact;
use kafka_playground::lab::Lab;
use kafka_playground::lab::alternatives::{Alternatives, ChangeKind};
use kafka_playground::lab::change::Change;
use kafka_playground::lab::comparison::{Comparison, DifferenceKind, RunDifference, Side};
use kafka_playground::lab::pair::TwinPair;
use kafka_playground::lab::player::{DEFAULT_SCENARIO, Player};
use kafka_playground::lab::twin::{Twin, TwinStopReason};
use kafka_playground::language::command::Command;
use kafka_playground::scene::difference::{RecordDifference, SceneDifference as Colours, WorldWithView};
use kafka_playground::scene::memory::SceneHistory;
use kafka_playground::scene::read::{ViewOptions, build_cluster_view, max_end_offsets};
use kafka_playground::sim::SECOND;
use kafka_playground::sim::rng::Rng;
use kafka_playground::text::{Lang, twin as say};
use kafka_playground::world::canon;
use std::collections::BTreeMap;

fn run_scenario(scenario: &str) -> Lab {
    Player::open(scenario).unwrap_or_else(|error| panic!("{error}\n{scenario}")).lab
}

fn twin(lab: &Lab, change: &str) -> Twin {
    let change = Change::parse(change, lab.commands()).unwrap_or_else(|error| panic!("{change}: {error}"));
    let twin = Twin::simulate_to_playhead(lab, change).expect("the change applies to this run");
    assert_eq!(twin.stopped, None, "{}", twin.change);
    twin
}

/// Generates a scenario in which clients produce and consume while brokers fail and come back.
fn random_run(seed: u64) -> String {
    let mut rng = Rng::stream(seed, "twins");
    let acks = ["all", "1"][rng.below(2) as usize];
    let mut text = format!(
        "cluster brokers=3 seed={seed} broker.session.timeout.ms=3000 replica.lag.time.max.ms=3000\n\
         topic t partitions=2 replication=3 min.insync.replicas=2\nproducer p acks={acks} linger.ms=0\n\
         consumer c topics=t group=g auto.offset.reset=earliest\nwait 5s\nrate p t 5/s key=a,b,c,d\nwait 2s\n"
    );
    for _ in 0..2 {
        let broker = 1 + rng.below(3);
        let (fault, end) = [("kill", "start"), ("stop", "start"), ("pause", "resume")][rng.below(3) as usize];
        text += &format!("{fault} {broker}\nwait {}ms\n{end} {broker}\nwait {}ms\n", 50 + rng.below(9_000), 3_000 + rng.below(5_000));
    }
    text + "rate p off\nwait 5s\n"
}

#[test]
fn twins_without_a_change_never_differ() {
    // Why: every difference is attributed to the change. So a change without effect must give no difference, wherever the twin starts and
    // however the playhead moves.
    for seed in 0..6 {
        let mut lab = run_scenario(&random_run(seed));
        let end = lab.now();
        let change =
            Change::setting(["seed", "linger.ms"][seed as usize % 2].to_owned() + &format!("={}", if seed % 2 == 0 { seed } else { 0 }));
        let began = lab.commands()[5].when.at;
        lab.seek(began);
        let mut twin = Twin::new(&lab, change).expect("a setting of the run");
        for at in [1, 6, 3, 9] {
            lab.seek(began + at * SECOND);
            while twin.catch_up(&lab, 100) {}
            assert_eq!(twin.lab.now(), lab.now(), "it follows the playhead");
        }
        lab.seek(end);
        while twin.catch_up(&lab, 100) {}
        assert!(lab.all_facts().iter().eq(twin.lab.all_facts()), "seed {seed}: every fact is the same, with its time");
        let compared = twin.compare(&lab);
        assert_eq!((&compared.differences[..], &compared.metrics[0]), (&[][..], &compared.metrics[1]), "seed {seed}");
    }
}

#[test]
fn a_partition_with_a_dead_leader_counts_as_leaderless() {
    // Why: the nine seconds until the controller fences the dead leader are the main difference between a crash and a planned stop.
    let lab = run_scenario("cluster brokers=3 seed=1\ntopic t replicas=1,2,3\nwait 5s\nkill 1\nwait 20s\n");
    let [killed, stopped] = twin(&lab, "stop 1 instead of kill 1").compare(&lab).metrics.map(|outcome| outcome.leaderless);
    let at = |is_it: fn(&Fact) -> bool| lab.all_facts().iter().rfind(|entry| is_it(&entry.fact)).expect("the fact").at;
    assert_eq!(killed, at(|fact| matches!(fact, Fact::BecameLeader { .. })) - at(|fact| *fact == Fact::Killed));
    assert!(killed > 7 * SECOND && stopped < SECOND / 10, "{killed} and {stopped}");
}

#[test]
fn a_deposed_leader_that_learns_of_its_election_late_changes_nothing() {
    // Why: when broker 2 resumes, it becomes leader and, with its next fetch, follower. This was once counted as the start of a leaderless
    // period, although broker 3 was the leader.
    let lab = run_scenario(
        "cluster brokers=3 seed=1\ntopic t replicas=1,2,3\nwait 5s\non LeaderElected t-0 pause 2\nkill 1\nwait 37s\nresume 2\nwait 100s\n",
    );
    let at = |is_it: fn(&Fact) -> bool| lab.all_facts().iter().find(|entry| is_it(&entry.fact)).expect("the fact").at;
    let [deposed, next] = [
        at(|fact| matches!(fact, Fact::BecameLeader { leader_epoch: 1, .. })),
        at(|fact| matches!(fact, Fact::BecameLeader { leader_epoch: 2, .. })),
    ];
    assert!(deposed > next);
    assert_eq!(lab.review().report.longest(kafka_playground::judge::Harm::Offline), next - at(|fact| *fact == Fact::Killed));
}

/// Counts how often each fact occurs in a run. The key is the fact's text without times, batches and epochs. The value holds two counts:
/// before the time `before`, and in total.
fn count_facts(lab: &Lab, before: i64) -> BTreeMap<String, (usize, usize)> {
    const NAMED: [&str; 9] = ["record=", "error=", "from=", "to=", "broker=", "topic=", "unclean=", "group=", "partitions="];
    let mut counts: BTreeMap<String, (usize, usize)> = BTreeMap::new();
    for entry in lab.all_facts() {
        let is_told = matches!(
            entry.fact,
            Fact::RecordAcknowledged { .. }
                | Fact::RecordFailed { .. }
                | Fact::LeaderElected { .. }
                | Fact::IsrChanged { .. }
                | Fact::BrokerFenced { .. }
                | Fact::Killed
                | Fact::Paused
        );
        if is_told && !entry.fact.is_internal() {
            let line = canon::format_fact(lab.world(), &entry.fact);
            let words = line.split(' ').filter(|word| !word.contains('=') || NAMED.iter().any(|name| word.starts_with(name)));
            let count = counts.entry(words.collect::<Vec<_>>().join(" ")).or_default();
            count.0 += usize::from(entry.at < before);
            count.1 += 1;
        }
    }
    counts
}

#[test]
fn the_first_difference_is_the_earliest_that_the_facts_show() {
    // Why: the main result is the point where the runs diverge. Every earlier fact about records, leaders and brokers must also occur in
    // the other run, though possibly at a different time.
    let (seeds, mut found) = (short_or_long(3, 10), 0);
    for seed in 0..seeds {
        let lab = run_scenario(&random_run(seed));
        let act = lab.commands()[7].command.to_string();
        for change in ["acks=all", "acks=1", "min.insync.replicas=3", "seed=99", &format!("without {act}")] {
            let twin = twin(&lab, change);
            let compared = twin.compare(&lab);
            let first = compared.differences.first();
            let before = first.map_or(lab.now() - SECOND, |first| first.entry.at);
            let both = [count_facts(&lab, before), count_facts(&twin.lab, before)];
            for (side, other) in [(0, 1), (1, 0)] {
                for (words, (early, _)) in &both[side] {
                    let there = both[other].get(words).map_or(0, |(_, all)| *all);
                    let is_act = change.starts_with("without") && act.starts_with(&words.to_lowercase()[..4]);
                    assert!(*early <= there || is_act, "seed {seed}, {change}: {words}, {early} before {first:?}, and {there} there");
                }
            }
            found += u64::from(first.is_some());
        }
    }
    assert!(found > 2 * seeds, "only {found} differ");
}

/// A scenario in which the leader dies before a follower has the record.
const LOST: &str = "cluster brokers=3 seed=1\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1 acks=1 linger.ms=0\n\
    slow 1 2 latency=200ms\nslow 1 3 latency=200ms\nproduce p1 orders value=a\nwait 2s\nsend p1 orders value=b\nwait 20ms\nkill 1\nwait 20s\n\
    start 1\nwait 5s\n";

#[test]
fn acks_all_would_have_kept_the_record() {
    // Why: this is the main use case of the comparison. It must show correctly which record was lost, and why the twin kept it.
    let lab = run_scenario(LOST);
    let twin = twin(&lab, "acks=all");
    let compared = twin.compare(&lab);
    assert_eq!(compared.metrics.map(|outcome| (outcome.acknowledged, outcome.lost)), [(2, 1), (2, 0)]);
    let Some(RunDifference { side: Side::A, kind: DifferenceKind::EarlyAck, .. }) = compared.differences.first() else {
        panic!("{:?}", compared.differences)
    };
    let (headline, because) = say::difference_caption(Lang::En, [&lab, &twin.lab], &compared.differences[0]);
    assert_eq!(headline.text(), "Only in A does p1 get an ack before the record is committed: orders-0@0.");
    assert_eq!(because.text(), "With acks=1, a leader doesn't wait for its followers.");
    // The twin is an independent run, and its scenario opens like any other.
    assert_eq!(run_scenario(&twin.lab.scenario()).world().state_hash(), twin.lab.world().state_hash());
}

#[test]
fn the_comparison_explains_how_the_twin_kept_the_record() {
    // Why: an early acknowledgement alone doesn't explain the loss to a new user. The explanation needs both runs, because a producer
    // retries only unacknowledged records.
    let lab = run_scenario(LOST);
    let kept_by = |twin: &Twin| {
        let is_it = |difference: &RunDifference| matches!(difference.kind, DifferenceKind::SentAgain(_));
        twin.compare(&lab).differences.into_iter().find(is_it)
    };
    let all = twin(&lab, "acks=all");
    let kept = kept_by(&all).expect("it was sent again");
    let (lost, because) = say::difference_caption(Lang::En, [&lab, &all.lab], &kept);
    assert_eq!(lost.text(), "In A, broker-2 became the leader without orders-0@1. p1 already has the ack, so it does not retry.");
    assert_eq!(because.text(), "In B, p1 had no ack yet, so it sent the record to broker-2.");
    assert_eq!(kept_by(&twin(&lab, "without kill 1")), None, "nothing had to be sent again");
}

#[test]
fn records_of_overlapping_commands_differ_in_their_order_alone() {
    // Why: when two `produce` commands overlap, the timing of acknowledgements decides which one sends next. So the two runs may number
    // their records differently, although neither run is missing a record.
    let set_up =
        "cluster brokers=3\ntopic orders replicas=1,2,3\nproducer p1 linger.ms=0\n@4 produce p1 orders key=lemon value=1 count=6\n";
    let contrasts = |lab: &Lab| -> Vec<DifferenceKind> {
        twin(lab, "acks=1").compare(lab).differences.into_iter().map(|difference| difference.kind).collect()
    };
    assert_eq!(contrasts(&run_scenario(&format!("{set_up}@9\n"))), [DifferenceKind::EarlyAck]);
    let overlapping = "@4.020 produce p1 orders key=lemon value=2 count=6\n@4.033 produce p1 orders key=apple value=3 count=6\n@9\n";
    let found = contrasts(&run_scenario(&format!("{set_up}{overlapping}")));
    assert!(matches!(found[..], [DifferenceKind::EarlyAck, DifferenceKind::Order { is_send_order_different: true, .. }]), "{found:?}");
}

#[test]
fn a_twin_with_zookeeper_gets_the_first_commands_in_time() {
    // Why: the twin used to receive all commands of the first six seconds at once. As a result, the old Kafka version seemed to acknowledge
    // fewer records.
    let lab = run_scenario("cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nrate p t 2/s\nwait 3250ms\nrate p off\nwait 9s");
    for profile in ["profile=3.9-zk", "profile=2.3-zk"] {
        let outcomes = twin(&lab, profile).compare(&lab).metrics;
        assert_eq!(outcomes.map(|outcome| outcome.acknowledged), [7, 7], "{profile}");
    }
}

#[test]
fn the_setup_of_a_twin_does_not_count_as_user_actions() {
    // Why: a user who keeps the twin must find only their own actions on its timeline, and Undo must stop at the same point as before.
    let lab = run_scenario(LOST);
    for change in ["acks=all", "min.insync.replicas=1", "profile=3.9-zk", "brokers=4"] {
        let twin = twin(&lab, change);
        assert_eq!(twin.lab.setup_len(), lab.setup_len(), "{change}");
        // The twin is saved as scenario text, in which the setup commands have explicit instants.
        assert_eq!(run_scenario(&twin.lab.scenario()).world().state_hash(), twin.lab.world().state_hash(), "{change}");
    }
}

/// Computes which elements are coloured when two runs are shown side by side.
fn colours(runs: [&Lab; 2]) -> [Colours; 2] {
    let worlds = runs.map(Lab::world);
    let views = runs.map(|run| {
        let mut memory = SceneHistory::default();
        memory.catch_up(run.facts());
        build_cluster_view(run.world(), &memory, &ViewOptions { aligned_end_offsets: max_end_offsets(worlds), ..ViewOptions::default() })
    });
    let [a, b] = [0, 1].map(|side| WorldWithView { world: worlds[side], view: &views[side] });
    [Colours::new(a, b), Colours::new(b, a)]
}

#[test]
fn only_what_differs_has_colour() {
    // Why: in the side-by-side view, users look only for colour. Identical runs must show no colour. A record may be filled with colour
    // only if the other run lacks it.
    let mut filled = 0;
    for seed in 0..4 {
        let mut lab = run_scenario(&random_run(seed));
        let end = lab.now();
        let (mut same, mut other) = (twin(&lab, &format!("seed={seed}")), twin(&lab, "without rate p t 5/s key=a,b,c,d"));
        let mut late = twin(&lab, "retries=0");
        for before in [0, 3, 8, 13, 17] {
            lab.seek(end - before * SECOND);
            for twin in [&mut same, &mut other, &mut late] {
                while twin.catch_up(&lab, 1_000) {}
            }
            assert_eq!(colours([&lab, &same.lab]), <[Colours; 2]>::default(), "seed {seed}, {before} s before the end");
            for there in [&other.lab, &late.lab] {
                let [here, _] = colours([&lab, there]);
                for ((broker, partition), replica) in here.replicas.iter() {
                    for (offset, _) in replica.records.iter().filter(|(_, differs)| **differs == RecordDifference::OnlyHere) {
                        let log = lab.world().brokers[broker].log(partition).expect("it is shown");
                        let record = log.batches(*offset, offset + 1).flat_map(|batch| batch.iter()).find(|(at, _)| at == offset);
                        let id = record.expect("it is shown").1.id;
                        let logs = there.world().brokers.values().filter_map(|broker| broker.log(partition));
                        let mut records = logs.flat_map(|log| log.batches(0, i64::MAX)).flat_map(|batch| batch.iter());
                        assert!(records.all(|(_, record)| record.id != id), "seed {seed}: {partition}@{offset} is in both");
                        filled += 1;
                    }
                }
            }
        }
    }
    assert!(filled > 50, "only {filled} records are filled");
}

#[test]
fn the_record_that_was_kept_stands_out() {
    // Why: the side-by-side view must answer "what if it had been acks=all?".
    let lab = run_scenario(LOST);
    let twin = twin(&lab, "acks=all");
    let [here, there] = colours([&lab, &twin.lab]);
    let only = |of: &Colours| -> Vec<(i32, i64)> {
        let records = of
            .replicas
            .iter()
            .flat_map(|((broker, _), replica)| replica.records.iter().map(move |(offset, differs)| (broker, offset, differs)));
        records.filter(|(.., differs)| **differs == RecordDifference::OnlyHere).map(|(broker, offset, _)| (*broker, *offset)).collect()
    };
    assert_eq!((only(&here), only(&there)), (vec![], vec![(1, 1), (2, 1), (3, 1)]));
    assert_eq!([here.sent_records.len(), there.sent_records.len()], [1, 1], "it was lost here, and acknowledged there");
}

#[test]
fn a_pair_is_compared_up_to_the_end_of_the_recording() {
    // Why: a user who rewinds to one difference still wants to see the later differences. A command applied after rewinding starts a new
    // run, which must be compared again.
    let mut lab = run_scenario(LOST);
    let mut pair = TwinPair::new(&lab, Change::setting("acks=all")).expect("a producer");
    let settle = |pair: &mut TwinPair, lab: &Lab| while pair.catch_up(lab, 500) || pair.compare(lab, 500) {};
    settle(&mut pair, &lab);
    let all = pair.differences().to_vec();
    assert_eq!(all, twin(&lab, "acks=all").compare(&lab).differences);
    let first = all[0].entry.at;
    lab.seek(first);
    settle(&mut pair, &lab);
    assert_eq!((pair.differences(), pair.twin.lab.now()), (&all[..], first));
    assert!(pair.next_difference(first).is_some_and(|next| next.entry.at > first));
    lab.apply(&Command::parse("kill 2").expect("a command")).expect("it runs");
    lab.advance_to(first + 5 * SECOND, usize::MAX);
    settle(&mut pair, &lab);
    assert_eq!(pair.differences(), twin(&lab, "acks=all").compare(&lab).differences);
    assert_ne!(pair.differences(), &all[..]);
}

#[test]
fn every_alternative_is_tried() {
    // Why: the panel shows the result of each alternative before the user opens it.
    let lab = run_scenario(LOST);
    let mut all = Alternatives::new(&lab);
    while all.advance(500) {}
    let lost = |change: &str| {
        let row = all.rows.iter().find(|row| row.change.to_string() == change).unwrap_or_else(|| panic!("{change} is missing"));
        row.result.as_ref().expect("it was tried").as_ref().map(|compared| compared.metrics[1].lost)
    };
    assert_eq!(all.metrics().lost, 1);
    assert_eq!([lost("acks=all"), lost("min.insync.replicas=3"), lost("without kill 1")], [Ok(0), Ok(1), Ok(0)]);
    assert!(all.rows.iter().filter(|row| row.sort == ChangeKind::Chance).all(|row| lost(&row.change.to_string()) == Ok(1)));
    assert!(all.rows.iter().any(|row| row.change.to_string() == "profile=3.9-zk"));
}

#[test]
fn only_the_users_own_commands_are_offered_for_removal() {
    // Why: the list of alternatives used to offer removing commands that the user had never entered. Examples are the opening scene's
    // `produce`, and the `close p1` caused by changing acks.
    let offered = |lab: &Lab| -> Vec<String> {
        Alternatives::new(lab).rows.iter().filter(|row| row.sort == ChangeKind::Act).map(|row| row.change.to_string()).collect()
    };
    let mut lab = run_scenario(DEFAULT_SCENARIO);
    assert_eq!(offered(&lab), [""; 0]);
    for line in ["close p1", "producer p1 acks=1", "rate p1 orders 1/s", "send p1 orders value=mine"] {
        lab.apply(&Command::parse(line).expect("a command")).expect("it runs");
        lab.advance_to(lab.now() + SECOND, usize::MAX);
    }
    assert_eq!(offered(&lab), ["without send p1 orders value=mine"]);
}

#[test]
fn the_first_difference_stays_when_a_new_leader_commits_again() {
    // Why: a new leader's high watermark advances over records that were already committed. That once made the twin's acknowledgements of
    // those records look early too, so the first difference vanished while the user watched.
    let before = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p acks=1\nwait 2s\nsend p t value=a\nwait 100ms\n";
    let first = |scenario: &str| {
        let lab = run_scenario(scenario);
        let differences = twin(&lab, "acks=all").compare(&lab).differences;
        differences.first().map(|first| (first.side, first.kind.clone(), first.entry.at))
    };
    let expected = first(&format!("{before}wait 2s\n"));
    assert!(matches!(expected, Some((Side::A, DifferenceKind::EarlyAck, _))), "{expected:?}");
    assert_eq!(first(&format!("{before}stop 1\nwait 5s\n")), expected);
}

#[test]
fn two_recordings_name_the_acks_that_were_changed() {
    // Why: both runs got the same acknowledgement, but the comparison used to report it as unique to each run.
    let [before, after] = [1, -1].map(|acks| {
        let mut server = TestServer::new();
        server.connect(1, "shop", 1);
        server.request(1, 1, produce(acks, &["apple=1"]));
        server.run(3 * SECOND);
        server.open_recording()
    });
    let comparison = Comparison::of_finished([&before, &after]);
    let said = say::comparison_lines(Lang::En, [&before, &after], &comparison, 9).join("\n");
    assert!(said.contains("Only in A does shop write with acks=1.") && said.contains("Only in B does shop write with acks=all."), "{said}");
    assert!(!said.contains("gets the ack"), "{said}");
}

#[test]
fn a_change_can_have_several_settings() {
    // Why: the search prints its remedies in this form, and users paste them into `compare`.
    let lab = run_scenario("cluster brokers=2\ntopic t replicas=1,2\nproducer p acks=1\nstop 2\nsend p t\nwait 5s\n");
    let acknowledged = |change| twin(&lab, change).lab.review().report.total(|tally| tally.acknowledged);
    assert_eq!(["acks=all", "min.insync.replicas=2", "acks=all min.insync.replicas=2"].map(acknowledged), [1, 1, 0]);
    assert!(Change::parse("acks=all min.insync.replica=2", lab.commands()).is_err());
}

#[test]
fn what_cannot_be_compared_is_refused_with_its_reason() {
    // Why: a comparison of two unrelated runs would look like a meaningful result.
    let lab = run_scenario(LOST);
    let error = |line: &str| Change::parse(line, lab.commands()).expect_err(line).to_string();
    assert!(error("akcs=all").contains("expected a setting of this run"), "{}", error("akcs=all"));
    assert!(error("without kill 2").contains("expected a command of this run"), "{}", error("without kill 2"));
    assert!(error("acks=9").contains("one of"), "{}", error("acks=9"));
    assert!(error("profile=9").contains("one of"), "{}", error("profile=9"));
    let refused = Twin::simulate_to_playhead(&lab, Change::setting("acks=9")).expect("a producer").stopped;
    assert!(matches!(refused, Some(TwinStopReason::Refused(_))), "{refused:?}");
    let other = run_scenario("cluster brokers=1\ntopic invoices\n");
    let nothing = Comparison::check_comparable([&lab, &other]).expect_err("no topic in common");
    assert!(say::explain_nothing_in_common(Lang::En, &nothing).text().contains("A has the topics orders, and B has invoices"));
    // Two recordings of the same test, made before and after a change to the application, can be compared.
    let after = run_scenario(&LOST.replace("acks=1", "acks=all").replace("seed=1", "seed=2"));
    let compared = Comparison::of_finished([&lab, &after]);
    assert_eq!(compared.metrics.map(|outcome| outcome.lost), [1, 0]);
    assert!(!compared.differences.is_empty());
}

#[test]
fn a_slower_failover_does_not_pass_for_a_cure() {
    // Why: the twin showed no loss, although only the dead leader had the record and the election was still to come.
    let lab = run_scenario(
        "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p acks=1\nwait 8s\ncut 1 2\ncut 1 3\nproduce p t value=a\nkill 1\nwait 12s\n",
    );
    let summary = say::summarize_comparison(Lang::En, &twin(&lab, "broker.session.timeout.ms=30000").compare(&lab));
    assert!(summary.starts_with("lost after ack 0, may still be lost 1"), "{summary}");
}

#[test]
fn a_promise_that_only_one_run_breaks_is_a_difference() {
    // Why: the waits differed by less than a factor of two, so the runs counted as the same.
    let lab = run_scenario(
        "cluster brokers=3\ntopic t replicas=1,2,3 min.insync.replicas=2\nproducer p\nwait 10s\nrate p t 2/s key=a\nwait 2s\npower-loss 1\n\
         wait 60s\npromise write-within 34s\n",
    );
    let [a, b] = twin(&lab, "request.timeout.ms=33000").compare(&lab).metrics;
    assert_eq!([a.broken_promises.len(), b.broken_promises.len()], [0, 1]);
    assert!(!a.is_similar_to(&b));
}

#[test]
fn records_that_retention_removes_unread_are_a_difference() {
    // Why: the report failed one run and passed the other, but their figures were the same.
    let lab = run_scenario(
        "cluster brokers=3 log.retention.check.interval.ms=5000\ntopic t replicas=1,2,3 retention.ms=30000\nproducer p\n\
         consumer c topics=t group=g auto.offset.reset=earliest\nproduce p t\nwait 12s\nkill c\nproduce p t\nwait 60s\n",
    );
    let [a, b] = twin(&lab, "retention.ms=604800000").compare(&lab).metrics;
    assert!(a.has_harm_beyond(&b), "{a:?} {b:?}");
}

#[test]
fn a_change_reaches_every_line_or_is_refused() {
    // Why: each of these changed only a part of the run, or nothing, and the comparison found no difference.
    let start = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p\nafter 1s producer late\nwait 2s\nproduce late t\n";
    let lab = run_scenario(start);
    for change in ["acks=1", "late acks=1"] {
        let changed = twin(&lab, change).lab;
        assert!(changed.world().producers().any(|(_, of)| *of.name == *"late" && of.client.config().acks == 1), "{change}");
    }
    let lab = run_scenario(&format!("{start}produce p created\n"));
    let stopped = |change| Twin::simulate_to_playhead(&lab, Change::parse(change, lab.commands()).expect(change)).expect(change).stopped;
    assert_eq!(stopped("flush.messages=1"), Some(TwinStopReason::UnreachedTopic("created".into())));
    assert_eq!(stopped("t flush.messages=1"), None);
    assert_eq!(stopped("wait 15s instead of wait 2s"), Some(TwinStopReason::Wait));
}

#[test]
fn a_loss_is_a_difference_wherever_it_happens() {
    // Why: no event was said to differ if the loss came after the other run's end, or directly from the changed command.
    let start = "cluster brokers=1\ntopic t replicas=1\nproducer p\nproduce p t\nwait 2s\n";
    let (short, long) = (run_scenario(start), run_scenario(&format!("{start}wait 5s\nlose-disk 1\nwait 5s\n")));
    for comparison in [Comparison::of_finished([&short, &long]), twin(&long, "kill 1 instead of lose-disk 1").compare(&long)] {
        assert!(comparison.differences.iter().any(|of| matches!(of.entry.fact, Fact::DataLost { .. })), "{:?}", comparison.differences);
    }
}

#[test]
fn a_slower_client_gets_all_of_its_commands() {
    // Why: a `begin` that came during the previous commit, or a restart during the close, was dropped. That looked like harm, or like a cure.
    let start = "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p transactional.id=t\n";
    let reader = "consumer c topics=t group=g isolation.level=read_committed auto.offset.reset=earliest\n";
    let [committed, aborted] = ["commit", "abort"].map(|end| format!("begin p\nproduce p t\n{end} p\n"));
    let lab = run_scenario(&format!("{start}{reader}{committed}{aborted}{committed}wait 8s\nclose c\n{reader}{committed}wait 10s\n"));
    for change in ["linger.ms=50", "seed=1", "seed=2", "seed=5"] {
        let [original, changed] = twin(&lab, change).compare(&lab).metrics;
        assert_eq!((changed.read, changed.failed, changed.unread), (original.read, 0, 0), "{change}");
    }
}

#[test]
fn a_change_that_kafka_refuses_is_not_compared() {
    // Why: the topic was not created, a producer created it with one replica, and the invalid setting seemed to prevent the loss.
    let lab = run_scenario(LOST);
    let stopped = Twin::simulate_to_playhead(&lab, Change::setting("retention.ms=7d")).expect("a topic").stopped;
    assert!(matches!(stopped, Some(TwinStopReason::Refused(_))), "{stopped:?}");
}

#[test]
fn a_fault_does_not_wait_for_a_slower_client() {
    // Why: the producer outlived its `kill` until the network had healed, and then committed. Later, its restart waited for that commit.
    let lab = run_scenario(
        "cluster brokers=3\ntopic t replicas=1,2,3\nproducer p transactional.id=t\nbegin p\nproduce p t\nslow p 1 latency=1ms\ncommit p\nkill p\n\
         wait 20s\nheal\nstart p\nwait 10s\nbegin p\nproduce p t\ncommit p\nwait 5s\n",
    );
    let metrics = twin(&lab, "isolate p instead of slow p 1 latency=1ms").compare(&lab).metrics;
    assert_eq!(metrics.map(|of| of.acknowledged), [2, 1]);
}

#[test]
fn a_difference_shows_what_differs() {
    // Why: the sentence about a stable group does not name its assignor, so both sides of the first difference read the same.
    let [a, b] = ["Range", "RoundRobin"].map(|name| {
        let assignor = format!("partition.assignment.strategy=org.apache.kafka.clients.consumer.{name}Assignor");
        run_scenario(&format!("cluster brokers=1\ntopic t\nconsumer c topics=t group=g {assignor}\nwait 10s\n"))
    });
    let caption = say::difference_caption(Lang::En, [&a, &b], &Comparison::of_finished([&a, &b]).differences[0]).0.text();
    assert!(caption.contains("protocol=range") && caption.contains("protocol=roundrobin"), "{caption}");
}
