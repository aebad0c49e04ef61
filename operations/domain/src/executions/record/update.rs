//! Changes of stored executions: each is a compare-and-set, and is published afterwards.

use std::collections::BTreeSet;
use std::sync::Arc;

use bus::{Change, Event, Queue};
use futures::future::BoxFuture;
use model::{
    Execution, GrantedPermit, Id, OutputChunk, Permit, ResultValue, Safeguard, Status, Timestamp, UnconfirmedWork,
    Versioned,
};
use serde_json::{Value, json};
use store::{Batch, StoreError, StoreExt};

use super::hosts::LOCK_KEY_PREFIX;
use super::{large, results};
use crate::executions::StoredExecution;
use crate::{DomainError, Result, Services};

/// Reads an execution, applies `change`, stores it with a compare-and-set and publishes it; starts again after a
/// conflict. If `change` returns `false`, nothing is stored.
pub async fn update(
    services: &Services,
    id: Id,
    change: impl FnMut(&mut Execution, Timestamp) -> Result<bool> + Send,
) -> Result<StoredExecution> {
    change_stored(services, id, None, None, change).await
}

/// Like [`update`], but begins with the revision that the caller has, which saves a read.
pub(crate) async fn update_known(
    services: &Services,
    known: &Versioned<Execution>,
    change: impl FnMut(&mut Execution, Timestamp) -> Result<()> + Send,
) -> Result<StoredExecution> {
    update_with_output(services, known, &[], change).await
}

/// Like [`update_known`]. The same commit stores chunks of output, which are published before the change.
pub(crate) async fn update_with_output(
    services: &Services,
    known: &Versioned<Execution>,
    output: &[OutputChunk],
    mut change: impl FnMut(&mut Execution, Timestamp) -> Result<()> + Send,
) -> Result<StoredExecution> {
    let mut change = |execution: &mut Execution, now| change(execution, now).map(|()| true);
    compare_and_set(services, known.id, Some(known.clone()), None, output, &mut change).await
}

/// Like [`update`], but begins with the revision `known`, and fails with [`DomainError::Superseded`] if the execution
/// doesn't have the revision `expected`.
pub async fn change_stored(
    services: &Services,
    id: Id,
    known: Option<Versioned<Execution>>,
    expected: Option<u64>,
    mut change: impl FnMut(&mut Execution, Timestamp) -> Result<bool> + Send,
) -> Result<StoredExecution> {
    compare_and_set(services, id, known, expected, &[], &mut change).await
}

/// Is boxed and not generic, so that it is compiled once instead of for each change.
fn compare_and_set<'a>(
    services: &'a Services,
    id: Id,
    mut known: Option<Versioned<Execution>>,
    expected: Option<u64>,
    mut output: &'a [OutputChunk],
    change: &'a mut (dyn FnMut(&mut Execution, Timestamp) -> Result<bool> + Send),
) -> BoxFuture<'a, Result<StoredExecution>> {
    Box::pin(async move {
        loop {
            let mut current = match known.take() {
                Some(known) => known,
                None => services.store.read::<Execution>(id).await?.ok_or_else(|| DomainError::unknown_id(id))?,
            };
            if expected.is_some_and(|expected| expected != current.rev) {
                return Err(DomainError::Superseded(format!("{id} was changed by another request at the same time")));
            }
            let (was, logged, held) = (current.status, current.log.len(), current.permits.clone());
            let former_blob = current.result.as_ref().and_then(ResultValue::blob);
            if !change(&mut current.doc, services.now())? {
                return Ok(Arc::new(current));
            }
            let is_completing = current.status.is_completed() && !was.is_completed();
            let work = if is_completing { services.keep_locks(&mut current.doc).await? } else { None };
            match write(services, current, &held, work, output).await {
                Ok(mut written) => {
                    publish_output(services, output);
                    if is_completing {
                        written = services.review_kept_locks(written).await;
                    }
                    publish_write(services, &written, was, logged).await;
                    let blob = written.result.as_ref().and_then(ResultValue::blob);
                    if let Some(replaced) = former_blob.filter(|_| former_blob != blob) {
                        results::delete_blob(services, id, replaced).await;
                    }
                    return Ok(written);
                }
                Err(error) if error.is_stale() => {}
                // A full disk refuses new output, but still has room for the result, which contains it.
                Err(StoreError::Full(_)) if !output.is_empty() => {
                    tracing::warn!(execution = %id, "the last of the output could not be stored; it is in the result");
                    output = &[];
                }
                Err(error) => return Err(error.into()),
            }
        }
    })
}

/// Stores a changed execution, which had the permits `held`. The same commit inserts and deletes the documents of its
/// permits, so a slot never has two holders, and stores its unconfirmed `work` and its `output`. The permits that a completed
/// execution has lost are then released in the coordinator.
///
/// Every transition to a completed status goes through this function.
async fn write(
    services: &Services,
    mut execution: Versioned<Execution>,
    held: &[GrantedPermit],
    work: Option<UnconfirmedWork>,
    output: &[OutputChunk],
) -> Result<StoredExecution, StoreError> {
    let mut released = Vec::new();
    if execution.status.is_completed() {
        released.append(&mut execution.doc.waits_for);
        released
            .extend(held.iter().filter(|permit| !execution.permits.contains(permit)).map(|permit| permit.key.clone()));
    }
    if !Safeguard::LastingLocks.is_on() && execution.status == Status::Running {
        let locks = execution.doc.permits.extract_if(.., |permit| permit.key.starts_with(LOCK_KEY_PREFIX));
        released.extend(locks.map(|permit| permit.key));
    }
    let mut batch = Batch::new();
    batch.update(&execution);
    batch.is_read_often = is_read_often(&execution);
    for permit in held.iter().filter(|permit| !execution.permits.contains(permit)) {
        batch.delete::<Permit>(Permit::derive_id(&permit.key, permit.slot), None);
    }
    for permit in execution.permits.iter().filter(|permit| !held.contains(permit)) {
        batch.insert(&Permit::new(permit, execution.id, services.now()));
    }
    if let Some(work) = &work {
        batch.insert_or_ignore(work);
    }
    for chunk in output {
        batch.insert_or_ignore(chunk);
    }
    services.store.commit(batch).await?;
    execution.rev += 1;
    services.releases.release(execution.id, released);
    Ok(Arc::new(execution))
}

/// Takes the permits of some keys from a completed execution. Clients don't see permits, so nothing is published.
pub(crate) async fn release_permits(
    services: &Services,
    mut holder: StoredExecution,
    keys: &BTreeSet<String>,
) -> Result<StoredExecution> {
    while holder.permits.iter().any(|permit| keys.contains(&permit.key)) {
        let mut changed = Versioned::clone(&holder);
        changed.doc.permits.retain(|permit| !keys.contains(&permit.key));
        holder = match Box::pin(write(services, changed, &holder.permits, None, &[])).await {
            Ok(written) => written,
            Err(error) if error.is_stale() => match services.store.read::<Execution>(holder.id).await? {
                Some(current) => Arc::new(current),
                None => break,
            },
            Err(error) => return Err(error.into()),
        };
    }
    Ok(holder)
}

/// Returns `true` for a running workflow, whose execution each task reads.
pub(crate) fn is_read_often(execution: &Execution) -> bool {
    execution.action_is_workflow && execution.status == Status::Running
}

pub(crate) fn publish_output(services: &Services, chunks: &[OutputChunk]) {
    for chunk in chunks {
        services.bus.publish(Arc::new(Event::Output(Arc::new(chunk.clone()))));
    }
}

/// Publishes all that a write has changed. Before it, the execution `was` in that status, with `logged` entries in its log.
pub(crate) async fn publish_write(services: &Services, written: &StoredExecution, was: Status, logged: usize) {
    // Clients answer the event with a request for the execution.
    large::remember(services, written, 0);
    if let Some(observer) = services.observer.as_ref().filter(|_| written.status != was) {
        observer.on_status_change(written, was);
    }
    if let Some(running) = while_it_ran(written, logged) {
        services.bus.publish(Arc::new(Event::Execution(Change::Update, Arc::new(running))));
    }
    publish_change(services, written).await;
}

/// Returns an execution as it was while it ran, if one write stored both the start and the outcome of its attempt.
/// Clients of the event stream wait for the status `running`, which is in no stored revision then. `logged` is the length
/// of the log before the write.
fn while_it_ran(written: &Versioned<Execution>, logged: usize) -> Option<Versioned<Execution>> {
    let added = written.log.get(logged..).filter(|_| written.status.is_completed())?;
    let start = added.iter().position(|entry| entry.status == Status::Running)?;
    let mut running = written.clone();
    let execution = &mut running.doc;
    execution.status = Status::Running;
    execution.log.truncate(logged + start + 1);
    execution.end_timestamp = None;
    execution.result = None;
    execution.result_size = 0;
    execution.postrun_pending = false;
    Some(running)
}

/// Publishes a stored change, and enqueues the work that follows a completion.
pub(crate) async fn publish_change(services: &Services, execution: &StoredExecution) {
    services.bus.publish(Arc::new(Event::Execution(Change::Update, execution.clone())));
    if execution.postrun_pending {
        services.enqueue_execution(Queue::PostRun, execution.clone()).await;
    }
}

/// Changes the status, or fails with [`DomainError::Superseded`] if the transition isn't allowed.
pub(crate) fn advance(execution: &mut Execution, to: Status, now: Timestamp) -> Result<()> {
    execution.transition_to(to, now).map_err(|illegal| DomainError::Superseded(format!("{}: {illegal}", execution.id)))
}

/// Fails with [`DomainError::Superseded`] unless `claimed` is still the execution's latest attempt, and not completed.
pub(crate) fn require_attempt(execution: &Execution, claimed: &Execution) -> Result<()> {
    let is_same = execution.attempt == claimed.attempt && execution.claim == claimed.claim;
    if is_same && !execution.status.is_completed() {
        return Ok(());
    }
    Err(DomainError::Superseded(format!("attempt {} of {} has ended", claimed.attempt, execution.id)))
}

/// Sets a result that is small enough to be part of the document.
pub(crate) fn set_result(execution: &mut Execution, result: Value) {
    execution.result_size = result.to_string().len() as u64;
    execution.result = Some(ResultValue::Inline(result));
}

/// Sets the result of an execution that failed without a runner's outcome.
pub fn set_error(execution: &mut Execution, error: &str) {
    set_result(execution, json!({"error": error, "traceback": ""}));
}

/// Start of the error of an execution that is no longer admitted.
pub(crate) const NOT_STARTED: &str = "Not started. ";

/// Fails an execution, unless it has started.
pub(crate) async fn refuse(services: &Services, id: Id, error: &str) -> Result<()> {
    let refused = update(services, id, |execution, now| {
        if !execution.status.is_unclaimed() {
            return Ok(false);
        }
        set_error(execution, error);
        advance(execution, Status::Failed, now).map(|()| true)
    });
    refused.await.map(drop)
}
