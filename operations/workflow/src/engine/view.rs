//! View of a workflow: its graph, and its task instances with their times.

pub mod edited_task;
mod item_lists;
pub mod later_inputs;
pub mod loop_items;
pub mod outline;
pub mod planned_inputs;
pub mod step_edits;

use std::collections::{BTreeMap, BTreeSet};

use api::workflows::{
    WorkflowEdge, WorkflowEngine, WorkflowGraph, WorkflowJoin, WorkflowNode, WorkflowNodeKind, WorkflowStatus,
    WorkflowTask, WorkflowView,
};
use model::runner::{Capabilities, Effect};
use model::{Id, Timestamp};
use serde::Deserialize;
use workflow_state::limits::MAX_PAGE;
use workflow_state::{Reader, Task, TaskQuery, WorkflowChanges, WorkflowRow};

use super::orquesta_rows::load_definition;
use super::storage::{Loader, WriteRows as _};
use super::{CHAIN, MISTRAL, Result, stale_callbacks};
use crate::chain::{self, Entry};
use crate::mistral::{self, Call, Plan, Workbook};
use crate::orquesta::{COMMANDS, CleanupSection, Definition, Graph, Join, Node, NodeId, Status};

const CALLBACK_WARNING: &str = "The callback URLs of this run don't work in a re-run. To wait for a callback again, \
                                re-run from the task that calls callback_url().";

/// Returns the view of a workflow. Fails if the state is unavailable or can't be read.
pub async fn workflow_view(state: &dyn Reader, head: &WorkflowRow) -> Result<WorkflowView> {
    let loader = Loader::new(state, head.id);
    let mut definitions = BTreeMap::new();
    let mut cleanup_steps = None;
    let (engine, graph, tasks, truncated) = if head.engine == CHAIN {
        let begin: Option<chain::Begin> = loader.document("chain").await?;
        let entries: Vec<Entry> = loader.list("entry").await?;
        let graph = begin.map(|begin| chain_graph(&begin.definition));
        let tasks = entries.into_iter().map(|entry| chain_task(&loader, entry)).collect::<Result<_>>()?;
        (WorkflowEngine::ActionChain, graph, tasks, false)
    } else if head.engine == MISTRAL {
        let begin: mistral::Begin = loader.required_document("mistral").await?;
        definitions = stale_callbacks::task_definitions(&begin.document.to_string());
        let (mut tasks, truncated) = tasks(&loader).await?;
        // Tasks of the workflows that it runs aren't part of its graph.
        tasks.retain(|task| task.route == Some(0));
        (WorkflowEngine::Mistral, mistral_graph(&begin), tasks, truncated)
    } else {
        let document = load_definition(&loader).await?;
        definitions = stale_callbacks::task_definitions(document.as_json());
        let definition = Definition::read(&document);
        let (tasks, truncated) = tasks(&loader).await?;
        cleanup_steps = definition.steps.as_ref().map(|_| changing_cleanup_steps(&definition, &tasks));
        (WorkflowEngine::Orquesta, Some(graph(&definition)), tasks, truncated)
    };
    let cleanup = cleanup_steps.or_else(|| graph.as_ref().map(|graph| failure_handlers(graph, &tasks)));
    let cleanup = cleanup.filter(|names| !names.is_empty()).map(|names| cleanup_warning(&names, &tasks));
    let affected = graph.as_ref().map(|graph| stale_callbacks::affected_tasks(graph, &definitions));
    let affected = affected.filter(|names| tasks.iter().any(|task| names.contains(&task.task)));
    let callbacks = affected.as_ref().map(|_| CALLBACK_WARNING.to_owned());
    let rerun_warning_tasks = affected.filter(|_| cleanup.is_none());
    let warnings = [cleanup, callbacks];
    Ok(WorkflowView {
        id: head.id,
        engine,
        execution: head.execution,
        status: status(&loader, &head.status)?,
        created: head.created,
        updated: head.updated,
        finished: head.finished,
        rerun_warning: warnings.into_iter().flatten().reduce(|first, second| format!("{first} {second}")),
        rerun_warning_tasks,
        graph,
        tasks,
        truncated,
        continued_by: None,
        as_of: None,
    })
}

/// Returns the steps of the cleanup that have run, and may have changed something. Steps have no failure branches: what
/// follows an allowed failure is ordinary work.
fn changing_cleanup_steps(definition: &Definition, tasks: &[WorkflowTask]) -> Vec<String> {
    let graph = Graph::compose(definition);
    let has_run = |node: &&Node| tasks.iter().any(|task| *task.task == *node.name && task.skipped != Some(true));
    let can_change = |node: &&Node| {
        let action = definition.tasks.get(&*node.name).and_then(|task| task.action.as_deref());
        !matches!(
            Capabilities::of_action(action.unwrap_or_default(), "").effect,
            Effect::Communicates | Effect::Computes
        )
    };
    let cleanup = graph.nodes().iter().filter(|node| node.section.is_some());
    cleanup.filter(has_run).filter(can_change).map(|node| node.name.to_string()).collect()
}

/// Returns the tasks with which a cleanup or a failure branch has begun.
fn failure_handlers(graph: &WorkflowGraph, tasks: &[WorkflowTask]) -> Vec<String> {
    let has_failed = |task: &&WorkflowTask| matches!(task.status, WorkflowStatus::Execution(status) if Status::from(status).is_abended());
    let failed: BTreeSet<u32> = tasks.iter().filter(has_failed).filter_map(|task| task.seq).collect();
    let mut names = Vec::new();
    for task in tasks {
        let name = task.task.as_str();
        let follows_failure = task.before.iter().flatten().flat_map(BTreeMap::values).any(|seq| failed.contains(seq));
        let is_cleanup = graph.on_failure.contains(&task.task) || graph.finally.contains(&task.task);
        if (follows_failure || is_cleanup) && !COMMANDS.contains(&name) && !names.contains(&task.task) {
            names.push(task.task.clone());
        }
    }
    names
}

fn cleanup_warning(names: &[String], tasks: &[WorkflowTask]) -> String {
    let is_canceled = |task: &WorkflowTask| matches!(task.status, WorkflowStatus::Execution(status) if Status::from(status) == Status::Canceled);
    // The state doesn't say whether a canceled task had started.
    if tasks.iter().filter(|task| names.contains(&task.task)).all(is_canceled) {
        return format!(
            "Cleanup or a failure branch was canceled ({}). Check whether it had started: a re-run from a task doesn't \
             repeat work that it has undone.",
            names.join(", ")
        );
    }
    format!(
        "Cleanup or a failure branch has already run ({}). If it undid earlier work, a re-run from a task \
         doesn't repeat that work: re-run the whole workflow instead.",
        names.join(", ")
    )
}

fn status(loader: &Loader<'_>, text: &str) -> Result<WorkflowStatus> {
    WorkflowStatus::parse(text).ok_or_else(|| loader.corrupt(format!("the status '{text}'")))
}

/// Key of the document with the view that a workflow had when a re-run continued it under another execution.
fn former_view_key(execution: Id) -> String {
    format!("view/{execution}")
}

/// Keeps the view of a workflow for the execution that represents it, because `changes` continue the workflow under
/// another one.
pub(super) async fn keep_former_view(
    state: &dyn Reader,
    head: &WorkflowRow,
    changes: &mut WorkflowChanges,
) -> Result<()> {
    let mut view = workflow_view(state, head).await?;
    view.continued_by = Some(changes.head.execution);
    changes.json_document(&former_view_key(head.execution), &view)
}

/// Returns the view that a workflow had for an execution, with the re-run that has continued it as `continued_by`.
/// Returns `None` if the execution never represented the workflow, or if a node of an earlier release continued it.
pub async fn former_view(state: &dyn Reader, workflow: Id, execution: Id) -> Result<Option<WorkflowView>> {
    Loader::new(state, workflow).document(&former_view_key(execution)).await
}

fn graph(definition: &Definition) -> WorkflowGraph {
    let graph = Graph::compose(definition);
    let edges = graph.nodes().iter().flat_map(|node| {
        node.edges.iter().map(|edge| WorkflowEdge {
            from: node.name.to_string(),
            to: graph.get(edge.target).name.to_string(),
            transition: Some(edge.transition),
            when: edge.when.as_deref().map(str::to_owned),
        })
    });
    let names = |ids: &[NodeId]| ids.iter().map(|id| graph.get(*id).name.to_string()).collect();
    WorkflowGraph {
        starts: names(graph.starts()),
        on_failure: names(graph.cleanup_starts(CleanupSection::OnFailure)),
        finally: names(graph.cleanup_starts(CleanupSection::Finally)),
        nodes: graph.nodes().iter().map(|node| shown(node, definition)).collect(),
        edges: edges.collect(),
    }
}

fn shown(node: &Node, definition: &Definition) -> WorkflowNode {
    let task = definition.tasks.get(&*node.name);
    WorkflowNode {
        name: node.name.to_string(),
        kind: if node.command.is_some() { WorkflowNodeKind::Command } else { WorkflowNodeKind::Task },
        action: task.and_then(|task| task.action.clone()),
        with_items: Some(task.is_some_and(|task| task.with.is_some())),
        join: Some(node.barrier.map(shown_join)),
        split: Some(node.split),
        cyclic: Some(node.cyclic),
        retries: Some(node.retry.is_some()),
    }
}

/// Returns the first [`MAX_PAGE`] task instances, and `true` if there are more.
async fn tasks(loader: &Loader<'_>) -> Result<(Vec<WorkflowTask>, bool)> {
    let mut query = TaskQuery { limit: MAX_PAGE, ..TaskQuery::default() };
    let tasks = loader.state.tasks(loader.workflow, &query).await?;
    query = TaskQuery { after: tasks.last().map(|task| task.seq), limit: 1, ..query };
    let has_more = tasks.len() == MAX_PAGE as usize && !loader.state.tasks(loader.workflow, &query).await?.is_empty();
    let mut shown = Vec::with_capacity(tasks.len());
    for task in tasks {
        shown.push(shown_task(loader, task).await?);
    }
    Ok((shown, has_more))
}

/// The fields that the bodies of Orquesta's and Mistral's tasks share.
#[derive(Default, Deserialize)]
struct TaskBody {
    started: Option<Timestamp>,
    ended: Option<Timestamp>,
    prev: Option<BTreeMap<String, u32>>,
    /// Statuses of the items, once the task has completed.
    items: Option<Vec<String>>,
    is_skipped: Option<bool>,
}

async fn shown_task(loader: &Loader<'_>, task: Task) -> Result<WorkflowTask> {
    let body: TaskBody = loader.outline(&task.body).await?;
    Ok(WorkflowTask {
        seq: Some(task.seq),
        route: Some(task.route),
        created: Some(task.created),
        updated: Some(task.updated),
        started: body.started,
        ended: body.ended,
        before: Some(body.prev),
        skipped: body.is_skipped,
        items: Some(body.items.as_ref().map(Vec::len)),
        item_counts: Some(body.items.map(count_by_status)),
        ..WorkflowTask::new(Some(task.id), task.task, status(loader, &task.status)?)
    })
}

fn count_by_status(statuses: Vec<String>) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    for status in statuses {
        *counts.entry(status).or_default() += 1;
    }
    counts
}

fn mistral_graph(begin: &mistral::Begin) -> Option<WorkflowGraph> {
    let workbook = Workbook::read(&begin.document);
    let plan = Plan::new(&workbook, &begin.workflow, begin.target.as_deref()).ok()?;
    let (mut nodes, mut edges) = (Vec::new(), Vec::new());
    for (name, task) in &plan.workflow.tasks {
        edges.extend(task.transitions().enumerate().map(|(number, (clause, target))| WorkflowEdge {
            from: name.clone(),
            to: target.name.clone(),
            transition: Some(number),
            when: Some(clause.to_owned()),
        }));
        let (Call::Action(action) | Call::Workflow(action)) = &task.call;
        nodes.push(WorkflowNode {
            name: name.clone(),
            kind: WorkflowNodeKind::Task,
            action: Some(action.clone()),
            with_items: Some(!task.items.is_empty()),
            join: Some(task.join.map(shown_join)),
            split: Some(false),
            cyclic: Some(false),
            retries: Some(task.policies.retry.is_some()),
        });
    }
    for command in mistral::COMMANDS {
        if edges.iter().any(|edge| edge.to == command) && !plan.workflow.tasks.contains_key(command) {
            nodes.push(WorkflowNode::new(command.to_owned(), WorkflowNodeKind::Command, None));
        }
    }
    Some(WorkflowGraph { starts: plan.starts().cloned().collect(), nodes, edges, ..WorkflowGraph::default() })
}

const fn shown_join(join: Join) -> WorkflowJoin {
    match join {
        Join::All => WorkflowJoin::All,
        Join::Count(count) => WorkflowJoin::Count(count),
    }
}

fn chain_graph(definition: &chain::Definition) -> WorkflowGraph {
    let nodes = definition
        .chain
        .iter()
        .map(|node| WorkflowNode::new(node.name.clone(), WorkflowNodeKind::Task, Some(node.action.clone())));
    let edges = definition.chain.iter().flat_map(|node| {
        [("succeeded", &node.on_success), ("failed", &node.on_failure)].into_iter().filter_map(|(when, target)| {
            let to = target.clone().filter(|target| !target.is_empty())?;
            Some(WorkflowEdge { from: node.name.clone(), to, transition: None, when: Some(when.to_owned()) })
        })
    });
    let starts = definition.first().into_iter().map(str::to_owned).collect();
    WorkflowGraph { starts, nodes: nodes.collect(), edges: edges.collect(), ..WorkflowGraph::default() }
}

fn chain_task(loader: &Loader<'_>, entry: Entry) -> Result<WorkflowTask> {
    let task = WorkflowTask::new(entry.execution, entry.name, status(loader, &entry.status.to_string())?);
    Ok(WorkflowTask { started: Some(entry.created), ended: Some(entry.updated), ..task })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_status_can_be_shown() {
        for status in Status::ALL {
            assert_eq!(json!(WorkflowStatus::parse(&status.to_string()).unwrap()), json!(status));
        }
    }

    #[test]
    fn stored_views_keep_their_null_and_absent_fields() {
        let (id, at) = (Id::of_content(b"id"), "2026-01-02T03:04:05.000006Z");
        let node = |join| {
            json!({"name": "a", "kind": "task", "action": "p.a", "with_items": false, "join": join, "split": false,
                "cyclic": false, "retries": false})
        };
        let stored = json!({
            "id": id, "engine": "mistral", "execution": id, "status": "failed", "created": at, "updated": at,
            "finished": null,
            "graph": {
                "starts": ["a"],
                "nodes": [
                    node(json!(null)), node(json!("all")), node(json!(2)),
                    {"name": "fail", "kind": "command", "action": null},
                ],
                "edges": [{"from": "a", "to": "fail", "transition": 0, "when": null}],
            },
            "tasks": [
                {"id": id, "seq": 0, "task": "a", "route": 0, "status": "null", "created": at, "updated": at,
                    "started": null, "ended": null, "before": null, "items": null, "item_counts": null},
                {"id": null, "task": "a", "status": "failed", "started": at, "ended": at},
            ],
            "truncated": false, "continued_by": id,
        });
        let view: WorkflowView = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!(serde_json::to_string(&view).unwrap(), stored.to_string());
    }
}
