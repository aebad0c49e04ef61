//! Keeps a re-run from succeeding without a registered host whose failure it repeats.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::Execution;
use model::execution::{Continuation, Purpose};
use model::host::selection::HostSelection;
use store::StoreExt;

use super::ExecutionRequest;
use crate::executions::show::host_results::HostResults;
use crate::{DomainError, Result, Services};

/// Gives a task that runs again on its failed hosts the groups that it had, because such a host may have left its group.
pub(super) async fn keep_groups(services: &Services, request: &mut ExecutionRequest) -> Result<()> {
    let link = request.context.server.rerun.get().filter(|link| link.failed_only.get() == Some(&true));
    let Some(earlier) = link.and_then(|link| link.original.get().copied()).filter(|_| request.parent.is_some()) else {
        return Ok(());
    };
    let earlier = services.store.read::<Execution>(earlier).await?;
    request.selection = earlier.filter(|earlier| !earlier.action_is_workflow).and_then(|earlier| earlier.doc.selection);
    Ok(())
}

/// Fails if the selection of a new execution skips a failed host, and keeps it from skipping one while it waits. `earlier` has
/// the results that the execution completes.
pub(super) fn admit(execution: &mut Execution, earlier: &HostResults, rerun: Option<&Continuation>) -> Result<()> {
    // A rollback must reach the hosts that it can.
    if execution.purpose == Some(Purpose::Cleanup) {
        return Ok(());
    }
    let Some(selection) = &mut execution.selection else { return Ok(()) };
    for failed in [&earlier.unfinished].into_iter().chain(rerun.map(|rerun| &rerun.failed_hosts)) {
        require_none_skipped(selection, failed)?;
        for name in failed {
            if let Some(host) = Arc::make_mut(selection).hosts.get_mut(name) {
                host.is_optional = false;
            }
        }
    }
    Ok(())
}

pub(super) fn require_none_skipped(selection: &HostSelection, failed: &BTreeSet<String>) -> Result<()> {
    let Some((name, reason)) = selection.skipped.iter().find(|(name, _)| failed.contains(*name)) else { return Ok(()) };
    Err(DomainError::Invalid(format!(
        "Host \"{name}\" is {reason}. It had failed, so the re-run can't leave it out. To go on without it, start a new run."
    )))
}
