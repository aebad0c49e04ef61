//! Clients that request more executions than the nodes have slots for, so that faults strike while a backlog waits.

use std::path::Path;

use anyhow::Result;
use async_trait::async_trait;
use futures::future::join_all;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::requests::{ExecutionClients, PAUSE, post_execution, until_completed};
use super::{RunContext, Workload};
use crate::checker::Record;

const CLIENTS: usize = 4;
/// Number of executions that each client keeps open.
const OPEN_EXECUTIONS: usize = 25;

pub struct Floods(ExecutionClients);

impl Floods {
    pub fn new(shared: &Path) -> Result<Self> {
        ExecutionClients::new(shared, "floods").map(Self)
    }

    async fn client(&self, context: &RunContext, client: usize, stop: &CancellationToken) {
        let mut waiting = Vec::new();
        for number in (0usize..).take_while(|_| !stop.is_cancelled()) {
            let key = format!("{}-flood-{client}-{number}", context.tag);
            let command = format!("{}; sleep 0.5", self.0.ledger.command("start", &key));
            // Another user, so that the other workloads get their turns.
            let body = json!({"action": "core.local", "user": "flooder", "parameters": {"cmd": command}});
            let headers = [("Idempotency-Key", key.as_str())];
            let answer = post_execution(context, &headers, &body);
            match self.0.requests.record(context.clock, client, key.clone(), answer).await.ok() {
                Some(id) => waiting.push(id.clone()),
                None => tokio::time::sleep(PAUSE).await,
            }
            if waiting.len() == OPEN_EXECUTIONS {
                until_completed(context, &waiting.remove(0), stop).await;
            }
        }
    }
}

#[async_trait]
impl Workload for Floods {
    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        join_all((0..CLIENTS).map(|client| self.client(context, client, stop))).await;
    }

    async fn record(&self, context: &RunContext) -> Result<Record> {
        self.0.record(context).await.map(Record::Floods)
    }
}
