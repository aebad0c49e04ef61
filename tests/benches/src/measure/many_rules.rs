//! CPU time of an event beside many rules that don't match, and of registering many rules of one webhook.

use std::time::Duration;

use anyhow::{Result, ensure};
use http::Method;
use serde_json::{Value, json};

use super::Bench;
use super::storms::describe;
use crate::client::Client;
use crate::load::{succeeded, wait_for};
use crate::server::Server;

const RULES: usize = 1000;
const REGISTERED: usize = 400;
const ALERTS: usize = 20;
const EVENTS: u64 = if cfg!(debug_assertions) { 20 } else { 500 };
const MAX_EVENT_RATIO: f64 = 2.0;
const MAX_REGISTRATION_RATIO: f64 = 1.5;
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub async fn run(bench: &Bench) -> Result<()> {
    let (server, client) = bench.start().await?;
    let mut node = Node { bench, server, client, sent: 0 };
    let rules = |url: fn(usize) -> String| (0..REGISTERED).map(|nth| rule(nth, &url(nth), None)).collect();
    let separate = node.register("separate", rules(|nth| format!("separate{nth}"))).await?;
    let shared = node.register("shared", rules(|_| "shared".to_owned())).await?;
    report("400 rules of one webhook", shared, separate, MAX_REGISTRATION_RATIO);
    for (name, list) in [("while_running", None), ("for_each", Some("trigger.body.alerts"))] {
        let mut millis = Vec::new();
        for count in [1, RULES] {
            let pack = format!("{name}_{count}");
            node.register(&pack, (0..count).map(|nth| rule(nth, &pack, list)).collect()).await?;
            // The first event compiles the rules.
            node.send(&pack, 1).await?;
            millis.push(node.send(&pack, EVENTS).await?);
        }
        report(&format!("an event beside 1,000 rules with {name}"), millis[1], millis[0], MAX_EVENT_RATIO);
    }
    Ok(())
}

pub(super) fn report(name: &str, millis: f64, baseline: f64, max_ratio: f64) {
    let ratio = millis / baseline;
    let verdict = describe(ratio <= max_ratio);
    println!("{name}: {millis:.2} ms, baseline {baseline:.2} ms; ratio {ratio:.2} (at most {max_ratio}: {verdict})");
}

struct Node<'a> {
    bench: &'a Bench,
    server: Server,
    client: Client,
    sent: usize,
}

impl Node<'_> {
    /// Registers a pack of rules. Returns the milliseconds of CPU time.
    async fn register(&mut self, pack: &str, rules: Vec<Value>) -> Result<f64> {
        let files = rules.iter().enumerate().map(|(nth, rule)| (format!("rules/rule{nth}.yaml"), rule.to_string()));
        crate::packs::write(&self.bench.packs(), pack, &Vec::from_iter(files))?;
        let before = self.server.cpu_time();
        let counts = self.client.post("/api/v1/packs/register", &json!({"packs": [pack], "types": ["rules"]})).await?;
        ensure!(counts["rules"] == rules.len(), "not all rules were registered: {counts}");
        Ok(self.server.cpu_millis_each(before, 1))
    }

    /// Sends events that fire the first rule once. Returns the milliseconds of CPU time for each.
    async fn send(&mut self, url: &str, events: u64) -> Result<f64> {
        let expected = succeeded(&mut self.client, "core.noop").await? + events;
        let before = self.server.cpu_time();
        for _ in 0..events {
            self.sent += 1;
            let alert = |nth: usize| {
                let name = if nth == 0 { "Alert0" } else { "Unhandled" };
                let labels = json!({"alertname": name, "instance": format!("web{}", self.sent)});
                json!({"status": "firing", "labels": labels, "annotations": {"summary": "The disk is almost full."}})
            };
            let body = json!({"receiver": "ops", "alerts": (0..ALERTS).map(alert).collect::<Value>()});
            self.client.call(Method::POST, &format!("/api/v1/webhooks/{url}"), body.to_string()).await?;
        }
        wait_for(&mut self.client, "core.noop", expected, POLL_INTERVAL).await?;
        Ok(self.server.cpu_millis_each(before, events))
    }
}

fn rule(nth: usize, url: &str, list: Option<&str>) -> Value {
    let alert = if list.is_some() { "item" } else { "trigger.body.alerts[0]" };
    let mut rule = json!({
        "name": format!("rule{nth}"),
        "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": url}},
        "criteria": {
            format!("{alert}.status"): {"type": "equals", "pattern": "firing"},
            format!("{alert}.labels.alertname"): {"type": "equals", "pattern": format!("Alert{nth}")},
        },
        "key": format!("{{{{ {alert}.labels.instance }}}}"),
        "while_running": "skip",
        "action": {"ref": "core.noop"},
    });
    if let Some(list) = list {
        rule["for_each"] = list.into();
    }
    rule
}
