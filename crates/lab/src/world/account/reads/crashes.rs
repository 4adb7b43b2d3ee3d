//! Finds the records that an external member had fetched when it crashed.
//!
//! Clients fetch ahead, and drop their buffer at a rebalance, a pause or a close, so a fetch does not show that the application got a record.
//! A commit does, and after a crash it is presumed. A crash shows as a disconnect without a leave, followed by the expiry of a session.
//! Static members and Kafka Streams do the same when they close, so their crashes can't be seen.

use super::ReaderProgress;
use crate::sim::NodeId;
use crate::world::account::ClientAccounting;
use crate::world::account::report::ReportedClient;
use std::rc::Rc;

#[derive(Clone, Debug, Default)]
pub(super) struct Crashes {
    /// Whether a member has left the group voluntarily since the partition was assigned. It may be the owner.
    has_member_left: bool,
    /// How far the group had read when the owner disconnected.
    read_to_at_disconnect: i64,
    /// The same for the latest disconnect that turned out to be a crash.
    read_to_at_crash: i64,
}

impl Crashes {
    pub(super) fn on_assigned(&mut self) {
        (self.has_member_left, self.read_to_at_disconnect) = (false, 0);
    }
}

impl ReaderProgress {
    /// Whether an external consumer's earlier fetch of `offset` counts as a delivery to the application.
    pub(super) fn was_delivered(&self, offset: i64) -> bool {
        offset < self.committed.max(self.ignored_commit).max(self.crashes.read_to_at_crash)
    }

    /// Handles an operator's reset. The records from `offset` on are meant to be delivered again, so their earlier deliveries do not count.
    pub(super) fn forget_deliveries_from(&mut self, offset: i64) {
        for end in [&mut self.ignored_commit, &mut self.crashes.read_to_at_disconnect, &mut self.crashes.read_to_at_crash] {
            *end = offset.min(*end);
        }
    }
}

impl ClientAccounting {
    /// Handles an external client that has lost all of its connections.
    pub(in crate::world::account) fn on_reader_disconnected(&mut self, node: NodeId) {
        for (_, reader) in self.partitions.iter_mut().flat_map(|(_, of)| of.readers.iter_mut()) {
            if reader.owner == Some(node) && !reader.crashes.has_member_left {
                reader.crashes.read_to_at_disconnect = reader.read_to;
            }
        }
    }

    pub(in crate::world::account) fn on_member_left(&mut self, group: &Rc<str>, may_have_crashed: bool) {
        let client = ReportedClient::Group(group.clone());
        for ReaderProgress { crashes, .. } in self.partitions.iter_mut().filter_map(|(_, of)| of.readers.get_mut(&client)) {
            if may_have_crashed {
                crashes.read_to_at_crash = crashes.read_to_at_crash.max(crashes.read_to_at_disconnect);
            } else {
                // A leave can arrive after the disconnect.
                (crashes.has_member_left, crashes.read_to_at_disconnect) = (true, 0);
            }
        }
    }
}
