//! A Stateright model of one replicated partition under KIP-320: the yardstick of `cargo xtask bench-search`.
//!
//! It has no time, network, clients or disks. So it visits all its states, while the search runs the whole cluster and tries some of them.
#![allow(clippy::disallowed_methods)] // a benchmark measures real time

use stateright::{Checker, Model, Property};
use std::time::Instant;

const REPLICAS: usize = 3;
const RECORDS: u8 = 2;
const EPOCHS: usize = 3;
/// How many states Kafka's TLA+ specification of KIP-320 has within these bounds. Another number would mean another protocol.
const STATES: usize = 737_794;

#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
struct LeaderAndIsr {
    epoch: Option<usize>,
    leader: Option<usize>,
    isr: [bool; REPLICAS],
}

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
struct Record {
    id: u8,
    epoch: Option<usize>,
}

#[derive(Clone, Debug, Default, Hash, PartialEq)]
struct Replica {
    known: LeaderAndIsr,
    log: Vec<Record>,
    high_watermark: usize,
}

#[derive(Clone, Debug, Default, Hash, PartialEq)]
struct Partition {
    controller: LeaderAndIsr,
    /// All that the controller has sent. A replica gets any of them at any time, or never.
    published: Vec<LeaderAndIsr>,
    replicas: [Replica; REPLICAS],
    written: u8,
}

/// What happens to a replica.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Step {
    Elect,
    Fence,
    Learn { epoch: usize },
    Append,
    Fetch,
    Commit,
    LeaveIsr,
    JoinIsr,
}

impl Partition {
    fn leads(&self, id: usize) -> bool {
        self.replicas[id].known.leader == Some(id)
    }

    /// The leader of an epoch, while it takes itself for that.
    fn leader(&self, of: LeaderAndIsr) -> Option<usize> {
        of.leader.filter(|id| self.replicas[*id].known.epoch == of.epoch)
    }

    fn members(&self, isr: [bool; REPLICAS]) -> impl Iterator<Item = &Replica> {
        self.replicas.iter().zip(isr).filter_map(|(replica, is_member)| is_member.then_some(replica))
    }

    fn with(&self, change: impl FnOnce(&mut Partition)) -> Partition {
        let mut next = self.clone();
        change(&mut next);
        next
    }

    fn next_epoch(&self, leader: Option<usize>, isr: [bool; REPLICAS]) -> Option<Partition> {
        let epoch = self.published.len();
        (epoch < EPOCHS).then(|| {
            self.with(|next| {
                next.controller = LeaderAndIsr { epoch: Some(epoch), leader, isr };
                next.published.push(next.controller);
            })
        })
    }

    /// `None` if the step is not possible now.
    fn after(&self, id: usize, step: Step) -> Option<Partition> {
        let (own, LeaderAndIsr { leader, mut isr, .. }) = (&self.replicas[id], self.controller);
        match step {
            Step::Elect if isr[id] && leader != Some(id) => self.next_epoch(Some(id), isr),
            Step::Fence if isr[id] => {
                // A leader that is alone stays in the ISR.
                isr[id] = leader == Some(id) && self.members(isr).count() == 1;
                self.next_epoch(leader.filter(|leader| *leader != id), isr)
            }
            Step::Learn { epoch } if Some(epoch) > own.known.epoch => {
                let known = *self.published.get(epoch)?;
                let leader = if known.leader == Some(id) { own } else { &self.replicas[self.leader(known)?] };
                let end = own.log.iter().zip(&leader.log).rposition(|(a, b)| a == b).map_or(0, |last| last + 1);
                let truncated = Replica { known, log: own.log[..end].to_vec(), high_watermark: own.high_watermark.min(end) };
                Some(self.with(|next| next.replicas[id] = truncated))
            }
            Step::Append if self.leads(id) && self.written < RECORDS => Some(self.with(|next| {
                next.replicas[id].log.push(Record { id: self.written, epoch: own.known.epoch });
                next.written += 1;
            })),
            Step::Fetch => {
                let leader = &self.replicas[self.leader(own.known)?];
                let record = *leader.log.get(own.log.len())?;
                Some(self.with(|next| {
                    next.replicas[id].log.push(record);
                    next.replicas[id].high_watermark = leader.high_watermark.min(own.log.len() + 1);
                }))
            }
            Step::Commit if self.leads(id) => {
                let has_it = |member: &Replica| member.known.epoch == own.known.epoch && member.log.len() > own.high_watermark;
                self.members(own.known.isr).all(has_it).then(|| self.with(|next| next.replicas[id].high_watermark += 1))
            }
            Step::LeaveIsr | Step::JoinIsr => {
                let leader_id = self.leader(self.controller)?;
                let leader = &self.replicas[leader_id];
                let has = |end: usize| own.known.epoch == leader.known.epoch && own.log.len() >= end;
                let is_in_own_epoch = leader.log.get(leader.high_watermark).is_none_or(|record| record.epoch == leader.known.epoch);
                let joins = step == Step::JoinIsr;
                let is_due = if joins { has(leader.high_watermark) && is_in_own_epoch } else { !has(leader.log.len()) };
                (is_due && isr[id] != joins).then(|| {
                    self.with(|next| {
                        next.controller.isr[id] = joins;
                        next.replicas[leader_id].known.isr[id] = joins;
                    })
                })
            }
            _ => None,
        }
    }

    /// Whether every replica that the controller could elect has all that any leader has committed.
    fn keeps_what_is_committed(&self) -> bool {
        (0..REPLICAS).filter(|id| self.leads(*id)).all(|id| {
            let Replica { log, high_watermark, .. } = &self.replicas[id];
            self.members(self.controller.isr).all(|member| member.log.starts_with(&log[..*high_watermark]))
        })
    }
}

struct Kip320;

impl Model for Kip320 {
    type State = Partition;
    type Action = (usize, Step);

    fn init_states(&self) -> Vec<Partition> {
        vec![Partition::default().with(|first| first.controller.isr = [true; REPLICAS])]
    }

    fn actions(&self, _: &Partition, actions: &mut Vec<Self::Action>) {
        let steps = [Step::Elect, Step::Fence, Step::Append, Step::Fetch, Step::Commit, Step::LeaveIsr, Step::JoinIsr];
        for step in steps.into_iter().chain((0..EPOCHS).map(|epoch| Step::Learn { epoch })) {
            actions.extend((0..REPLICAS).map(|id| (id, step)));
        }
    }

    fn next_state(&self, partition: &Partition, (id, step): Self::Action) -> Option<Partition> {
        partition.after(id, step)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("nothing committed is lost", |_, partition: &Partition| partition.keeps_what_is_committed())]
    }
}

/// Prints the number of states, and the seconds that they took on one core.
fn main() {
    let began = Instant::now();
    let checker = Kip320.checker().spawn_bfs().join();
    checker.assert_properties();
    assert_eq!(checker.unique_state_count(), STATES);
    println!("{STATES} {}", began.elapsed().as_secs_f64());
}
