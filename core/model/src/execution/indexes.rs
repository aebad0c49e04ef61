//! The keys and indexes by which the store finds executions.

use super::{Execution, PauseOrigin, hosts, trace};
use crate::Status;
use crate::resource::{index, index_including_missing, index_of_values, resource, unique};

impl Execution {
    /// Returns `true` if no task may start below this execution.
    fn stops_tasks(&self) -> bool {
        self.pause == Some(PauseOrigin::User) || self.status == Status::Canceling
    }

    fn elapsed_micros(&self) -> Option<i64> {
        Some(self.end_timestamp?.as_micros().saturating_sub(self.start_timestamp.as_micros()))
    }
}

resource!(Execution: "executions", |execution| {
    status action parent workflow_execution task_execution: Text,
    start_timestamp end_timestamp check_at: Int,
    "root_action": Text = execution.root_action.as_deref(),
    "nested_run": Text = execution.nested_runs.last().map(String::as_str),
    "runner": Text = execution.runner_type.as_str(),
    // Without an index: it only narrows queries for unfinished executions. An inquiry needs no runner any more.
    "pool": Text = execution.pool.unless_default().filter(|_| execution.status != Status::Pending),
    "liveaction": Text = execution.liveaction_id,
    "user": Text = execution.user(),
    "elapsed": Int = execution.elapsed_micros(),
    "postrun": Int = execution.postrun_pending.then_some(true),
    "rule": Text = execution.cause.as_ref().map(|cause| cause.rule_name.as_str()),
    "trigger": Text = execution.cause.as_ref().map(|cause| cause.trigger_name.as_str()),
    "trigger_type": Text = execution.cause.as_ref().map(|cause| cause.trigger_type_name.as_str()),
    "trigger_instance": Text = execution.cause.as_ref().map(|cause| cause.trigger_instance_id),
    "trace": Text = trace::named(execution.trace_context()),
    "held_trace": Text = execution.stops_tasks().then(|| execution.trace_id()),
    "claimed": Int = (execution.status == Status::Running && execution.claim.is_some()).then_some(true),
    "postponed": Int = (execution.status == Status::Delayed && execution.wait.is_none()).then_some(true),
    "signal": Text = execution.awaited_signal().map(|addresses| addresses.any_run),
    "run_signal": Text = execution.awaited_signal().map(|addresses| addresses.own_run),
    "trace_start": Int = execution.is_trace_root().then_some(execution.start_timestamp),
    "trace_tag": Text = trace::own_tag(execution.trace_context()),
    "host": List = execution.hosts.as_deref().map(hosts::Hosts::keys),
}, [
    index(&["start_timestamp"]).constant(),
    // Lists and counts check their other conditions in the index, without reading documents. Most of them ask for
    // executions without a parent.
    index(&["elapsed"]).covering(&["parent", "status", "start_timestamp", "action", "user"]),
    // Where several indexes fit a query, SQLite uses that with the fewest fields, and the last one of those. They are in
    // the order of how many executions share a value: most share a status, fewer an action or a user, and still fewer
    // those that follow.
    index(&["status", "start_timestamp"]).covering(&["parent", "action", "user", "elapsed"]),
    index(&["action", "start_timestamp"]).covering(&["parent", "status", "user", "elapsed"]),
    index(&["user", "start_timestamp"]).covering(&["parent", "status", "elapsed"]),
    unique(&["liveaction"]).constant(),
    index_including_missing(&["parent", "start_timestamp"]).covering(&["status", "elapsed"]),
    index(&["check_at"]).sparse(),
    index(&["postrun"]).sparse(),
    index(&["rule", "start_timestamp"]).covering(&["parent", "status", "elapsed"]),
    index(&["root_action", "start_timestamp"]).covering(&["parent", "user"]).constant().sparse(),
    index(&["nested_run", "start_timestamp"]).covering(&["parent", "user", "root_action"]).constant().sparse(),
    index(&["trigger_instance"]).constant().sparse(),
    index(&["workflow_execution"]).constant().sparse(),
    // A task may have thousands of items.
    index(&["task_execution", "start_timestamp"]).covering(&["status"]).sparse(),
    index(&["trace"]).constant().sparse(),
    index(&["held_trace"]).sparse(),
    index(&["claimed"]).sparse(),
    index(&["postponed"]).sparse(),
    index(&["signal", "start_timestamp"]).sparse(),
    index(&["run_signal", "start_timestamp"]).sparse(),
    index(&["trace_start"]).constant().sparse(),
    index(&["trace_tag"]).constant().sparse(),
    index(&["host", "start_timestamp"]).sparse(),
    index_of_values(&["runner"]),
    index_of_values(&["trigger"]).sparse(),
    index_of_values(&["trigger_type"]).sparse(),
]);
