//! The policy `action.concurrency.host`: one permit for each host, shared by all such policies.
//!
//! Executions request these in one order and before any other permit, and the tasks of a workflow that holds some request
//! none. So nothing that holds a host waits for an earlier one.

use std::collections::{BTreeMap, BTreeSet};

use model::execution::hosts::host_key;
use model::host::plain::PlainHost;
use model::{Execution, Host, Id, Key};
use store::{Condition, Query};

use super::Limit;
use crate::executions::basis::written_hosts::WrittenHosts;
use crate::executions::record::large;
use crate::{DomainError, Result, Services, hosts};

pub const POLICY: &str = "action.concurrency.host";
/// Start of the keys. Those of other policies begin with the policy's id.
pub const KEY_PREFIX: &str = "host:";
/// One commit stores all permits of an execution.
const MAX_LOCKED_HOSTS: usize = 1_000;

pub fn is_host_key(key: &str) -> bool {
    key.starts_with(KEY_PREFIX)
}

/// Names the host of a key for people.
pub fn describe(key: &str) -> String {
    model::host::selector::Selector::host_in(key)
        .map_or("an unregistered host".to_owned(), |name| format!("host {name}"))
}

/// Returns `true` if an execution's action has such a policy.
pub(crate) async fn is_locking(services: &Services, execution: &Execution) -> Result<bool> {
    Ok(services.catalog.policies_of(&execution.action).await?.iter().any(|policy| policy.policy_type == POLICY))
}

/// Returns the keys of an execution's hosts; none if it doesn't lock them. Unregistered addresses may be secret, and are hashed.
async fn keys(services: &Services, execution: &Execution, written: &WrittenHosts) -> Result<BTreeSet<String>> {
    if !is_locking(services, execution).await? {
        return Ok(BTreeSet::new());
    }
    let mut plain = written.plain();
    plain.sort();
    plain.dedup();
    plain.truncate(MAX_LOCKED_HOSTS + 1);
    let candidates = Box::pin(candidates(services, &plain)).await?;
    let mut names = Vec::from_iter(execution.selection.iter().flat_map(|selection| selection.hosts.keys()).cloned());
    for item in &plain {
        let known = names.len();
        names.extend(candidates.iter().filter(|host| item.is(host)).map(|host| host.name.clone()));
        if names.len() == known {
            names.push(format!(":{}", Id::of_content(format!("{} {}", item.address, item.port).as_bytes())));
        }
    }
    Ok(names.iter().map(|name| format!("{KEY_PREFIX}{name}")).collect())
}

/// Returns the registered hosts that have the name or the address of a plain item. More items can't be locked.
pub(crate) async fn candidates(services: &Services, plain: &[PlainHost]) -> Result<Vec<Host>> {
    let items = BTreeSet::from_iter(plain).into_iter().take(MAX_LOCKED_HOSTS + 1);
    let texts = Vec::from_iter(items.flat_map(PlainHost::names).map(|name| Key::from(host_key(name))));
    let mut candidates = BTreeMap::<String, Host>::new();
    for field in ["name", "address"].into_iter().filter(|_| !texts.is_empty()) {
        candidates.extend(hosts::find(services, Query::filter(Condition::In(field, texts.clone()))).await?);
    }
    Ok(candidates.into_values().collect())
}

fn held_by(execution: &Execution) -> BTreeSet<String> {
    execution.permits.iter().map(|permit| permit.key.clone()).filter(|key| is_host_key(key)).collect()
}

/// Returns the nearest workflow above that holds hosts: its action, and its keys.
async fn holder_above(services: &Services, execution: &Execution) -> Result<Option<(String, BTreeSet<String>)>> {
    let mut next = execution.parent;
    for _ in 0..execution.depth {
        let Some(id) = next else { break };
        let Some(workflow) = large::read(services, id).await? else { break };
        let held = held_by(&workflow);
        if !held.is_empty() {
            return Ok(Some((workflow.action.clone(), held)));
        }
        next = workflow.parent;
    }
    Ok(None)
}

/// Returns none for an execution that [`require_lockable`] refuses.
pub(super) async fn limits(services: &Services, execution: &Execution) -> Result<Vec<Limit>> {
    if !is_locking(services, execution).await? {
        return Ok(Vec::new());
    }
    let keys = keys(services, execution, &WrittenHosts::of_stored(services, execution).await?).await?;
    if !(1..=MAX_LOCKED_HOSTS).contains(&keys.len()) || Box::pin(holder_above(services, execution)).await?.is_some() {
        return Ok(Vec::new());
    }
    Ok(keys.into_iter().map(|key| Limit { key, threshold: 1, cancel: false }).collect())
}

/// Fails if an execution can't have all the locks that its policy asks for.
pub(crate) async fn require_lockable(services: &Services, execution: &Execution, written: &WrittenHosts) -> Result<()> {
    let keys = keys(services, execution, written).await?;
    if keys.len() > MAX_LOCKED_HOSTS {
        return Err(DomainError::Invalid(format!(
            "A run can lock up to {MAX_LOCKED_HOSTS} hosts. Run the action on fewer at a time."
        )));
    }
    if !keys.is_empty()
        && let Some((workflow, held)) = holder_above(services, execution).await?
        && let Some(missing) = keys.difference(&held).next()
    {
        return Err(DomainError::Invalid(format!(
            "This task would lock {}, but workflow {workflow} holds other hosts, so two runs could wait for each other \
             forever. Add the host to a parameter of the workflow that has format: host.",
            describe(missing)
        )));
    }
    Ok(())
}

/// Fails unless a claimed execution, or a workflow above it, holds the locks that its policy asks for.
pub(crate) async fn require_held(services: &Services, execution: &Execution, written: &WrittenHosts) -> Result<()> {
    let mut missing = &keys(services, execution, written).await? - &held_by(execution);
    if !missing.is_empty()
        && let Some((_, held)) = holder_above(services, execution).await?
    {
        missing = &missing - &held;
    }
    let Some(key) = missing.first() else { return Ok(()) };
    Err(DomainError::Invalid(format!(
        "The action doesn't hold the lock of {}, which wasn't among its hosts when it was scheduled. Give it hosts that are \
         known before it starts, and not an external secret.",
        describe(key)
    )))
}
