//! Rows of Mistral workflows. A step writes only what it has changed.
//!
//! | row | content |
//! |---|---|
//! | document `mistral` | file, inputs, data of the execution |
//! | head | status, control request, counters, last reported status |
//! | tasks | instances by `seq`; their `route` is the number of the invocation |
//! | items | items of tasks, by the task's `seq` |
//! | cells `invocation` | runs of workflow definitions, by number |
//! | cells `ctx`, `link` | contexts and lists of contexts |
//! | cells `run` | active executions |

use std::sync::atomic::{AtomicU64, Ordering};

use model::origin::WorkflowMarks;
use serde::{Deserialize, Serialize};
use workflow_state::{Reader, Task, WorkflowChanges, WorkflowRow};

use super::storage::{Loader, WriteRows as _, list_key, to_json};
use super::{Result, WorkflowInstance as _};
use crate::mistral::{ActiveExecution, Control, Instance, Stage};
use crate::orquesta::{Contexts, Status};

#[derive(Debug, Serialize, Deserialize)]
struct HeadBody {
    control: Control,
    is_held: bool,
    launches: u64,
    timers: u64,
    #[serde(default)]
    uuids: u64,
    reported: Status,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_untrusted: bool,
    #[serde(default = "WorkflowMarks::incomplete")]
    marks: WorkflowMarks,
}

/// Adds the rows that have changed, and returns the body of the head.
pub fn write(instance: &mut Instance, rows: &mut WorkflowChanges) -> Result<String> {
    let unstored = instance.take_unstored();
    for seq in unstored.tasks {
        let task = &instance.tasks[seq as usize];
        let body = rows.body(&format!("task/{seq}"), to_json(task)?);
        rows.tasks.push(Task {
            seq,
            id: instance.identity().task_execution(seq),
            task: task.id.to_string(),
            route: task.route,
            status: task.shown_status().to_string(),
            created: task.created,
            updated: rows.at,
            body,
        });
    }
    for (seq, item) in unstored.items {
        if let Some(items) = instance.items.get(&seq) {
            rows.item(seq, item, items)?;
        }
    }
    for number in unstored.invocations {
        rows.cell("invocation", &list_key(number.into()), &instance.invocations[number as usize])?;
    }
    rows.list("ctx", instance.contexts.values(), unstored.contexts)?;
    rows.list("link", instance.contexts.links(), unstored.links)?;
    for execution in unstored.executions {
        match instance.running.get(&execution) {
            Some(running) => rows.cell("run", &execution.to_string(), running)?,
            None => rows.removed_cells.push(("run".to_owned(), execution.to_string())),
        }
    }
    if unstored.begin {
        rows.json_document("mistral", &instance.begin)?;
    }
    to_json(&HeadBody {
        control: instance.control,
        is_held: instance.is_held,
        launches: instance.effects.launches,
        timers: instance.timers,
        uuids: instance.uuids.load(Ordering::Relaxed),
        reported: instance.effects.reported,
        is_untrusted: instance.untrusted.is_all,
        marks: instance.untrusted.marks.clone(),
    })
}

pub async fn load(loader: &Loader<'_>, head: &WorkflowRow) -> Result<Instance> {
    let body: HeadBody = loader.parse(&head.body)?;
    loader.prefetch("mistral").await?;
    let mut instance = Instance::new(loader.required_document("mistral").await?, head.created);
    instance.effects.execution = head.execution;
    instance.control = body.control;
    instance.is_held = body.is_held;
    instance.effects.launches = body.launches;
    instance.untrusted.is_all |= body.is_untrusted;
    instance.untrusted.marks = body.marks;
    instance.timers = body.timers;
    instance.uuids = AtomicU64::new(body.uuids);
    instance.effects.reported = body.reported;
    instance.contexts = Contexts::restore(loader.list("ctx").await?, loader.list("link").await?).with_roots();
    instance.invocations = loader.list("invocation").await?;
    instance.tasks = loader.tasks().await?;
    for (seq, task) in (0_u32..).zip(&instance.tasks) {
        let has_succeeded = task.stage == Stage::Done && task.status == Status::Succeeded;
        if let Some(count) = task.item_count.filter(|_| !has_succeeded) {
            instance.items.insert(seq, loader.items(seq, count as usize).await?);
        }
    }
    for (key, running) in loader.cells::<ActiveExecution>("run").await? {
        let execution = key.parse().map_err(|_| loader.corrupt(format!("the execution '{key}'")))?;
        instance.running.insert(execution, running);
    }
    instance.restore();
    instance.take_unstored();
    Ok(instance)
}

/// Returns the reason why a stored Mistral workflow can't continue from these tasks; `None` if it can.
pub async fn mistral_rerun_refusal(state: &dyn Reader, head: &WorkflowRow, tasks: &[String]) -> Result<Option<String>> {
    Ok(load(&Loader::new(state, head.id), head).await?.rerun_refusal(tasks))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mistral::{Invocation, TaskInstance};

    /// The bodies have the fields that the first version always writes. It leaves out the others if they are empty.
    #[test]
    fn bodies_of_the_first_version_are_read() {
        let head = r#"{"control":"run","is_held":false,"launches":1,"timers":0,"reported":"running"}"#;
        assert_eq!(serde_json::from_str::<HeadBody>(head).unwrap().control, Control::Run);
        let task = r#"{"id":"a","route":0,"stage":"ending","status":"running","ctx_in":1,"ctx_out":1,"runs":1,
            "retries":0,"created":"2026-01-02T03:04:05.000006Z"}"#;
        assert_eq!(serde_json::from_str::<TaskInstance>(task).unwrap().stage, Stage::Ending);
        let running = r#"{"task":3,"item":null,"run":2}"#;
        assert_eq!(serde_json::from_str::<ActiveExecution>(running).unwrap().caller.run, 2);
        let invocation = r#"{"workflow":"p.a","caller":null,"target":null,"ctx":1,"status":"running","info":null,
            "output":{}}"#;
        assert_eq!(serde_json::from_str::<Invocation>(invocation).unwrap().workflow, "p.a");
    }
}
