//! Users, and checks of their permissions.

use model::{PermissionGrant, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::accounts::UserAccount;
use crate::endpoint::endpoints;
use crate::executions::ExecutionRow;
use crate::inquiries::InquiryRow;
use crate::list::PageQuery;

endpoints! {
    ListUsers: Api GET "/users", query: PageQuery => Vec<User>;
    GetUserOverview: Api GET "/user/overview" => UserOverview;
    CheckOwnPermissions: Api POST "/user/may", body: PermissionChecks => OwnPermissions;
    CheckUserPermissions { name }: Api POST "/users/{name}/may", body: PermissionChecks => Vec<PermissionDecision>;
}

/// A user who was added, has logged in at least once, or has a role.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct User {
    pub name: String,
    /// The user is a program that may request tokens for other users.
    pub is_service: bool,
    /// The user was disabled or removed, so no credential is valid.
    pub is_locked_out: bool,
    pub roles: Vec<String>,
    pub has_sessions: bool,
    pub has_api_keys: bool,
    /// Null if it isn't among the latest sign-ins.
    pub last_sign_in: Option<Timestamp>,
    /// Absent in the responses of releases before 0.4.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<UserAccount>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PermissionChecks {
    /// At most 500.
    pub checks: Vec<PermissionCheck>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-validated-by-handler" = true))]
pub struct PermissionCheck {
    /// Name of the permission, such as `action_execute`.
    pub permission: String,
    /// Uid of the resource, such as `action:core:local`; for executions and inquiries that of the action. Absent for
    /// global permissions.
    pub uid: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct OwnPermissions {
    /// The result of each check, in their order.
    pub allowed: Vec<bool>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PermissionDecision {
    pub allowed: bool,
    /// Null if no role gives the permission.
    pub reason: Option<PermissionReason>,
    /// Says why the user is refused despite a role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
}

/// The content of the caller's start page.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct UserOverview {
    /// The first 500 enabled actions that the caller may run, sorted by ref.
    pub actions: Vec<RunnableAction>,
    pub has_more_actions: bool,
    /// `true` if all nodes apply `via` of new executions. Earlier releases ignore it.
    pub supports_via: Option<bool>,
    /// The latest 10 executions that the caller has started and may view, without tasks.
    pub executions: Vec<ExecutionRow>,
    /// The oldest 20 pending inquiries that the caller may answer.
    pub inquiries: Vec<InquiryRow>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RunnableAction {
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub title: Option<String>,
    pub description: Option<String>,
}

/// A role that gives a permission.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PermissionReason {
    pub role: String,
    /// The grant that suffices; null if the role gives the permission because it is a system role.
    pub grant: Option<PermissionGrant>,
}
