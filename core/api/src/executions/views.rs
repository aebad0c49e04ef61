//! Summaries of many executions.

use std::collections::BTreeMap;

use model::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::ExecutionFilter;

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FilterValuesQuery {
    /// Names of the filters to return; all by default.
    pub types: Vec<String>,
    /// Only values that begin with this text.
    pub q: Option<String>,
}

/// Up to 1,000 values of each requested filter. Null stands for executions that no rule started.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ExecutionFilterValues")]
pub struct FilterValues {
    pub action: Option<Vec<String>>,
    pub status: Option<Vec<String>>,
    pub rule: Option<Vec<Option<String>>>,
    pub runner: Option<Vec<String>>,
    pub trigger: Option<Vec<Option<String>>>,
    pub trigger_type: Option<Vec<Option<String>>>,
    pub user: Option<Vec<String>>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct HistogramQuery {
    /// Count by `status`, which is the default, or by `action`.
    pub by: Option<String>,
    /// Up to 100 comma-separated ids, or an id prefix followed by `*`.
    pub id: Option<String>,
    #[serde(flatten)]
    pub conditions: ExecutionFilter,
}

/// Number of executions by start time.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Histogram {
    pub start: Timestamp,
    pub end: Timestamp,
    /// Length of a bar.
    pub seconds: i64,
    /// In the order of time, without empty ones.
    pub bars: Vec<HistogramBar>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct HistogramBar {
    pub start: Timestamp,
    /// Number of executions by status or by action ref.
    pub counts: BTreeMap<String, u64>,
}
