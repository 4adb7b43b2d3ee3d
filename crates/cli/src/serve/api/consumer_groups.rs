//! Handlers for groups that use the consumer protocol (KIP-848).

use super::groups::{self, MEMBER_HOST, coordinator_plan, error_of, not_found_message};
use crate::serve::context::{GROUP_OPERATIONS, RequestContext, authorized};
use crate::serve::plan::{RequestPlan, group_by_topic, nullable_string};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::ReadOnlyApi;
use kafka_playground::kafka::protocol::group::{ConsumerGroupHeartbeat, GroupRequest, GroupResponse};
use kafka_playground::kafka::record::{Topic, TopicPartition};
use kafka_wire::{self as wire, ByteString};
use regex::Regex;
use std::collections::BTreeSet;
use std::rc::Rc;

/// Compiles a regular expression that must match the entire name.
pub(super) fn anchored_regex(regex: &str) -> Result<Regex, regex::Error> {
    Regex::new(regex)?;
    Regex::new(&format!("^(?:{regex})$"))
}

/// Groups partitions by topic, with each topic's id. Omits the topics that no longer exist.
pub(super) fn by_topic_id<'a>(
    partitions: impl Iterator<Item = &'a TopicPartition>,
    at: &RequestContext,
) -> Vec<(u128, ByteString, Vec<i32>)> {
    let topics = group_by_topic(partitions.map(|of| (of.clone(), of.partition))).into_iter();
    topics.map(|(topic, partitions)| (at.topic_uuid(&topic), (*topic).into(), partitions)).filter(|(id, ..)| *id != 0).collect()
}

/// Converts a subscription to the sorted list that the simulation expects.
pub(super) fn sorted_topics(names: &[ByteString]) -> Vec<Topic> {
    BTreeSet::from_iter(names.iter().map(|name| Topic::from(&**name))).into_iter().collect()
}

/// Returns the first field that is empty or missing (`GroupCoordinatorService.throwIfConsumerGroupHeartbeatRequestIsInvalid`).
fn invalid_field(request: &wire::ConsumerGroupHeartbeatRequest, version: i16) -> Option<&'static str> {
    let (epoch, is_blank) = (request.member_epoch, |text: &Option<ByteString>| text.as_ref().is_some_and(|text| text.trim().is_empty()));
    let checks = [
        (request.member_id.trim().is_empty() && (version >= 1 || epoch > 0 || epoch == -1), "MemberId can't be empty."),
        (request.group_id.trim().is_empty(), "GroupId can't be empty."),
        (is_blank(&request.instance_id), "InstanceId can't be empty."),
        (is_blank(&request.rack_id), "RackId can't be empty."),
        (epoch == 0 && request.rebalance_timeout_ms == -1, "RebalanceTimeoutMs must be provided in first request."),
        (
            epoch == 0 && request.topic_partitions.as_ref().is_none_or(|owned| !owned.is_empty()),
            "TopicPartitions must be empty when (re-)joining.",
        ),
        (
            epoch == 0 && request.subscribed_topic_names.is_none() && request.subscribed_topic_regex.is_none(),
            "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
        ),
        (epoch == -2 && request.instance_id.is_none(), "InstanceId can't be null."),
        (epoch < -2, "MemberEpoch is invalid."),
    ];
    checks.into_iter().find(|(fails, _)| *fails).map(|(_, message)| message)
}

/// Resolves the group's patterns and `new`, and returns those whose topics differ from what the group knows.
fn changed_matches(group: &str, new: Option<&str>, at: &RequestContext) -> Vec<(Rc<str>, Vec<Topic>)> {
    let group = at.broker.groups.group(group).and_then(|group| group.as_consumer_group());
    let known = group.into_iter().flat_map(|group| group.members().values()).filter_map(|member| member.metadata().regex.as_deref());
    let resolve = |pattern: &str| {
        let regex = anchored_regex(pattern).ok()?;
        let topics: Vec<Topic> = at.image().topics.keys().filter(|topic| regex.is_match(topic)).cloned().collect();
        (group.and_then(|group| group.topics_matching(pattern)) != Some(&topics)).then(|| (pattern.into(), topics))
    };
    BTreeSet::from_iter(known.chain(new).filter(|pattern| !pattern.is_empty())).into_iter().filter_map(resolve).collect()
}

pub(super) fn heartbeat(request: wire::ConsumerGroupHeartbeatRequest, at: &RequestContext) -> RequestPlan {
    use wire::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
    let failed = |error: ErrorCode, error_message| wire::ConsumerGroupHeartbeatResponse {
        error_code: error.code(),
        error_message,
        ..Default::default()
    };
    if let Some(message) = invalid_field(&request, at.version) {
        return RequestPlan::fixed(failed(ErrorCode::InvalidRequest, Some(message.into())));
    }
    if let Some((pattern, Err(error))) = request.subscribed_topic_regex.as_ref().map(|pattern| (pattern, anchored_regex(pattern)))
        && request.member_epoch >= 0
    {
        let reason = error.to_string();
        let reason = reason.rsplit("error: ").next().unwrap_or_default();
        let message = format!("SubscribedTopicRegex `{pattern}` is not a valid regular expression: {reason}.");
        return RequestPlan::fixed(failed(ErrorCode::InvalidRegularExpression, Some(message.into())));
    }
    // From version 1 on, members generate their own ids. Older members get an id here.
    let member_id: Rc<str> = match request.member_id.is_empty() {
        true => format!("{}-{}", at.client_id, at.now_micros()).into(),
        false => (*request.member_id).into(),
    };
    // A partition of an unknown topic still counts as owned. The simulation knows the partitions of a deleted topic only by name.
    let member = at.broker.groups.group(&request.group_id).and_then(|group| group.as_consumer_group()?.members().get(&member_id));
    let held = member
        .into_iter()
        .flat_map(|member| member.current_assignment().assigned.keys().chain(member.current_assignment().revoking.keys()));
    let deleted = held.map(|of| of.topic.clone()).find(|topic| !at.image().topics.contains_key(topic));
    let name = |id: u128| at.topic_by_id(id).or(deleted.clone().filter(|_| at.is_own_uuid(id)));
    let owned = request.topic_partitions.map(|topics| {
        let named = topics.iter().map(|topic| (name(topic.topic_id).unwrap_or_default(), &topic.partitions));
        named.flat_map(|(topic, partitions)| partitions.iter().map(move |index| TopicPartition::new(&topic, *index))).collect()
    });
    let heartbeat = ConsumerGroupHeartbeat {
        group: (*request.group_id).into(),
        member_id,
        epoch: request.member_epoch,
        instance_id: nullable_string(&request.instance_id),
        client_id: at.client_id.into(),
        rebalance_timeout_ms: Some(request.rebalance_timeout_ms).filter(|timeout| *timeout != -1),
        topics: request.subscribed_topic_names.as_deref().map(sorted_topics),
        regex: nullable_string(&request.subscribed_topic_regex),
        assignor: nullable_string(&request.server_assignor),
        owned,
        rack: nullable_string(&request.rack_id),
        matches: changed_matches(&request.group_id, request.subscribed_topic_regex.as_deref(), at),
    };
    coordinator_plan(GroupRequest::ConsumerGroupHeartbeat(Box::new(heartbeat.clone())), move |response, at| {
        let GroupResponse::ConsumerGroupHeartbeat { error: ErrorCode::None, epoch, heartbeat_interval_ms, assignment } = response else {
            return failed(error_of(&response), heartbeat_error_message(error_of(&response), &heartbeat, at).map(Into::into));
        };
        let assignment = assignment.map(|assigned| {
            let topics = by_topic_id(assigned.iter(), at).into_iter();
            Assignment { topic_partitions: topics.map(|(topic_id, _, partitions)| TopicPartitions { topic_id, partitions }).collect() }
        });
        let member_id = Some((*heartbeat.member_id).into());
        wire::ConsumerGroupHeartbeatResponse { member_id, member_epoch: epoch, heartbeat_interval_ms, assignment, ..Default::default() }
    })
}

/// The text that `GroupMetadataManager` gives with an error. Clients show it to their users.
fn heartbeat_error_message(error: ErrorCode, heartbeat: &ConsumerGroupHeartbeat, at: &RequestContext) -> Option<String> {
    let ConsumerGroupHeartbeat { group: id, member_id, epoch, instance_id, .. } = heartbeat;
    let known = at.broker.groups.group(id);
    let group = known.and_then(|group| group.as_consumer_group());
    let owner = || group?.static_member(instance_id.as_deref()?).map(|(owner, _)| owner);
    let settings = at.broker.settings.groups.consumer.as_ref()?;
    Some(match (error, instance_id) {
        (ErrorCode::UnsupportedAssignor, _) => {
            let supported: Vec<_> = settings.assignors.iter().map(|assignor| assignor.name()).collect();
            format!("ServerAssignor {} is not supported. Supported assignors: {}.", heartbeat.assignor.as_ref()?, supported.join(", "))
        }
        (ErrorCode::GroupIdNotFound, _) if *epoch == 0 && known.is_some() => {
            let is_consumer = known?.as_classic_group()?.protocol_type().is_some_and(|kind| &**kind == "consumer");
            let reason = match (settings.can_upgrade, is_consumer) {
                (false, _) => "online upgrade is disabled",
                (true, false) => "the group does not use the consumer embedded protocol",
                (true, true) => "the embedded consumer protocol is malformed",
            };
            format!("Cannot upgrade classic group {id} to consumer group because {reason}.")
        }
        (ErrorCode::GroupIdNotFound, _) if *epoch > 0 && !groups::exists(id, at) => format!("Consumer group {id} not found."),
        (ErrorCode::GroupIdNotFound, _) => not_found_message(id, "consumer", at).to_string(),
        (ErrorCode::GroupMaxSizeReached, _) => {
            format!("The consumer group has reached its maximum capacity of {} members.", settings.max_size)
        }
        (ErrorCode::UnknownMemberId, Some(instance)) => format!("Instance id {instance} is unknown."),
        (ErrorCode::UnknownMemberId, None) => format!("Member {member_id} is not a member of group {id}."),
        (ErrorCode::UnreleasedInstanceId, Some(instance)) => format!(
            "Static member {member_id} with instance id {instance} cannot join the group because the instance id is owned by {} member.",
            owner()?
        ),
        (ErrorCode::FencedInstanceId, Some(instance)) => {
            format!("Static member {member_id} with instance id {instance} was fenced by member {}.", owner()?)
        }
        (ErrorCode::FencedMemberEpoch, _) => {
            fenced_message("consumer", *epoch, group?.members().get(member_id)?.current_assignment().epoch, "")
        }
        _ => return None,
    })
}

/// The text of FENCED_MEMBER_EPOCH for a member of a `kind` of group.
pub(super) fn fenced_message(kind: &str, sent: i32, known: i32, detail: &str) -> String {
    let relation = if sent > known { "greater" } else { "smaller" };
    format!(
        "The {kind} group member has a {relation} member epoch ({sent}) than the one known by the group coordinator ({known}){detail}. \
         The member must abandon all its partitions and rejoin."
    )
}

pub(super) fn describe(request: wire::ConsumerGroupDescribeRequest) -> RequestPlan {
    use wire::consumer_group_describe_response::{Assignment, DescribedGroup, Member, TopicPartitions};
    RequestPlan::from_state(ReadOnlyApi::DescribeGroups, move |at| {
        let assignment = |assigned: &mut dyn Iterator<Item = &TopicPartition>| {
            let topics = by_topic_id(assigned, at).into_iter();
            let topics = topics.map(|(topic_id, topic_name, partitions)| TopicPartitions { topic_id, topic_name, partitions });
            Assignment { topic_partitions: topics.collect() }
        };
        let describe = |group_id: ByteString| {
            let groups = &at.broker.groups;
            if let Err(error) = if group_id.is_empty() { Err(ErrorCode::InvalidGroupId) } else { groups.check_is_coordinator(&group_id) } {
                return DescribedGroup { group_id, error_code: error.code(), ..Default::default() };
            }
            let Some((group, consumers)) = groups.group(&group_id).and_then(|group| Some((group, group.as_consumer_group()?))) else {
                let error_message = Some(not_found_message(&group_id, "consumer", at));
                return DescribedGroup { group_id, error_code: ErrorCode::GroupIdNotFound.code(), error_message, ..Default::default() };
            };
            let members = consumers.members().iter().map(|(id, member)| {
                let (metadata, current) = (member.metadata(), member.current_assignment());
                Member {
                    member_id: (&**id).into(),
                    instance_id: metadata.instance_id.as_deref().map(Into::into),
                    rack_id: metadata.rack.as_deref().map(Into::into),
                    member_epoch: current.epoch,
                    client_id: (&*metadata.client_id).into(),
                    client_host: MEMBER_HOST.into(),
                    subscribed_topic_names: metadata.topics.iter().map(|topic| (&**topic).into()).collect(),
                    subscribed_topic_regex: Some(metadata.regex.as_deref().unwrap_or_default().into()),
                    assignment: assignment(&mut current.assigned.keys().chain(current.revoking.keys())),
                    target_assignment: assignment(&mut consumers.target_assignment(id).iter()),
                    member_type: i8::from(metadata.classic.is_none()),
                }
            });
            DescribedGroup {
                assignor_name: groups.describe(&group_id).map(|group| group.protocol).as_deref().unwrap_or_default().into(),
                group_id,
                group_state: group.state().name().into(),
                group_epoch: consumers.epoch(),
                assignment_epoch: consumers.assignment_epoch(),
                members: members.collect(),
                authorized_operations: authorized(request.include_authorized_operations, GROUP_OPERATIONS),
                ..Default::default()
            }
        };
        wire::ConsumerGroupDescribeResponse { groups: request.group_ids.into_iter().map(describe).collect(), ..Default::default() }
    })
}
