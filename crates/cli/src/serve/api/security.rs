//! Handlers for SASL, ACLs and SCRAM users. They respond like a cluster that has none of these configured.

use crate::serve::plan::{RequestPlan, distinct};
use kafka_playground::kafka::errors::ErrorCode;
use kafka_wire as wire;
use kafka_wire::create_acls_response::AclCreationResult;
use kafka_wire::delete_acls_response::DeleteAclsFilterResult;
use kafka_wire::describe_user_scram_credentials_response::DescribeUserScramCredentialsResult;

const DISABLED: ErrorCode = ErrorCode::SecurityDisabled;
const NO_AUTHORIZER: &str = "No Authorizer is configured.";

/// The code of `UNKNOWN` in each of the enums that an ACL consists of. A broker cannot parse a request that has it.
const UNKNOWN: i8 = 0;

const ILLEGAL_SASL_STATE: i16 = 34;

/// A client gets this response only if no login is due (`KafkaApis.handleSaslHandshakeRequest`). The connection answers a login itself.
pub(super) fn sasl_handshake() -> RequestPlan {
    RequestPlan::fixed(wire::SaslHandshakeResponse { error_code: ILLEGAL_SASL_STATE, ..Default::default() })
}

pub(super) fn sasl_authenticate() -> RequestPlan {
    let error_message = Some("SaslAuthenticate request received after successful authentication".into());
    RequestPlan::fixed(wire::SaslAuthenticateResponse { error_code: ILLEGAL_SASL_STATE, error_message, ..Default::default() })
}

pub(super) fn describe_acls(request: wire::DescribeAclsRequest) -> RequestPlan {
    if [request.resource_type_filter, request.pattern_type_filter, request.operation, request.permission_type].contains(&UNKNOWN) {
        return RequestPlan::close();
    }
    let error_message = Some("No Authorizer is configured on the broker".into());
    RequestPlan::fixed(wire::DescribeAclsResponse { error_code: DISABLED.code(), error_message, ..Default::default() })
}

pub(super) fn create_acls(request: wire::CreateAclsRequest) -> RequestPlan {
    if request
        .creations
        .iter()
        .any(|acl| [acl.resource_type, acl.resource_pattern_type, acl.operation, acl.permission_type].contains(&UNKNOWN))
    {
        return RequestPlan::close();
    }
    let refused = AclCreationResult { error_code: DISABLED.code(), error_message: Some(NO_AUTHORIZER.into()) };
    RequestPlan::fixed(wire::CreateAclsResponse { results: vec![refused; request.creations.len()], ..Default::default() })
}

pub(super) fn delete_acls(request: wire::DeleteAclsRequest) -> RequestPlan {
    if request
        .filters
        .iter()
        .any(|acl| [acl.resource_type_filter, acl.pattern_type_filter, acl.operation, acl.permission_type].contains(&UNKNOWN))
    {
        return RequestPlan::close();
    }
    let refused =
        DeleteAclsFilterResult { error_code: DISABLED.code(), error_message: Some(NO_AUTHORIZER.into()), matching_acls: Vec::new() };
    RequestPlan::fixed(wire::DeleteAclsResponse { filter_results: vec![refused; request.filters.len()], ..Default::default() })
}

pub(super) fn describe_user_scram_credentials(request: wire::DescribeUserScramCredentialsRequest) -> RequestPlan {
    let users = distinct(request.users.unwrap_or_default().into_iter().map(|user| user.name), Clone::clone);
    let results = users.into_iter().map(|(user, is_repeated)| {
        let (error, message) = match is_repeated {
            true => (ErrorCode::DuplicateResource, "Cannot describe SCRAM credentials for the same user twice in a single request"),
            false => (ErrorCode::ResourceNotFound, "Attempt to describe a user credential that does not exist"),
        };
        let error_message = Some(format!("{message}: {user}").into());
        DescribeUserScramCredentialsResult { user, error_code: error.code(), error_message, ..Default::default() }
    });
    RequestPlan::fixed(wire::DescribeUserScramCredentialsResponse { results: results.collect(), ..Default::default() })
}
