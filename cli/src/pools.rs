//! `st2 pool`, and the notice for an execution whose pool has no runner.

use api::executions::{GetExecutionWait, WaitReason};
use api::pools::{GetPool, ListPools};
use serde_json::Value;

use crate::args::{argument, resource_name};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::Result;
use crate::output::{execution, value};
use crate::terminal::print_line_to_stderr;

const ATTRIBUTES: [&str; 5] = ["name", "runners", "sensor_nodes", "waiting", "running"];

pub fn commands() -> Vec<Command> {
    let name = argument("name", "Name of the pool").value_parser(resource_name);
    vec![
        Command::new("list", "List pools with their nodes and load", [columns(), width()], list),
        Command::new("get", "Show a pool", [columns(), name], get),
    ]
}

async fn list(context: &Context) -> Result<()> {
    let pools = context.client.send(ListPools).await?.documents();
    context.show_list(&pools, &context.columns(&pools, &ATTRIBUTES));
    Ok(())
}

async fn get(context: &Context) -> Result<()> {
    let pool = context.client.document(GetPool { name: context.argument("name")?.to_owned() }).await?;
    context.show(&pool, &ATTRIBUTES, false);
    Ok(())
}

/// Prints a notice to standard error if an execution waits because its pool has no runner.
pub async fn warn_if_unserved(context: &Context, document: &Value) {
    if document.get("pool").is_none() || !["requested", "scheduled", "delayed"].contains(&execution::status(document)) {
        return;
    }
    // A user may run an action without being permitted to view its executions.
    let id = value::text(document, "id").to_owned();
    let Ok(wait) = context.client.call(GetExecutionWait { id }).await else { return };
    if let (Some(WaitReason::NoRunner), Some(message)) = (wait.reason, wait.message) {
        let deadline = wait.until.map(|until| format!(" The execution fails at {until} unless one returns."));
        print_line_to_stderr(&format!("{message}{}", deadline.unwrap_or_default()));
    }
}
