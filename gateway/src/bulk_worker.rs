//! Work on [`BulkOperation`]s, in which users change many executions by one request.
//!
//! A node takes an operation that no other one works on, changes some of its executions at a time, and records the
//! outcomes. Each step can be repeated: if the node is lost, another one goes on after the last record.

use std::collections::HashMap;
use std::time::Duration;

use domain::executions::{self, Change, Control, ControlOutcome, Requester, Rerun, RerunOptions};
use domain::storage::lease::{Lease, LeaseTerms};
use domain::{DomainError, Missing, Services};
use futures::future::join_all;
use model::{BulkChange, BulkOperation, Execution, Id, Status, Timestamp};
use store::{Batch, Condition, Order, Query, StoreError, StoreExt};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::api::executions::status::cancel_fault;
use crate::http::ApiError;
use crate::shared::Shared;

/// Number of operations that a node works on at a time: a short one doesn't wait for a long one.
const MAX_CONCURRENT_OPERATIONS: usize = 4;
/// Number of an operation's executions that are changed at a time.
const MAX_BATCH_EXECUTIONS: usize = 50;
/// Number of unfinished operations among which a node looks for one to take.
const MAX_CANDIDATES: u64 = 32;
/// An operation is held while its `check_at` is later than its creation.
const LEASE: LeaseTerms<BulkOperation> = LeaseTerms {
    ttl: Duration::from_secs(30),
    mark: |operation, until| {
        operation.check_at = Some(until.max(operation.created_at.saturating_add(Duration::from_secs(1))));
    },
};

/// Works on operations until `cancel`.
pub(crate) async fn run(gateway: &Shared, cancel: &CancellationToken) {
    join_all((0..MAX_CONCURRENT_OPERATIONS).map(|_| work(gateway, cancel))).await;
}

/// Works on one operation after the other.
async fn work(gateway: &Shared, cancel: &CancellationToken) {
    let services = &*gateway.options.services;
    // New operations are taken at once.
    let interval = gateway.options.limits.bulk_check_interval;
    while !cancel.is_cancelled() {
        match take(services).await {
            Ok(Some(lease)) => {
                let id = lease.document().await.id;
                match carry_out(services, &lease, cancel).await {
                    Ok(()) => continue,
                    Err(error) => {
                        tracing::warn!(operation = %id, %error, "the bulk change will continue later")
                    }
                }
            }
            Ok(None) => {}
            Err(error) => tracing::debug!(%error, "can't check for pending bulk changes"),
        }
        cancel.run_until_cancelled(timeout(interval, gateway.bulk_operations.notified())).await;
    }
}

/// Takes the operation that has waited longest, if there is one.
async fn take(services: &Services) -> Result<Option<Lease<'_, BulkOperation>>, StoreError> {
    let unfinished = Query::filter(Condition::Ge("check_at", Timestamp::default().into()));
    let candidates = unfinished.order(Order::Asc("check_at")).limit(MAX_CANDIDATES);
    for stored in services.store.find_all::<BulkOperation>(&candidates).await? {
        if (stored.check_at <= Some(stored.created_at) || services.leases.has_expired(&stored, LEASE.ttl))
            && let Some(lease) = Lease::acquire(services, LEASE, Some(&stored), stored.doc.clone()).await?
        {
            return Ok(Some(lease));
        }
    }
    Ok(None)
}

/// Changes the executions that remain. After `cancel`, the rest is left to other nodes, or to this one when it is back.
async fn carry_out(
    services: &Services,
    lease: &Lease<'_, BulkOperation>,
    cancel: &CancellationToken,
) -> Result<(), StoreError> {
    while let operation @ BulkOperation { check_at: Some(_), .. } = lease.document().await {
        if cancel.is_cancelled() {
            return lease.commit(Batch::new(), |operation| operation.check_at = Some(operation.created_at)).await;
        }
        let ids: Vec<Id> = operation.remaining.iter().take(MAX_BATCH_EXECUTIONS).copied().collect();
        let changes = lease.hold(join_all(ids.iter().map(|id| change(services, &operation, *id)))).await?;
        let mut outcomes = HashMap::new();
        for (id, outcome) in ids.into_iter().zip(changes) {
            outcomes.insert(id, outcome?);
        }
        let recorded = lease.commit(Batch::new(), |operation| operation.record(&outcomes, services.now())).await;
        // The outcomes count even if a user has stopped the operation meanwhile.
        if recorded.is_err()
            && let Some(mut stopped) = services.store.read::<BulkOperation>(operation.id).await?
            && stopped.check_at.is_none()
        {
            stopped.doc.record(&outcomes, services.now());
            return services.store.try_update(stopped).await.map(drop);
        }
        recorded?;
    }
    Ok(())
}

/// Changes one execution; returns the reason if that isn't possible. A repetition changes nothing.
async fn change(services: &Services, operation: &BulkOperation, id: Id) -> Result<Option<String>, StoreError> {
    match Box::pin(try_change(services, operation, id)).await {
        Ok(()) => Ok(None),
        Err(DomainError::Store(error)) if error.is_retryable() => Err(error),
        // As a request for this execution alone would answer, without details of the store.
        Err(error) => Ok(Some(ApiError::from(error).fault)),
    }
}

async fn try_change(services: &Services, operation: &BulkOperation, id: Id) -> Result<(), DomainError> {
    let change = match operation.change {
        BulkChange::Cancel => Change::Cancel,
        BulkChange::Pause => Change::Pause,
        BulkChange::Resume => Change::Resume,
        BulkChange::Rerun => return Box::pin(rerun(services, operation, id)).await,
    };
    let request = Control { requester: Requester::Route, user: &operation.user, execution: id, expected: None, change };
    match executions::control(services, request).await? {
        ControlOutcome::Refused(execution) if execution.status != Status::Canceling => {
            Err(DomainError::Invalid(cancel_fault(&execution)))
        }
        _ => Ok(()),
    }
}

async fn rerun(services: &Services, operation: &BulkOperation, id: Id) -> Result<(), DomainError> {
    let original = services.store.read::<Execution>(id).await?;
    let original = original.ok_or(DomainError::NotFound(Missing::Execution))?;
    let again = Id::derive("bulk-rerun", operation.created_at, &[&operation.id.to_string(), &id.to_string()]);
    let options = RerunOptions { id: Some(again), ..RerunOptions::default() };
    let rerun = Rerun { original: &original, requester: Requester::Route, context: operation.context.clone(), options };
    executions::request(services, rerun).await.map(drop)
}
