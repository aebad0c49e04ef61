//! The executions that ran on a host, and their approvers.

use anyhow::Result;
use e2e::Api;
use reqwest::Method;
use serde_json::{Value, json};

use super::approvals::pending;
use super::bed::{Bed, text};
use super::rights::with_ana;
use super::start_policies::add_policy;

async fn add_action(bed: &Bed, name: &str, mut parameters: Value) -> Result<Value> {
    parameters["cmd"] = json!({"default": "true"});
    bed.api
        .post("/v1/actions", &json!({"name": name, "runner_type": "local-shell-cmd", "parameters": parameters}))
        .await
}

/// Returns an attribute of each of a host's executions, newest first.
async fn on_host(api: &Api, query: &str, attribute: &str) -> Result<Value> {
    let list = api.get(&format!("/v1/executions?host={query}")).await?;
    Ok(list.as_array().unwrap().iter().map(|execution| execution[attribute].clone()).collect())
}

async fn approve(bed: &Bed, approver: &Api) -> Result<Value> {
    let [id] = pending(bed).await;
    approver.post(&format!("/v1/inquiries/{id}/approve"), &json!({})).await
}

#[tokio::test(flavor = "multi_thread")]
async fn parameters_and_runners_name_hosts_without_secrets() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let secret = json!({"name": "hidden", "value": "hidden-1,hidden-2", "secret": true});
    assert_eq!(bed.api.call(Method::PUT, "/v1/keys/hidden", Some(&secret)).await?.status, 200);
    let parameters = json!({
        "main": {"type": "string", "format": "host", "default": "DB1"},
        "replica": {"type": "string", "format": "host", "default": "{{ main }}-replica"},
        "fleet": {"type": "array", "items": {"type": "string", "format": "host"}},
        "links": {"type": "array", "items": {"properties": {"to": {"format": "host"}}}},
        "vault": {"type": "string", "format": "host", "secret": true, "default": "vault-1:22"},
        "copy": {"type": "string", "format": "host", "default": "{{ vault }}"},
        "stored": {"type": "string", "format": "host", "default": "{{ st2kv.system.hidden | decrypt_kv }}"},
    });
    add_action(&bed, "backup", parameters).await?;
    let given = json!({"fleet": ["ana@web1:22", "[::1]"], "links": [{"to": "lb1", "note": "other"}]});
    let backup = bed.ends("default.backup", given).await?;
    assert_eq!(backup["hosts"], json!(["::1", "DB1", "DB1-replica", "lb1", "web1"]), "{backup}");
    for (host, count) in [("db1", 1), ("db1-REPLICA", 1), ("db", 0), ("vault-1", 0), ("hidden-2", 0)] {
        assert_eq!(on_host(&bed.api, host, "id").await?, json!(vec![&backup["id"]; count]), "{host}");
    }
    assert_eq!(bed.api.call(Method::GET, "/v1/executions?host=db*", None).await?.status, 400);

    add_action(&bed, "patch", json!({"fleet": {"type": "array", "format": "host"}})).await?;
    let fleet = Vec::from_iter((0..=10_000).map(|n| format!("node{n}")));
    assert_eq!(bed.ends("default.patch", json!({"fleet": fleet})).await?["hosts_truncated"], true);
    assert_eq!(on_host(&bed.api, "node9999&view=row", "has_more_hosts").await?, json!([true]));

    for (action, parameters) in [
        ("core.remote", json!({"cmd": "true", "hosts": ["127.0.0.2:2222", "127.0.0.3"]})),
        ("core.winrm_cmd", json!({"cmd": "dir", "host": "127.0.0.2", "username": "ana", "password": "horse"})),
    ] {
        bed.api
            .post("/v1/executions", &json!({"action": action, "parameters": parameters, "delay": 3_600_000}))
            .await?;
    }
    assert_eq!(on_host(&bed.api, "127.0.0.2", "hosts").await?, json!([["127.0.0.2"], ["127.0.0.2", "127.0.0.3"]]));
    Ok(())
}

const ROLLOUT: &str = r#"
version: 1.0
tasks:
  check: {action: default.patch, next: [{do: first}]}
  first: {action: core.approve, input: {title: Canary, allow_requester: true}, next: [{do: canary}]}
  canary: {action: default.patch, next: [{do: second}]}
  second: {action: core.approve, input: {title: Rest, allow_requester: true}, next: [{do: rest}]}
  rest: {action: default.inner}
"#;

#[tokio::test(flavor = "multi_thread")]
async fn tasks_name_those_who_approved_before_them() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    add_action(&bed, "patch", json!({"on": {"type": "string", "format": "host", "default": "db1"}})).await?;
    bed.workflow("inner", "orquesta", json!({}), "version: 1.0\ntasks: {t: {action: default.patch}}").await?;
    bed.workflow("rollout", "orquesta", json!({}), ROLLOUT).await?;
    let rollout = bed.api.run("default.rollout", json!({})).await?;
    approve(&bed, &ana).await?;
    approve(&bed, &bed.api).await?;
    bed.becomes(&rollout, "succeeded").await;
    let rerun = bed.api.post(&format!("/v1/executions/{rollout}/re_run"), &json!({"tasks": ["rest"]})).await?;
    approve(&bed, &ana).await?;
    bed.becomes(&text(&rerun["id"]), "succeeded").await;
    add_policy(&bed, "patch", "approval", json!({})).await?;
    let guarded = ana.run("default.patch", json!({})).await?;
    approve(&bed, &bed.api).await?;
    bed.becomes(&guarded, "succeeded").await;
    let expected = json!([["st2admin"], ["ana"], ["ana", "st2admin"], ["ana"], null]);
    for query in ["db1", "db1&view=row"] {
        assert_eq!(on_host(&bed.api, query, "approved_by").await?, expected);
    }

    let output = bed.api.st2(bed.dir.path()).args(["execution", "list", "--host", "db1", "-w", "40"]).output()?;
    let table = String::from_utf8(output.stdout)?;
    let approved = table.lines().filter(|line| line.contains("default.rollout") && line.contains("ana"));
    assert_eq!(approved.count(), 3, "{table}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn history_shows_only_permitted_executions() -> Result<()> {
    let bed =
        Bed::with_settings(&[("SQUALL_RBAC__ENABLE", "true"), ("SQUALL_RBAC__FILTER_EXECUTIONS", "true")]).await?;
    bed.node.set_users(&["st2admin", "ana"])?;
    let grants = json!([
        {"resource_uid": "action:default:hers", "permission_types": ["action_view"]},
        {"permission_types": ["execution_list"]},
    ]);
    for (file, content) in [
        ("rbac/roles/viewer.yaml", json!({"name": "viewer", "permission_grants": grants})),
        ("rbac/assignments/ana.yaml", json!({"username": "ana", "roles": ["viewer"]})),
        ("rbac/assignments/st2admin.yaml", json!({"username": "st2admin", "roles": ["admin"]})),
    ] {
        e2e::repo::write(&bed.node.data_dir, file, &content.to_string())?;
    }
    bed.node.apply_rbac()?;
    for name in ["hers", "theirs"] {
        add_action(&bed, name, json!({"on": {"type": "string", "format": "host"}})).await?;
        bed.ends(&format!("default.{name}"), json!({"on": "db1"})).await?;
    }
    let ana = Api::login(&bed.node.base, "ana", bed.node.password()).await?;
    assert_eq!(on_host(&ana, "db1&view=row", "action").await?, json!(["default.hers"]));
    assert_eq!(on_host(&bed.api, "db1&view=row", "action").await?, json!(["default.theirs", "default.hers"]));
    Ok(())
}
