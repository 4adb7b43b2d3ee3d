//! The control plane: how far each node has read the metadata log, and how much is left of each broker's session.

use super::view::{BrokerStatus, BrokerView, ClusterView};
use crate::sim::Micros;
use crate::world::World;

/// A voter or broker that reads the metadata log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetadataReaderView {
    pub id: i32,
    /// The broker's status, or `None` if this node is a controller.
    pub broker: Option<BrokerStatus>,
    pub up: bool,
    /// Whether this node is the quorum's leader.
    pub is_leader: bool,
    /// The log end offset of a voter, or the last offset a broker has applied.
    pub offset: i64,
    /// The lag in metadata records. A voter's lag is measured from the leader's log end offset, and a broker's from the high watermark.
    pub lag: i64,
}

/// A broker's session with the controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionView {
    pub broker: i32,
    pub state: BrokerStatus,
    /// Whether the broker is fenced. A fenced broker has no session.
    pub fenced: bool,
    /// The time since the broker's last heartbeat, or `None` if it has no session.
    pub since_heartbeat: Option<Micros>,
}

/// The view model of the controller panel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ControlView {
    /// The active controller.
    pub leader: Option<i32>,
    pub epoch: i32,
    /// The high watermark of the metadata log.
    pub high_watermark: i64,
    /// The number of voters that are up, and the total number of voters.
    pub voters_up: (usize, usize),
    pub voters: Vec<MetadataReaderView>,
    pub brokers: Vec<MetadataReaderView>,
    pub sessions: Vec<SessionView>,
    /// `broker.session.timeout.ms`, or its ZooKeeper counterpart.
    pub session_timeout: Micros,
}

/// A broker's heartbeat counts as late once this much time has passed since the previous one. Heartbeats are sent every two seconds.
const LATE_HEARTBEAT_DELAY: Micros = 2_600_000;

pub fn control_view(world: &World, view: &ClusterView) -> ControlView {
    let active = world.active_controller();
    let committed = world.metadata().map_or(0, |image| image.end_offset);
    let leader_end = active.map_or(committed, |c| c.log().end_offset());
    let mut control = ControlView {
        leader: active.map(|c| c.id),
        epoch: active.map_or(0, |c| c.quorum.epoch),
        high_watermark: active.map_or(committed, |c| c.quorum.high_watermark),
        session_timeout: world.session_timeout(),
        ..ControlView::default()
    };
    if let Some(zookeeper) = &world.zookeeper {
        control.leader = zookeeper.controller.map(|(broker, _)| broker);
        control.epoch = zookeeper.controller_epoch;
    }
    for c in &view.controllers {
        let Some(voter) = world.controllers.get(&c.id) else { continue };
        let end = voter.log().end_offset();
        control.voters_up.0 += usize::from(c.up);
        control.voters_up.1 += 1;
        control.voters.push(MetadataReaderView {
            id: c.id,
            broker: None,
            up: c.up,
            is_leader: c.active,
            offset: end,
            lag: (leader_end - end).max(0),
        });
    }
    for b in &view.brokers {
        let Some(broker) = world.brokers.get(&b.id) else { continue };
        let applied = broker.image.end_offset - 1;
        let up = b.state != BrokerStatus::Down;
        let lag = (control.high_watermark - 1 - applied).max(0);
        // In ZooKeeper mode brokers don't read a log: the controller sends them the metadata.
        if world.zookeeper.is_none() {
            control.brokers.push(MetadataReaderView { id: b.id, broker: Some(b.state), up, is_leader: false, offset: applied, lag });
        }
        let passed = time_since_heartbeat(world, b.id, b.fenced);
        control.sessions.push(SessionView { broker: b.id, state: b.state, fenced: b.fenced, since_heartbeat: passed });
    }
    control
}

/// The time since a broker's last heartbeat; `None` if it has no session.
pub(super) fn time_since_heartbeat(world: &World, broker: i32, fenced: bool) -> Option<Micros> {
    if let Some(zookeeper) = &world.zookeeper {
        let session = zookeeper.sessions.iter().rev().find(|session| session.client.0 == broker)?;
        return Some(world.now + session.timeout - session.expires_at);
    }
    let contact = world.active_controller().filter(|_| !fenced)?.contacts.get(&broker)?;
    Some(world.now - contact.last_at)
}

/// Predicts the next fencing, assuming that no further heartbeat arrives. Returns `(broker id, earliest time, latest time)`. KRaft only:
/// ZooKeeper clients ping so often that they are never late.
pub fn next_fencing(world: &World, view: &ClusterView) -> Option<(i32, Micros, Micros)> {
    let timeout = world.active_controller()?.settings.session_timeout;
    let late = |b: &BrokerView| {
        time_since_heartbeat(world, b.id, b.fenced).filter(|passed| *passed > LATE_HEARTBEAT_DELAY).map(|passed| (b.id, passed))
    };
    let (broker, passed) = view.brokers.iter().filter_map(late).reduce(|first, other| if other.1 > first.1 { other } else { first })?;
    let ends = world.now - passed + timeout;
    Some((broker, ends, ends + timeout / 8))
}
