//! The limits of offers, of shared sensors, and of taking a pack from its team.

use anyhow::{Context, Result};
use e2e::{Api, binary, eventually};
use serde_json::{Value, json};
use tokio::process::Command;

use super::{DEADLINE, MISSING_SSH_KEY, Teams, expect, first_id, pack_manifest, st2};

const STEERING: &str = "can steer";
const LEAVING: &str = "can't leave team";

/// Installs a pack whose only action is the workflow `deploy`.
async fn install(api: &Api, pack: &str, tasks: Value) -> Result<()> {
    let files = json!({
        "pack/pack.yaml": pack_manifest(pack, "1.0.0"),
        "pack/actions/deploy.yaml": {"name": "deploy", "runner_type": "orquesta", "entry_point": "workflows/deploy.yaml"},
        "pack/actions/workflows/deploy.yaml": {"version": 1.0, "tasks": tasks},
    });
    st2(api, "pack install ./pack", &files).await.map(drop)
}

pub async fn change_db(admin: &Api, key: &str, value: Value) -> Result<()> {
    let mut team = admin.get("/v1/teams/db").await?;
    team[key] = value;
    expect(admin, 200, "PUT /teams/db", team).await.map(drop)
}

pub async fn refused(api: &Api, status: u16, request: &str, body: Value, reason: &str) -> Result<()> {
    let fault = expect(api, status, request, body).await?;
    assert!(fault.to_string().contains(reason), "{request}: {fault}");
    Ok(())
}

pub async fn wait_until(api: &Api, path: &str, is_ready: fn(&Value) -> bool) -> Value {
    eventually(path, DEADLINE, || async { api.get(&format!("/v1{path}")).await.ok().filter(is_ready) }).await
}

/// Sends a request that creates something, and returns its id.
pub async fn create(api: &Api, path: &str, body: Value) -> Result<String> {
    Ok(api.post(&format!("/v1{path}"), &body).await?["id"].as_str().context("an id")?.to_owned())
}

async fn refused_in_bulk(api: &Api, change: &str, id: &str, reason: &str) -> Result<()> {
    let id = create(api, "/executions/bulk", json!({"change": change, "ids": [id]})).await?;
    let ended = wait_until(api, &format!("/executions/bulk/{id}"), |bulk| bulk["ended_at"].is_string()).await;
    assert!(ended["changed"] == 0 && ended.to_string().contains(reason), "{ended}");
    Ok(())
}

pub async fn approve(api: &Api) -> Result<()> {
    expect(api, 200, &format!("POST /inquiries/{}/approve", first_id(api, "/inquiries").await), json!({}))
        .await
        .map(drop)
}

#[tokio::test]
async fn callers_cannot_steer_an_offered_workflow() -> Result<()> {
    let teams = Teams::start().await?;
    let Teams { admin, ana, zoe, .. } = &teams;
    change_db(admin, "offers", json!({"db.deploy": ["zebra"]})).await?;
    let ask = json!({"action": "core.approve", "input": {"title": "Deploy?"}, "next": [{"do": "work"}]});
    install(ana, "db", json!({"ask": ask, "work": {"action": "core.noop"}})).await?;
    install(zoe, "zebra", json!({"call": {"action": "db.deploy"}})).await?;

    let run = zoe.run("db.deploy", json!({})).await?;
    let (approval, path) = (first_id(ana, "/inquiries").await, format!("/executions/{run}"));
    let (update, rerun) = (format!("PUT {path}"), format!("{path}/re_run"));
    wait_until(zoe, &path, |run| run["status"] == "paused").await;
    expect(ana, 200, &update, json!({"status": "pausing"})).await?;
    wait_until(zoe, &path, |run| run["status"] == "paused").await;
    for body in
        [json!({"status": "resuming"}), json!({"status": "pausing"}), json!({"status": "canceled", "force": true})]
    {
        refused(zoe, 403, &update, body, STEERING).await?;
    }
    refused(zoe, 403, &format!("DELETE /executions/{approval}"), Value::Null, STEERING).await?;
    let checks = [&run, &approval].map(|id| json!({"permission": "execution_stop", "uid": format!("execution:{id}")}));
    assert_eq!(zoe.post("/v1/user/may", &json!({"checks": checks})).await?["allowed"], json!([true, false]));
    refused_in_bulk(zoe, "resume", &run, STEERING).await?;
    expect(ana, 200, &update, json!({"status": "resuming"})).await?;
    approve(ana).await?;
    assert_eq!(zoe.finished(&run, DEADLINE).await["status"], "succeeded");

    refused(zoe, 403, &format!("POST {rerun}"), json!({"tasks": ["work"]}), STEERING).await?;
    refused_in_bulk(zoe, "rerun", &first_id(zoe, "/executions?action=core.noop").await, "acts as team").await?;
    let by_owner = create(ana, &rerun, json!({"tasks": ["work"]})).await?;
    approve(ana).await?;
    assert_eq!(ana.finished(&by_owner, DEADLINE).await["status"], "succeeded");

    // A workflow of the caller's own around it changes nothing.
    let outer = zoe.run("zebra.deploy", json!({})).await?;
    approve(admin).await?;
    assert_eq!(zoe.finished(&outer, DEADLINE).await["status"], "succeeded");
    let nested = create(zoe, &format!("/executions/{outer}/re_run"), json!({"tasks": ["call.work"]})).await?;
    approve(admin).await?;
    let nested = zoe.finished(&nested, DEADLINE).await;
    assert!(nested["status"] == "failed" && nested.to_string().contains(STEERING), "{nested}");

    let whole = create(zoe, &rerun, json!({})).await?;
    first_id(ana, "/inquiries").await;
    expect(zoe, 200, &format!("DELETE /executions/{whole}"), Value::Null).await?;
    assert_eq!(zoe.finished(&whole, DEADLINE).await["status"], "canceled");
    Ok(())
}

fn rule(trigger: &Value, enabled: bool) -> Value {
    json!({"pack": "db", "name": "watch", "enabled": enabled, "trigger": trigger, "action": {"ref": "core.noop"}})
}

#[tokio::test]
async fn rules_direct_shared_sensors_only_through_uses() -> Result<()> {
    const REASON: &str = "can't set the parameters";
    let teams = Teams::start().await?;
    let Teams { admin, ana, .. } = &teams;
    let schema = json!({"type": "object", "properties": {"path": {"type": "string"}}});
    create(admin, "/triggertypes", json!({"pack": "logs", "name": "line", "parameters_schema": schema})).await?;
    let watch = |path: &str| json!({"type": "logs.line", "parameters": {"path": path}});
    refused(ana, 400, "POST /rules", rule(&watch("a"), true), REASON).await?;
    change_db(admin, "uses", json!(["logs.line"])).await?;
    let trigger = expect(ana, 201, "POST /rules", rule(&watch("a"), true)).await?["trigger"]["ref"].clone();
    for (uses, status) in [(json!(["logs.line"]), 200), (json!([]), 404)] {
        change_db(admin, "uses", uses).await?;
        let event = create(admin, "/triggerinstances", json!({"trigger": trigger, "payload": {}})).await?;
        wait_until(admin, &format!("/triggerinstances/{event}"), |event| event["status"] == "processed").await;
        assert_eq!(admin.get("/v1/ruleenforcements").await?.as_array().map(Vec::len), Some(1));
        expect(ana, status, &format!("GET /triggerinstances/{event}"), Value::Null).await?;
    }
    refused(ana, 400, "PUT /rules/db.watch", rule(&watch("b"), false), REASON).await?;
    expect(ana, 200, "PUT /rules/db.watch", rule(&watch("a"), false)).await.map(drop)
}

#[tokio::test]
async fn pack_with_enabled_rules_stays_in_its_team() -> Result<()> {
    let teams = Teams::start().await?;
    let Teams { node, admin, ana, .. } = &teams;
    let hook = json!({"type": "core.st2.webhook", "parameters": {"url": "db/watch"}});
    expect(ana, 201, "POST /rules", rule(&hook, true)).await?;
    let files = json!({"db.yaml": {"name": "db"}, "squall.yaml": {"teams": [{"name": "db"}]}});
    for command in ["team set db.yaml", "team delete db", "apply -f squall.yaml --yes"] {
        let error = st2(admin, command, &files).await.expect_err(command).to_string();
        assert!(error.contains(LEAVING) && error.contains("rule db.watch"), "{error}");
    }
    std::fs::remove_file(node.data_dir.join("rbac/teams/db.yaml"))?;
    let mut apply = Command::new(binary("squall"));
    let output =
        apply.args(["rbac", "apply", "--data-dir"]).arg(&node.data_dir).env_remove("ST2_API_URL").output().await?;
    assert!(String::from_utf8_lossy(&output.stderr).contains(LEAVING), "{output:?}");

    expect(ana, 200, "PUT /rules/db.watch", rule(&hook, false)).await?;
    expect(admin, 204, "DELETE /teams/db", Value::Null).await.map(drop)
}

#[tokio::test]
async fn pack_whose_files_enable_rules_stays_in_its_team() -> Result<()> {
    let teams = Teams::start().await?;
    let Teams { admin, ana, .. } = &teams;
    let hook = json!({"type": "core.st2.webhook", "parameters": {"url": "db/watch"}});
    let files = |enabled| json!({"pack/pack.yaml": pack_manifest("db", "1.0.0"), "pack/rules/watch.yaml": rule(&hook, enabled)});
    st2(ana, "pack install ./pack", &files(true)).await?;
    expect(ana, 200, "PUT /rules/db.watch", rule(&hook, false)).await?;
    refused(admin, 400, "DELETE /teams/db", Value::Null, LEAVING).await?;
    st2(ana, "pack install ./pack", &files(false)).await?;
    expect(admin, 204, "DELETE /teams/db", Value::Null).await.map(drop)
}

#[tokio::test]
async fn only_listed_teams_use_the_ssh_keys_of_the_node() -> Result<()> {
    let teams = Teams::start().await?;
    // The node's key file is missing, so no connection is attempted.
    for (api, pack, error) in [(&teams.ana, "db", "ssh.teams"), (&teams.zoe, "zebra", MISSING_SSH_KEY)] {
        let action = json!({"name": "remote", "runner_type": "remote-shell-cmd"});
        let files = json!({"pack/pack.yaml": pack_manifest(pack, "1.0.0"), "pack/actions/remote.yaml": action});
        st2(api, "pack install ./pack", &files).await?;
        let run = api.run(&format!("{pack}.remote"), json!({"hosts": "127.0.0.1", "cmd": "true"})).await?;
        let ended = api.finished(&run, DEADLINE).await;
        assert!(ended["result"].to_string().contains(error), "{ended}");
    }
    Ok(())
}

#[tokio::test]
async fn waiting_for_ssh_reads_no_key_file_for_a_team() -> Result<()> {
    let teams = Teams::start().await?;
    let Teams { admin, ana, .. } = &teams;
    change_db(admin, "uses", json!(["linux.wait_for_ssh"])).await?;
    let input = json!({"hostname": "127.0.0.1", "keyfile": MISSING_SSH_KEY});
    install(ana, "db", json!({"wait": {"action": "linux.wait_for_ssh", "input": input}})).await?;
    let ended = ana.finished(&ana.run("db.deploy", json!({})).await?, DEADLINE).await;
    assert!(ended["result"].to_string().contains("can't name a key file"), "{ended}");
    assert!(ended["result"].to_string().contains("decrypt"), "{ended}");
    Ok(())
}

#[tokio::test]
async fn callers_learn_nothing_of_the_configuration_and_keys_behind_an_offer() -> Result<()> {
    let teams = Teams::start().await?;
    let Teams { admin, ana, zoe, .. } = &teams;
    change_db(admin, "offers", json!({"db.restore": ["zebra"]})).await?;
    let parameters = json!({"table": {"type": "string"}, "server": {"default": "{{ config_context.url | length }}"}});
    let files = json!({
        "pack/pack.yaml": pack_manifest("db", "1.0.0"),
        "pack/config.schema.yaml": {"url": {"type": "string", "default": "db.example"}},
        "pack/actions/restore.yaml": {"name": "restore", "runner_type": "noop", "parameters": parameters},
    });
    st2(ana, "pack install ./pack", &files).await?;
    let request = |table: &str| json!({"action": "db.restore", "parameters": {"table": table}});
    let reading = request("{{ config_context.url | default('hidden') }}");
    for (api, table) in [(admin, "db.example"), (&teams.login("db_operator").await?, "db.example"), (zoe, "hidden")] {
        let shown = api.post("/v1/executions", &reading).await?;
        assert_eq!(shown["parameters"], json!({"table": table, "server": "10"}));
    }

    expect(ana, 200, "PUT /keys/db.host", json!({"name": "db.host", "value": "db1"})).await?;
    for key in ["db.host", "db.absent"] {
        let reading = request(&format!("{{{{ st2kv.system['{key}'] }}}}"));
        refused(zoe, 400, "POST /executions", reading, "key_value_pair_view").await?;
    }
    Ok(())
}
