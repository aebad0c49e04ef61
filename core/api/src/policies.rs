//! Policies, their types, and the permits of concurrency policies.

pub use model::Policy;
use model::{Id, Object, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Empty;
use crate::definitions::PolicyDefinition;
use crate::endpoint::endpoints;
use crate::list::ListQuery;

endpoints! {
    ListPolicyTypes: Api GET "/policytypes", query: PolicyTypeListQuery => Vec<PolicyType>;
    GetPolicyType { reference }: Api GET "/policytypes/{ref}" => PolicyType;
    ListPolicies: Api GET "/policies", query: PolicyListQuery => Vec<Policy>;
    CreatePolicy: Api POST "/policies", body: PolicyDefinition => Policy, status: CREATED;
    GetPolicy { reference }: Api GET "/policies/{ref}" => Policy;
    UpdatePolicy { reference }: Api PUT "/policies/{ref}", body: PolicyDefinition => Policy;
    DeletePolicy { reference }: Api DELETE "/policies/{ref}" => Empty, status: NO_CONTENT;
    GetPolicyPermits { reference }: Api GET "/policies/{ref}/permits" => PolicyPermits;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PolicyTypeListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    /// Only types with one of these names.
    #[serde(default)]
    pub name: Vec<String>,
    pub resource_type: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PolicyListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    pub name: Option<String>,
    pub pack: Option<String>,
}

/// A built-in kind of policy.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PolicyType {
    pub name: String,
    pub description: String,
    /// Kind of resource that its policies apply to.
    pub resource_type: String,
    pub enabled: bool,
    /// StackStorm's Python module for this type.
    pub module: String,
    /// Maps parameter names to schemas.
    pub parameters: Object,
    pub id: Id,
    #[serde(rename = "ref")]
    pub reference: String,
    pub uid: String,
}

/// The executions that run under a concurrency policy, and those that wait for it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PolicyPermits {
    /// Null for other kinds of policies.
    pub threshold: Option<i64>,
    /// Number of permits in use, counted up to 100.
    pub held: usize,
    /// The holders that the caller may view, oldest first.
    pub holders: Vec<PermitExecution>,
    /// Number of waiting executions, counted up to 1000.
    pub waiting: usize,
    /// The oldest 100 waiters that the caller may view.
    pub waiters: Vec<PermitExecution>,
}

/// An execution that holds a permit or waits for one.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PermitExecution {
    pub id: Id,
    pub action: String,
    pub user: Option<String>,
    /// Executions with the same key share a threshold. A policy with attributes has a key for each combination of their
    /// values.
    pub key: String,
    /// When it got the permit, or began to wait.
    pub since: Timestamp,
}
