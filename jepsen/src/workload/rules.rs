//! Clients that create rules on webhooks, and send events to them at once. An event without a response is repeated with
//! the same idempotency key.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use e2e::Reply;
use futures::future::join_all;
use parking_lot::Mutex;
use reqwest::Method;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::requests::{WAIT_TIMEOUT, until_completed};
use super::{PACK, Pace, RunContext, Workload};
use crate::checker::Record;
use crate::checker::rules::{RulesRecord, TriggeredExecution};
use crate::history::{Outcome, Recorder, outcome_of};
use crate::ledger::Ledger;

const CLIENTS: usize = 2;
/// Number of events for each rule.
const EVENTS: usize = 10;
/// Delay between two requests of a client.
const PAUSE: Duration = Duration::from_millis(800);
/// Number of times that an event is sent until it is accepted.
const MAX_ATTEMPTS: usize = 5;

pub struct Rules {
    ledger: Ledger,
    events: Recorder<String, u16>,
    /// Names of the rules that may exist.
    created: Mutex<Vec<String>>,
}

impl Rules {
    pub fn new(shared: &Path) -> Result<Self> {
        Ok(Self { ledger: Ledger::create(shared, "rules")?, events: Recorder::default(), created: Mutex::default() })
    }

    async fn client(&self, context: &RunContext, client: usize, stop: &CancellationToken) {
        for number in 0usize.. {
            let rule = format!("event-{}-{client}-{number}", context.tag);
            let events = if self.create_rule(context, &rule).await { EVENTS } else { 0 };
            for event in 0..events {
                if stop.is_cancelled() {
                    return;
                }
                let key = format!("{rule}-{event}");
                let is_accepted = self.send(context, client, &rule, &key).await;
                tokio::time::sleep(PAUSE).await;
                if is_accepted && context.pace == Pace::Adaptive {
                    until_handled(context, &rule, &key, stop).await;
                }
            }
            if stop.is_cancelled() {
                return;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Returns `true` if the rule certainly exists.
    async fn create_rule(&self, context: &RunContext, name: &str) -> bool {
        let rule = json!({
            "name": name, "pack": "default", "enabled": true,
            "trigger": {"type": "core.st2.webhook", "parameters": {"url": format!("lab/{name}")}},
            "criteria": {},
            "action": {"ref": format!("{PACK}.event"), "parameters": {"key": "{{ trigger.body.key }}"}},
        });
        self.created.lock().push(name.to_owned());
        outcome_of(context.api.call(Method::POST, "/v1/rules", Some(&rule))).await.accepted().ok().is_some()
    }

    /// Returns `true` if the event was certainly accepted.
    async fn send(&self, context: &RunContext, client: usize, rule: &str, key: &str) -> bool {
        let (path, body) = (format!("/v1/webhooks/lab/{rule}"), json!({"key": key}));
        for _ in 0..MAX_ATTEMPTS {
            let answer = async {
                let headers = [("Idempotency-Key", key)];
                let reply = outcome_of(context.api.call_with_headers(Method::POST, &path, &headers, Some(&body))).await;
                reply.and_then(|reply: Reply| matches!(reply.status, 202 | 404 | 409).then_some(reply.status))
            };
            let status = self.events.record(context.clock, client, key.to_owned(), answer).await;
            if matches!(status, Outcome::Ok(202 | 404)) {
                return status == Outcome::Ok(202);
            }
            tokio::time::sleep(PAUSE).await;
        }
        false
    }
}

/// Waits until the execution for a rule's latest event has completed, unless the run ends or it takes too long.
async fn until_handled(context: &RunContext, rule: &str, key: &str, stop: &CancellationToken) {
    let path = format!("/v1/executions?rule={rule}&limit=1&include_attributes=id,parameters");
    let end = Instant::now() + WAIT_TIMEOUT;
    while Instant::now() < end && !stop.is_cancelled() {
        let newest = context.api.get(&path).await.unwrap_or_default();
        if let Some(id) = newest[0]["id"].as_str().filter(|_| newest[0]["parameters"]["key"] == key) {
            until_completed(context, id, stop).await;
            return;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

#[async_trait]
impl Workload for Rules {
    fn pack_files(&self) -> Vec<(String, String)> {
        let action = json!({
            "name": "event", "runner_type": "local-shell-cmd",
            "parameters": {
                "key": {"type": "string", "required": true},
                "cmd": {"immutable": true, "default": self.ledger.command("start", "{{ key }}")},
            },
        });
        vec![("actions/event.yaml".to_owned(), action.to_string())]
    }

    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        join_all((0..CLIENTS).map(|client| self.client(context, client, stop))).await;
    }

    async fn record(&self, context: &RunContext) -> Result<Record> {
        let path = format!("/v1/executions?action={PACK}.event&limit=-1&include_attributes=id,status,parameters");
        let found = context.api.get(&path).await?;
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let execution = |execution: &Value| TriggeredExecution {
            event: text(&execution["parameters"]["key"]),
            id: text(&execution["id"]),
            status: text(&execution["status"]),
        };
        let executions = found.as_array().context("no list of executions")?.iter().map(execution).collect();
        let (events, entries) = (self.events.operations(), self.ledger.entries()?);
        Ok(Record::Rules(RulesRecord { events, executions, entries }))
    }

    async fn clean_up(&self, context: &RunContext) -> Result<()> {
        let created = self.created.lock().clone();
        for rule in created {
            let reply = context.api.call(Method::DELETE, &format!("/v1/rules/default.{rule}"), None).await?;
            // A rule whose creation had no response may not exist.
            ensure!(reply.status < 300 || reply.status == 404, "{rule}: {} {}", reply.status, reply.text);
        }
        Ok(())
    }
}
