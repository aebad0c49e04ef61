//! The conditions for acting on a host, which apply at admission, at the start and before each login.

use std::collections::BTreeSet;

use model::execution::Purpose;
use model::host::Maintenance;
use model::{Execution, Host, Object, OwnedPrincipal, Principal};

use super::cleanup::EarlierTasks;
use crate::executions::basis::written_hosts::{WrittenHosts, WrittenList};
use crate::executions::wait::permits::host_locks;
use crate::executions::wait::window;
use crate::{Denial, DomainError, Result, Services};

/// Parameters that would take a stored key to another account or machine, or replace it.
const LOGIN_PARAMETERS: [&str; 5] = ["username", "port", "password", "private_key", "bastion_host"];

/// Fails unless the execution's team may use the host, or else each of the users.
pub(super) async fn require_use(
    services: &Services,
    execution: &Execution,
    users: &BTreeSet<OwnedPrincipal>,
    host: &Host,
) -> Result<()> {
    match execution.context.acting_team() {
        Some(team) => require_use_by(services, &[team.into()].into(), host).await,
        None => require_use_by(services, users, host).await,
    }
}

/// Fails unless each of the users and teams may use the host.
pub(super) async fn require_use_by(services: &Services, users: &BTreeSet<OwnedPrincipal>, host: &Host) -> Result<()> {
    let Some(rights) = services.rbac.rights() else { return Ok(()) };
    for principal in users.iter().map(OwnedPrincipal::as_principal) {
        if !rights.can_use_host(principal, host).await? {
            let host = host.name.clone();
            return Err(DomainError::from(match principal {
                Principal::Team(team) => Denial::TeamHost { team: team.to_owned(), host },
                Principal::User(user) => Denial::Host { user: user.to_owned(), host },
            }));
        }
    }
    Ok(())
}

/// Returns the registered hosts that an execution would lock for the plain addresses in a list.
pub(super) async fn locked_by_address(
    services: &Services,
    execution: &Execution,
    written: &WrittenHosts,
    list: &WrittenList,
) -> Result<Vec<Host>> {
    if !services.rbac.is_on() || !host_locks::is_locking(services, execution).await? {
        return Ok(Vec::new());
    }
    let plain = written.plain_in(list);
    let mut hosts = Box::pin(host_locks::candidates(services, &plain)).await?;
    hosts.retain(|host| plain.iter().any(|item| item.is(host)));
    Ok(hosts)
}

/// Like [`require_use`], for a host that a plain address in a parameter would lock. Without this check, someone with no
/// right to the host could make its users wait.
pub(super) async fn require_lock_use(
    services: &Services,
    execution: &Execution,
    users: &BTreeSet<OwnedPrincipal>,
    parameter: &str,
    host: &Host,
) -> Result<()> {
    require_use(services, execution, users, host).await.map_err(|error| match error {
        DomainError::Forbidden(denial) => {
            Denial::Lock { parameter: parameter.to_owned(), denial: Box::new(denial) }.into()
        }
        other => other,
    })
}

/// Fails if the host has a stored key, and the parameters of an SSH runner say how to log in.
pub fn require_no_other_login(host: &Host, parameters: &Object) -> Result<()> {
    // 22 is the default of `port`, and counts as not set.
    let is_set = |name: &&str| parameters.get(*name).is_some_and(|value| pycompat::is_truthy(value) && *value != 22);
    let Some((key, name)) = host.key.as_ref().zip(LOGIN_PARAMETERS.into_iter().find(is_set)) else { return Ok(()) };
    let text = format!(
        "Host \"{}\" has the stored key \"{key}\", so its own settings decide the login. Leave out \"{name}\".",
        host.name
    );
    Err(DomainError::InvalidField { field: name.to_owned(), text })
}

/// Fails for a host in maintenance that is named by itself, unless the execution overrides windows.
pub(super) async fn require_override(
    services: &Services,
    execution: &Execution,
    host: &Host,
    maintenance: &Maintenance,
) -> Result<()> {
    if window::is_overridden(services, execution).await? {
        return Ok(());
    }
    Err(DomainError::Invalid(format!(
        "Host \"{}\" is {maintenance}. To run on it anyway, use --override-window.",
        host.name
    )))
}

pub(super) async fn require_plain_in_service(
    services: &Services,
    execution: &Execution,
    purpose: Purpose,
    written: &WrittenHosts,
) -> Result<()> {
    let summary = services.catalog.hosts().await?;
    let plain = if summary.maintained.is_empty() { Vec::new() } else { written.plain() };
    for host in &summary.maintained {
        if let Some(maintenance) = host.maintenance_at(services.now())
            && let Some(item) = plain.iter().find(|item| item.is(host))
        {
            let mut earlier = EarlierTasks::of(services, execution, purpose).await?;
            if !earlier.have_used(&item.address).await? && !earlier.have_used(&host.name).await? {
                require_override(services, execution, host, maintenance).await?;
            }
        }
    }
    Ok(())
}

/// Describes a list of which no host is left, with the first host that was skipped.
pub(super) fn nothing_left(skipped: Option<(&String, &String)>) -> DomainError {
    DomainError::Invalid(match skipped {
        Some((name, reason)) => format!("No selected host is in service. Host \"{name}\" is {reason}."),
        None => "The selectors leave no host.".to_owned(),
    })
}
