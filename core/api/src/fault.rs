//! The body of all error responses.

use model::Id;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The reason why a request failed.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Error")]
pub struct Fault {
    /// Id of the existing resource that caused a 409; null if it is unknown.
    #[serde(rename = "conflict-id", default, skip_serializing_if = "Option::is_none")]
    #[serde(with = "serde_with::rust::double_option")]
    #[schemars(with = "Option<Id>")]
    pub conflict_id: Option<Option<Id>>,
    pub faultstring: String,
    /// Name of the invalid field or parameter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// The missing permission that caused a 403, such as `action_execute`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub permission: Option<String>,
}
