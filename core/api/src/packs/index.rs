//! The configured pack indexes.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;

endpoints! {
    GetPackIndex: Api GET "/packs/index" => PackIndex;
    SearchPackIndex: Api POST "/packs/index/search", body: PackSearchInput => PackSearchResult;
    /// Succeeds even if all indexes failed.
    GetPackIndexHealth: Api GET "/packs/index/health" => PackIndexHealth;
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PackIndex {
    pub status: Vec<IndexStatus>,
    /// The packs of all indexes by name. If several contain the same pack, the first one counts.
    pub index: BTreeMap<String, IndexedPack>,
}

/// An entry of an index, unchecked and unchanged. These are its usual fields.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("type" = "object", "additionalProperties" = true, "properties" = {
    "ref": {"type": "string"},
    "name": {"type": "string"},
    "description": {"type": "string"},
    "version": {"type": "string"},
    "author": {"type": "string"},
    "email": {"type": "string"},
    "repo_url": {"type": "string"},
    "keywords": {"type": "array", "items": {"type": "string"}},
}))]
pub struct IndexedPack(pub Value);

/// Outcome of reading one index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct IndexStatus {
    /// Without credentials.
    pub url: String,
    /// Number of packs in the index.
    pub packs: usize,
    pub message: String,
    pub error: Option<IndexErrorKind>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum IndexErrorKind {
    Unresponsive,
    Malformed,
    Empty,
    #[serde(rename = "other errors")]
    Other,
}

/// Exactly one of the fields must be given.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PackSearchInput {
    /// Text that the packs should mention.
    pub query: Option<String>,
    /// Name of one pack.
    pub pack: Option<String>,
}

/// For `query`, the packs that mention it, best first. For `pack`, that pack, or an empty list if there is none.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum PackSearchResult {
    Many(Vec<IndexedPack>),
    One(IndexedPack),
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PackIndexHealth {
    pub indexes: IndexCounts,
    pub packs: IndexedPackCount,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct IndexCounts {
    pub count: usize,
    pub valid: usize,
    pub invalid: usize,
    /// Number of indexes for each kind of error that has occurred.
    pub errors: BTreeMap<IndexErrorKind, usize>,
    pub status: Vec<IndexStatus>,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
pub struct IndexedPackCount {
    /// Number of different packs in all indexes.
    pub count: usize,
}
