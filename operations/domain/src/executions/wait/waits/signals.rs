//! Signals. Each ends one wait: the oldest that it may reach, or else the next one to begin.
//!
//! A wait and a kept signal are each stored before they look for the other, so at least one finds the other. The commit
//! that gives a kept signal to a wait also deletes it.

use std::sync::Arc;
use std::time::Duration;

use bus::Queue;
use model::access::rbac::GrantOrigin;
use model::execution::wait::{KeptSignal, Signal, signal_address};
use model::resource::stored_json;
use model::{Execution, Id, Object, OwnedPrincipal, Resource, Timestamp, Versioned};
use serde_json::Value;
use store::{Batch, Condition, Order, Query, StoreExt};

use super::settings::signal_name;
use crate::access::rights::require_execute;
use crate::{Denial, DomainError, Result, Services};

/// Runner type of `core.signal`.
pub const RUNNER: &str = "signal";

const MAX_DATA_BYTES: usize = 64 * 1024;
/// Maximum number of signals that are kept for one address and sender.
const MAX_KEPT: u64 = 100;
/// Number of waits among which a signal looks for one that its senders may reach.
const MAX_CANDIDATES: u64 = 1000;

#[derive(Debug)]
pub struct NewSignal<'a> {
    pub name: &'a str,
    pub data: Value,
    /// Parameters in the URL of a callback.
    pub query: Option<Object>,
    /// Limits the signal to the waits of this workflow.
    pub execution: Option<Id>,
    /// The user who sends it, then the authors of the workflow that does. Empty for a callback.
    pub senders: Vec<OwnedPrincipal>,
    pub keep: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SignalOutcome {
    Delivered,
    KeptUntil(Timestamp),
}

/// Ends a wait with a signal, or keeps the signal.
pub async fn send(services: &Services, new: NewSignal<'_>) -> Result<SignalOutcome> {
    let NewSignal { name, mut data, query, execution, senders, keep } = new;
    stored_json::flatten_result(&mut data);
    if data.as_str().map_or_else(|| data.to_string().len(), str::len) > MAX_DATA_BYTES {
        let text = format!("\"data\" is larger than the limit of {MAX_DATA_BYTES} bytes.");
        return Err(DomainError::InvalidField { field: "data".to_owned(), text });
    }
    let run = match execution {
        Some(id) => Some(addressed_run(services, id, &senders).await?),
        None => None,
    };
    let (now, address) = (services.now(), signal_address(signal_name("name", name)?, run));
    let signal = Signal { data, query, sent_by: senders.first().map(ToString::to_string), sent_at: now };
    let kept = KeptSignal { id: Id::fresh(now), address, signal, senders, expires_at: now.saturating_add(keep) };
    let waits = Query::eq(if run.is_some() { "run_signal" } else { "signal" }, address)
        .order(Order::Asc("start_timestamp"))
        .limit(MAX_CANDIDATES);
    if deliver(services, &waits, &kept, None).await? {
        return Ok(SignalOutcome::Delivered);
    }
    // A pause keeps a wait from completing, but not from timing out.
    if run.is_some()
        && let Some(held) = services.store.find_first::<Execution>(&waits).await?.filter(|wait| wait.is_held)
        && held.wait.as_ref().is_some_and(|wait| wait.is_timeout && wait.ends_at < now)
    {
        return Err(DomainError::Invalid("The wait for this signal has timed out.".to_owned()));
    }
    if is_full(services, &kept).await? {
        return Err(DomainError::Invalid(format!(
            "Nothing waits for this signal, and {MAX_KEPT} of its name are already kept, which is the limit."
        )));
    }
    services.store.insert(&kept).await?;
    let is_delivered = deliver(services, &waits, &kept, Some(1)).await?;
    Ok(if is_delivered { SignalOutcome::Delivered } else { SignalOutcome::KeptUntil(kept.expires_at) })
}

/// Returns `true` if no more signals like this one can be kept. Those of a workflow count for its team or author.
async fn is_full(services: &Services, new: &KeptSignal) -> Result<bool> {
    let (query, mut after, mut count) = (kept_for(new.address, new.signal.sent_at), None, 0);
    if services.store.count_up_to(KeptSignal::COLLECTION, &query, MAX_KEPT).await? < MAX_KEPT {
        return Ok(false);
    }
    let before = budget::Budget::mark();
    while count < MAX_KEPT
        && let Some(page) = services.store.next_page::<KeptSignal>(query.clone(), &mut after).await?
    {
        count += page.iter().filter(|kept| kept.senders.last() == new.senders.last()).count() as u64;
        before.refund();
    }
    Ok(count >= MAX_KEPT)
}

/// Returns the run that the id of a workflow or of a wait stands for, if the senders may signal it.
async fn addressed_run(services: &Services, id: Id, senders: &[OwnedPrincipal]) -> Result<Id> {
    let found = services.store.read::<Execution>(id).await?.ok_or_else(|| DomainError::unknown_id(id))?;
    require_senders(services, senders, &found).await?;
    match found.wait {
        _ if found.status.is_completed() => Err(DomainError::Invalid(format!("Execution {id} has completed."))),
        Some(_) => Ok(found.parent.unwrap_or(id)),
        None if found.action_is_workflow => Ok(id),
        None => Err(DomainError::Invalid(format!("Execution {id} is neither a workflow nor a wait."))),
    }
}

async fn require_senders(services: &Services, senders: &[OwnedPrincipal], execution: &Execution) -> Result<()> {
    let Some(rights) = services.rbac.rights() else { return Ok(()) };
    let action = execution.governing_action().unwrap_or(&execution.action);
    let is_own = senders.iter().any(|sender| execution.context.requester() == Some(sender.as_principal()));
    let teams = rights.teams().await?;
    let of_team = execution.nested_runs.iter().rfind(|action| teams.of_ref(action).is_some());
    for sender in senders {
        let sender = sender.as_principal();
        if let Some(nested) = of_team
            && rights.can_execute(sender, nested).await?
            && !rights.origin(sender, nested).await?.is_some_and(GrantOrigin::is_restricted)
        {
            continue;
        }
        require_execute(services, sender, action).await?;
        // Other teams run a shared action too.
        if !is_own && rights.origin(sender, action).await?.is_some_and(GrantOrigin::is_restricted) {
            return Err(Denial::Signal { user: sender.to_string() }.into());
        }
    }
    Ok(())
}

/// Offers a signal to each of the waits in turn. Returns `true` once some wait has it.
async fn deliver(services: &Services, waits: &Query, kept: &KeptSignal, stored_rev: Option<u64>) -> Result<bool> {
    for id in services.store.ids(Execution::COLLECTION, waits).await? {
        match offer(services, id, kept, stored_rev).await? {
            OfferOutcome::Taken(wait) => {
                services.enqueue_execution(Queue::Schedule, Arc::from(wait)).await;
                return Ok(true);
            }
            OfferOutcome::Gone => return Ok(true),
            OfferOutcome::Declined => {}
        }
    }
    Ok(false)
}

/// Gives a wait the oldest kept signal that may reach it, preferring those for its own run.
pub(super) async fn take_kept(services: &Services, wait: Versioned<Execution>) -> Result<Versioned<Execution>> {
    let Some(addresses) = wait.awaited_signal() else { return Ok(wait) };
    for address in [addresses.own_run, addresses.any_run] {
        for id in services.store.ids(KeptSignal::COLLECTION, &kept_for(address, wait.start_timestamp)).await? {
            if let Some(kept) = services.store.read::<KeptSignal>(id).await?
                && let OfferOutcome::Taken(signaled) = offer(services, wait.id, &kept, Some(kept.rev)).await?
            {
                return Ok(*signaled);
            }
        }
    }
    Ok(wait)
}

fn kept_for(address: Id, at: Timestamp) -> Query {
    Query::eq("address", address).and(Condition::Gt("expires_at", at.into()))
}

enum OfferOutcome {
    Taken(Box<Versioned<Execution>>),
    Declined,
    /// Another wait has taken the signal.
    Gone,
}

/// Stores a signal in a wait, which is then due. `stored_rev` is the signal's revision, if it is in the store.
async fn offer(services: &Services, wait: Id, kept: &KeptSignal, stored_rev: Option<u64>) -> Result<OfferOutcome> {
    while let Some(mut execution) = services.store.read::<Execution>(wait).await? {
        match require_senders(services, &kept.senders, &execution).await {
            Err(DomainError::Forbidden(_)) => break,
            checked => checked?,
        }
        if !receive(&mut execution.doc, &kept.signal, services.now()) {
            break;
        }
        let mut batch = Batch::new();
        batch.update(&execution);
        if stored_rev.is_some() {
            batch.delete::<KeptSignal>(kept.id, stored_rev);
        }
        match services.store.commit(batch).await {
            Ok(_) => {
                execution.rev += 1;
                return Ok(OfferOutcome::Taken(Box::new(execution)));
            }
            Err(error) if !error.is_stale() => return Err(error.into()),
            Err(_) => {}
        }
        if stored_rev.is_some() && services.store.get(KeptSignal::COLLECTION, kept.id).await?.is_none() {
            return Ok(OfferOutcome::Gone);
        }
    }
    Ok(OfferOutcome::Declined)
}

/// Returns `false` if the wait has a signal already, or had ended before this one was sent.
fn receive(execution: &mut Execution, signal: &Signal, now: Timestamp) -> bool {
    let is_open = execution.awaited_signal().is_some();
    let Some(wait) = execution.wait.as_mut().filter(|wait| is_open && signal.sent_at <= wait.ends_at) else {
        return false;
    };
    (wait.awaited, wait.received, wait.ends_at) = (None, Some(signal.clone()), now);
    execution.check_at = Some(execution.earliest_start());
    true
}
