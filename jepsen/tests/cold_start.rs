//! Nodes start before their servers, and do all the work that the servers so far allow. Each node has other roles, so
//! every step has to reach another node.

use std::time::Duration;

use anyhow::{Context, Result};
use e2e::repo::{manifest, write};
use e2e::{Api, eventually};
use jepsen::test_cluster::{Backend, TestCluster, TestClusterOptions};
use reqwest::Method;
use serde_json::json;

const TEST_TIMEOUT: Duration = Duration::from_secs(150);
const TOKEN: &str = "for-prometheus";

const FILES: [(&str, &str); 5] = [
    ("actions/zoned.yaml", "{name: zoned, runner_type: noop, pool: dmz}"),
    ("actions/flow.yaml", "{name: flow, runner_type: orquesta, entry_point: workflows/flow.yaml}"),
    (
        "actions/workflows/flow.yaml",
        "{version: 1.0, tasks: {a: {action: core.wait duration=1, next: [do: b]}, b: {action: lab.zoned}}}",
    ),
    (
        "policies/one.yaml",
        "{name: one, resource_ref: lab.zoned, policy_type: action.concurrency, parameters: {threshold: 1}}",
    ),
    (
        "rules/hook.yaml",
        "{name: hook, enabled: true, trigger: {type: core.st2.webhook, parameters: {url: go}}, action: {ref: lab.flow}}",
    ),
];

fn scraper() -> reqwest::Client {
    reqwest::Client::builder().tls_certs_only([]).no_proxy().timeout(TEST_TIMEOUT).build().unwrap()
}

/// Waits until the metrics of every node report exactly these dependencies as down.
async fn until_missing(lab: &TestCluster, expected: &[&str]) {
    let client = scraper();
    for node in &lab.nodes {
        eventually(&format!("{} lacks {expected:?}", node.name), TEST_TIMEOUT, || async {
            let reply = client.get(format!("{}/metrics", node.base)).bearer_auth(TOKEN).send().await.ok()?;
            let text = reply.error_for_status().ok()?.text().await.ok()?;
            let is_reported = |name: &&str| {
                let value = u8::from(!expected.contains(name));
                text.contains(&format!("squall_dependency_up{{dependency=\"{name}\"}} {value}\n"))
            };
            ["store", "bus", "workflow", "coordinator", "raft"].iter().all(is_reported).then_some(())
        })
        .await;
    }
}

/// Waits until an execution matches the filter.
async fn until_found(api: &Api, filter: &str) {
    let path = format!("/v1/executions?{filter}");
    eventually(filter, TEST_TIMEOUT, || async { api.get(&path).await.ok()?.get(0).map(drop) }).await;
}

/// Starts a scheduler that is the only voter, a node for the API, and a runner.
async fn cluster() -> Result<Option<TestCluster>> {
    let config = vec![
        ("node", r#"roles = ["raft", "scheduler", "timers"]"#.to_owned()),
        ("runners", r#"pools = ["default", "dmz"]"#.to_owned()),
        ("telemetry", format!("metrics_token = {TOKEN:?}")),
    ];
    let options = TestClusterOptions { nodes: 1, backend: Backend::Redis, config, ..TestClusterOptions::default() };
    let Some(mut lab) = TestCluster::start(options.with_long_sessions()).await? else { return Ok(None) };
    lab.add_node(&["api"]).await?;
    lab.add_node(&["runner"]).await?;
    for node in &lab.nodes {
        lab.wait_ready(node.index, TEST_TIMEOUT).await;
        let pack = node.dir.join("data/packs/lab");
        write(&pack, "pack.yaml", &manifest("lab", "1.0.0", ""))?;
        FILES.iter().try_for_each(|(path, text)| write(&pack, path, text))?;
    }
    Ok(Some(lab))
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_start_and_work_with_the_servers_that_are_there() -> Result<()> {
    let Some(mut lab) = cluster().await? else { return Ok(()) };
    let api = lab.admin(1).await;
    api.post("/v1/packs/register", &json!({"packs": ["lab"], "types": ["all"]})).await?;
    (0..3).for_each(|node| lab.kill(node));
    lab.kill_servers()?;
    let sessions = |lab: &TestCluster| {
        lab.nodes[0].log().lines().filter(|line| line.contains("session began") && line.contains("n3")).count()
    };
    let sessions_before = sessions(&lab);
    assert!(sessions_before > 0, "sessions are logged with the node's name");

    // Without the store, nodes wait, and their metrics follow the other servers.
    (0..3).try_for_each(|node| lab.launch(node))?;
    until_missing(&lab, &["store", "bus", "workflow", "coordinator"]).await;
    assert_eq!(sessions(&lab), sessions_before, "a replayed session was logged again");
    assert_eq!(scraper().get(format!("{}/metrics", lab.nodes[1].base)).send().await?.status(), 401);
    lab.redis.as_mut().context("there is no Redis")?.start()?;
    until_missing(&lab, &["store", "bus", "workflow"]).await;
    lab.redis.as_mut().context("there is no Redis")?.process.kill()?;
    lab.kill(1);
    lab.launch(1)?;

    // The store alone is enough for actions, cancellations and timers, and for accepting a workflow.
    lab.mongo.members[0].start()?;
    api.until_healthy("ready?exclude=bus,workflow&exclude=coordinator", TEST_TIMEOUT).await;
    assert_eq!([api.health("serving").await?.status, api.health("ready?exclude=bus").await?.status], [200, 503]);
    api.post("/v1/webhooks/go", &json!({})).await?;
    let trigger = json!({"type": "core.st2.IntervalTimer", "parameters": {"unit": "seconds", "delta": 3}});
    let rule =
        json!({"name": "tick", "pack": "lab", "enabled": true, "trigger": trigger, "action": {"ref": "core.noop"}});
    api.post("/v1/rules", &rule).await?;
    let sleeper = api.run("core.local", json!({"cmd": "sleep 900", "timeout": 900})).await?;
    until_found(&api, "action=core.local&status=running").await;
    api.call(Method::DELETE, &format!("/v1/executions/{sleeper}"), None).await?;
    assert_eq!(api.finished(&sleeper, TEST_TIMEOUT).await["status"], "canceled");
    until_found(&api, "rule=tick&status=succeeded").await;

    // Without only the broker, the workflow waits, gets its permit, and runs its task in a pool.
    lab.start_servers(Some(0))?;
    until_missing(&lab, &["bus"]).await;
    until_found(&api, "action=lab.flow&status=succeeded").await;

    // The nodes return to the broker. The jobs that they still hold start nothing twice.
    lab.start_servers(None)?;
    until_missing(&lab, &[]).await;
    let second = api.run("lab.flow", json!({})).await?;
    assert_eq!(api.finished(&second, TEST_TIMEOUT).await["status"], "succeeded");
    for action in ["lab.flow", "lab.zoned"] {
        let found = api.get(&format!("/v1/executions?action={action}")).await?;
        assert_eq!(found.as_array().map(Vec::len), Some(2), "{found}");
    }
    Ok(())
}
