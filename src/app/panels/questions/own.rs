//! The first question, which is about the user's own run: which broker will lead the partition whose leader they just took down?

use super::Phase;
use super::panel::AskedView;
use crate::app::stage::targets::Targets;
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::record::{TopicPartition, is_internal};
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::question::Thing;
use kafka_playground::sim::{Micros, NodeId};
use kafka_playground::text::{Arg, Lang, fill, leader_asked, leader_elected};
use kafka_playground::world::World;
use kafka_playground::world::trace::Cause;

pub(super) struct OwnRunQuestion {
    partition: TopicPartition,
    failed: i32,
    failed_at: Micros,
    /// How long the partition had no leader.
    pause: Micros,
    /// The brokers that could become leader, in the scene's order.
    heirs: Vec<i32>,
    replicas: Vec<i32>,
    phase: Phase,
    guess: Option<usize>,
    leader: i32,
}

impl OwnRunQuestion {
    /// Builds the question for a partition that the failed broker led, preferring that of the user's last record. Returns `None` if the
    /// broker led no partition or no replica could take over.
    pub(super) fn about(lab: &Lab, failed: i32) -> Option<OwnRunQuestion> {
        let world = lab.world();
        let image = world.metadata()?;
        let topics = image.topics.keys().filter(|topic| !is_internal(topic));
        let mut partitions = last_sent(lab).into_iter().chain(topics.flat_map(|topic| world.partitions(topic)));
        let partition = partitions.find(|partition| leader(world, partition) == Some(failed))?;
        let replicas = image.partition(&partition)?.replicas.clone();
        let is_heir = |id: &i32| world.is_up(NodeId(*id)) && image.partition(&partition).is_some_and(|of| of.isr.contains(id));
        let mut heirs: Vec<i32> = replicas.iter().copied().filter(is_heir).collect();
        heirs.sort();
        (!heirs.is_empty()).then_some(OwnRunQuestion {
            partition,
            failed,
            failed_at: world.now,
            pause: 0,
            heirs,
            replicas,
            phase: Phase::Asks,
            guess: None,
            leader: failed,
        })
    }

    pub(super) fn phase(&self) -> Phase {
        self.phase
    }

    /// Records the guess and starts playback. Returns false if no guess is expected.
    pub(super) fn guess(&mut self, option: usize, player: &mut Player) -> bool {
        let is_guess = self.phase == Phase::Asks && option < self.heirs.len();
        if is_guess {
            self.guess = Some(option);
            player.playing = true;
        }
        is_guess
    }

    /// Follows the run until another broker is the leader. Returns false once the question should be dismissed.
    pub(super) fn follow(&mut self, player: &mut Player) -> bool {
        let world = player.lab.world();
        let Some(leader) = leader(world, &self.partition) else { return false };
        match self.phase {
            Phase::Decided => return !player.playing,
            _ if world.is_up(NodeId(self.failed)) => return false,
            _ if leader != self.failed && has_taken_over(world, &self.partition, leader) => {
                (self.phase, self.leader, self.pause) = (Phase::Decided, leader, world.now - self.failed_at);
                player.playing = false;
            }
            Phase::Asks if player.playing => self.phase = Phase::Plays,
            _ => {}
        }
        true
    }

    pub(super) fn view(&self, lang: Lang) -> AskedView {
        let (partition, is_decided) = (self.partition.to_string(), self.phase == Phase::Decided);
        AskedView {
            caption: if is_decided {
                leader_elected(lang, self.failed, &self.replicas, self.leader, &partition, self.pause)
            } else {
                leader_asked(lang, self.failed, &partition, &self.replicas)
            },
            options: self.heirs.iter().map(|id| fill("%0", &[Arg::Broker(*id)])).collect(),
            phase: self.phase,
            guess: self.guess,
            right: self.heirs.iter().position(|id| is_decided && *id == self.leader),
            is_own_run: true,
            ..AskedView::default()
        }
    }

    pub(super) fn targets(&self) -> Targets {
        Targets {
            things: self.heirs.iter().map(|id| Thing::Node(NodeId(*id))).enumerate().collect(),
            partition: Some(self.partition.clone()),
        }
    }
}

/// The partition of the latest record that the user sent manually.
fn last_sent(lab: &Lab) -> Option<TopicPartition> {
    lab.facts().latest().find_map(|entry| match &entry.fact {
        Fact::RecordSent { partition, .. } if entry.cause == Cause::Command => Some(partition.clone()),
        _ => None,
    })
}

/// Whether the new leader has already applied its leadership.
fn has_taken_over(world: &World, partition: &TopicPartition, leader: i32) -> bool {
    world.brokers.get(&leader).and_then(|broker| broker.replicas.get(partition)).is_some_and(|replica| replica.leader().is_some())
}

fn leader(world: &World, partition: &TopicPartition) -> Option<i32> {
    world.metadata()?.partition(partition).map(|registration| registration.leader)
}
