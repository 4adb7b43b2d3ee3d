//! Registration, heartbeats, fencing and controlled shutdown (`BrokerLifecycleManager`).

use super::{Broker, BrokerState};
use crate::effect::{Channel, Effects, Reply};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::protocol::{BrokerRegistrationRequest, CallError, Request, Response};
use crate::sim::{MILLISECOND, Micros, SECOND};
use crate::timer::BrokerTimer;

/// A flush interval of this value or more means "never flush". By default, `log.flush.scheduler.interval.ms` is in this range.
const NEVER_FLUSH_INTERVAL: Micros = i64::MAX / 8;
// Heartbeat intervals while the broker catches up, and while it waits for permission to shut down.
const STARTUP_HEARTBEAT_INTERVAL: Micros = 10 * MILLISECOND;
const SHUTDOWN_HEARTBEAT_INTERVAL: Micros = 50 * MILLISECOND;
/// The delay before a broker looks for the active controller again (`NodeToControllerChannelManager`).
pub(super) const CONTROLLER_LOOKUP_BACKOFF: Micros = 100 * MILLISECOND;
/// How long a broker waits for the controller's permission to shut down (`BrokerServer.shutdown`).
const SHUTDOWN_TIMEOUT: Micros = 300 * SECOND;

impl Broker {
    /// Starts the process from the state on disk.
    pub fn start(&mut self, now: Micros, out: &mut Effects) {
        self.state = BrokerState::Starting;
        self.incarnation += 1;
        self.lifecycle_timer_id += 1;
        out.fact(Fact::Started);
        if !self.can_write_metadata(out) {
            return out.exit();
        }
        self.mount_disk();
        if self.zk.is_some() {
            self.publishing = true;
            self.load_logs();
            self.start_zk(now, out);
        } else {
            self.register(now, out);
            self.fetch_metadata(out);
            self.set_timer(now + self.settings.initial_registration_timeout, BrokerTimer::RegistrationDeadline, out);
        }
        self.set_timer(now + self.settings.high_watermark_checkpoint_interval, BrokerTimer::HighWatermarkCheckpoint, out);
        self.set_timer(now + self.settings.replica_lag_time_max / 2, BrokerTimer::IsrCheck, out);
        if self.settings.flush_scheduler_interval < NEVER_FLUSH_INTERVAL {
            self.set_timer(now + self.settings.initial_task_delay, BrokerTimer::Flush, out);
        }
        self.set_timer(now + self.settings.initial_task_delay, BrokerTimer::Retention, out);
        self.set_timer(now + self.settings.initial_task_delay, BrokerTimer::StartOffsetCheckpoint, out);
        if let Some(backoff) = self.settings.cleaner_backoff {
            self.set_timer(now + backoff, BrokerTimer::Cleaner, out);
        }
    }

    /// Ends the process if the broker has not managed to register with a controller in time (`RegistrationTimeoutEvent`).
    pub(super) fn on_registration_deadline(&mut self, out: &mut Effects) {
        if self.epoch < 0 {
            out.fact(Fact::RegistrationTimedOut { broker: self.id });
            out.exit();
        }
    }

    /// Begins a controlled shutdown. A broker that is not running yet just stops.
    pub fn stop(&mut self, now: Micros, out: &mut Effects) {
        match self.state {
            BrokerState::NotRunning => {}
            // `BrokerServer.shutdown` does nothing before the start is complete, so the file of the last clean shutdown stays.
            BrokerState::Starting if self.zk.is_none() => out.exit(),
            BrokerState::ControlledShutdown if self.zk.is_some() => {}
            BrokerState::Running if self.settings.controlled_shutdown_enable && self.zk.is_some() => self.begin_zk_shutdown(now, out),
            BrokerState::Running if self.settings.controlled_shutdown_enable => {
                self.state = BrokerState::ControlledShutdown;
                self.schedule_heartbeat(now, 0, out);
                self.set_timer(now + SHUTDOWN_TIMEOUT, BrokerTimer::ShutdownDeadline, out);
            }
            _ => self.shut_down(now, out),
        }
    }

    /// Shuts down without the controller's permission after the controlled shutdown has timed out.
    pub(super) fn on_shutdown_deadline(&mut self, now: Micros, out: &mut Effects) {
        if self.state == BrokerState::ControlledShutdown {
            self.shut_down(now, out);
        }
    }

    pub(super) fn shut_down(&mut self, now: Micros, out: &mut Effects) {
        self.end_all_share_sessions(now, out);
        self.checkpoint_high_watermarks();
        for (_, replica) in &mut self.replicas {
            replica.log.close();
        }
        // The shutdown counts as clean only if the clean shutdown file can be written to every log directory.
        let whole = self.disk.directories.iter().all(|d| d.online);
        self.disk.clean_shutdown_epoch = whole.then_some(self.epoch);
        if self.zk.is_some() {
            self.close_zk(out);
        } else {
            out.exit();
        }
    }

    fn register(&mut self, now: Micros, out: &mut Effects) {
        let Some(controller) = self.controller() else {
            self.schedule_heartbeat(now, CONTROLLER_LOOKUP_BACKOFF, out);
            return;
        };
        let request = BrokerRegistrationRequest {
            broker: self.id,
            incarnation: self.incarnation,
            rack: self.rack.clone(),
            previous_epoch: self.disk.clean_shutdown_epoch.unwrap_or(-1),
            directories: self.registered_directories(),
        };
        out.call(controller, Channel::Heartbeat, Request::BrokerRegistration(request), self.settings.heartbeat_timeout);
    }

    pub(super) fn on_registration_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        match &reply.result {
            Ok(Response::BrokerRegistration { epoch }) => {
                self.epoch = *epoch;
                self.disk.clean_shutdown_epoch = None;
                self.schedule_heartbeat(now, 0, out);
            }
            Ok(Response::Error(ErrorCode::NotController)) | Err(CallError::Unreachable | CallError::Disconnected) => {
                self.schedule_heartbeat(now, CONTROLLER_LOOKUP_BACKOFF, out);
            }
            _ => self.schedule_heartbeat(now, self.settings.heartbeat_interval, out),
        }
    }

    pub(super) fn schedule_heartbeat(&mut self, now: Micros, pause: Micros, out: &mut Effects) {
        self.lifecycle_timer_id += 1;
        self.set_timer(now + pause, BrokerTimer::Lifecycle(self.lifecycle_timer_id), out);
    }

    pub(super) fn on_lifecycle_timer(&mut self, now: Micros, out: &mut Effects) {
        if self.epoch < 0 {
            self.register(now, out);
            return;
        }
        let Some(controller) = self.controller() else {
            self.schedule_heartbeat(now, CONTROLLER_LOOKUP_BACKOFF, out);
            return;
        };
        let request = Request::BrokerHeartbeat {
            broker: self.identity(),
            metadata_offset: self.image.end_offset - 1,
            want_fence: !self.publishing,
            want_shut_down: self.state == BrokerState::ControlledShutdown,
            offline_directories: self.offline_directories(),
        };
        out.call(controller, Channel::Heartbeat, request, self.settings.heartbeat_timeout);
    }

    pub(super) fn on_heartbeat_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        match &reply.result {
            Ok(Response::BrokerHeartbeat { is_caught_up, is_fenced, should_shut_down }) => {
                self.fenced = *is_fenced;
                if let Request::BrokerHeartbeat { offline_directories, .. } = &*reply.request {
                    self.mark_directories_reported(offline_directories);
                }
                if *should_shut_down {
                    // Closing the connections releases the records of share groups, and the broker lives long enough to store that.
                    self.end_all_share_sessions(now, out);
                    if !self.is_writing_share_state() {
                        return self.shut_down(now, out);
                    }
                }
                let mut pause = self.settings.heartbeat_interval;
                if self.state == BrokerState::ControlledShutdown {
                    pause = SHUTDOWN_HEARTBEAT_INTERVAL;
                } else if self.state == BrokerState::Starting {
                    if !self.caught_up && *is_caught_up {
                        // The logs are loaded while the broker is still fenced. Its next heartbeat asks to be unfenced.
                        self.caught_up = true;
                        self.apply_all_metadata(now, out);
                        pause = 0;
                    } else if !self.caught_up {
                        pause = STARTUP_HEARTBEAT_INTERVAL;
                    } else if !*is_fenced {
                        self.state = BrokerState::Running;
                        out.fact(Fact::BrokerRunning { broker: self.id });
                    } else {
                        pause = STARTUP_HEARTBEAT_INTERVAL;
                    }
                }
                self.schedule_heartbeat(now, pause, out);
            }
            Ok(Response::Error(ErrorCode::NotController)) | Err(CallError::Unreachable | CallError::Disconnected) => {
                self.schedule_heartbeat(now, CONTROLLER_LOOKUP_BACKOFF, out);
            }
            _ => self.schedule_heartbeat(now, self.settings.heartbeat_interval, out),
        }
    }
}
