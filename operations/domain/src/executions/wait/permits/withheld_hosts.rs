//! Keeps the later tasks of a locked run, such as its rollback, away from a host where [an earlier command may still
//! run](super::unconfirmed).
//!
//! Such a task waits for a limited time, and then starts without that host. A longer wait would hold up the rollback of
//! the other hosts, and the alert.

use std::time::Duration;

use bus::Queue;
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::runner::{Capabilities, Place};
use model::{Execution, Id, Resource, Status, Timestamp, UnconfirmedWork};
use store::Query;

use super::host_locks::{self, HoldersAbove, Target};
use super::unconfirmed;
use crate::executions::basis::written_hosts::WrittenHosts;
use crate::executions::record::update::{advance, update};
use crate::{DomainError, Result, Services};

const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// A host that a task may not use yet.
#[derive(Debug, Clone)]
pub struct WithheldHost {
    target: Target,
    pub key: String,
    /// The earlier task.
    pub execution: Id,
    since: Timestamp,
}

impl WithheldHost {
    /// Returns `true` if the task's result has the host under this name.
    pub fn is_named(&self, name: &str) -> bool {
        self.target.is_named(name)
    }

    pub fn refusal(&self) -> String {
        let host = host_locks::describe(&self.key);
        format!("Not started on {host}, where a command of execution {} may still be running.", self.execution)
    }
}

/// Returns the withheld hosts of a task. Without `written`, its stored parameters count.
pub(crate) async fn find(
    services: &Services,
    task: &Execution,
    written: Option<&WrittenHosts>,
) -> Result<Vec<WithheldHost>> {
    if task.parent.is_none() || task.action_is_workflow {
        return Ok(Vec::new());
    }
    let logs_in = task.action == PLAYBOOK_ACTION || Capabilities::of_runner(&task.runner_type).place == Place::Ssh;
    if !(logs_in || host_locks::is_locking(services, task).await?)
        || services.store.count_up_to(UnconfirmedWork::COLLECTION, &Query::all(), 1).await? == 0
    {
        return Ok(Vec::new());
    }
    Box::pin(find_among_work(services, task, written)).await
}

async fn find_among_work(
    services: &Services,
    task: &Execution,
    written: Option<&WrittenHosts>,
) -> Result<Vec<WithheldHost>> {
    let locks = HoldersAbove::read(services, task).await?.into_locks().collect();
    let earlier = unconfirmed::keeping(services, &locks).await?;
    if earlier.is_empty() {
        return Ok(Vec::new());
    }
    let targets = match written {
        Some(written) => host_locks::targets(services, task, written).await?,
        None => host_locks::targets(services, task, &WrittenHosts::of_stored(services, task).await?).await?,
    };
    let mut withheld = Vec::new();
    for work in &earlier {
        for key in work.hosts.values().flat_map(|host| &host.keys) {
            let affected = targets.iter().filter(|target| target.keys.contains(key)).cloned();
            let execution = work.id;
            let since = work.since;
            withheld.extend(affected.map(|target| WithheldHost { target, key: key.clone(), execution, since }));
        }
    }
    Ok(withheld)
}

/// Returns a host for which a task still waits.
pub async fn awaited(services: &Services, task: &Execution) -> Result<Option<WithheldHost>> {
    let deadline = |host: &WithheldHost| {
        host.since.max(task.start_timestamp).saturating_add(services.settings.confirmation_timeout)
    };
    Ok(find(services, task, None).await?.into_iter().find(|host| services.now() < deadline(host)))
}

/// Returns the time at which the scheduler looks at a task again, if it waits for a host.
pub(crate) async fn next_poll(services: &Services, task: &Execution) -> Result<Option<Timestamp>> {
    if task.status != Status::Delayed {
        return Ok(None);
    }
    Ok(awaited(services, task).await?.map(|_| services.now().saturating_add(POLL_INTERVAL)))
}

/// Fails with [`DomainError::Superseded`] if a task has to wait for a host. It is then delayed, and keeps its permits.
pub(super) async fn require_no_wait(services: &Services, task: &Execution) -> Result<()> {
    if awaited(services, task).await?.is_none() {
        return Ok(());
    }
    let delayed = Box::pin(update(services, task.id, |task, now| {
        if !task.status.is_unclaimed() || task.status == Status::Delayed {
            return Ok(false);
        }
        task.check_at = Some(now.saturating_add(services.settings.redrive_after));
        advance(task, Status::Delayed, now).map(|()| true)
    }));
    services.enqueue_execution(Queue::Schedule, delayed.await?).await;
    Err(DomainError::Superseded(format!("{} waits for a host", task.id)))
}
