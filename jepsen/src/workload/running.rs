//! Workloads under way.

use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use e2e::repo::{manifest, write};
use futures::future::join_all;
use serde_json::json;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::{PACK, Pace, RunContext, Workload, WorkloadKind};
use crate::checker::Record;

/// Time after the last fault and the last request in which everything must be complete.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(30);
/// The same for [`Pace::Adaptive`], which makes no claim about speed.
const ADAPTIVE_CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(300);
/// Interval between checks of whether everything is complete.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Everything that the workloads recorded.
#[derive(Debug, Default)]
pub struct Results {
    pub records: Vec<Record>,
    /// Reasons why records are missing or workloads couldn't end.
    pub problems: Vec<String>,
}

pub struct RunningWorkloads {
    context: Arc<RunContext>,
    workloads: Vec<Arc<dyn Workload>>,
    tasks: JoinSet<()>,
    stop: CancellationToken,
}

impl RunningWorkloads {
    pub async fn start(context: RunContext, kinds: &[WorkloadKind]) -> Result<Self> {
        let workloads: Vec<Arc<dyn Workload>> =
            kinds.iter().map(|kind| kind.create(&context.shared)).collect::<Result<_>>()?;
        register_pack(&context, &workloads).await?;
        for workload in &workloads {
            workload.prepare(&context).await?;
        }
        let (context, stop, mut tasks) = (Arc::new(context), CancellationToken::new(), JoinSet::new());
        for workload in &workloads {
            let (workload, context, stop) = (workload.clone(), context.clone(), stop.clone());
            tasks.spawn(async move { workload.run(&context, &stop).await });
        }
        Ok(Self { context, workloads, tasks, stop })
    }

    pub fn context(&self) -> &RunContext {
        &self.context
    }

    /// Ends the workloads and waits until their results are complete. Returns the records even if some never are: the
    /// checkers tell.
    pub async fn stop(mut self) -> Results {
        self.stop.cancel();
        let mut results = Results::default();
        while let Some(ended) = self.tasks.join_next().await {
            results.problems.extend(ended.err().map(|error| format!("a workload failed: {error}")));
        }
        let timeout = match self.context.pace {
            Pace::Fixed => CONVERGENCE_TIMEOUT,
            Pace::Adaptive => ADAPTIVE_CONVERGENCE_TIMEOUT,
        };
        let end = Instant::now() + timeout;
        let settled =
            self.workloads.iter().map(|workload| settled(&self.context, &**workload, end + workload.grace_period()));
        for settled in join_all(settled).await {
            match settled {
                Ok(record) => results.records.push(record),
                Err(error) => results.problems.push(format!("{error:#}")),
            }
        }
        for workload in &self.workloads {
            let failed = workload.clean_up(&self.context).await.err();
            results.problems.extend(failed.map(|error| format!("a workload can't be removed: {error:#}")));
        }
        results
    }
}

/// Reads the workload's record until it has no violation, at the latest at `end`.
async fn settled(context: &RunContext, workload: &dyn Workload, end: Instant) -> Result<Record> {
    loop {
        let is_last = Instant::now() >= end;
        match workload.record(context).await {
            Ok(record) => {
                let check = move || (record.check().is_empty(), record);
                let (is_complete, record) = tokio::task::spawn_blocking(check).await?;
                if is_complete || is_last {
                    return Ok(record);
                }
            }
            Err(error) if is_last => return Err(error.context("the state after the run can't be read")),
            Err(_) => {}
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

/// Writes the pack with the workloads' actions and sensors to the shared directory, and registers it.
async fn register_pack(context: &RunContext, workloads: &[Arc<dyn Workload>]) -> Result<()> {
    let files: Vec<(String, String)> = workloads.iter().flat_map(|workload| workload.pack_files()).collect();
    if files.is_empty() {
        return Ok(());
    }
    let root = context.shared.join("packs").join(PACK);
    if root.exists() {
        fs::remove_dir_all(&root)?;
    }
    write(&root, "pack.yaml", &manifest(PACK, "1.0.0", ""))?;
    for (path, text) in files {
        write(&root, &path, &text)?;
    }
    let body = json!({"packs": [PACK], "types": ["all"]});
    context.api.post("/v1/packs/register", &body).await.context("the pack can't be registered")?;
    Ok(())
}
