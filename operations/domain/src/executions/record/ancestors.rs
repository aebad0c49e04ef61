//! The workflows above an execution.

use model::execution::{CancelMode, PauseOrigin};
use model::{Execution, Id, Resource, Status};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::{Result, Services};

/// The fields of a workflow's execution that decide whether its tasks may go on. Each task reads them, and the others
/// may be large.
#[derive(Debug, Clone, Copy, Deserialize)]
pub(crate) struct Ancestor {
    pub id: Id,
    pub status: Status,
    parent: Option<Id>,
    pause: Option<PauseOrigin>,
    #[serde(default)]
    cancel_mode: CancelMode,
    #[serde(default)]
    context: AncestorContext,
}

#[derive(Debug, Clone, Copy, Default, Deserialize)]
struct AncestorContext {
    #[serde(default)]
    orquesta: AncestorTask,
}

#[derive(Debug, Clone, Copy, Default, Deserialize)]
struct AncestorTask {
    cleanup: Option<IgnoredAny>,
}

impl Ancestor {
    pub fn is_stopped(&self) -> bool {
        self.status == Status::Canceling || self.status.is_completed()
    }

    pub fn is_paused_by_user(&self) -> bool {
        self.pause == Some(PauseOrigin::User)
    }
}

fn is_cleanup_task(execution: &Execution) -> bool {
    execution.context.server.orquesta.get().is_some_and(|task| task.cleanup.is_present())
}

/// Returns the workflows above a task that can hold or stop it. A cleanup task, and everything below it, runs although the
/// workflows above it are being canceled, unless that is forced.
pub(crate) async fn controlling_ancestors(services: &Services, task: &Execution) -> Result<Vec<Ancestor>> {
    let mut above = ancestors(services, task.parent).await?;
    let mut is_cleanup = is_cleanup_task(task);
    above.retain(|workflow| {
        let is_exempt =
            is_cleanup && workflow.status == Status::Canceling && workflow.cancel_mode != CancelMode::Forced;
        is_cleanup |= workflow.context.orquesta.cleanup.is_some();
        !is_exempt
    });
    Ok(above)
}

/// Returns the execution `parent` and the workflows above it, up to the root.
pub(crate) async fn ancestors(services: &Services, mut parent: Option<Id>) -> Result<Vec<Ancestor>> {
    let mut found: Vec<Ancestor> = Vec::new();
    // Imported executions may name any parent, so the links could form a cycle.
    while let Some(id) = parent.filter(|id| found.iter().all(|known| known.id != *id)) {
        let Some(document) = services.store.get(Execution::COLLECTION, id).await? else { break };
        let ancestor = match serde_json::from_str(&document.body) {
            Ok(ancestor) => ancestor,
            // The store repairs or reports the document.
            Err(_) => {
                let execution = document.into_resource::<Execution>()?.doc;
                let orquesta = AncestorTask { cleanup: is_cleanup_task(&execution).then_some(IgnoredAny) };
                let Execution { status, parent, pause, cancel_mode, .. } = execution;
                Ancestor { id, status, parent, pause, cancel_mode, context: AncestorContext { orquesta } }
            }
        };
        parent = ancestor.parent;
        found.push(ancestor);
    }
    Ok(found)
}
