//! Canonical text for facts and clusters, and fingerprints of that text. The command line prints both, and they are used to compare runs.

use crate::cluster::trace::TraceEntry;
use crate::cluster::{ClientNode, Cluster};
use crate::kafka::fact::{Fact, PartitionChoice, ShareChange, TransactionEndReason};
use crate::kafka::protocol::CallError;
use crate::kafka::record::{RecordId, TopicPartition};
use crate::language::print::{DisplayDuration, FaultText};
use crate::sim::{EPOCH, Micros, NodeId, SECOND};
use crate::world::{World, describe};
use std::collections::BTreeSet;
use std::fmt::{self, Write};
use std::rc::Rc;

/// Displays an instant as seconds since the start of the run: `12.000345`.
pub(crate) struct DisplayInstant(pub Micros);

impl fmt::Display for DisplayInstant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let since = (self.0 - EPOCH).max(0);
        write!(f, "{}.{:06}", since / SECOND, since % SECOND)
    }
}

/// Formats a trace entry as one line of text: the time, the node, the fact's name, and the fact's fields in a fixed order.
///
/// `3.004512 broker-1 HighWatermarkAdvanced orders-0 from=0 to=1`
pub fn format_entry(cluster: &Cluster, entry: &TraceEntry) -> String {
    let mut text = String::new();
    write_entry(cluster, entry, &mut text);
    text
}

/// Appends the output of [`format_entry`] to `text`.
pub(crate) fn write_entry(cluster: &Cluster, entry: &TraceEntry, text: &mut String) {
    let _ = write!(text, "{} {} ", DisplayInstant(entry.at), cluster.name(entry.node));
    write_fact(cluster, &entry.fact, text);
}

/// Formats a fact like [`format_entry`], but without the time and the node.
pub fn format_fact(cluster: &Cluster, fact: &Fact) -> String {
    let mut text = String::new();
    write_fact(cluster, fact, &mut text);
    text
}

/// Formats a record id as its producer and sequence number, such as `p1#17`.
pub(crate) fn format_record_id(cluster: &Cluster, record: &RecordId) -> String {
    format!("{}#{}", cluster.name(NodeId(record.producer)), record.number)
}

fn broken_reason_name(why: &CallError) -> &'static str {
    match why {
        CallError::Unreachable => "unreachable",
        CallError::Disconnected => "disconnected",
        CallError::TimedOut => "timedOut",
    }
}

fn partitions(partitions: &[TopicPartition]) -> String {
    partitions.iter().map(TopicPartition::to_string).collect::<Vec<_>>().join(",")
}

fn write_fact(cluster: &Cluster, fact: &Fact, f: &mut String) {
    // Writing into a String cannot fail.
    let _ = match fact {
        Fact::RecordSent { record: r, partition, key, choice, .. } => {
            let _ = write!(f, "RecordSent {partition} record={}", format_record_id(cluster, r));
            if let Some(key) = key {
                let _ = write!(f, " key={key}");
            }
            match choice {
                PartitionChoice::Explicit => write!(f, " choice=explicit"),
                PartitionChoice::Key { hash, partitions } => write!(f, " choice=key hash={hash} partitions={partitions}"),
                PartitionChoice::Sticky => write!(f, " choice=sticky"),
                PartitionChoice::RoundRobin => write!(f, " choice=roundRobin"),
            }
        }
        Fact::RecordAcknowledged { record: r, partition, offset, sent_at, .. } => {
            let offset = offset.map_or("?".to_string(), |o| o.to_string());
            write!(
                f,
                "RecordAcknowledged {partition} record={} offset={offset} sentAt={}",
                format_record_id(cluster, r),
                DisplayInstant(*sent_at)
            )
        }
        Fact::RecordFailed { record: r, partition, error, .. } => {
            let _ = f.write_str("RecordFailed");
            if let Some(partition) = partition {
                let _ = write!(f, " {partition}");
            }
            write!(f, " record={} error={error}", format_record_id(cluster, r))
        }
        Fact::BatchRetried { partition, records, error } => write!(f, "BatchRetried {partition} records={records} error={error}"),
        Fact::ProducerIdAssigned { producer_id, epoch } => write!(f, "ProducerIdAssigned producerId={producer_id} producerEpoch={epoch}"),
        Fact::TransactionBegun { id } => write!(f, "TransactionBegun id={id}"),
        Fact::OffsetsRequested { id, .. } => write!(f, "OffsetsRequested id={id}"),
        Fact::OffsetsConfirmed { id } => write!(f, "OffsetsConfirmed id={id}"),
        Fact::CommitRequested { id, .. } => write!(f, "CommitRequested id={id}"),
        Fact::CommitConfirmed { id } => write!(f, "CommitConfirmed id={id}"),
        Fact::TransactionsInitialized { id } => write!(f, "TransactionsInitialized id={id}"),
        Fact::EpochBumpedSilently { id } => write!(f, "EpochBumpedSilently id={id}"),
        Fact::ResetRequested { group, .. } => write!(f, "ResetRequested group={group}"),
        Fact::OffsetsLookedUp { group } => write!(f, "OffsetsLookedUp group={group}"),
        Fact::ReadsForGroup { group, .. } => write!(f, "ReadsForGroup group={group}"),
        Fact::Subscribed { group, topics } => write!(f, "Subscribed group={group} topics={}", topics.join(",")),
        Fact::ConsumerStarted { .. } => f.write_str("ConsumerStarted"),
        Fact::TransactionFailed { id, error, fatal } => write!(f, "TransactionFailed id={id} error={error} fatal={fatal}"),
        Fact::TransactionExtended { id, partitions: p, began } => {
            write!(f, "TransactionExtended id={id} partitions={} began={began}", partitions(p))
        }
        Fact::TransactionDecided { id, commit, by, .. } => {
            let by = match by {
                TransactionEndReason::Asked => "asked",
                TransactionEndReason::Fenced => "fenced",
                TransactionEndReason::TimedOut => "timedOut",
                TransactionEndReason::Loaded => "loaded",
            };
            write!(f, "TransactionDecided id={id} commit={commit} by={by}")
        }
        Fact::TransactionCompleted { id, commit } => write!(f, "TransactionCompleted id={id} commit={commit}"),
        Fact::MarkerAppended { partition, offset, leader_epoch, commit, .. } => {
            write!(f, "MarkerAppended {partition} offset={offset} leaderEpoch={leader_epoch} commit={commit}")
        }
        Fact::RecordsRead { partition, first_offset, last_offset, records, .. } => {
            write!(f, "RecordsRead {partition} firstOffset={first_offset} lastOffset={last_offset} records={records}")
        }
        Fact::OffsetsSkipped { partition, from, to, .. } => write!(f, "OffsetsSkipped {partition} from={from} to={to}"),
        Fact::PositionReset { partition, offset } => write!(f, "PositionReset {partition} offset={offset}"),
        Fact::ListedOffsetFetched { partition, offset } => write!(f, "ListedOffsetFetched {partition} offset={offset}"),
        Fact::FetchConnectionClosed { partition } => write!(f, "FetchConnectionClosed {partition}"),
        Fact::PartitionsRevoked { group, partitions: p } => write!(f, "PartitionsRevoked group={group} partitions={}", partitions(p)),
        Fact::PartitionsAssigned { group, generation, partitions: p } => {
            write!(f, "PartitionsAssigned group={group} generation={generation} partitions={}", partitions(p))
        }
        Fact::PollingStopped => f.write_str("PollingStopped"),
        Fact::PollingResumed => f.write_str("PollingResumed"),
        Fact::PollOverdue { group } => write!(f, "PollOverdue group={group}"),
        Fact::ConsumerFailed { error } => write!(f, "ConsumerFailed error={error}"),
        Fact::MemberJoined { group, member } => write!(f, "MemberJoined group={group} member={member}"),
        Fact::MemberLeft { group, member, expired, .. } => write!(f, "MemberLeft group={group} member={member} expired={expired}"),
        Fact::MemberAway { group, member } => write!(f, "MemberAway group={group} member={member}"),
        Fact::RebalanceOverdue { group, member } => write!(f, "RebalanceOverdue group={group} member={member}"),
        Fact::TargetAssigned { group, epoch, assignor } => write!(f, "TargetAssigned group={group} epoch={epoch} assignor={assignor}"),
        Fact::ProtocolChanged { group, protocol } => write!(f, "ProtocolChanged group={group} protocol={protocol}"),
        Fact::RebalanceStarted { group, generation } => write!(f, "RebalanceStarted group={group} generation={generation}"),
        Fact::GroupStable { group, generation, protocol, members } => {
            write!(f, "GroupStable group={group} generation={generation} protocol={protocol} members={members}")
        }
        Fact::GroupDeleted { group } => write!(f, "GroupDeleted group={group}"),
        Fact::OffsetsRemoved { group, partitions: p } => write!(f, "OffsetsRemoved group={group} partitions={}", partitions(p)),
        Fact::GroupEmpty { group } => write!(f, "GroupEmpty group={group}"),
        Fact::OffsetsCommitted { group, offsets, .. } => {
            let offsets: Vec<String> = offsets.iter().map(|(p, o)| format!("{p}@{o}")).collect();
            write!(f, "OffsetsCommitted group={group} offsets={}", offsets.join(","))
        }
        Fact::SharePositionLoaded { group, partition, offset, .. } => {
            write!(f, "SharePositionLoaded {partition} group={group} offset={offset}")
        }
        Fact::ShareRecordsDelivered { group, partition, .. } => write!(f, "ShareRecordsDelivered {partition} group={group}"),
        Fact::RecordsShared { group, partition, first_offset, last_offset, member, change } => {
            let _ = write!(f, "RecordsShared {partition} group={group} firstOffset={first_offset} lastOffset={last_offset}");
            if let Some(member) = member {
                let _ = write!(f, " member={member}");
            }
            match change {
                ShareChange::Acquired { deliveries } => write!(f, " change=acquired deliveries={deliveries}"),
                ShareChange::Accepted => write!(f, " change=accepted"),
                ShareChange::Released => write!(f, " change=released"),
                ShareChange::Renewed => write!(f, " change=renewed"),
                ShareChange::Rejected => write!(f, " change=rejected"),
                ShareChange::LockExpired => write!(f, " change=lockExpired"),
                ShareChange::MemberGone => write!(f, " change=memberGone"),
                ShareChange::Archived { deliveries } => write!(f, " change=archived deliveries={deliveries}"),
                ShareChange::DeadLettered => write!(f, " change=deadLettered"),
                ShareChange::DeadLetterFailed => write!(f, " change=deadLetterFailed"),
            }
        }
        Fact::BatchAssumedStored { partition, records, .. } => write!(f, "BatchAssumedStored {partition} records={records}"),
        Fact::BatchAcknowledged { partition, base_offset, last_offset, leader_epoch, acks, .. } => {
            write!(
                f,
                "BatchAcknowledged {partition} baseOffset={base_offset} lastOffset={last_offset} leaderEpoch={leader_epoch} acks={acks}"
            )
        }
        Fact::BatchSent { partition, records, .. } => write!(f, "BatchSent {partition} records={records}"),
        Fact::RequestFailed { request, partition, error } => {
            let _ = write!(f, "RequestFailed request={request}");
            if let Some(partition) = partition {
                let _ = write!(f, " {partition}");
            }
            error.map_or(Ok(()), |error| write!(f, " error={error}"))
        }
        Fact::Appended { partition, base_offset, last_offset, leader_epoch, client: Some(client), .. } => {
            let _ = write!(f, "Appended {partition} baseOffset={base_offset} lastOffset={last_offset} leaderEpoch={leader_epoch}");
            write!(f, " client={}", cluster.name(*client))
        }
        Fact::Appended { partition, base_offset, last_offset, leader_epoch, records, .. } => {
            let records: Vec<String> = records.iter().map(|r| format_record_id(cluster, r)).collect();
            let _ = write!(f, "Appended {partition} baseOffset={base_offset} lastOffset={last_offset} leaderEpoch={leader_epoch}");
            write!(f, " records={}", records.join(","))
        }
        Fact::DuplicateFound { partition, base_offset } => write!(f, "DuplicateFound {partition} baseOffset={base_offset}"),
        Fact::ProduceRefused { partition, error, .. } => write!(f, "ProduceRefused {partition} error={error}"),
        Fact::Replicated { partition, base_offset, last_offset } => {
            write!(f, "Replicated {partition} baseOffset={base_offset} lastOffset={last_offset}")
        }
        Fact::FetchIgnored { partition, base_offset, last_offset, from, leads } => {
            write!(f, "FetchIgnored {partition} baseOffset={base_offset} lastOffset={last_offset} from={from} leads={leads}")
        }
        Fact::HighWatermarkAdvanced { partition, from, to } => write!(f, "HighWatermarkAdvanced {partition} from={from} to={to}"),
        Fact::InternalRecordsCommitted { partition, to } => write!(f, "InternalRecordsCommitted {partition} to={to}"),
        Fact::HighWatermarkLearned { partition, from, to } => write!(f, "HighWatermarkLearned {partition} from={from} to={to}"),
        Fact::BecameLeader { partition, leader_epoch, start_offset, .. } => {
            write!(f, "BecameLeader {partition} leaderEpoch={leader_epoch} startOffset={start_offset}")
        }
        Fact::BecameFollower { partition, leader, leader_epoch } => {
            write!(f, "BecameFollower {partition} leader={leader} leaderEpoch={leader_epoch}")
        }
        Fact::Truncated { partition, from, to } => write!(f, "Truncated {partition} from={from} to={to}"),
        Fact::RecordsRemoved { partition, from, to, by } => write!(f, "RecordsRemoved {partition} from={from} to={to} by={by:?}"),
        Fact::LogCompacted { partition, removed } => write!(f, "LogCompacted {partition} records={}", removed.len()),
        Fact::LeaderReplicaDeleted { partition } => write!(f, "LeaderReplicaDeleted {partition}"),
        Fact::ReplicaFailed { partition } => write!(f, "ReplicaFailed {partition}"),
        Fact::IsrProposed { partition, from, to } => {
            write!(f, "IsrProposed {partition} from={} to={}", describe::format_sorted_ids(from), describe::format_sorted_ids(to))
        }
        Fact::BrokerRunning { broker } => write!(f, "BrokerRunning broker={broker}"),
        Fact::RegistrationTimedOut { broker } => write!(f, "RegistrationTimedOut broker={broker}"),
        Fact::QuorumElectionStarted { epoch } => write!(f, "QuorumElectionStarted epoch={epoch}"),
        Fact::ControllerActivated { epoch } => write!(f, "ControllerActivated epoch={epoch}"),
        Fact::ControllerRenounced { epoch } => write!(f, "ControllerRenounced epoch={epoch}"),
        Fact::MetadataLost { topics } => write!(f, "MetadataLost topics={}", topics.join(",")),
        Fact::MetadataDiverged => f.write_str("MetadataDiverged"),
        Fact::MetadataTruncated { from, to } => write!(f, "MetadataTruncated from={from} to={to}"),
        Fact::BrokerRegistered { broker, epoch } => write!(f, "BrokerRegistered broker={broker} brokerEpoch={epoch}"),
        Fact::RegistrationRefused { broker, error } => write!(f, "RegistrationRefused broker={broker} error={error}"),
        Fact::BrokerFenced { broker, silent } => write!(f, "BrokerFenced broker={broker} expired={}", silent.is_some()),
        Fact::DirectoriesOffline { broker, directories } => write!(f, "DirectoriesOffline broker={broker} directories={directories}"),
        Fact::BrokerUnfenced { broker } => write!(f, "BrokerUnfenced broker={broker}"),
        Fact::ShutdownStarted { broker } => write!(f, "ShutdownStarted broker={broker}"),
        Fact::SessionEnded { broker, silent } => write!(f, "SessionEnded broker={broker} expired={}", silent.is_some()),
        Fact::BrokerNodeExists { broker } => write!(f, "BrokerNodeExists broker={broker}"),
        Fact::ControllerElected { broker, epoch } => write!(f, "ControllerElected broker={broker} controllerEpoch={epoch}"),
        Fact::ControllerResigned { broker, epoch } => write!(f, "ControllerResigned broker={broker} controllerEpoch={epoch}"),
        Fact::BrokerUnregistered { broker } => write!(f, "BrokerUnregistered broker={broker}"),
        Fact::LeaderElected { partition, from, to, leader_epoch, unclean } => {
            write!(f, "LeaderElected {partition} from={from} to={to} leaderEpoch={leader_epoch} unclean={unclean}")
        }
        Fact::IsrChanged { partition, from, to } => {
            write!(f, "IsrChanged {partition} from={} to={}", describe::format_sorted_ids(from), describe::format_sorted_ids(to))
        }
        Fact::TopicCreated { topic, partitions, replication_factor, .. } => {
            write!(f, "TopicCreated topic={topic} partitions={partitions} replicationFactor={replication_factor}")
        }
        Fact::TopicDeleted { topic } => write!(f, "TopicDeleted topic={topic}"),
        Fact::PartitionsAdded { topic, from, to } => write!(f, "PartitionsAdded topic={topic} from={from} to={to}"),
        Fact::ConfigChanged { resource, name, value: Some(value) } => write!(f, "ConfigChanged resource={resource} {name}={value}"),
        Fact::ConfigChanged { resource, name, value: None } => write!(f, "ConfigChanged resource={resource} default={name}"),
        Fact::ConfigNotSimulated { name, value } => write!(f, "ConfigNotSimulated {name}={value}"),
        Fact::AdminRequestOutdated { resource } => write!(f, "AdminRequestOutdated resource={resource}"),
        Fact::AdminRefused { request, error, config } => {
            let _ = write!(f, "AdminRefused request={request} error={error}");
            config.as_ref().map_or(Ok(()), |config| write!(f, " config={}={}", config.name, config.found))
        }
        Fact::Started => f.write_str("Started"),
        Fact::Killed => f.write_str("Killed"),
        Fact::Stopped => f.write_str("Stopped"),
        Fact::StopRequested => f.write_str("StopRequested"),
        Fact::ProcessKilled => f.write_str("ProcessKilled"),
        Fact::SessionsExpired => f.write_str("SessionsExpired"),
        Fact::Connected => f.write_str("Connected"),
        Fact::Disconnected => f.write_str("Disconnected"),
        Fact::PowerLost => f.write_str("PowerLost"),
        Fact::DiskLost => f.write_str("DiskLost"),
        Fact::DataLost { partition, from, to } => write!(f, "DataLost {partition} from={from} to={to}"),
        Fact::DirectoryFailed { broker, directory, .. } => write!(f, "DirectoryFailed broker={broker} directory={directory}"),
        Fact::DiskSlowed { latency } => write!(f, "DiskSlowed latency={}", DisplayDuration(*latency)),
        Fact::LimitSet { resource, limit } => {
            write!(f, "LimitSet {resource:?}={}", limit.map_or("off".to_owned(), |bytes| bytes.to_string()))
        }
        Fact::HistoryAdded { partition, from, to, bytes } => write!(f, "HistoryAdded {partition} from={from} to={to} bytes={bytes}"),
        Fact::DirectoryOffline { directory, cause } => write!(f, "DirectoryOffline {directory} cause={cause:?}"),
        Fact::SegmentUnlinked { partition, base_offset } => write!(f, "SegmentUnlinked {partition}@{base_offset}"),
        Fact::ClientThrottled { client, api, time } => {
            write!(f, "ClientThrottled client={} {api:?} time={}", client.0, DisplayDuration(*time))
        }
        Fact::ListenerFailed { partition, offset, attempt, recovery } => {
            write!(f, "ListenerFailed {partition}@{offset} attempt={attempt} recovery={recovery:?}")
        }
        Fact::FaultInjected { api, client, fault } => {
            write!(f, "FaultInjected {} api={api} client={}", FaultText(*fault), cluster.name(*client))
        }
        Fact::Paused => f.write_str("Paused"),
        Fact::Resumed => f.write_str("Resumed"),
        Fact::LinkCut { from, to, both_ways, .. } => {
            write!(f, "LinkCut from={} to={} bothWays={both_ways}", cluster.name(*from), cluster.name(*to))
        }
        Fact::LinkSlowed { from, to, latency } => {
            write!(f, "LinkSlowed from={} to={} latency={}", cluster.name(*from), cluster.name(*to), DisplayDuration(*latency))
        }
        Fact::LinkHealed { from, to } => write!(f, "LinkHealed from={} to={}", cluster.name(*from), cluster.name(*to)),
        Fact::ConnectionLost { to, why } => write!(f, "ConnectionLost to={} why={}", cluster.name(*to), broken_reason_name(why)),
    };
}

/// The canonical text of a world: the output of [`format_state`], and the facts that have not been drained yet.
pub(crate) fn format_world(world: &World) -> String {
    let mut text = format!("step={} now={} stated={}\n{}", world.step, DisplayInstant(world.now), world.fact_count, format_state(world));
    for entry in &world.facts {
        write_entry(world, entry, &mut text);
        text.push('\n');
    }
    text
}

/// The canonical text of the brokers, partitions, logs, groups and links.
pub fn format_state(world: &World) -> String {
    let mut text = String::new();
    let mut put = |lines: Vec<String>| {
        for line in lines {
            text += &line;
            text.push('\n');
        }
    };
    put(describe::describe(world, &crate::language::command::DescribeTarget::Brokers));
    put(describe::describe(world, &crate::language::command::DescribeTarget::Quorum));
    if let Some(image) = world.metadata() {
        for (topic, image) in &image.topics {
            put(describe::describe(world, &crate::language::command::DescribeTarget::Topic(topic.clone())));
            for partition in 0..image.partitions.len() as i32 {
                // Do not decode the records of stock clients, because recordings omit most of them.
                put(describe::describe_log(world, &TopicPartition::new(topic, partition), false));
            }
        }
    }
    let groups: BTreeSet<&Rc<str>> = world.clients.values().filter_map(ClientNode::group).collect();
    for group in groups {
        put(describe::describe(world, &crate::language::command::DescribeTarget::Group(group.clone())));
    }
    for ((from, to), link) in world.network.changed_links() {
        let (latency, jitter) = (DisplayDuration(link.latency), DisplayDuration(link.jitter));
        let (part, of) = link.loss;
        put(vec![format!(
            "{} -> {} latency={latency} jitter={jitter} loss={part}/{of} cut={}",
            world.name(*from),
            world.name(*to),
            link.cut
        )]);
    }
    text
}

/// A hash of the output of `format_world`. Equal runs have the same fingerprint in every build, native or wasm.
pub fn fingerprint(world: &World) -> u64 {
    fnv1a(format_world(world).as_bytes())
}

/// The 64-bit FNV-1a hash.
pub fn fnv1a(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3))
}
