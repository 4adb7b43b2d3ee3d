//! Handlers that describe and alter the quotas of clients. The simulation has only the byte rates of client ids, and keeps them as
//! configurations.

use crate::serve::plan::{AdminOutcome, RequestPlan, distinct, invalid_request, nullable_string};
use kafka_playground::kafka::config::{self, Scope};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::metadata::ConfigResource;
use kafka_playground::kafka::protocol::{AdminError, AdminRequest, AlterConfigOp, ReadOnlyApi};
use kafka_wire::alter_client_quotas_request::{EntityData, OpData};
use kafka_wire::describe_client_quotas_request::ComponentData;
use kafka_wire::{self as wire, alter_client_quotas_response as altered, describe_client_quotas_response as described};
use std::collections::BTreeMap;
use std::rc::Rc;

// ClientQuotaEntity
const CLIENT_ID: &str = "client-id";
const USER: &str = "user";
const IP: &str = "ip";

// ---- describing

// DescribeClientQuotasRequest.MATCH_TYPE_*
const MATCH_EXACT: i8 = 0;
const MATCH_DEFAULT: i8 = 1;
const MATCH_ANY: i8 = 2;

/// Handles DescribeClientQuotas. A filter for users or addresses is valid and matches nothing, because they can't have quotas.
pub(super) fn describe_client_quotas(request: wire::DescribeClientQuotasRequest) -> RequestPlan {
    if let Err(refused) = check_filter(&request.components) {
        let AdminOutcome { error_code, error_message } = refused.into();
        return RequestPlan::fixed(wire::DescribeClientQuotasResponse { error_code, error_message, entries: None, ..Default::default() });
    }
    RequestPlan::from_state(ReadOnlyApi::Other, move |at| {
        let is_asked = |id: Option<&str>| match &request.components[..] {
            [] => !request.strict,
            [only] => only.entity_type == CLIENT_ID && (only.match_type == MATCH_ANY || only.r#match.as_deref() == id),
            _ => false,
        };
        let entries = at.image().configs.iter().filter_map(|(resource, quotas)| {
            let ConfigResource::Client(id) = resource else { return None };
            let values =
                quotas.iter().filter_map(|(key, value)| Some(described::ValueData { key: (&**key).into(), value: value.parse().ok()? }));
            (is_asked(id.as_deref()) && !quotas.is_empty()).then(|| described::EntryData {
                entity: vec![described::EntityData { entity_type: CLIENT_ID.into(), entity_name: id.as_deref().map(Into::into) }],
                values: values.collect(),
            })
        });
        wire::DescribeClientQuotasResponse { entries: Some(entries.collect()), ..Default::default() }
    })
}

/// Validates a filter (`ClientQuotasImage.describe`).
fn check_filter(components: &[ComponentData]) -> Result<(), AdminError> {
    for (index, component) in components.iter().enumerate() {
        let kind = &*component.entity_type;
        let message = match (component.match_type, &component.r#match) {
            _ if kind.is_empty() => "Invalid empty entity type.".to_owned(),
            _ if components[..index].iter().any(|earlier| earlier.entity_type == kind) => {
                format!("Entity type {kind} cannot appear more than once in the filter.")
            }
            _ if ![CLIENT_ID, USER, IP].contains(&kind) => {
                return Err((ErrorCode::UnsupportedVersion, format!("Unsupported entity type {kind}")).into());
            }
            (MATCH_EXACT, Some(_)) | (MATCH_DEFAULT | MATCH_ANY, None) => continue,
            (MATCH_EXACT, None) => "Request specified MATCH_TYPE_EXACT, but set match string to null.".to_owned(),
            (MATCH_DEFAULT, Some(_)) => "Request specified MATCH_TYPE_DEFAULT, but also specified a match string.".to_owned(),
            (MATCH_ANY, Some(_)) => "Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.".to_owned(),
            (other, _) => format!("Unknown match type {other}"),
        };
        return Err(invalid_request(message));
    }
    if components.len() > 1 && components.iter().any(|component| component.entity_type == IP) {
        return Err(invalid_request(
            "Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.",
        ));
    }
    Ok(())
}

// ---- altering

/// The name for each entity type. `None` stands for the default.
type Entity = BTreeMap<wire::ByteString, Option<wire::ByteString>>;

pub(super) fn alter_client_quotas(request: wire::AlterClientQuotasRequest) -> RequestPlan {
    let entity = |parts: Vec<EntityData>| Entity::from_iter(parts.into_iter().map(|part| (part.entity_type, part.entity_name)));
    let entries = request.entries.into_iter().map(|entry| (entity(entry.entity), entry.ops));
    let requests = distinct(entries, |(entity, _)| entity.clone()).into_iter().map(|((entity, operations), is_repeated)| {
        let alter = alter_request(&entity, &operations, is_repeated);
        (entity, alter.map(|alter| alter.with_validate_only(request.validate_only)))
    });
    RequestPlan::admin(requests.collect(), |outcomes, _| {
        let entries = outcomes.into_iter().map(|(entity, AdminOutcome { error_code, error_message })| {
            let entity = entity.into_iter().map(|(entity_type, entity_name)| altered::EntityData { entity_type, entity_name });
            altered::EntryData { error_code, error_message, entity: entity.collect() }
        });
        wire::AlterClientQuotasResponse { entries: entries.collect(), ..Default::default() }
    })
}

/// Validates the changes to one entity (`ClientQuotaControlManager.alterClientQuotas`).
fn alter_request(entity: &Entity, operations: &[OpData], is_repeated: bool) -> Result<AdminRequest, AdminError> {
    // Kafka reports a repeated key as a repeated entity.
    if is_repeated || distinct(operations, |operation| &operation.key).len() < operations.len() {
        let parts = Vec::from_iter(entity.iter().map(|(kind, name)| format!("{kind}={}", name.as_deref().unwrap_or("null"))));
        return Err(invalid_request(format!("Ignoring duplicate entity ClientQuotaEntity(entries={{{}}})", parts.join(", "))));
    }
    let resource = ConfigResource::Client(client_id(entity)?);
    let change = |operation: &OpData| {
        let change = if operation.remove { AlterConfigOp::Delete } else { AlterConfigOp::Set(byte_rate(operation)?.to_string().into()) };
        Ok((Rc::from(&*operation.key), change))
    };
    Ok(AdminRequest::AlterConfigs { resource, configs: operations.iter().map(change).collect::<Result<_, AdminError>>()? })
}

/// Returns the client id that an entity consists of, or `None` for the default.
fn client_id(entity: &Entity) -> Result<Option<Rc<str>>, AdminError> {
    for (kind, name) in entity {
        let message = match &**kind {
            CLIENT_ID | USER | IP if name.as_deref() == Some("") => format!("Empty {kind} not supported"),
            CLIENT_ID => continue,
            USER | IP => format!("Quotas for the entity type {kind} are not simulated. Use {CLIENT_ID} alone."),
            _ => format!("Unhandled client quota entity type: {kind}"),
        };
        return Err(invalid_request(message));
    }
    entity.values().next().map(nullable_string).ok_or_else(|| invalid_request("Invalid empty client quota entity"))
}

/// Validates the value that an operation sets (`ClientQuotaControlManager.validateQuotaKeyValue`).
fn byte_rate(&OpData { ref key, value, .. }: &OpData) -> Result<i64, AdminError> {
    Err(invalid_request(match config::lookup(Scope::Quota, key) {
        None => format!("Invalid configuration key {key}"),
        Some(_) if value <= 0.0 || value.is_nan() => format!("Quota {key} must be greater than 0"),
        Some(known) if !known.simulated => format!("Quota {key} is not simulated. Use producer_byte_rate or consumer_byte_rate."),
        Some(_) if value > i64::MAX as f64 => format!("Proposed value for {key} is too large for a LONG."),
        Some(_) if value.fract() > 1e-6 => format!("{key} cannot be a fractional value."),
        Some(_) => return Ok(value as i64),
    }))
}
