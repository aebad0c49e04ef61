//! A node's right to carry out a run. Each renewal and each step is a compare-and-set on the run, so a node that
//! another one has replaced can't record any further step.

use std::time::Duration;

use domain::{DomainError, Result, Services};
use model::{ApplyRun, Versioned};
use store::Batch;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout_at};

/// Time for which another node has to see a run unchanged before it takes the run over.
pub const LEASE_TTL: Duration = Duration::from_secs(20);
/// Time after sending its last accepted renewal at which the holder stops.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(15);
const RENEWAL_INTERVAL: Duration = Duration::from_secs(2);

pub struct Lease<'a> {
    services: &'a Services,
    run: Mutex<Versioned<ApplyRun>>,
}

impl<'a> Lease<'a> {
    /// Creates the lease on a run to which this node has just written its name.
    pub fn new(services: &'a Services, run: Versioned<ApplyRun>) -> Self {
        Self { services, run: Mutex::new(run) }
    }

    pub async fn run(&self) -> ApplyRun {
        self.run.lock().await.doc.clone()
    }

    /// Commits the batch together with a change of the run.
    pub async fn commit(&self, mut batch: Batch, change: impl FnOnce(&mut ApplyRun) + Send) -> Result<()> {
        let mut run = self.run.lock().await;
        let mut doc = run.doc.clone();
        change(&mut doc);
        batch.put(Some(&*run), &doc);
        self.services.store.commit(batch).await?;
        *run = Versioned { rev: run.rev + 1, doc };
        Ok(())
    }

    /// Renews the lease until it is lost, and returns the reason.
    pub async fn keep_alive(&self) -> DomainError {
        let mut deadline = Instant::now() + RENEWAL_TIMEOUT;
        loop {
            sleep(RENEWAL_INTERVAL).await;
            let sent = Instant::now();
            match timeout_at(deadline, self.commit(Batch::new(), |_| {})).await {
                Ok(Ok(())) => deadline = sent + RENEWAL_TIMEOUT,
                Ok(Err(DomainError::Store(error))) if error.is_retryable() && sent < deadline => {}
                Ok(Err(error)) => return error,
                Err(_) => return DomainError::Superseded("the lease on the run has expired".to_owned()),
            }
        }
    }
}
