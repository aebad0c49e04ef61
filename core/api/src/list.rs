//! Query parameters that the lists of all resources share.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Selection of a part of a list.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
pub struct PageQuery {
    /// Page size; -1 for all entries.
    pub limit: Option<i64>,
    /// Number of entries to skip.
    pub offset: Option<i64>,
}

/// Selection of a resource's attributes. The response then lacks the others, even those that are otherwise required.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct AttributeQuery {
    /// Attributes to include.
    pub include_attributes: Vec<String>,
    /// Attributes to exclude.
    pub exclude_attributes: Vec<String>,
}

/// Parameters of every list of stored resources.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ListQuery {
    #[serde(flatten)]
    pub page: PageQuery,
    #[serde(flatten)]
    pub attributes: AttributeQuery,
    /// Up to 100 comma-separated ids, or an id prefix followed by `*`.
    pub id: Option<String>,
    /// Attributes to sort by. Prefix a name with `-` to reverse the order.
    pub sort: Vec<String>,
}

/// The query of endpoints whose response can contain secrets.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SecretsQuery {
    /// Show secrets in plaintext. Has no effect unless the caller is an administrator.
    pub show_secrets: bool,
}
