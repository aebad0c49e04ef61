//! The workflows above an execution.

use std::sync::Arc;

use model::execution::{CancelMode, PauseOrigin};
use model::{Execution, Id, Resource, Status, Versioned};
use serde::Deserialize;
use serde::de::IgnoredAny;
use store::StoreExt;

use crate::{Result, Services};

/// The name under which a restore pauses workflows.
pub(crate) const RESTORE_USER: &str = "squall restore";

/// The fields of a workflow's execution that decide whether its tasks may go on. Each task reads them, and the others
/// may be large.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Ancestor {
    pub id: Id,
    pub status: Status,
    pub action: String,
    parent: Option<Id>,
    pause: Option<PauseOrigin>,
    #[serde(default)]
    cancel_mode: CancelMode,
    #[serde(default)]
    context: AncestorContext,
}

#[derive(Debug, Clone, Default, Deserialize)]
struct AncestorContext {
    acting_team: Option<String>,
    cancelled_by: Option<String>,
    paused_by: Option<String>,
    #[serde(default)]
    orquesta: AncestorTask,
}

#[derive(Debug, Clone, Copy, Default, Deserialize)]
struct AncestorTask {
    cleanup: Option<IgnoredAny>,
}

impl From<&Execution> for Ancestor {
    fn from(execution: &Execution) -> Self {
        let orquesta = AncestorTask { cleanup: execution.is_cleanup_task().then_some(IgnoredAny) };
        let context = AncestorContext {
            acting_team: execution.context.server.acting_team.get().cloned(),
            cancelled_by: execution.context.cancelled_by.get().cloned(),
            paused_by: execution.context.paused_by.get().cloned(),
            orquesta,
        };
        let Execution { id, status, parent, pause, cancel_mode, .. } = *execution;
        Self { id, status, action: execution.action.clone(), parent, pause, cancel_mode, context }
    }
}

impl Ancestor {
    async fn read(services: &Services, id: Id) -> Result<Option<Self>> {
        if let Some(cached) = super::large::cached(services, id).await? {
            return Ok(Some(Self::from(&cached.doc)));
        }
        let Some(document) = services.store.get(Execution::COLLECTION, id).await? else { return Ok(None) };
        Ok(Some(match serde_json::from_str(&document.body) {
            Ok(ancestor) => ancestor,
            // The store repairs or reports the document.
            Err(_) => Self::from(&document.into_resource::<Execution>()?.doc),
        }))
    }

    pub fn is_stopped(&self) -> bool {
        self.status == Status::Canceling || self.status.is_completed()
    }

    pub fn team(&self) -> Option<&str> {
        self.context.acting_team.as_deref()
    }

    pub fn canceled_by(&self) -> Option<&str> {
        self.context.cancelled_by.as_deref().filter(|_| self.is_stopped())
    }

    pub const fn is_cleanup_task(&self) -> bool {
        self.context.orquesta.cleanup.is_some()
    }

    pub fn is_paused_by_user(&self) -> bool {
        self.pause == Some(PauseOrigin::User)
    }

    /// Returns `true` if a restore has paused the workflow, and nobody has resumed it or forced its end.
    pub fn awaits_decision(&self) -> bool {
        self.is_paused_by_user()
            && self.context.paused_by.as_deref() == Some(RESTORE_USER)
            && self.cancel_mode != CancelMode::Forced
            && !self.status.is_completed()
    }
}

/// Returns the outermost of a task's ancestors to whose cleanup it belongs.
pub(crate) fn cleaning_workflow<'a>(task: &Execution, above: &'a [Ancestor]) -> Option<&'a Ancestor> {
    let outer = above.iter().rposition(Ancestor::is_cleanup_task).map(|level| level + 1);
    above.get(outer.or(task.is_cleanup_task().then_some(0))?)
}

/// Returns the workflows above a task that can hold or stop it.
///
/// A cleanup task, and everything below it, stops only when its own workflow has completed, or for a forced cancellation.
/// One from outside the workflow's team counts once it has been passed on, which depends on its user's rights.
pub(crate) async fn controlling_ancestors(services: &Services, task: &Execution) -> Result<Vec<Ancestor>> {
    let mut above = ancestors(services, task.parent).await?;
    let mut cleanup_tasks = std::iter::once(task.is_cleanup_task()).chain(above.iter().map(Ancestor::is_cleanup_task));
    let Some(owner) = cleanup_tasks.position(|is_cleanup| is_cleanup).filter(|owner| *owner < above.len()) else {
        return Ok(above);
    };
    let mut outer = above.split_off(owner);
    // The pause of a restore holds a cleanup even during a cancellation.
    for workflow in outer.iter_mut().filter(|workflow| workflow.awaits_decision()) {
        workflow.status = Status::Paused;
    }
    let in_team = outer.iter().take_while(|workflow| workflow.team() == outer[0].team()).count();
    let controls = |(level, workflow): &(usize, Ancestor)| {
        !workflow.is_stopped()
            || (*level == 0 && workflow.status.is_completed())
            || (*level < in_team && workflow.cancel_mode == CancelMode::Forced)
    };
    above.extend(outer.into_iter().enumerate().filter(controls).map(|(_, workflow)| workflow));
    Ok(above)
}

/// Returns the execution `parent` and the workflows above it, up to the root.
pub(crate) async fn ancestors(services: &Services, mut parent: Option<Id>) -> Result<Vec<Ancestor>> {
    let mut found: Vec<Ancestor> = Vec::new();
    // Imported executions may name any parent, so the links could form a cycle.
    while let Some(id) = parent.filter(|id| found.iter().all(|known| known.id != *id)) {
        let Some(ancestor) = Ancestor::read(services, id).await? else { break };
        parent = ancestor.parent;
        found.push(ancestor);
    }
    Ok(found)
}

/// Maximum length of a chain of re-runs that is followed back to the first execution.
const MAX_RERUN_CHAIN: usize = 1_000;

/// Returns an execution, the one whose workflow it continued, and so on.
pub async fn generations(services: &Services, execution: Id) -> Result<Vec<Versioned<Execution>>> {
    let (mut generations, mut next) = (Vec::new(), Some(execution));
    while let Some(id) = next.take().filter(|_| generations.len() < MAX_RERUN_CHAIN) {
        let found = match super::large::cached(services, id).await? {
            Some(cached) => Some(Arc::unwrap_or_clone(cached)),
            None => services.store.read::<Execution>(id).await?,
        };
        if let Some(found) = found {
            next = found.continued();
            generations.push(found);
        }
    }
    Ok(generations)
}

/// Returns the workflow that an execution represents, or represented before it was re-run.
pub async fn workflow_behind(services: &Services, execution: Id) -> Result<Option<Id>> {
    let first = generations(services, execution).await?.pop();
    Ok(first.filter(|first| first.continued().is_none()).map(|first| first.workflow_id()))
}
