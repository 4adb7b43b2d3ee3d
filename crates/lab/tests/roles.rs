//! Tests commands that name nodes by their role or by a pattern, and `expire`.

use kafka_lab::sim::NodeId;
use kafka_lab::world::World;

const CLUSTER: &str = "cluster brokers=3 controllers=3 · topic orders replicas=2,3,1 · producer tx-1 transactional.id=t \
    · consumer c1 topics=orders group=billing · wait 8s";

fn run(lines: &str) -> World {
    World::from_scenario(&format!("{CLUSTER} · {lines}").replace(" · ", "\n")).unwrap_or_else(|error| panic!("{lines}: {error}"))
}

fn down(lines: &str) -> Vec<i32> {
    let world = run(lines);
    world.brokers.keys().chain(world.controllers.keys()).copied().filter(|id| !world.is_up(NodeId(*id))).collect()
}

#[test]
fn a_role_names_the_node_that_has_it_when_the_fault_strikes() {
    // Why: the author of a test does not know which broker leads.
    assert_eq!(down("kill leader:orders-0"), [2]);
    assert_eq!(down("kill follower:ord*-0"), [3]);
    assert_eq!(down("kill followers:orders-0"), [1, 3]);
    assert_eq!(down("after 5s kill leader:orders-0 · stop 2 · wait 6s"), [2, 3]);
    assert_eq!(down("on Produce ord* from=tx-* to=leader:orders-0 kill 1 · begin tx-1 · produce tx-1 orders value=a"), [1]);
    let world = run("wait 1s");
    assert_eq!(down("kill coordinator:billing"), Vec::from_iter(world.coordinator("billing")));
    assert_eq!(down("kill controller:active"), Vec::from_iter(world.active_controller().map(|active| active.id)));
    let knows = world.brokers.iter().filter(|(_, broker)| broker.transactions.transactions().next().is_some());
    assert_eq!(down("kill transaction-coordinator:t"), Vec::from_iter(knows.map(|(id, _)| *id)));
    let refused = World::from_scenario("cluster brokers=1\nkill leader:orders-0").expect_err("no such topic").to_string();
    assert!(refused.contains("No node is"), "{refused}");
}

#[test]
fn a_command_acts_on_the_topic_group_or_transactional_id_that_its_pattern_matches() {
    // Why: `explore` writes patterns for random names. Its rival took `t*` literally and fenced no producer, and the run passed.
    let world = run("consumer c2 topics=orders group=bill* · producer rival transactional.id=t* · partitions ord* 2 · wait 8s");
    let group = world.coordinator("billing").and_then(|id| world.brokers.get(&id)?.groups.describe("billing")).expect("the group");
    assert_eq!(group.members.len(), 2);
    assert_eq!(world.brokers.values().flat_map(|broker| broker.transactions.transactions()).count(), 1);
    assert_eq!(world.partitions(&"orders".into()).len(), 2);
    assert_eq!(down("on RecordsRead orders kill 1 · producer p · send p * value=a · wait 2s"), [1]);
}

#[test]
fn a_repair_names_the_node_that_the_fault_struck() {
    // Why: by then another broker has the role.
    assert_eq!(down("kill leader:orders-0 · wait 20s · start leader:orders-0"), [0; 0]);
    let healed = run("isolate leader:orders-0 · wait 20s · heal leader:orders-0");
    assert!(healed.network.changed_links().all(|(_, link)| !link.cut));
}

#[test]
fn expire_does_what_the_session_timeout_would_do() {
    // Why: a test that waits 45 s after every crash is too slow to repeat.
    for protocol in ["classic", "consumer"] {
        let members = |lines: &str| {
            let world = run(&format!("consumer c2 topics=orders group=g group.protocol={protocol} · wait 8s · {lines}"));
            world.coordinator("g").and_then(|id| world.brokers.get(&id)?.groups.describe("g")).expect("the group").members.len()
        };
        assert_eq!(["kill c2 · wait 1s", "kill c2 · expire c2 · wait 1s", "expire c2 · wait 15s"].map(members), [1, 0, 1], "{protocol}");
    }
}

#[test]
fn expire_is_refused_for_a_consumer_without_a_session() {
    // Why: it did nothing, but a report counted it as a fault that the consumer had survived.
    for lines in ["consumer c2 topics=orders · wait 1s · expire c2", "kill c1 · expire c1 · expire c1"] {
        let error = World::from_scenario(&format!("{CLUSTER} · {lines}").replace(" · ", "\n")).expect_err(lines);
        assert!(error.to_string().contains("is not a member of a group"), "{error}");
    }
}
