//! Handlers for share groups (KIP-932): membership, fetching and acknowledging records, and the admin APIs.

use super::fetch::encode_batches;
use super::groups::MEMBER_HOST;
use crate::serve::plan::{RequestContext, RequestPlan, group_by_topic, topic_uuid};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::share::{
    Acknowledgement, AcknowledgementBatch, Acknowledgements, ShareFetchRequest, ShareFetchedPartition, ShareRequest, ShareResponse,
};
use kafka_playground::kafka::protocol::{PartitionError, ReadOnlyApi, Request, Response};
use kafka_playground::kafka::record::share::{ShareKey, ShareState};
use kafka_playground::kafka::record::{Topic, TopicId, TopicPartition};
use kafka_playground::sim::MILLISECOND;
use kafka_wire::alter_share_group_offsets_response::{AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic};
use kafka_wire::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic;
use kafka_wire::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup, DescribeShareGroupOffsetsResponsePartition, DescribeShareGroupOffsetsResponseTopic,
};
use kafka_wire::{self as wire, ByteString, share_acknowledge_response as acknowledge, share_fetch_response as fetch};
use std::rc::Rc;

/// The `ShareAcquireMode` in which `max_records` is a strict limit.
const RECORD_LIMIT: i8 = 1;

/// Builds the simulation request that deletes a share group.
pub(super) fn delete_group_request(group: Rc<str>) -> Request {
    Request::Share(ShareRequest::DeleteOffsets { group, topic: None })
}

fn into_share_response(response: Response) -> Result<ShareResponse, ErrorCode> {
    match response {
        Response::Share(response) => Ok(*response),
        Response::Error(error) => Err(error),
        _ => Err(ErrorCode::UnknownServerError),
    }
}

// ---- members

pub(super) fn heartbeat(request: wire::ShareGroupHeartbeatRequest, at: &RequestContext) -> RequestPlan {
    use wire::share_group_heartbeat_response::{Assignment, TopicPartitions};
    let topics = request.subscribed_topic_names.map(|names| {
        let mut topics: Vec<Topic> = names.iter().map(|name| (&**name).into()).collect();
        topics.sort();
        topics.dedup();
        topics
    });
    let heartbeat = ShareRequest::Heartbeat {
        group: (&*request.group_id).into(),
        member_id: (&*request.member_id).into(),
        client_id: at.client_id.into(),
        epoch: request.member_epoch,
        topics,
    };
    RequestPlan::single(Request::Share(heartbeat), move |response, at| {
        let (epoch, interval, assignment) = match into_share_response(response) {
            Ok(ShareResponse::Heartbeat { epoch, interval, assignment }) => (epoch, interval, assignment),
            other => {
                let error = other.err().unwrap_or(ErrorCode::UnknownServerError);
                return wire::ShareGroupHeartbeatResponse { error_code: error.code(), ..Default::default() };
            }
        };
        let image = at.image();
        let topics = group_by_topic(assignment.into_iter().map(|of| (of.clone(), of.partition))).into_iter();
        let known = topics.filter_map(|(topic, partitions)| Some((image.topics.get(&topic)?.id, partitions)));
        let topic_partitions = known.map(|(id, partitions)| TopicPartitions { topic_id: topic_uuid(id), partitions }).collect();
        wire::ShareGroupHeartbeatResponse {
            member_id: Some(request.member_id),
            member_epoch: epoch,
            heartbeat_interval_ms: i32::try_from(interval / MILLISECOND).unwrap_or(i32::MAX),
            assignment: Some(Assignment { topic_partitions }).filter(|_| epoch >= 0),
            ..Default::default()
        }
    })
}

// ---- records

/// Converts and validates a partition's acknowledgement batches. Each batch has either one type for all its offsets or one type per offset.
/// Returns `None` if the batches are invalid (`KafkaApis.validateAcknowledgementBatches`).
fn parse_acknowledgements<'a>(said: impl Iterator<Item = (i64, i64, &'a [i8])>) -> Option<Vec<AcknowledgementBatch>> {
    let answer = |kind: i8| match kind {
        0 => Some(None),
        1 => Some(Some(Acknowledgement::Accept)),
        2 => Some(Some(Acknowledgement::Release)),
        3 => Some(Some(Acknowledgement::Reject)),
        4 => Some(Some(Acknowledgement::Renew)),
        _ => None,
    };
    let mut batches: Vec<AcknowledgementBatch> = Vec::new();
    for (first, last, kinds) in said {
        let is_next = batches.last().is_none_or(|before| before.last < first) && 0 <= first && first <= last;
        if !is_next || kinds.is_empty() || kinds.len() > 1 && last - first != kinds.len() as i64 - 1 {
            return None;
        }
        if let [only] = kinds {
            batches.push(AcknowledgementBatch { first, last, acknowledge_type: answer(*only)? });
            continue;
        }
        for (offset, kind) in (first..).zip(kinds) {
            let answer = answer(*kind)?;
            match batches.last_mut().filter(|before| before.last + 1 == offset && before.acknowledge_type == answer) {
                Some(before) => before.last = offset,
                None => batches.push(AcknowledgementBatch { first: offset, last: offset, acknowledge_type: answer }),
            }
        }
    }
    Some(batches)
}

/// Resolves a topic id and a partition index. Returns `None` if the topic id is unknown.
fn partition(at: &RequestContext, topic_id: u128, index: i32) -> Option<(TopicPartition, TopicId)> {
    let topic = at.topic("", topic_id)?;
    let id = at.image().topics.get(&topic)?.id;
    Some((TopicPartition::new(&topic, index), id))
}

pub(super) fn share_fetch(request: wire::ShareFetchRequest, at: &RequestContext) -> RequestPlan {
    let (mut partitions, mut acknowledgements, mut unknown) = (Vec::new(), Acknowledgements::new(), Vec::new());
    let mut refused = Vec::new();
    for topic in &request.topics {
        for asked in &topic.partitions {
            let Some((partition, id)) = partition(at, topic.topic_id, asked.partition_index) else {
                unknown.push((topic.topic_id, asked.partition_index));
                continue;
            };
            let said = asked.acknowledgement_batches.iter();
            match parse_acknowledgements(said.map(|batch| (batch.first_offset, batch.last_offset, &*batch.acknowledge_types))) {
                Some(answers) if answers.is_empty() => {}
                Some(answers) => acknowledgements.push((partition.clone(), answers)),
                None => refused.push((partition.clone(), ErrorCode::InvalidRequest)),
            }
            partitions.push((partition, id));
        }
    }
    let forgotten = request.forgotten_topics_data.iter();
    let forgotten = forgotten.flat_map(|topic| topic.partitions.iter().filter_map(|index| partition(at, topic.topic_id, *index)));
    let (group, member_id) = (text(&request.group_id), text(&request.member_id));
    let asked = match request.share_session_epoch {
        // A negative epoch closes the session, so only acknowledge and do not fetch.
        session_epoch @ ..0 => ShareRequest::Acknowledge { group: group.clone(), member_id, session_epoch, acknowledgements },
        session_epoch => ShareRequest::Fetch(Box::new(ShareFetchRequest {
            group: group.clone(),
            member_id,
            session_epoch,
            max_wait: i64::from(request.max_wait_ms) * MILLISECOND,
            min_bytes: request.min_bytes,
            max_bytes: request.max_bytes,
            max_records: request.max_records,
            record_limit: request.share_acquire_mode == RECORD_LIMIT,
            partitions,
            forgotten: forgotten.collect(),
            acknowledgements,
        })),
    };
    RequestPlan::single(Request::Share(asked), move |response, at| {
        let (records, acknowledged) = match into_share_response(response) {
            Ok(ShareResponse::Fetch { records, acknowledged }) => (records, acknowledged),
            Ok(ShareResponse::Acknowledge(acknowledged)) => (Vec::new(), acknowledged),
            Ok(_) => (Vec::new(), Vec::new()),
            Err(error) => return wire::ShareFetchResponse { error_code: error.code(), ..Default::default() },
        };
        let image = at.image();
        let mut data: Vec<(TopicPartition, fetch::PartitionData)> = records.into_iter().map(|got| fetched(got, at)).collect();
        for (partition, error) in acknowledged.into_iter().chain(refused) {
            match data.iter_mut().find(|(of, _)| *of == partition) {
                Some((_, data)) => data.acknowledge_error_code = error.code(),
                None => {
                    let partition_index = partition.partition;
                    data.push((
                        partition,
                        fetch::PartitionData { partition_index, acknowledge_error_code: error.code(), ..Default::default() },
                    ));
                }
            }
        }
        let leaders = data.iter().map(|(_, data)| data.current_leader.leader_id);
        let endpoint = |(node_id, (host, port))| fetch::NodeEndpoint { node_id, host, port, rack: None };
        let node_endpoints = at.leader_endpoints(leaders).map(endpoint).collect();
        let topics = group_by_topic(data).into_iter().filter_map(|(topic, partitions)| {
            Some(fetch::ShareFetchableTopicResponse { topic_id: topic_uuid(image.topics.get(&topic)?.id), partitions })
        });
        let unknown = unknown.into_iter().map(|(topic_id, partition_index)| {
            let failed = fetch::PartitionData { partition_index, error_code: ErrorCode::UnknownTopicId.code(), ..Default::default() };
            fetch::ShareFetchableTopicResponse { topic_id, partitions: vec![failed] }
        });
        wire::ShareFetchResponse {
            acquisition_lock_timeout_ms: lock_timeout_ms(&group, at),
            responses: topics.chain(unknown).collect(),
            node_endpoints,
            ..Default::default()
        }
    })
}

fn text(text: &Option<ByteString>) -> Rc<str> {
    text.as_deref().unwrap_or_default().into()
}

fn lock_timeout_ms(group: &Rc<str>, at: &RequestContext) -> i32 {
    at.broker().map_or(0, |broker| i32::try_from(broker.share_limits(group).lock_duration / MILLISECOND).unwrap_or(i32::MAX))
}

/// Returns the current leader and its epoch if the client asked the wrong broker (KIP-951), and (-1, -1) otherwise.
fn leader(partition: &TopicPartition, error: ErrorCode, at: &RequestContext) -> (i32, i32) {
    let is_elsewhere = matches!(error, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch);
    at.image().partition(partition).filter(|_| is_elsewhere).map_or((-1, -1), |known| (known.leader, known.leader_epoch))
}

fn fetched(got: ShareFetchedPartition, at: &RequestContext) -> (TopicPartition, fetch::PartitionData) {
    let acquired = got.acquired.iter().map(|acquired| fetch::AcquiredRecords {
        first_offset: acquired.first,
        last_offset: acquired.last,
        delivery_count: i16::try_from(acquired.delivery_count).unwrap_or(i16::MAX),
    });
    let (leader_id, leader_epoch) = leader(&got.partition, got.error, at);
    let data = fetch::PartitionData {
        partition_index: got.partition.partition,
        error_code: got.error.code(),
        current_leader: fetch::LeaderIdAndEpoch { leader_id, leader_epoch },
        records: encode_batches(&got.batches, at.world.outside_clock_offset_ms()),
        acquired_records: acquired.collect(),
        ..Default::default()
    };
    (got.partition, data)
}

pub(super) fn share_acknowledge(request: wire::ShareAcknowledgeRequest, at: &RequestContext) -> RequestPlan {
    let (mut acknowledgements, mut refused) = (Acknowledgements::new(), Vec::new());
    for topic in &request.topics {
        for asked in &topic.partitions {
            let Some((partition, _)) = partition(at, topic.topic_id, asked.partition_index) else { continue };
            let said = asked.acknowledgement_batches.iter();
            match parse_acknowledgements(said.map(|batch| (batch.first_offset, batch.last_offset, &*batch.acknowledge_types))) {
                Some(answers) => acknowledgements.push((partition, answers)),
                None => refused.push((partition, ErrorCode::InvalidRequest)),
            }
        }
    }
    let (group, member_id, session_epoch) = (text(&request.group_id), text(&request.member_id), request.share_session_epoch);
    let asked = ShareRequest::Acknowledge { group: group.clone(), member_id, session_epoch, acknowledgements };
    RequestPlan::single(Request::Share(asked), move |response, at| {
        let results = match into_share_response(response) {
            Ok(ShareResponse::Acknowledge(results)) => results,
            Ok(_) => Vec::new(),
            Err(error) => return wire::ShareAcknowledgeResponse { error_code: error.code(), ..Default::default() },
        };
        let image = at.image();
        let data = |(partition, error): PartitionError| {
            let (leader_id, leader_epoch) = leader(&partition, error, at);
            let data = acknowledge::PartitionData {
                partition_index: partition.partition,
                error_code: error.code(),
                current_leader: acknowledge::LeaderIdAndEpoch { leader_id, leader_epoch },
                ..Default::default()
            };
            (partition, data)
        };
        let topics = group_by_topic(results.into_iter().chain(refused).map(data)).into_iter().filter_map(|(topic, partitions)| {
            Some(acknowledge::ShareAcknowledgeTopicResponse { topic_id: topic_uuid(image.topics.get(&topic)?.id), partitions })
        });
        wire::ShareAcknowledgeResponse {
            acquisition_lock_timeout_ms: lock_timeout_ms(&group, at),
            responses: topics.collect(),
            ..Default::default()
        }
    })
}

// ---- admin APIs

pub(super) fn describe(request: wire::ShareGroupDescribeRequest) -> RequestPlan {
    use wire::share_group_describe_response::{Assignment, DescribedGroup, Member, TopicPartitions};
    RequestPlan::from_state(ReadOnlyApi::DescribeGroups, move |at| {
        let image = at.image();
        let describe = |group_id: ByteString| {
            let found = at.broker().ok_or(ErrorCode::CoordinatorNotAvailable).and_then(|broker| {
                broker.groups.check_is_coordinator(&group_id)?;
                broker.share.groups.get(&group_id).ok_or(ErrorCode::GroupIdNotFound)
            });
            let group = match found {
                Ok(group) => group,
                Err(error) => return DescribedGroup { group_id, error_code: error.code(), ..Default::default() },
            };
            let members = group.members().iter().map(|(id, member)| {
                let topics = group_by_topic(member.assignment.iter().map(|of| (of.clone(), of.partition))).into_iter();
                let known = topics.filter_map(|(topic, partitions)| {
                    Some(TopicPartitions { topic_id: topic_uuid(image.topics.get(&topic)?.id), topic_name: (&*topic).into(), partitions })
                });
                Member {
                    member_id: (&**id).into(),
                    member_epoch: member.epoch,
                    client_id: (&*member.client_id).into(),
                    client_host: MEMBER_HOST.into(),
                    subscribed_topic_names: member.topics.iter().map(|topic| (&**topic).into()).collect(),
                    assignment: Assignment { topic_partitions: known.collect() },
                    ..Default::default()
                }
            });
            DescribedGroup {
                group_id,
                group_state: group.state().name().into(),
                group_epoch: group.epoch(),
                assignment_epoch: group.assignment_epoch(),
                assignor_name: "simple".into(),
                members: members.collect(),
                ..Default::default()
            }
        };
        wire::ShareGroupDescribeResponse { groups: request.group_ids.into_iter().map(describe).collect(), ..Default::default() }
    })
}

/// Handles DescribeShareGroupOffsets. Start offsets come from the share coordinators, and the lag from each partition leader's high
/// watermark.
pub(super) fn describe_offsets(request: wire::DescribeShareGroupOffsetsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::DescribeGroups, move |at| {
        let describe = |group: wire::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup| {
            let brokers = || at.world.brokers.values();
            let states: Vec<(&ShareKey, &ShareState)> =
                brokers().flat_map(|broker| broker.share.coordinator.states(&group.group_id)).collect();
            let partition = |of: &TopicPartition| {
                let state = states.iter().find(|(key, _)| key.partition == *of).map(|(_, state)| *state);
                let leader = brokers().filter_map(|broker| broker.replicas.get(of)).find(|replica| replica.leader_state().is_some());
                let start_offset = state.map_or(-1, |state| state.start_offset);
                let done = |state: &ShareState| -> i64 {
                    state.batches.iter().filter(|batch| batch.state.is_terminal()).map(|batch| batch.last - batch.first + 1).sum()
                };
                let lag = leader.zip(state).filter(|_| start_offset >= 0);
                DescribeShareGroupOffsetsResponsePartition {
                    partition_index: of.partition,
                    start_offset,
                    leader_epoch: state.map_or(0, |state| state.leader_epoch.max(0)),
                    lag: lag.map_or(-1, |(leader, state)| leader.high_watermark - start_offset - done(state)),
                    ..Default::default()
                }
            };
            let asked: Vec<TopicPartition> = match &group.topics {
                Some(topics) => topics
                    .iter()
                    .flat_map(|topic| {
                        let name: Topic = (&*topic.topic_name).into();
                        topic.partitions.iter().map(move |index| TopicPartition::new(&name, *index))
                    })
                    .collect(),
                None => states.iter().map(|(key, _)| key.partition.clone()).collect(),
            };
            let image = at.image();
            let topics = group_by_topic(asked.iter().map(|of| (of.clone(), partition(of)))).into_iter();
            let topics = topics.map(|(topic, partitions)| DescribeShareGroupOffsetsResponseTopic {
                topic_name: (&*topic).into(),
                topic_id: image.topics.get(&topic).map_or(0, |topic| topic_uuid(topic.id)),
                partitions,
            });
            DescribeShareGroupOffsetsResponseGroup { topics: topics.collect(), group_id: group.group_id, ..Default::default() }
        };
        wire::DescribeShareGroupOffsetsResponse { groups: request.groups.into_iter().map(describe).collect(), ..Default::default() }
    })
}

pub(super) fn alter_offsets(request: wire::AlterShareGroupOffsetsRequest) -> RequestPlan {
    let group: Rc<str> = (&*request.group_id).into();
    let alter = request.topics.iter().flat_map(|topic| {
        let name: Topic = (&*topic.topic_name).into();
        let group = group.clone();
        topic.partitions.iter().map(move |asked| {
            let partition = TopicPartition::new(&name, asked.partition_index);
            let request = ShareRequest::AlterOffsets { group: group.clone(), partition: partition.clone(), offset: asked.start_offset };
            (partition, Request::Share(request))
        })
    });
    RequestPlan::multiple(alter.collect(), |responses, at| {
        let errors: Vec<_> = responses
            .into_iter()
            .map(|(partition, response)| (partition, into_share_response(response).err().unwrap_or(ErrorCode::None)))
            .collect();
        // A group-level error becomes the response's top-level error.
        let of_group =
            errors.iter().map(|(_, error)| *error).find(|error| !matches!(error, ErrorCode::None | ErrorCode::UnknownTopicOrPartition));
        let image = at.image();
        let result = |(partition, error): PartitionError| {
            let result = AlterShareGroupOffsetsResponsePartition {
                partition_index: partition.partition,
                error_code: error.code(),
                ..Default::default()
            };
            (partition, result)
        };
        let topics =
            group_by_topic(errors.into_iter().map(result)).into_iter().map(|(topic, partitions)| AlterShareGroupOffsetsResponseTopic {
                topic_name: (&*topic).into(),
                topic_id: image.topics.get(&topic).map_or(0, |topic| topic_uuid(topic.id)),
                partitions,
            });
        let error_code = of_group.unwrap_or(ErrorCode::None).code();
        wire::AlterShareGroupOffsetsResponse { error_code, responses: topics.collect(), ..Default::default() }
    })
}

pub(super) fn delete_offsets(request: wire::DeleteShareGroupOffsetsRequest) -> RequestPlan {
    let group: Rc<str> = (&*request.group_id).into();
    let delete = request.topics.into_iter().map(|topic| {
        let request = ShareRequest::DeleteOffsets { group: group.clone(), topic: Some((&*topic.topic_name).into()) };
        (topic.topic_name, Request::Share(request))
    });
    RequestPlan::multiple(delete.collect(), |responses, at| {
        let image = at.image();
        let errors: Vec<_> = responses
            .into_iter()
            .map(|(topic, response)| (topic, into_share_response(response).err().unwrap_or(ErrorCode::None)))
            .collect();
        let of_group =
            errors.iter().map(|(_, error)| *error).find(|error| !matches!(error, ErrorCode::None | ErrorCode::UnknownTopicOrPartition));
        let topics = errors.into_iter().map(|(topic_name, error)| DeleteShareGroupOffsetsResponseTopic {
            topic_id: image.topics.get(&*topic_name).map_or(0, |topic| topic_uuid(topic.id)),
            topic_name,
            error_code: error.code(),
            ..Default::default()
        });
        let error_code = of_group.unwrap_or(ErrorCode::None).code();
        wire::DeleteShareGroupOffsetsResponse { error_code, responses: topics.collect(), ..Default::default() }
    })
}
