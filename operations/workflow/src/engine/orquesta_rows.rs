//! Rows of Orquesta workflows. A step writes only what it has changed.
//!
//! | row | content |
//! |---|---|
//! | head | counters, status, last reported status, names of untrusted data, deadline, progress of the cleanup |
//! | tasks | instances by `seq` |
//! | items | items of staged tasks, by the number of the staged entry |
//! | cells `staged` | staged tasks without their items |
//! | cells `link`, `route`, `error`, `ctx` | lists of contexts, routes, the error log, contexts |
//! | cells `run` | active executions |
//! | documents | definition, output |

use std::collections::BTreeMap;

use expr::workflow::UntrustedData;
use model::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use workflow_state::{Reader, Task, WorkflowChanges, WorkflowRow};

use super::message::NestedRerun;
use super::storage::{Loader, WriteRows as _, check_readable, list_key, to_json};
use super::{ActiveExecution, ORQUESTA, OrquestaInstance, Result, WorkflowInstance as _};
use crate::orquesta::contexts::Contexts;
use crate::orquesta::state::{Cleanup, ErrorEntry, Items, StagedTask, State, TaskState};
use crate::orquesta::{Conductor, Document, Identity, Program, Status};

const DEFINITION: &str = "definition";

#[derive(Debug, Serialize, Deserialize)]
struct HeadBody {
    version: u32,
    next_staged: u64,
    launches: u64,
    reported: Status,
    errors: usize,
    reruns: Vec<Vec<u32>>,
    output: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    below: Vec<NestedRerun>,
    #[serde(default, skip_serializing_if = "UntrustedData::is_empty")]
    untrusted: UntrustedData,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_pause_requested: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    deadline: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Cleanup::is_unused")]
    cleanup: Cleanup,
}

/// Staged task with the number of its items instead of the items.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct StoredStaged<T = StagedTask> {
    pub items: Option<usize>,
    pub entry: T,
}

/// Adds the rows that have changed, and returns the body of the head.
pub fn write(instance: &mut OrquestaInstance, rows: &mut WorkflowChanges) -> Result<String> {
    let delta = instance.conductor.take_delta();
    let touched = std::mem::take(&mut instance.touched);
    let definition = instance.unstored_definition.take();
    let (identity, state) = (instance.identity(), instance.conductor.state());
    for seq in delta.tasks {
        let task = &state.tasks[seq as usize];
        let body = rows.body(&format!("task/{seq}"), to_json(task)?);
        rows.tasks.push(Task {
            seq,
            id: identity.task_execution(seq),
            task: task.id.to_string(),
            route: task.route,
            status: task.status.to_string(),
            created: task.started.unwrap_or(rows.at),
            updated: rows.at,
            body,
        });
    }
    for number in delta.staged {
        match state.staged.get(&number) {
            Some(staged) => {
                let items = staged.items.as_ref().map(Items::len);
                rows.cell("staged", &list_key(number), &StoredStaged { items, entry: staged })?;
            }
            None => rows.removed_cells.push(("staged".to_owned(), list_key(number))),
        }
    }
    for (number, item) in delta.items {
        if let Some(items) = state.staged.get(&number).and_then(|staged| staged.items.as_ref()) {
            rows.item(items_key(number), item, items)?;
        }
    }
    let contexts = state.contexts.values();
    if delta.initial && delta.contexts > 0 {
        rows.list("ctx", &contexts[..1], 0)?;
    }
    rows.list("ctx", contexts, delta.contexts)?;
    rows.list("link", state.contexts.links(), delta.links)?;
    rows.list("route", &state.routes, delta.routes)?;
    rows.list("error", &state.errors, delta.errors)?;
    for execution in touched {
        match instance.running.get(&execution) {
            Some(running) => rows.cell("run", &execution.to_string(), running)?,
            None => rows.removed_cells.push(("run".to_owned(), execution.to_string())),
        }
    }
    if let Some(output) = &state.output {
        rows.json_document("output", output)?;
    }
    if let Some(definition) = definition {
        check_readable(definition.as_json())?;
        rows.document(DEFINITION, definition.as_json().into());
    }
    to_json(&HeadBody {
        version: state.version,
        next_staged: state.next_staged,
        launches: instance.effects.launches,
        reported: instance.effects.reported,
        errors: state.errors.len(),
        reruns: state.reruns.clone(),
        output: state.output.is_some(),
        below: instance.nested_reruns.clone(),
        untrusted: state.untrusted.clone(),
        deadline: state.deadline,
        cleanup: state.cleanup.clone(),
        is_pause_requested: instance.is_pause_requested,
    })
}

pub async fn load(loader: &Loader<'_>, head: &WorkflowRow) -> Result<OrquestaInstance> {
    let body: HeadBody = loader.parse(&head.body)?;
    loader.prefetch(DEFINITION).await?;
    let mut errors: Vec<ErrorEntry> = loader.list("error").await?;
    errors.truncate(body.errors);
    let state = State {
        version: body.version,
        status: Status::parse(&head.status).ok_or_else(|| loader.corrupt(format!("the status '{}'", head.status)))?,
        contexts: Contexts::restore(loader.list("ctx").await?, loader.list("link").await?),
        routes: loader.list("route").await?,
        tasks: loader.tasks::<TaskState>().await?,
        staged: load_staged(loader).await?,
        next_staged: body.next_staged,
        errors,
        output: if body.output { loader.document("output").await? } else { None },
        reruns: body.reruns,
        untrusted: body.untrusted,
        deadline: body.deadline,
        cleanup: body.cleanup,
    };
    let program = Program::from_document(&load_definition(loader).await?);
    let identity = Identity { id: head.id, created: head.created };
    let conductor = Conductor::load(program, identity, state).map_err(|error| loader.corrupt(error.to_string()))?;
    let mut instance = OrquestaInstance::new(head.execution, conductor);
    for (key, running) in loader.cells::<ActiveExecution>("run").await? {
        let execution = key.parse().map_err(|_| loader.corrupt(format!("the execution '{key}'")))?;
        instance.running.insert(execution, running);
    }
    instance.effects.launches = body.launches;
    instance.effects.reported = body.reported;
    instance.nested_reruns = body.below;
    // Earlier releases and StackStorm don't record the request.
    let has_no_other_reason = instance.status().is_held() && instance.running.values().all(|run| run.waits.is_none());
    instance.is_pause_requested = body.is_pause_requested || has_no_other_reason;
    Ok(instance)
}

/// Loads the conductor of an Orquesta workflow, to look at what it did; `None` for other workflows. Fails if the state
/// is unavailable or can't be read.
pub async fn load_conductor(state: &dyn Reader, head: &WorkflowRow) -> Result<Option<Conductor>> {
    if head.engine != ORQUESTA {
        return Ok(None);
    }
    Ok(Some(load(&Loader::new(state, head.id), head).await?.conductor))
}

pub async fn load_definition(loader: &Loader<'_>) -> Result<Document> {
    let definition: Value = loader.document(DEFINITION).await?.unwrap_or_default();
    Document::from_value(definition).map_err(|error| loader.corrupt(error.to_string()))
}

async fn load_staged(loader: &Loader<'_>) -> Result<BTreeMap<u64, StagedTask>> {
    let mut found = BTreeMap::new();
    for (key, stored) in loader.cells::<StoredStaged>("staged").await? {
        let number = key.parse().map_err(|_| loader.corrupt(format!("the staged entry '{key}'")))?;
        let mut staged = stored.entry;
        if let Some(count) = stored.items {
            staged.items = Some(loader.items(items_key(number), count).await?);
        }
        found.insert(number, staged);
    }
    Ok(found)
}

/// Returns the number under which the items of a staged task are stored.
fn items_key(staged: u64) -> u32 {
    u32::try_from(staged).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;

    use super::*;
    use crate::engine::effect::{ChildExecutionRequest, ControlRequest, StatusReport};
    use crate::engine::message::MessageBody;

    fn read<T: DeserializeOwned>(body: &str) -> T {
        serde_json::from_str(body).unwrap_or_else(|error| panic!("{error}: {body}"))
    }

    /// The bodies have the fields that the first release always writes. It leaves out the others if they are empty.
    #[test]
    fn bodies_of_the_first_release_are_read() {
        let head: HeadBody = read(
            r#"{"version":1,"next_staged":2,"launches":1,"reported":"running","errors":0,"reruns":[],"output":false}"#,
        );
        assert!(head.below.is_empty());
        let task: TaskState = read(r#"{"id":"a","route":0,"status":"running","ctx_in":0,"term":false}"#);
        assert!(task.prev.is_empty() && task.next.is_empty() && task.result.is_none());
        let staged: StoredStaged = read(
            r#"{"items":null,
                "entry":{"id":"a","route":0,"ctx_in":0,"ready":true,"completed":false,"run_on_fail":false}}"#,
        );
        assert!(staged.entry.prev.is_empty() && staged.entry.items.is_none());
        let error: ErrorEntry = read(r#"{"type":"error","message":"m"}"#);
        assert_eq!(error, ErrorEntry::new("m"));
        let running: ActiveExecution = read(r#"{"task":"a","route":0,"item":null}"#);
        assert_eq!(running.waits, None);
        let order: ChildExecutionRequest = read(
            r#"{"id":"0123456789abcdef01234567","parent":"0123456789abcdef01234567","item":null,"action":"core.noop",
                "task_execution":"0123456789abcdef01234567","task":"a","route":0,"input":null,"delay":null,
                "at":"2026-01-02T03:04:05.000006Z","chain":null}"#,
        );
        assert_eq!(order.again, None);
        let report: StatusReport = read(
            r#"{"execution":"0123456789abcdef01234567","status":"running","result":null,
                "at":"2026-01-02T03:04:05.000006Z","first":true,"revision":1}"#,
        );
        assert_eq!(report.status, Status::Running);
        let request: ControlRequest = read(r#"{"wish":"pause","executions":[],"revision":3}"#);
        assert_eq!(request.revision, 3);
        let message: MessageBody = read(r#"{"about":"status","status":"succeeded","result":1}"#);
        assert!(matches!(message, MessageBody::Status { status: Status::Succeeded, has_waited: false, .. }));
        let message: MessageBody =
            read(r#"{"about":"rerun","execution":"0123456789abcdef01234567","tasks":null,"below":[],"context":{}}"#);
        assert!(matches!(message, MessageBody::Rerun { .. }));
    }
}
