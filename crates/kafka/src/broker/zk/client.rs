//! A broker's ZooKeeper session and its handling of watch notifications (`ZooKeeperClient`).

use super::controller::{ControllerEvent, ZkController};
use crate::broker::{Broker, BrokerState};
use crate::controller::ControllerSettings;
use crate::effect::{Channel, Effects, Reply};
use crate::fact::Fact;
use crate::metadata::MetadataImage;
use crate::metadata::registration::NO_LEADER;
use crate::protocol::zk::{WatchedZxids, ZkRequest, ZkResponse};
use crate::protocol::{Request, Response};
use crate::sim::{MILLISECOND, Micros, SECOND};
use crate::timer::{BrokerTimer, ZkTimer};
use crate::zookeeper::ZOOKEEPER;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The delay before a client reconnects. It equals the maximum delay in ZooKeeper's `ClientCnxn`.
const RECONNECT_BACKOFF: Micros = SECOND;
/// How long a broker takes to handle the expiry of its session before it reconnects (`KafkaController.Expire`).
const SESSION_EXPIRY_DELAY: Micros = 500 * MILLISECOND;
/// The delay before a ZooKeeper write that got no response is retried.
const RETRY_BACKOFF: Micros = 100 * MILLISECOND;
/// How long a process takes to end after it closed its session.
const EXIT_DELAY: Micros = 50 * MILLISECOND;

/// A broker's configuration in ZooKeeper mode.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ZkSettings {
    pub session_timeout: Micros,
    pub connection_timeout: Micros,
    pub controlled_shutdown_max_retries: i32,
    pub controlled_shutdown_retry_backoff: Micros,
    pub leader_imbalance_per_broker_percentage: i32,
    /// The settings that apply while this broker is the controller.
    pub controller: ControllerSettings,
}

/// The state of the connection to ZooKeeper.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum ZkConnectionState {
    Down,
    /// The client is requesting a new session or resuming its previous one.
    Connecting,
    Connected,
}

/// A broker's state in ZooKeeper mode; none of it survives the process.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct ZkClient {
    pub settings: ZkSettings,
    /// The ZooKeeper session id, or 0 if there is no session.
    pub(crate) session: u64,
    /// The id of the controller that sent the last UpdateMetadata, or -1 if none has arrived.
    pub(crate) controller_id: i32,
    /// The highest controller epoch that the broker has seen.
    pub(crate) controller_epoch: i32,
    /// The controller's state, if this broker is the controller.
    pub(crate) active_controller: Option<Box<ZkController>>,
    /// The delay before the broker first starts. It ensures that the same broker always wins the first controller election.
    pub first_start_delay: Micros,
    /// Whether the controlled shutdown is complete, so that the broker serves no more requests.
    pub(crate) closing: bool,
    pub(super) shutdown_retries: i32,
    connection: ZkConnectionState,
    connect_timer_id: u32,
    connect_deadline: Micros,
    seen: WatchedZxids,
}

impl ZkClient {
    pub(crate) fn new(settings: ZkSettings) -> ZkClient {
        ZkClient {
            settings,
            session: 0,
            controller_id: -1,
            controller_epoch: 0,
            active_controller: None,
            first_start_delay: 0,
            closing: false,
            shutdown_retries: 0,
            connection: ZkConnectionState::Down,
            connect_timer_id: 0,
            connect_deadline: 0,
            seen: WatchedZxids::default(),
        }
    }

    fn read_timeout(&self) -> Micros {
        self.settings.session_timeout * 2 / 3
    }
}

impl Broker {
    pub(in crate::broker) fn start_zk(&mut self, now: Micros, out: &mut Effects) {
        let Some(zk) = &mut self.zk else { return };
        zk.connect_timer_id += 1;
        zk.connect_deadline = now + zk.first_start_delay + zk.settings.connection_timeout;
        let (at, number) = (now + std::mem::take(&mut zk.first_start_delay), zk.connect_timer_id);
        self.set_timer(at, BrokerTimer::Zk(ZkTimer::Connect(number)), out);
    }

    pub(super) fn call_zk(&mut self, channel: Channel, request: ZkRequest, out: &mut Effects) {
        let Some(zk) = &self.zk else { return };
        out.call(ZOOKEEPER, channel, Request::Zk(request), zk.read_timeout());
    }

    pub(in crate::broker) fn on_zk_timer(&mut self, now: Micros, timer: ZkTimer, out: &mut Effects) {
        let Some(zk) = &mut self.zk else { return };
        match timer {
            ZkTimer::Connect(number) if number == zk.connect_timer_id => self.connect_zk(now, out),
            ZkTimer::Write => self.send_zk_writes(out),
            ZkTimer::Balance(epoch) => self.on_balance_timer(now, epoch, out),
            ZkTimer::Send(broker) => self.send_next_control_request(now, broker, out),
            ZkTimer::Shutdown => self.request_controlled_shutdown(now, out),
            ZkTimer::End => out.exit(),
            ZkTimer::Connect(_) => {}
        }
    }

    fn connect_zk(&mut self, now: Micros, out: &mut Effects) {
        let Some(zk) = &mut self.zk else { return };
        if self.state == BrokerState::Starting && now >= zk.connect_deadline {
            // KafkaServer.startup fails with a ZooKeeperClientTimeoutException.
            out.exit();
            return;
        }
        zk.connection = ZkConnectionState::Connecting;
        let request = ZkRequest::Connect { session: zk.session, timeout: zk.settings.session_timeout };
        self.call_zk(Channel::Heartbeat, request, out);
    }

    fn ping_zk(&mut self, out: &mut Effects) {
        let Some(zk) = &self.zk else { return };
        let request = ZkRequest::Ping { session: zk.session, seen: zk.seen, max_wait: zk.settings.session_timeout / 3 };
        self.call_zk(Channel::Heartbeat, request, out);
    }

    /// Tries to become the controller by creating `/controller`. The request is sent before the next ping on the same connection, so no
    /// watch notification can be missed between the two.
    pub(super) fn elect_controller(&mut self, out: &mut Effects) {
        let Some(zk) = &self.zk else { return };
        if zk.connection == ZkConnectionState::Connected && zk.active_controller.is_none() && self.epoch >= 0 && !zk.closing {
            let request = ZkRequest::Elect { session: zk.session, broker: self.id };
            self.call_zk(Channel::Heartbeat, request, out);
        }
    }

    /// Handles ZooKeeper's response, or a connection failure.
    pub(in crate::broker) fn on_zk_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let Request::Zk(request) = &*reply.request else { return };
        let Some(zk) = &mut self.zk else { return };
        if request.session() != zk.session {
            return;
        }
        let answer = match &reply.result {
            Ok(Response::Zk(answer)) => answer,
            _ => return self.on_zk_request_failed(now, request, out),
        };
        match &**answer {
            ZkResponse::Session { session } => {
                let is_new = zk.session != *session;
                zk.session = *session;
                zk.connection = ZkConnectionState::Connected;
                if is_new || self.epoch < 0 {
                    let request = ZkRequest::Register { session: *session, broker: self.id, rack: self.rack.clone() };
                    self.call_zk(Channel::Heartbeat, request, out);
                } else {
                    self.elect_controller(out);
                    self.ping_zk(out);
                    self.send_zk_writes(out);
                }
            }
            ZkResponse::Expired => self.on_session_expired(now, out),
            ZkResponse::Closed => self.set_timer(now + EXIT_DELAY, BrokerTimer::Zk(ZkTimer::End), out),
            ZkResponse::Registered { epoch, image } => self.on_zk_registered(*epoch, image, out),
            ZkResponse::NodeExists => {
                // The broker's ephemeral node still belongs to the session of a killed process, so startup fails
                // (`KafkaZkClient.CheckedEphemeral`).
                out.fact(Fact::BrokerNodeExists { broker: self.id });
                out.exit();
            }
            ZkResponse::Elected { controller_epoch, seen, image, deletions } => {
                if zk.active_controller.is_none() && !zk.closing {
                    zk.seen.controller = seen.controller;
                    zk.seen.brokers = seen.brokers;
                    self.become_controller(now, *controller_epoch, image.clone(), deletions, out);
                }
            }
            ZkResponse::NotElected => {}
            ZkResponse::Watched { controller, seen, image, log_dirs } => {
                let changed = zk.seen.controller != seen.controller;
                let brokers_changed = zk.seen.brokers != seen.brokers;
                let dirs_changed = zk.seen.log_dirs != seen.log_dirs;
                let configs_changed = zk.seen.configs != seen.configs;
                zk.seen = *seen;
                if configs_changed {
                    self.apply_zk_configs(image);
                }
                if changed && *controller == NO_LEADER {
                    self.resign_controller(out);
                    self.elect_controller(out);
                } else if *controller != self.id {
                    self.resign_controller(out);
                } else {
                    if brokers_changed {
                        self.enqueue_event(now, ControllerEvent::BrokerChange { image: image.clone() }, out);
                    }
                    if dirs_changed {
                        self.enqueue_event(now, ControllerEvent::LogDirsFailed { brokers: log_dirs.clone() }, out);
                    }
                }
                self.ping_zk(out);
            }
            ZkResponse::Written => {
                if let ZkRequest::Multi { writes, .. } = request {
                    self.on_zk_written(now, writes, out);
                }
            }
            ZkResponse::NotificationCreated => {}
            ZkResponse::ControllerMoved => {
                self.resign_controller(out);
                self.elect_controller(out);
            }
        }
    }

    /// Handles a ZooKeeper request that got no response. Depending on the request, the broker reconnects with the same session, retries, or
    /// exits because it was closing the session.
    fn on_zk_request_failed(&mut self, now: Micros, request: &ZkRequest, out: &mut Effects) {
        let Some(zk) = &mut self.zk else { return };
        match request {
            ZkRequest::Connect { .. } | ZkRequest::Register { .. } | ZkRequest::Elect { .. } | ZkRequest::Ping { .. } => {
                zk.connection = ZkConnectionState::Down;
                zk.connect_timer_id += 1;
                let number = zk.connect_timer_id;
                self.set_timer(now + RECONNECT_BACKOFF, BrokerTimer::Zk(ZkTimer::Connect(number)), out);
            }
            ZkRequest::Multi { .. } => self.set_timer(now + RETRY_BACKOFF, BrokerTimer::Zk(ZkTimer::Write), out),
            ZkRequest::LogDirFailed { .. } => self.report_log_dir_failure(out),
            ZkRequest::Close { .. } => out.exit(),
        }
    }

    /// Handles an expired session: the broker resigns as controller and registers again (`KafkaController.Expire`).
    fn on_session_expired(&mut self, now: Micros, out: &mut Effects) {
        self.resign_controller(out);
        let Some(zk) = &mut self.zk else { return };
        if zk.closing {
            out.exit();
            return;
        }
        zk.session = 0;
        zk.seen = WatchedZxids::default();
        zk.connection = ZkConnectionState::Down;
        zk.connect_timer_id += 1;
        let number = zk.connect_timer_id;
        self.set_timer(now + SESSION_EXPIRY_DELAY, BrokerTimer::Zk(ZkTimer::Connect(number)), out);
    }

    fn on_zk_registered(&mut self, epoch: i64, image: &Rc<MetadataImage>, out: &mut Effects) {
        self.epoch = epoch;
        self.fenced = false;
        self.disk.clean_shutdown_epoch = None;
        self.apply_zk_configs(image);
        if self.state == BrokerState::Starting {
            self.state = BrokerState::Running;
            out.fact(Fact::BrokerRunning { broker: self.id });
        }
        self.elect_controller(out);
        self.ping_zk(out);
    }

    /// Applies changed configurations of topics and brokers.
    fn apply_zk_configs(&mut self, image: &MetadataImage) {
        if self.image.configs != image.configs {
            Rc::make_mut(&mut self.image).configs.clone_from(&image.configs);
        }
    }

    /// Notifies the controller through ZooKeeper that a log directory failed (LogDirEventNotificationHandler).
    pub(in crate::broker) fn report_log_dir_failure(&mut self, out: &mut Effects) {
        let Some(zk) = &self.zk else { return };
        let request = ZkRequest::LogDirFailed { session: zk.session, broker: self.id };
        self.call_zk(Channel::Control, request, out);
    }

    /// Closes the session, which deletes its ephemeral nodes, and ends the process.
    pub(in crate::broker) fn close_zk(&mut self, out: &mut Effects) {
        self.resign_controller(out);
        let Some(zk) = &mut self.zk else { return };
        zk.closing = true;
        if zk.connection != ZkConnectionState::Connected {
            out.exit();
            return;
        }
        let request = ZkRequest::Close { session: zk.session };
        self.call_zk(Channel::Control, request, out);
    }
}
