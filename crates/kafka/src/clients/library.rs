//! Identifies the client libraries of external programs, and the error names that appear in their logs.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::rc::Rc;

/// The name and version that a client library reports in ApiVersions (KIP-511).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Library {
    pub name: Rc<str>,
    pub version: Rc<str>,
}

impl Library {
    /// Returns the error name that this library logs for a broken connection, or `None` if the name is unknown. Kafka has no error code for
    /// a connection that breaks before the response arrives.
    pub fn disconnect_error_name(&self) -> Option<&'static str> {
        match &*self.name {
            "apache-kafka-java" => Some("NETWORK_EXCEPTION"),
            _ if self.is_librdkafka() => Some("_TRANSPORT"),
            // Both libraries log Go's `io.EOF`. The name `kgo` is reported by franz-go.
            "kgo" | "sarama" => Some("EOF"),
            "platformatic-kafka" => Some("PLT_KFK_NETWORK"),
            _ => None,
        }
    }

    /// Whether this library is known to give a record its timestamp as soon as the application hands the record over. The Java client and
    /// kafka-python first wait for missing metadata (`KafkaProducer.doSend`). Sarama and KafkaJS always find the leader first.
    pub fn sets_timestamp_at_once(&self, may_have_lacked_metadata: bool) -> bool {
        self.is_librdkafka() || (!may_have_lacked_metadata && matches!(&*self.name, "apache-kafka-java" | "kafka-python" | "kgo"))
    }

    /// Whether an idempotent producer of this library takes the ack of a batch also for its earlier batches that await a retry
    /// (`rd_kafka_dr_implicit_ack`). Returns `None` for an unknown name, because a program that embeds librdkafka can report its own.
    pub fn has_implicit_acks(&self) -> Option<bool> {
        match &*self.name {
            "apache-kafka-java" | "kafka-python" | "aiokafka" | "kgo" | "sarama" | "platformatic-kafka" => Some(false),
            _ => self.is_librdkafka().then_some(true),
        }
    }

    /// Whether this library is known to bump its epoch after an error in a transaction (KIP-360) without making the application abort.
    /// It can then report the commit of the aborted transaction as successful (`TransactionManager.bump_producer_id_and_epoch`).
    pub fn bumps_epoch_silently(&self) -> bool {
        &*self.name == "kafka-python"
    }

    /// Most clients built on librdkafka can be recognized by their name or version.
    fn is_librdkafka(&self) -> bool {
        &*self.name == "librdkafka" || self.name.starts_with("confluent-kafka-") || self.version.contains("rdkafka")
    }
}

/// Formats the library as in `apache-kafka-java 4.4.0`.
impl fmt::Display for Library {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let between = if self.version.is_empty() { "" } else { " " };
        write!(f, "{}{between}{}", self.name, self.version)
    }
}
