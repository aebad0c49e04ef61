//! The switch that turns RBAC on for all nodes.

use model::{RoleAssignment, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;

endpoints! {
    GetRbacStatus: Api GET "/rbac/switch", query: RbacStatusQuery => RbacStatus;
    EnableRbac: Api PUT "/rbac/switch", body: RbacSwitchInput => RbacStatus;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RbacStatusQuery {
    /// The user who would stay an administrator; by default the caller.
    pub administrator: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RbacSwitchInput {
    /// Must be `true`. Only the configuration can turn RBAC off.
    pub enabled: bool,
    /// The user who stays an administrator; by default the caller.
    pub administrator: Option<String>,
    /// Let nodes that have no other user run actions and sensors as their own, who can read the node's secrets.
    pub allow_node_user: Option<bool>,
}

/// The state of RBAC on the node that answers.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RbacStatus {
    pub enabled: bool,
    /// The value of `rbac.enable`, if the node sets it. It overrides the switch.
    pub configured: Option<bool>,
    /// The user who turned the switch on.
    pub enabled_by: Option<String>,
    pub enabled_at: Option<Timestamp>,
    /// Nodes on which RBAC is off whatever the switch says.
    pub exempt_nodes: Vec<String>,
    /// Absent if RBAC is on.
    pub plan: Option<RbacPlan>,
}

/// The effect of turning RBAC on.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RbacPlan {
    /// Reasons why it can't be turned on now.
    pub obstacles: Vec<String>,
    /// Nodes that need `allow_node_user`.
    pub nodes_without_action_user: Vec<String>,
    /// The assignments that will be created.
    pub assignments: Vec<RoleAssignment>,
    /// Users who already have an administrator's role.
    pub administrators: Vec<String>,
    /// The first 500 known users who lose full access, starting with those who have API keys, rules or executions.
    pub limited_users: Vec<LimitedUser>,
    /// Number of further such users.
    pub more_limited_users: usize,
    /// Other things that change.
    pub notes: Vec<String>,
}

/// A user whom roles will limit.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct LimitedUser {
    pub name: String,
    /// Without a role, the user loses all access.
    pub roles: Vec<String>,
    /// Number of enabled API keys, which have the user's permissions.
    pub api_keys: usize,
    /// Enabled rules that the user saved. They can use only the datastore keys and pools that the user may.
    pub rules: Vec<String>,
    /// The user has unfinished executions, to which the same applies.
    pub has_unfinished_executions: bool,
}
