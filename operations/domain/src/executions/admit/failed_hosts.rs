//! Keeps a re-run from succeeding without a registered host whose failure it repeats, or that a rollback has undone.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::Execution;
use model::execution::{AfterRollback, Continuation, Purpose};
use model::host::selection::HostSelection;
use store::StoreExt;

use super::ExecutionRequest;
use super::history::History;
use crate::executions::record::ancestors::generations;
use crate::executions::show::host_results::HostResults;
use crate::{DomainError, Result, Services, hosts};

/// Gives a task that runs again on its failed hosts the groups of its earlier execution. A failed host may have left
/// its group since.
pub(super) async fn keep_groups(services: &Services, request: &mut ExecutionRequest) -> Result<()> {
    let link = request.context.server.rerun.get().filter(|link| link.failed_only.get() == Some(&true));
    let Some(earlier) = link.and_then(|link| link.original.get().copied()).filter(|_| request.parent.is_some()) else {
        return Ok(());
    };
    let earlier = services.store.read::<Execution>(earlier).await?;
    request.selection = earlier.filter(|earlier| !earlier.action_is_workflow).and_then(|earlier| earlier.doc.selection);
    Ok(())
}

/// Fails if the selection of a new execution skips a failed host. Also marks the failed hosts as required, so that none
/// is skipped while the execution waits. `earlier` has the results that the execution completes.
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
    let skipped = selection.skipped.iter().find(|(name, _)| failed.contains(*name));
    skipped.map_or(Ok(()), |(name, reason)| Err(left_out(name, reason)))
}

/// Returns the hosts that a restart has yet to redo. `restarts` is set if the new re-run is itself a restart.
/// Otherwise, the re-run may continue an earlier restart.
pub(super) async fn to_redo(
    services: &Services,
    original: &Execution,
    history: &History,
    restarts: bool,
) -> Result<BTreeSet<String>> {
    let is_restart = |run: &Execution| {
        let choice = run.context.server.rerun.get().and_then(|link| link.after_rollback.get());
        run.continued().is_some() && choice.is_some_and(|choice| choice == AfterRollback::Restart.as_str())
    };
    let applies = restarts || generations(services, original.id).await?.iter().any(|run| is_restart(run));
    Ok(if applies { history.rolled_back_hosts() } else { BTreeSet::new() })
}

/// Fails if one of the hosts is in maintenance.
pub(super) async fn require_in_service(services: &Services, names: &BTreeSet<String>) -> Result<()> {
    for (name, host) in hosts::named(services, names.iter().map(String::as_str).collect()).await? {
        if let Some(maintenance) = host.maintenance_at(services.now()) {
            return Err(left_out(&name, &maintenance.to_string()));
        }
    }
    Ok(())
}

fn left_out(name: &str, reason: &str) -> DomainError {
    DomainError::Invalid(format!(
        "Host \"{name}\" is {reason}. It had failed or was rolled back, so the re-run can't leave it out. To go on without it, \
         start a new run."
    ))
}
