//! Serves jobs from the bus.

use std::sync::Arc;
use std::time::Duration;

use budget::Budget;
use bus::{Delivery, Job, Queue};
use domain::cluster::jobs;
use domain::{DomainError, Services};
use model::{Execution, Versioned};
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::Result;

/// Delay after a dependency failed.
pub(crate) const DEPENDENCY_RETRY_DELAY: Duration = Duration::from_millis(200);
/// Shortest time between two warnings of jobs that wait for a dependency.
const OUTAGE_WARNING_INTERVAL: Duration = Duration::from_secs(10);
/// Time that jobs in work have to finish once the role is to end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// Sleeps. Returns `false` if the role is to end.
pub(crate) async fn pause(duration: Duration, cancel: &CancellationToken) -> bool {
    tokio::select! {
        () = cancel.cancelled() => false,
        () = tokio::time::sleep(duration) => true,
    }
}

/// Returns the execution of a job: the copy that the sender attached, else from the store.
pub(crate) async fn execution_of(services: &Services, job: &Job) -> Result<Option<Arc<Versioned<Execution>>>> {
    match job {
        Job::Execution { id, hint, .. } => Ok(jobs::load(services, *id, hint.as_ref()).await?),
        Job::TriggerInstance { .. } => Ok(None),
    }
}

/// Handles a queue's jobs, at most `concurrency` at a time, until `cancel`, or until the bus is closed. Jobs in work then
/// have [`DRAIN_TIMEOUT`] to finish; recovery repeats the others.
///
/// Each job is a unit of work with a budget of its own. Repeating a job must be harmless: after an error it is delivered again.
pub(crate) async fn serve<F>(
    services: &Services,
    queue: Queue,
    concurrency: usize,
    cancel: &CancellationToken,
    handle: impl Fn(Job) -> F,
) where
    F: Future<Output = Result<()>> + Send + 'static,
{
    let Ok(mut jobs) = services.bus.consume(queue, concurrency).await else { return };
    let mut tasks: JoinSet<()> = JoinSet::new();
    loop {
        tokio::select! {
            () = cancel.cancelled() => break,
            Some(ended) = tasks.join_next(), if !tasks.is_empty() => if let Err(error) = ended {
                tracing::error!(queue = queue.as_str(), %error, "a job failed");
            },
            delivery = jobs.next() => match delivery {
                Some(delivery) => {
                    if delivery.is_redelivered {
                        services.crash_guard.note_loss(services.now());
                    }
                    let work = Budget::unit(handle(delivery.job.clone()));
                    tasks.spawn(async move {
                        match work.await {
                            Ok(()) => delivery.ack(),
                            Err(error) => requeue(delivery, queue, &error).await,
                        }
                    });
                }
                None => break,
            },
        }
    }
    let drained = async { while tasks.join_next().await.is_some() {} };
    if tokio::time::timeout(DRAIN_TIMEOUT, drained).await.is_err() {
        tracing::warn!(queue = queue.as_str(), "jobs in progress were left to recovery");
    }
}

/// Returns a delivery to the queue after a delay. Only errors that may be the job's fault count as failed attempts.
pub(crate) async fn requeue(delivery: Delivery, queue: Queue, error: &DomainError) {
    let is_outage = matches!(error, DomainError::Store(error) if error.is_retryable());
    if !is_outage || is_outage_warning_due() {
        tracing::warn!(queue = queue.as_str(), id = %delivery.job.id(), %error, "the job can't be done now; trying again");
    }
    tokio::time::sleep(DEPENDENCY_RETRY_DELAY).await;
    if is_outage {
        delivery.requeue();
    }
}

/// In an outage, every job fails several times a second for the same reason.
fn is_outage_warning_due() -> bool {
    static LAST: Mutex<Option<Instant>> = Mutex::new(None);
    let mut last = LAST.lock();
    let is_due = last.is_none_or(|at| at.elapsed() >= OUTAGE_WARNING_INTERVAL);
    if is_due {
        *last = Some(Instant::now());
    }
    is_due
}

#[cfg(test)]
mod tests {
    use bus::{Bus, LocalBus, LocalBusOptions};
    use futures::FutureExt;
    use model::Id;
    use store::StoreError;

    use super::*;

    #[tokio::test]
    async fn only_errors_of_the_job_itself_make_a_dead_letter() {
        let bus = LocalBus::new(LocalBusOptions { max_failures: 0, ..LocalBusOptions::default() });
        let mut jobs = bus.consume(Queue::Rules, 1).await.unwrap();
        let mut dead_letters = bus.dead_letters().unwrap();
        let id = Id::of_content(b"job");
        bus.enqueue(Queue::Rules, Job::TriggerInstance { id, hint: None, route: Default::default() }).await.unwrap();
        for (error, is_given_up) in [
            (DomainError::Store(StoreError::Unavailable("away".to_owned())), false),
            (DomainError::Store(StoreError::Full("no space".to_owned())), false),
            (DomainError::Invalid("a defect".to_owned()), true),
        ] {
            requeue(jobs.next().await.unwrap(), Queue::Rules, &error).await;
            assert_eq!(dead_letters.next().now_or_never().is_some(), is_given_up, "{error}");
        }
    }
}
