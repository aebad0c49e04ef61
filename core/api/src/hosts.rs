//! Registered hosts.

pub use model::host::login_test::{CheckState, LoginStep, LoginTest};
pub use model::host::{Host, HostSettings};
use model::{Id, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::endpoint::endpoints;
use crate::list::PageQuery;

endpoints! {
    ListHosts: Api GET "/hosts", query: HostListQuery => Vec<ListedHost>;
    GetHost { name }: Api GET "/hosts/{name}" => HostDetails;
    SetHost { name }: Api PUT "/hosts/{name}", body: HostSettings => Host;
    DeleteHost { name }: Api DELETE "/hosts/{name}" => Empty, status: NO_CONTENT;
    TestHost { name }: Api POST "/hosts/{name}/test", query: HostTestQuery => LoginTest;
    TrustHostKey { name }: Api POST "/hosts/{name}/trust", body: TrustedKey => Host;
    StartMaintenance { name }: Api PUT "/hosts/{name}/maintenance", body: NewMaintenance => Host;
    EndMaintenance { name }: Api DELETE "/hosts/{name}/maintenance" => Host;
    ReleaseHostLock { name }: Api DELETE "/hosts/{name}/lock" => Empty, status: NO_CONTENT;
    ListHostChoices: Api GET "/host_choices", query: HostChoicesQuery => Vec<HostChoice>;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct HostListQuery {
    /// Only the hosts of this group.
    pub group: Option<String>,
    /// Words that must all occur in the host's selectors, login or state, in any case.
    pub q: Option<String>,
    #[serde(flatten)]
    pub page: PageQuery,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ListedHost {
    #[serde(flatten)]
    pub host: Host,
    pub last_test: Option<LastLoginTest>,
    /// The host is locked, because work that has ended may still run there.
    #[serde(default)]
    pub has_kept_lock: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub protection: Vec<HostPolicy>,
}

/// An enabled policy that protects a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HostPolicy {
    /// Ref of the policy.
    pub policy: String,
    pub kind: crate::executions::ProtectionKind,
    /// The selector that covers the host.
    pub through: String,
    /// A description of the policy's effect, for display.
    pub description: String,
}

/// The latest test of a host's login. A change of its address, port, user or key discards the test.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct LastLoginTest {
    pub at: Timestamp,
    /// The node that made the test.
    pub node: String,
    /// Absent if the login worked.
    pub failed_step: Option<LoginStep>,
    /// The message of that step, if the caller may test the login.
    pub cause: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct HostDetails {
    #[serde(flatten)]
    pub host: Host,
    /// Those who have rights on the host, besides administrators. Null without RBAC, when all users have all rights.
    pub access: Option<Vec<HostAccess>>,
    /// The caller may start and end its maintenance.
    pub can_maintain: bool,
    /// The caller may test its login.
    pub can_test: bool,
    /// Null unless a run with the policy `action.concurrency.host` has locked the host.
    pub lock: Option<HostLock>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_test: Option<LastLoginTest>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub protection: Vec<HostPolicy>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct HostLock {
    /// The execution that uses the host, or whose work may still run there. Null if the caller may not view it.
    pub execution: Option<Id>,
    pub since: Timestamp,
    /// The reason, for people.
    pub message: String,
    /// Work that has ended may still run on the host. The lock stays until Squall sees its end, or a person releases it.
    pub is_kept: bool,
    /// The caller may release it now.
    pub can_release: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HostAccess {
    pub kind: HostAccessKind,
    pub name: String,
    /// The selector that covers the host.
    pub through: String,
    /// For a team, those of its actions.
    pub permissions: Vec<String>,
    /// The users who have the role, or the team's maintainers and operators.
    pub users: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum HostAccessKind {
    Team,
    Role,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TrustedKey {
    /// As `ssh-keygen -l` prints it: `SHA256:…`. It replaces the host's trusted keys.
    pub fingerprint: String,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMaintenance {
    pub reason: String,
    /// Such as `2h`. Without it, the maintenance lasts until somebody ends it.
    pub duration: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct HostChoicesQuery {
    /// Ref of an action, which needn't exist. If it is a team's and the caller may run it, the team's hosts are listed.
    pub action: Option<String>,
    /// Words that must all occur in the selector, in any case.
    pub q: Option<String>,
    #[serde(flatten)]
    pub page: PageQuery,
}

/// A group or host that a run may use.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct HostChoice {
    pub selector: String,
    /// Number of its hosts.
    pub hosts: usize,
    /// Number of those that are in maintenance.
    pub in_maintenance: usize,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct HostTestQuery {
    /// The pool from which to connect.
    pub pool: Option<String>,
}
