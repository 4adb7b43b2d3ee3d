//! Tests the reports and explanations of what happened to the records of stock clients.

use crate::stock_clients::{TestServer, partition, produce};
use kafka_playground::judge::{ClientReport, ClientWait, Judgement, Recorder};
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::lab::runner::{DEFAULT_STEP_BUDGET, Runner};
use kafka_playground::lab::why::{WhyTarget, cause_chain};
use kafka_playground::ledger::OffsetAndEpoch;
use kafka_playground::scenario::script::Script;
use kafka_playground::scene::summary::{ImpactTracker, latest_outage_start};
use kafka_playground::sim::SECOND;
use kafka_playground::text::{self, Lang};

// Why: a user whose application loses records wants to know which ones, whether they were acknowledged, and why they were lost.
#[test]
fn acknowledged_records_that_are_lost_are_accounted_for() {
    let mut server = TestServer::new();
    server.connect(1, "checkout", 1);
    server.request(1, 1, produce(1, &["a=1", "b=2"]));
    server.run(SECOND);
    for other in ["2", "3", "3001"] {
        server.apply_line(&format!("cut 1 {other}"));
    }
    server.request(1, 2, produce(1, &["c=3", "d=4", "e=5"]));
    server.request(1, 3, produce(1, &["f=6"]));
    server.run(60 * SECOND);
    server.apply_line("heal");
    server.run(20 * SECOND);
    assert_eq!(server.take_reply_summary(), "1:1 1:2 1:3", "the client got a response to every request");
    let lost: Vec<String> = server.world.ledger.lost_after_ack().map(|(partition, at)| format!("{partition}@{}", at.offset)).collect();
    assert_eq!(lost, ["orders-0@2", "orders-0@3", "orders-0@4", "orders-0@5"]);
    assert_eq!(server.world.ledger.lost_count(&partition()), 4);

    let script = Script::parse(&format!("{}{}\n", server.recording, server.world.when())).expect("a scenario");
    let mut runner = Runner::new(Lab::new(), DEFAULT_STEP_BUDGET);
    assert_eq!(runner.run(&script), Ok(()));
    let mut lab = runner.target;
    assert_eq!(lab.world().state_hash(), server.world.state_hash());
    lab.seek_command(3);
    let (mut recorder, first) = (Recorder::begin(lab.world()), lab.facts().next_number());
    lab.seek(server.world.now);
    lab.facts().since(first).for_each(|(number, entry)| recorder.on_fact(number, entry));
    let report = Judgement::new(&recorder, lab.world()).report();
    let checkout = report.clients.iter().find(|client| &*client.name == "checkout").expect("a report");
    assert_eq!((checkout.tally.acknowledged, checkout.tally.lost), (6, 4));

    let at = OffsetAndEpoch { epoch: 0, offset: 3 };
    let told: Vec<String> = cause_chain(&lab, &WhyTarget::Record(partition(), at))
        .iter()
        .map(|moment| format!("{:?}", text::describe_cause_step(Lang::En, lab.world(), moment)))
        .collect();
    let told = told.join("\n");
    for reason in ["cut 1 2", "acks=1 does not wait for followers", "leader"] {
        assert!(told.contains(reason), "{reason} in:\n{told}");
    }
}

// Why: a user who kills a broker wants to know how long their application stalled. The page measures the stall from the time of the fault.
#[test]
fn stalls_measured_from_the_fault_include_existing_clients() {
    let player = Player::open(include_str!("../clients/killed.txt")).expect("a run that reaches its end");
    let since = latest_outage_start(&player.lab).expect("a broker was killed");
    let waits = |first: usize| {
        let report = ImpactTracker::default().updated_report(&player.lab, first).expect("a report");
        let waited = |client: &ClientReport| {
            [&client.tally.longest_ack_wait, &client.tally.unread].map(|wait| wait.as_ref().map(ClientWait::duration))
        };
        report.clients.iter().map(|client| (client.name.clone(), waited(client))).collect::<Vec<_>>()
    };
    assert_eq!(waits(since), waits(0));
}

// Why: users record a run of their application, and later ask what happened to its records. The page's tests open the same recording.
#[test]
fn a_recorded_run_of_a_stock_client_names_the_records_it_lost() {
    let mut player = Player::open(include_str!("../clients/cut-off.txt")).expect("a run that reaches its end");
    let lab = &player.lab;
    let lost: Vec<_> = lab.world().ledger.lost_after_ack().collect();
    let names: Vec<String> = lost.iter().map(|(partition, at)| format!("{partition}@{} e{}", at.offset, at.epoch)).collect();
    assert_eq!(names, ["orders-0@3 e0", "orders-0@4 e0", "orders-0@5 e0"], "the client got acks for these, and its group never read them");
    for (partition, at) in lost {
        let chain = cause_chain(lab, &WhyTarget::Record(partition.clone(), at));
        let told: Vec<String> = chain.iter().map(|moment| text::describe_cause_step(Lang::En, lab.world(), moment).said.text()).collect();
        for reason in ["cut 1 2", "sends Produce", "acks=1 does not wait for followers", "truncates orders-0"] {
            assert!(told.iter().any(|said| said.contains(reason)), "{reason} in: {told:#?}");
        }
    }
    let undone = player.undo().map(|command| command.to_string());
    assert_eq!(undone.as_deref(), Some("heal"), "undo skips the stock client's later requests");
}
