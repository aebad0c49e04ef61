//! The policy `action.concurrency.host`: one permit for each host, shared by all such policies.
//!
//! Executions request these in one order and before any other permit. A task whose workflow holds the host requests a
//! *turn* instead: a permit that only the tasks below that workflow share. So a task can wait for a host that its run
//! doesn't hold only if it belongs to another team, and [`super::deadlocks`] watches such waits.

use std::collections::BTreeSet;

use model::execution::hosts::host_key;
use model::host::plain::PlainHost;
use model::host::selector::Selector;
use model::{Execution, GrantedPermit, Host, Id};

use super::Limit;
use crate::executions::StoredExecution;
use crate::executions::basis::written_hosts::WrittenHosts;
pub use crate::executions::record::hosts::LOCK_KEY_PREFIX as KEY_PREFIX;
use crate::executions::record::large;
use crate::{DomainError, Feature, Result, Services, hosts};

pub const POLICY: &str = "action.concurrency.host";
/// Precedes the id of the workflow in the key of a turn.
const TURN_SEPARATOR: char = '@';
/// One commit stores all permits of an execution.
const MAX_LOCKED_HOSTS: usize = 1_000;

pub fn is_host_key(key: &str) -> bool {
    key.starts_with(KEY_PREFIX)
}

/// Returns the key of a registered host's lock.
pub fn key_of(name: &str) -> String {
    format!("{KEY_PREFIX}{name}")
}

/// Returns the key of the lock that a turn belongs to, and any other key unchanged.
pub fn lock_of(key: &str) -> &str {
    key.split_once(TURN_SEPARATOR).map_or(key, |(lock, _)| lock)
}

/// Returns the workflow among whose tasks a key is a turn.
pub(super) fn workflow_of(key: &str) -> Option<Id> {
    key.split_once(TURN_SEPARATOR)?.1.parse().ok()
}

/// Returns the name of a key's host, if that is registered.
pub fn registered_name(key: &str) -> Option<&str> {
    Selector::host_in(lock_of(key))
}

/// Names the host of a key for people.
pub fn describe(key: &str) -> String {
    registered_name(key).map_or("an unregistered host".to_owned(), |name| format!("host {name}"))
}

/// Returns `true` if an execution's action has such a policy.
pub(crate) async fn is_locking(services: &Services, execution: &Execution) -> Result<bool> {
    Ok(services.catalog.policies_of(&execution.action).await?.iter().any(|policy| policy.policy_type == POLICY))
}

/// A host of an execution, with the keys of its locks. An address may belong to several registered hosts.
#[derive(Debug, Clone)]
pub(super) struct Target {
    /// Its name in results, in lower case.
    name: String,
    /// `None` for a selected host.
    port: Option<u16>,
    pub keys: BTreeSet<String>,
}

impl Target {
    /// Returns `true` if a result has the host under this name, which includes a port only where that is needed.
    pub fn is_named(&self, name: &str) -> bool {
        PlainHost::all_in(name, self.port)
            .any(|named| named.address == self.name && self.port.is_none_or(|port| port == named.port))
    }
}

/// Returns the hosts of an execution, whether or not it locks them.
pub(super) async fn targets(services: &Services, execution: &Execution, written: &WrittenHosts) -> Result<Vec<Target>> {
    let selected = execution.selection.iter().flat_map(|selection| selection.hosts.keys());
    let mut targets = plain_targets(services, written.plain()).await?;
    targets.extend(selected.map(|name| Target { name: host_key(name), port: None, keys: [key_of(name)].into() }));
    Ok(targets)
}

/// Unregistered addresses may be secret, so their keys have a hash.
pub(super) async fn plain_targets(services: &Services, mut plain: Vec<PlainHost>) -> Result<Vec<Target>> {
    plain.sort();
    plain.dedup();
    plain.truncate(MAX_LOCKED_HOSTS + 1);
    let candidates = Box::pin(candidates(services, &plain)).await?;
    // All nodes must compute the same lock keys, so other spellings count only once every node recognizes them.
    let knows_spellings = services.supports(Feature::LASTING_HOST_LOCKS);
    let target = |item: PlainHost| {
        let is_locked = |host: &&Host| item.is_literally(host) || (knows_spellings && item.is(host));
        let locked = Vec::from_iter(candidates.iter().filter(is_locked));
        let mut keys = BTreeSet::from_iter(locked.iter().map(|host| key_of(&host.name)));
        // If the item matches a host only by another spelling, it also takes the key of its plain address. A run that
        // began before the upgrade may still hold that key.
        if !locked.iter().any(|host| item.is_literally(host)) {
            let hash = Id::of_content(format!("{} {}", item.address, item.port).as_bytes());
            keys.insert(format!("{KEY_PREFIX}:{hash}"));
        }
        Target { name: item.label.unwrap_or(item.address), port: Some(item.port), keys }
    };
    Ok(plain.into_iter().map(target).collect())
}

/// Returns the keys of an execution's hosts; none if it doesn't lock them.
async fn keys(services: &Services, execution: &Execution, written: &WrittenHosts) -> Result<BTreeSet<String>> {
    if !is_locking(services, execution).await? {
        return Ok(BTreeSet::new());
    }
    Ok(targets(services, execution, written).await?.into_iter().flat_map(|target| target.keys).collect())
}

/// Returns the registered hosts that have the name or the address of a plain item. Looks up at most one item more than
/// [`MAX_LOCKED_HOSTS`], because a longer list can't be locked anyway.
pub(crate) async fn candidates(services: &Services, plain: &[PlainHost]) -> Result<Vec<Host>> {
    let items = BTreeSet::from_iter(plain).into_iter().take(MAX_LOCKED_HOSTS + 1);
    let texts = Vec::from_iter(items.flat_map(PlainHost::names).map(String::as_str));
    Ok(hosts::known_as(services, &texts).await?.into_values().collect())
}

/// Returns the locks of which an execution holds the permit or a turn.
pub fn held_by(execution: &Execution) -> BTreeSet<String> {
    let keys = execution.permits.iter().map(|permit| permit.key.as_str()).filter(|key| is_host_key(key));
    keys.map(|key| lock_of(key).to_owned()).collect()
}

/// The workflows above an execution that hold hosts, the nearest first. They may hold a thousand hosts, while a task
/// needs only one.
pub(super) struct HoldersAbove(Vec<StoredExecution>);

impl HoldersAbove {
    pub async fn read(services: &Services, execution: &Execution) -> Result<Self> {
        let mut holders = Vec::new();
        let mut next = execution.parent;
        for _ in 0..execution.depth {
            let Some(id) = next else { break };
            let Some(workflow) = Box::pin(large::read(services, id)).await? else { break };
            next = workflow.parent;
            holders.extend(workflow.permits.iter().any(|permit| is_host_key(&permit.key)).then_some(workflow));
        }
        Ok(Self(holders))
    }

    pub fn into_locks(self) -> impl Iterator<Item = String> {
        self.0.into_iter().flat_map(|workflow| held_by(&workflow))
    }

    /// Returns the nearest workflow that holds a lock.
    fn holder(&self, lock: &str) -> Option<Id> {
        let is_for_lock = |permit: &GrantedPermit| lock_of(&permit.key) == lock;
        let holds = |workflow: &&StoredExecution| {
            // Permits are requested in the order of their locks. The linear search runs only if the binary one fails.
            let permits = &workflow.permits;
            let place = permits.partition_point(|permit| is_host_key(&permit.key) && lock_of(&permit.key) < lock);
            permits.get(place).is_some_and(is_for_lock) || permits.iter().any(is_for_lock)
        };
        self.0.iter().find(holds).map(|workflow| workflow.id)
    }

    /// Returns the nearest workflow, and a lock that the task needs but no workflow above it holds. The task may not
    /// wait for such a lock. A task of another team is exempt, because a workflow can't be asked to lock that team's
    /// hosts.
    fn find_missing<'a>(
        &self,
        services: &Services,
        task: &Execution,
        keys: &'a BTreeSet<String>,
    ) -> Option<(&Execution, &'a str)> {
        let workflow: &Execution = self.0.first()?;
        let is_of_other_team = workflow.context.acting_team() != task.context.acting_team();
        if is_of_other_team && services.supports(Feature::LASTING_HOST_LOCKS) {
            return None;
        }
        Some((workflow, keys.iter().find(|key| self.holder(key).is_none())?))
    }
}

/// Returns none for an execution that [`require_lockable`] refuses.
pub(super) async fn limits(services: &Services, execution: &Execution) -> Result<Vec<Limit>> {
    if !is_locking(services, execution).await? {
        return Ok(Vec::new());
    }
    let keys = keys(services, execution, &WrittenHosts::of_stored(services, execution).await?).await?;
    let above = HoldersAbove::read(services, execution).await?;
    if keys.len() > MAX_LOCKED_HOSTS || above.find_missing(services, execution, &keys).is_some() {
        return Ok(Vec::new());
    }
    let has_turns = services.supports(Feature::LASTING_HOST_LOCKS);
    let requested = keys.into_iter().filter_map(|key| match above.holder(&key) {
        Some(workflow) => has_turns.then(|| format!("{key}{TURN_SEPARATOR}{workflow}")),
        None => Some(key),
    });
    Ok(requested.map(|key| Limit { key, threshold: 1, cancel: false }).collect())
}

/// Fails if an execution can't have all the locks that its policy asks for.
pub(crate) async fn require_lockable(services: &Services, execution: &Execution, written: &WrittenHosts) -> Result<()> {
    let keys = keys(services, execution, written).await?;
    if keys.len() > MAX_LOCKED_HOSTS {
        return Err(DomainError::Invalid(format!(
            "A run can lock up to {MAX_LOCKED_HOSTS} hosts. Run the action on fewer at a time."
        )));
    }
    if keys.is_empty() {
        return Ok(());
    }
    let above = HoldersAbove::read(services, execution).await?;
    let Some((workflow, missing)) = above.find_missing(services, execution, &keys) else { return Ok(()) };
    Err(DomainError::Invalid(format!(
        "This task would lock {}, but workflow {} holds other hosts, so two runs could wait for each other forever. Add \
         the host to a parameter of the workflow that has format: host.",
        describe(missing),
        workflow.action
    )))
}

/// Fails unless a claimed execution, or a workflow above it, holds the locks that its policy asks for.
pub(crate) async fn require_held(services: &Services, execution: &Execution, written: &WrittenHosts) -> Result<()> {
    let mut missing = &keys(services, execution, written).await? - &held_by(execution);
    if !missing.is_empty() {
        let above = HoldersAbove::read(services, execution).await?;
        missing.retain(|key| above.holder(key).is_none());
    }
    let Some(key) = missing.first() else { return Ok(()) };
    Err(DomainError::Invalid(format!(
        "The action doesn't hold the lock of {}, which wasn't among its hosts when it was scheduled. Give it hosts that are \
         known before it starts, and not an external secret.",
        describe(key)
    )))
}
