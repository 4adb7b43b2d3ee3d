//! Routes the requests of brokers and administrators to their handlers (`ControllerApis`).

use super::{Controller, DeferredOutput};
use crate::effect::{Effects, Incoming};
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::MetadataRecord;
use crate::protocol::{AdminError, AdminRequest, Request, Response};
use crate::sim::Micros;

/// How many producer ids a broker gets at a time (ProducerIdsBlock.PRODUCER_ID_BLOCK_SIZE).
const PRODUCER_ID_BLOCK_SIZE: i32 = 1000;

impl Controller {
    /// Handles a request. The response is sent once all records written so far are committed.
    pub(super) fn on_controller_request(&mut self, now: Micros, incoming: Incoming, out: &mut Effects) {
        let answer = if self.is_active { self.handle_request(now, &incoming.request, out) } else { Err(ErrorCode::NotController) };
        let answer = DeferredOutput::Response(incoming.ticket, answer.unwrap_or_else(Response::Error));
        self.deferred.push((self.image.end_offset, answer));
    }

    fn handle_request(&mut self, now: Micros, request: &Request, out: &mut Effects) -> Result<Response, ErrorCode> {
        match request {
            Request::BrokerRegistration(request) => {
                let answer = self.register_broker(now, request)?;
                self.begin_session_checks(now, 0, out);
                Ok(answer)
            }
            Request::BrokerHeartbeat { broker, metadata_offset, want_fence, want_shut_down, offline_directories } => {
                let answer = self.on_heartbeat(now, *broker, *metadata_offset, *want_fence, *want_shut_down)?;
                self.begin_session_checks(now, 0, out);
                self.on_directories_offline(broker.id, offline_directories);
                Ok(answer)
            }
            Request::AssignReplicasToDirs { broker, replicas } => self.assign_replicas_to_dirs(*broker, replicas),
            Request::AlterPartition { broker, changes } => self.alter_partitions(*broker, changes),
            Request::AllocateProducerIds { .. } => {
                let (first, count) = (self.image.next_producer_id, PRODUCER_ID_BLOCK_SIZE);
                self.write(MetadataRecord::ProducerIds { next: first + i64::from(count) });
                Ok(Response::AllocateProducerIds { first, count })
            }
            Request::Inquiry(_) => Ok(Response::Inquiry),
            Request::Admin(request) => Ok(self.administer(request, out)),
            _ => Err(ErrorCode::UnsupportedVersion),
        }
    }

    fn administer(&mut self, request: &AdminRequest, out: &mut Effects) -> Response {
        let Err(refused) = self.apply_admin_request(request, out) else { return Response::Admin };
        self.defer_fact(Fact::AdminRefused { request: request.api(), error: refused.error, config: refused.config.clone() });
        Response::Refused(refused.into())
    }

    fn apply_admin_request(&mut self, request: &AdminRequest, out: &mut Effects) -> Result<(), AdminError> {
        match request {
            AdminRequest::CreateTopics(topics) => topics.iter().try_for_each(|t| self.create_topic(t, out)),
            AdminRequest::CreatePartitions { topic, count, replicas } => self.create_partitions(topic, *count, replicas.as_deref(), out),
            AdminRequest::DeleteTopics(topics) => topics.iter().try_for_each(|t| self.delete_topic(t)),
            AdminRequest::AlterConfigs { resource, configs } => self.alter_configs(resource, configs, out),
            AdminRequest::ElectLeaders { election, partition } => self.elect_leaders(*election, partition),
            AdminRequest::AlterPartitionReassignments { partition, replicas } => self.reassign(partition, replicas.as_deref()),
            AdminRequest::UnregisterBroker { broker } => self.unregister_broker(*broker),
            AdminRequest::Validate(request) => {
                let (image, written, said) = (self.image.clone(), self.batch.len(), self.deferred.len());
                let done = self.apply_admin_request(request, out);
                self.image = image;
                self.batch.truncate(written);
                self.deferred.truncate(said);
                done
            }
            // These requests are handled by a partition leader or a group coordinator, not by the controller.
            AdminRequest::DeleteRecords { .. }
            | AdminRequest::AlterConsumerGroupOffsets { .. }
            | AdminRequest::AlterShareGroupOffsets { .. } => Err(ErrorCode::UnsupportedVersion.into()),
        }
    }
}
