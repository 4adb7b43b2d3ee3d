//! Handlers for consumer groups: coordinator lookup, membership under both group protocols, and committed offsets.

use crate::serve::plan::{RequestContext, RequestPlan, group_by_topic, nullable_string, topic_uuid};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::group::Group;
use kafka_playground::kafka::protocol::group::{
    ConsumerGroupHeartbeat, GroupRequest, GroupResponse, JoinGroup, LeavingMember, OffsetAndMetadata,
};
use kafka_playground::kafka::protocol::transaction::{TransactionRequest, TransactionResponse};
use kafka_playground::kafka::protocol::{ReadOnlyApi, Request, Response};
use kafka_playground::kafka::record::coordinator::{CommittedOffset, MemberMetadata};
use kafka_playground::kafka::record::{Topic, TopicPartition};
use kafka_wire::delete_groups_response::DeletableGroupResult;
use kafka_wire::find_coordinator_response::Coordinator;
use kafka_wire::join_group_response::JoinGroupResponseMember;
use kafka_wire::leave_group_request::MemberIdentity;
use kafka_wire::leave_group_response::MemberResponse;
use kafka_wire::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use kafka_wire::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use kafka_wire::offset_fetch_request::OffsetFetchRequestGroup;
use kafka_wire::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use kafka_wire::{self as wire, ByteString, consumer_group_heartbeat_response as heartbeat};
use regex::Regex;
use std::rc::Rc;

const TRANSACTION_KEY_TYPE: i8 = 1;

/// Creates a plan that sends a request to the group coordinator. `answer` converts the coordinator's response into the client's response.
pub(super) fn coordinator_plan<A: Into<wire::Response>>(
    request: GroupRequest,
    answer: impl FnOnce(GroupResponse, &RequestContext) -> A + 'static,
) -> RequestPlan {
    RequestPlan::single(Request::Group(request), |response, at| answer(into_group_response(response), at))
}

fn into_group_response(response: Response) -> GroupResponse {
    match response {
        Response::Group(response) => *response,
        Response::Error(error) => GroupResponse::Heartbeat { error },
        _ => GroupResponse::Heartbeat { error: ErrorCode::UnknownServerError },
    }
}

/// Returns the top-level error code of a group response.
fn error_of(response: &GroupResponse) -> ErrorCode {
    match response {
        GroupResponse::FindCoordinator { error, .. }
        | GroupResponse::JoinGroup { error, .. }
        | GroupResponse::SyncGroup { error, .. }
        | GroupResponse::Heartbeat { error }
        | GroupResponse::ConsumerGroupHeartbeat { error, .. }
        | GroupResponse::LeaveGroup { error, .. }
        | GroupResponse::OffsetFetch { error, .. }
        | GroupResponse::OffsetDelete { error, .. }
        | GroupResponse::DeleteGroup { error } => *error,
        GroupResponse::OffsetCommit(_) => ErrorCode::None,
    }
}

/// Handles FindCoordinator. Before version 4, a request has a single key, and both the key and its result are top-level fields (KIP-699).
pub(super) fn find_coordinator(request: wire::FindCoordinatorRequest, at: &RequestContext) -> RequestPlan {
    let keys = if at.version < 4 { vec![request.key] } else { request.coordinator_keys };
    let ask = |key: ByteString| {
        let name = (*key).into();
        let request = if request.key_type == TRANSACTION_KEY_TYPE {
            Request::Transaction(TransactionRequest::FindCoordinator { id: name })
        } else {
            Request::Group(GroupRequest::FindCoordinator { group: name })
        };
        (key, request)
    };
    RequestPlan::multiple(keys.into_iter().map(ask).collect(), |responses, at| {
        let coordinators = responses.into_iter().map(|(key, response)| {
            let (error, broker) = match response {
                Response::Transaction(TransactionResponse::FindCoordinator { error, broker }) => (error, broker),
                response => match into_group_response(response) {
                    GroupResponse::FindCoordinator { error, broker } => (error, broker),
                    other => (error_of(&other), -1),
                },
            };
            let (host, port) = at.endpoint(broker);
            Coordinator { key, node_id: broker, host, port, error_code: error.code(), ..Default::default() }
        });
        let coordinators: Vec<Coordinator> = coordinators.collect();
        let Coordinator { node_id, host, port, error_code, .. } = coordinators.first().cloned().unwrap_or_default();
        wire::FindCoordinatorResponse { node_id, host, port, error_code, coordinators, ..Default::default() }
    })
}

// ---- the classic protocol

pub(super) fn join_group(request: wire::JoinGroupRequest, at: &RequestContext) -> RequestPlan {
    let join = JoinGroup {
        group: (*request.group_id).into(),
        member_id: (*request.member_id).into(),
        instance_id: nullable_string(&request.group_instance_id),
        client_id: at.client_id.into(),
        session_timeout_ms: request.session_timeout_ms,
        rebalance_timeout_ms: request.rebalance_timeout_ms,
        protocol_type: (*request.protocol_type).into(),
        protocols: request.protocols.into_iter().map(|protocol| ((*protocol.name).into(), protocol.metadata)).collect(),
        version: at.version,
    };
    coordinator_plan(GroupRequest::JoinGroup(join), |response, _| {
        let GroupResponse::JoinGroup { error, generation, protocol, leader, member_id, skip_assignment, members } = response else {
            return wire::JoinGroupResponse { error_code: error_of(&response).code(), generation_id: -1, ..Default::default() };
        };
        let members = members.into_iter().map(|member| JoinGroupResponseMember {
            member_id: (&*member.member_id).into(),
            group_instance_id: member.instance_id.as_deref().map(Into::into),
            metadata: member.subscription,
        });
        wire::JoinGroupResponse {
            error_code: error.code(),
            generation_id: generation,
            protocol_type: Some(request.protocol_type).filter(|_| error.is_none()),
            // The protocol name is nullable only from version 7 on.
            protocol_name: Some(protocol.as_deref().unwrap_or_default().into()),
            leader: (&*leader).into(),
            skip_assignment,
            member_id: (&*member_id).into(),
            members: members.collect(),
            ..Default::default()
        }
    })
}

pub(super) fn sync_group(request: wire::SyncGroupRequest) -> RequestPlan {
    let sync = GroupRequest::SyncGroup {
        group: (*request.group_id).into(),
        generation: request.generation_id,
        member_id: (*request.member_id).into(),
        instance_id: nullable_string(&request.group_instance_id),
        protocol_type: nullable_string(&request.protocol_type),
        protocol: nullable_string(&request.protocol_name),
        assignments: request.assignments.into_iter().map(|assigned| ((*assigned.member_id).into(), assigned.assignment)).collect(),
    };
    // The coordinator validates the protocol type and name, so a successful response can echo them.
    let (protocol_type, protocol_name) = (request.protocol_type, request.protocol_name);
    coordinator_plan(sync, |response, _| match response {
        GroupResponse::SyncGroup { error: ErrorCode::None, assignment } => {
            wire::SyncGroupResponse { protocol_type, protocol_name, assignment, ..Default::default() }
        }
        response => wire::SyncGroupResponse { error_code: error_of(&response).code(), ..Default::default() },
    })
}

pub(super) fn heartbeat(request: wire::HeartbeatRequest) -> RequestPlan {
    let heartbeat = GroupRequest::Heartbeat {
        group: (*request.group_id).into(),
        generation: request.generation_id,
        member_id: (*request.member_id).into(),
        instance_id: nullable_string(&request.group_instance_id),
    };
    coordinator_plan(heartbeat, |response, _| wire::HeartbeatResponse { error_code: error_of(&response).code(), ..Default::default() })
}

/// Handles LeaveGroup. Before version 3, a request has only one member.
pub(super) fn leave_group(request: wire::LeaveGroupRequest, at: &RequestContext) -> RequestPlan {
    let is_single = at.version < 3;
    let members = match is_single {
        true => vec![MemberIdentity { member_id: request.member_id, ..Default::default() }],
        false => request.members,
    };
    let leaving = |member: &MemberIdentity| LeavingMember {
        member_id: (*member.member_id).into(),
        instance_id: nullable_string(&member.group_instance_id),
    };
    let leave = GroupRequest::LeaveGroup { group: (*request.group_id).into(), members: members.iter().map(leaving).collect() };
    coordinator_plan(leave, move |response, _| {
        let GroupResponse::LeaveGroup { error, members } = response else {
            return wire::LeaveGroupResponse { error_code: error_of(&response).code(), ..Default::default() };
        };
        let first = members.first().map_or(ErrorCode::None, |(_, error)| *error);
        let error = if is_single && error.is_none() { first } else { error };
        let members = members.into_iter().map(|(member, error)| MemberResponse {
            member_id: (&*member.member_id).into(),
            group_instance_id: member.instance_id.as_deref().map(Into::into),
            error_code: error.code(),
        });
        wire::LeaveGroupResponse { error_code: error.code(), members: members.collect(), ..Default::default() }
    })
}

// ---- the consumer protocol

/// Compiles a regular expression that must match the entire name.
pub(super) fn anchored_regex(regex: &str) -> Result<Regex, regex::Error> {
    Regex::new(&format!("^(?:{regex})$"))
}

/// Returns the topics that match a member's subscribed names or regular expression. Returns `None` if this heartbeat leaves the
/// subscription unchanged. The expression is resolved on every heartbeat; Kafka resolves it periodically
/// (`group.consumer.regex.refresh.interval.ms`).
fn subscribed_topics(
    at: &RequestContext,
    group: &str,
    member: &str,
    names: Option<Vec<Topic>>,
    regex: Option<&str>,
) -> Result<Option<Vec<Topic>>, regex::Error> {
    let group = at.broker().and_then(|broker| broker.groups.group(group)?.as_consumer_group());
    let known = group.and_then(|group| group.members().get(member)).map(|member| member.metadata());
    let former = known.and_then(|known| known.regex.as_deref());
    if names.is_none() && regex.is_none() && former.is_none() {
        return Ok(None);
    }
    let compile = |regex: Option<&str>| regex.filter(|regex| !regex.is_empty()).map(anchored_regex).transpose();
    let (present, former) = (compile(regex.or(former))?, compile(former)?);
    let matches = |regex: &Option<Regex>, topic: &Topic| regex.as_ref().is_some_and(|regex| regex.is_match(topic));
    let by_name = |known: &MemberMetadata| known.topics.iter().filter(|topic| !matches(&former, topic)).cloned().collect();
    let mut topics: Vec<Topic> = names.or(known.map(by_name)).unwrap_or_default();
    topics.extend(at.image().topics.keys().filter(|topic| matches(&present, topic)).cloned());
    topics.sort();
    topics.dedup();
    Ok(Some(topics))
}

pub(super) fn consumer_group_heartbeat(request: wire::ConsumerGroupHeartbeatRequest, at: &RequestContext) -> RequestPlan {
    // From version 1 on, members generate their own ids. Older members get an id here.
    let member_id: Rc<str> = match request.member_id.is_empty() {
        true => format!("{}-{}", at.client_id, at.world.now).into(),
        false => (*request.member_id).into(),
    };
    let owned = request.topic_partitions.map(|topics| {
        let named = topics.iter().filter_map(|topic| Some((at.topic("", topic.topic_id)?, &topic.partitions)));
        named.flat_map(|(topic, partitions)| partitions.iter().map(move |p| TopicPartition::new(&topic, *p))).collect()
    });
    let names = request.subscribed_topic_names.map(|names| names.iter().map(|name| (**name).into()).collect());
    let topics = match subscribed_topics(at, &request.group_id, &member_id, names, request.subscribed_topic_regex.as_deref()) {
        Ok(topics) => topics,
        Err(error) => {
            return RequestPlan::from_state(ReadOnlyApi::Other, move |_| wire::ConsumerGroupHeartbeatResponse {
                error_code: ErrorCode::InvalidRegularExpression.code(),
                error_message: Some(error.to_string().into()),
                ..Default::default()
            });
        }
    };
    let heartbeat = ConsumerGroupHeartbeat {
        group: (*request.group_id).into(),
        member_id: member_id.clone(),
        epoch: request.member_epoch,
        instance_id: nullable_string(&request.instance_id),
        client_id: at.client_id.into(),
        rebalance_timeout_ms: Some(request.rebalance_timeout_ms).filter(|timeout| *timeout >= 0),
        topics,
        regex: nullable_string(&request.subscribed_topic_regex),
        assignor: nullable_string(&request.server_assignor),
        owned,
    };
    coordinator_plan(GroupRequest::ConsumerGroupHeartbeat(Box::new(heartbeat)), move |response, at| {
        let GroupResponse::ConsumerGroupHeartbeat { error, epoch, heartbeat_interval_ms, assignment } = response else {
            return wire::ConsumerGroupHeartbeatResponse { error_code: error_of(&response).code(), ..Default::default() };
        };
        let image = at.image();
        let assignment = assignment.map(|assigned| {
            let topics = group_by_topic(assigned.into_iter().map(|of| (of.clone(), of.partition))).into_iter();
            let known = topics.filter_map(|(topic, partitions)| Some((image.topics.get(&topic)?.id, partitions)));
            let topic_partitions =
                known.map(|(id, partitions)| heartbeat::TopicPartitions { topic_id: topic_uuid(id), partitions }).collect();
            heartbeat::Assignment { topic_partitions }
        });
        wire::ConsumerGroupHeartbeatResponse {
            error_code: error.code(),
            member_id: Some((&*member_id).into()).filter(|_| error.is_none()),
            member_epoch: epoch,
            heartbeat_interval_ms,
            assignment,
            ..Default::default()
        }
    })
}

// ---- offsets

/// Builds an `OffsetAndMetadata` from the fields that a client commits for one partition.
pub(super) fn offset_and_metadata(offset: i64, leader_epoch: i32, metadata: &Option<ByteString>) -> OffsetAndMetadata {
    OffsetAndMetadata { offset, leader_epoch, metadata: nullable_string(metadata) }
}

pub(super) fn offset_commit(request: wire::OffsetCommitRequest, at: &RequestContext) -> RequestPlan {
    let (mut offsets, mut unknown) = (Vec::new(), Vec::new());
    let mut uuids = Vec::new();
    for topic in request.topics {
        let Some(name) = at.topic(&topic.name, topic.topic_id) else {
            let failed = |partition_index| OffsetCommitResponsePartition { partition_index, error_code: ErrorCode::UnknownTopicId.code() };
            let partitions = topic.partitions.iter().map(|partition| failed(partition.partition_index)).collect();
            unknown.push(OffsetCommitResponseTopic { topic_id: topic.topic_id, partitions, ..Default::default() });
            continue;
        };
        offsets.extend(topic.partitions.into_iter().map(|p| {
            (
                TopicPartition::new(&name, p.partition_index),
                offset_and_metadata(p.committed_offset, p.committed_leader_epoch, &p.committed_metadata),
            )
        }));
        uuids.push((name, topic.topic_id));
    }
    let commit = GroupRequest::OffsetCommit {
        group: (*request.group_id).into(),
        generation: request.generation_id_or_member_epoch,
        member_id: (*request.member_id).into(),
        instance_id: nullable_string(&request.group_instance_id),
        retention_ms: Some(request.retention_time_ms).filter(|retention| *retention >= 0),
        offsets,
    };
    coordinator_plan(commit, move |response, _| {
        let results = if let GroupResponse::OffsetCommit(results) = response { results } else { Vec::new() };
        let result = |(of, error): (TopicPartition, ErrorCode)| {
            (of.clone(), OffsetCommitResponsePartition { partition_index: of.partition, error_code: error.code() })
        };
        let topics = group_by_topic(results.into_iter().map(result)).into_iter().map(|(topic, partitions)| OffsetCommitResponseTopic {
            name: (&*topic).into(),
            topic_id: uuids.iter().find(|(name, _)| *name == topic).map_or(0, |(_, uuid)| *uuid),
            partitions,
        });
        wire::OffsetCommitResponse { topics: topics.chain(unknown).collect(), ..Default::default() }
    })
}

/// Handles OffsetFetch. Before version 8, a request has only one group.
pub(super) fn offset_fetch(request: wire::OffsetFetchRequest, at: &RequestContext) -> RequestPlan {
    let groups = if at.version >= 8 {
        request.groups
    } else {
        let topics = request.topics.map(|topics| {
            let topic = |topic: wire::offset_fetch_request::OffsetFetchRequestTopic| wire::offset_fetch_request::OffsetFetchRequestTopics {
                name: topic.name,
                partition_indexes: topic.partition_indexes,
                ..Default::default()
            };
            topics.into_iter().map(topic).collect()
        });
        vec![OffsetFetchRequestGroup { group_id: request.group_id, topics, ..Default::default() }]
    };
    let require_stable = request.require_stable;
    let fetch = |group: OffsetFetchRequestGroup| {
        let partitions = group.topics.as_ref().map(|topics| {
            let named = topics.iter().filter_map(|topic| Some((at.topic(&topic.name, topic.topic_id)?, &topic.partition_indexes)));
            named.flat_map(|(topic, partitions)| partitions.iter().map(move |p| TopicPartition::new(&topic, *p))).collect()
        });
        let member =
            nullable_string(&group.member_id).map(|id| (id, group.member_epoch)).filter(|(id, epoch)| !id.is_empty() || *epoch >= 0);
        let request = GroupRequest::OffsetFetch { group: (*group.group_id).into(), member, require_stable, partitions };
        (group, Request::Group(request))
    };
    RequestPlan::multiple(groups.into_iter().map(fetch).collect(), |responses, at| {
        let groups: Vec<_> =
            responses.into_iter().map(|(asked, response)| fetched_offsets(asked, into_group_response(response), at)).collect();
        let first = groups.first().cloned().unwrap_or_default();
        let topics = first.topics.into_iter().map(|topic| {
            let partition = |p: OffsetFetchResponsePartitions| OffsetFetchResponsePartition {
                partition_index: p.partition_index,
                committed_offset: p.committed_offset,
                committed_leader_epoch: p.committed_leader_epoch,
                metadata: p.metadata,
                error_code: p.error_code,
            };
            OffsetFetchResponseTopic { name: topic.name, partitions: topic.partitions.into_iter().map(partition).collect() }
        });
        wire::OffsetFetchResponse { topics: topics.collect(), error_code: first.error_code, groups, ..Default::default() }
    })
}

fn fetched_offsets(asked: OffsetFetchRequestGroup, response: GroupResponse, at: &RequestContext) -> OffsetFetchResponseGroup {
    let partition = |partition_index, committed: Result<Option<CommittedOffset>, ErrorCode>| {
        let error_code = committed.as_ref().err().copied().unwrap_or(ErrorCode::None).code();
        let committed = committed.ok().flatten();
        OffsetFetchResponsePartitions {
            partition_index,
            committed_offset: committed.as_ref().map_or(-1, |committed| committed.offset),
            committed_leader_epoch: committed.as_ref().map_or(-1, |committed| committed.leader_epoch),
            metadata: Some(committed.and_then(|committed| committed.metadata).as_deref().unwrap_or_default().into()),
            error_code,
        }
    };
    // Sets an error on each partition of a topic. This is needed in two cases: the oldest version has no top-level error, and unknown topic
    // ids never reach the coordinator.
    let refuse = |error: ErrorCode, topic: &wire::offset_fetch_request::OffsetFetchRequestTopics| OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: topic.partition_indexes.iter().map(|index| partition(*index, Err(error))).collect(),
    };
    let group_id = asked.group_id;
    let topics = asked.topics.unwrap_or_default();
    let offsets = match response {
        GroupResponse::OffsetFetch { error: ErrorCode::None, offsets } => offsets,
        response => {
            let error = error_of(&response);
            let topics = if at.version < 2 { topics.iter().map(|topic| refuse(error, topic)).collect() } else { Vec::new() };
            return OffsetFetchResponseGroup { group_id, topics, error_code: error.code() };
        }
    };
    let image = at.image();
    let found = offsets.into_iter().map(|(of, committed)| (of.clone(), partition(of.partition, committed)));
    let found = group_by_topic(found).into_iter().map(|(topic, partitions)| OffsetFetchResponseTopics {
        name: (&*topic).into(),
        topic_id: image.topics.get(&topic).map_or(0, |topic| topic_uuid(topic.id)),
        partitions,
    });
    let unknown = topics.iter().filter(|topic| at.topic(&topic.name, topic.topic_id).is_none());
    let topics = found.chain(unknown.map(|topic| refuse(ErrorCode::UnknownTopicId, topic))).collect();
    OffsetFetchResponseGroup { group_id, topics, error_code: 0 }
}

pub(super) fn offset_delete(request: wire::OffsetDeleteRequest) -> RequestPlan {
    let partitions = request.topics.iter().flat_map(|topic| {
        let name = (&*topic.name).into();
        topic.partitions.iter().map(move |partition| TopicPartition::new(&name, partition.partition_index))
    });
    let delete = GroupRequest::OffsetDelete { group: (*request.group_id).into(), partitions: partitions.collect() };
    coordinator_plan(delete, |response, _| {
        let GroupResponse::OffsetDelete { error, partitions } = response else {
            return wire::OffsetDeleteResponse { error_code: error_of(&response).code(), ..Default::default() };
        };
        let result = |(of, error): (TopicPartition, ErrorCode)| {
            (of.clone(), OffsetDeleteResponsePartition { partition_index: of.partition, error_code: error.code() })
        };
        let topics = group_by_topic(partitions.into_iter().map(result)).into_iter();
        let topics = topics.map(|(topic, partitions)| OffsetDeleteResponseTopic { name: (&*topic).into(), partitions });
        wire::OffsetDeleteResponse { error_code: error.code(), topics: topics.collect(), ..Default::default() }
    })
}

// ---- admin APIs

/// Handles DeleteGroups, for share groups as well as consumer groups.
pub(super) fn delete_groups(request: wire::DeleteGroupsRequest, at: &RequestContext) -> RequestPlan {
    let delete = |name: ByteString| {
        let group: Rc<str> = (*name).into();
        let is_shared = at.broker().is_some_and(|broker| broker.share.groups.get(&group).is_some());
        (name, if is_shared { super::share::delete_group_request(group) } else { Request::Group(GroupRequest::DeleteGroup { group }) })
    };
    RequestPlan::multiple(request.groups_names.into_iter().map(delete).collect(), |responses, _| {
        let results = responses.into_iter().map(|(group_id, response)| {
            let error = match response {
                Response::Share(_) => ErrorCode::None,
                response => error_of(&into_group_response(response)),
            };
            DeletableGroupResult { group_id, error_code: error.code(), ..Default::default() }
        });
        wire::DeleteGroupsResponse { results: results.collect(), ..Default::default() }
    })
}

pub(super) fn list_groups(request: wire::ListGroupsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::ListGroups, move |at| {
        let Some(broker) = at.broker() else { return wire::ListGroupsResponse::default() };
        let listed = |id: &str, protocol_type: &str, state: &str, kind: &str| wire::list_groups_response::ListedGroup {
            group_id: id.into(),
            protocol_type: protocol_type.into(),
            group_state: state.into(),
            group_type: kind.into(),
        };
        let groups = broker.groups.groups().map(|(id, group)| match group.as_classic_group() {
            Some(classic) => listed(id, classic.protocol_type().map_or("", |name| name), group.state().name(), "classic"),
            None => listed(id, "consumer", group.state().name(), "consumer"),
        });
        let shared = broker.share.groups.iter().map(|(id, group)| listed(id, "share", group.state().name(), "share"));
        let is_named =
            |filter: &[ByteString], name: &str| filter.is_empty() || filter.iter().any(|wanted| wanted.eq_ignore_ascii_case(name));
        let is_wanted = |group: &wire::list_groups_response::ListedGroup| {
            is_named(&request.states_filter, &group.group_state) && is_named(&request.types_filter, &group.group_type)
        };
        wire::ListGroupsResponse { groups: groups.chain(shared).filter(is_wanted).collect(), ..Default::default() }
    })
}

/// Returns the group, or an error code if this broker is not its coordinator or the group does not exist.
fn find_group<'a>(at: &'a RequestContext, id: &str) -> Result<&'a Group, ErrorCode> {
    let groups = &at.broker().ok_or(ErrorCode::CoordinatorNotAvailable)?.groups;
    groups.check_is_coordinator(id)?;
    groups.group(id).ok_or(ErrorCode::GroupIdNotFound)
}

/// Handles DescribeGroups, which covers only groups that use the classic protocol.
pub(super) fn describe_groups(request: wire::DescribeGroupsRequest) -> RequestPlan {
    use wire::describe_groups_response::{DescribedGroup, DescribedGroupMember};
    RequestPlan::from_state(ReadOnlyApi::DescribeGroups, move |at| {
        let describe = |group_id: ByteString| {
            let found =
                find_group(at, &group_id).and_then(|group| Ok((group, group.as_classic_group().ok_or(ErrorCode::GroupIdNotFound)?)));
            let (group, classic) = match found {
                Ok(found) => found,
                // Before version 6, an unknown group is reported as dead, without an error.
                Err(ErrorCode::GroupIdNotFound) if at.version < 6 => {
                    return DescribedGroup { group_id, group_state: "Dead".into(), ..Default::default() };
                }
                Err(error) => {
                    return DescribedGroup { group_id, group_state: "Dead".into(), error_code: error.code(), ..Default::default() };
                }
            };
            // A group reports no protocol until it is stable (`ClassicGroupMember.describeNoMetadata`).
            let protocol = classic.protocol().filter(|_| group.state().name() == "Stable");
            let members = classic.members().iter().map(|(id, member)| DescribedGroupMember {
                member_id: (&**id).into(),
                group_instance_id: member.instance_id.as_deref().map(Into::into),
                client_id: (&*member.client_id).into(),
                client_host: MEMBER_HOST.into(),
                member_metadata: protocol.and_then(|protocol| member.subscription(protocol)).cloned().unwrap_or_default(),
                member_assignment: member.assignment.clone(),
            });
            DescribedGroup {
                group_id,
                group_state: group.state().name().into(),
                protocol_type: classic.protocol_type().map_or("", |name| name).into(),
                protocol_data: protocol.map_or("", |name| name).into(),
                members: members.collect(),
                ..Default::default()
            }
        };
        wire::DescribeGroupsResponse { groups: request.groups.into_iter().map(describe).collect(), ..Default::default() }
    })
}

/// The client host reported for every group member. The simulated coordinator does not store the members' addresses.
pub(super) const MEMBER_HOST: &str = "/127.0.0.1";

/// Handles ConsumerGroupDescribe, which covers only groups that use the consumer protocol.
pub(super) fn consumer_group_describe(request: wire::ConsumerGroupDescribeRequest) -> RequestPlan {
    use wire::consumer_group_describe_response::{Assignment, DescribedGroup, Member, TopicPartitions};
    RequestPlan::from_state(ReadOnlyApi::DescribeGroups, move |at| {
        let image = at.image();
        let assignment = |assigned: &mut dyn Iterator<Item = &TopicPartition>| {
            let topics = group_by_topic(assigned.map(|of| (of.clone(), of.partition))).into_iter();
            let known = topics.filter_map(|(topic, partitions)| {
                Some(TopicPartitions { topic_id: topic_uuid(image.topics.get(&topic)?.id), topic_name: (&*topic).into(), partitions })
            });
            Assignment { topic_partitions: known.collect() }
        };
        let describe = |group_id: ByteString| {
            let found =
                find_group(at, &group_id).and_then(|group| Ok((group, group.as_consumer_group().ok_or(ErrorCode::GroupIdNotFound)?)));
            let (group, consumers) = match found {
                Ok(found) => found,
                Err(error) => return DescribedGroup { group_id, error_code: error.code(), ..Default::default() },
            };
            let members = consumers.members().iter().map(|(id, member)| {
                let (metadata, current) = (member.metadata(), member.current_assignment());
                Member {
                    member_id: (&**id).into(),
                    instance_id: metadata.instance_id.as_deref().map(Into::into),
                    member_epoch: current.epoch,
                    client_id: (&*metadata.client_id).into(),
                    client_host: MEMBER_HOST.into(),
                    subscribed_topic_names: metadata.topics.iter().map(|topic| (&**topic).into()).collect(),
                    subscribed_topic_regex: metadata.regex.as_deref().map(Into::into),
                    assignment: assignment(&mut current.assigned.keys()),
                    target_assignment: assignment(&mut consumers.target_assignment(id).iter()),
                    member_type: i8::from(metadata.classic.is_none()),
                    ..Default::default()
                }
            });
            let assignor = at.broker().and_then(|broker| broker.groups.describe(&group_id)).map(|group| group.protocol);
            DescribedGroup {
                group_id,
                group_state: group.state().name().into(),
                group_epoch: consumers.epoch(),
                assignment_epoch: consumers.assignment_epoch(),
                assignor_name: assignor.as_deref().unwrap_or_default().into(),
                members: members.collect(),
                ..Default::default()
            }
        };
        wire::ConsumerGroupDescribeResponse { groups: request.group_ids.into_iter().map(describe).collect(), ..Default::default() }
    })
}
