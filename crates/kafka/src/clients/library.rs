//! The client libraries that programs outside of the simulation use, and what their own logs say.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::rc::Rc;

/// A client library, as it names itself in ApiVersions (KIP-511).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Library {
    pub name: Rc<str>,
    pub version: Rc<str>,
}

impl Library {
    /// What its log calls a connection that broke before the answer came: no error code travels then. `None` if it has no name for that.
    pub fn broken_connection(&self) -> Option<&'static str> {
        match &*self.name {
            "apache-kafka-java" => Some("NETWORK_EXCEPTION"),
            // What is built on librdkafka says so in its version or its name.
            name if name == "librdkafka" || name.starts_with("confluent-kafka-") || self.version.contains("rdkafka") => Some("_TRANSPORT"),
            // `io.EOF`: franz-go calls itself `kgo`.
            "kgo" | "sarama" => Some("EOF"),
            "platformatic-kafka" => Some("PLT_KFK_NETWORK"),
            _ => None,
        }
    }
}

/// Such as `apache-kafka-java 4.4.0`.
impl fmt::Display for Library {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let between = if self.version.is_empty() { "" } else { " " };
        write!(f, "{}{between}{}", self.name, self.version)
    }
}
