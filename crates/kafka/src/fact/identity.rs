//! Compares facts across runs by ignoring fields that depend on earlier events, such as offsets and epochs.

use super::Fact;
use crate::protocol::Isolation;
use std::rc::Rc;

impl Fact {
    /// Returns a copy of this fact with all offsets, epochs, generations, record counts and times set to zero. Facts from two runs describe
    /// the same event if these copies are equal.
    pub fn identity(&self) -> Fact {
        let mut fact = self.clone();
        // Every field is listed, so that a new one does not compile until it is classified here.
        match &mut fact {
            Fact::HistoryAdded { partition: _, from, to, bytes: _ } => (*from, *to) = (0, 0),
            Fact::ClientThrottled { client: _, api: _, time } => *time = 0,
            Fact::ListenerFailed { partition: _, offset, attempt: _, recovery: _ } => *offset = 0,
            Fact::RecordSent { record, partition: _, key: _, choice: _, sent_at } => (record.number, *sent_at) = (0, 0),
            Fact::RecordAcknowledged { record, partition: _, offset, leader_epoch, sent_at } => {
                (record.number, *leader_epoch) = (0, 0);
                *offset = offset.map(|_| 0);
                *sent_at = 0;
            }
            Fact::BatchSent {
                partition: _,
                records,
                acks,
                connection,
                producer_id,
                max_timestamp_ms,
                age,
                may_be_older,
                transaction: _,
                digests,
            } => {
                (*age, *may_be_older) = (0, false);
                (*records, *acks, *connection, *producer_id, *max_timestamp_ms, *digests) = (0, 0, 0, 0, 0, None)
            }
            Fact::BatchAcknowledged { partition: _, base_offset, last_offset, leader_epoch, acks, transaction: _, digests, source: _ } => {
                (*base_offset, *last_offset, *leader_epoch, *acks, *digests) = (0, 0, 0, 0, None)
            }
            Fact::BatchAssumedStored { partition: _, records, next_offset, is_transactional: _, is_certain: _, digests } => {
                (*records, *next_offset, *digests) = (0, 0, None)
            }
            Fact::RecordFailed { record, partition: _, error: _, sent_at } => {
                record.number = 0;
                *sent_at = 0;
            }
            Fact::BatchRetried { partition: _, records, error: _ } => *records = 0,
            Fact::ProducerIdAssigned { producer_id, epoch } => (*producer_id, *epoch) = (0, 0),
            Fact::RecordsRead { partition: _, topic_id, first_offset, last_offset, records, ranges, isolation, connection } => {
                (*topic_id, *connection) = (None, None);
                (*first_offset, *last_offset, *records, *ranges, *isolation) = (0, 0, 0, Rc::default(), Isolation::HighWatermark)
            }
            Fact::OffsetsSkipped { partition: _, from, to, isolation } => (*from, *to, *isolation) = (0, 0, Isolation::HighWatermark),
            Fact::PositionReset { partition: _, offset } => *offset = 0,
            Fact::PartitionsAssigned { group: _, generation, partitions: _ } => *generation = 0,
            Fact::TargetAssigned { group: _, epoch, assignor: _ } => *epoch = 0,
            Fact::RebalanceStarted { group: _, generation } => *generation = 0,
            Fact::GroupStable { group: _, generation, protocol: _, members: _ } => *generation = 0,
            Fact::SharePositionLoaded { group: _, partition: _, offset, is_reset: _ } => *offset = 0,
            Fact::ShareRecordsDelivered { group: _, partition: _, ranges, end, isolation } => {
                (*ranges, *end, *isolation) = (Rc::default(), 0, Isolation::HighWatermark)
            }
            Fact::RecordsShared { group: _, partition: _, first_offset, last_offset, member: _, change: _ } => {
                (*first_offset, *last_offset) = (0, 0)
            }
            Fact::Appended {
                partition: _,
                base_offset,
                last_offset,
                leader_epoch,
                records,
                client: _,
                transactional_producer_id,
                digests,
            } => {
                (*base_offset, *last_offset, *leader_epoch, *records) = (0, 0, 0, Rc::default());
                (*transactional_producer_id, *digests) = (0, None)
            }
            Fact::MarkerAppended { partition: _, offset, leader_epoch, commit: _, producer_id } => {
                (*offset, *leader_epoch, *producer_id) = (0, 0, 0)
            }
            Fact::OffsetsCommitted { group: _, offsets: _, producer_id } => *producer_id = None,
            Fact::DuplicateFound { partition: _, base_offset } => *base_offset = 0,
            Fact::Replicated { partition: _, base_offset, last_offset } => (*base_offset, *last_offset) = (0, 0),
            Fact::FetchIgnored { partition: _, base_offset, last_offset, from, leads: _ } => {
                (*base_offset, *last_offset, *from) = (0, 0, 0)
            }
            Fact::HighWatermarkAdvanced { partition: _, from, to } => (*from, *to) = (0, 0),
            Fact::InternalRecordsCommitted { partition: _, to } => *to = 0,
            Fact::HighWatermarkLearned { partition: _, from, to } => (*from, *to) = (0, 0),
            Fact::BecameLeader { partition: _, topic_id, leader_epoch, start_offset, history } => {
                *history = Rc::default();
                (topic_id.0, *leader_epoch, *start_offset) = (0, 0, 0)
            }
            Fact::BecameFollower { partition: _, leader: _, leader_epoch } => *leader_epoch = 0,
            Fact::RecordsRemoved { partition: _, from, to, by: _ } => (*from, *to) = (0, 0),
            Fact::LogCompacted { partition: _, removed } => *removed = Rc::default(),
            Fact::Truncated { partition: _, from, to } => (*from, *to) = (0, 0),
            Fact::QuorumElectionStarted { epoch } => *epoch = 0,
            Fact::ControllerActivated { epoch } => *epoch = 0,
            Fact::ControllerRenounced { epoch } => *epoch = 0,
            Fact::BrokerRegistered { broker: _, epoch } => *epoch = 0,
            Fact::BrokerFenced { broker: _, silent } => *silent = silent.map(|_| 0),
            Fact::SessionEnded { broker: _, silent } => *silent = silent.map(|_| 0),
            Fact::ControllerElected { broker: _, epoch } => *epoch = 0,
            Fact::ControllerResigned { broker: _, epoch } => *epoch = 0,
            Fact::LeaderElected { partition: _, from: _, to: _, leader_epoch, unclean: _ } => *leader_epoch = 0,
            Fact::TopicCreated { topic: _, id, partitions: _, replication_factor: _ } => id.0 = 0,
            Fact::DirectoryFailed { broker: _, directory: _, partitions } => partitions.clear(),
            Fact::OffsetsRequested { id: _, max_block } | Fact::CommitRequested { id: _, max_block } => *max_block = None,
            Fact::DataLost { partition: _, from, to } => (*from, *to) = (0, 0),
            Fact::RequestFailed { request: _, partition: _, error: _ }
            | Fact::TransactionBegun { id: _ }
            | Fact::OffsetsConfirmed { id: _ }
            | Fact::CommitConfirmed { id: _ }
            | Fact::TransactionsInitialized { id: _ }
            | Fact::EpochBumpedSilently { id: _ }
            | Fact::ConsumerStarted { group: _, assigned: _, resets_to_latest: _ }
            | Fact::Subscribed { group: _, topics: _ }
            | Fact::OffsetsLookedUp { group: _ }
            | Fact::ReadsForGroup { group: _, partitions: _ }
            | Fact::ResetRequested { group: _, offsets: _ }
            | Fact::TransactionFailed { id: _, error: _, fatal: _ }
            | Fact::PartitionsRevoked { group: _, partitions: _ }
            | Fact::PollingStopped
            | Fact::PollingResumed
            | Fact::PollOverdue { group: _ }
            | Fact::ConsumerFailed { error: _ }
            | Fact::MemberJoined { group: _, member: _ }
            | Fact::MemberLeft { group: _, member: _, expired: _, stays_at_close: _ }
            | Fact::MemberAway { group: _, member: _ }
            | Fact::RebalanceOverdue { group: _, member: _ }
            | Fact::ProtocolChanged { group: _, protocol: _ }
            | Fact::GroupEmpty { group: _ }
            | Fact::GroupDeleted { group: _ }
            | Fact::OffsetsRemoved { group: _, partitions: _ }
            | Fact::TransactionExtended { id: _, partitions: _, began: _ }
            | Fact::TransactionDecided { id: _, producer_id: _, commit: _, by: _ }
            | Fact::TransactionCompleted { id: _, commit: _ }
            | Fact::ProduceRefused { partition: _, error: _, is_unverified: _ }
            | Fact::ReplicaFailed { partition: _ }
            | Fact::LeaderReplicaDeleted { partition: _ }
            | Fact::IsrProposed { partition: _, from: _, to: _ }
            | Fact::BrokerRunning { broker: _ }
            | Fact::RegistrationTimedOut { broker: _ }
            | Fact::MetadataTruncated { from: _, to: _ }
            | Fact::MetadataLost { topics: _ }
            | Fact::MetadataDiverged
            | Fact::RegistrationRefused { broker: _, error: _ }
            | Fact::DirectoriesOffline { broker: _, directories: _ }
            | Fact::BrokerUnfenced { broker: _ }
            | Fact::ShutdownStarted { broker: _ }
            | Fact::BrokerNodeExists { broker: _ }
            | Fact::BrokerUnregistered { broker: _ }
            | Fact::IsrChanged { partition: _, from: _, to: _ }
            | Fact::TopicDeleted { topic: _ }
            | Fact::PartitionsAdded { topic: _, from: _, to: _ }
            | Fact::ConfigChanged { resource: _, name: _, value: _ }
            | Fact::ConfigNotSimulated { name: _, value: _ }
            | Fact::AdminRequestOutdated { resource: _ }
            | Fact::AdminRefused { request: _, error: _, config: _ }
            | Fact::Started
            | Fact::Killed
            | Fact::Stopped
            | Fact::Connected
            | Fact::StopRequested
            | Fact::ProcessKilled
            | Fact::SessionsExpired
            | Fact::Disconnected
            | Fact::FetchConnectionClosed { partition: _ }
            | Fact::ListedOffsetFetched { partition: _, offset: _ }
            | Fact::PowerLost
            | Fact::DiskLost
            | Fact::DiskSlowed { latency: _ }
            | Fact::LimitSet { resource: _, limit: _ }
            | Fact::DirectoryOffline { directory: _, cause: _ }
            | Fact::SegmentUnlinked { partition: _, base_offset: _ }
            | Fact::Paused
            | Fact::Resumed
            | Fact::LinkCut { from: _, to: _, both_ways: _, isolates: _ }
            | Fact::LinkSlowed { from: _, to: _, latency: _ }
            | Fact::LinkHealed { from: _, to: _ }
            | Fact::ConnectionLost { to: _, why: _ }
            | Fact::FaultInjected { api: _, client: _, fault: _ } => {}
        }
        fact
    }
}
