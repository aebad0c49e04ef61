//! Shares, each of which lets one user run one action and see its results.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Empty;
use crate::endpoint::endpoints;

endpoints! {
    GetActionShares { action }: Api GET "/rbac/shares/{ref}" => ActionShares;
    ShareAction { action }: Api POST "/rbac/shares/{ref}", body: NewShare => ActionShares;
    UnshareAction { action, user }: Api DELETE "/rbac/shares/{ref}/{name}" => Empty, status: NO_CONTENT;
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewShare {
    pub user: String,
}

/// The people who may run an action, besides administrators.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ActionShares {
    /// Users with whom it is shared.
    pub users: Vec<String>,
    /// Roles that permit running it.
    pub roles: Vec<String>,
    /// The team that owns it.
    pub team: Option<String>,
    /// Other teams that use it, or to which it is offered.
    #[serde(default)]
    pub other_teams: Vec<String>,
    /// The known users whose request would start now, by whatever right. Empty without RBAC.
    #[serde(default)]
    pub may_run: Vec<String>,
    /// Reasons why a share may give more or less than expected.
    pub warnings: Vec<String>,
}
