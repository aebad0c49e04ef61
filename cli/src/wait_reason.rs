//! Notices about why an execution hasn't started.

use api::executions::{GetExecutionWait, WaitReason};
use serde_json::Value;

use crate::context::Context;
use crate::output::{execution, value};
use crate::terminal::{print_advice, print_line_to_stderr, shows_advice};

/// Says on standard error if an execution waits because its pool has no runner. Persons also learn of policies.
pub async fn explain(context: &Context, document: &Value) {
    let status = execution::status(document);
    let may_lack_runner = document.get("pool").is_some() && ["requested", "scheduled", "delayed"].contains(&status);
    if !(may_lack_runner || status == "delayed" && shows_advice()) {
        return;
    }
    // A user may run an action without being permitted to view its executions.
    let id = value::text(document, "id").to_owned();
    let Ok(wait) = context.client.call(GetExecutionWait { id }).await else { return };
    if let (Some(WaitReason::NoRunner), Some(message)) = (wait.reason, wait.message) {
        let deadline = wait.until.map(|until| format!(" The execution fails at {until} unless one returns."));
        print_line_to_stderr(&format!("{message}{}", deadline.unwrap_or_default()));
    }
    for policy in wait.policies {
        if let Some(name) = policy.reference {
            print_advice(&format!("Delayed by the policy {name}: position {} in its queue.", policy.ahead + 1));
        }
    }
}
