//! The first question, which is about the user's own run: which broker will lead the partition whose leader they just took down?

use super::QuestionPhase;
use super::panel::QuestionView;
use crate::app::stage::targets::AnswerTargets;
use kafka_playground::cluster::trace::TraceCause;
use kafka_playground::kafka::fact::Fact;
use kafka_playground::kafka::record::{TopicPartition, is_internal};
use kafka_playground::lab::Lab;
use kafka_playground::lab::player::Player;
use kafka_playground::question::SceneObject;
use kafka_playground::scene::caption::{self, Caption};
use kafka_playground::sim::{Micros, NodeId};
use kafka_playground::text::{self, Arg, Lang, Rich, describe_election, fill_template, next_leader_question};
use kafka_playground::world::World;

pub(super) struct OwnRunQuestion {
    partition: TopicPartition,
    failed: i32,
    session_timeout: Micros,
    /// A caption about the records that the failover lost, if it lost any.
    loss: Option<Caption>,
    /// The brokers that could become leader, in the scene's order.
    candidates: Vec<i32>,
    replicas: Vec<i32>,
    phase: QuestionPhase,
    guess: Option<usize>,
    leader: i32,
    /// How many commands the run had when the question last looked.
    commands: usize,
}

impl OwnRunQuestion {
    /// Builds the question for a partition that the failed broker led. Prefers the partition of the user's last record. Returns `None` if
    /// the broker led no partition, or if no replica could take over.
    pub(super) fn for_failed_broker(lab: &Lab, failed: i32) -> Option<OwnRunQuestion> {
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
            session_timeout: world.session_timeout(),
            loss: None,
            candidates: heirs,
            replicas,
            phase: QuestionPhase::Asking,
            guess: None,
            leader: failed,
            commands: lab.commands().len(),
        })
    }

    pub(super) fn phase(&self) -> QuestionPhase {
        self.phase
    }

    /// Whether the user has given a command since the last call.
    pub(super) fn take_new_command(&mut self, lab: &Lab) -> bool {
        std::mem::replace(&mut self.commands, lab.commands().len()) != lab.commands().len()
    }

    /// Records the guess and starts playback. Returns false if no guess is expected.
    pub(super) fn guess(&mut self, option: usize, player: &mut Player) -> bool {
        let is_guess = self.phase == QuestionPhase::Asking && option < self.candidates.len();
        if is_guess {
            self.guess = Some(option);
            player.playing = true;
        }
        is_guess
    }

    /// Updates the question from the run, and reveals the answer once another broker is the leader. Returns false if the question should be
    /// dismissed.
    pub(super) fn update_from_run(&mut self, player: &mut Player) -> bool {
        let world = player.lab.world();
        let Some(leader) = leader(world, &self.partition) else { return false };
        match self.phase {
            // The question no longer applies if the failed broker is back, or if a candidate for leader has failed too.
            _ if world.is_up(NodeId(self.failed)) || self.candidates.iter().any(|id| !world.is_up(NodeId(*id))) => return false,
            QuestionPhase::Decided => return !player.playing,
            _ if leader != self.failed && has_taken_over(world, &self.partition, leader) => {
                (self.phase, self.leader, self.loss) = (QuestionPhase::Decided, leader, caption::loss_caption(world));
                player.playing = false;
            }
            QuestionPhase::Asking if player.playing => self.phase = QuestionPhase::Playing,
            _ => {}
        }
        true
    }

    pub(super) fn view(&self, lang: Lang) -> QuestionView {
        let (partition, is_decided) = (self.partition.to_string(), self.phase == QuestionPhase::Decided);
        QuestionView {
            caption: if is_decided {
                let elected = describe_election(lang, self.failed, &self.replicas, self.leader, &partition, self.session_timeout);
                Rich::join_sentences([elected].into_iter().chain(self.loss.iter().map(|loss| text::describe_caption(lang, loss, false).0)))
            } else {
                next_leader_question(lang, self.failed, &partition, &self.replicas)
            },
            options: self.candidates.iter().map(|id| fill_template("%0", &[Arg::Broker(*id)])).collect(),
            phase: self.phase,
            guess: self.guess,
            right: self.candidates.iter().position(|id| is_decided && *id == self.leader),
            is_own_run: true,
            ..QuestionView::default()
        }
    }

    pub(super) fn targets(&self) -> AnswerTargets {
        AnswerTargets {
            options: self.candidates.iter().map(|id| SceneObject::Node(NodeId(*id))).enumerate().collect(),
            partition: Some(self.partition.clone()),
        }
    }
}

/// The partition of the latest record that the user sent manually.
fn last_sent(lab: &Lab) -> Option<TopicPartition> {
    lab.facts().newest_first().find_map(|entry| match &entry.fact {
        Fact::RecordSent { partition, .. } if entry.cause == TraceCause::Command => Some(partition.clone()),
        _ => None,
    })
}

/// Whether the broker `leader` has applied the metadata that makes it the partition's leader.
fn has_taken_over(world: &World, partition: &TopicPartition, leader: i32) -> bool {
    world.brokers.get(&leader).and_then(|broker| broker.replicas.get(partition)).is_some_and(|replica| replica.leader_state().is_some())
}

fn leader(world: &World, partition: &TopicPartition) -> Option<i32> {
    world.metadata()?.partition(partition).map(|registration| registration.leader)
}
