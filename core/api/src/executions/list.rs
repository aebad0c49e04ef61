//! Lists of executions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{Execution, ExecutionRow};
use crate::list::{ListQuery, SecretsQuery};

/// Conditions that select executions. Where one takes a single name or id, `null` selects executions without any.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ExecutionFilter {
    /// Ref of the action, or a prefix followed by `*`.
    pub action: Option<String>,
    /// Comma-separated statuses.
    pub status: Option<String>,
    /// Id of the live action.
    pub liveaction: Option<String>,
    /// Id of a workflow's task instance.
    pub task_execution: Option<String>,
    /// Id of the parent execution; `null` for executions without one.
    pub parent: Option<String>,
    /// Name of the rule.
    pub rule: Option<String>,
    /// Name of the runner type.
    pub runner: Option<String>,
    /// Name of the runner pool.
    pub pool: Option<String>,
    /// Name or address of a host on which the execution acts, in any case.
    pub host: Option<String>,
    /// Name of the trigger.
    pub trigger: Option<String>,
    /// Name of the trigger type.
    pub trigger_type: Option<String>,
    /// Id of the trigger instance.
    pub trigger_instance: Option<String>,
    pub user: Option<String>,
    /// Comma-separated refs of actions to leave out, or prefixes such as `acme.*`.
    #[serde(rename = "not.action")]
    pub not_action: Option<String>,
    /// Comma-separated statuses to leave out.
    #[serde(rename = "not.status")]
    pub not_status: Option<String>,
    /// Comma-separated names of rules to leave out.
    #[serde(rename = "not.rule")]
    pub not_rule: Option<String>,
    /// Comma-separated names of trigger types to leave out.
    #[serde(rename = "not.trigger_type")]
    pub not_trigger_type: Option<String>,
    /// Comma-separated users to leave out.
    #[serde(rename = "not.user")]
    pub not_user: Option<String>,
    /// Start time, or a range of them: `FROM..TO`.
    pub timestamp: Option<String>,
    /// Started after this time.
    pub timestamp_gt: Option<String>,
    /// Started before this time.
    pub timestamp_lt: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ExecutionListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    #[serde(flatten)]
    pub conditions: ExecutionFilter,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
    /// With any value: oldest first.
    pub sort_asc: Option<String>,
    /// With any value: newest first.
    pub sort_desc: Option<String>,
    /// Lets a user with shares, who lacks `execution_list`, list the executions that they may view.
    pub viewable: bool,
    /// Id of the execution after which the list continues.
    pub after: Option<String>,
    /// `row` for short rows instead of executions.
    pub view: Option<String>,
    /// With `view=row`: text in the parameters or the error. The header `X-Next` then has the next page's `after`.
    pub contains: Option<String>,
    /// With `view=row`: minimum duration. The header `X-Next` then has the next page's `after`.
    pub min_seconds: Option<i64>,
    /// Terms such as `parameters.host:web1`, separated by spaces.
    #[schemars(extend("explode" = true))]
    pub filter: Vec<String>,
}

/// An entry of a list of executions: with `view=row` a row.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum ExecutionEntry {
    Execution(Box<Execution>),
    Row(Box<ExecutionRow>),
}

impl From<Execution> for ExecutionEntry {
    fn from(execution: Execution) -> Self {
        Self::Execution(Box::new(execution))
    }
}

impl From<ExecutionRow> for ExecutionEntry {
    fn from(row: ExecutionRow) -> Self {
        Self::Row(Box::new(row))
    }
}
