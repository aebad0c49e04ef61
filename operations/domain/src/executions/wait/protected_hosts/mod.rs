//! Finds the policies on hosts that apply to an execution. Windows and admission both build on this.

mod reach;
pub(in crate::executions) mod run;

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{Execution, Policy};
use store::{Query, StoreExt};

pub(in crate::executions) use self::reach::Reach;
use self::run::Run;
use crate::executions::basis::protection::Protection;
use crate::executions::basis::purpose;
use crate::executions::record::kinds;
use crate::{Result, Services};

/// Returns the policies that protect some of these hosts and don't exempt the execution. Windows are included even if
/// they are open.
pub(in crate::executions) async fn applying(
    services: &Services,
    execution: &Execution,
    policies: &[Arc<Policy>],
    reach: &Reach,
) -> Result<Option<(Run, Vec<Protection>)>> {
    let reached = reach.hosts(services).await?;
    let mut found = Vec::new();
    for policy in policies {
        let hosts = reached.values().filter(|host| policy.protects(host)).map(|host| host.name.clone());
        let mut hosts = BTreeSet::from_iter(hosts);
        hosts.extend(of_continued_run(services, execution, policy).await?);
        if !hosts.is_empty() {
            found.push(Protection { policy: policy.clone(), hosts, approved: BTreeSet::new(), used: BTreeSet::new() });
        }
    }
    if found.is_empty() {
        return Ok(None);
    }
    let run = Run::of(services, execution).await?;
    let mut applying = Vec::new();
    for protection in found {
        if !run.is_exempt(services, execution, &protection.policy).await? {
            applying.push(protection);
        }
    }
    Ok(Some((run, applying)))
}

/// For a re-run from tasks, returns the protected hosts for which the earlier run requested approval.
///
/// The re-run asks for these hosts before it starts, because its tasks or its cleanup may return to them.
async fn of_continued_run(services: &Services, rerun: &Execution, policy: &Policy) -> Result<Vec<String>> {
    let Some(id) = rerun.continued().filter(|_| rerun.parent.is_none() && rerun.status.is_unclaimed()) else {
        return Ok(Vec::new());
    };
    let approvals = services.store.find_all::<Execution>(&kinds::guards(id, Query::all())).await?;
    let asked = approvals.iter().filter_map(|approval| kinds::protected_hosts(approval));
    let names = asked.filter(|asked| asked.policy == policy.reference).flat_map(|asked| &asked.hosts);
    let found = crate::hosts::named(services, names.map(String::as_str).collect()).await?.into_values();
    Ok(found.filter(|host| policy.protects(host)).map(|host| host.name).collect())
}

/// Returns the windows on hosts that apply to an execution. None applies to a cleanup.
pub(super) async fn windows(
    services: &Services,
    execution: &Execution,
    windows: &[Arc<Policy>],
) -> Result<Vec<Arc<Policy>>> {
    if windows.is_empty() || purpose::is_in_cleanup(services, execution).await? {
        return Ok(Vec::new());
    }
    let reach = Reach::before_start(services, execution).await?;
    let found = applying(services, execution, windows, &reach).await?;
    Ok(found.into_iter().flat_map(|(_, all)| all).map(|protection| protection.policy).collect())
}
