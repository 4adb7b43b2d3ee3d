//! Notices an admin request that takes effect after a later one has replaced it.
//!
//! A request can wait in a paused broker or behind a cut link while its client gives up and goes on. No node knows that it is outdated
//! when it arrives. It matters because deletion and retention otherwise count as intended, and not as a loss.

use super::Cluster;
use crate::kafka::controller::configs::resource_name;
use crate::kafka::fact::Fact;
use crate::kafka::metadata::ConfigResource;
use crate::kafka::protocol::{AdminRequest, AlterConfigOp, Request};
use crate::kafka::record::Topic;
use crate::sim::SortedMap;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

/// The latest value that a client has asked for.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct RequestedValue {
    value: Option<Rc<str>>,
    is_in_effect: bool,
}

/// What clients have asked for, as far as it can remove records.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub(super) struct RequestedRemovals {
    /// The topics whose deletion was requested after they were created.
    deletions: BTreeSet<Topic>,
    /// The settings of retention and compaction, by the names of the resource and the setting.
    configs: SortedMap<(Rc<str>, Rc<str>), RequestedValue>,
}

impl RequestedRemovals {
    /// Returns a [`Fact::AdminRequestOutdated`] if `fact` is the effect of such a request.
    pub(super) fn on_fact(&mut self, fact: &Fact) -> Option<Fact> {
        let (resource, is_outdated) = match fact {
            Fact::TopicCreated { topic, .. } => {
                self.deletions.remove(topic);
                return None;
            }
            Fact::TopicDeleted { topic } => {
                self.configs.retain(|(resource, _), _| resource != topic);
                (topic, !self.deletions.remove(topic))
            }
            Fact::ConfigChanged { resource, name, value } => {
                let latest = self.configs.get_mut(&(resource.clone(), name.clone()))?;
                let is_latest = latest.value.as_deref().map(str::trim) == value.as_deref().map(str::trim);
                latest.is_in_effect |= is_latest;
                (resource, latest.is_in_effect && !is_latest)
            }
            _ => return None,
        };
        is_outdated.then(|| Fact::AdminRequestOutdated { resource: resource.clone() })
    }
}

impl Cluster {
    /// Notes a request that a client sends.
    pub(super) fn note_requested_removals(&mut self, request: &Request) {
        match request {
            Request::Admin(AdminRequest::DeleteTopics(topics)) => self.requested_removals.deletions.extend(topics.iter().cloned()),
            Request::Admin(AdminRequest::AlterConfigs { resource, configs }) if !matches!(resource, ConfigResource::Group(_)) => {
                for (name, change) in configs.iter().filter(|(name, _)| name.contains("retention") || name.ends_with("cleanup.policy")) {
                    let key = (resource_name(resource), name.clone());
                    let value = match change {
                        AlterConfigOp::Set(value) => Some(value.clone()),
                        AlterConfigOp::Delete => None,
                        AlterConfigOp::Append(_) | AlterConfigOp::Subtract(_) => {
                            self.requested_removals.configs.remove(&key);
                            continue;
                        }
                    };
                    // The controller reports no change if a topic already has the value.
                    let is_in_effect = self.metadata().is_some_and(|image| image.config(resource, name) == value.as_deref());
                    self.requested_removals.configs.insert(key, RequestedValue { value, is_in_effect });
                }
            }
            _ => {}
        }
    }
}
