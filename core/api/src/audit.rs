//! The audit log.

pub use model::AuditEntry;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::endpoints;
use crate::list::ListQuery;

endpoints! {
    ListAuditEntries: Api GET "/audit", query: AuditListQuery => Vec<AuditEntry>;
    GetAuditEntry { id }: Api GET "/audit/{id}" => AuditEntry;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct AuditListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    /// Id of the entry after which the list continues.
    pub after: Option<String>,
    /// Comma-separated events: `change`, `sign_in` or `read`.
    pub event: Option<String>,
    /// Comma-separated outcomes: `succeeded`, `refused` or `failed`.
    pub outcome: Option<String>,
    pub user: Option<String>,
    pub address: Option<String>,
    pub resource_type: Option<String>,
    /// A resource, or a prefix followed by `*`.
    pub resource: Option<String>,
    /// Only entries after this time.
    pub timestamp_gt: Option<String>,
    /// Only entries before this time.
    pub timestamp_lt: Option<String>,
}
