//! Notices about why an execution hasn't started, or doesn't go on.

use api::executions::{GetExecutionWait, WaitReason};
use model::runner::{Capabilities, Place};
use serde_json::Value;

use crate::context::Context;
use crate::output::{execution, value};
use crate::terminal::{print_advice, print_line_to_stderr};

/// Says on standard error if an execution waits for a window, an approval, a host, a pool without runners, the workflow database
/// or a decision after a restore. People at a terminal also learn of concurrency policies.
pub async fn explain(context: &Context, document: &Value) {
    let status = execution::status(document);
    let may_lack_runner = document.get("pool").is_some() && ["requested", "scheduled", "delayed"].contains(&status);
    let may_lack_database = status == "running" && document["liveaction"]["action_is_workflow"] == true;
    let runner = value::text(&document["action"], "runner_type");
    let may_lack_host = status == "running"
        && (execution::is_workflow(document) || Capabilities::of_runner(runner).place == Place::Ssh);
    if !(may_lack_runner
        || may_lack_database
        || may_lack_host
        || ["delayed", "pausing", "paused", "canceling"].contains(&status))
    {
        return;
    }
    // A user may run an action without being permitted to view its executions.
    let id = value::text(document, "id").to_owned();
    let Ok(wait) = context.client.call(GetExecutionWait { id }).await else { return };
    if let (Some(_), Some(message)) = (&wait.window, &wait.message) {
        print_line_to_stderr(&format!("{message} The execution starts then."));
    }
    if let (Some(WaitReason::Policy | WaitReason::Pause | WaitReason::OutsideSystem), Some(message)) =
        (wait.reason, &wait.message)
    {
        print_line_to_stderr(message);
    }
    match wait.inquiry {
        Some(id) if status == "delayed" => {
            print_line_to_stderr(&format!("Waiting for approval. To see the question, run: st2 inquiry get {id}"));
        }
        Some(id) => print_advice(&format!("Waiting for a person. To see the question, run: st2 inquiry get {id}")),
        None => {}
    }
    if let (Some(WaitReason::NoRunner | WaitReason::WorkflowState), Some(message)) = (wait.reason, wait.message) {
        let deadline = wait.until.map(|until| format!(" The execution fails at {until} unless one returns."));
        print_line_to_stderr(&format!("{message}{}", deadline.unwrap_or_default()));
    }
    match (wait.reason, wait.until) {
        (Some(WaitReason::Time), Some(end)) => print_advice(&format!("Waiting until {end}.")),
        (Some(WaitReason::Signal), Some(end)) => print_advice(&format!("Waiting for a signal. Times out at {end}.")),
        _ => {}
    }
    for policy in wait.policies {
        if let Some(name) = policy.reference {
            print_advice(&format!("Delayed by the policy {name}: position {} in its queue.", policy.ahead + 1));
        }
    }
}

/// Names the host for which an execution waits, because another execution has its lock or it can't be reached.
pub async fn awaited_host(context: &Context, id: &str) -> Option<String> {
    let wait = context.client.call(GetExecutionWait { id: id.to_owned() }).await.ok()?;
    wait.message.filter(|_| matches!(wait.reason, Some(WaitReason::Policy | WaitReason::OutsideSystem)))
}
