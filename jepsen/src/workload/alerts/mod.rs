//! Jobs that fail and recover, and a route that reports them to an unsteady receiver.
//!
//! Each job is a key of a rule. It runs a few times, one run after the other, and then keeps its state. So a message that
//! a fault has lost is still missing at the end.

mod receiver;

use std::net::IpAddr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use e2e::Reply;
use futures::future::join_all;
use model::{Status, Timestamp};
use rand::RngExt;
use reqwest::Method;
use serde::Deserialize;
use serde_json::json;
use tokio::net::UdpSocket;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use self::receiver::Receiver;
use super::requests::WAIT_TIMEOUT;
use super::{PACK, RunContext, Workload};
use crate::checker::Record;
use crate::checker::incidents::{IncidentsRecord, JobRun, RunName};
use crate::history::{Recorder, outcome_of};

const CLIENTS: usize = 2;
/// Delay between two requests of a client.
const PAUSE: Duration = Duration::from_millis(500);
/// Greatest number of a job's runs. It is too small for five incidents, after which a recovery takes an hour.
const MAX_RUNS: usize = 5;
const ACTION: &str = "job";
const ROUTE: &str = "oncall";
/// Key of the datastore with the receiver's URL.
const URL_KEY: &str = "lab_receiver";
const ATTRIBUTES: &str = "id,status,parameters,start_timestamp,end_timestamp";

#[derive(Default)]
pub struct Alerts {
    events: Recorder<RunName, u16>,
    receiver: OnceLock<(Arc<Receiver>, AbortOnDropHandle<()>)>,
}

#[derive(Deserialize)]
struct ListedRun {
    id: String,
    status: Status,
    parameters: RunName,
    start_timestamp: Timestamp,
    end_timestamp: Option<Timestamp>,
}

/// Returns the name of a client's rule, which is also that of its webhook.
fn rule_name(context: &RunContext, client: usize) -> String {
    format!("jobs-{}-{client}", context.tag)
}

impl Alerts {
    fn receiver(&self) -> Result<&Receiver> {
        Ok(&self.receiver.get().context("the receiver hasn't started")?.0)
    }

    /// Every job fails at first, and every other one recovers in the end. The first jobs are as short as that allows.
    async fn client(&self, context: &RunContext, client: usize, stop: &CancellationToken) {
        let mut rng = context.rng(client);
        for count in 0usize.. {
            let recovers = (count + client).is_multiple_of(2);
            let shortest = 1 + usize::from(recovers);
            let runs = if count == 0 { shortest } else { rng.random_range(shortest..=MAX_RUNS) };
            for number in 0..runs {
                if stop.is_cancelled() {
                    return;
                }
                let succeeds = if number + 1 == runs { recovers } else { number > 0 && rng.random_bool(0.6) };
                let run = RunName { job: format!("{}-{client}-{count}", context.tag), number };
                // A later run could overtake one that is still open.
                if !self.complete(context, client, &run, succeeds, stop).await {
                    break;
                }
            }
        }
    }

    /// Sends the event of a run until it is accepted. Returns `true` once the run has completed.
    async fn complete(
        &self,
        context: &RunContext,
        client: usize,
        run: &RunName,
        succeeds: bool,
        stop: &CancellationToken,
    ) -> bool {
        let rule = rule_name(context, client);
        let webhook = format!("/v1/webhooks/{rule}");
        let key = run.to_string();
        let event = json!({"job": run.job, "number": run.number, "code": u8::from(!succeeds)});
        let latest = format!("/v1/executions?rule={rule}&limit=20&include_attributes={ATTRIBUTES}");
        let end = Instant::now() + WAIT_TIMEOUT;
        let mut is_accepted = false;
        while Instant::now() < end && !stop.is_cancelled() {
            if is_accepted {
                let found = outcome_of(context.api.get_raw(&latest)).await.accepted();
                let found = found.and_then(|list| serde_json::from_value::<Vec<ListedRun>>(list).ok());
                if found.ok().into_iter().flatten().any(|one| one.parameters == *run && one.status.is_completed()) {
                    return true;
                }
            } else {
                let answer = async {
                    let headers = [("Idempotency-Key", key.as_str())];
                    let call = context.api.call_with_headers(Method::POST, &webhook, &headers, Some(&event));
                    outcome_of(call)
                        .await
                        .and_then(|reply: Reply| matches!(reply.status, 202 | 409).then_some(reply.status))
                };
                is_accepted = self.events.record(context.clock, client, run.clone(), answer).await.ok() == Some(&202);
            }
            sleep(PAUSE).await;
        }
        false
    }
}

/// Returns the address at which the nodes reach this process. Connecting a UDP socket sends nothing.
async fn own_address(context: &RunContext) -> Result<IpAddr> {
    let node = context.nodes.first().context("there is no node")?;
    let socket = UdpSocket::bind("0.0.0.0:0").await?;
    socket.connect(node.base.trim_start_matches("http://")).await?;
    Ok(socket.local_addr()?.ip())
}

#[async_trait]
impl Workload for Alerts {
    fn pack_files(&self) -> Vec<(String, String)> {
        let integer = json!({"type": "integer", "required": true});
        let action = json!({
            "name": ACTION, "runner_type": "local-shell-cmd",
            "parameters": {
                "job": {"type": "string", "required": true}, "number": integer, "code": integer,
                "cmd": {"immutable": true, "default": "exit {{ code }}"},
            },
        });
        let route = json!({
            "name": ROUTE, "events": ["failed", "recovered"], "actions": [format!("{PACK}.{ACTION}")],
            "webhook": {"url": format!("{{{{ st2kv.system.{URL_KEY} }}}}")},
        });
        vec![
            (format!("actions/{ACTION}.yaml"), action.to_string()),
            (format!("routes/{ROUTE}.yaml"), route.to_string()),
        ]
    }

    async fn prepare(&self, context: &RunContext) -> Result<()> {
        let receiver =
            Arc::new(Receiver::bind(own_address(context).await?, context.clock, context.rng(CLIENTS)).await?);
        let url = json!({"name": URL_KEY, "value": receiver.url()?});
        let reply = context.api.call(Method::PUT, &format!("/v1/keys/{URL_KEY}"), Some(&url)).await?;
        ensure!(reply.status == 200, "can't store the receiver's URL: {}", reply.text);
        self.receiver.get_or_init(|| {
            (receiver.clone(), AbortOnDropHandle::new(tokio::spawn(async move { receiver.serve().await })))
        });
        for client in 0..CLIENTS {
            let name = rule_name(context, client);
            let parameters = json!({
                "job": "{{ trigger.body.job }}", "number": "{{ trigger.body.number }}", "code": "{{ trigger.body.code }}",
            });
            let rule = json!({
                "name": name, "pack": "default", "enabled": true, "key": "{{ trigger.body.job }}",
                "trigger": {"type": "core.st2.webhook", "parameters": {"url": name}},
                "action": {"ref": format!("{PACK}.{ACTION}"), "parameters": parameters},
            });
            context.api.post("/v1/rules", &rule).await?;
        }
        Ok(())
    }

    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        join_all((0..CLIENTS).map(|client| self.client(context, client, stop))).await;
        self.receiver().iter().for_each(|receiver| receiver.steady.cancel());
    }

    async fn record(&self, context: &RunContext) -> Result<Record> {
        let mut runs = Vec::new();
        for client in 0..CLIENTS {
            let rule = rule_name(context, client);
            let found = context
                .api
                .get(&format!("/v1/executions?rule={rule}&limit=-1&include_attributes={ATTRIBUTES}"))
                .await?;
            runs.extend(serde_json::from_value::<Vec<ListedRun>>(found)?.into_iter().map(|run| JobRun {
                name: run.parameters,
                id: run.id,
                status: run.status,
                started: run.start_timestamp.as_micros(),
                ended: run.end_timestamp.map(Timestamp::as_micros),
            }));
        }
        // The outbox is read first: a message that has left it has reached the receiver.
        let route = context.api.get(&format!("/v1/routes/{PACK}.{ROUTE}")).await?;
        let outbox = serde_json::from_value(route).context("the route has no numbers of messages")?;
        let deliveries = self.receiver()?.deliveries();
        Ok(Record::Alerts(IncidentsRecord { events: self.events.operations(), runs, outbox, deliveries }))
    }

    /// The longest pause between two attempts to deliver a message.
    fn grace_period(&self) -> Duration {
        Duration::from_secs(60)
    }

    async fn clean_up(&self, context: &RunContext) -> Result<()> {
        for client in 0..CLIENTS {
            let path = format!("/v1/rules/default.{}", rule_name(context, client));
            context.api.call(Method::DELETE, &path, None).await?;
        }
        Ok(())
    }
}
