//! Answers "Why?" by finding the chain of commands, timers and facts that led to an event or a state.

mod position;
mod question;
mod record;
mod relations;

use super::facts::Facts;
use super::group_protocol::is_member_of_client;
use super::{Lab, RecordedCommand};
use crate::cluster::trace::{TraceCause, TraceEntry};
use crate::kafka::errors::{ErrorCode, Exception};
use crate::kafka::fact::{Fact, FactKind, ShareChange};
use crate::kafka::protocol::{Api, Isolation};
use crate::kafka::record::{RecordId, TopicPartition};
use crate::kafka::timer::Timer;
use crate::language::command::{Command, Outside, SendSpec};
use crate::sim::{Micros, NodeId, Origin};
use crate::world::World;
pub use question::WhyTarget;
pub use record::lost_at;
use relations::{changes_record, is_crash_of, is_link_between, is_related, node_with_state_change, resolves_send};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The maximum number of steps in a cause chain. A longer chain is shortened in the middle, and keeps its faults longest.
const MAX_CHAIN_STEPS: usize = 10;
const KEPT_LEADING_STEPS: usize = 2;
/// The maximum number of partitions for which a missing ack is explained.
const MAX_EXPLAINED_PARTITIONS: usize = 4;
/// The maximum number of facts examined for one chain.
const MAX_FACTS: usize = 200;

/// One step in a cause chain.
#[derive(Clone, Debug, PartialEq)]
pub struct CauseStep {
    pub at: Micros,
    pub what: CauseKind,
    /// The producer's `acks` setting, if this step of the chain is a send or an acknowledgement.
    pub acks: Option<Rc<str>>,
    /// The running replicas that an unclean election skipped. The controller elected the last known leader without comparing logs.
    pub passed_over: Vec<i32>,
    /// Whether the step is a fault that came before the harm, but is not known to have caused it.
    pub is_uncertain: bool,
}

impl CauseStep {
    /// The step for a recorded command.
    pub fn from_command(lab: &Lab, recorded: &RecordedCommand) -> CauseStep {
        let acks = sender(&recorded.command).map(|producer| acks(lab, producer, recorded.step));
        let what = match &*recorded.command {
            Command::Outside(input) => CauseKind::Outside(client(lab, input), input.clone()),
            _ => CauseKind::Command(recorded.command.clone()),
        };
        CauseStep { at: recorded.when.at, what, acks, passed_over: Vec::new(), is_uncertain: false }
    }

    /// Whether the step is a fault, or the command that injects one.
    pub fn is_fault(&self) -> bool {
        match &self.what {
            CauseKind::Command(command) => command.is_fault(),
            CauseKind::Fact(entry) => entry.fact.kind() == FactKind::Fault,
            CauseKind::Outside(..) | CauseKind::Timer(..) => false,
        }
    }

    fn is_same_fact(&self, other: &CauseStep) -> bool {
        matches!((&self.what, &other.what), (CauseKind::Fact(one), CauseKind::Fact(other)) if one.node == other.node && one.fact == other.fact)
    }

    /// The node on which the step happened, or which the command targets.
    pub fn node(&self, world: &World) -> Option<NodeId> {
        match &self.what {
            CauseKind::Timer(node, _) => Some(*node),
            CauseKind::Fact(entry) => Some(entry.node),
            CauseKind::Outside(client, _) => world.client(client),
            CauseKind::Command(command) => match &**command {
                Command::Freeze { client } | Command::Thaw { client } | Command::Close { client } => world.client(client),
                command => match command.nodes().first() {
                    Some(name) => world.node(name).ok(),
                    None => world.client(sender(command)?),
                },
            },
        }
    }
}

/// The command, timer or fact that a [`CauseStep`] shows.
#[derive(Clone, Debug, PartialEq)]
pub enum CauseKind {
    Command(Rc<Command>),
    /// An input from the external client with this name.
    Outside(Rc<str>, Outside),
    /// A node's timer expired, with no cause other than the passage of time.
    Timer(NodeId, Timer),
    Fact(Rc<TraceEntry>),
}

/// The key that orders the entries of a cause chain. Its parts are the simulation step, the command applied after that step, and [`Order`].
type SortKey = (u64, u64, Order);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Order {
    Command,
    /// A timer, identified by the number of the fact that it caused. The timer sorts before that fact.
    Timer(u64),
    /// A controller decision about a broker. The controller reports the decision after the resulting partition changes, but the chain shows
    /// the decision first.
    Decision(u64),
    Fact(u64),
}

/// Returns the chain of causes that explains `question`, oldest cause first.
pub fn cause_chain(lab: &Lab, question: &WhyTarget) -> Vec<CauseStep> {
    combined_cause_chain(lab, std::slice::from_ref(question))
}

/// A single cause chain that explains several targets.
pub fn combined_cause_chain(lab: &Lab, questions: &[WhyTarget]) -> Vec<CauseStep> {
    let search = CauseSearch { lab, facts: lab.facts() };
    let asked: Vec<NumberedFact> =
        questions.iter().flat_map(|question| search.direct_causes(&question.clone().resolve_send_to_record(lab.world()))).collect();
    let given = |id: u64| search.command(id).map(|recorded| ((recorded.step, id, Order::Command), CauseStep::from_command(lab, recorded)));
    let commands =
        questions.iter().filter_map(|question| if let WhyTarget::Origin(Origin::Command(id)) = question { given(*id) } else { None });
    let mut shown: BTreeMap<SortKey, CauseStep> = commands.collect();
    let mut seen = BTreeSet::new();
    let mut next = asked.clone();
    while !next.is_empty() && seen.len() < MAX_FACTS {
        for (number, entry) in std::mem::take(&mut next) {
            if !seen.insert(number) {
                continue;
            }
            if !search.repeats_command(entry) && (asked.iter().any(|(asked, _)| *asked == number) || is_informative(&entry.fact)) {
                let order = if moves_leaders(&entry.fact) { Order::Decision(number) } else { Order::Fact(number) };
                let acks = match &entry.fact {
                    Fact::RecordAcknowledged { .. } => Some(acks(lab, &lab.world().name(entry.node), entry.step)),
                    Fact::BatchAcknowledged { acks, .. } => Some(if *acks == -1 { "all".into() } else { acks.to_string().into() }),
                    _ => None,
                };
                let (what, passed_over) = (CauseKind::Fact(entry.clone()), search.passed_over((number, entry)).unwrap_or_default());
                shown.insert(sort_key(entry, order), CauseStep { at: entry.at, what, acks, passed_over, is_uncertain: false });
            }
            let (causes, root) = search.causes((number, entry));
            next.extend(causes);
            shown.extend(search.seek_before((number, entry)).and_then(given));
            match root {
                Some(Root::Command(id)) => {
                    let is_for_later = search.command(id).is_some_and(|given| is_deferred(&given.command)) && search.repeats_command(entry);
                    shown.extend(given(id).map(|(key, moment)| match is_for_later {
                        true => ((entry.step, id, Order::Command), CauseStep { at: entry.at, ..moment }),
                        false => (key, moment),
                    }));
                }
                Some(Root::Timer(timer)) => {
                    let what = CauseKind::Timer(entry.node, timer);
                    shown.insert(
                        sort_key(entry, Order::Timer(number)),
                        CauseStep { at: entry.at, what, acks: None, passed_over: Vec::new(), is_uncertain: false },
                    );
                }
                None => {}
            }
        }
    }
    let mut moments: Vec<CauseStep> = Vec::new();
    for moment in shown.into_values() {
        // Drop duplicates, such as the rejections of a producer's retries.
        if !moments.iter().any(|earlier| earlier.is_same_fact(&moment)) {
            moments.push(moment);
        }
    }
    while moments.len() > MAX_CHAIN_STEPS {
        let middle = &moments[KEPT_LEADING_STEPS..moments.len() - 1];
        moments.remove(KEPT_LEADING_STEPS + middle.iter().position(|moment| !moment.is_fault()).unwrap_or(0));
    }
    moments
}

fn sort_key(entry: &TraceEntry, order: Order) -> SortKey {
    let command = match (entry.cause, entry.origin) {
        (TraceCause::Command, Origin::Command(id)) => id,
        _ => 0,
    };
    (entry.step, command, order)
}

/// Whether a command takes effect some time after it is applied. The chain shows such a command at the time at which it takes effect.
fn is_deferred(command: &Command) -> bool {
    matches!(command, Command::After { .. } | Command::On { .. })
}

/// The root cause of a chain.
enum Root {
    Command(u64),
    Timer(Timer),
}

/// Whether a fact adds information that the surrounding facts do not already imply.
pub(super) fn is_informative(fact: &Fact) -> bool {
    !matches!(
        fact,
        Fact::BecameFollower { .. }
            | Fact::BecameLeader { .. }
            | Fact::HighWatermarkLearned { .. }
            | Fact::InternalRecordsCommitted { .. }
            | Fact::IsrProposed { .. }
            | Fact::BrokerRegistered { .. }
            | Fact::BrokerRunning { .. }
            | Fact::ProducerIdAssigned { epoch: 0, .. }
            | Fact::BatchSent { .. }
            | Fact::ConnectionLost { .. }
    )
}

/// The `acks` setting that a producer had at the simulation step `step`. Its current setting may be different.
fn acks(lab: &Lab, name: &str, step: u64) -> Rc<str> {
    let earlier = || lab.commands().iter().rev().skip_while(|recorded| recorded.step > step).map(|recorded| &*recorded.command);
    let configs = earlier().chain(earlier().map(Command::undeferred)).find_map(|command| match command {
        Command::Producer { producer, configs } if **producer == *name => Some(configs),
        _ => None,
    });
    configs.into_iter().flatten().find(|(key, value)| **key == *"acks" && **value != *"-1").map_or("all".into(), |of| of.1.clone())
}

/// The name of the external client that opened the connection of `input`.
fn client(lab: &Lab, input: &Outside) -> Rc<str> {
    let connection = match input {
        Outside::Connect { connection, .. } | Outside::Request { connection, .. } | Outside::Close { connection } => connection,
        Outside::Killed { client } => return client.clone(),
    };
    let opened = lab.commands().iter().find_map(|recorded| match &*recorded.command {
        Command::Outside(Outside::Connect { connection: opened, client, .. }) if opened == connection => Some(client.clone()),
        _ => None,
    });
    opened.unwrap_or_default()
}

/// The producer, if the command sends records.
fn sender(command: &Command) -> Option<&Rc<str>> {
    match command {
        Command::Send { producer, .. } | Command::Produce { producer, .. } | Command::Rate { producer, .. } => Some(producer),
        _ => None,
    }
}

/// Whether a fact about a broker also changes partitions.
fn moves_leaders(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::BrokerFenced { .. }
            | Fact::BrokerUnfenced { .. }
            | Fact::ShutdownStarted { .. }
            | Fact::DirectoriesOffline { .. }
            | Fact::BrokerUnregistered { .. }
            | Fact::ControllerElected { .. }
    )
}

/// A fact with its number.
type NumberedFact<'a> = (u64, &'a Rc<TraceEntry>);

/// Searches a run's facts for causes.
struct CauseSearch<'a> {
    lab: &'a Lab,
    facts: Facts<'a>,
}

impl<'a> CauseSearch<'a> {
    /// The facts before fact `number`, newest first.
    fn before(&self, number: u64) -> impl Iterator<Item = NumberedFact<'a>> {
        self.facts.range(0..number).rev()
    }

    fn latest(&self, before: u64, is_it: impl Fn(&TraceEntry) -> bool) -> Option<NumberedFact<'a>> {
        self.before(before).find(|(_, entry)| is_it(entry))
    }

    /// The latest matching fact about a partition.
    fn latest_of(&self, partition: &TopicPartition, before: u64, is_it: impl Fn(&Fact) -> bool) -> Option<NumberedFact<'a>> {
        self.latest(before, |e| e.fact.partition() == Some(partition) && is_it(&e.fact))
    }

    /// The first matching fact about a partition, starting at fact number `from`.
    fn next_of(&self, partition: &TopicPartition, from: u64, is_it: impl Fn(&TraceEntry) -> bool) -> Option<NumberedFact<'a>> {
        let mut later = self.facts.since(from).take_while(|(_, e)| !e.fact.deletes(partition));
        later.find(|(_, e)| e.fact.partition() == Some(partition) && is_it(e))
    }

    /// Whether a fact only repeats the command that caused it.
    fn repeats_command(&self, entry: &TraceEntry) -> bool {
        let repeats = matches!(
            entry.fact,
            Fact::Started
                | Fact::Connected
                | Fact::Disconnected
                | Fact::Killed
                | Fact::StopRequested
                | Fact::ProcessKilled
                | Fact::SessionsExpired
                | Fact::PowerLost
                | Fact::DiskLost
                | Fact::DiskSlowed { .. }
                | Fact::Paused
                | Fact::Resumed
                | Fact::PollingStopped
                | Fact::PollingResumed
                | Fact::LinkCut { .. }
                | Fact::LinkSlowed { .. }
                | Fact::LinkHealed { .. }
                | Fact::ReplicaFailed { .. }
        );
        // An `on` command gives only a pattern for requests, so keep the fact that says which request was affected.
        let is_named = || match entry.origin {
            Origin::Command(id) => !self.command(id).is_some_and(|given| is_deferred(&given.command)),
            Origin::Fact(_) => true,
        };
        entry.cause == TraceCause::Command && (repeats || matches!(entry.fact, Fact::FaultInjected { .. }) && is_named())
            || matches!(entry.fact, Fact::RecordSent { .. }) && entry.cause != TraceCause::Stream
    }

    /// The recorded command with this id.
    fn command(&self, id: u64) -> Option<&'a RecordedCommand> {
        self.lab.command(id)
    }

    /// The facts that directly explain a target. The chain consists of these facts and their causes.
    fn direct_causes(&self, question: &WhyTarget) -> Vec<NumberedFact<'a>> {
        match question {
            WhyTarget::Fact(number) => self.facts.range(*number..number + 1).collect(),
            WhyTarget::Origin(origin) => self.emitted_together(*origin).collect(),
            WhyTarget::Record(partition, position) => self.record_history(partition, *position),
            WhyTarget::Partition(partition) => {
                let elected = self.election(self.facts.next_number(), partition);
                let mut changes = self.isr_removals(self.facts.next_number(), partition);
                if changes.is_empty() {
                    changes.extend(self.latest_of(partition, self.facts.next_number(), |fact| matches!(fact, Fact::IsrChanged { .. })));
                }
                // The election already explains ISR changes that happened with it or before it.
                changes.retain(|(_, change)| elected.is_none_or(|(_, elected)| change.step > elected.step));
                let copied = elected.and_then(|elected| self.replication_before_failover(elected, partition));
                elected.into_iter().chain(copied).chain(changes).collect()
            }
            WhyTarget::Send(record) => {
                let Some(settled) = self.latest(self.facts.next_number(), |e| resolves_send(&e.fact, *record)) else {
                    return self.delay_causes(*record);
                };
                // With acks=0 there is no response, so the record may have been sent to a leader that was gone.
                let unasked = match &settled.1.fact {
                    Fact::RecordAcknowledged { partition, offset: None, .. } => self.unacked_loss_cause(settled, partition),
                    _ => None,
                };
                [settled].into_iter().chain(unasked).collect()
            }
            WhyTarget::Ack(node) => self.missing_acks(*node),
            _ => self.latest(self.facts.next_number(), |entry| question.is_affected_by(entry)).into_iter().collect(),
        }
    }

    /// The facts that explain why an external client gets no acknowledgements. Each partition contributes its failure and its leader's
    /// latest append.
    fn missing_acks(&self, node: NodeId) -> Vec<NumberedFact<'a>> {
        let (end, client) = (self.facts.next_number(), self.lab.world().outside_client(node));
        let writes = client.into_iter().flat_map(|client| &client.writes).filter(|(_, write)| write.waits_since.is_some());
        let found: Vec<NumberedFact> = writes
            .take(MAX_EXPLAINED_PARTITIONS)
            .flat_map(|(partition, write)| {
                let is_stored = |e: &TraceEntry| matches!(&e.fact, Fact::Appended { client, .. } if *client == Some(node));
                let since = |e: &TraceEntry| Some(e.at) >= write.waits_since;
                let is_failed = |e: &TraceEntry| e.node == node && matches!(e.fact, Fact::RequestFailed { .. });
                let latest = |is_it: &dyn Fn(&TraceEntry) -> bool| {
                    self.latest(end, |e| e.fact.partition() == Some(partition) && is_it(e)).filter(|(_, e)| since(e))
                };
                let failed = latest(&is_failed).map_or_else(|| self.produce_failure_causes(end, node, partition), |failed| vec![failed]);
                failed.into_iter().chain(latest(&is_stored))
            })
            .collect();
        if found.is_empty() { self.latest(end, |entry| node_with_state_change(entry) == Some(node)).into_iter().collect() } else { found }
    }

    /// The replicas of a partition in the order of their assignment.
    fn replicas(&self, partition: &TopicPartition) -> Vec<i32> {
        let registration = self.lab.world().metadata().and_then(|image| image.partition(partition));
        registration.map(|registration| registration.replicas.to_vec()).unwrap_or_default()
    }

    /// The leader of a partition just before fact number `before`.
    fn leader(&self, before: u64, partition: &TopicPartition) -> Option<NodeId> {
        match self.election(before, partition).map(|(_, e)| &e.fact) {
            Some(Fact::LeaderElected { to, .. }) => Some(NodeId(*to)).filter(|leader| leader.0 >= 0),
            // Before any election, the leader is the first assigned replica.
            _ => self.replicas(partition).first().map(|first| NodeId(*first)),
        }
    }

    /// Finds the fault that prevented an acks=0 record from reaching the leader's log.
    fn unacked_loss_cause(&self, (sent, entry): NumberedFact, partition: &TopicPartition) -> Option<NumberedFact<'a>> {
        let leader = self.leader(sent, partition)?;
        let is_trouble = |e: &TraceEntry| match &e.fact {
            Fact::Killed | Fact::Stopped | Fact::PowerLost | Fact::DiskLost => e.node == leader,
            Fact::LinkCut { from, to, .. } => is_link_between(*from, *to, entry.node, leader),
            Fact::ProduceRefused { partition: p, .. } => p == partition && e.node == leader,
            _ => false,
        };
        self.unreachable_cause(sent, leader, entry.node).or_else(|| self.facts.since(sent).find(|(_, e)| is_trouble(e)))
    }

    /// The running replicas that an unclean election skipped in favour of the last known leader. With an empty ISR and ELR, only the last
    /// known leader is eligible.
    fn passed_over(&self, (number, entry): NumberedFact) -> Option<Vec<i32>> {
        let Fact::LeaderElected { partition, to: elected, unclean: true, .. } = &entry.fact else { return None };
        let led_last = match self.election(number, partition)?.1.fact {
            Fact::LeaderElected { from, to: -1, .. } => from,
            Fact::LeaderElected { to, .. } => to,
            _ => return None,
        };
        let has_elr = self.lab.world().controllers.values().any(|controller| controller.settings.elr_enabled);
        let is_asked = matches!(entry.cause, TraceCause::Command | TraceCause::Timer(_));
        if led_last != *elected || !has_elr || is_asked {
            return None;
        }
        let is_there = |id: &i32| {
            let state = self.before(self.facts.next_number()).filter(|(_, e)| e.step <= entry.step).find_map(|(_, e)| match &e.fact {
                Fact::BrokerUnfenced { broker } if broker == id => Some(true),
                // A broker that registers after an unclean shutdown leaves the ELR, and that can cause the election.
                Fact::BrokerRegistered { broker, .. } if broker == id && e.step == entry.step => Some(true),
                Fact::BrokerFenced { broker, .. } if broker == id => Some(false),
                _ => None,
            });
            id != elected && state == Some(true)
        };
        Some(self.replicas(partition).into_iter().filter(is_there).collect())
    }

    /// Finds the fact that reports the sending of this record.
    fn sent(&self, before: u64, id: RecordId) -> Option<NumberedFact<'a>> {
        self.latest(before, |e| matches!(&e.fact, Fact::RecordSent { record, .. } if *record == id))
    }

    /// Why a sent record has not been appended yet.
    fn delay_causes(&self, id: RecordId) -> Vec<NumberedFact<'a>> {
        let sent = self.sent(self.facts.next_number(), id);
        let Some(partition) = sent.and_then(|(_, e)| e.fact.partition()) else { return Vec::new() };
        self.produce_failure_causes(self.facts.next_number(), NodeId(id.producer), partition).into_iter().chain(sent).collect()
    }

    /// The ISR changes that removed the replicas that are currently out of the ISR.
    fn isr_removals(&self, before: u64, partition: &TopicPartition) -> Vec<NumberedFact<'a>> {
        let (mut missing, mut found): (Option<Vec<i32>>, _) = (None, Vec::new());
        for (number, entry) in self.before(before) {
            let Fact::IsrChanged { partition: of, from, to } = &entry.fact else { continue };
            if of != partition {
                continue;
            }
            let missing = missing.get_or_insert_with(|| self.replicas(partition).into_iter().filter(|id| !to.contains(id)).collect());
            let count = missing.len();
            missing.retain(|id| !from.contains(id) || to.contains(id));
            if missing.len() < count {
                found.push((number, entry));
            }
            if missing.is_empty() {
                break;
            }
        }
        found
    }

    /// Finds the fact that shows the new leader replicating the last acknowledged record, before the old leader failed.
    fn replication_before_failover(&self, (elected, entry): NumberedFact, partition: &TopicPartition) -> Option<NumberedFact<'a>> {
        let Fact::LeaderElected { from: 0.., to, leader_epoch, .. } = entry.fact else { return None };
        let kept = self.lab.world().ledger.failover(partition, leader_epoch)?.kept?;
        let is_copy = |e: &TraceEntry| matches!(e.fact, Fact::Replicated { .. }) && e.fact.is_about_record(partition, kept.offset);
        self.latest(elected, |e| e.node.0 == to && is_copy(e))
    }

    /// Why the high watermark advanced to `to`: every follower in the ISR replicated the records below it, or the last lagging follower
    /// left the ISR.
    fn high_watermark_causes(&self, before: u64, partition: &TopicPartition, to: i64) -> Vec<NumberedFact<'a>> {
        let isr = self.isr(before, partition);
        let mut copies: BTreeMap<NodeId, NumberedFact> = BTreeMap::new();
        for (number, entry) in self.before(before).filter(|(_, e)| e.fact.partition() == Some(partition)) {
            match &entry.fact {
                Fact::IsrChanged { .. } if copies.is_empty() => return vec![(number, entry)],
                Fact::Replicated { last_offset, .. } if last_offset + 1 >= to && isr.contains(&entry.node.0) => {
                    copies.entry(entry.node).or_insert((number, entry));
                }
                Fact::Appended { .. } if entry.fact.is_about_record(partition, to - 1) => break,
                _ => {}
            }
        }
        copies.into_values().collect()
    }

    fn isr(&self, before: u64, partition: &TopicPartition) -> Vec<i32> {
        match self.latest_of(partition, before, |fact| matches!(fact, Fact::IsrChanged { .. })).map(|(_, e)| &e.fact) {
            Some(Fact::IsrChanged { to, .. }) => to.clone(),
            _ => self.replicas(partition),
        }
    }

    fn election(&self, before: u64, partition: &TopicPartition) -> Option<NumberedFact<'a>> {
        self.latest_of(partition, before, |fact| matches!(fact, Fact::LeaderElected { .. }))
    }

    /// Why `peer` cannot reach `node`: the earliest ongoing fault that stopped the node or cut the link between them.
    fn unreachable_cause(&self, before: u64, node: NodeId, peer: NodeId) -> Option<NumberedFact<'a>> {
        let (mut is_up, mut is_healed, mut has_failed_to_start, mut first) = (false, false, false, None);
        for (number, entry) in self.before(before) {
            match &entry.fact {
                Fact::BrokerNodeExists { .. } if entry.node == node => has_failed_to_start = true,
                Fact::Started if entry.node == node && has_failed_to_start => has_failed_to_start = false,
                Fact::Started | Fact::Connected | Fact::Resumed if entry.node == node => is_up = true,
                Fact::Killed | Fact::Stopped | Fact::Disconnected | Fact::PowerLost | Fact::DiskLost | Fact::Paused
                    if entry.node == node && !is_up =>
                {
                    first = Some((number, entry))
                }
                Fact::LinkHealed { from, to } if is_link_between(*from, *to, node, peer) => is_healed = true,
                Fact::LinkCut { from, to, .. } if is_link_between(*from, *to, node, peer) && !is_healed => first = Some((number, entry)),
                _ => {}
            }
        }
        first
    }

    /// The causes of a fact: earlier facts, or the root of the chain.
    fn causes(&self, (number, entry): NumberedFact<'a>) -> (Vec<NumberedFact<'a>>, Option<Root>) {
        // An external client's retry arrives as a command, but its real cause is an earlier failure.
        let is_again = matches!(entry.fact, Fact::BatchRetried { .. });
        if let (TraceCause::Command | TraceCause::Stream, Origin::Command(id), false) = (entry.cause, entry.origin, is_again) {
            // A read that waited for `poll on` is late because polling had stopped.
            let has_waited = matches!(entry.fact, Fact::RecordsRead { .. })
                && self.before(number).take_while(|(_, e)| e.origin == entry.origin).any(|(_, e)| e.fact == Fact::PollingResumed);
            let stopped = has_waited.then(|| self.latest(number, |e| e.node == entry.node && e.fact == Fact::PollingStopped));
            return (Vec::from_iter(stopped.flatten()), Some(Root::Command(id)));
        }
        if let Fact::RecordSent { .. } = entry.fact {
            return (Vec::new(), self.sending_command(entry).map(Root::Command));
        }
        let special = self.indirect_causes((number, entry));
        if special.is_empty() && self.seek_before((number, entry)).is_none() { self.origin((number, entry)) } else { (special, None) }
    }

    /// The id of the command that sent a record. This is needed if the send had to wait for metadata.
    fn sending_command(&self, entry: &TraceEntry) -> Option<u64> {
        let Fact::RecordSent { partition, key, sent_at, .. } = &entry.fact else { return None };
        let name = self.lab.world().name(entry.node);
        // Several sends can wait for the same metadata. A stream takes turns with its keys.
        let fits = |send: &SendSpec| send.topic == partition.topic && send.partition.is_none_or(|index| index == partition.partition);
        let is_it = |command: &Command| match command {
            Command::Send { producer, send } | Command::Produce { producer, send } => *producer == name && fits(send) && send.key == *key,
            Command::Rate { producer, send, .. } => *producer == name && fits(send),
            _ => false,
        };
        let sent = self.lab.commands().iter().rfind(|recorded| recorded.when.at <= *sent_at && is_it(recorded.command.undeferred()))?;
        Some(sent.id.0)
    }

    /// Finds the causes of a fact that no message led to directly. One example is a fault that made a node unreachable. Another is an
    /// earlier change that the node has only now noticed.
    fn indirect_causes(&self, (number, entry): NumberedFact<'a>) -> Vec<NumberedFact<'a>> {
        let latest = |is_it: &dyn Fn(&Fact) -> bool| self.latest(number, |e| is_it(&e.fact));
        let node = entry.node;
        let found = match &entry.fact {
            Fact::BrokerFenced { broker, silent: Some(_) } | Fact::SessionEnded { broker, silent: Some(_) } => {
                // A broker that restarts at once can't register before the session of its crashed process has expired.
                let is_session_start = |e: &TraceEntry| matches!(e.fact, Fact::BrokerRegistered { broker: id, .. } if id == *broker);
                let latest = || self.latest(number, |e| is_crash_of(e, *broker) || is_session_start(e));
                let crash = || latest().filter(|(_, e)| is_crash_of(e, *broker));
                self.unreachable_cause(number, NodeId(*broker), node).or_else(crash)
            }
            Fact::Stopped => self.latest(number, |e| (e.at, e.node) == (entry.at, node) && matches!(e.fact, Fact::BrokerNodeExists { .. })),
            Fact::IsrProposed { from, to, .. } => {
                let gone = from.iter().filter(|id| !to.contains(id)).map(|id| NodeId(*id));
                return gone.filter_map(|follower| self.unreachable_cause(number, follower, node)).collect();
            }
            Fact::IsrChanged { partition, from, to } => {
                let is_proposal = |fact: &Fact| matches!(fact, Fact::IsrProposed { from: a, to: b, .. } if (a, b) == (from, to));
                self.decision((number, entry)).or_else(|| self.latest_of(partition, number, is_proposal))
            }
            Fact::LeaderElected { partition, to: -1, .. } => {
                return self.decision((number, entry)).into_iter().chain(self.isr_removals(number, partition)).collect();
            }
            Fact::LeaderElected { from, .. } => match self.decision((number, entry)) {
                None => return self.unclean_restart((number, entry), *from),
                decision => decision,
            },
            Fact::BecameLeader { partition, .. } | Fact::BecameFollower { partition, .. } => self.election(number, partition),
            Fact::Truncated { partition, .. } => {
                let started = self.latest(number, |e| e.node == node && e.fact == Fact::Started);
                let elected = self.election(number, partition);
                return started.filter(|started| elected.is_none_or(|elected| started.0 > elected.0)).into_iter().chain(elected).collect();
            }
            Fact::Appended { partition, client: Some(client), .. } => {
                // An earlier attempt to send the same batch may have failed.
                let is_attempt = |fact: &Fact| matches!(fact, Fact::BatchRetried { .. } | Fact::BatchAcknowledged { .. });
                let last = self.latest(number, |e| e.node == *client && e.fact.partition() == Some(partition) && is_attempt(&e.fact));
                last.filter(|(_, e)| matches!(e.fact, Fact::BatchRetried { .. }))
            }
            Fact::Appended { partition, records, .. } => {
                let sent = records.last().and_then(|last| self.sent(number, *last));
                // A record sent to a dead leader had to wait for the next election.
                let elected = self.election(number, partition).filter(|elected| sent.is_some_and(|sent| elected.0 > sent.0));
                // The batch that holds a duplicate or a late record was retried.
                let is_retry = |e: &TraceEntry| matches!(e.fact, Fact::BatchRetried { .. }) && e.fact.partition() == Some(partition);
                let retried =
                    sent.and_then(|(sent, send)| self.facts.range(sent..number).rfind(|(_, e)| e.node == send.node && is_retry(e)));
                return sent.into_iter().chain(elected).chain(retried.filter(|_| elected.is_none())).collect();
            }
            Fact::RecordAcknowledged { record, offset: None, .. } => self.sent(number, *record),
            Fact::RecordAcknowledged { record, partition, offset: Some(offset), .. } => {
                let committed = self.committed(entry, partition, *offset);
                committed.or_else(|| latest(&|f| matches!(f, Fact::Appended { records, .. } if records.contains(record))))
            }
            // This election made the fetch stale.
            Fact::FetchIgnored { partition, .. } => self.election(number, partition),
            Fact::Replicated { partition, base_offset, .. } => {
                self.latest_of(partition, number, |f| matches!(f, Fact::Appended { last_offset, .. } if last_offset >= base_offset))
            }
            Fact::BatchAcknowledged { partition, base_offset, last_offset, .. } => {
                let is_appended = |fact: &Fact| matches!(fact, Fact::Appended { base_offset: base, .. } if base == base_offset);
                self.committed(entry, partition, *last_offset).or_else(|| self.latest_of(partition, number, is_appended))
            }
            Fact::BatchAssumedStored { partition, .. } => self.latest(number, |e| {
                e.node == node && matches!(&e.fact, Fact::RequestFailed { partition: Some(of), .. } if of == partition)
            }),
            Fact::HighWatermarkAdvanced { partition, to, .. } => return self.high_watermark_causes(number, partition, *to),
            Fact::RecordsRead { partition, first_offset, last_offset, isolation, .. } => {
                if let Some(before) = self.read_before(number, node, partition, *first_offset) {
                    return self.assignment(number, node, partition).into_iter().chain([before]).collect();
                }
                let is_shared = self.lab.world().share_consumer(node).is_some();
                let readable = self.latest_of(partition, number, |f| match f {
                    // A member of a share group acquired these records from the leader.
                    Fact::RecordsShared { last_offset: last, change: ShareChange::Acquired { .. }, .. } => is_shared && last == last_offset,
                    Fact::HighWatermarkAdvanced { to, .. } => to > last_offset,
                    _ => false,
                });
                let blocking = readable.filter(|_| *isolation == Isolation::LastStable);
                return blocking
                    .and_then(|of| self.blocking_transaction(of, partition, *first_offset))
                    .into_iter()
                    .chain(readable)
                    .collect();
            }
            Fact::OffsetsSkipped { partition, .. } => {
                self.latest_of(partition, number, |fact| matches!(fact, Fact::MarkerAppended { .. } | Fact::LogCompacted { .. }))
            }
            Fact::PositionReset { partition, .. } | Fact::ShareRecordsDelivered { partition, .. } => {
                let removed = self.latest_of(partition, number, |fact| matches!(fact, Fact::RecordsRemoved { .. }));
                let forgotten = self.offset_removal(number, node, partition);
                return removed.into_iter().chain(forgotten).chain(self.assignment(number, node, partition)).collect();
            }
            Fact::OffsetsCommitted { group, offsets, .. } => {
                offsets.iter().find_map(|(partition, offset)| self.reset_before(number, group, partition, *offset))
            }
            Fact::SharePositionLoaded { group, partition, offset, is_reset: false } => self.reset_before(number, group, partition, *offset),
            Fact::RecordsShared { .. } => self.cause_of_sharing(number, &entry.fact),
            Fact::RecordFailed { record, partition: Some(partition), .. } => {
                let (failure, sent) = (self.produce_failure_causes(number, node, partition), self.sent(number, *record));
                return failure.into_iter().chain(sent).chain(self.fencing_cause((number, entry))).collect();
            }
            Fact::TransactionFailed { .. } => self.fencing_cause((number, entry)),
            Fact::BatchRetried { partition, .. } | Fact::RequestFailed { partition: Some(partition), .. } => {
                return self.produce_failure_causes(number, node, partition);
            }
            Fact::ProduceRefused { partition, error: ErrorCode::NotEnoughReplicas, is_unverified: false } => {
                return self.isr_removals(number, partition);
            }
            Fact::ProduceRefused { partition, error: ErrorCode::NotLeaderOrFollower, .. } => self.election(number, partition),
            Fact::PartitionsRevoked { group, .. } => latest(&|f| matches!(f, Fact::RebalanceStarted { group: g, .. } if g == group)),
            // The coordinator emits the join or leave before the rebalance, in the same step.
            Fact::RebalanceStarted { group, .. } => self.latest(number, |e| match &e.fact {
                Fact::MemberJoined { group: g, .. } | Fact::MemberLeft { group: g, .. } => {
                    g == group && (e.step, e.node) == (entry.step, node)
                }
                _ => false,
            }),
            // The application stopped polling, or is still processing the records that it read.
            Fact::PollOverdue { .. } => {
                self.latest(number, |e| e.node == node && matches!(e.fact, Fact::PollingStopped | Fact::Paused | Fact::RecordsRead { .. }))
            }
            Fact::ConnectionLost { to, .. } => self.unreachable_cause(number, *to, node),
            Fact::MemberLeft { member, expired: true, .. } => {
                let world = self.lab.world();
                let client = world.consumers().find(|(_, c)| is_member_of_client(member, &c.name)).map(|(client, _)| *client);
                client.or_else(|| world.share_member(member)).and_then(|client| self.unreachable_cause(number, client, node))
            }
            Fact::ControllerResigned { .. } => latest(&|f| matches!(f, Fact::ControllerElected { broker, .. } if *broker != node.0)),
            Fact::MetadataLost { .. } | Fact::MetadataDiverged => {
                let voters = self.lab.world().controllers.keys();
                return voters.filter_map(|id| self.latest(number, |e| e.node.0 == *id && e.fact == Fact::DiskLost)).collect();
            }
            Fact::MetadataTruncated { .. } => self.latest(number, |e| matches!(e.fact, Fact::ControllerActivated { .. }) && e.node != node),
            Fact::QuorumElectionStarted { .. } | Fact::ControllerRenounced { .. } => {
                let voters = self.lab.world().controllers.keys().map(|id| NodeId(*id)).filter(|other| *other != node);
                voters.filter_map(|other| self.unreachable_cause(number, other, node)).max_by_key(|(number, _)| *number)
            }
            _ => None,
        };
        found.into_iter().collect()
    }

    /// The fact that reports how a newer producer took over the fenced producer's id.
    fn fencing_cause(&self, (number, entry): NumberedFact) -> Option<NumberedFact<'a>> {
        let (Fact::RecordFailed { error, .. } | Fact::TransactionFailed { error, .. }) = &entry.fact else { return None };
        if !matches!(*error, Exception::Error(ErrorCode::InvalidProducerEpoch | ErrorCode::ProducerFenced)) {
            return None;
        }
        let id = |e: &TraceEntry| if let Fact::ProducerIdAssigned { producer_id, .. } = e.fact { Some(producer_id) } else { None };
        let own = self.before(number).filter(|(_, e)| e.node == entry.node).find_map(|(_, e)| id(e))?;
        self.latest(number, |e| id(e) == Some(own)).filter(|(_, e)| e.node != entry.node)
    }

    /// Finds the fact that reports an earlier read of `offset` by the consumer's group.
    fn read_before(&self, number: u64, node: NodeId, partition: &TopicPartition, offset: i64) -> Option<NumberedFact<'a>> {
        let world = self.lab.world();
        let group = world.clients.get(&node).filter(|_| world.share_consumer(node).is_none())?.group()?;
        let members = self.lab.members_since(group);
        let is_external_member = |node| world.outside_client(node).is_some_and(|client| client.group.as_ref() == Some(group));
        let is_member = |e: &TraceEntry| members.get(&e.node).is_some_and(|since| *since <= e.at) || is_external_member(e.node);
        self.latest(number, |e| matches!(e.fact, Fact::RecordsRead { .. }) && e.fact.is_about_record(partition, offset) && is_member(e))
    }

    /// The fact that assigned the partition to the consumer.
    fn assignment(&self, number: u64, node: NodeId, partition: &TopicPartition) -> Option<NumberedFact<'a>> {
        self.latest(number, |e| match &e.fact {
            Fact::PartitionsAssigned { partitions, .. } => e.node == node && partitions.contains(partition),
            _ => false,
        })
    }

    /// Finds why a record changed state in a share group. If the member holding the record stopped or disconnected, that is the cause.
    /// Otherwise the cause is the record's previous state change.
    fn cause_of_sharing(&self, number: u64, fact: &Fact) -> Option<NumberedFact<'a>> {
        let Fact::RecordsShared { group, partition, first_offset, member, change, .. } = fact else { return None };
        if let (ShareChange::MemberGone, Some(member)) = (change, member) {
            let node = self.lab.world().share_member(member);
            let ended =
                self.latest(number, |e| Some(e.node) == node && matches!(e.fact, Fact::Killed | Fact::Stopped | Fact::Disconnected));
            if ended.is_some() {
                return ended;
            }
        }
        self.latest_of(partition, number, |f| match f {
            Fact::RecordsShared { group: g, .. } => g == group && f.is_about_record(partition, *first_offset),
            Fact::HighWatermarkAdvanced { to, .. } => to > first_offset,
            _ => false,
        })
    }

    /// Finds the controller decision that caused this partition change. The decision is about a broker, and is in the same simulation step.
    fn decision(&self, change: NumberedFact) -> Option<NumberedFact<'a>> {
        self.in_same_step(change, moves_leaders)
    }

    /// Finds another fact that the same node reported in the same simulation step.
    fn in_same_step(&self, (number, entry): NumberedFact, is_it: impl Fn(&Fact) -> bool) -> Option<NumberedFact<'a>> {
        let is_same = |(_, e): &NumberedFact| (e.step, e.node) == (entry.step, entry.node);
        let earlier = self.before(number).take_while(is_same);
        earlier.chain(self.facts.since(number + 1).take_while(is_same)).find(|(_, e)| is_it(&e.fact))
    }

    /// The crash and the start of a broker, if its new registration caused this partition change.
    fn unclean_restart(&self, change: NumberedFact, id: i32) -> Vec<NumberedFact<'a>> {
        let registered = self.in_same_step(change, |fact| matches!(fact, Fact::BrokerRegistered { broker, .. } if *broker == id));
        let started = registered.and_then(|(number, _)| self.latest(number, |e| e.node.0 == id && e.fact == Fact::Started));
        let ended =
            started.and_then(|(number, _)| self.latest(number, |e| is_crash_of(e, id) || (e.node.0 == id && e.fact == Fact::Stopped)));
        ended.filter(|(_, e)| is_crash_of(e, id)).zip(started).map_or(Vec::new(), |(crashed, started)| vec![crashed, started])
    }

    /// Why a produce request failed: it was rejected, there was no leader, or the leader or its followers were unreachable.
    fn produce_failure_causes(&self, number: u64, producer: NodeId, partition: &TopicPartition) -> Vec<NumberedFact<'a>> {
        let answered = self.latest(number, |e| match &e.fact {
            Fact::ProduceRefused { partition: p, .. } => p == partition,
            Fact::RecordAcknowledged { partition: p, .. } | Fact::BatchAcknowledged { partition: p, .. } => {
                p == partition && e.node == producer
            }
            Fact::FaultInjected { api, client, .. } => *api == Api::Produce && *client == producer,
            _ => false,
        });
        if let Some(refused) = answered.filter(|(_, e)| matches!(e.fact, Fact::ProduceRefused { .. } | Fact::FaultInjected { .. })) {
            return vec![refused];
        }
        let Some(leader) = self.leader(number, partition) else { return self.election(number, partition).into_iter().collect() };
        if let Some(silence) = self.unreachable_cause(number, leader, producer) {
            return vec![silence];
        }
        let followers = self.replicas(partition).into_iter().map(NodeId).filter(|id| *id != leader);
        followers.filter_map(|follower| self.unreachable_cause(number, follower, leader)).collect()
    }

    /// The high watermark advance that a response with acks=all waited for.
    fn committed(&self, response: &TraceEntry, partition: &TopicPartition, offset: i64) -> Option<NumberedFact<'a>> {
        let is_it = |fact: &Fact| matches!(fact, Fact::HighWatermarkAdvanced { to, .. } if *to > offset);
        self.emitted_together(response.origin).find(|(_, e)| e.fact.partition() == Some(partition) && is_it(&e.fact))
    }

    /// The facts that one node emitted in the same step, starting at `origin`.
    fn emitted_together(&self, origin: Origin) -> impl Iterator<Item = NumberedFact<'a>> {
        let first = match origin {
            Origin::Fact(first) => first,
            Origin::Command(_) => self.facts.next_number(),
        };
        let act = self.facts.get(first).map(|e| (e.step, e.node));
        self.facts.since(first).take_while(move |(_, e)| Some((e.step, e.node)) == act)
    }

    /// Traces the origins of `entry` back to the nearest related fact. If there is no such fact, returns the command or timer that started
    /// the chain.
    fn origin(&self, (number, entry): NumberedFact<'a>) -> (Vec<NumberedFact<'a>>, Option<Root>) {
        let mut origin = entry.origin;
        loop {
            match (origin, entry.cause) {
                (Origin::Command(_), TraceCause::Timer(timer)) => return (Vec::new(), Some(Root::Timer(timer))),
                (Origin::Command(id), _) => return (Vec::new(), Some(Root::Command(id))),
                (Origin::Fact(first), _) => {
                    let Some(led) = self.facts.get(first).filter(|_| first < number) else { return (Vec::new(), None) };
                    let related = self.emitted_together(origin).filter(|(cause, e)| *cause < number && is_related(e, entry)).last();
                    if let Some(related) = related {
                        return (vec![related], None);
                    }
                    origin = led.origin;
                }
            }
        }
    }
}

/// The time of the command or timer that is the root cause of a fact.
pub fn root_cause_time(lab: &Lab, fact: u64) -> Option<Micros> {
    let mut number = fact;
    loop {
        let entry = lab.facts().get(number)?;
        match (entry.cause, entry.origin) {
            (TraceCause::Timer(_), _) => return Some(entry.at),
            (_, Origin::Command(id)) => {
                return lab.command(id).map(|recorded| recorded.when.at.min(entry.at));
            }
            (_, Origin::Fact(first)) if first < number => number = first,
            (_, Origin::Fact(_)) => return Some(entry.at),
        }
    }
}
