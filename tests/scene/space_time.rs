//! Tests that the space-time view shows the messages that were actually sent, and why a record was ignored.

use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::lab::Lab;
use kafka_playground::lab::messages::DeliveryStatus;
use kafka_playground::lab::player::{DEFAULT_SCENARIO, Player};
use kafka_playground::lab::why::{CauseKind, CauseStep, WhyTarget, cause_chain};
use kafka_playground::scene::space_time::{
    DiagramInput, IgnoreReason, NavigationDirection, SpaceTime, default_subject, partition_of_chain, time_ranges_around,
};
use kafka_playground::scene::timeline::{CloseUp, TimelineBuilder, TimelineInput};
use kafka_playground::sim::{MILLISECOND, Micros, SECOND};
use kafka_playground::text::{self, Lang};
use std::collections::{BTreeMap, BTreeSet};

/// A planned restart that loses a record with acks=1, because the fetch response reaches the next leader too late (KAFKA-20554).
pub(crate) const LATE_FETCH_SCENARIO: &str = "cluster brokers=3 seed=1\ntopic orders replicas=1,2,3 min.insync.replicas=2\nproducer p1 acks=1\nrate p1 orders 2/s\nwait 3500ms\n\
     rate p1 off\nwait 900ms\nsend p1 orders key=apple value=7\nwait 4ms\nstop 1\nwait 3s\n";

fn diagram(lab: &Lab, chain: &[CauseStep]) -> (SpaceTime, Vec<(Micros, Micros)>) {
    let chain: Vec<&CauseStep> = chain.iter().collect();
    let stretches = time_ranges_around(chain.iter().map(|moment| moment.at).collect());
    let asked =
        DiagramInput { lab, chain: &chain, partition: partition_of_chain(&chain), stretches: &stretches, nodes: &[], end_at: lab.end_at() };
    (SpaceTime::build(&asked), stretches)
}

/// Why: the view exists to explain this loss, and nothing else on the page shows its cause.
#[test]
fn a_record_that_comes_too_late_is_seen_to_be_ignored() {
    let lab = Player::open(LATE_FETCH_SCENARIO).expect("the scenario").lab;
    let (of, position) = default_subject(&lab).expect("a lost record");
    assert_eq!((of.to_string().as_str(), position.offset), ("orders-0", 7));
    let chain = cause_chain(&lab, &WhyTarget::Record(of, position));
    let (run, _) = diagram(&lab, &chain);
    let named = |name: &str| run.lanes.iter().position(|lane| &*lane.name == name).expect("a lane");
    let [p1, first, second] = ["p1", "broker-1", "broker-2"].map(named);

    // The message that carried the record is crossed out, and has the number of its step in the causal chain.
    let at = chain
        .iter()
        .position(|moment| matches!(&moment.what, CauseKind::Fact(entry) if matches!(entry.fact, Fact::FetchIgnored { leads: true, .. })));
    let place = run.moments[at.expect("the chain has the ignored fetch")].expect("it has a place");
    let line = &run.lines[place.line.expect("a message brought it")];
    assert_eq!(
        (line.lanes, line.way, line.ignored, line.is_cause),
        ((first, second), DeliveryStatus::Arrived, Some(IgnoreReason::Leads), true)
    );
    assert_eq!(line.records[0].offset, Some(7));

    // The receiver was already the leader when the message arrived. During the handover there may be no leader, or two.
    let [old, new] = [first, second].map(|lane| run.lanes[lane].leads.as_slice());
    assert_eq!((old.len(), old[0].epoch, new.len(), new[0].epoch), (1, 0, 1, 1));
    assert!(new[0].from < line.arrives_at && old[0].to < new[0].to && new[0].to == Micros::MAX, "{old:?} {new:?}");
    let late = run.too_late.as_ref().expect("a sentence");
    assert_eq!((late.late_by, late.acknowledged), (line.arrives_at - new[0].from, Some(run.lanes[p1].node)));
    let (headline, because) = text::space_time::late_record_caption(Lang::En, lab.world(), late);
    assert_eq!(headline.text(), "broker-2 became the leader 2 ms before orders-0@7 reached it.");
    assert_eq!(because.text(), "A leader does not copy from other brokers, so it ignored the record. p1 still has an ack for it.");
}

/// Why: an invented or missing message arrow would teach users the wrong protocol.
#[test]
fn lines_are_the_messages_that_travelled() {
    for scenario in [DEFAULT_SCENARIO, LATE_FETCH_SCENARIO] {
        let mut lab = Player::open(scenario).expect("the scenario").lab;
        let (of, position) = default_subject(&lab).expect("a record");
        let chain = cause_chain(&lab, &WhyTarget::Record(of, position));
        let (run, stretches) = diagram(&lab, &chain);
        let nodes: BTreeSet<_> = run.lanes.iter().map(|lane| lane.node).collect();
        let mut travelled = BTreeMap::new();
        for (from, to) in stretches {
            lab.seek(from - 50 * MILLISECOND);
            while lab.now() <= to {
                for (flight, ..) in lab.world().messages() {
                    let is_shown = flight.arrives_at >= from && flight.sent_at <= to && flight.from != flight.to;
                    if is_shown && nodes.contains(&flight.from) && nodes.contains(&flight.to) {
                        travelled.insert(flight.id, (flight.from, flight.to, flight.sent_at, flight.arrives_at));
                    }
                }
                if !lab.step() {
                    break;
                }
            }
        }
        let drawn = run.lines.iter().map(|line| {
            let [from, to] = [line.lanes.0, line.lanes.1].map(|lane| run.lanes[lane].node);
            (line.id, (from, to, line.sent_at, line.arrives_at))
        });
        assert_eq!(drawn.collect::<BTreeMap<_, _>>(), travelled);
        assert!(travelled.len() > 5, "{}", travelled.len());
    }
}

/// Why: leader bars and message lines must continue where the time axis is compressed. Otherwise users would see a lost leadership or a
/// lost message.
#[test]
fn leaderships_and_messages_continue_into_folded_time() {
    let scenario = "cluster brokers=3 seed=1\ntopic orders replicas=1,2,3\nproducer p1 acks=1\nwait 2s\non Produce delay response 500ms\n\
         send p1 orders key=a value=1\nwait 3s\n";
    let lab = Player::open(scenario).expect("the scenario").lab;
    let sent_at = lab.commands().iter().find(|given| given.command.to_string().starts_with("send")).expect("a record").when.at;
    // The second time range is beyond the end of the run, as happens after a command is applied in the past.
    let stretches = [(sent_at, sent_at + 20 * MILLISECOND), (lab.end_at() + SECOND, lab.end_at() + 2 * SECOND)];
    let (of, nodes) = (TopicPartition::new(&"orders".into(), 0), [lab.world().client("p1").expect("the producer")]);
    let run = SpaceTime::build(&DiagramInput {
        lab: &lab,
        chain: &[],
        partition: Some(&of),
        stretches: &stretches,
        nodes: &nodes,
        end_at: lab.end_at(),
    });
    let led: Vec<_> = run.lanes.iter().flat_map(|lane| &lane.leads).map(|term| (term.from, term.to)).collect();
    assert_eq!(led, [(sent_at, Micros::MAX)]);
    let ack = run.lines.iter().find(|line| line.api == "Produce" && line.is_response).expect("an ack");
    assert!(ack.way == DeliveryStatus::Arrived && ack.seen_at > sent_at + 500 * MILLISECOND, "{ack:?}");
    assert!(run.lines.iter().all(|line| line.sent_at <= stretches[0].1));
}

/// Why: keyboard users must be able to reach every message.
#[test]
fn arrow_keys_reach_every_message() {
    let lab = Player::open(LATE_FETCH_SCENARIO).expect("the scenario").lab;
    let (of, position) = default_subject(&lab).expect("a lost record");
    let (run, _) = diagram(&lab, &cause_chain(&lab, &WhyTarget::Record(of, position)));
    let (mut reached, mut next) = (BTreeSet::new(), vec![(run.lines[0].lanes.0, 0)]);
    while let Some(at) = next.pop() {
        if reached.insert(at) {
            next.extend(
                [NavigationDirection::Earlier, NavigationDirection::Later, NavigationDirection::Up, NavigationDirection::Down]
                    .into_iter()
                    .filter_map(|step| run.navigate(at, step)),
            );
        }
    }
    let lines: BTreeSet<usize> = reached.into_iter().map(|(_, line)| line).collect();
    assert_eq!(lines.len(), run.lines.len());
}

/// Why: the view and the timeline share one playhead, so they must place each instant at the same position.
#[test]
fn a_close_up_has_one_scale_and_folds_the_rest() {
    let lab = Player::open(LATE_FETCH_SCENARIO).expect("the scenario").lab;
    let (from, width) = (lab.end_at() - 2 * SECOND, 7_000);
    let close_up = CloseUp { stretches: vec![(from, from + 10 * MILLISECOND), (from + SECOND, from + SECOND + 5 * MILLISECOND)], width };
    let mut chronicle = TimelineBuilder::default();
    chronicle.catch_up(lab.facts());
    let run =
        TimelineInput { lab: &lab, commands: lab.commands().len(), brokers: &[1, 2, 3], end_at: lab.end_at(), close_up: Some(&close_up) };
    let timeline = chronicle.layout(&run);
    assert_eq!((timeline.axis.x_at(from), timeline.end, timeline.gaps.len()), (0, width, 2));
    let [long, short] = [0, 1].map(|at| close_up.stretches[at]).map(|(from, to)| timeline.axis.x_at(to) - timeline.axis.x_at(from));
    assert!(long.abs_diff(2 * short) <= 2, "{long} {short}");
    for at in (from..from + 10 * MILLISECOND).step_by(700) {
        assert!((timeline.axis.time_at(timeline.axis.x_at(at)) - at).abs() < 10);
    }
    assert!(timeline.marks.iter().all(|mark| mark.at >= from));
}
