//! Decides from the definitions of a run whether it may use registered hosts.

use std::collections::BTreeSet;

use model::Execution;
use model::execution::remote_work::PLAYBOOK_ACTION;

use super::baseline::pack_of;
use crate::executions::record::ancestors::ancestors;
use crate::executions::record::{draft, large};
use crate::{Result, Services};

/// Maximum number of actions that are examined, with those of child workflows.
const MAX_ACTIONS: usize = 100;

/// Returns `false` if neither the workflow nor any workflow above it can select a host. The workflows above count
/// because its approvals cover them too.
pub(super) async fn is_possible(services: &Services, workflow: &Execution) -> Result<bool> {
    let root = match ancestors(services, workflow.parent).await?.last() {
        Some(root) => large::read(services, root.id).await?,
        None => None,
    };
    let root = root.as_deref().map_or(workflow, |root| &root.doc);
    if root.parent.is_some() || root.selection.is_some() || workflow.selection.is_some() {
        return Ok(true);
    }
    Ok(!runs_current_definition(services, root).await? || may_select(services, &root.action).await?)
}

async fn runs_current_definition(services: &Services, workflow: &Execution) -> Result<bool> {
    let pack = pack_of(workflow);
    let pinned = workflow.pinned.as_ref().and_then(|pinned| pinned.packs.get(pack).copied());
    Ok(workflow.continuation.is_none()
        && pinned == services.catalog.revision(pack).await?
        && draft::definition(services, workflow).await?.is_none())
}

/// An action that an expression names may select hosts.
async fn may_select(services: &Services, action: &str) -> Result<bool> {
    let mut open = vec![action.to_owned()];
    let mut seen = BTreeSet::new();
    while let Some(reference) = open.pop() {
        let Some(plan) = services.catalog.plan(&reference).await?.filter(|_| seen.len() < MAX_ACTIONS) else {
            return Ok(true);
        };
        if !plan.host_parameters.is_empty() || reference == PLAYBOOK_ACTION {
            return Ok(true);
        }
        if plan.is_workflow() {
            let Some(workflows) = services.workflows() else { return Ok(true) };
            let Some(tasks) = workflows.task_actions_without_hosts(&plan.action).await? else { return Ok(true) };
            open.extend(tasks.into_iter().filter(|task| seen.insert(task.clone())));
        }
    }
    Ok(false)
}
