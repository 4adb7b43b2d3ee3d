//! Reads and overrides the settings of a command, to simulate alternatives to a run.

use super::{Author, CLUSTER_OPTIONS, ParseError, Word, words};
use crate::kafka::config::{HIDDEN_VALUE, Scope, is_password, lookup};
use crate::language::command::{Command, NewCluster};

impl Command {
    /// Returns a copy of the command with a setting such as `acks=all` added or replaced. Returns `None` if the setting does not apply to
    /// this command. The argument `of` optionally restricts the setting to one client or topic.
    pub(crate) fn with_setting(&self, of: Option<&str>, setting: &str) -> Option<Result<Command, ParseError>> {
        if let Command::After { command, .. } | Command::On { command, .. } = self
            && let Some(changed) = command.with_setting(of, setting)
        {
            return Some(changed.map(|changed| self.deferring(changed)));
        }
        let (name, _) = setting.split_once('=')?;
        let line = self.settings_line()?;
        let (words, _) = words(&line, Author::Printer).ok()?;
        let is_it = |word: &&Word| word.name.as_deref() == Some(name);
        let is_meant = of.is_none_or(|of| words.get(1).is_some_and(|word| word.name.is_none() && word.text == of));
        if !is_meant || !(words.iter().any(|word| is_it(&word)) || self.supports_setting(name)) {
            return None;
        }
        let others = words.iter().filter(|word| !is_it(word)).map(|word| word.raw.as_str());
        Some(Command::parse(&others.chain([setting]).collect::<Vec<_>>().join(" ")))
    }

    /// A copy of an `after` or `on` line that defers another command.
    pub(crate) fn deferring(&self, other: Command) -> Command {
        let mut line = self.clone();
        if let Command::After { command, .. } | Command::On { command, .. } = &mut line {
            *command = other.into();
        }
        line
    }

    /// A copy in which no setting has a password. The simulation uses none.
    pub fn without_passwords(&self) -> Command {
        let mut copy = self.clone();
        match &mut copy {
            Command::After { command, .. } | Command::On { command, .. } => *command = command.without_passwords().into(),
            Command::Cluster(NewCluster { configs, .. })
            | Command::Config { configs, .. }
            | Command::Start { configs, .. }
            | Command::Producer { configs, .. }
            | Command::Consumer { configs, .. }
            | Command::Share { configs, .. } => {
                configs.iter_mut().filter(|(name, _)| is_password(name)).for_each(|(_, value)| *value = HIDDEN_VALUE.into());
            }
            Command::Service { settings, .. } => {
                let configs = std::rc::Rc::make_mut(settings).configs.iter_mut();
                configs.filter(|(name, _)| is_password(name)).for_each(|(_, value)| *value = HIDDEN_VALUE.into());
            }
            _ => {}
        }
        copy
    }

    /// Whether this setting applies to topics, and to no client.
    pub(crate) fn is_topic_setting(name: &str) -> bool {
        lookup(Scope::Topic, name).is_some() && [Scope::Producer, Scope::Consumer].into_iter().all(|scope| lookup(scope, name).is_none())
    }

    /// The value that the command sets for an option or configuration.
    pub(crate) fn setting(&self, name: &str) -> Option<String> {
        let (words, _) = words(&self.settings_line()?, Author::Printer).ok()?;
        words.into_iter().find(|word| word.name.as_deref() == Some(name)).map(|word| word.text)
    }

    /// The command as text, or `None` for `outside` and `world` commands, which are long and have no settings.
    fn settings_line(&self) -> Option<String> {
        (!matches!(self, Command::Outside(_) | Command::World(_))).then(|| self.to_string())
    }

    /// Whether this setting applies to the client, topic or broker that the command creates. If the name exists in several scopes, clients
    /// take precedence over topics, and topics over brokers.
    fn supports_setting(&self, name: &str) -> bool {
        let is_known = |scope| lookup(scope, name).is_some();
        let is_of_clients = is_known(Scope::Producer) || is_known(Scope::Consumer);
        match self {
            Command::Producer { .. } => is_known(Scope::Producer),
            Command::Consumer { .. } | Command::Share { .. } => is_known(Scope::Consumer),
            Command::Service { settings, .. } => {
                settings.topics.is_some() && (is_known(Scope::Consumer) || ["on-error", "attempts", "backoff", "instances"].contains(&name))
            }
            Command::Topic { .. } => Command::is_topic_setting(name),
            Command::Cluster(_) => {
                CLUSTER_OPTIONS.contains(&name) || (is_known(Scope::Broker) && !is_known(Scope::Topic) && !is_of_clients)
            }
            _ => false,
        }
    }
}
