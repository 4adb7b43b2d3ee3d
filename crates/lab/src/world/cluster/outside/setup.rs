//! Measures how long an external client waits for what it needs before it can write or read. Its records wait inside the client meanwhile,
//! so no other request shows the delay.

use crate::kafka::protocol::group::{GroupRequest, GroupResponse};
use crate::kafka::protocol::transaction::{TransactionRequest, TransactionResponse};
use crate::kafka::protocol::{Request, Response};
use crate::kafka::record::Topic;
use crate::sim::{Micros, SECOND};
use serde::{Deserialize, Serialize};

/// A client that does not repeat a failed request within this time has given up.
const MAX_RETRY_DELAY: Micros = 5 * SECOND;
/// The maximum number of waits that are kept per client.
const MAX_WAITS: usize = 100;

/// Something that a client needs before it can write or read.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Prerequisite {
    /// A response from any broker.
    Contact,
    /// The metadata of a topic.
    Topic(Topic),
    ProducerId,
    /// A group coordinator that the client can reach.
    GroupCoordinator,
}

/// A series of attempts to get a prerequisite.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(crate) struct SetupWait {
    pub(crate) prerequisite: Prerequisite,
    pub(crate) since: Micros,
    /// The time at which the latest attempt ended, or `None` while it has no response.
    pub(crate) until: Option<Micros>,
    /// Whether the client has got the prerequisite, or has begun another series of attempts.
    pub(crate) is_over: bool,
}

/// The waits of one client id. They are kept when the client disconnects.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(crate) struct Setup {
    /// The waits that are not over, and the longest one for each prerequisite.
    pub(crate) waits: Vec<SetupWait>,
    /// Whether the client has written or asked for a producer id.
    pub(crate) is_producer: bool,
    /// Whether the client has fetched or looked for the coordinator of a group that it has not joined yet.
    pub(crate) is_consumer: bool,
    has_contact: bool,
    has_producer_id: bool,
}

impl Setup {
    /// The state after the client has connected anew.
    pub(super) fn reconnected(&self) -> Setup {
        Setup { has_contact: false, has_producer_id: false, ..self.clone() }
    }

    pub(super) fn on_refused_connection(&mut self, now: Micros) {
        if !self.has_contact {
            self.begin_attempt(now, Prerequisite::Contact);
            self.end_attempt(now, &Prerequisite::Contact, false);
        }
    }

    /// `is_active` says whether the client already reads or makes transactions. Its reads and commits then show a missing group coordinator.
    pub(super) fn on_request(&mut self, now: Micros, request: &Request, is_active: bool) {
        if !self.has_contact {
            self.begin_attempt(now, Prerequisite::Contact);
        }
        let wanted = prerequisite_of(request).filter(|wanted| !is_active || *wanted != Prerequisite::GroupCoordinator);
        self.is_producer |= wanted == Some(Prerequisite::ProducerId) || matches!(request, Request::Produce { .. });
        self.is_consumer |= wanted == Some(Prerequisite::GroupCoordinator) || matches!(request, Request::Fetch(_));
        wanted.into_iter().for_each(|wanted| self.begin_attempt(now, wanted));
    }

    /// Handles a request whose connection has ended.
    pub(super) fn on_unanswered(&mut self, now: Micros, request: &Request) {
        prerequisite_of(request).into_iter().chain([Prerequisite::Contact]).for_each(|wanted| self.end_attempt(now, &wanted, false));
    }

    /// `reaches_coordinator` says whether the response names a group coordinator that the client can reach.
    pub(super) fn on_response(&mut self, now: Micros, request: &Request, response: &Response, reaches_coordinator: bool) {
        self.has_contact = true;
        self.end_attempt(now, &Prerequisite::Contact, true);
        let has_succeeded = match response {
            Response::Metadata(metadata) => {
                for topic in &metadata.topics {
                    let wanted = Prerequisite::Topic(topic.topic.clone());
                    if !topic.error.is_none() {
                        self.begin_attempt(now, wanted.clone());
                    }
                    self.end_attempt(now, &wanted, topic.error.is_none());
                }
                return;
            }
            Response::InitProducerId { error, .. } | Response::Transaction(TransactionResponse::Producer { error, .. }) => {
                self.has_producer_id |= error.is_none();
                error.is_none()
            }
            // A producer that has its id looks for its coordinator again after a failover. Its commits show that wait.
            Response::Transaction(TransactionResponse::FindCoordinator { error, .. }) => error.is_none() && self.has_producer_id,
            _ => reaches_coordinator,
        };
        prerequisite_of(request).into_iter().for_each(|wanted| self.end_attempt(now, &wanted, has_succeeded));
    }

    fn begin_attempt(&mut self, now: Micros, wanted: Prerequisite) {
        let given_up_at = self.current(&wanted).and_then(|wait| wait.until).filter(|until| now - until > MAX_RETRY_DELAY);
        given_up_at.into_iter().for_each(|at| self.end_attempt(at, &wanted, true));
        if let Some(wait) = self.current(&wanted) {
            wait.until = None;
        } else if self.waits.len() < MAX_WAITS || !matches!(wanted, Prerequisite::Topic(_)) {
            self.waits.push(SetupWait { prerequisite: wanted, since: now, until: None, is_over: false });
        }
    }

    fn end_attempt(&mut self, now: Micros, wanted: &Prerequisite, is_over: bool) {
        let Some(wait) = self.current(wanted) else { return };
        (wait.until, wait.is_over) = (Some(now), is_over);
        let ended = self.waits.iter().enumerate().filter(|(_, wait)| wait.is_over && wait.prerequisite == *wanted);
        if let Some((shorter, _)) = ended.clone().min_by_key(|(_, wait)| wait.until.map(|until| until - wait.since))
            && ended.count() > 1
        {
            self.waits.remove(shorter);
        }
    }

    fn current(&mut self, wanted: &Prerequisite) -> Option<&mut SetupWait> {
        self.waits.iter_mut().find(|wait| !wait.is_over && wait.prerequisite == *wanted)
    }
}

fn prerequisite_of(request: &Request) -> Option<Prerequisite> {
    match request {
        Request::InitProducerId
        | Request::Transaction(TransactionRequest::FindCoordinator { .. } | TransactionRequest::InitProducerId { .. }) => {
            Some(Prerequisite::ProducerId)
        }
        Request::Group(GroupRequest::FindCoordinator { .. }) => Some(Prerequisite::GroupCoordinator),
        _ => None,
    }
}

/// The group coordinator that a response names.
pub(super) fn named_coordinator(response: &Response) -> Option<i32> {
    let Response::Group(response) = response else { return None };
    let GroupResponse::FindCoordinator { error, broker } = &**response else { return None };
    error.is_none().then_some(*broker)
}
