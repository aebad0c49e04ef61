//! Alerts for one rule of each kind of flow control. Clients send alerts of the same key at the same time, so that several
//! nodes compete for its state. An alert without a response is repeated with the same idempotency key.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use futures::future::join_all;
use parking_lot::Mutex;
use rand::RngExt;
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::{PACK, RunContext, Workload};
use crate::checker::Record;
use crate::checker::storms::{Alert, Control, Firing, StormsRecord, THRESHOLD};
use crate::history::{Outcome, Recorder, outcome_of};
use crate::ledger::{EXECUTION_ID, Ledger};

/// Each client sends one alert of each burst. Their number is no multiple of the threshold, so counts outlast a burst.
const CLIENTS: u32 = 3;
const BURSTS_PER_KEY: u32 = 2;
/// Delay between two bursts. [`SHORT_WINDOW`] lies within it, so alerts arrive before, at and after the end of a window.
const BURST_DELAY: Range<Duration> = Duration::from_millis(100)..Duration::from_secs(5);
const SHORT_WINDOW: &str = "2s";
/// Longer than any fault, so that all alerts of a key fall into one window.
const LONG_WINDOW: &str = "1d";
/// Number of times that an alert is sent until it is accepted.
const MAX_ATTEMPTS: usize = 5;
const RETRY_DELAY: Duration = Duration::from_millis(800);
/// Time for queues to drain, and for windows to end that a node opened while its clock was ahead.
const GRACE_PERIOD: Duration = Duration::from_secs(120);

pub struct Storms {
    ledger: Ledger,
    sent: Recorder<Alert, u16>,
    /// Ref of the trigger that the rules share.
    trigger: Mutex<String>,
}

impl Storms {
    pub fn new(shared: &Path) -> Result<Self> {
        Ok(Self { ledger: Ledger::create(shared, "storms")?, sent: Recorder::default(), trigger: Mutex::default() })
    }

    fn instances_path(&self) -> String {
        format!("/v1/triggerinstances?trigger={}", self.trigger.lock())
    }

    async fn send(&self, context: &RunContext, client: usize, alert: Alert) {
        let (path, body) = (format!("/v1/webhooks/{}", webhook_url(context)), json!({"alerts": [alert]}));
        let key = format!("storm-{}-{}-{}", context.tag, alert.key, alert.number);
        let headers = [("Idempotency-Key", key.as_str())];
        for _ in 0..MAX_ATTEMPTS {
            let answer = async {
                let reply = outcome_of(context.api.call_with_headers(Method::POST, &path, &headers, Some(&body))).await;
                // 409 means that another node may still be working on the first request.
                reply.and_then(|reply| matches!(reply.status, 202 | 409).then_some(reply.status))
            };
            if self.sent.record(context.clock, client, alert, answer).await == Outcome::Ok(202) {
                return;
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
}

#[async_trait]
impl Workload for Storms {
    fn pack_files(&self) -> Vec<(String, String)> {
        let parameters = json!({"key": {"type": "integer"}, "alerts": {"type": "array"}});
        let throttled = json!({"name": "throttled", "runner_type": "noop", "parameters": parameters});
        let mut exclusive = json!({"name": "exclusive", "runner_type": "local-shell-cmd", "parameters": parameters});
        let [start, end] = ["start", "end"].map(|event| self.ledger.command(event, EXECUTION_ID));
        exclusive["parameters"]["cmd"] = json!({"immutable": true, "default": format!("{start}; sleep 0.4; {end}")});
        vec![
            ("actions/throttled.yaml".to_owned(), throttled.to_string()),
            ("actions/exclusive.yaml".to_owned(), exclusive.to_string()),
        ]
    }

    async fn prepare(&self, context: &RunContext) -> Result<()> {
        for control in Control::ALL {
            let created = context.api.post("/v1/rules", &rule(context, control)).await?;
            *self.trigger.lock() = String::deserialize(&created["trigger"]["ref"])?;
        }
        // A node knows of a change once it has answered it. Without this, one could miss a rule for the first alerts.
        let (path, mut changed) = (rule_path(context, Control::Skip), rule(context, Control::Skip));
        for node in &context.nodes {
            changed["description"] = format!("Changed at {}", node.base).into();
            let reply = node.call(Method::PUT, &path, Some(&changed)).await?;
            ensure!(reply.status < 300, "{path}: {} {}", reply.status, reply.text);
        }
        Ok(())
    }

    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        let undecided = format!("{}&status=pending,processing&limit=1", self.instances_path());
        let mut rng = context.rng(0);
        for burst in 0..u32::MAX {
            let alert =
                |client| Alert { key: burst / BURSTS_PER_KEY, number: burst % BURSTS_PER_KEY * CLIENTS + client };
            join_all((0..CLIENTS).map(|client| self.send(context, client as usize, alert(client)))).await;
            let pause = async {
                tokio::time::sleep(rng.random_range(BURST_DELAY)).await;
                // A slow cluster gets fewer alerts instead of a backlog.
                while outcome_of(context.api.get_raw(&undecided)).await.accepted() != Outcome::Ok(json!([])) {
                    tokio::time::sleep(RETRY_DELAY).await;
                }
            };
            if stop.run_until_cancelled(pause).await.is_none() {
                return;
            }
        }
    }

    async fn record(&self, context: &RunContext) -> Result<Record> {
        let stored = read_alerts(context, &self.instances_path()).await?;
        let (mut suppressed, mut firings) = (Vec::new(), Vec::new());
        for control in Control::ALL {
            let name = rule_name(context, control);
            for enforcement in list(context, &format!("/v1/ruleenforcements?rule_ref=default.{name}")).await? {
                ensure!(enforcement["status"] != "failed", "a rule failed: {enforcement}");
                if enforcement["status"] == "suppressed" {
                    let alert = enforcement["trigger_instance_id"].as_str().and_then(|id| stored.get(id));
                    suppressed.push((control, *alert.with_context(|| format!("no event for {enforcement}"))?));
                }
            }
            let path = format!("/v1/executions?rule={name}&include_attributes=id,status,parameters");
            for execution in list(context, &path).await? {
                firings.push(parse_firing(control, &execution).with_context(|| format!("unexpected: {execution}"))?);
            }
        }
        let (sent, entries) = (self.sent.operations(), self.ledger.entries()?);
        Ok(Record::Storms(StormsRecord { sent, stored: stored.into_values().collect(), suppressed, firings, entries }))
    }

    fn grace_period(&self) -> Duration {
        GRACE_PERIOD
    }

    async fn clean_up(&self, context: &RunContext) -> Result<()> {
        for control in Control::ALL {
            let path = rule_path(context, control);
            let reply = context.api.call(Method::DELETE, &path, None).await?;
            ensure!(reply.status < 300, "{path}: {} {}", reply.status, reply.text);
        }
        Ok(())
    }
}

fn webhook_url(context: &RunContext) -> String {
    format!("lab/storm-{}", context.tag)
}

fn rule_name(context: &RunContext, control: Control) -> String {
    format!("storm-{}-{control:?}", context.tag)
}

fn rule_path(context: &RunContext, control: Control) -> String {
    format!("/v1/rules/default.{}", rule_name(context, control))
}

fn rule(context: &RunContext, control: Control) -> Value {
    let throttle = |value: Value| ("throttle", value, "throttled");
    let while_running = |value: &str| ("while_running", Value::from(value), "exclusive");
    let (setting, value, action) = match control {
        Control::OnceWithin => throttle(json!({"once_within": LONG_WINDOW})),
        Control::OnceAfter => throttle(json!({"once_after": SHORT_WINDOW})),
        Control::Threshold => throttle(json!({"threshold": THRESHOLD, "within": LONG_WINDOW})),
        Control::MissingFor => throttle(json!({"missing_for": SHORT_WINDOW})),
        Control::Skip => while_running("skip"),
        Control::Queue => while_running("queue"),
        Control::Replace => while_running("replace"),
    };
    let alerts =
        if matches!(control, Control::OnceAfter | Control::Threshold) { "{{ events }}" } else { "{{ [item] }}" };
    json!({
        "name": rule_name(context, control), "pack": "default", "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": webhook_url(context)}},
        "for_each": "trigger.body.alerts",
        "key": "{{ item.key }}",
        setting: value,
        "action": {"ref": format!("{PACK}.{action}"), "parameters": {"key": "{{ rule_key }}", "alerts": alerts}},
    })
}

/// Reads a whole list. `path` has a query.
async fn list(context: &RunContext, path: &str) -> Result<Vec<Value>> {
    Ok(serde_json::from_value(context.api.get(&format!("{path}&limit=-1")).await?)?)
}

/// Returns the stored alerts, by the id of their trigger instance.
async fn read_alerts(context: &RunContext, path: &str) -> Result<BTreeMap<String, Alert>> {
    let parse = |instance: &Value| {
        Ok((String::deserialize(&instance["id"])?, Alert::deserialize(&instance["payload"]["body"]["alerts"][0])?))
    };
    list(context, path).await?.iter().map(parse).collect()
}

fn parse_firing(control: Control, execution: &Value) -> Result<Firing> {
    Ok(Firing {
        control,
        key: Deserialize::deserialize(&execution["parameters"]["key"])?,
        alerts: Deserialize::deserialize(&execution["parameters"]["alerts"])?,
        id: Deserialize::deserialize(&execution["id"])?,
        status: Deserialize::deserialize(&execution["status"])?,
    })
}
