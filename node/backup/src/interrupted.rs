//! Prepares the executions that were unfinished at the time of the backup.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use domain::executions::control::restore_pause;
use domain::executions::record::unfinished;
use model::{Execution, Id, Timestamp, Versioned};
use store::{Store, StoreExt};
use workflow_state::Reader;

use crate::nested::has_tasks;

/// An outermost workflow that waits for a person's decision.
#[derive(Debug, Clone)]
pub struct PausedWorkflow {
    pub id: Id,
    pub action: String,
    /// Names of the tasks whose outcome is unknown, each with its hosts.
    pub tasks: BTreeMap<String, BTreeSet<String>>,
}

/// Pauses the workflows that had a running task, and returns them. Also keeps running executions from starting any
/// script, because a script that the archive shows as not started may have run since the backup.
///
/// A nested workflow that began during the backup counts as such a task. The archive has its tasks, but not its state, so
/// it fails. The workflow above would then roll back.
pub async fn prepare(store: &dyn Store, workflows: &dyn Reader, now: Timestamp) -> Result<Vec<PausedWorkflow>> {
    let query = unfinished::with_status(unfinished::statuses());
    let mut paused = BTreeMap::<Id, PausedWorkflow>::new();
    let mut after = None;
    while let Some(page) = store.next_page::<Execution>(query.clone(), &mut after).await? {
        for mut execution in page {
            if let Some(root) = workflow_to_pause(store, workflows, &execution).await? {
                let listed = PausedWorkflow { id: root.id, action: root.doc.action, tasks: BTreeMap::new() };
                let tasks = &mut paused.entry(listed.id).or_insert(listed).tasks;
                let hosts = execution.hosts.iter().flat_map(|hosts| hosts.names()).cloned();
                tasks.entry(task_name(&execution).to_owned()).or_default().extend(hosts);
            }
            if execution.adoptable {
                let has_record = execution.is_under_way_elsewhere();
                execution.doc.adoptable = has_record;
                execution.doc.remote_work.iter_mut().for_each(|work| work.is_restored = true);
                store.update(execution).await?;
            }
        }
    }
    for id in paused.keys() {
        if let Some(mut workflow) = store.read::<Execution>(*id).await? {
            restore_pause::apply(&mut workflow.doc, now)?;
            store.update(workflow).await?;
        }
    }
    Ok(paused.into_values().collect())
}

/// Returns the workflow that must wait for a decision about an unfinished execution, if any.
async fn workflow_to_pause(
    store: &dyn Store,
    workflows: &dyn Reader,
    task: &Execution,
) -> Result<Option<Versioned<Execution>>> {
    if restore_pause::has_unknown_outcome(task) {
        return outermost_workflow(store, task).await;
    }
    let is_nested = task.action_is_workflow && task.parent.is_some();
    if !is_nested || has_state(workflows, task.id).await? || !has_tasks(store, task.id).await? {
        return Ok(None);
    }
    let Some(root) = outermost_workflow(store, task).await? else { return Ok(None) };
    // A workflow without state runs no cleanup.
    Ok(has_state(workflows, root.id).await?.then_some(root))
}

async fn has_state(workflows: &dyn Reader, execution: Id) -> Result<bool> {
    Ok(workflows.head_of_execution(execution).await?.is_some_and(|head| head.execution == execution))
}

/// Returns the outermost unfinished workflow above a task. Its pause holds everything below it.
async fn outermost_workflow(store: &dyn Store, task: &Execution) -> Result<Option<Versioned<Execution>>> {
    let mut outermost = None;
    let mut parent = task.parent;
    let mut seen = BTreeSet::new();
    // Imported executions may name any parent, so the links could form a cycle.
    while let Some(id) = parent.filter(|id| seen.insert(*id)) {
        let workflow = match store.read::<Execution>(id).await {
            Ok(Some(workflow)) => workflow,
            Ok(None) | Err(store::StoreError::Corrupt { .. }) => break,
            Err(error) => return Err(error.into()),
        };
        parent = workflow.parent;
        if workflow.action_is_workflow && !workflow.status.is_completed() {
            outermost = Some(workflow);
        }
    }
    Ok(outermost)
}

fn task_name(task: &Execution) -> &str {
    let name = task.context.task().and_then(|link| link.task_name.as_deref());
    name.or(task.context.chain_task_name()).unwrap_or(&task.action)
}

#[cfg(test)]
pub(crate) mod tests {
    use std::time::Duration;

    use model::{Resource, Status};
    use serde_json::json;
    use store::{Batch, SqliteStore, Write};
    use workflow_state::{NewWorkflow, WorkflowChanges, WorkflowRowUpdate, WorkflowState as _};

    use super::*;

    /// Stores an execution without the checks of admission.
    pub async fn put(store: &dyn Store, name: &str, status: Status, mut fields: serde_json::Value) -> Id {
        let id = Id::of_content(name.as_bytes());
        for field in ["id", "liveaction_id", "action_snapshot", "runner_snapshot"] {
            fields[field] = json!(id);
        }
        for (field, value) in [("status", json!(status)), ("action", json!(name)), ("runner_type", json!("any"))] {
            fields[field] = value;
        }
        if fields.get("action_is_workflow").is_none() {
            fields["action_is_workflow"] = json!(fields.get("parent").is_none());
        }
        fields["log"] = json!([]);
        fields["start_timestamp"] = json!(Timestamp::default());
        let keys = serde_json::from_value::<Execution>(fields.clone()).unwrap().keys();
        let body = fields.to_string();
        let writes = vec![Write::Insert { collection: Execution::COLLECTION, id, body, keys, or_ignore: false }];
        store.commit(Batch { writes, ..Batch::new() }).await.unwrap();
        id
    }

    pub async fn put_nested(store: &dyn Store, name: &str, parent: Id) -> Id {
        let fields = json!({"parent": parent, "workflow_execution": parent, "action_is_workflow": true});
        put(store, name, Status::Running, fields).await
    }

    pub async fn put_completed_task(store: &dyn Store, name: &str, parent: Id) -> Id {
        put(store, name, Status::Succeeded, json!({"parent": parent, "workflow_execution": parent})).await
    }

    /// Prepares a store, beside the state of these workflows.
    async fn prepare_with_states(store: &dyn Store, with_state: &[Id]) -> Vec<PausedWorkflow> {
        let dir = tempfile::tempdir().unwrap();
        let workflows = crate::servers::open_workflows(dir.path()).await.unwrap();
        for &execution in with_state {
            let head = WorkflowRowUpdate { execution, status: "running".to_owned(), finished: None, body: "{}".into() };
            let changes = WorkflowChanges::new(head, Timestamp::default());
            let workflow = NewWorkflow { id: execution, engine: "orquesta".to_owned(), changes };
            workflows.create(workflow, Duration::ZERO).await.unwrap();
        }
        prepare(store, &workflows, Timestamp::default()).await.unwrap()
    }

    #[tokio::test]
    async fn workflow_is_paused_if_a_nested_one_has_tasks_but_no_state() {
        // Whether the outer workflow has state, whether the nested one has state and a task, and the number of pauses.
        for (outer_has_state, nested_has_state, has_task, pauses) in
            [(true, false, true, 1), (true, true, true, 0), (true, false, false, 0), (false, false, true, 0)]
        {
            let store = SqliteStore::temporary().await.unwrap();
            let rollout = put(&store, "rollout", Status::Running, json!({})).await;
            let nested = put_nested(&store, "patch", rollout).await;
            if has_task {
                put_completed_task(&store, "install", nested).await;
            }
            let states = [outer_has_state.then_some(rollout), nested_has_state.then_some(nested)];
            let paused = prepare_with_states(&store, &Vec::from_iter(states.into_iter().flatten())).await;
            let listed = Vec::from_iter(paused.into_iter().map(|workflow| (workflow.id, workflow.tasks)));
            assert_eq!(
                listed,
                vec![(rollout, BTreeMap::from([("patch".to_owned(), BTreeSet::new())])); pauses],
                "{states:?}, {has_task}"
            );
        }
    }

    #[tokio::test]
    async fn script_without_a_record_is_not_adopted_and_only_its_workflow_is_paused() {
        let store = SqliteStore::temporary().await.unwrap();
        let rollout = put(&store, "rollout", Status::Running, json!({})).await;
        let script = put(
            &store,
            "script",
            Status::Running,
            json!({"parent": rollout, "adoptable": true, "hosts": {"names": ["web2"]}}),
        )
        .await;
        let record = json!({"parent": rollout, "adoptable": true, "remote_work": {"hosts": ["web1"]}});
        let started = put(&store, "started", Status::Running, record).await;
        let asking = put(&store, "asking", Status::Running, json!({})).await;
        put(&store, "inquiry", Status::Pending, json!({"parent": asking})).await;
        let external = json!({"parent": asking, "external": {"reference": {}, "checks": 0}});
        put(&store, "outside", Status::Running, external).await;

        let paused = prepare_with_states(&store, &[rollout, asking]).await;
        assert_eq!(Vec::from_iter(paused.iter().map(|workflow| workflow.id)), [rollout]);
        assert_eq!(paused[0].tasks["script"], BTreeSet::from(["web2".to_owned()]));
        let read = async |id| store.read::<Execution>(id).await.unwrap().unwrap().doc;
        assert!(!read(script).await.adoptable);
        let started = read(started).await;
        assert!(started.adoptable && started.remote_work.unwrap().is_restored);
        assert!(restore_pause::awaits_decision(&read(rollout).await));
        assert_eq!(read(asking).await.status, Status::Running);
    }
}
