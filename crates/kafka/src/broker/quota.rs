//! The byte-rate quotas of clients (`ClientQuotaManager`). A broker responds at once, with a throttle time, and does not read from the
//! connection until that is over (KIP-219).

use super::Broker;
use super::rate::{ByteRate, QUOTA_WINDOW_SECONDS};
use crate::effect::{Effects, Incoming};
use crate::fact::Fact;
use crate::metadata::ConfigResource;
use crate::protocol::{Api, FetchRequest, Request};
use crate::sim::network::{Payload, Ticket};
use crate::sim::{Micros, NodeId, SortedMap};
use crate::timer::BrokerTimer;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct ClientConnection {
    client: NodeId,
    client_id: Rc<str>,
    /// The throttle time of the request that is being served, and its end.
    throttle_time: Micros,
    muted_until: Micros,
    /// The request that has arrived while the connection is muted.
    waiting: Option<Incoming>,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct ClientQuotas {
    /// The rates by client id. Clients with the same id share a quota.
    produced: SortedMap<Rc<str>, ByteRate>,
    fetched: SortedMap<Rc<str>, ByteRate>,
    connections: SortedMap<u64, ClientConnection>,
}

impl ClientQuotas {
    pub(super) fn throttle_time(&self, ticket: Ticket) -> Micros {
        self.connections.get(&ticket.connection).map_or(0, |connection| connection.throttle_time)
    }

    pub(super) fn on_connection_closed(&mut self, connection: u64) {
        self.connections.remove(&connection);
    }
}

impl Broker {
    pub fn has_client_quotas(&self) -> bool {
        // Quotas sort last.
        matches!(self.image.configs.keys().next_back(), Some(ConfigResource::Client(_)))
    }

    fn quota(&self, client_id: &Rc<str>, name: &str) -> Option<i64> {
        let of = |id: Option<Rc<str>>| self.image.config(&ConfigResource::Client(id), name);
        of(Some(client_id.clone())).or_else(|| of(None))?.parse().ok()
    }

    /// Applies the quotas to a request that has arrived. Returns `None` if it has to wait until its connection is unmuted.
    pub(super) fn admit(&mut self, now: Micros, mut incoming: Incoming, out: &mut Effects) -> Option<Incoming> {
        let (ticket, client) = (incoming.ticket, incoming.from);
        if let Some(connection) = self.quotas.connections.get_mut(&ticket.connection) {
            if connection.muted_until > now {
                connection.waiting = Some(incoming);
                out.set_timer(connection.muted_until, crate::timer::Timer::Broker(BrokerTimer::Unmute));
                return None;
            }
            self.quotas.connections.remove(&ticket.connection);
        }
        let Some(client_id) = incoming.client_id.clone() else { return Some(incoming) };
        let connection = ClientConnection { client, client_id: client_id.clone(), throttle_time: 0, muted_until: 0, waiting: None };
        self.quotas.connections.insert(ticket.connection, connection);
        match &*incoming.request {
            request @ Request::Produce { .. } => {
                if let Some(quota) = self.quota(&client_id, "producer_byte_rate") {
                    let rate = self.quotas.produced.entry(client_id).or_default();
                    rate.record(now, request.record_bytes());
                    let time = rate.throttle_time(now, quota);
                    self.mute(now, ticket, Api::Produce, time, out);
                }
            }
            // A larger response would be throttled for ever.
            Request::Fetch(fetch) => {
                if let Some(quota) = self.quota(&client_id, "consumer_byte_rate") {
                    let max_bytes = quota.saturating_mul(QUOTA_WINDOW_SECONDS).min(fetch.max_bytes.into()) as i32;
                    incoming.request = Rc::new(Request::Fetch(FetchRequest { max_bytes, ..fetch.clone() }));
                }
            }
            _ => {}
        }
        Some(incoming)
    }

    fn mute(&mut self, now: Micros, ticket: Ticket, api: Api, time: Micros, out: &mut Effects) {
        if let Some(connection) = self.quotas.connections.get_mut(&ticket.connection).filter(|_| time > 0) {
            (connection.throttle_time, connection.muted_until) = (time, now + time);
            out.fact(Fact::ClientThrottled { client: connection.client, api, time });
        }
    }

    /// Counts a consumer's fetch response. If it would exceed the quota, returns the throttle time, and the response does not count.
    pub(super) fn throttle_fetch(&mut self, now: Micros, ticket: Ticket, bytes: i64, out: &mut Effects) -> Option<Micros> {
        let client_id = self.quotas.connections.get(&ticket.connection)?.client_id.clone();
        let quota = self.quota(&client_id, "consumer_byte_rate")?;
        let rate = self.quotas.fetched.entry(client_id).or_default();
        rate.record(now, bytes);
        let time = Some(rate.throttle_time(now, quota)).filter(|time| *time > 0)?;
        rate.record(now, -bytes);
        self.mute(now, ticket, Api::Fetch, time, out);
        Some(time)
    }

    pub(super) fn unmute_connections(&mut self, now: Micros, out: &mut Effects) {
        let due = self.quotas.connections.iter_mut().filter(|(_, connection)| connection.muted_until <= now);
        for incoming in Vec::from_iter(due.filter_map(|(_, connection)| connection.waiting.take())) {
            self.on_request(now, incoming, out);
        }
    }
}
