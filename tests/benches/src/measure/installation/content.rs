//! The installation's packs, teams, rules and schedules. Rules and schedules belong to the packs in turn, as packs do to teams.

use std::path::Path;

use anyhow::Result;
use e2e::Api;
use model::Team;
use serde_json::{Value, json};

use super::targets::{HOST, Targets};
use super::{PACKS, TEAMS};
use crate::load::concurrently;

/// The label and name of each action that users run. Every pack has them.
pub const REQUESTED_ACTIONS: [(&str, &str); 3] =
    [("a Python action", "lookup"), ("an SSH command", "inspect"), ("an HTTP request", "probe")];

pub fn pack(number: usize) -> String {
    format!("pack{}", number % PACKS)
}

pub fn team(number: usize) -> Result<Team> {
    let name = format!("team{number}");
    let packs = Vec::from_iter((number..PACKS).step_by(TEAMS).map(pack));
    let webhooks = Vec::from_iter(packs.iter().map(|pack| format!("{pack}/*")));
    Ok(serde_json::from_value(json!({
        "id": Team::derive_id(&name), "name": name, "packs": packs, "webhooks": webhooks,
        "operators": [format!("member{number}")],
    }))?)
}

pub fn write_packs(packs: &Path, targets: &Targets) -> Result<()> {
    let action = |name: &str, runner: &str, entry_point: &str, parameters: Value| {
        let action = json!({"name": name, "runner_type": runner, "entry_point": entry_point, "parameters": parameters});
        (format!("actions/{name}.yaml"), action.to_string())
    };
    let route = json!({"name": "oncall", "webhook": {"url": targets.url}, "events": ["failed", "recovered", "late"]});
    let files = [
        action(
            "repair",
            "local-shell-cmd",
            "",
            json!({"cmd": {"default": targets.command}, "summary": {"type": "string"}}),
        ),
        action("backup", "local-shell-cmd", "", json!({"cmd": {"default": "true"}})),
        action("lookup", "python-script", "lookup.py", json!({"url": {"type": "string", "default": targets.url}})),
        action("inspect", "remote-shell-cmd", "", json!({"cmd": {"default": "uname"}, "hosts": {"default": HOST}})),
        action("probe", "http-request", "", json!({"url": {"default": targets.url}})),
        ("actions/lookup.py".to_owned(), include_str!("../../../packs/installation/lookup.py").to_owned()),
        ("routes/oncall.yaml".to_owned(), route.to_string()),
    ];
    (0..PACKS).try_for_each(|number| crate::packs::write(packs, &pack(number), &files))
}

/// Returns the webhook of a rule. Every seventh has its own, and the others share their pack's.
pub fn webhook(rule: usize) -> String {
    if rule.is_multiple_of(7) { format!("{}/source{rule}", pack(rule)) } else { format!("{}/alerts", pack(rule)) }
}

/// Returns an alert that matches exactly one rule.
pub fn alert(rule: usize) -> Value {
    json!({
        "status": "firing", "labels": {"alertname": format!("Alert{rule}"), "instance": format!("service{rule}-1:9100")},
        "annotations": {"summary": "The file system is more than 90 % full."},
    })
}

/// Returns a rule with a pattern and a template of its own. A quarter of each pack's rules have flow control.
pub fn alert_rule(number: usize) -> Value {
    let summary = format!("Alert{number}: {{{{ trigger.body.annotations.summary }}}}");
    let mut rule = json!({
        "pack": pack(number), "name": format!("alert{number}"), "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": webhook(number)}},
        "criteria": {
            "trigger.body.labels.alertname": {"type": "equals", "pattern": format!("Alert{number}")},
            "trigger.body.labels.instance": {"type": "regex", "pattern": format!("^service{number}-[0-9]+:")},
        },
        "action": {"ref": format!("{}.repair", pack(number)), "parameters": {"summary": summary}},
    });
    if (number / PACKS + number % PACKS).is_multiple_of(4) {
        (rule["key"], rule["while_running"]) = ("{{ trigger.body.labels.instance }}".into(), "queue".into());
    }
    rule
}

/// Returns an hourly job. The jobs are spread over the hour, each with a timer of its own.
pub fn schedule(number: usize) -> Value {
    let second = number * 1_373 % 3_600;
    let parameters = json!({"minute": second / 60, "second": second % 60, "timezone": "UTC"});
    json!({
        "pack": pack(number), "name": format!("job{number}"), "enabled": true, "expect": {"success_within": "30m"},
        "trigger": {"type": "core.st2.CronTimer", "parameters": parameters},
        "action": {"ref": format!("{}.backup", pack(number))},
    })
}

pub async fn create_rules(admin: &Api, count: usize, rule: fn(usize) -> Value) -> Result<()> {
    let creating = concurrently(std::slice::from_ref(admin), PACKS, |first, mut client| async move {
        for number in (first..count).step_by(PACKS) {
            client.post("/api/v1/rules", &rule(number)).await?;
        }
        anyhow::Ok(())
    });
    creating.await.map(drop)
}
