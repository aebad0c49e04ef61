//! Pools on a single node: how they are chosen, who may use them, and what happens without a runner.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::repo::{manifest, write};
use e2e::{Api, Node, NodeOptions, eventually};
use reqwest::Method;
use serde_json::{Value, json};

const TEST_TIMEOUT: Duration = Duration::from_secs(60);
const EXECUTIONS: &str = "/v1/executions";

const ZONED: &str = "
name: zoned
runner_type: noop
pool: '{{ zone }}'
parameters: {zone: {type: string, default: b}, password: {type: string, secret: true}}
";
const FLOW: &str = "
version: 1.0
tasks:
  inherits: {action: core.noop}
  of_pack: {action: zones.plain}
  named: {action: zones.plain, with: '<% list(b, default) %>', pool: '<% item() %>'}
";
const ROLE: &str = "
name: team
permission_grants:
  - {resource_uid: 'pack:default', permission_types: [action_all, rule_all]}
  - {resource_uid: 'pack:zones', permission_types: [action_execute, action_view]}
  - {resource_uid: 'webhook:zone', permission_types: [webhook_all]}
  - {resource_uid: 'pool:a', permission_types: [pool_use]}
  - {permission_types: [pack_install]}
";

async fn start(data: &Path, settings: &[(&str, &str)]) -> Result<(Node, Api)> {
    let env = settings.iter().map(|(key, value)| (format!("SQUALL_{key}"), (*value).to_owned())).collect();
    let node = Node::start_in(data, NodeOptions { env }).await?;
    let admin = node.admin().await?;
    Ok((node, admin))
}

async fn add_pack(data: &Path, admin: &Api) -> Result<()> {
    let retry = "name: again\nresource_ref: zones.fails\npolicy_type: action.retry\n\
                 parameters: {retry_on: failure, max_retry_count: 1}";
    for (file, text) in [
        ("pack.yaml", manifest("zones", "1.0.0", "pool: a\n").as_str()),
        ("actions/plain.yaml", "name: plain\nrunner_type: noop"),
        ("actions/zoned.yaml", ZONED),
        ("actions/fails.yaml", "name: fails\nrunner_type: local-shell-cmd\nparameters: {cmd: {default: exit 1}}"),
        ("actions/flow.yaml", "name: flow\nrunner_type: orquesta\nentry_point: workflows/flow.yaml"),
        ("actions/workflows/flow.yaml", FLOW),
        ("actions/chain.yaml", "name: chain\nrunner_type: action-chain\nentry_point: chains/chain.yaml"),
        ("actions/chains/chain.yaml", "vars: {zone: b}\nchain: [{name: one, ref: core.noop, pool: '{{ zone }}'}]"),
        ("policies/again.yaml", retry),
    ] {
        write(&data.join("packs/zones"), file, text)?;
    }
    admin.post("/v1/packs/register", &json!({"packs": ["zones"]})).await.map(drop)
}

fn rule(pool: &str) -> Value {
    json!({
        "name": "zone", "enabled": true, "trigger": {"type": "core.st2.webhook", "parameters": {"url": "zone"}},
        "action": {"ref": "zones.plain", "pool": pool},
    })
}

/// Returns the id and the pool of a new execution, once it has succeeded.
async fn run(api: &Api, path: &str, body: Value) -> Result<(String, String)> {
    let id = api.post(path, &body).await?["id"].as_str().context("no id")?.to_owned();
    let done = api.finished(&id, TEST_TIMEOUT).await;
    ensure!(done["status"] == "succeeded", "{done}");
    Ok((id, pool_of(&done)))
}

fn pool_of(execution: &Value) -> String {
    execution["pool"].as_str().unwrap_or("default").to_owned()
}

/// Waits until the executions that a query selects have these pools, in alphabetical order.
async fn expect_pools(api: &Api, query: &str, expected: &[&str]) {
    let mut pools: Vec<String> = eventually(query, TEST_TIMEOUT, || async {
        let found = api.get(&format!("{EXECUTIONS}?{query}")).await.ok()?;
        Some(found.as_array().filter(|found| found.len() >= expected.len())?.iter().map(pool_of).collect())
    })
    .await;
    pools.sort();
    assert_eq!(pools, expected, "{query}");
}

async fn expect_rejection(api: &Api, path: &str, body: Value, status: u16, text: &str) -> Result<()> {
    let reply = api.call(Method::POST, path, Some(&body)).await?;
    let fault = reply.json["faultstring"].as_str().unwrap_or_default();
    ensure!(reply.status == status && fault.contains(text), "{body}: {} {}", reply.status, reply.text);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn pool_comes_from_request_action_pack_or_parent_and_needs_a_runner() -> Result<()> {
    let data = tempfile::tempdir()?;
    let (mut node, api) = start(data.path(), &[("RUNNERS__POOLS", "[default,a,b,c]")]).await?;
    add_pack(data.path(), &api).await?;
    // A re-run keeps a pool that was named, and renders the action's template again.
    for (request, first, again) in [
        (json!({"action": "core.noop"}), "default", "default"),
        (json!({"action": "zones.plain"}), "a", "a"),
        (json!({"action": "zones.zoned"}), "b", "c"),
        (json!({"action": "zones.zoned", "pool": "a"}), "a", "a"),
        (json!({"action": "zones.zoned", "pool": "default"}), "default", "default"),
    ] {
        let changes = if request["action"] == "zones.zoned" { json!({"zone": "c"}) } else { json!({}) };
        let (id, pool) = run(&api, EXECUTIONS, request).await?;
        let (_, of_rerun) = run(&api, &format!("{EXECUTIONS}/{id}/re_run"), json!({"parameters": changes})).await?;
        assert_eq!([pool, of_rerun], [first, again]);
    }
    for (action, expected) in [("zones.flow", &["a", "b", "c", "default"][..]), ("zones.chain", &["b"])] {
        let (id, _) = run(&api, EXECUTIONS, json!({"action": action, "pool": "c"})).await?;
        expect_pools(&api, &format!("parent={id}"), expected).await;
    }
    api.post(EXECUTIONS, &json!({"action": "zones.fails", "pool": "c"})).await?;
    expect_pools(&api, "action=zones.fails", &["c", "c"]).await;
    api.post("/v1/rules", &rule("{{ trigger.body.zone }}")).await?;
    api.post("/v1/webhooks/zone", &json!({"zone": "b"})).await?;
    expect_pools(&api, "rule=zone", &["b"]).await;

    for (pool, text) in [
        ("gpu", "Pool \"gpu\" doesn't exist"),
        ("A B", "Invalid pool \"A B\""),
        ("{{ '' }}", "the result is empty"),
        ("{{ missing }}", "undefined"),
        ("{{ password[:4] }}", "Invalid pool \"****\""),
    ] {
        let request = json!({"action": "zones.zoned", "pool": pool, "parameters": {"password": "hunter22"}});
        expect_rejection(&api, EXECUTIONS, request, 400, text).await?;
    }

    // The node serves only the default pool now.
    node.stop(TEST_TIMEOUT).await?;
    let (mut node, api) = start(data.path(), &[]).await?;
    let id = api.run("zones.plain", json!({})).await?;
    let wait = eventually("the wait has a deadline", TEST_TIMEOUT, || async {
        api.get(&format!("{EXECUTIONS}/{id}/wait")).await.ok().filter(|wait| wait["until"].is_string())
    })
    .await;
    assert_eq!(wait["message"], "Waiting because all runners of pool \"a\" are down or cordoned.");
    let pool = api.get("/v1/pools/a").await?;
    assert!(pool["waiting"] == 1 && pool["runners"] == json!([]), "{pool}");
    node.stop(TEST_TIMEOUT).await?;
    let (_node, api) = start(data.path(), &[("RUNNERS__POOL_TIMEOUT", "1s")]).await?;
    let failed = api.finished(&id, TEST_TIMEOUT).await;
    assert_eq!(failed["status"], "failed");
    assert_eq!(failed["result"]["error"], "No runner of pool \"a\" was available for 1s (runners.pool_timeout).");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn users_and_authors_need_the_permission_for_a_pool() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let data = folder.path();
    let (node, admin) = start(data, &[("RUNNERS__POOLS", "[default,a,b]"), ("RBAC__ENABLE", "true")]).await?;
    node.set_users(&["st2admin", "ana"])?;
    write(data, "rbac/roles/team.yaml", ROLE)?;
    write(data, "rbac/assignments/ana.yaml", "username: ana\nroles: [team]\n")?;
    write(data, "rbac/assignments/st2admin.yaml", "username: st2admin\nroles: [admin]\n")?;
    node.apply_rbac()?;
    add_pack(data, &admin).await?;
    let ana = Api::login(&node.base, "ana", node.password()).await?;
    let denied = "User \"ana\" doesn't have required permission \"pool_use\" on resource \"pool:b\"";

    assert_eq!(run(&ana, EXECUTIONS, json!({"action": "zones.plain"})).await?.1, "a");
    assert_eq!(ana.get_raw("/v1/pools").await?.status, 403);
    let (id, _) = run(&admin, EXECUTIONS, json!({"action": "zones.plain", "pool": "b"})).await?;
    for (path, body) in [
        (EXECUTIONS, json!({"action": "zones.plain", "pool": "b"})),
        (EXECUTIONS, json!({"action": "zones.plain", "pool": "{{ 'b' }}"})),
        (EXECUTIONS, json!({"action": "zones.zoned"})),
        (format!("{EXECUTIONS}/{id}/re_run").as_str(), json!({})),
        ("/v1/rules", rule("b")),
        ("/v1/actions", json!({"name": "hers", "runner_type": "noop", "pool": "b"})),
    ] {
        expect_rejection(&ana, path, body, 403, denied).await?;
    }

    let sensor = |pool: &str| format!("class_name: Idle\nentry_point: idle.py\nenabled: false\npool: {pool}");
    for (file, text, status) in [
        ("pack.yaml", manifest("zones", "1.0.0", "pool: b\n"), 403),
        ("rules/zone.yaml", rule("b").to_string(), 403),
        ("sensors/idle.yaml", sensor("b"), 403),
        ("sensors/idle.yaml", sensor("'{{ st2kv.system.zone }}'"), 403),
        ("sensors/idle.yaml", sensor("a"), 200),
    ] {
        let body = json!({"files": {file: text, "sensors/idle.py": "class Idle: pass"}});
        let reply = ana.call(Method::PUT, "/v1/packs/zones/files", Some(&body)).await?;
        assert!(reply.status == status && (status == 200 || reply.json["faultstring"] == denied), "{}", reply.text);
    }

    // What she has written gains no rights when an administrator or a rule runs it.
    ana.post("/v1/actions", &json!({"name": "hers", "runner_type": "noop", "pool": "{{ 'b' }}"})).await?;
    expect_rejection(&admin, EXECUTIONS, json!({"action": "default.hers"}), 403, denied).await?;
    let definition = "version: 1.0\ntasks: {one: {action: zones.plain, pool: b}}";
    let flow = json!({
        "name": "flow", "runner_type": "orquesta", "entry_point": "workflows/flow.yaml",
        "data_files": [{"file_path": "workflows/flow.yaml", "content": definition}],
    });
    ana.post("/v1/actions", &flow).await?;
    let failed = admin.finished(&admin.run("default.flow", json!({})).await?, TEST_TIMEOUT).await;
    assert!(failed["status"] == "failed" && failed["result"].to_string().contains("pool_use"), "{failed}");
    ana.post("/v1/rules", &rule("{{ trigger.body.zone }}")).await?;
    for zone in ["b", "a"] {
        admin.post("/v1/webhooks/zone", &json!({"zone": zone})).await?;
    }
    eventually("the enforcement has failed", TEST_TIMEOUT, || async {
        let found = admin.get("/v1/ruleenforcements").await.ok()?;
        found.as_array()?.iter().any(|one| one["failure_reason"] == denied).then_some(())
    })
    .await;
    expect_pools(&admin, "rule=zone", &["a"]).await;
    Ok(())
}
