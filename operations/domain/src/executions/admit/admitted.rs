//! Executions that have passed admission, and how they are stored.

use std::collections::BTreeMap;
use std::sync::Arc;

use bus::{Change, Event, Queue};
use model::{Execution, FileLink, Id, ResourceSnapshot, Versioned};
use store::{Batch, StoreExt, WriteOutcome};

use super::direct_start;
use crate::executions::StoredExecution;
use crate::{Result, Services};

/// An execution that is ready to be stored. Nothing outside of admission can make or change one.
#[derive(Debug, Clone)]
pub struct AdmittedExecution {
    pub(super) execution: Execution,
    pub(super) snapshots: Vec<Arc<ResourceSnapshot>>,
    pub(super) failure: Option<String>,
    pub(super) warning: Option<String>,
    /// The approvals that it waits for.
    pub(super) approvals: Vec<Self>,
    pub(super) files: Vec<FileLink>,
}

impl AdmittedExecution {
    pub fn execution(&self) -> &Execution {
        &self.execution
    }

    /// Returns the snapshots that the execution refers to, first those of its action and its runner.
    pub fn snapshots(&self) -> &[Arc<ResourceSnapshot>] {
        &self.snapshots
    }

    /// Returns a likely mistake in the parameters, which doesn't keep the execution from running.
    pub fn warning(&self) -> Option<&str> {
        self.warning.as_deref()
    }

    /// Returns the reason, with secrets masked, if the parameters could not be rendered. The execution is then stored as
    /// failed.
    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }
}

/// Stores executions together with the writes of `batch` in one commit, then publishes them and enqueues them for the
/// scheduler. Executions whose ids exist already remain unchanged. One that is the only write may get a
/// [direct start](direct_start) instead, and is still returned as it was requested.
pub async fn submit(
    services: &Services,
    mut admitted: Vec<AdmittedExecution>,
    mut batch: Batch,
) -> Result<Vec<StoredExecution>> {
    let approvals: Vec<_> = admitted.iter_mut().flat_map(|one| std::mem::take(&mut one.approvals)).collect();
    admitted.extend(approvals);
    let unstored =
        admitted.iter().flat_map(|one| &one.snapshots).filter(|snapshot| !services.catalog.has_snapshot(snapshot.id));
    let fresh: BTreeMap<Id, Arc<ResourceSnapshot>> = unstored.map(|snapshot| (snapshot.id, snapshot.clone())).collect();
    for snapshot in fresh.values() {
        batch.insert_or_ignore::<ResourceSnapshot>(snapshot);
    }
    for link in admitted.iter().flat_map(|one| &one.files) {
        batch.insert_or_ignore(link);
    }
    let requested = Vec::from_iter(admitted.into_iter().map(|one| Arc::new(Versioned { rev: 1, doc: one.execution })));
    if let [only] = requested.as_slice()
        && batch.is_empty()
        && batch.fence.is_none()
        && Box::pin(direct_start::offer(services, only)).await?
    {
        return Ok(requested);
    }
    let first = batch.writes.len();
    for execution in &requested {
        #[expect(clippy::disallowed_methods, reason = "this is admission")]
        batch.insert_admitted(&execution.doc);
    }
    let applied = services.store.commit(batch).await?;
    fresh.values().for_each(|snapshot| services.catalog.snapshot_stored(snapshot));
    let mut stored = Vec::with_capacity(requested.len());
    for (execution, applied) in requested.into_iter().zip(&applied[first..]) {
        if *applied == WriteOutcome::AlreadyExists {
            // An earlier attempt of the same step created and published it.
            stored.extend(services.store.read::<Execution>(execution.id).await?.map(Arc::new));
            continue;
        }
        publish_request(services, &execution);
        let queue = if execution.status.is_completed() { Queue::PostRun } else { Queue::Schedule };
        services.enqueue_execution(queue, execution.clone()).await;
        stored.push(execution);
    }
    Ok(stored)
}

/// Publishes a new execution that is stored.
pub(crate) fn publish_request(services: &Services, execution: &StoredExecution) {
    if let Some(observer) = &services.observer {
        observer.on_requested(execution);
    }
    services.bus.publish(Arc::new(Event::Execution(Change::Create, execution.clone())));
}
