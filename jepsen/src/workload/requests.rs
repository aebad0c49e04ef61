//! Clients that request executions, and wait for them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use futures::{StreamExt, TryStreamExt};
use model::Status;
use parking_lot::Mutex;
use reqwest::Method;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::RunContext;
use crate::checker::executions::{FinalExecution, RequestedExecutions};
use crate::history::{Outcome, Recorder, outcome_of};
use crate::ledger::Ledger;

/// Interval at which a client reads the execution for which it waits, and the longest time that it does.
const POLL_INTERVAL: Duration = Duration::from_millis(400);
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// Delay between two executions of a client.
pub const PAUSE: Duration = Duration::from_millis(100);
/// Number of executions that are read at a time after the run.
const CONCURRENT_READS: usize = 8;

/// The requests of a workload, and the ledger of the actions that they run.
pub struct ExecutionClients {
    pub ledger: Ledger,
    pub requests: Recorder<String, String>,
    /// Completed executions that were read after the run.
    completed: Mutex<BTreeMap<String, FinalExecution>>,
}

impl ExecutionClients {
    pub fn new(shared: &Path, name: &str) -> Result<Self> {
        Ok(Self { ledger: Ledger::create(shared, name)?, requests: Recorder::default(), completed: Mutex::default() })
    }

    /// Runs an action again and again.
    pub async fn repeat(&self, context: &RunContext, client: usize, action: &str, stop: &CancellationToken) {
        while !stop.is_cancelled() {
            self.run_action(context, client, action, stop).await;
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Runs an action, and returns the id and status of the execution; `None` if it hasn't completed when the run ends.
    pub async fn run_action(
        &self,
        context: &RunContext,
        client: usize,
        action: &str,
        stop: &CancellationToken,
    ) -> Option<(String, Status)> {
        let body = json!({"action": action, "parameters": {}});
        let answer = post_execution(context, &[], &body);
        let id = self.requests.record(context.clock, client, action.to_owned(), answer).await.ok()?.clone();
        let status = until_completed(context, &id, stop).await?;
        Some((id, status))
    }

    /// Returns the requests with the executions to which they have led. Completed ones are read only once, even if
    /// reading others fails.
    pub async fn record(&self, context: &RunContext) -> Result<RequestedExecutions> {
        let requests = self.requests.operations();
        let mut executions = self.completed.lock().clone();
        let ids = requests.iter().filter_map(|request| request.outcome.ok());
        let open: BTreeSet<String> = ids.filter(|id| !executions.contains_key(*id)).cloned().collect();
        let mut reads = futures::stream::iter(open).map(|id| read(context, id)).buffer_unordered(CONCURRENT_READS);
        while let Some(found) = reads.try_next().await? {
            let Some((id, execution)) = found else { continue };
            if execution.is_completed() {
                self.completed.lock().insert(id.clone(), execution.clone());
            }
            executions.insert(id, execution);
        }
        Ok(RequestedExecutions { requests, executions, entries: self.ledger.entries()? })
    }
}

/// Reads an execution, if it exists.
async fn read(context: &RunContext, id: String) -> Result<Option<(String, FinalExecution)>> {
    let reply = context.api.get_raw(&format!("/v1/executions/{id}")).await?;
    ensure!(matches!(reply.status, 200 | 404), "execution {id}: {} {}", reply.status, reply.text);
    Ok((reply.status == 200).then(|| (id, FinalExecution::from_api(&reply.json))))
}

/// Requests an execution, and returns its id.
pub async fn post_execution(context: &RunContext, headers: &[(&str, &str)], body: &Value) -> Outcome<String> {
    let call = context.api.call_with_headers(Method::POST, "/v1/executions", headers, Some(body));
    let accepted = outcome_of(call).await.accepted();
    accepted.and_then(|execution| execution["id"].as_str().map(str::to_owned))
}

/// Waits until an execution has completed, and returns its status; `None` if the run ends or it takes too long.
pub async fn until_completed(context: &RunContext, id: &str, stop: &CancellationToken) -> Option<Status> {
    let end = Instant::now() + WAIT_TIMEOUT;
    let path = format!("/v1/executions/{id}?include_attributes=status");
    while Instant::now() < end && !stop.is_cancelled() {
        let read = outcome_of(context.api.get_raw(&path)).await.accepted();
        let status = read.ok().and_then(|execution| Status::parse(execution["status"].as_str()?));
        if let Some(status) = status.filter(|status| status.is_completed()) {
            return Some(status);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    None
}
