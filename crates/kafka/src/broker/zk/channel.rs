//! The controller's requests to each broker, sent one at a time and retried until the broker responds or is gone
//! (`ControllerChannelManager.RequestSendThread`).

use super::controller::ControllerEvent;
use crate::broker::Broker;
use crate::effect::{self, CallId, Effects, Reply};
use crate::errors::ErrorCode;
use crate::protocol::zk::{ControlRequest, ControlRequestBody};
use crate::protocol::{Request, Response};
use crate::sim::{MILLISECOND, Micros, NodeId};
use crate::timer::{BrokerTimer, ZkTimer};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// The delay before a request that got no response is retried.
const RETRY_BACKOFF: Micros = 100 * MILLISECOND;

/// The queue of controller requests for one broker.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct BrokerChannel {
    queue: VecDeque<ControlRequest>,
    in_flight: Option<CallId>,
}

impl Broker {
    pub(super) fn queue_control_request(&mut self, now: Micros, broker: i32, request: ControlRequest, out: &mut Effects) {
        let Some(active) = self.zk.as_mut().and_then(|zk| zk.active_controller.as_mut()) else { return };
        active.channels.entry(broker).or_default().queue.push_back(request);
        self.send_next_control_request(now, broker, out);
    }

    pub(super) fn send_next_control_request(&mut self, _now: Micros, broker: i32, out: &mut Effects) {
        let timeout = self.settings.controller_socket_timeout;
        let Some(active) = self.zk.as_mut().and_then(|zk| zk.active_controller.as_mut()) else { return };
        let Some(channel) = active.channels.get_mut(&broker).filter(|c| c.in_flight.is_none()) else { return };
        if let Some(request) = channel.queue.front() {
            // Use a separate channel, because brokers also send requests in the opposite direction, to the controller.
            let call = out.call(NodeId(broker), effect::Channel::Heartbeat, Request::Control(request.clone()), timeout);
            channel.in_flight = Some(call);
        }
    }

    /// Handles a broker's response to a controller request, or schedules a retry if there was none.
    pub(in crate::broker) fn on_control_reply(&mut self, now: Micros, reply: &Reply, out: &mut Effects) {
        let broker = reply.from.0;
        let Some(active) = self.zk.as_mut().and_then(|zk| zk.active_controller.as_mut()) else { return };
        let Some(channel) = active.channels.get_mut(&broker).filter(|c| c.in_flight == Some(reply.call)) else { return };
        channel.in_flight = None;
        let Ok(Response::Control { error, partitions }) = &reply.result else {
            self.set_timer(now + RETRY_BACKOFF, BrokerTimer::Zk(ZkTimer::Send(broker)), out);
            return;
        };
        channel.queue.pop_front();
        if let Request::Control(request) = &*reply.request
            && error.is_none()
        {
            match &request.control {
                ControlRequestBody::StopReplica(stops) => {
                    let partitions: Vec<_> = stops.iter().filter(|(_, delete)| *delete).map(|(p, _)| p.clone()).collect();
                    if !partitions.is_empty() {
                        self.enqueue_event(now, ControllerEvent::Deleted { broker, partitions }, out);
                    }
                }
                ControlRequestBody::LeaderAndIsr(_) => {
                    let of = |wanted| partitions.iter().filter(|(_, e)| *e == wanted).map(|(p, _)| p.clone()).collect::<Vec<_>>();
                    let failed = of(ErrorCode::KafkaStorageError);
                    let known = self
                        .zk
                        .as_ref()
                        .and_then(|zk| zk.active_controller.as_ref())
                        .is_some_and(|a| !a.replicas_in_failed_dirs.is_empty());
                    if known || !failed.is_empty() {
                        self.enqueue_event(
                            now,
                            ControllerEvent::LeaderAndIsrResponse { broker, failed, healthy: of(ErrorCode::None) },
                            out,
                        );
                    }
                }
                ControlRequestBody::UpdateMetadata { .. } => {}
            }
        }
        self.send_next_control_request(now, broker, out);
    }
}
