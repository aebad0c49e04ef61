//! Workflows succeed whatever happens to nodes: no task is lost, none runs again after it succeeded, and the workflow
//! completes last.

use std::collections::{BTreeMap, BTreeSet};

use model::Status;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Violation;
use super::executions::{RequestedExecutions, has_run};

/// Execution of a workflow's task, or of one of its items.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskExecution {
    pub workflow: String,
    pub task: String,
    pub item: Option<u64>,
    pub id: String,
    /// Ref of the action.
    pub action: String,
    pub status: String,
}

impl TaskExecution {
    pub fn is_completed(&self) -> bool {
        Status::parse(&self.status).is_some_and(Status::is_completed)
    }

    fn has_succeeded(&self) -> bool {
        self.status == "succeeded"
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct WorkflowsRecord {
    /// The workflows, and the starts of their tasks' actions.
    pub requested: RequestedExecutions,
    /// State after the run.
    pub tasks: Vec<TaskExecution>,
    /// Executions of tasks that were still open when their workflow had succeeded.
    pub outlasting: Vec<TaskExecution>,
}

pub fn check(record: &WorkflowsRecord) -> Vec<Violation> {
    let mut violations = record.requested.check();
    let expected = json!({"left": 8, "right": 1, "below": 7});
    for request in &record.requested.requests {
        let Some(id) = request.outcome.ok() else { continue };
        let workflow = record.requested.executions.get(id).filter(|workflow| workflow.is_completed());
        if let Some(workflow) = workflow
            && (workflow.status != "succeeded" || workflow.output != expected)
        {
            let accepted = format!("{} accepted as {id}", request.ended);
            let history = vec![accepted, format!("{} with {}", workflow.status, workflow.output)];
            violations.push(Violation::new("workflows-succeed", format!("workflow {id} has a wrong result"), history));
        }
    }
    for open in &record.outlasting {
        let history =
            vec![format!("{} succeeded, and then {} of {} was {}", open.workflow, open.id, open.task, open.status)];
        let summary = format!("workflow {} completed before its task {}", open.workflow, open.task);
        violations.push(Violation::new("workflows-complete-last", summary, history));
    }
    violations.extend(tasks_succeed_once(&record.tasks));
    let is_recorded = |task: &&TaskExecution| ["lab.note", "lab.slow"].contains(&task.action.as_str());
    let recorded = record.tasks.iter().filter(is_recorded).filter(|task| task.has_succeeded());
    violations.extend(has_run(recorded.map(|task| task.id.as_str()), &["start"], &record.requested.entries));
    violations
}

/// Checks that each task ran again only if a fault had ended its attempt. A retry runs all items of a task again, so it is
/// enough if one of them hadn't succeeded.
pub(super) fn tasks_succeed_once(tasks: &[TaskExecution]) -> Vec<Violation> {
    let mut executions: BTreeMap<(&str, &str), Vec<&TaskExecution>> = BTreeMap::new();
    for task in tasks {
        executions.entry((task.workflow.as_str(), task.task.as_str())).or_default().push(task);
    }
    let is_repeated = |executions: &[&TaskExecution]| {
        let succeeded = executions.iter().filter(|execution| execution.has_succeeded());
        let places: Vec<Option<u64>> = succeeded.map(|execution| execution.item).collect();
        let needs_no_retry = places.contains(&None) || places.len() == executions.len();
        needs_no_retry && places.iter().collect::<BTreeSet<_>>().len() < places.len()
    };
    let repeated = executions.into_iter().filter(|(_, executions)| is_repeated(executions));
    repeated
        .map(|((workflow, task), executions)| {
            let line = |execution: &&TaskExecution| format!("{task} {:?}: {}", execution.item, execution.status);
            let summary = format!("task {task} of workflow {workflow} succeeded again");
            Violation::new("tasks-succeed-once", summary, executions.iter().map(line).collect())
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::Entry;

    fn task(name: &str, item: Option<u64>, status: &str) -> TaskExecution {
        let text = |text: &str| text.to_owned();
        TaskExecution {
            workflow: text("1"),
            task: text(name),
            item,
            id: format!("{name}-id"),
            action: text("lab.note"),
            status: text(status),
        }
    }

    #[test]
    fn task_that_succeeds_again_is_found() {
        let allowed = [
            task("a", None, "abandoned"),
            task("a", None, "succeeded"),
            task("b", None, "succeeded"),
            task("items", Some(0), "succeeded"),
            task("items", Some(1), "abandoned"),
            task("items", Some(0), "succeeded"),
            task("items", Some(1), "succeeded"),
        ];
        assert!(tasks_succeed_once(&allowed).is_empty());
        let repeated = [task("a", None, "abandoned"), task("a", None, "succeeded"), task("a", None, "succeeded")];
        assert_eq!(tasks_succeed_once(&repeated).len(), 1);
        assert_eq!(tasks_succeed_once(&[task("a", Some(0), "succeeded"), task("a", Some(0), "succeeded")]).len(), 1);
    }

    #[test]
    fn open_task_of_a_completed_workflow_and_one_that_never_ran_are_found() {
        let mut record = WorkflowsRecord { outlasting: vec![task("a", None, "running")], ..WorkflowsRecord::default() };
        record.tasks.push(task("a", None, "succeeded"));
        let guarantees = |record: &WorkflowsRecord| {
            check(record).into_iter().map(|violation| violation.guarantee).collect::<Vec<String>>()
        };
        assert_eq!(guarantees(&record), ["workflows-complete-last", "no-false-success"]);
        record.requested.entries.push(Entry { event: "start".to_owned(), subject: "a-id".to_owned(), at: 1 });
        assert_eq!(guarantees(&record), ["workflows-complete-last"]);
    }
}
