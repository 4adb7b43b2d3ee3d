//! Parses the names of nodes: ids, clients and roles.

use super::{ExpectedSyntax, MAX_BROKER_ID, Parsed, Word, integer, partition};
use crate::language::command::{NodeName, Role};

impl Word {
    pub(super) fn node(&self) -> Parsed<NodeName> {
        match node_id(&self.text) {
            Some(id) if id >= 0 => Ok(NodeName::Node(id)),
            _ if is_zookeeper(&self.text) => Ok(NodeName::Zk),
            _ if is_client(&self.text.replace('*', "_")) => Ok(NodeName::Client(self.value())),
            _ => role(&self.text).map(NodeName::Role).ok_or_else(|| self.error(ExpectedSyntax::Node)),
        }
    }
}

fn role(text: &str) -> Option<Role> {
    match text.split_once(':').filter(|(_, of)| !of.is_empty() && !of.contains(','))? {
        ("leader", of) => partition(of).map(Role::Leader),
        ("follower", of) => partition(of).map(Role::Follower),
        ("followers", of) => partition(of).map(Role::Followers),
        ("coordinator", group) => Some(Role::GroupCoordinator(group.into())),
        ("transaction-coordinator", id) => Some(Role::TransactionCoordinator(id.into())),
        ("controller", "active") => Some(Role::ActiveController),
        _ => None,
    }
}

/// Parses the id of a broker or controller: `1`, or as the page names it, `broker-1` or `controller-3001`.
pub(super) fn node_id(text: &str) -> Option<i32> {
    let (number, ids) = if let Some(number) = text.strip_prefix("broker-") {
        (number, 0..=MAX_BROKER_ID)
    } else if let Some(number) = text.strip_prefix("controller-") {
        (number, MAX_BROKER_ID + 1..=i32::MAX)
    } else {
        (text, i32::MIN..=i32::MAX)
    };
    integer(number).and_then(|id| i32::try_from(id).ok()).filter(|id| ids.contains(id))
}

fn is_zookeeper(text: &str) -> bool {
    text == "zk" || text == "ZooKeeper"
}

pub(super) fn is_client(text: &str) -> bool {
    let mut letters = text.chars();
    letters.next().is_some_and(|first| first.is_alphabetic() || first == '_')
        && letters.all(|c| c.is_alphanumeric() || "._-".contains(c))
        && node_id(text).is_none()
        && !is_zookeeper(text)
}
