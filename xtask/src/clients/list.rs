//! The clients that `cargo xtask clients` tests, in the order of the tables in `docs/reference/clients.md`.

use super::languages::Language::{self, Go, Java, Node, Python};

pub(super) struct Client {
    /// The name on the command line, which is also the name of the client's topic during the faults.
    pub(super) name: &'static str,
    pub(super) language: Language,
    pub(super) program: &'static str,
    /// A framework has no steps for single features. It only runs through the faults.
    pub(super) is_framework: bool,
    /// Whether the program's producer is idempotent during the faults, so that a retry must not store a record twice.
    pub(super) is_idempotent: bool,
    /// Whether the client runs only with `--all`, or when it is named. Every change is tested with one client of each language.
    pub(super) is_weekly: bool,
}

const fn library(name: &'static str, language: Language, program: &'static str) -> Client {
    Client { name, language, program, is_framework: false, is_idempotent: true, is_weekly: false }
}

const fn java(name: &'static str, artifact: &'static str) -> Client {
    library(name, Java(artifact), "JavaClient")
}

const fn framework(name: &'static str, artifact: &'static str, program: &'static str) -> Client {
    Client { is_framework: true, ..library(name, Java(artifact), program) }
}

const fn weekly(client: Client) -> Client {
    Client { is_weekly: true, ..client }
}

pub(super) const NEWEST_JAVA_CLIENT: &str = "org.apache.kafka:kafka-clients:4.4.0";

pub(super) const CLIENTS: &[Client] = &[
    weekly(library("kafka-tools", Java("org.apache.kafka:kafka-tools:4.4.0"), "KafkaTools")),
    library("librdkafka", Python, "librdkafka.py"),
    weekly(Client { is_idempotent: false, ..library("platformatic", Node, "platformatic.js") }),
    weekly(library("kafka-python", Python, "kafka_python.py")),
    weekly(library("aiokafka", Python, "aio_kafka.py")),
    library("kafkajs", Node, "kafkajs.js"),
    library("franz-go", Go, "franz-go"),
    weekly(library("sarama", Go, "sarama")),
    weekly(Client { is_idempotent: false, ..library("kafka-go", Go, "kafka-go") }),
    java("java-4.4", NEWEST_JAVA_CLIENT),
    weekly(java("java-4.3", "org.apache.kafka:kafka-clients:4.3.2")),
    weekly(java("java-4.2", "org.apache.kafka:kafka-clients:4.2.2")),
    weekly(java("java-4.1", "org.apache.kafka:kafka-clients:4.1.2")),
    weekly(java("java-4.0", "org.apache.kafka:kafka-clients:4.0.2")),
    weekly(java("java-3.9", "org.apache.kafka:kafka-clients:3.9.2")),
    weekly(java("java-3.8", "org.apache.kafka:kafka-clients:3.8.1")),
    weekly(java("java-3.7", "org.apache.kafka:kafka-clients:3.7.2")),
    weekly(java("java-3.6", "org.apache.kafka:kafka-clients:3.6.2")),
    weekly(java("java-3.5", "org.apache.kafka:kafka-clients:3.5.2")),
    weekly(java("java-3.4", "org.apache.kafka:kafka-clients:3.4.1")),
    weekly(java("java-3.3", "org.apache.kafka:kafka-clients:3.3.2")),
    weekly(java("java-3.2", "org.apache.kafka:kafka-clients:3.2.3")),
    weekly(java("java-3.1", "org.apache.kafka:kafka-clients:3.1.2")),
    weekly(java("java-3.0", "org.apache.kafka:kafka-clients:3.0.2")),
    weekly(java("java-2.8", "org.apache.kafka:kafka-clients:2.8.2")),
    framework("streams", "org.apache.kafka:kafka-streams:4.4.0", "StreamsCounter"),
    weekly(framework("connect", "org.apache.kafka:connect-runtime:4.4.0", "ConnectWorkers")),
    weekly(framework("spring-boot", "org.springframework.boot:spring-boot-starter-kafka:4.2.1", "SpringBootApp")),
];
