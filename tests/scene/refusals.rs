//! Tests that a form's input is refused exactly if Kafka refuses it, with the value and the valid ones.

use kafka_playground::lab::draft::{ClusterDraft, DraftTopic};
use kafka_playground::lab::player::{DEFAULT_SCENARIO, Player};
use kafka_playground::lab::routine::Routine;
use kafka_playground::language::command::Command;
use kafka_playground::scene::refusal::{InputRefusal, check_commands, check_draft};
use kafka_playground::text::{Lang, describe_input_refusal};

fn reason(result: Result<(), InputRefusal>) -> String {
    result.err().map(|refusal| describe_input_refusal(Lang::En, &refusal).text()).unwrap_or_default()
}

/// The reason why a line is refused, or an empty string.
fn refusal(player: &Player, line: &str) -> String {
    reason(check_commands(player.lab.world(), [&Command::parse(line).expect("a command")]))
}

#[test]
fn a_refusal_names_the_valid_values() {
    // Why: Kafka answers with the name of an error, which tells a learner neither what was wrong nor what to enter.
    for profile in ["", " profile=3.9-zk"] {
        let scenario = DEFAULT_SCENARIO.replace("brokers=3", &format!("brokers=3{profile}"));
        let player =
            Player::open(&format!("{scenario}producer tx transactional.id=t\nproducer small max.request.size=1\n")).expect("a scenario");
        for (line, expected) in [
            ("topic orders", "orders already exists"),
            ("topic t min.insync.replicas=two", "min.insync.replicas=two"),
            ("topic t partitions=1 replication=4", "from 1 to 3"),
            ("partitions orders 2", "at least 5"),
            ("config orders min.insync.replicas=0", "at least 1"),
            ("reassign orders-0 1,2,9", "brokers are 1,2,3"),
            ("send p1 orders partition=4", "last partition is 3"),
            ("send small orders value=1", "max.request.size"),
            ("send tx orders value=1", "begin tx"),
            ("rate tx orders 2/s", "begin tx"),
            ("producer p1", "already in use"),
            ("producer p2 linger.ms=soon", "linger.ms=soon"),
            ("consumer c9 topics=orders group=g session.timeout.ms=4000", "from 6000 to 1800000"),
        ] {
            let said = refusal(&player, line);
            assert!(said.contains(expected), "{line}{profile}: {said:?}");
        }
        for line in ["topic t", "partitions orders 5", "send p1 orders partition=3", "consumer c9 topics=orders group=g", "broker 4"] {
            assert_eq!(refusal(&player, line), "", "{line}{profile}");
        }
    }
}

#[test]
fn a_fault_is_no_reason_to_refuse_an_input() {
    // Why: users send records and requests into an outage in order to watch what happens to them.
    let player =
        Player::open(&format!("{DEFAULT_SCENARIO}producer once retries=0\nkill 2\nkill 3\nwait 15s\nkill 3001\n")).expect("a scenario");
    for line in ["send once orders value=1", "topic t", "consumer c9 topics=orders group=g"] {
        assert_eq!(refusal(&player, line), "", "{line}");
    }
}

#[test]
fn an_invalid_static_setting_is_refused_before_any_broker_stops() {
    // Why: the broker was stopped first, and then could not start.
    let player = Player::open(DEFAULT_SCENARIO).expect("a scenario");
    let check = |value: &str| {
        let routine = Routine::rolling_restart(player.lab.world(), &vec![("replica.lag.time.max.ms".into(), value.into())]);
        reason(check_commands(player.lab.world(), routine.commands()))
    };
    assert!(check("soon").contains("replica.lag.time.max.ms=soon"), "{}", check("soon"));
    assert_eq!(check("10000"), "");
}

#[test]
fn a_new_cluster_gets_the_topics_that_were_entered_or_none() {
    // Why: a refused topic was left out, and too many replicas were reduced, both without a word.
    let check = |topics: &[(&str, i32)]| {
        let topic = |(name, replication): &(&str, i32)| DraftTopic { name: (*name).into(), partitions: 1, replication: *replication };
        reason(check_draft(&ClusterDraft { topics: topics.iter().map(topic).collect(), ..ClusterDraft::default() }))
    };
    assert_eq!(check(&[("a", 3), ("b", 1)]), "");
    assert!(check(&[("my topic", 3)]).starts_with("my topic is not a valid topic name"));
    assert!(check(&[("a", 3), ("a", 3)]).contains("already exists"));
    assert!(check(&[("a.b", 3), ("a_b", 3)]).contains("collides with"));
    assert!(check(&[("a", 4)]).contains("from 1 to 3"));
}
