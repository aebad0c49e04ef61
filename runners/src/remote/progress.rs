//! The state of each host while a command runs on several, for the execution's table.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use domain::executions::show::host_results;
use model::execution::remote_work::HostProgress;
use tokio_util::sync::CancellationToken;

use super::outcome::{CommandEnd, HostOutcome};
use super::record::HostRecord;
use crate::runner::Attempt;
use crate::shell::outcome::OutputForm;

/// Interval between writes, for each thousand hosts. A command that ends sooner costs no write.
const STORE_INTERVAL: Duration = Duration::from_secs(1);
const HOSTS_PER_INTERVAL: usize = 1_000;
/// Maximum number of failed hosts whose causes are stored before the result.
const MAX_CAUSES: usize = 200;

pub struct Progress<'a> {
    run: &'a Attempt<'a>,
    record: &'a HostRecord,
    hosts: usize,
    failures: AtomicUsize,
}

impl<'a> Progress<'a> {
    pub const fn new(run: &'a Attempt<'a>, record: &'a HostRecord, hosts: usize) -> Self {
        Self { run, record, hosts, failures: AtomicUsize::new(0) }
    }

    pub fn on_start(&self, host: &str) {
        if self.hosts > 1 {
            self.record.set_progress(host, HostProgress::Running);
        }
    }

    pub fn on_end(&self, host: &str, outcome: &HostOutcome) {
        if self.hosts > 1 {
            self.record.set_progress(host, self.progress_of(host, outcome));
        }
    }

    fn progress_of(&self, host: &str, outcome: &HostOutcome) -> HostProgress {
        if outcome.succeeded() {
            return HostProgress::Succeeded;
        }
        let cause = if self.failures.fetch_add(1, Ordering::Relaxed) < MAX_CAUSES {
            let masker = self.run.live.masker();
            let part = outcome.clone().into_value(host, OutputForm::Text);
            masker.mask_text(&host_results::cause(masker.mask_json(part)))
        } else {
            "The result will have the cause.".to_owned()
        };
        if outcome.may_still_run || matches!(outcome.end, CommandEnd::Abandoned(_)) {
            HostProgress::Unconfirmed(cause)
        } else {
            HostProgress::Failed(cause)
        }
    }

    /// Stores the progress at intervals until the work has ended. A write that has begun is completed.
    pub async fn store_during<T>(&self, work: impl Future<Output = T>) -> T {
        let ended = CancellationToken::new();
        let work = async {
            let _ends = ended.clone().drop_guard();
            work.await
        };
        let interval = STORE_INTERVAL * u32::try_from(self.hosts.div_ceil(HOSTS_PER_INTERVAL)).unwrap_or(1);
        let store = async {
            while self.hosts > 1 && ended.run_until_cancelled(tokio::time::sleep(interval)).await.is_some() {
                Box::pin(self.record.store_progress(self.run)).await;
            }
        };
        tokio::join!(work, store).0
    }
}
