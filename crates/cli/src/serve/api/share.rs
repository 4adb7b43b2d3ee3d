//! Handlers for share groups (KIP-932): membership, and the admin APIs.

use super::consumer_groups::{by_topic_id, fenced_message, sorted_topics};
use super::groups::{self, MEMBER_HOST, not_found_message};
use crate::serve::context::{GROUP_OPERATIONS, RequestContext, authorized};
use crate::serve::plan::{AdminOutcome, RequestPlan, default_message, group_by_topic, nullable_string};
use kafka_playground::kafka::broker::Broker;
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::group::share::ShareGroup;
use kafka_playground::kafka::protocol::share::{ShareRequest, ShareResponse};
use kafka_playground::kafka::protocol::{AdminError, ReadOnlyApi, Request, Response};
use kafka_playground::kafka::record::TopicPartition;
use kafka_playground::kafka::record::share::ShareMember;
use kafka_playground::sim::MILLISECOND;
use kafka_wire::alter_share_group_offsets_response::{AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic};
use kafka_wire::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic;
use kafka_wire::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup, DescribeShareGroupOffsetsResponsePartition, DescribeShareGroupOffsetsResponseTopic,
};
use kafka_wire::{self as wire, ByteString};
use std::collections::BTreeSet;
use std::rc::Rc;

/// Builds the simulation request that deletes a share group.
pub(super) fn delete_group_request(group: Rc<str>) -> Request {
    Request::Share(ShareRequest::DeleteOffsets { group, topic: None })
}

/// `KafkaApis.isMemberIdValid`
pub(super) fn is_valid_member_id(id: &str) -> bool {
    (1..=36).contains(&id.len())
}

pub(super) fn into_share_response(response: Response) -> Result<ShareResponse, ErrorCode> {
    match response {
        Response::Share(response) => Ok(*response),
        Response::Error(error) => Err(error),
        _ => Err(ErrorCode::UnknownServerError),
    }
}

pub(super) fn heartbeat(request: wire::ShareGroupHeartbeatRequest, at: &RequestContext) -> RequestPlan {
    use wire::share_group_heartbeat_response::{Assignment, TopicPartitions};
    let failed = |error: ErrorCode, error_message| wire::ShareGroupHeartbeatResponse {
        error_code: error.code(),
        error_message,
        ..Default::default()
    };
    if !is_valid_member_id(&request.member_id) {
        return RequestPlan::fixed(failed(ErrorCode::InvalidRequest, None));
    }
    // GroupCoordinatorService.throwIfShareGroupHeartbeatRequestIsInvalid
    let checks = [
        (request.member_id.trim().is_empty(), "MemberId can't be empty."),
        (request.group_id.trim().is_empty(), "GroupId can't be empty."),
        (request.rack_id.as_ref().is_some_and(|rack| rack.trim().is_empty()), "RackId can't be empty."),
        (
            request.member_epoch == 0 && request.subscribed_topic_names.as_ref().is_none_or(Vec::is_empty),
            "SubscribedTopicNames must be set in first request.",
        ),
        (request.member_epoch < -1, "MemberEpoch is invalid."),
    ];
    if let Some((_, message)) = checks.into_iter().find(|(fails, _)| *fails) {
        return RequestPlan::fixed(failed(ErrorCode::InvalidRequest, Some(message.into())));
    }
    let heartbeat = ShareRequest::Heartbeat {
        group: (*request.group_id).into(),
        member_id: (*request.member_id).into(),
        client_id: at.client_id.into(),
        epoch: request.member_epoch,
        topics: request.subscribed_topic_names.as_deref().map(sorted_topics),
        rack: nullable_string(&request.rack_id),
    };
    let before = member(&request, at).map(|member| member.assignment.clone());
    RequestPlan::single(Request::Share(heartbeat), move |response, at| {
        let (epoch, interval, assignment) = match into_share_response(response) {
            Ok(ShareResponse::Heartbeat { epoch, interval, assignment }) => (epoch, interval, assignment),
            other => {
                let error = other.err().unwrap_or(ErrorCode::UnknownServerError);
                return failed(error, heartbeat_error_message(error, &request, at).map(Into::into));
            }
        };
        // A member gets its assignment only if it has changed, or if the request is complete.
        let is_wanted = epoch >= 0 && (request.subscribed_topic_names.is_some() || before.as_ref() != Some(&assignment));
        let topics =
            by_topic_id(assignment.iter(), at).into_iter().map(|(topic_id, _, partitions)| TopicPartitions { topic_id, partitions });
        wire::ShareGroupHeartbeatResponse {
            member_id: Some(request.member_id),
            member_epoch: epoch,
            heartbeat_interval_ms: if epoch < 0 { 0 } else { i32::try_from(interval / MILLISECOND).unwrap_or(i32::MAX) },
            assignment: is_wanted.then(|| Assignment { topic_partitions: topics.collect() }),
            ..Default::default()
        }
    })
}

fn member<'a>(request: &wire::ShareGroupHeartbeatRequest, at: &RequestContext<'a>) -> Option<&'a ShareMember> {
    at.broker.share.groups.get(&request.group_id)?.members().get(&*request.member_id)
}

/// The text that `GroupMetadataManager` gives with an error. Clients show it to their users.
fn heartbeat_error_message(error: ErrorCode, request: &wire::ShareGroupHeartbeatRequest, at: &RequestContext) -> Option<String> {
    let wire::ShareGroupHeartbeatRequest { group_id, member_id, member_epoch, .. } = request;
    Some(match error {
        ErrorCode::GroupIdNotFound if *member_epoch > 0 && !groups::exists(group_id, at) => format!("Share group {group_id} not found."),
        ErrorCode::GroupIdNotFound => not_found_message(group_id, "share", at).to_string(),
        ErrorCode::UnknownMemberId => format!("Member {member_id} is not a member of group {group_id}."),
        ErrorCode::GroupMaxSizeReached => {
            format!("The share group has reached its maximum capacity of {} members.", at.broker.settings.share.group.max_size)
        }
        ErrorCode::FencedMemberEpoch => {
            let ShareMember { epoch, previous_epoch, .. } = member(request, at)?;
            let detail = format!(", and it does not match the previous member epoch ({previous_epoch})");
            fenced_message("share", *member_epoch, *epoch, if member_epoch < epoch { &detail } else { "" })
        }
        _ => return None,
    })
}

// ---- admin APIs

/// Returns the group, or `None` if no group has this id.
///
/// # Errors
/// Fails with Kafka's message if the id is empty, this broker is not the coordinator, or the group has another type.
fn find_group<'a>(id: &str, at: &RequestContext<'a>) -> Result<Option<&'a ShareGroup>, AdminOutcome> {
    let checked = if id.is_empty() { Err(ErrorCode::InvalidGroupId) } else { at.broker.groups.check_is_coordinator(id) };
    checked.map_err(|error| AdminOutcome::from(AdminError::from(error)).with_default_message())?;
    if at.broker.groups.group(id).is_some() { Err(not_found(id, at)) } else { Ok(at.broker.share.groups.get(id)) }
}

fn not_found(id: &str, at: &RequestContext) -> AdminOutcome {
    AdminOutcome { error_code: ErrorCode::GroupIdNotFound.code(), error_message: Some(not_found_message(id, "share", at)) }
}

/// Fails if the group has members, because only an empty group's offsets can be changed.
fn check_is_empty(group: Option<&ShareGroup>) -> Result<(), AdminOutcome> {
    let is_empty = group.is_none_or(|group| group.members().is_empty());
    if is_empty { Ok(()) } else { Err(AdminOutcome::from(AdminError::from(ErrorCode::NonEmptyGroup)).with_default_message()) }
}

pub(super) fn describe(request: wire::ShareGroupDescribeRequest) -> RequestPlan {
    use wire::share_group_describe_response::{Assignment, DescribedGroup, Member, TopicPartitions};
    RequestPlan::from_state(ReadOnlyApi::DescribeGroups, move |at| {
        let describe = |group_id: ByteString| {
            let group = match find_group(&group_id, at).and_then(|group| group.ok_or_else(|| not_found(&group_id, at))) {
                Ok(group) => group,
                Err(AdminOutcome { error_code, error_message }) => {
                    let error_message = error_message.filter(|_| !group_id.is_empty());
                    return DescribedGroup { group_id, error_code, error_message, ..Default::default() };
                }
            };
            let members = group.members().iter().map(|(id, member)| {
                let topics = by_topic_id(member.assignment.iter(), at).into_iter();
                let topics = topics.map(|(topic_id, topic_name, partitions)| TopicPartitions { topic_id, topic_name, partitions });
                Member {
                    member_id: (&**id).into(),
                    rack_id: member.rack.as_deref().map(Into::into),
                    member_epoch: member.epoch,
                    client_id: (&*member.client_id).into(),
                    client_host: MEMBER_HOST.into(),
                    subscribed_topic_names: member.topics.iter().map(|topic| (&**topic).into()).collect(),
                    assignment: Assignment { topic_partitions: topics.collect() },
                }
            });
            DescribedGroup {
                group_id,
                group_state: group.state().name().into(),
                group_epoch: group.epoch(),
                assignment_epoch: group.assignment_epoch(),
                assignor_name: "simple".into(),
                members: members.collect(),
                authorized_operations: authorized(request.include_authorized_operations, GROUP_OPERATIONS),
                ..Default::default()
            }
        };
        wire::ShareGroupDescribeResponse { groups: request.group_ids.into_iter().map(describe).collect(), ..Default::default() }
    })
}

/// Handles DescribeShareGroupOffsets. The broker asks the share coordinators for the start offsets, and the leaders for the lag.
pub(super) fn describe_offsets(request: wire::DescribeShareGroupOffsetsRequest, at: &RequestContext) -> RequestPlan {
    let leaders = at.image().topics.values().flat_map(|topic| &topic.partitions).map(|partition| partition.leader);
    let relay = |id: i32| (id, Request::Relay { broker: Some(id), api: ReadOnlyApi::DescribeGroups });
    let others = BTreeSet::from_iter(leaders.filter(|id| *id != at.broker.id && at.is_alive(*id)));
    RequestPlan::multiple(others.into_iter().map(relay).collect(), move |responses, at| {
        let reached = responses.iter().filter_map(|(id, response)| at.peer(*id, response));
        let (is_complete, reached) = (reached.clone().count() == responses.len(), Vec::from_iter(reached.chain([at.broker])));
        let describe = |group: wire::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup| {
            let asked = match &group.topics {
                // An unreachable broker may be a share coordinator.
                _ if !is_complete => Err(ErrorCode::CoordinatorNotAvailable),
                Some(topics) => Ok(topics
                    .iter()
                    .flat_map(|topic| topic.partitions.iter().map(|index| TopicPartition::new(&(*topic.topic_name).into(), *index)))
                    .collect()),
                None => at.broker.groups.check_is_coordinator(&group.group_id).map(|()| {
                    Vec::from_iter(
                        at.broker.share.groups.get(&group.group_id).into_iter().flat_map(ShareGroup::initialized_partitions).cloned(),
                    )
                }),
            };
            let error = asked.as_ref().err().copied().unwrap_or(ErrorCode::None);
            let partitions = asked.into_iter().flatten().map(|of| (of.clone(), describe_partition(&group.group_id, &of, &reached)));
            let topics = group_by_topic(partitions).into_iter().map(|(topic, partitions)| DescribeShareGroupOffsetsResponseTopic {
                topic_name: (&*topic).into(),
                topic_id: at.topic_uuid(&topic),
                partitions,
            });
            let (error_code, error_message, topics) = (error.code(), default_message(error), topics.collect());
            DescribeShareGroupOffsetsResponseGroup { topics, group_id: group.group_id, error_code, error_message }
        };
        wire::DescribeShareGroupOffsetsResponse { groups: request.groups.into_iter().map(describe).collect(), ..Default::default() }
    })
}

fn describe_partition(group: &str, of: &TopicPartition, brokers: &[&Broker]) -> DescribeShareGroupOffsetsResponsePartition {
    let described = DescribeShareGroupOffsetsResponsePartition { partition_index: of.partition, start_offset: -1, ..Default::default() };
    let mut states = brokers.iter().flat_map(|broker| broker.share.coordinator.states(group));
    let Some((_, state)) = states.find(|(key, _)| key.partition == *of) else { return described };
    let done: i64 = state.batches.iter().filter(|batch| batch.state.is_terminal()).map(|batch| batch.last - batch.first + 1).sum();
    let leader = brokers.iter().find_map(|broker| broker.leader_replica(of, -1).ok()).filter(|_| state.start_offset >= 0);
    DescribeShareGroupOffsetsResponsePartition {
        start_offset: state.start_offset,
        leader_epoch: state.leader_epoch.max(0),
        lag: leader.map_or(-1, |leader| leader.high_watermark - state.start_offset - done),
        ..described
    }
}

pub(super) fn alter_offsets(request: wire::AlterShareGroupOffsetsRequest, at: &RequestContext) -> RequestPlan {
    if let Err(AdminOutcome { error_code, error_message }) = find_group(&request.group_id, at).and_then(check_is_empty) {
        return RequestPlan::fixed(wire::AlterShareGroupOffsetsResponse { error_code, error_message, ..Default::default() });
    }
    let alter = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|asked| {
            let partition = TopicPartition::new(&(*topic.topic_name).into(), asked.partition_index);
            let (group, offset) = ((*request.group_id).into(), asked.start_offset);
            (partition.clone(), Request::Share(ShareRequest::AlterOffsets { group, partition, offset }))
        })
    });
    RequestPlan::multiple(alter.collect(), |responses, at| {
        let result = |(partition, response): (TopicPartition, Response)| {
            let error = into_share_response(response).err().unwrap_or(ErrorCode::None);
            let (partition_index, error_code, error_message) = (partition.partition, error.code(), default_message(error));
            (partition, AlterShareGroupOffsetsResponsePartition { partition_index, error_code, error_message })
        };
        let topics = group_by_topic(responses.into_iter().map(result)).into_iter().map(|(topic, partitions)| {
            AlterShareGroupOffsetsResponseTopic { topic_name: (&*topic).into(), topic_id: at.topic_uuid(&topic), partitions }
        });
        wire::AlterShareGroupOffsetsResponse { responses: topics.collect(), ..Default::default() }
    })
}

pub(super) fn delete_offsets(request: wire::DeleteShareGroupOffsetsRequest, at: &RequestContext) -> RequestPlan {
    let group = find_group(&request.group_id, at).and_then(|group| group.ok_or_else(|| not_found(&request.group_id, at)));
    if let Err(AdminOutcome { error_code, error_message }) = group.and_then(|group| check_is_empty(Some(group))) {
        return RequestPlan::fixed(wire::DeleteShareGroupOffsetsResponse { error_code, error_message, ..Default::default() });
    }
    let delete = request.topics.into_iter().map(|topic| {
        let delete = ShareRequest::DeleteOffsets { group: (*request.group_id).into(), topic: Some((*topic.topic_name).into()) };
        (topic.topic_name, Request::Share(delete))
    });
    RequestPlan::multiple(delete.collect(), |responses, at| {
        let mut deleted = BTreeSet::new();
        let results = responses.into_iter().map(|(name, response)| (name, into_share_response(response).err().unwrap_or(ErrorCode::None)));
        // A topic that the request repeats is deleted and listed only once.
        let results = results.filter(|(name, error)| if error.is_none() { deleted.insert(name.clone()) } else { !deleted.contains(name) });
        let topics = results.map(|(topic_name, error)| {
            let topic_id = at.topic_uuid(&topic_name);
            let error_message = match error {
                ErrorCode::UnknownTopicOrPartition if topic_id != 0 => Some("There is no offset information to delete.".into()),
                error => default_message(error),
            };
            let topic_id = if error.is_none() { topic_id } else { 0 };
            DeleteShareGroupOffsetsResponseTopic { topic_name, topic_id, error_code: error.code(), error_message }
        });
        wire::DeleteShareGroupOffsetsResponse { responses: topics.collect(), ..Default::default() }
    })
}
