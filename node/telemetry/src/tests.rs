//! Executions for the tests of several modules.

use model::{Execution, Id, Status, StatusChange, Timestamp};
use serde_json::json;

pub fn at(millis: i64) -> Timestamp {
    Timestamp::from_micros(1_790_000_000_000_000 + millis * 1_000)
}

/// Creates an execution with this status log.
pub fn execution(log: &[(Status, i64)]) -> Execution {
    let first = at(log[0].1);
    let mut execution: Execution = serde_json::from_value(json!({
        "id": Id::derive("test", first, &["execution"]),
        "liveaction_id": Id::derive("test", first, &["live"]),
        "status": "requested",
        "action": "core.noop",
        "action_is_workflow": false,
        "runner_type": "noop",
        "action_snapshot": Id::derive("test", first, &["a"]),
        "runner_snapshot": Id::derive("test", first, &["r"]),
        "log": [],
        "start_timestamp": first,
    }))
    .unwrap();
    execution.context = model::ExecutionContext::default();
    execution.log.push(StatusChange { timestamp: first, status: Status::Requested });
    for (status, millis) in &log[1..] {
        execution.transition_to(*status, at(*millis)).unwrap();
    }
    execution
}
