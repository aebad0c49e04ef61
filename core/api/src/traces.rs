//! Traces: everything that followed from one trigger instance or request.

use model::{Id, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;
use crate::list::ListQuery;

endpoints! {
    ListTraces: Api GET "/traces", query: TraceListQuery => Vec<Trace>;
    GetTrace { id }: Api GET "/traces/{id}" => Trace;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct TraceListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    pub trace_tag: Option<String>,
    /// Id of an execution in the trace.
    pub execution: Option<String>,
    /// Id of a rule in the trace.
    pub rule: Option<String>,
    /// Id of a trigger instance in the trace.
    pub trigger_instance: Option<String>,
    /// With any value, the oldest trace comes first.
    pub sort_asc: Option<String>,
    /// Has no effect: the newest trace comes first by default.
    pub sort_desc: Option<String>,
}

/// Everything that followed from one trigger instance or request.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Trace {
    /// Id of the execution or trigger instance with which the trace starts.
    pub id: Id,
    pub uid: String,
    pub trace_tag: String,
    pub start_timestamp: Timestamp,
    pub trigger_instances: Vec<TraceComponent>,
    pub rules: Vec<TraceComponent>,
    pub action_executions: Vec<TraceComponent>,
}

/// A trigger instance, rule or execution in a trace.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TraceComponent {
    pub object_id: Id,
    /// Ref of the trigger, rule or action.
    #[serde(rename = "ref")]
    pub reference: String,
    pub updated_at: Timestamp,
    pub caused_by: TraceCause,
}

/// The component that caused another one; an empty object if there is none.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct TraceCause {
    #[serde(rename = "type")]
    pub kind: Option<TraceCauseKind>,
    /// For a rule, its id and that of the trigger instance, with a colon between them.
    pub id: Option<String>,
}

impl TraceCause {
    pub const fn new(kind: TraceCauseKind, id: String) -> Self {
        Self { kind: Some(kind), id: Some(id) }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TraceCauseKind {
    TriggerInstance,
    Rule,
    ActionExecution,
}
