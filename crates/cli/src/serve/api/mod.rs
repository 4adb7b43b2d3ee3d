//! Translates each client request into requests to the simulation, and translates the simulation's responses into a Kafka response.

mod cluster;
mod configs;
mod consumer_groups;
mod coordinator_records;
mod fetch;
mod groups;
mod metadata;
mod offsets;
mod produce;
mod quotas;
mod security;
mod share;
mod share_fetch;
mod topics;
mod transactions;

use super::context::RequestContext;
use super::plan::RequestPlan;
use kafka_wire::Request;

/// Dispatches a request to the handler of its API.
pub(super) fn plan_request(request: Request, at: &RequestContext) -> RequestPlan {
    match request {
        Request::ApiVersions(request) => metadata::api_versions(request),
        Request::Metadata(request) => metadata::metadata(request, at),
        Request::Produce(request) => produce::produce(request, at),
        Request::Fetch(request) => fetch::fetch(request, at),
        Request::ListOffsets(request) => fetch::list_offsets(request, at),
        Request::OffsetForLeaderEpoch(request) => fetch::offset_for_leader_epoch(request),
        Request::FindCoordinator(request) => groups::find_coordinator(request, at),
        Request::CreateTopics(request) => topics::create_topics(request, at),
        Request::DeleteTopics(request) => topics::delete_topics(request, at),
        Request::CreatePartitions(request) => topics::create_partitions(request),
        Request::DeleteRecords(request) => topics::delete_records(request),
        Request::DescribeTopicPartitions(request) => topics::describe_topic_partitions(request),
        Request::DescribeConfigs(request) => configs::describe_configs(request),
        Request::IncrementalAlterConfigs(request) => configs::incremental_alter_configs(request, at),
        Request::AlterConfigs(request) => configs::alter_configs(request, at),
        Request::ListConfigResources(request) => configs::list_config_resources(request),
        Request::DescribeClientQuotas(request) => quotas::describe_client_quotas(request),
        Request::AlterClientQuotas(request) => quotas::alter_client_quotas(request),
        Request::SaslHandshake(_) => security::sasl_handshake(),
        Request::SaslAuthenticate(_) => security::sasl_authenticate(),
        Request::DescribeAcls(request) => security::describe_acls(request),
        Request::CreateAcls(request) => security::create_acls(request),
        Request::DeleteAcls(request) => security::delete_acls(request),
        Request::DescribeUserScramCredentials(request) => security::describe_user_scram_credentials(request),
        Request::DescribeCluster(request) => cluster::describe_cluster(request),
        Request::DescribeQuorum(request) => cluster::describe_quorum(request),
        Request::DescribeLogDirs(request) => cluster::describe_log_dirs(request),
        Request::ElectLeaders(request) => cluster::elect_leaders(request, at),
        Request::AlterPartitionReassignments(request) => cluster::alter_partition_reassignments(request, at),
        Request::ListPartitionReassignments(request) => cluster::list_partition_reassignments(request),
        Request::UnregisterBroker(request) => cluster::unregister_broker(request),
        Request::JoinGroup(request) => groups::join_group(request, at),
        Request::SyncGroup(request) => groups::sync_group(request, at),
        Request::Heartbeat(request) => groups::heartbeat(request),
        Request::LeaveGroup(request) => groups::leave_group(request, at),
        Request::OffsetCommit(request) => offsets::offset_commit(request, at),
        Request::OffsetFetch(request) => offsets::offset_fetch(request, at),
        Request::OffsetDelete(request) => offsets::offset_delete(request, at),
        Request::DeleteGroups(request) => groups::delete_groups(request, at),
        Request::ListGroups(request) => groups::list_groups(request),
        Request::DescribeGroups(request) => groups::describe_groups(request),
        Request::ConsumerGroupHeartbeat(request) => consumer_groups::heartbeat(request, at),
        Request::ConsumerGroupDescribe(request) => consumer_groups::describe(request),
        Request::InitProducerId(request) => transactions::init_producer_id(request),
        Request::AddPartitionsToTxn(request) => transactions::add_partitions(request, at),
        Request::AddOffsetsToTxn(request) => transactions::add_offsets(request, at),
        Request::EndTxn(request) => transactions::end_txn(request, at),
        Request::TxnOffsetCommit(request) => offsets::txn_offset_commit(request, at),
        Request::WriteTxnMarkers(request) => transactions::write_markers(request),
        Request::DescribeTransactions(request) => transactions::describe_transactions(request),
        Request::ListTransactions(request) => transactions::list_transactions(request),
        Request::DescribeProducers(request) => transactions::describe_producers(request),
        Request::ShareGroupHeartbeat(request) => share::heartbeat(request, at),
        Request::ShareFetch(request) => share_fetch::fetch(request, at),
        Request::ShareAcknowledge(request) => share_fetch::acknowledge(request, at),
        Request::ShareGroupDescribe(request) => share::describe(request),
        Request::DescribeShareGroupOffsets(request) => share::describe_offsets(request, at),
        Request::AlterShareGroupOffsets(request) => share::alter_offsets(request, at),
        Request::DeleteShareGroupOffsets(request) => share::delete_offsets(request, at),
    }
}
