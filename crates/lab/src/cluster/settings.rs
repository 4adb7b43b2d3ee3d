//! Reads the settings of brokers, controllers and clients from Kafka's configuration.

use crate::kafka::broker::settings::BrokerSettings;
use crate::kafka::broker::share::ShareSettings;
use crate::kafka::broker::zk::ZkSettings;
use crate::kafka::clients::consumer::ConsumerConfig;
use crate::kafka::clients::producer::ProducerConfig;
use crate::kafka::clients::share_consumer::ShareConsumerConfig;
use crate::kafka::config::{Config, ConfigError, Configs, Scope};
use crate::kafka::controller::ControllerSettings;
use crate::kafka::controller::quorum::QuorumSettings;
use crate::kafka::group::assignor::ServerAssignor;
use crate::kafka::group::config::{ConsumerGroupConfig, GroupConfig};
use crate::kafka::group::share::ShareGroupConfig;
use crate::kafka::transaction::config::TransactionConfig;
use crate::language::command::{Command, NewCluster, Profile};
use crate::sim::{MILLISECOND, SortedMap};
use std::rc::Rc;

pub(super) fn producer_config(configs: &Configs) -> Result<ProducerConfig, ConfigError> {
    ProducerConfig::new(&Config::new(Scope::Producer, configs)?)
}

pub(super) fn consumer_config(group: Option<&Rc<str>>, configs: &Configs) -> Result<ConsumerConfig, ConfigError> {
    let given = match group {
        Some(group) => ("group.id".into(), group.clone()),
        None => ("enable.auto.commit".into(), "false".into()),
    };
    ConsumerConfig::new(&Config::new(Scope::Consumer, &[&configs[..], &[given]].concat())?)
}

pub(super) fn share_consumer_config(configs: &Configs) -> Result<ShareConsumerConfig, ConfigError> {
    ShareConsumerConfig::new(&Config::new(Scope::Consumer, configs)?)
}

impl Command {
    /// For a command that starts a client, returns the error in the client's configuration, if any. The error has more detail than the bare
    /// `ConfigException` that Kafka's clients throw.
    pub fn config_error(&self) -> Option<ConfigError> {
        match self {
            Command::Producer { configs, .. } => producer_config(configs).err(),
            Command::Consumer { group, configs, .. } => consumer_config(group.as_ref(), configs).err(),
            Command::Service { service, settings, .. } => consumer_config(Some(service), &settings.consumer_configs()).err(),
            Command::Share { configs, .. } => share_consumer_config(configs).err(),
            _ => None,
        }
    }
}

pub(super) fn broker_settings(config: &Config, cluster: &NewCluster) -> BrokerSettings {
    let session_timeout = config.micros("broker.session.timeout.ms");
    let heartbeat_interval = config.micros("broker.heartbeat.interval.ms");
    BrokerSettings {
        heartbeat_interval,
        heartbeat_timeout: if cluster.profile.has_short_heartbeat_timeout() { heartbeat_interval } else { session_timeout / 2 },
        initial_registration_timeout: config.micros("initial.broker.registration.timeout.ms"),
        session_timeout,
        request_timeout: config.micros("request.timeout.ms"),
        controller_socket_timeout: config.micros("controller.socket.timeout.ms"),
        quorum_request_timeout: config.micros("controller.quorum.request.timeout.ms"),
        controlled_shutdown_enable: config.bool("controlled.shutdown.enable"),
        replica_lag_time_max: config.micros("replica.lag.time.max.ms"),
        replica_fetch_wait_max: config.micros("replica.fetch.wait.max.ms"),
        replica_fetch_min_bytes: config.int("replica.fetch.min.bytes"),
        replica_fetch_max_bytes: config.int("replica.fetch.max.bytes"),
        replica_fetch_response_max_bytes: config.int("replica.fetch.response.max.bytes"),
        replica_fetch_backoff: config.micros("replica.fetch.backoff.ms"),
        replica_socket_timeout: config.micros("replica.socket.timeout.ms"),
        high_watermark_checkpoint_interval: config.micros("replica.high.watermark.checkpoint.interval.ms"),
        min_insync_replicas: config.int("min.insync.replicas"),
        selects_replicas_by_rack: config.text("replica.selector.class").ends_with("RackAwareReplicaSelector"),
        auto_create_topics_enable: config.bool("auto.create.topics.enable"),
        num_partitions: config.int("num.partitions"),
        default_replication_factor: config.int("default.replication.factor") as i16,
        offsets_topic_num_partitions: config.int("offsets.topic.num.partitions"),
        offsets_topic_replication_factor: config.int("offsets.topic.replication.factor") as i16,
        offsets_topic_segment_bytes: config.int("offsets.topic.segment.bytes"),
        log_dirs: log_dirs(config),
        log_dir_failure_timeout: config.micros("log.dir.failure.timeout.ms"),
        start_offset_checkpoint_interval: config.micros("log.flush.start.offset.checkpoint.interval.ms"),
        initial_task_delay: config.micros("log.initial.task.delay.ms"),
        flush_scheduler_interval: config.micros("log.flush.scheduler.interval.ms"),
        retention_check_interval: config.micros("log.retention.check.interval.ms"),
        cleaner_backoff: config.bool("log.cleaner.enable").then(|| config.micros("log.cleaner.backoff.ms")),
        server: Rc::new(config.clone()),
        topic_defaults: Rc::new(Config::for_topic(&SortedMap::new(), config)),
        truncation: cluster.truncate,
        min_isr_gates_high_watermark: cluster.profile.min_isr_gates_high_watermark(),
        groups: groups(config, cluster.profile),
        transactions: transactions(config, cluster),
        share: share(config),
        zk: cluster.profile.is_zookeeper().then(|| zk(config, cluster)),
    }
}

pub(super) fn controller_settings(config: &Config, cluster: &NewCluster) -> ControllerSettings {
    ControllerSettings {
        session_timeout: config.micros("broker.session.timeout.ms"),
        auto_leader_rebalance_enable: config.bool("auto.leader.rebalance.enable"),
        leader_imbalance_check_interval: config.long("leader.imbalance.check.interval.seconds") * crate::sim::SECOND,
        unclean_leader_election_interval: config.micros("unclean.leader.election.interval.ms"),
        unclean_leader_election_enable: config.bool("unclean.leader.election.enable"),
        has_automatic_unclean_elections: cluster.profile.has_automatic_unclean_elections(),
        min_insync_replicas: config.int("min.insync.replicas"),
        elr_enabled: cluster.elr.unwrap_or(cluster.profile.has_elr()) && !cluster.profile.is_zookeeper(),
        bump_leader_epoch_on_isr_shrink: cluster.profile.bumps_leader_epoch_on_isr_shrink(),
        is_4_1_or_older: cluster.profile != Profile::Kafka44,
        checks_sessions_at_once: cluster.profile.checks_sessions_at_once(),
        num_partitions: config.int("num.partitions"),
        default_replication_factor: config.int("default.replication.factor") as i16,
        quorum: QuorumSettings {
            election_timeout: config.micros("controller.quorum.election.timeout.ms"),
            fetch_timeout: config.micros("controller.quorum.fetch.timeout.ms"),
            election_backoff_max: config.micros("controller.quorum.election.backoff.max.ms"),
            request_timeout: config.micros("controller.quorum.request.timeout.ms"),
            retry_backoff: config.micros("controller.quorum.retry.backoff.ms"),
        },
        server: Rc::new(config.clone()),
    }
}

fn zk(config: &Config, cluster: &NewCluster) -> ZkSettings {
    let session_timeout = config.micros("zookeeper.session.timeout.ms");
    let given = config.get("zookeeper.connection.timeout.ms").and_then(|v| v.parse::<i64>().ok());
    ZkSettings {
        session_timeout,
        connection_timeout: given.map_or(session_timeout, |ms| ms * MILLISECOND),
        controlled_shutdown_max_retries: config.int("controlled.shutdown.max.retries"),
        controlled_shutdown_retry_backoff: config.micros("controlled.shutdown.retry.backoff.ms"),
        leader_imbalance_per_broker_percentage: config.int("leader.imbalance.per.broker.percentage"),
        controller: controller_settings(config, cluster),
    }
}

fn groups(config: &Config, profile: Profile) -> GroupConfig {
    GroupConfig {
        offsets_topic_num_partitions: config.int("offsets.topic.num.partitions"),
        initial_rebalance_delay_ms: config.long("group.initial.rebalance.delay.ms"),
        min_session_timeout_ms: config.int("group.min.session.timeout.ms"),
        max_session_timeout_ms: config.int("group.max.session.timeout.ms"),
        max_size: config.int("group.max.size"),
        consumer: profile.has_consumer_protocol().then(|| consumer_groups(config, profile)),
        offset_metadata_max_bytes: usize::try_from(config.int("offset.metadata.max.bytes")).unwrap_or(0),
        commit_timeout: config.micros("offsets.commit.timeout.ms"),
        offsets_retention_minutes: config.long("offsets.retention.minutes"),
        offsets_retention_check_interval_ms: config.long("offsets.retention.check.interval.ms"),
    }
}

fn transactions(config: &Config, cluster: &NewCluster) -> TransactionConfig {
    TransactionConfig {
        num_partitions: config.int("transaction.state.log.num.partitions"),
        replication_factor: config.int("transaction.state.log.replication.factor") as i16,
        min_isr: config.int("transaction.state.log.min.isr"),
        segment_bytes: config.int("transaction.state.log.segment.bytes"),
        max_timeout_ms: config.int("transaction.max.timeout.ms"),
        abort_interval: config.micros("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
        add_partitions_backoff: config.micros("add.partitions.to.txn.retry.backoff.ms"),
        add_partitions_backoff_max: config.micros("add.partitions.to.txn.retry.backoff.max.ms"),
        refuses_late_markers: cluster.profile.refuses_late_markers(),
    }
}

fn consumer_groups(config: &Config, profile: Profile) -> ConsumerGroupConfig {
    let policy = config.text("group.consumer.migration.policy").to_ascii_lowercase();
    let is_newest = profile == Profile::Kafka44;
    ConsumerGroupConfig {
        session_timeout_ms: config.int("group.consumer.session.timeout.ms"),
        heartbeat_interval_ms: config.int("group.consumer.heartbeat.interval.ms"),
        assignment_interval_ms: if is_newest { config.long("group.consumer.assignment.interval.ms") } else { 0 },
        has_assignment_epochs: is_newest,
        assignors: config.list("group.consumer.assignors").into_iter().filter_map(ServerAssignor::from_name).collect(),
        max_size: config.int("group.consumer.max.size"),
        can_upgrade: matches!(&*policy, "bidirectional" | "upgrade"),
        can_downgrade: matches!(&*policy, "bidirectional" | "downgrade"),
    }
}

fn share(config: &Config) -> ShareSettings {
    ShareSettings {
        group: ShareGroupConfig {
            session_timeout: config.micros("group.share.session.timeout.ms"),
            heartbeat_interval: config.micros("group.share.heartbeat.interval.ms"),
            assignment_interval: config.micros("group.share.assignment.interval.ms"),
            max_size: usize::try_from(config.int("group.share.max.size")).unwrap_or(0),
        },
        record_lock_duration: config.micros("group.share.record.lock.duration.ms"),
        delivery_count_limit: config.int("group.share.delivery.count.limit"),
        partition_max_record_locks: config.long("group.share.partition.max.record.locks"),
        state_topic_num_partitions: config.int("share.coordinator.state.topic.num.partitions"),
        state_topic_replication_factor: config.int("share.coordinator.state.topic.replication.factor") as i16,
        state_topic_min_isr: config.int("share.coordinator.state.topic.min.isr"),
        write_timeout: config.micros("share.coordinator.write.timeout.ms"),
        dead_letter_prefix: config.text("errors.deadletterqueue.topic.name.prefix").into(),
        creates_dead_letter_topics: config.bool("errors.deadletterqueue.auto.create.topics.enable"),
    }
}

/// The names of the log directories, from `log.dirs` or else `log.dir`.
fn log_dirs(config: &Config) -> Vec<Rc<str>> {
    let listed = config.get("log.dirs").unwrap_or_else(|| config.text("log.dir"));
    let mut names: Vec<Rc<str>> = Vec::new();
    for name in listed.split(',').map(str::trim).filter(|name| !name.is_empty()) {
        if !names.iter().any(|n| **n == *name) {
            names.push(name.into());
        }
    }
    if names.is_empty() {
        names.push("data".into());
    }
    names
}
