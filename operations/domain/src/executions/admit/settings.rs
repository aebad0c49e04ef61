//! The settings with which approved work runs.
//!
//! An execution keeps those of its admission, so a question about it names the values that it will use. A cleanup is
//! admitted with those that the work [began with](used_settings), because it has to reach the same machines.

use std::collections::BTreeSet;

use model::{Execution, Id};

use super::{ExecutionRequest, approval_policy, consents, used_settings};
use crate::executions::basis::baseline::{self, agreed, pack_of};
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
        let is_cleanup = request.context.is_cleanup_task();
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
