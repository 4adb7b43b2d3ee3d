//! Finds the coordinator of a client's group (`CoordinatorRequestManager`).

use super::metadata::{ClientConfig, ClientMetadata};
use crate::effect::{CallId, Effects, Reply};
use crate::errors::ErrorCode;
use crate::protocol::Request;
use crate::protocol::group::{GroupRequest, GroupResponse};
use crate::sim::{Micros, NodeId};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// The state of a client's FindCoordinator requests.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct CoordinatorLookup {
    call: Option<CallId>,
    retry_at: Micros,
    attempts: u32,
}

impl CoordinatorLookup {
    /// Sends FindCoordinator to the least loaded broker, unless a request is in flight. Returns the time at which to poll again.
    pub(super) fn poll(
        &mut self,
        now: Micros,
        group: &Rc<str>,
        metadata: &mut ClientMetadata,
        config: &ClientConfig,
        out: &mut Effects,
    ) -> Option<Micros> {
        if self.call.is_some() {
            return None;
        }
        if self.retry_at > now {
            return Some(self.retry_at);
        }
        let Some(to) = metadata.least_loaded_node(now, out.rng) else {
            self.retry_at = now + config.retry_backoff;
            metadata.request_update();
            return Some(self.retry_at);
        };
        let request = Request::Group(GroupRequest::FindCoordinator { group: group.clone() });
        self.call = Some(metadata.call(out, to, request, config.request_timeout));
        None
    }

    /// Handles a FindCoordinator response. Returns `None` while the lookup continues. Otherwise returns the coordinator or a non-retriable
    /// error.
    pub(super) fn on_reply(
        &mut self,
        now: Micros,
        reply: &Reply,
        config: &ClientConfig,
        out: &mut Effects,
    ) -> Option<Result<NodeId, ErrorCode>> {
        self.call.take_if(|call| *call == reply.call)?;
        match reply.group_response() {
            Some(GroupResponse::FindCoordinator { error: ErrorCode::None, broker }) => {
                self.attempts = 0;
                Some(Ok(NodeId(*broker)))
            }
            failed => {
                self.retry_at = now + out.rng.backoff(config.retry_backoff, config.retry_backoff_max, self.attempts);
                self.attempts += 1;
                match failed {
                    Some(GroupResponse::FindCoordinator { error, .. }) if !error.is_retriable() => Some(Err(*error)),
                    _ => None,
                }
            }
        }
    }
}
