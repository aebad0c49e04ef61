//! Clients that request executions. A request without an answer is repeated with the same idempotency key.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use futures::future::join_all;
use model::Timestamp;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::requests::{ExecutionClients, post_execution, until_completed};
use super::{Pace, RunContext, Workload};
use crate::checker::Record;
use crate::checker::executions::ExecutionsRecord;
use crate::history::{Micros, Outcome, Recorder, outcome_of};

const CLIENTS: usize = 4;
/// Delay between two requests of a client.
const PAUSE: Duration = Duration::from_millis(600);
/// Number of times that a request is sent until there is an answer.
const MAX_ATTEMPTS: usize = 5;
/// One in this many requests runs a command. Only those show progress, so a long gap by chance would be a standstill.
const COMMAND_EVERY: usize = 4;
/// One in this many requests is followed by reading a list that is never empty.
const LIST_EVERY: usize = 8;
/// Time in which an execution should complete. Only those of timers begin after the run.
const MAX_RUN_TIME: Micros = 5_000_000;
const COMPLETED: &str = "succeeded,failed,timeout,abandoned,canceled";

pub struct Executions {
    clients: ExecutionClients,
    lists: Recorder<(), usize>,
}

impl Executions {
    pub fn new(shared: &Path) -> Result<Self> {
        Ok(Self { clients: ExecutionClients::new(shared, "executions")?, lists: Recorder::default() })
    }

    async fn client(&self, context: &RunContext, client: usize, stop: &CancellationToken) {
        for number in 0usize.. {
            if stop.is_cancelled() {
                return;
            }
            let key = format!("{}-{client}-{number}", context.tag);
            let body = if (number + client).is_multiple_of(COMMAND_EVERY) {
                json!({"action": "core.local", "parameters": {"cmd": self.clients.ledger.command("start", &key)}})
            } else {
                json!({"action": "core.noop", "parameters": {}})
            };
            let accepted = self.request(context, client, &key, &body).await;
            if number.is_multiple_of(LIST_EVERY) {
                let count = async {
                    let list = outcome_of(context.api.get_raw("/v1/actions?limit=1")).await.accepted();
                    list.and_then(|found| found.as_array().map(Vec::len))
                };
                self.lists.record(context.clock, client, (), count).await;
            }
            tokio::time::sleep(PAUSE).await;
            if let (Pace::Adaptive, Some(id)) = (context.pace, accepted) {
                until_completed(context, &id, stop).await;
            }
        }
    }

    /// Returns the id of the execution, if a node has accepted it.
    async fn request(&self, context: &RunContext, client: usize, key: &str, body: &Value) -> Option<String> {
        for _ in 0..MAX_ATTEMPTS {
            let headers = [("Idempotency-Key", key)];
            let answer = post_execution(context, &headers, body);
            if let Outcome::Ok(id) = self.clients.requests.record(context.clock, client, key.to_owned(), answer).await {
                return Some(id);
            }
            tokio::time::sleep(PAUSE).await;
        }
        None
    }
}

#[async_trait]
impl Workload for Executions {
    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        join_all((0..CLIENTS).map(|client| self.client(context, client, stop))).await;
    }

    async fn record(&self, context: &RunContext) -> Result<Record> {
        let requested = self.clients.record(context).await?;
        let (lists, open) = (self.lists.operations(), open_executions(context).await?);
        Ok(Record::Executions(ExecutionsRecord { requested, lists, open }))
    }
}

/// Returns the ids and statuses of all executions that should have completed.
async fn open_executions(context: &RunContext) -> Result<Vec<(String, String)>> {
    let attributes = "id,status,start_timestamp";
    let path = format!("/v1/executions?not.status={COMPLETED}&limit=-1&include_attributes={attributes}");
    let (found, now) = (context.api.get(&path).await?, context.clock.now());
    let open = found.as_array().context("no list of executions")?.iter();
    // A time far in the future is that of a node whose clock was ahead, so it is long ago.
    let is_new = |execution: &&Value| {
        let started = Timestamp::parse_lenient(execution["start_timestamp"].as_str().unwrap_or_default());
        started.is_some_and(|started| (started.as_micros() - now).abs() <= MAX_RUN_TIME)
    };
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let due = open.filter(|execution| !is_new(execution));
    Ok(due.map(|execution| (text(&execution["id"]), text(&execution["status"]))).collect())
}
