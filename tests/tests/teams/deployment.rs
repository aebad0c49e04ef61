//! The rights of maintainers and operators on their own packs, and the limits of these.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::{DEADLINE, Teams, expect, first_id, pack_manifest, st2};

const APPLY: &str = "apply -f squall.yaml --yes --prune";

fn rule(url: &str, action: &str) -> Value {
    let trigger = json!({"type": "core.st2.webhook", "parameters": {"url": url}});
    json!({"name": "hook", "pack": "db", "enabled": true, "trigger": trigger, "action": {"ref": action}})
}

fn files(version: &str) -> Value {
    json!({
        "squall.yaml": {"packs": [{"source": "./db"}], "configs": {"db": {"host": "a"}}, "keys": {"db.port": 1}},
        "db/pack.yaml": pack_manifest("db", version),
        "db/config.schema.yaml": {"host": {"type": "string"}},
        "db/actions/restore.yaml": {"name": "restore", "runner_type": "orquesta", "entry_point": "workflows/restore.yaml"},
        "db/actions/workflows/restore.yaml":
            {"version": 1.0, "tasks": {"ask": {"action": "core.approve", "input": {"title": "Restore?"}}}},
        "db/rules/hook.yaml": rule("db/restore", "db.restore"),
    })
}

fn assert_refused(outcome: Result<String>, reason: &str) {
    let error = outcome.expect_err(reason).to_string();
    assert!(error.contains(reason), "{reason}: {error}");
}

#[tokio::test]
async fn teams_deploy_and_operate_their_own_packs_only() -> Result<()> {
    let teams = Teams::start().await?;
    maintainer_deploys(&teams).await?;
    operator_operates(&teams).await?;
    packs_stay_within_the_team(&teams).await?;
    manifests_stay_within_the_team(&teams).await?;
    administrator_applies_teams(&teams).await?;
    signals_stay_within_the_team(&teams).await?;
    st2(&teams.ana, "pack remove db", &json!({})).await?;
    expect(&teams.admin, 404, "GET /packs/db", Value::Null).await.map(drop)
}

async fn maintainer_deploys(Teams { ana, .. }: &Teams) -> Result<()> {
    st2(ana, APPLY, &files("1.0.0")).await?;
    st2(ana, "pack install ./db", &files("2.0.0")).await?;
    assert_eq!(ana.get("/v1/packs/db").await?["version"], "2.0.0");
    st2(ana, "pack rollback db", &json!({})).await?;
    assert_eq!(ana.get("/v1/packs/db").await?["version"], "1.0.0");
    expect(ana, 200, "PUT /configs/db", json!({"host": "b"})).await?;
    expect(ana, 200, "PUT /keys/db.password", json!({"name": "db.password", "value": "hunter2", "secret": true}))
        .await?;
    assert_eq!(ana.get("/v1/keys/db.password?decrypt=true").await?["value"], "hunter2");
    expect(ana, 403, "PUT /keys/dbx", json!({"name": "dbx", "value": "1"})).await?;
    expect(ana, 201, "POST /apikeys", json!({})).await?;
    expect(ana, 204, &format!("DELETE /apikeys/{}", first_id(ana, "/apikeys").await), Value::Null).await.map(drop)
}

async fn operator_operates(teams: &Teams) -> Result<()> {
    let operator = &teams.login("db_operator").await?;
    expect(operator, 202, "POST /webhooks/db/restore", json!({})).await?;
    let approval = first_id(operator, "/inquiries").await;
    expect(operator, 200, &format!("POST /inquiries/{approval}/approve"), json!({})).await?;
    let run = first_id(operator, "/executions?action=db.restore").await;
    assert_eq!(operator.finished(&run, DEADLINE).await["status"], "succeeded");
    let wait = operator.run("core.wait", json!({"duration": "1h"})).await?;
    assert_eq!(operator.get("/v1/keys").await?.as_array().context("keys")?.len(), 2);
    for (status, request, body) in [
        (200, format!("GET /executions/{approval}").as_str(), Value::Null),
        (403, format!("PUT /executions/{wait}").as_str(), json!({"status": "succeeded"})),
        (200, format!("DELETE /executions/{wait}").as_str(), Value::Null),
        (201, "POST /rulemutes", json!({"rule": "db.hook", "duration": "1h", "reason": "Maintenance"})),
        (200, "GET /keys/db.port", Value::Null),
        (403, "GET /keys/db.password?decrypt=true", Value::Null),
        (403, "PUT /rules/db.hook", rule("db/other", "db.restore")),
        (403, "PUT /configs/db", json!({})),
        (403, "POST /packs/install", json!({"packs": ["db"]})),
        (403, "POST /apply", json!({"manifest": {}})),
        (403, "POST /executions", json!({"action": "core.local", "parameters": {"cmd": "true"}})),
    ] {
        expect(operator, status, request, body).await?;
    }
    Ok(())
}

async fn packs_stay_within_the_team(Teams { ana, admin, .. }: &Teams) -> Result<()> {
    let policy = json!({"name": "x", "resource_ref": "core.echo", "policy_type": "action.concurrency", "parameters": {"threshold": 1}});
    let webhook = |url: &str, key: &str| json!({"name": "x", "url": url, "sender": "github", "secret_keys": [key]});
    let listener = json!({"name": "x", "trigger": {"type": "zebra.event"}, "action": {"ref": "core.noop"}});
    for (path, content, reason) in [
        ("policies/x.yaml", policy, "can't put a policy on"),
        (
            "aliases/x.yaml",
            json!({"name": "x", "description": "x", "action_ref": "zebra.run", "formats": ["x"]}),
            "can't define an alias",
        ),
        ("rules/hook.yaml", rule("db/restore", "core.local"), "can't run"),
        ("rules/hook.yaml", rule("zebra/hook", "db.restore"), "can't use the webhook"),
        ("rules/x.yaml", listener, "can't receive"),
        ("webhooks/x.yaml", webhook("zebra/hook", "db.password"), "can't use the webhook"),
        ("webhooks/x.yaml", webhook("db/restore", "zebra.key"), "can't read the key"),
        ("actions/x.yaml", json!({"name": "x", "runner_type": "noop", "pool": "zebra"}), "can't use the pool"),
        ("pack.yaml", pack_manifest("zebra", "1.0.0"), "team's pack"),
    ] {
        let edit = expect(ana, 400, "PUT /packs/db/files", json!({"files": {path: content.to_string()}})).await?;
        assert!(edit.to_string().contains(reason), "{edit}");
        let mut files = files("3.0.0");
        files[format!("db/{path}")] = content;
        assert_refused(st2(ana, "pack install ./db", &files).await, reason);
    }
    let mut dependent = files("3.0.0");
    dependent["db/pack.yaml"]["dependencies"] = json!(["squall://packs/zebra"]);
    for command in ["pack install ./db --force", APPLY] {
        assert_refused(st2(ana, command, &dependent).await, "isn't among your team's packs");
    }
    assert_refused(st2(ana, "pack install file:///nowhere", &json!({})).await, "Maintainers can't");
    assert_eq!(ana.get("/v1/packs/db").await?["version"], "1.0.0");
    expect(admin, 404, "GET /packs/zebra", Value::Null).await.map(drop)
}

async fn manifests_stay_within_the_team(Teams { ana, zoe, admin, .. }: &Teams) -> Result<()> {
    for (manifest, reason) in [
        (json!({"keys": {"zebra.key": 1}}), "keys.zebra.key"),
        (json!({"configs": {"core": {}}}), "configs.core"),
        (json!({"overrides": {"_global": {}}}), "overrides._global"),
        (json!({"assignments": {"ana": ["admin"]}}), "only an administrator"),
        (json!({"teams": [{"name": "db", "uses": ["core.*"]}]}), "only an administrator"),
    ] {
        assert_refused(st2(ana, APPLY, &json!({"squall.yaml": manifest})).await, reason);
    }
    // A manifest prunes nothing of others, whatever its name.
    st2(admin, APPLY, &json!({"squall.yaml": {"name": "zebra", "keys": {"shared": 1}}})).await?;
    for name in ["db", "zebra"] {
        st2(zoe, APPLY, &json!({"squall.yaml": {"name": name, "keys": {"zebra.key": 1}}})).await?;
    }
    assert_eq!(admin.get("/v1/keys").await?.as_array().context("keys")?.len(), 4);
    Ok(())
}

async fn administrator_applies_teams(Teams { ana, zoe, admin, .. }: &Teams) -> Result<()> {
    let exported = st2(admin, "team export", &json!({})).await?;
    let plan = st2(admin, APPLY, &json!({"squall.yaml": exported})).await?;
    assert!(plan.contains("No changes"), "{plan}");
    let rival = json!({"name": "rival", "packs": ["db"]});
    let rival = json!({"rival.yaml": rival, "squall.yaml": {"teams": [rival]}});
    for command in ["team set rival.yaml", APPLY] {
        assert_refused(st2(admin, command, &rival).await, "also belongs to team \"db\"");
    }
    // A pack is checked against the team that the same manifest defines.
    let (mut files, mut team) = (files("4.0.0"), ana.get("/v1/teams/db").await?);
    team["uses"] = json!(["core.signal"]);
    (team["webhooks"], team["offers"]) = (json!(["sql/*"]), json!({"db.restore": ["zebra"]}));
    (files["squall.yaml"]["teams"], files["db/rules/hook.yaml"]) = (json!([team]), rule("sql/restore", "db.restore"));
    expect(zoe, 403, "POST /executions", json!({"action": "db.restore"})).await?;
    let plan = st2(admin, APPLY, &files).await?;
    assert!(plan.contains("~ team db"), "{plan}");
    let run = zoe.run("db.restore", json!({})).await?;
    let approval = first_id(ana, "/inquiries").await;
    expect(zoe, 403, &format!("POST /inquiries/{approval}/approve"), json!({})).await?;
    expect(ana, 200, &format!("POST /inquiries/{approval}/approve"), json!({})).await?;
    assert_eq!(zoe.finished(&run, DEADLINE).await["status"], "succeeded");
    Ok(())
}

async fn signals_stay_within_the_team(Teams { ana, zoe, .. }: &Teams) -> Result<()> {
    for (owner, status) in [(zoe, "failed"), (ana, "succeeded")] {
        let wait = owner.run("core.wait", json!({"signal": "done"})).await?;
        let path = format!("/v1/executions/{wait}/wait");
        let waits = || async { owner.get(&path).await.ok().filter(|wait| wait["until"].is_string()) };
        e2e::eventually("the wait begins", DEADLINE, waits).await;
        let signal = ana.run("core.signal", json!({"name": "done", "execution": wait})).await?;
        assert_eq!(ana.finished(&signal, DEADLINE).await["status"], status);
    }
    Ok(())
}
