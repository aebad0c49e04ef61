//! Compares the hosts of a waiting execution with their present state.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::Execution;
use model::execution::Purpose;
use model::host::selection::HostSelection;
use model::runner::{Capabilities, Place};

use super::checks;
use crate::access::acting;
use crate::executions::basis::decision::HostState;
use crate::executions::basis::written_hosts::WrittenHosts;
use crate::executions::record::hosts::set_selection;
use crate::executions::wait::permits::host_locks;
use crate::executions::{StoredExecution, update};
use crate::hosts::HostsByName;
use crate::secrets::masking::SecretTexts;
use crate::{DomainError, Result, Services, hosts};

pub(crate) async fn state(services: &Services, purpose: Purpose, execution: &Execution) -> Result<HostState> {
    let is_remote = Capabilities::of_runner(&execution.runner_type).place == Place::Ssh;
    if !is_remote && execution.hosts.is_none() && execution.selection.is_none() {
        return Ok(HostState::Unchanged);
    }
    let reviewed = async {
        let has_maintenance =
            services.catalog.hosts().await?.maintained.iter().any(|host| host.maintenance_at(services.now()).is_some());
        let written = match has_maintenance || host_locks::is_locking(services, execution).await? {
            true => WrittenHosts::of_stored(services, execution).await?,
            false => WrittenHosts::default(),
        };
        Result::Ok(review(services, purpose, execution, &written).await?.state)
    };
    match Box::pin(reviewed).await {
        Err(error @ DomainError::Store(_)) => Err(error),
        Err(reason) => Ok(HostState::Unusable(reason.to_string())),
        state => state,
    }
}

pub(super) struct Review {
    pub state: HostState,
    /// The selected hosts that are still registered.
    pub hosts: HostsByName,
}

/// Fails unless an execution may use and lock its hosts now. A cleanup returns to the hosts that it was admitted for.
pub(super) async fn review(
    services: &Services,
    purpose: Purpose,
    execution: &Execution,
    written: &WrittenHosts,
) -> Result<Review> {
    host_locks::require_lockable(services, execution, written).await?;
    let names = execution.selection.iter().flat_map(|selection| selection.hosts.keys());
    let hosts = hosts::named(services, names.map(String::as_str).collect()).await?;
    if purpose == Purpose::Cleanup {
        return Ok(Review { state: HostState::Unchanged, hosts });
    }
    checks::require_plain_in_service(services, execution, purpose, written).await?;
    let execution = &*acting::current(services, execution).await?;
    for (name, list) in written.lists.iter().filter(|_| execution.context.acting_team().is_some()) {
        for host in checks::locked_by_address(services, execution, written, list).await? {
            checks::require_lock_use(services, execution, &BTreeSet::new(), name, &host).await?;
        }
    }
    let state = match execution.selection.as_deref() {
        Some(admitted) => review_selection(services, execution, admitted, &hosts).await?,
        None => HostState::Unchanged,
    };
    Ok(Review { state, hosts })
}

async fn review_selection(
    services: &Services,
    execution: &Execution,
    admitted: &HostSelection,
    current: &HostsByName,
) -> Result<HostState> {
    let mut selection = admitted.clone();
    for list in admitted.lists.values() {
        for name in Vec::from_iter(list.registered()) {
            let host =
                current.get(name).ok_or_else(|| DomainError::Invalid(format!("Host \"{name}\" was deleted.")))?;
            match list.is_lent {
                true => checks::require_use_by(services, &list.users, host).await?,
                false => checks::require_use(services, execution, &list.users, host).await?,
            }
            let Some(selected) = selection.hosts.get_mut(name) else { continue };
            selected.login.clone_from(&host.login);
            match host.maintenance_at(services.now()) {
                Some(maintenance) if selected.is_optional => selection.skip(name, maintenance.to_string()),
                Some(maintenance) => checks::require_override(services, execution, host, maintenance).await?,
                None => {}
            }
        }
    }
    if selection.lists.values().any(|list| list.items.is_empty()) {
        return Err(checks::nothing_left(selection.skipped.iter().next()));
    }
    Ok(if selection == *admitted { HostState::Unchanged } else { HostState::Changed(Arc::new(selection)) })
}

/// Stores the changed selection, unless another node has.
pub(crate) async fn reselect(
    services: &Services,
    judged: &Execution,
    selection: Arc<HostSelection>,
) -> Result<StoredExecution> {
    let stored = update(services, judged.id, |execution, _| {
        let applies = execution.status.is_unclaimed() && execution.selection == judged.selection;
        if applies {
            set_selection(execution, selection.clone(), &SecretTexts::default());
        }
        Ok(applies)
    });
    stored.await
}
