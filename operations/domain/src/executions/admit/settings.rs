//! The settings with which approved work runs.
//!
//! An execution keeps those of its admission, so a question about it names the values that it will use. A cleanup is
//! admitted with those that the work [began with](used_settings), because it has to reach the same machines.

use std::collections::BTreeSet;

use model::execution::coverage::Consent;
use model::{Execution, Id};

use super::baseline::{self, pack_of};
use super::{ExecutionRequest, approval_policy, consents, used_settings};
use crate::executions::record::ancestors::{ancestors, cleaning_workflow};
use crate::rendering::fixed_settings::FixedSettings;
use crate::{Result, Services};

/// Returns the settings for the admission of a request. For a task, `read` is the snapshot of those with which its
/// workflow has computed the input.
pub(super) async fn for_admission(
    services: &Services,
    request: &ExecutionRequest,
    workflow: Option<&Execution>,
    read: Option<Id>,
) -> Result<FixedSettings> {
    let mut fixed = FixedSettings::default();
    let covered = workflow.filter(|workflow| !workflow.consents().is_empty());
    if covered.is_some() || approval_policy::find(services, &request.action).await?.is_some() {
        let is_cleanup = request.context.server.orquesta.get().is_some_and(|task| task.cleanup.is_present());
        let own = request.action.split('.').next().unwrap_or_default();
        for pack in BTreeSet::from([own, workflow.map_or(own, pack_of)]) {
            fixed.0.extend(Box::pin(for_tasks(services, covered, pack, is_cleanup)).await?.0);
        }
    }
    if let Some((workflow, id)) = workflow.zip(read)
        && let Some(settings) = services.catalog.snapshot(id).await?
    {
        fixed.0.insert(pack_of(workflow).to_owned(), settings);
    }
    Ok(fixed)
}

/// Returns a pack's settings for the next tasks of a workflow: the approved ones in a cleanup, or else the current ones.
pub(crate) async fn for_tasks(
    services: &Services,
    workflow: Option<&Execution>,
    pack: &str,
    is_cleanup: bool,
) -> Result<FixedSettings> {
    let settings = if let Some(workflow) = workflow.filter(|workflow| !workflow.consents().is_empty())
        && let Some(id) = Box::pin(for_cleanup(services, workflow, pack, is_cleanup)).await?
    {
        Some(baseline::snapshot(services, id).await?)
    } else {
        baseline::settings(services, pack).await?
    };
    Ok(FixedSettings(settings.map(|settings| (pack.to_owned(), settings)).into_iter().collect()))
}

/// Returns the snapshot of a pack's settings for the next tasks of a workflow, if these belong to a cleanup.
async fn for_cleanup(services: &Services, workflow: &Execution, pack: &str, is_cleanup: bool) -> Result<Option<Id>> {
    let above = ancestors(services, workflow.parent).await?;
    let outer = cleaning_workflow(workflow, &above).map(|outer| outer.id);
    let Some(cleaning) = outer.or(is_cleanup.then_some(workflow.id)) else { return Ok(None) };
    let consents = consents::renewed(services, workflow).await?;
    match used_settings::first(services, cleaning, &consents, pack).await? {
        None => agreed(services, &consents, pack).await,
        used => Ok(used),
    }
}

/// Returns the settings with which an execution starts. Unless an approval covers it, none are fixed.
pub async fn for_start(services: &Services, execution: &Execution) -> Result<FixedSettings> {
    let (mut fixed, pack) = (FixedSettings::default(), pack_of(execution));
    if !execution.consents().is_empty()
        && let Some(id) = match Box::pin(admitted(services, execution, pack)).await? {
            None => Box::pin(agreed(services, execution.consents(), pack)).await?,
            own => own,
        }
    {
        fixed.0.insert(pack.to_owned(), Box::pin(baseline::snapshot(services, id)).await?);
    }
    Ok(fixed)
}

/// Returns the snapshot of a pack's settings at an execution's admission, if it has recorded them.
pub(super) async fn admitted(services: &Services, execution: &Execution, pack: &str) -> Result<Option<Id>> {
    let Some(own) = execution.coverage.as_ref().and_then(|coverage| coverage.baseline) else { return Ok(None) };
    Ok(baseline::pack_state(services, own, pack).await?.and_then(|state| state.settings))
}

/// Returns the snapshots of a pack's settings that a consent and its renewals among `all` have approved, in order.
pub(super) async fn history(services: &Services, all: &[Consent], consent: &Consent, pack: &str) -> Result<Vec<Id>> {
    let mut approved = Vec::new();
    for version in consents::versions(all, consent) {
        approved.extend(baseline::pack_state(services, version.baseline, pack).await?.and_then(|state| state.settings));
    }
    Ok(approved)
}

/// Returns the latest settings that all approvals cover. An approval that shares none with those before it is left
/// out: no task has started under it.
async fn agreed(services: &Services, all: &[Consent], pack: &str) -> Result<Option<Id>> {
    let mut shared = Vec::new();
    for consent in consents::originals(all) {
        let approved = history(services, all, &consent, pack).await?;
        if shared.is_empty() {
            shared = approved;
        } else if shared.iter().any(|id| approved.contains(id)) {
            shared.retain(|id| approved.contains(id));
        }
    }
    Ok(shared.pop())
}
