//! Workflows with a join, items and a workflow inside.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result};
use async_trait::async_trait;
use futures::future::join_all;
use model::Status;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::requests::{ExecutionClients, PAUSE};
use super::{PACK, RunContext, Workload};
use crate::checker::Record;
use crate::checker::workflows::{TaskExecution, WorkflowsRecord};
use crate::ledger::EXECUTION_ID;

const CLIENTS: usize = 2;

/// Each task has retries, because a fault may end any attempt.
const OUTER: &str = "version: 1.0
tasks:
  begin: {action: core.noop, retry: {count: 20}, next: [{when: <% succeeded() %>, do: [left, right, below]}]}
  left:
    with: {items: <% range(8) %>, concurrency: 3}
    action: lab.note
    retry: {count: 20}
    next: [{when: <% succeeded() %>, publish: [left: <% result().len() %>], do: end}]
  right:
    action: lab.slow
    retry: {count: 20}
    next: [{when: <% succeeded() %>, publish: [right: 1], do: end}]
  below:
    action: lab.inner
    next: [{when: <% succeeded() %>, publish: [below: <% result().output.x %>], do: end}]
  end: {join: all, action: core.noop, retry: {count: 20}}
output: [left: <% ctx(left) %>, right: <% ctx(right) %>, below: <% ctx(below) %>]
";

const INNER: &str = "version: 1.0
tasks:
  a: {action: lab.note, retry: {count: 20}, next: [{when: <% succeeded() %>, do: b}]}
  b: {action: core.noop, retry: {count: 20}}
output: [x: 7]
";

pub struct Workflows {
    clients: ExecutionClients,
    /// Executions of tasks that were open although their workflow had succeeded.
    outlasting: Mutex<Vec<TaskExecution>>,
    /// Tasks of workflows that were read after the run, once all of them had completed.
    completed: Mutex<BTreeMap<String, Vec<TaskExecution>>>,
}

impl Workflows {
    pub fn new(shared: &Path) -> Result<Self> {
        let clients = ExecutionClients::new(shared, "workflows")?;
        Ok(Self { clients, outlasting: Mutex::default(), completed: Mutex::default() })
    }

    async fn client(&self, context: &RunContext, client: usize, stop: &CancellationToken) {
        let action = format!("{PACK}.outer");
        while !stop.is_cancelled() {
            if let Some((id, Status::Succeeded)) = self.clients.run_action(context, client, &action, stop).await {
                // Without an answer, nothing is known.
                let tasks = tasks_of(context, &id).await.unwrap_or_default();
                self.outlasting.lock().extend(tasks.into_iter().filter(|task| !task.is_completed()));
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Returns the tasks of a workflow and of the one inside.
    async fn all_tasks(&self, context: &RunContext, id: &str) -> Result<Vec<TaskExecution>> {
        let known = self.completed.lock().get(id).cloned();
        if let Some(known) = known {
            return Ok(known);
        }
        let mut tasks = tasks_of(context, id).await?;
        let inner: Vec<String> = tasks.iter().filter(|task| task.task == "below").map(|task| task.id.clone()).collect();
        for workflow in inner {
            tasks.extend(tasks_of(context, &workflow).await?);
        }
        if tasks.iter().all(TaskExecution::is_completed) {
            self.completed.lock().insert(id.to_owned(), tasks.clone());
        }
        Ok(tasks)
    }
}

#[async_trait]
impl Workload for Workflows {
    fn pack_files(&self) -> Vec<(String, String)> {
        let note = self.clients.ledger.command("start", EXECUTION_ID);
        let mut files = Vec::new();
        // Most faults hit a task that runs for this long.
        for (name, command) in [("note", note.clone()), ("slow", format!("{note}; sleep 5"))] {
            let action = json!({
                "name": name, "runner_type": "local-shell-cmd",
                "parameters": {"cmd": {"immutable": true, "default": command}},
            });
            files.push((format!("actions/{name}.yaml"), action.to_string()));
        }
        for (name, definition) in [("outer", OUTER), ("inner", INNER)] {
            let entry_point = format!("workflows/{name}.yaml");
            let metadata = json!({"name": name, "runner_type": "orquesta", "entry_point": entry_point});
            files.push((format!("actions/{name}.yaml"), metadata.to_string()));
            files.push((format!("actions/{entry_point}"), definition.to_owned()));
        }
        files
    }

    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        join_all((0..CLIENTS).map(|client| self.client(context, client, stop))).await;
    }

    async fn record(&self, context: &RunContext) -> Result<Record> {
        let requested = self.clients.record(context).await?;
        let mut tasks = Vec::new();
        for (id, workflow) in &requested.executions {
            // An open workflow may get further tasks.
            if workflow.is_completed() {
                tasks.extend(self.all_tasks(context, id).await?);
            }
        }
        let outlasting = self.outlasting.lock().clone();
        Ok(Record::Workflows(WorkflowsRecord { requested, tasks, outlasting }))
    }
}

pub(super) async fn tasks_of(context: &RunContext, workflow: &str) -> Result<Vec<TaskExecution>> {
    let list = context.api.get(&format!("/v1/executions?parent={workflow}&limit=-1")).await?;
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let task = |execution: &Value| {
        let place = &execution["context"]["orquesta"];
        TaskExecution {
            workflow: workflow.to_owned(),
            task: text(&place["task_name"]),
            item: place["item_id"].as_u64(),
            id: text(&execution["id"]),
            action: text(&execution["action"]["ref"]),
            status: text(&execution["status"]),
        }
    };
    Ok(list.as_array().context("no list of tasks")?.iter().map(task).collect())
}
