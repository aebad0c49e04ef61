//! Executions and sensors stay in their pool while its node or the broker is down, and users share its slots.

use std::time::Duration;

use anyhow::{Context, Result};
use e2e::repo::{manifest, write};
use e2e::{Api, eventually};
use jepsen::test_cluster::{TestCluster, TestClusterOptions};
use serde_json::{Value, json};

const TEST_TIMEOUT: Duration = Duration::from_secs(90);

const FLOOD: usize = 100;

const SENSOR: &str = "
from st2reactor.sensor.base import PollingSensor

class Plain(PollingSensor):
    setup = poll = cleanup = add_trigger = update_trigger = remove_trigger = lambda *arguments: None

class Zoned(Plain):
    pass
";

const UPPER: &str = r#"{name: upper, runner_type: local-shell-cmd, parameters: {data: {type: file},
    cmd: {immutable: true, default: 'tr a-z A-Z <{{ data }} >"$SQUALL_OUTPUT_DIR/upper"'}}}"#;

async fn request(api: &Api, body: Value) -> Result<String> {
    Ok(api.post("/v1/executions", &body).await?["id"].as_str().context("no id")?.to_owned())
}

async fn expect_run_on(api: &Api, id: &str, node: &str) {
    let done = api.finished(id, TEST_TIMEOUT).await;
    assert!(done["status"] == "succeeded" && done["liveaction"]["runner_info"]["hostname"] == node, "{done}");
}

async fn until(api: &Api, path: &str, holds: impl Fn(&Value) -> bool) {
    eventually(path, TEST_TIMEOUT, || async { api.get(path).await.ok().filter(&holds) }).await;
}

/// Uploads a file, has an action read it on a node without the API, and downloads the action's output.
async fn pass_files(api: &Api, node: &str) -> Result<()> {
    let file = api.post("/v1/files?action=lab.upper&name=a.txt", &json!(true)).await?;
    let id = request(api, json!({"action": "lab.upper", "pool": "dmz", "parameters": {"data": file}})).await?;
    expect_run_on(api, &id, node).await;
    let path = format!("/v1/executions/{id}/files");
    let listed = api.get(&path).await?;
    let output = listed.as_array().into_iter().flatten().find(|file| file["name"] == "upper");
    let output = output.and_then(|file| file["$file"].as_str()).with_context(|| listed.to_string())?;
    assert_eq!(api.call(reqwest::Method::GET, &format!("{path}/{output}"), None).await?.text, "TRUE");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn work_stays_in_its_pool_and_users_take_turns() -> Result<()> {
    let options = TestClusterOptions { nodes: 1, ..TestClusterOptions::default() };
    let Some(mut lab) = TestCluster::start(options.with_long_sessions()).await? else { return Ok(()) };
    let zoned = lab.prepare_node(&["runner", "sensors"])?;
    lab.nodes[zoned].env = vec![("SQUALL_RUNNERS__POOLS", "[dmz]"), ("SQUALL_RUNNERS__MAX_CONCURRENT", "1")];
    lab.restart(zoned).await?;
    let (api, outside, inside) = (lab.admin(0).await, lab.nodes[0].name.clone(), lab.nodes[zoned].name.clone());
    for node in &lab.nodes {
        let pack = node.dir.join("data/packs/lab");
        write(&pack, "pack.yaml", &manifest("lab", "1.0.0", ""))?;
        write(&pack, "actions/upper.yaml", UPPER)?;
        write(&pack, "sensors/idle.py", SENSOR)?;
        write(&pack, "sensors/plain.yaml", "class_name: Plain\nentry_point: idle.py")?;
        write(&pack, "sensors/zoned.yaml", "class_name: Zoned\nentry_point: idle.py\npool: dmz")?;
    }
    api.post("/v1/packs/register", &json!({"packs": ["lab"]})).await?;
    let (plain_state, zoned_state) = ("/v1/sensortypes/lab.Plain/state", "/v1/sensortypes/lab.Zoned/state");
    until(&api, plain_state, |sensor| sensor["state"] == "running" && sensor["node"] == outside).await;
    until(&api, zoned_state, |sensor| sensor["state"] == "running" && sensor["node"] == inside).await;
    let noop = |pool: &str| request(&api, json!({"action": "core.noop", "pool": pool}));
    expect_run_on(&api, &noop("dmz").await?, &inside).await;
    pass_files(&api, &inside).await?;

    // Without its node, the pool's work waits and says why.
    lab.stop(zoned, TEST_TIMEOUT).await?;
    let waiting = noop("dmz").await?;
    until(&api, &format!("/v1/executions/{waiting}/wait"), |wait| wait["reason"] == "no_runner").await;
    until(&api, zoned_state, |sensor| sensor["last_error"].to_string().contains("waits for a node of pool")).await;
    expect_run_on(&api, &noop("default").await?, &outside).await;

    // When the node is back, a user who came last doesn't wait for the flood of another.
    let mut last = String::new();
    for _ in 0..FLOOD {
        last = noop("dmz").await?;
    }
    let other = request(&api, json!({"action": "core.noop", "pool": "dmz", "user": "ann"})).await?;
    assert_eq!(api.get("/v1/pools/dmz").await?["waiting"], FLOOD + 2);
    lab.restart(zoned).await?;
    for id in [&waiting, &other, &last] {
        expect_run_on(&api, id, &inside).await;
    }
    let ended = api.finished(&other, TEST_TIMEOUT).await["end_timestamp"].take();
    let all = api.get("/v1/executions?status=succeeded&limit=-1&include_attributes=end_timestamp").await?;
    let is_earlier = |execution: &&Value| execution["end_timestamp"].as_str() < ended.as_str();
    let earlier = all.as_array().context("no list")?.iter().filter(is_earlier).count();
    assert!(earlier < FLOOD / 4, "{earlier} executions ran first");
    until(&api, zoned_state, |sensor| sensor["state"] == "running" && sensor["node"] == inside).await;

    // Without the broker, each runner takes the work of its own pools. A request outlasts the node that accepted it.
    lab.rabbit.brokers[0].process.kill()?;
    expect_run_on(&api, &noop("dmz").await?, &inside).await;
    let waiting = noop("dmz").await?;
    expect_run_on(&api, &noop("default").await?, &outside).await;
    lab.kill(0);
    lab.rabbit.brokers[0].start()?;
    lab.restart(0).await?;
    expect_run_on(&api, &waiting, &inside).await;
    Ok(())
}
