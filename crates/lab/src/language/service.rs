//! The settings of a service: an application with several instances, each of which is a consumer.

use super::command::{Configs, Micros};
use super::print::{DisplayDuration, QuoteIfNeeded, joined, keyword_for};
pub use crate::kafka::clients::consumer::listener::ErrorHandler;
use serde::{Deserialize, Serialize};
use std::rc::Rc;

pub(crate) const ERROR_HANDLERS: &[(&str, ErrorHandler)] = &[
    ("retry", ErrorHandler::Retry),
    ("skip", ErrorHandler::Skip),
    ("dead-letter", ErrorHandler::DeadLetter),
    ("retry-topics", ErrorHandler::RetryTopics),
    ("crash", ErrorHandler::Crash),
];

/// The count that `always` stands for.
pub const ALWAYS: u32 = u32::MAX;

/// What a service's file of settings says. `None` stands for the default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ServiceSettings {
    pub topics: Option<Vec<Rc<str>>>,
    pub group: Option<Rc<str>>,
    /// The time for each record.
    pub process: Option<Micros>,
    /// A pattern for the key or the value of the records on which it fails. An empty one matches none.
    pub fails: Option<Rc<str>>,
    /// How many attempts fail for each such record.
    pub times: Option<u32>,
    pub on_error: Option<ErrorHandler>,
    pub attempts: Option<u32>,
    pub backoff: Option<Micros>,
    /// The configurations of its consumers.
    pub configs: Configs,
}

impl ServiceSettings {
    /// These settings with `changes` applied. Changes that name the topics replace all settings.
    pub fn changed_by(&self, changes: &ServiceSettings) -> ServiceSettings {
        if changes.topics.is_some() {
            return changes.clone();
        }
        let kept = self.configs.iter().filter(|(name, _)| changes.configs.iter().all(|(other, _)| other != name));
        ServiceSettings {
            topics: self.topics.clone(),
            group: changes.group.clone().or_else(|| self.group.clone()),
            process: changes.process.or(self.process),
            fails: changes.fails.clone().or_else(|| self.fails.clone()),
            times: changes.times.or(self.times),
            on_error: changes.on_error.or(self.on_error),
            attempts: changes.attempts.or(self.attempts),
            backoff: changes.backoff.or(self.backoff),
            configs: kept.chain(&changes.configs).cloned().collect(),
        }
    }

    /// Each setting that is given, with its value.
    pub fn entries(&self) -> Vec<(&str, String)> {
        let count = |count: u32| if count == ALWAYS { "always".to_owned() } else { count.to_string() };
        let duration = |duration: Micros| DisplayDuration(duration).to_string();
        let options = [
            ("topics", self.topics.as_ref().map(|topics| joined(topics, ","))),
            ("group", self.group.as_deref().map(str::to_owned)),
            ("process", self.process.map(duration)),
            ("fails", self.fails.as_deref().map(str::to_owned)),
            ("times", self.times.map(count)),
            ("on-error", self.on_error.map(|handler| keyword_for(ERROR_HANDLERS, &handler).to_owned())),
            ("attempts", self.attempts.map(count)),
            ("backoff", self.backoff.map(duration)),
        ];
        let options = options.into_iter().filter_map(|(name, value)| Some((name, value?)));
        options.chain(self.configs.iter().map(|(name, value)| (&**name, value.to_string()))).collect()
    }
}

impl std::fmt::Display for ServiceSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.entries().iter().try_for_each(|(name, value)| write!(f, " {name}={}", QuoteIfNeeded(value)))
    }
}
