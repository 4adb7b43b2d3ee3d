//! Handlers for ACLs, SCRAM users and quotas. They respond like a cluster that has none of these configured.

use crate::serve::plan::RequestPlan;
use kafka_playground::kafka::errors::ErrorCode;
use kafka_playground::kafka::protocol::ReadOnlyApi;
use kafka_wire as wire;
use kafka_wire::create_acls_response::AclCreationResult;
use kafka_wire::delete_acls_response::DeleteAclsFilterResult;
use kafka_wire::describe_user_scram_credentials_response::DescribeUserScramCredentialsResult;

const DISABLED: ErrorCode = ErrorCode::SecurityDisabled;
const NO_AUTHORIZER: &str = "No Authorizer is configured.";

pub(super) fn describe_acls() -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::Other, |_| {
        let error_message = Some(NO_AUTHORIZER.into());
        wire::DescribeAclsResponse { error_code: DISABLED.code(), error_message, ..Default::default() }
    })
}

pub(super) fn create_acls(request: wire::CreateAclsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::Other, move |_| {
        let refused = AclCreationResult { error_code: DISABLED.code(), error_message: Some(NO_AUTHORIZER.into()) };
        wire::CreateAclsResponse { results: vec![refused; request.creations.len()], ..Default::default() }
    })
}

pub(super) fn delete_acls(request: wire::DeleteAclsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::Other, move |_| {
        let error_message = Some(NO_AUTHORIZER.into());
        let refused = DeleteAclsFilterResult { error_code: DISABLED.code(), error_message, matching_acls: Vec::new() };
        wire::DeleteAclsResponse { filter_results: vec![refused; request.filters.len()], ..Default::default() }
    })
}

pub(super) fn describe_client_quotas() -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::Other, |_| wire::DescribeClientQuotasResponse { entries: Some(Vec::new()), ..Default::default() })
}

pub(super) fn describe_user_scram_credentials(request: wire::DescribeUserScramCredentialsRequest) -> RequestPlan {
    RequestPlan::from_state(ReadOnlyApi::Other, |_| {
        let unknown = |user: wire::describe_user_scram_credentials_request::UserName| DescribeUserScramCredentialsResult {
            user: user.name,
            error_code: ErrorCode::ResourceNotFound.code(),
            ..Default::default()
        };
        let results = request.users.unwrap_or_default().into_iter().map(unknown).collect();
        wire::DescribeUserScramCredentialsResponse { results, ..Default::default() }
    })
}
