//! The sizes of messages, and the throttle time that a response carries.

use super::share::ShareResponse;
use super::{FetchedPartition, Request, Response};
use crate::sim::Micros;
use crate::sim::network::Payload;

impl Payload for Request {
    fn record_bytes(&self) -> i64 {
        let Request::Produce { batches, .. } = self else { return 0 };
        batches.iter().map(|(_, batch)| i64::from(batch.size_bytes())).sum()
    }
}

impl Payload for FetchedPartition {
    fn record_bytes(&self) -> i64 {
        self.batches.iter().map(|batch| i64::from(batch.size_bytes())).sum()
    }
}

impl Payload for Response {
    fn record_bytes(&self) -> i64 {
        match self {
            Response::Fetch(partitions) => partitions.iter().map(Payload::record_bytes).sum(),
            Response::Share(response) => match &**response {
                ShareResponse::Fetch { records, .. } => {
                    records.iter().flat_map(|partition| &partition.batches).map(|batch| i64::from(batch.size_bytes())).sum()
                }
                _ => 0,
            },
            _ => 0,
        }
    }
}

impl Response {
    /// How long the client is asked not to send, because it has exceeded a quota (KIP-219).
    pub fn throttle_time(&self) -> Micros {
        match self {
            Response::Throttled(time) => *time,
            Response::Produce(partitions) => partitions.first().map_or(0, |partition| partition.throttle_time),
            _ => 0,
        }
    }
}
