//! Workflows that wait, get a signal and clean up, while new versions of their pack are deployed.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use async_trait::async_trait;
use futures::future::join_all;
use parking_lot::Mutex;
use reqwest::Method;
use serde_json::json;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::packs::Packs;
use super::requests::{ExecutionClients, PAUSE, WAIT_TIMEOUT, post_execution, until_completed};
use super::workflows::tasks_of;
use super::{RunContext, Workload};
use crate::checker::Record;
use crate::checker::rollouts::{RolloutsRecord, Scenario};
use crate::checker::workflows::TaskExecution;
use crate::history::{Outcome, outcome_of};
use crate::ledger::{EXECUTION_ID, Ledger};

const PACK: &str = "rollouts";
const CLIENTS: usize = 2;

const ACTION: &str = "{name: change, runner_type: orquesta, entry_point: workflows/change.yaml,
  parameters: {fails: {type: boolean, required: true}}}";

/// Tasks that need a runner have retries, because a fault may end any attempt. Waits have none: no fault may end them.
const WORKFLOW: &str = "version: 1.0
input: [fails]
vars: [id: <% ctx().st2.action_execution_id %>]
on_failure: [roll_back]
finally: [unlock]
tasks:
  lock:
    action: rollouts.step
    input: {step: lock, change: <% ctx(id) %>}
    retry: {count: 20}
    next: [{when: <% succeeded() %>, do: [soak, await_signal]}]
  soak: {action: core.wait, input: {duration: 3}, next: [{when: <% succeeded() %>, do: verify}]}
  verify:
    action: rollouts.step
    input: {step: verify, change: <% ctx(id) %>}
    retry: {count: 20}
    next: [{when: <% succeeded() %>, do: send_signal}]
  send_signal: {action: core.signal, input: {name: <% ctx(id) %>}, retry: {count: 20}}
  await_signal: {action: core.wait, input: {signal: <% ctx(id) %>}, next: [{when: <% succeeded() %>, do: apply}]}
  apply:
    action: rollouts.step
    input: {step: apply, change: <% ctx(id) %>}
    retry: {count: 20}
    next: [{when: <% succeeded() and ctx(fails) %>, do: fail}]
  roll_back: {action: rollouts.step, input: {step: roll_back, change: <% ctx(id) %>}, retry: {count: 20}}
  unlock: {action: rollouts.step, input: {step: unlock, change: <% ctx(id) %>}, retry: {count: 20}}
";

pub struct Rollouts {
    clients: ExecutionClients,
    deployments: Packs,
    /// Tasks of the completed workflows that were read after the run.
    tasks: Mutex<BTreeMap<String, Vec<TaskExecution>>>,
}

/// Returns the metadata of an action that records its step under `WORKFLOW@VERSION`.
fn step_action(ledger: &Ledger, version: u64) -> String {
    let step = ledger.command("{{ step }}", &format!("{{{{ change }}}}@{version}"));
    let command = format!("{}; {step}", ledger.command("start", EXECUTION_ID));
    let text = json!({"type": "string", "required": true});
    let parameters = json!({"step": text, "change": text, "cmd": {"immutable": true, "default": command}});
    json!({"name": "step", "runner_type": "local-shell-cmd", "parameters": parameters}).to_string()
}

impl Rollouts {
    pub fn new(shared: &Path) -> Result<Self> {
        let clients = ExecutionClients::new(shared, PACK)?;
        let ledger = clients.ledger.clone();
        let deployments = Packs::with_files(shared, PACK, move |version| {
            vec![
                ("actions/step.yaml", step_action(&ledger, version)),
                ("actions/change.yaml", ACTION.to_owned()),
                ("actions/workflows/change.yaml", WORKFLOW.to_owned()),
            ]
        });
        Ok(Self { clients, deployments, tasks: Mutex::default() })
    }

    async fn client(&self, context: &RunContext, client: usize, stop: &CancellationToken) {
        for scenario in Scenario::ALL.into_iter().cycle().skip(client) {
            if stop.is_cancelled() {
                return;
            }
            let body = json!({"action": format!("{PACK}.change"), "parameters": {"fails": scenario == Scenario::Fail}});
            let (call, answer) = (scenario.name().to_owned(), post_execution(context, &[], &body));
            if let Outcome::Ok(id) = self.clients.requests.record(context.clock, client, call, answer).await {
                if scenario == Scenario::Cancel {
                    self.cancel(context, &id, stop).await;
                }
                until_completed(context, &id, stop).await;
            }
            sleep(PAUSE).await;
        }
    }

    /// Cancels a workflow once it has something to clean up. If the request is lost or late, the workflow succeeds.
    async fn cancel(&self, context: &RunContext, id: &str, stop: &CancellationToken) {
        let has_locked = || self.clients.ledger.entries().iter().flatten().any(|entry| entry.subject.starts_with(id));
        let locked = async {
            while !has_locked() {
                sleep(PAUSE).await;
            }
        };
        if stop.run_until_cancelled(timeout(WAIT_TIMEOUT, locked)).await == Some(Ok(())) {
            outcome_of(context.api.call(Method::DELETE, &format!("/v1/executions/{id}"), None)).await;
        }
    }
}

#[async_trait]
impl Workload for Rollouts {
    async fn prepare(&self, context: &RunContext) -> Result<()> {
        let is_installed = self.deployments.install_next(context, &CancellationToken::new()).await;
        ensure!(is_installed, "the pack {PACK} can't be installed");
        Ok(())
    }

    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        let clients = join_all((0..CLIENTS).map(|client| self.client(context, client, stop)));
        tokio::join!(clients, self.deployments.run(context, stop));
    }

    async fn record(&self, context: &RunContext) -> Result<Record> {
        let requested = self.clients.record(context).await?;
        for (id, workflow) in &requested.executions {
            if workflow.is_completed() && !self.tasks.lock().contains_key(id) {
                let tasks = tasks_of(context, id).await?;
                self.tasks.lock().insert(id.clone(), tasks);
            }
        }
        let deployments = self.deployments.installations(context).await?;
        let tasks = self.tasks.lock().values().flatten().cloned().collect();
        Ok(Record::Rollouts(RolloutsRecord { requested, tasks, deployments }))
    }

    fn grace_period(&self) -> Duration {
        Duration::from_secs(15)
    }
}
