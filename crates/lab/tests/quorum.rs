//! Tests the internal state of the controller quorum: its leader, its epoch and its log.
//!
//! Recordings of real clusters can't check this state. Brokers see the same metadata regardless of which controller leads, so a wrong
//! election would show only rarely, as a lost metadata change.

use kafka_lab::cluster::trace::TraceEntry;
use kafka_lab::invariants::Checker;
use kafka_lab::kafka::controller::quorum::QuorumRole;
use kafka_lab::kafka::fact::Fact;
use kafka_lab::language::command::Command;
use kafka_lab::sim::NodeId;
use kafka_lab::world::World;

struct QuorumHarness {
    world: World,
    checker: Checker,
    facts: Vec<TraceEntry>,
}

impl QuorumHarness {
    fn new(seed: u64) -> QuorumHarness {
        let mut run = QuorumHarness { world: World::new(), checker: Checker::new(), facts: Vec::new() };
        run.apply_line(&format!(
            "cluster brokers=3 controllers=3 seed={seed} broker.session.timeout.ms=4000 broker.heartbeat.interval.ms=500"
        ));
        run.apply_line("topic t replicas=1,2,3");
        run
    }

    fn apply_line(&mut self, line: &str) -> Vec<String> {
        let command = Command::parse_line(line).expect("a line").expect("a command");
        let id = self.world.apply(&command).unwrap_or_else(|e| panic!("{line}: {e}"));
        loop {
            let facts = self.world.drain_facts();
            self.checker.check(&self.world, &facts).unwrap_or_else(|v| panic!("{v}"));
            self.facts.extend(facts);
            if let Some(answer) = self.world.take_answer(id) {
                return answer;
            }
            assert!(self.world.step(), "`{line}` has no answer, and nothing is scheduled");
        }
    }

    fn active(&self) -> i32 {
        self.world.active_controller().expect("an active controller").id
    }

    fn epoch(&self) -> i32 {
        self.world.active_controller().expect("an active controller").quorum.epoch
    }

    fn others(&self) -> Vec<i32> {
        let active = self.active();
        self.world.controllers.keys().copied().filter(|id| *id != active).collect()
    }

    /// Waits until a controller is active and returns how long that took, in milliseconds.
    fn until_active(&mut self) -> i64 {
        let began = self.world.now;
        while self.world.active_controller().is_none() {
            self.apply_line("wait 10ms");
        }
        (self.world.now - began) / 1_000
    }

    fn assert_voters_agree(&mut self) {
        let ends: Vec<i64> = self.world.controllers.values().map(|c| c.log().end_offset()).collect();
        assert!(ends.iter().all(|end| *end == ends[0]), "{ends:?}");
        let images: Vec<_> = self.world.controllers.values().map(|c| c.committed_image()).collect();
        assert!(images.iter().all(|image| *image == images[0]), "every voter must have the same image");
        let epochs: Vec<i32> = self.world.controllers.values().map(|c| c.quorum.epoch).collect();
        assert!(epochs.iter().all(|epoch| *epoch == epochs[0]), "{epochs:?}");
    }
}

// With pre-vote (KIP-996), a voter does not bump its epoch while it is cut off, so its return causes no election.
#[test]
fn a_returning_voter_does_not_disrupt_the_leader() {
    for seed in 1..6 {
        let mut run = QuorumHarness::new(seed);
        let (active, epoch) = (run.active(), run.epoch());
        let lonely = run.others()[0];
        for other in run.world.controllers.keys().copied().filter(|id| *id != lonely).collect::<Vec<_>>() {
            run.apply_line(&format!("cut {lonely} {other}"));
        }
        run.apply_line("wait 60s");
        assert_eq!(run.world.controllers.get(&lonely).map(|c| c.quorum.epoch), Some(epoch), "it must not start an epoch of its own");
        run.apply_line("heal");
        run.apply_line("wait 60s");
        assert_eq!((run.active(), run.epoch()), (active, epoch));
        run.assert_voters_agree();
    }
}

// An isolated leader can't commit its writes, and truncates them when it learns of its successor.
#[test]
fn an_isolated_leaders_decisions_take_no_effect() {
    let mut dropped = 0;
    for seed in 1..9 {
        let mut run = QuorumHarness::new(seed);
        let (zombie, epoch) = (run.active(), run.epoch());
        run.apply_line(&format!("pause {zombie}"));
        run.apply_line("wait 10s");
        assert!(run.active() != zombie && run.epoch() > epoch);
        run.apply_line("kill 1");
        run.apply_line("wait 10s");
        // When the old leader resumes, all broker sessions look expired to it, so it fences brokers until it learns of the new leader.
        run.apply_line(&format!("resume {zombie}"));
        run.apply_line("wait 10s");
        run.assert_voters_agree();
        assert_eq!(run.apply_line("describe brokers"), ["1 fenced", "2 active", "3 active"]);
        dropped += run.facts.iter().filter(|e| matches!(e.fact, Fact::MetadataTruncated { .. })).count();
    }
    assert!(dropped > 0, "at least one old leader must have written records that were truncated");
}

// `KafkaRaftClient` resigns when a majority of the voters stops fetching, so that brokers look for another leader.
#[test]
fn a_leader_without_followers_resigns() {
    let mut run = QuorumHarness::new(3);
    let alone = run.active();
    for other in run.others() {
        run.apply_line(&format!("cut {alone} {other}"));
    }
    run.apply_line("wait 4s");
    let role = run.world.controllers.get(&alone).map(|c| c.quorum.role);
    assert!(role.is_some_and(|r| r != QuorumRole::Leader), "{role:?}");
    run.apply_line("wait 4s");
    assert!(run.active() != alone);
    for broker in run.world.brokers.values() {
        assert_eq!(broker.quorum.leader, Some(run.active()), "broker {} must follow the new leader", broker.id);
    }
}

// A leader that shuts down cleanly sends EndQuorumEpoch, so the other voters don't have to wait for a timeout.
#[test]
fn a_stopped_leader_is_replaced_quickly() {
    for seed in 1..6 {
        let mut run = QuorumHarness::new(seed);
        let (stopped, epoch) = (run.active(), run.epoch());
        run.apply_line(&format!("stop {stopped}"));
        let took = run.until_active();
        assert!(took < 1_000, "{took} ms");
        assert!(run.epoch() > epoch);
        assert!(!run.world.is_up(NodeId(stopped)));
        let mut killed = QuorumHarness::new(seed);
        killed.apply_line(&format!("kill {}", killed.active()));
        let took = killed.until_active();
        assert!((1_000..8_000).contains(&took), "a killed leader is replaced after a fetch timeout: {took} ms");
    }
}

// A leader must have every committed record. A voter that lags may vote, but must not win.
#[test]
fn a_voter_that_lags_is_not_elected() {
    let mut run = QuorumHarness::new(4);
    let others = run.others();
    run.apply_line(&format!("kill {}", others[0]));
    run.apply_line("topic u replicas=1,2,3");
    run.apply_line(&format!("kill {}", run.active()));
    run.apply_line(&format!("start {}", others[0]));
    run.apply_line("wait 20s");
    assert_eq!(run.active(), others[1]);
    assert_eq!(run.apply_line("describe topic u"), ["u-0 leader=1 leaderEpoch=0 partitionEpoch=0 replicas=1,2,3 isr=1,2,3"]);
}

// A broker shuts down if it can't register within `initial.broker.registration.timeout.ms`.
#[test]
fn a_broker_that_cannot_register_shuts_down() {
    let mut run = QuorumHarness::new(2);
    for id in run.others() {
        run.apply_line(&format!("kill {id}"));
    }
    run.apply_line("kill 1");
    run.apply_line("start 1");
    assert!(run.world.is_up(NodeId(1)));
    run.apply_line("wait 45s");
    assert!(!run.world.is_up(NodeId(1)));
    assert!(run.facts.iter().any(|e| matches!(e.fact, Fact::RegistrationTimedOut { broker: 1 })));
}

#[test]
fn describe_quorum_shows_every_node() {
    let mut run = QuorumHarness::new(7);
    let (active, down) = (run.active(), run.others()[0]);
    run.apply_line(&format!("kill {down}"));
    run.apply_line("wait 2s");
    let lines = run.apply_line("describe quorum");
    assert_eq!(lines.len(), 6);
    let (epoch, end) = (run.epoch(), run.world.controllers.get(&active).map_or(0, |c| c.log().end_offset()));
    assert!(lines.contains(&format!("{active} leader epoch={epoch} leader={active} end={end} hw={end}")), "{lines:?}");
    assert!(lines.iter().any(|l| l.starts_with(&format!("{down} [down] epoch={epoch} leader={active} "))), "{lines:?}");
    assert!(lines.contains(&format!("1 observer epoch={epoch} leader={active} end={end}")), "{lines:?}");
}
