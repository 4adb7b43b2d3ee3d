//! Tests routines: operations of several commands, such as a rolling restart, applied as the page applies them.

use kafka_lab::kafka::config::Configs;
use kafka_lab::lab::link;
use kafka_lab::lab::player::Player;
use kafka_lab::lab::routine::Routine;
use kafka_lab::sim::{NodeId, SECOND};
use kafka_lab::world::World;

/// Applies the routine's commands one after another, and calls `look` after each step. Returns the commands as text.
fn apply_routine(player: &mut Player, mut routine: Routine, mut look: impl FnMut(&World)) -> Vec<String> {
    let mut given = Vec::new();
    while let Some(command) = routine.next_command(player.lab.world()) {
        given.push(command.to_string());
        let id = player.lab.apply(&command).expect("an accepted command");
        while player.lab.take_answer(id).is_none() {
            assert!(player.lab.step(), "{command} has no answer");
            look(player.lab.world());
        }
    }
    given
}

fn run(scenario: &str) -> Player {
    Player::open(scenario).expect("a scenario")
}

#[test]
fn a_rolling_restart_never_has_two_brokers_out_of_sync() {
    // Why: with min.insync.replicas=2 and 3 replicas, stopping a broker before the previous one has caught up makes acks=all writes fail.
    let mut player = run(
        "cluster brokers=3\ntopic orders partitions=3 replication=3 min.insync.replicas=2\nproducer p1\nrate p1 orders 50/s\nwait 5s\n",
    );
    let routine = Routine::rolling_restart(player.lab.world(), &Vec::new());
    let given = apply_routine(&mut player, routine, |world| {
        let topics = world.metadata().into_iter().flat_map(|image| image.topics.values());
        let smallest = topics.flat_map(|topic| &topic.partitions).map(|partition| partition.isr.len()).min();
        assert!(smallest >= Some(2), "an ISR has {smallest:?} replicas at {}", world.now);
    });
    let restarts: Vec<&str> = given.iter().map(String::as_str).filter(|line| !line.starts_with("wait")).collect();
    assert_eq!(restarts, ["stop 1", "start 1", "stop 2", "start 2", "stop 3", "start 3"]);
    assert!(given.iter().any(|line| line.starts_with("wait")), "nothing had to catch up: {given:?}");
}

#[test]
fn a_static_configuration_restarts_its_broker_alone() {
    // Why: changing the rack of one broker once restarted the whole cluster and moved every broker to that rack.
    let mut player = run("cluster brokers=3\ntopic orders partitions=3 replication=3\nwait 5s\n");
    let configs: Configs = vec![("broker.rack".into(), "b".into())];
    let given = apply_routine(&mut player, Routine::restart(2, &configs), |_| {});
    assert_eq!(given, ["stop 2", "start 2 broker.rack=b"]);
    let racks = player.lab.world().metadata().expect("metadata").brokers.values().map(|broker| broker.rack.clone());
    assert_eq!(racks.collect::<Vec<_>>(), [None, Some("b".into()), None]);
    assert!(player.lab.world().properties(2).contains(&configs[0]), "the panel shows another rack");
}

#[test]
fn a_rack_that_fails_comes_back() {
    // Why: "fail this rack for two minutes" includes restarting the rack. A URL that is shared during the outage must include that restart
    // too.
    let mut player = run("cluster brokers=6 racks=a,b,c\ntopic orders partitions=6 replication=3\nwait 5s\n");
    let routine = Routine::rack_outage(player.lab.world(), "b", 120 * SECOND);
    let given = apply_routine(&mut player, routine, |_| {});
    assert_eq!(given, ["kill 2", "kill 5", "after 2m start 2", "after 2m start 5"]);
    let running = |player: &Player| (1..=6).filter(|id| player.lab.world().is_up(NodeId(*id))).collect::<Vec<_>>();
    let mut linked = link::open(&link::encode_link(&player.lab, "", "")).expect("a link").player;
    for player in [&mut player, &mut linked] {
        assert_eq!(running(player), [1, 3, 4, 6]);
        player.lab.seek(player.lab.now() + 121 * SECOND);
        assert_eq!(running(player), [1, 2, 3, 4, 5, 6]);
    }
}
