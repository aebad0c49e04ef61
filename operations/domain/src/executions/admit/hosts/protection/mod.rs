//! Approvals and windows whose target is a host or a group.
//!
//! This module reads the facts, and [`obstacles`] judges them. Admission and the claim let work wait. The check before
//! each login, [`require_for_login`], has the last word: it reads the policies from the store, and can only refuse.

mod deciders;
mod foresight;
pub mod left_out;
mod node_keys;
pub(crate) mod question;
mod used;
mod wording;

use std::collections::BTreeMap;
use std::sync::Arc;

use api::executions::{HostProtection, ProtectionKind};
use model::execution::Purpose;
use model::{Execution, Policy, Status, Timestamp};
use store::{Condition, Query, StoreExt};

pub use self::deciders::asking_policy;
pub use self::foresight::PlannedHosts;
pub use self::question::awaited;
use crate::executions::admit::AdmittedExecution;
use crate::executions::basis::protection::{Obstacle, ObstacleKind, Protection, obstacles};
use crate::executions::basis::purpose;
use crate::executions::record::hosts::set_selection;
use crate::executions::update;
use crate::executions::wait::protected_hosts::run::Run;
use crate::executions::wait::protected_hosts::{Reach, applying};
use crate::executions::wait::window;
use crate::secrets::masking::SecretTexts;
use crate::{DomainError, Result, Services};

/// Returns the approvals, and the windows that are closed at this time, which protect some of these hosts.
async fn find(
    services: &Services,
    execution: &Execution,
    purpose: Purpose,
    policies: &[Arc<Policy>],
    reach: &Reach,
    at: Timestamp,
) -> Result<Vec<Protection>> {
    let mut in_force = Vec::new();
    for policy in policies {
        if !policy.is_window()
            || (window::closed_until(policy, at)?.is_some() && !window::is_overridden(services, execution).await?)
        {
            in_force.push(policy.clone());
        }
    }
    if in_force.is_empty() {
        return Ok(Vec::new());
    }
    let Some((run, mut found)) = Box::pin(applying(services, execution, &in_force, reach)).await? else {
        return Ok(Vec::new());
    };
    for protection in &mut found {
        protection.approved = run.approved(execution, &protection.policy);
        if purpose == Purpose::Cleanup {
            protection.used = Box::pin(used::by_run(services, &run, execution, protection)).await?;
        }
    }
    Ok(found)
}

/// Returns the protections of the hosts that are known before an execution starts. If there is no policy on hosts, this
/// reads only a cache.
pub(crate) async fn before_start(services: &Services, execution: &Execution, at: Timestamp) -> Result<Vec<Protection>> {
    let policies = services.catalog.host_policies().await?;
    if policies.is_empty() {
        return Ok(Vec::new());
    }
    let reach = Box::pin(Reach::before_start(services, execution)).await?;
    let purpose = purpose::of(services, execution).await?;
    Box::pin(find(services, execution, purpose, &policies, &reach, at)).await
}

/// Applies the policies on hosts to a new execution.
///
/// A new run gets its approvals, and a cleanup loses the selected hosts that it may not reach. Returns `true` for a
/// task that lacks a consent. Such a task asks only after it is stored, because its whole run shares the approval.
pub(in crate::executions::admit) async fn admit(services: &Services, admitted: &mut AdmittedExecution) -> Result<bool> {
    let protections = before_start(services, &admitted.execution, services.now()).await?;
    if protections.is_empty() {
        return Ok(false);
    }
    let mut asks_later = false;
    for obstacle in obstacles(purpose::of(services, &admitted.execution).await?, &protections) {
        match obstacle.kind {
            ObstacleKind::Unapproved if admitted.execution.parent.is_some() => asks_later = true,
            ObstacleKind::Unapproved => Box::pin(question::add(services, admitted, obstacle)).await?,
            ObstacleKind::Unused => {
                let hosts = obstacle.hosts.iter().map(|name| (name.clone(), skip_reason(&obstacle))).collect();
                Box::pin(left_out::record(services, &admitted.execution, &hosts)).await?;
                skip(&mut admitted.execution, &obstacle);
            }
            ObstacleKind::Closed => {}
        }
    }
    Ok(asks_later)
}

/// Removes the unused hosts from a cleanup's selection, so that the others are still cleaned up. If that would empty a
/// list, the selection stays unchanged, and the claim refuses the task.
fn skip(cleanup: &mut Execution, unused: &Obstacle) {
    let Some(mut selection) = cleanup.selection.as_deref().cloned() else { return };
    let reason = skip_reason(unused);
    for name in &unused.hosts {
        if selection.hosts.contains_key(name) {
            selection.skip(name, reason.clone());
        }
    }
    if selection.lists.values().all(|list| !list.items.is_empty()) {
        set_selection(cleanup, Arc::new(selection), &SecretTexts::default());
    }
}

fn skip_reason(unused: &Obstacle) -> String {
    format!("protected by policy {}, and this run hasn't used it", unused.policy.reference)
}

/// Returns the hosts that a loop in a cleanup of this workflow has to leave out, each with the reason.
pub(super) async fn unused_items(
    services: &Services,
    workflow: &Execution,
    items: &[String],
) -> Result<BTreeMap<String, String>> {
    let policies = services.catalog.host_policies().await?;
    let reach = Reach::of_items(items);
    let protections = find(services, workflow, Purpose::Cleanup, &policies, &reach, services.now()).await?;
    let mut unused = BTreeMap::new();
    for obstacle in obstacles(Purpose::Cleanup, &protections) {
        let reason = skip_reason(&obstacle);
        unused.extend(obstacle.hosts.into_iter().map(|name| (name, reason.clone())));
    }
    Ok(unused)
}

/// Fails unless the policies on these hosts let a claimed execution log in.
pub(super) async fn require_for_login(services: &Services, execution: &Execution, reach: &Reach) -> Result<()> {
    if reach.is_empty() || (execution.selection.is_none() && !services.catalog.hosts().await?.has_hosts) {
        return Ok(());
    }
    // This reads the store, because the cache may lack a policy that another node has just stored. The range also
    // matches some refs of actions, which are filtered out below.
    let targets = Query::filter(Condition::Ge("resource_ref", "group:".into()))
        .and(Condition::Lt("resource_ref", "host;".into()));
    let stored = services.store.find_all::<Policy>(&targets).await?.into_iter().map(|policy| Arc::new(policy.doc));
    let policies = Vec::from_iter(stored.filter(|policy| policy.enabled && policy.host_target().is_some()));
    if policies.is_empty() {
        return Ok(());
    }
    // A window doesn't stop work that has started.
    let claimed = execution.log.iter().rfind(|change| change.status == Status::Running);
    let at = claimed.map_or(services.now(), |change| change.timestamp);
    let purpose = purpose::of(services, execution).await?;
    let protections = find(services, execution, purpose, &policies, reach, at).await?;
    let Some(obstacle) = obstacles(purpose, &protections).into_iter().next() else { return Ok(()) };
    if !execution.is_under_way_elsewhere() {
        // The execution has reached none of its hosts, so they must not count as used by its run.
        let forget = update(services, execution.id, |stored, _| {
            Ok(stored.attempt == execution.attempt && stored.hosts.take().is_some())
        });
        forget.await?;
    }
    // Refreshes the cache, so that the next run sees the policy in time, and waits instead of failing.
    services.catalog.forget::<Policy>();
    Err(DomainError::Invalid(obstacle.refusal()))
}

/// Returns the policies on hosts that would hold up an admitted execution before it starts, and the approvals that the
/// constant hosts of its tasks need.
pub async fn preview(services: &Services, execution: &Execution) -> Result<Vec<HostProtection>> {
    let at = execution.ready_at().max(services.now());
    let mut shown = Vec::new();
    let mut found = obstacles(Purpose::Main, &before_start(services, execution, at).await?);
    let run = Run::of(services, execution).await?;
    for policy in services.catalog.host_policies().await?.iter().filter(|policy| policy.is_approval()) {
        let hosts = Box::pin(foresight::protected_hosts(services, &run, execution, policy)).await?;
        match found.iter_mut().find(|known| known.policy.reference == policy.reference) {
            Some(known) => known.hosts.extend(hosts),
            None if hosts.is_empty() => {}
            None => found.push(Obstacle { kind: ObstacleKind::Unapproved, policy: policy.clone(), hosts }),
        }
    }
    for Obstacle { policy, hosts, .. } in found {
        shown.push(HostProtection {
            policy: policy.reference.clone(),
            kind: if policy.is_window() { ProtectionKind::Window } else { ProtectionKind::Approval },
            hosts: hosts.into_iter().collect(),
            opens_at: if policy.is_window() { window::closed_until(&policy, at)? } else { None },
            cancels: policy.is_window() && window::cancels(&policy),
        });
    }
    Ok(shown)
}
