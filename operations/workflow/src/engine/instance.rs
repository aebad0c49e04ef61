//! Workflow in the engine: the part that all languages have in common.

use std::fmt::Debug;

use model::origin::Origin;
use model::resource::Object;
use model::{Id, Timestamp};
use workflow_state::{Reader, WorkflowChanges, WorkflowRow, WorkflowRowUpdate};

use super::effect::{Effect, Effects};
use super::storage::{Loader, WriteRows as _};
use super::{MessageBody, Result, chain_rows, mistral_rows, orquesta_rows};
use crate::orquesta::{Env, Identity, Status};

/// Engine name in the head of a workflow.
pub const ORQUESTA: &str = "orquesta";
pub const CHAIN: &str = "action-chain";
pub const MISTRAL: &str = "mistral";
/// Names of all engines that this version has.
pub const ENGINES: [&str; 3] = [ORQUESTA, CHAIN, MISTRAL];

/// Workflow in one of the supported languages. Does no I/O.
pub trait WorkflowInstance: Debug + Send + Sync {
    fn identity(&self) -> Identity;

    fn status(&self) -> Status;

    fn is_steps(&self) -> bool {
        false
    }

    fn has_begun_cleanup(&self) -> bool {
        false
    }

    /// Returns `true` if the workflow's only execution is a `core.wait`, so that its next step is probably far off.
    fn is_dormant(&self) -> bool {
        false
    }

    /// Returns `true` if the workflow and all its executions have completed.
    fn is_finished(&self) -> bool {
        self.status().is_completed()
    }

    /// Returns the executions that it has launched, and whose end hasn't been reported to it.
    fn awaited(&self) -> Vec<Id>;

    /// Returns the context that names the user for whom datastore keys are fetched.
    fn context(&self) -> Object;

    /// Returns the origin of the completed workflow's result.
    fn result_origin(&self) -> Origin;

    fn effects(&mut self) -> &mut Effects;

    /// Applies a message from `source`. Statuses of executions that have completed or were never launched are ignored.
    fn handle_message(&mut self, source: Id, body: MessageBody, env: Env<'_>);

    /// Fails the workflow for `reason` instead of applying a message whose effects can't be stored. The result contains
    /// only the reason, because earlier results may be what is too large.
    ///
    /// A request to pause, resume or cancel still applies to the remaining executions and the cleanup, because it isn't sent again.
    fn fail(&mut self, source: Id, body: &MessageBody, reason: &str, now: Timestamp);

    /// Adds the rows that have changed in the step that leads to revision `rev`. Returns the body of the head.
    fn write(&mut self, rows: &mut WorkflowChanges, rev: u64) -> Result<String>;
}

/// Loads a workflow. Also returns the size of its state in bytes.
pub async fn load(state: &dyn Reader, head: &WorkflowRow) -> Result<(Box<dyn WorkflowInstance>, usize)> {
    let loader = Loader::new(state, head.id);
    let instance: Box<dyn WorkflowInstance> = match head.engine.as_str() {
        CHAIN => Box::new(chain_rows::load(&loader, head).await?),
        MISTRAL => Box::new(mistral_rows::load(&loader, head).await?),
        _ => Box::new(orquesta_rows::load(&loader, head).await?),
    };
    Ok((instance, loader.size()))
}

/// Returns the changes of a step that leads to revision `rev`.
pub fn changes(instance: &mut dyn WorkflowInstance, rev: u64, now: Timestamp) -> Result<WorkflowChanges> {
    let (execution, status) = (instance.effects().execution, instance.status().to_string());
    let finished = instance.is_finished().then_some(now);
    let head = WorkflowRowUpdate { execution, status, finished, body: String::new() };
    let mut rows = WorkflowChanges::new(head, now);
    rows.head.body = instance.write(&mut rows, rev)?;
    let mut effects = instance.effects().take();
    for effect in &mut effects {
        if let Effect::Report(report) = effect
            && report.result.is_some()
        {
            let origin = instance.result_origin();
            report.is_untrusted = origin.is_untrusted;
            report.is_steps = instance.is_steps();
            report.marks = origin.marks.bounded(None);
        }
    }
    rows.effects(effects, instance.identity(), rev)?;
    Ok(rows)
}
