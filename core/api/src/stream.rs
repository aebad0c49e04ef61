//! Server-sent events, and the data of each.
//!
//! | event | data |
//! |---|---|
//! | `st2.execution__create`, `__update`, `__delete` | [`Execution`], or with `view=row` [`ExecutionRow`] |
//! | `st2.liveaction__create`, `__update`, `__delete` | [`LiveActionEvent`] |
//! | `st2.execution.output__begin` | [`OutputBeginEvent`] |
//! | `st2.execution.output__create` | [`OutputEvent`], or with `tail` or `below` [`OutputChunk`] |
//! | `st2.announcement__ROUTE` | [`AnnouncementEvent`] |
//! | `st2.actionalias__create`, `__update`, `__delete` | [`ActionAlias`] |
//! | `st2.collection__change` | [`CollectionChangeEvent`] |
//! | `st2.stream__lost`, `EOF` | none that matters |
//!
//! [`Execution`]: crate::executions::Execution
//! [`ExecutionRow`]: crate::executions::ExecutionRow
//! [`OutputChunk`]: crate::executions::OutputChunk
//! [`ActionAlias`]: crate::aliases::ActionAlias

use model::{Id, OutputType, Status, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with::skip_serializing_none;

use crate::EventStream;
use crate::endpoint::endpoints;
use crate::executions::{ExecutionContext, LiveAction, OutputQuery, Verbatim};

endpoints! {
    StreamEvents: Stream GET "/stream", query: StreamQuery => EventStream;
    StreamExecutionOutput { id }: Stream GET "/executions/{id}/output", query: OutputStreamQuery => EventStream;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StreamQuery {
    /// Names of events, with shell wildcards. By default announcements, and the events of executions and live actions.
    pub events: Vec<String>,
    /// Only events about executions of these actions.
    pub action_refs: Vec<String>,
    /// Only events about these executions.
    pub execution_ids: Vec<String>,
    /// Name of the event that ends the stream once `end_execution_id` has completed.
    pub end_event: Option<String>,
    pub end_execution_id: Option<String>,
    /// Send an id with each event, with which a client can resume.
    pub ids: bool,
    /// Id of the last event received, for clients that can't send the header `Last-Event-ID`.
    pub last_event_id: Option<String>,
    /// `row` for short rows instead of executions.
    pub view: Option<String>,
    /// Send events in batches at this interval, such as `250ms`, and of each execution only the latest.
    pub every: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct OutputStreamQuery {
    #[serde(flatten)]
    pub output: OutputQuery,
    /// Begin with this many of the last lines, at most 10,000. With `below`, 500 by default.
    #[schemars(extend("allowEmptyValue" = true))]
    pub tail: Option<i64>,
}

/// A live action as the stream shows it.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct LiveActionEvent {
    pub status: Status,
    pub start_timestamp: Timestamp,
    pub end_timestamp: Option<Timestamp>,
    #[serde(flatten)]
    pub liveaction: LiveAction,
    pub context: Verbatim<ExecutionContext>,
    /// Milliseconds between the request and the earliest start.
    pub delay: Option<u64>,
    pub workflow_execution: Option<Id>,
    pub task_execution: Option<Id>,
    /// The result as JSON text; of a large one only its beginning, as `preview`.
    pub result: String,
}

/// A chunk of output in StackStorm's form.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct OutputEvent {
    pub id: Id,
    pub execution_id: Id,
    pub action_ref: String,
    pub runner_ref: String,
    pub timestamp: Timestamp,
    pub output_type: OutputType,
    pub data: String,
}

impl From<model::OutputChunk> for OutputEvent {
    fn from(chunk: model::OutputChunk) -> Self {
        let model::OutputChunk { id, execution_id, action_ref, runner_ref, timestamp, output_type, data, .. } = chunk;
        Self { id, execution_id, action_ref, runner_ref, timestamp, output_type, data }
    }
}

/// The first event of an output stream that begins with the last lines.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct OutputBeginEvent {
    /// Cursor for the page of lines before them; null if there are none.
    pub before: Option<String>,
}

/// A message from an action of the announcement runner.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AnnouncementEvent {
    pub payload: Value,
    pub trace_context: Option<Value>,
}

/// Notice that a list has changed. Only clients that use `every` can receive it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct CollectionChangeEvent {
    pub collection: ChangedCollection,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ChangedCollection {
    Actions,
    Keys,
    Packs,
    Policies,
    Rules,
    #[serde(rename = "sensor_states")]
    SensorStates,
    SensorTypes,
    TriggerInstances,
    TriggerTypes,
}
