//! The ZooKeeper server: sessions, watches, and ephemeral and persistent nodes.

use crate::effect::{Effects, Incoming};
use crate::fact::Fact;
use crate::metadata::MetadataImage;
use crate::metadata::znodes::{ZkWrite, broker_registration};
use crate::protocol::zk::{WatchedZxids, ZkRequest, ZkResponse};
use crate::protocol::{Request, Response};
use crate::record::Topic;
use crate::sim::network::Ticket;
use crate::sim::{MILLISECOND, Micros, NodeId};
use crate::timer::{Timer, ZooKeeperTimer};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The node id of the ZooKeeper server.
pub const ZOOKEEPER: NodeId = NodeId(-2);

/// ZooKeeper's `tickTime`. Sessions expire at multiples of this interval (ZooKeeper's `ExpiryQueue`).
const TICK_INTERVAL: Micros = 500 * MILLISECOND;

/// A client's session, which survives lost connections and a restart of ZooKeeper.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ZkSession {
    pub(crate) id: u64,
    pub client: NodeId,
    pub timeout: Micros,
    /// The time at which the session expires unless the client sends a request first.
    pub expires_at: Micros,
}

/// A ping that ZooKeeper has not answered yet. The response is sent when a watch fires or the ping's maximum wait expires.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct PendingPing {
    ticket: Ticket,
    session: u64,
    seen: WatchedZxids,
}

/// A single server that models the whole ZooKeeper ensemble.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct ZooKeeper {
    pub(crate) running: bool,
    /// Brokers, topics, partition states and configurations.
    pub image: Rc<MetadataImage>,
    /// The id of the broker that owns `/controller`, and the id of that broker's session.
    pub controller: Option<(i32, u64)>,
    /// `/controller_epoch`.
    pub controller_epoch: i32,
    /// The live sessions, oldest first.
    pub sessions: Vec<ZkSession>,
    deletions: Vec<Topic>,
    log_dirs: Vec<i32>,
    seen: WatchedZxids,
    zxid: i64,
    last_session: u64,
    last_writes: Option<Rc<[ZkWrite]>>,
    pending_pings: Vec<PendingPing>,
    expiry_timer_set: bool,
}

impl ZooKeeper {
    /// Starts the process and restarts the timeout of every session (ZooKeeper's `SessionTrackerImpl`).
    pub fn start(&mut self, now: Micros, out: &mut Effects) {
        self.running = true;
        out.fact(Fact::Started);
        for session in &mut self.sessions {
            session.expires_at = session_expiry(now, session.timeout);
        }
        self.set_expiry_timer(out);
    }

    /// Kills the process. Nodes and sessions are stored on disk, so they survive.
    pub fn crash(&mut self) {
        self.running = false;
        self.pending_pings.clear();
        self.expiry_timer_set = false;
    }

    pub fn stop(&mut self, out: &mut Effects) {
        out.exit();
    }

    pub fn on_request(&mut self, now: Micros, incoming: Incoming, out: &mut Effects) {
        let Request::Zk(request) = &*incoming.request else {
            out.end_without_response(incoming.ticket, true);
            return;
        };
        let ticket = incoming.ticket;
        let session = match request {
            ZkRequest::Connect { session: 0, timeout } => {
                self.last_session += 1;
                let session = ZkSession {
                    id: self.last_session,
                    client: incoming.from,
                    timeout: *timeout,
                    expires_at: session_expiry(now, *timeout),
                };
                out.respond(ticket, Response::Zk(Box::new(ZkResponse::Session { session: session.id })));
                self.sessions.push(session);
                self.set_expiry_timer(out);
                return;
            }
            request => request.session(),
        };
        let Some(found) = self.sessions.iter_mut().find(|s| s.id == session) else {
            out.respond(ticket, Response::Zk(Box::new(ZkResponse::Expired)));
            return;
        };
        found.expires_at = session_expiry(now, found.timeout);
        let answer = match request {
            ZkRequest::Connect { .. } => ZkResponse::Session { session },
            ZkRequest::Close { .. } => {
                self.end_session(session, false, out);
                ZkResponse::Closed
            }
            ZkRequest::Register { broker, rack, .. } => self.register(session, *broker, rack.clone(), out),
            ZkRequest::Elect { broker, .. } => self.elect(session, *broker, out),
            ZkRequest::Ping { seen, max_wait, .. } => {
                if *seen == self.seen {
                    self.pending_pings.push(PendingPing { ticket, session, seen: *seen });
                    out.set_timer(now + *max_wait, Timer::ZooKeeper(ZooKeeperTimer::PingDue(ticket)));
                    return;
                }
                self.watch_response()
            }
            ZkRequest::LogDirFailed { broker, .. } => {
                self.zxid += 1;
                self.seen.log_dirs = self.zxid;
                self.log_dirs.push(*broker);
                ZkResponse::NotificationCreated
            }
            ZkRequest::Multi { controller_epoch, writes, .. } => self.write(*controller_epoch, writes),
        };
        out.respond(ticket, Response::Zk(Box::new(answer)));
        self.notify(out);
    }

    pub fn on_timer(&mut self, now: Micros, timer: ZooKeeperTimer, out: &mut Effects) {
        if !self.running {
            return;
        }
        match timer {
            ZooKeeperTimer::Expire => {
                self.expiry_timer_set = false;
                let expired: Vec<u64> = self.sessions.iter().filter(|s| s.expires_at <= now).map(|s| s.id).collect();
                for session in expired {
                    self.end_session(session, true, out);
                }
                self.notify(out);
                self.set_expiry_timer(out);
            }
            ZooKeeperTimer::PingDue(ticket) => {
                if let Some(at) = self.pending_pings.iter().position(|w| w.ticket == ticket) {
                    self.pending_pings.remove(at);
                    out.respond(ticket, Response::Zk(Box::new(self.watch_response())));
                }
            }
        }
    }

    fn set_expiry_timer(&mut self, out: &mut Effects) {
        if !self.expiry_timer_set
            && let Some(at) = self.sessions.iter().map(|s| s.expires_at).min()
        {
            self.expiry_timer_set = true;
            out.set_timer(at, Timer::ZooKeeper(ZooKeeperTimer::Expire));
        }
    }

    fn watch_response(&self) -> ZkResponse {
        let controller = self.controller.map_or(-1, |(broker, _)| broker);
        ZkResponse::Watched { controller, seen: self.seen, image: self.image.clone(), log_dirs: self.log_dirs.clone() }
    }

    /// Triggers the watches whose nodes have changed.
    fn notify(&mut self, out: &mut Effects) {
        for waiting in std::mem::take(&mut self.pending_pings) {
            if waiting.seen == self.seen {
                self.pending_pings.push(waiting);
            } else {
                out.respond(waiting.ticket, Response::Zk(Box::new(self.watch_response())));
            }
        }
    }

    /// Whether a topic is marked for deletion. Its replicas are deleted before its metadata is.
    pub fn is_deleting(&self, topic: &Topic) -> bool {
        self.deletions.contains(topic)
    }

    /// Ends a session, and deletes its ephemeral nodes.
    fn end_session(&mut self, session: u64, expired: bool, out: &mut Effects) {
        let silent = self.sessions.iter().find(|s| s.id == session && expired).map(|s| s.timeout);
        self.sessions.retain(|s| s.id != session);
        let gone: Vec<i32> = self.image.brokers.iter().filter(|(_, b)| b.incarnation == session).map(|(id, _)| *id).collect();
        for broker in gone {
            self.zxid += 1;
            self.seen.brokers = self.zxid;
            Rc::make_mut(&mut self.image).brokers.remove(&broker);
            out.fact(Fact::SessionEnded { broker, silent });
        }
        if self.controller.is_some_and(|(_, of)| of == session) {
            self.zxid += 1;
            self.seen.controller = self.zxid;
            self.controller = None;
        }
        for waiting in std::mem::take(&mut self.pending_pings) {
            if waiting.session == session {
                // Close the connection. The client finds out that its session has ended when it reconnects.
                out.end_without_response(waiting.ticket, true);
            } else {
                self.pending_pings.push(waiting);
            }
        }
    }

    fn register(&mut self, session: u64, broker: i32, rack: Option<Rc<str>>, out: &mut Effects) -> ZkResponse {
        match self.image.brokers.get(&broker) {
            Some(there) if there.incarnation != session => return ZkResponse::NodeExists,
            Some(_) => {}
            None => {
                self.zxid += 1;
                self.seen.brokers = self.zxid;
                Rc::make_mut(&mut self.image).brokers.insert(broker, broker_registration(session, self.zxid, rack));
                out.fact(Fact::BrokerRegistered { broker, epoch: self.zxid });
            }
        }
        let epoch = self.image.brokers.get(&broker).map_or(-1, |b| b.epoch);
        ZkResponse::Registered { epoch, image: self.image.clone() }
    }

    fn elect(&mut self, session: u64, broker: i32, out: &mut Effects) -> ZkResponse {
        match self.controller {
            Some((_, of)) if of != session => return ZkResponse::NotElected,
            Some(_) => {}
            None => {
                self.zxid += 1;
                self.seen.controller = self.zxid;
                self.controller = Some((broker, session));
                self.controller_epoch += 1;
                out.fact(Fact::ControllerElected { broker, epoch: self.controller_epoch });
            }
        }
        ZkResponse::Elected {
            controller_epoch: self.controller_epoch,
            seen: self.seen,
            image: self.image.clone(),
            deletions: self.deletions.clone(),
        }
    }

    fn write(&mut self, controller_epoch: i32, writes: &Rc<[ZkWrite]>) -> ZkResponse {
        if controller_epoch != self.controller_epoch {
            return ZkResponse::ControllerMoved;
        }
        if self.last_writes.as_ref() == Some(writes) {
            // This request is a retry after a lost response, and its writes have already been applied.
            return ZkResponse::Written;
        }
        let mut image = self.image.clone();
        for write in writes.iter() {
            if !write.version_matches(&image) {
                return ZkResponse::ControllerMoved;
            }
            write.apply(Rc::make_mut(&mut image));
        }
        self.image = image;
        self.last_writes = Some(writes.clone());
        for write in writes.iter() {
            self.zxid += 1;
            match write {
                ZkWrite::Config { .. } => self.seen.configs = self.zxid,
                ZkWrite::ClearLogDirEvents => self.log_dirs.clear(),
                ZkWrite::DeleteTopic { topic } if !self.deletions.contains(topic) => self.deletions.push(topic.clone()),
                ZkWrite::RemoveTopic { topic } => {
                    self.deletions.retain(|t| t != topic);
                    self.seen.configs = self.zxid;
                }
                _ => {}
            }
        }
        ZkResponse::Written
    }
}

fn session_expiry(now: Micros, timeout: Micros) -> Micros {
    ((now + timeout) / TICK_INTERVAL + 1) * TICK_INTERVAL
}
