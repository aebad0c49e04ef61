//! The help that members get from `st2`: findings before a deployment, choices, and the subject of an approval.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::{Teams, first_id, pack_manifest, st2};

const APPLY: &str = "apply -f squall.yaml --yes --strict";
const WORKFLOW: &str = "db/actions/workflows/deploy.yaml";
const ACTION: &str = "db/actions/check.yaml";
const POLICY: &str = "db/policies/gate.yaml";

fn workflow(action: &str, input: &Value) -> Value {
    json!({"version": 1.0, "tasks": {"work": {"action": action, "input": input}}})
}

fn approval(role: &str) -> Value {
    workflow("core.approve", &json!({"title": "Deploy?", "roles": [role]}))
}

fn action(choices: &Value) -> Value {
    json!({"name": "check", "runner_type": "local-shell-cmd", "parameters": {
        "cmd": {"default": "true", "immutable": true},
        "customer": {"type": "string", "choices": choices},
        "since": {"type": "string", "format": "date"},
        "orders": {"type": "file"},
    }})
}

fn policy(role: &str) -> Value {
    json!({"name": "gate", "resource_ref": "db.check", "policy_type": "action.approval", "parameters": {"roles": [role]}})
}

fn files() -> Value {
    let customers = json!([{"value": "c1", "label": "Acme"}, "c2"]).to_string();
    json!({
        "squall.yaml": {"packs": [{"source": "./db"}], "keys": {"db.customers": customers}},
        "db/pack.yaml": pack_manifest("db", "1.0.0"),
        "db/actions/deploy.yaml": {"name": "deploy", "runner_type": "orquesta", "entry_point": "workflows/deploy.yaml"},
        WORKFLOW: approval("team:db:operator"),
        ACTION: action(&json!({"key": "db.customers"})),
        POLICY: policy("team:db:maintainer"),
        "orders.csv": "order\nA1\n",
    })
}

fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[tokio::test]
async fn members_learn_what_cannot_work_and_what_they_approve() -> Result<()> {
    let teams = Teams::start().await?;
    st2(&teams.ana, APPLY, &files()).await?;
    st2(&teams.ana, "key set db.token hunter2 --encrypt", &json!({})).await?;
    runbook_explains_itself(&teams).await?;
    strict_deployments_stop(&teams).await
}

async fn runbook_explains_itself(teams: &Teams) -> Result<()> {
    let (operator, files) = (&teams.login("db_operator").await?, &files());
    assert_has(&st2(operator, "run db.check -h", files).await?, &["Choices: c1 (Acme), c2", "Format: date"]);
    for (command, reason) in [
        ("run db.check customer=Acme", "Choices: c1 (Acme), c2"),
        ("run db.check customer=c1 @orders=orders.csv", "Write orders=orders.csv"),
        ("run db.check @orders=orders.csv", "Write orders=orders.csv"),
        ("key get db.token --decrypt", "maintainers"),
    ] {
        assert_has(&st2(operator, command, files).await.expect_err(command).to_string(), &[reason]);
    }
    st2(operator, "run db.check customer=c1 orders=orders.csv -a", files).await?;
    let run = first_id(operator, "/executions?action=db.check").await;
    let get = format!("inquiry get {}", first_id(&teams.ana, "/inquiries").await);
    let shown = st2(&teams.ana, &get, files).await?;
    assert_has(&shown, &["Requested by: db_operator", &format!("st2 execution get {run}"), "customer: c1 (Acme)"]);
    let (_, download) = shown.split_once("File orders.csv (9 bytes): st2 ").context("the file")?;
    assert_eq!(st2(&teams.ana, &format!("{} -o -", download.trim()), files).await?, "order\nA1\n");
    // Scripts get nothing but the document.
    serde_json::from_str::<Value>(&st2(&teams.ana, &format!("{get} -j"), files).await?)?;
    Ok(())
}

async fn strict_deployments_stop(Teams { ana, admin, .. }: &Teams) -> Result<()> {
    let shell = workflow("core.local", &json!({"cmd": "date"}));
    admin.post("/v1/actions", &json!({"name": "list", "runner_type": "noop"})).await?;
    for (path, content, reason) in [
        (WORKFLOW, shell.clone(), "add the action to the team's `uses`, which also lets its operators"),
        (WORKFLOW, approval("team:db:operators"), "Did you mean \"team:db:operator\"?"),
        (POLICY, policy("team:dbs:maintainer"), "[unknown-role]"),
        (ACTION, action(&json!({"key": "zebra.host"})), "can't read the key"),
        (ACTION, action(&json!({"key": "db.token"})), "is a secret"),
        (ACTION, action(&json!({"action": "core.echo"})), "requires the parameter \"message\""),
        (ACTION, action(&json!({"action": "default.list"})), "can't run \"default.list\""),
    ] {
        let mut files = files();
        files[path] = content;
        assert_has(&st2(ana, APPLY, &files).await.expect_err(reason).to_string(), &[reason]);
    }
    // The team that the same manifest defines counts.
    let (mut files, mut team) = (files(), ana.get("/v1/teams/db").await?);
    team["uses"] = json!(["core.local"]);
    (files["squall.yaml"]["teams"], files[WORKFLOW]) = (json!([team]), shell);
    st2(admin, APPLY, &files).await.map(drop)
}
