//! While a server is unavailable, readiness names it. Without the store the API answers 503, never an empty 200; without
//! any other server it keeps serving. Afterwards the nodes recover by themselves. `faults.rs` checks that nothing is lost
//! meanwhile.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use e2e::{Api, eventually};
use jepsen::test_cluster::{Backend, TestCluster, TestClusterOptions};
use reqwest::Method;
use serde_json::json;

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Waits until `/healthz/ready` of every node answers 503 and names the server.
async fn all_miss(clients: &[Api], what: &str) {
    for api in clients {
        eventually(&format!("readiness says that {what} is missing"), TEST_TIMEOUT, || async {
            let reply = api.health("ready").await.ok()?;
            (reply.status == 503 && reply.text.contains(what)).then_some(())
        })
        .await;
    }
}

/// Waits until all nodes are ready and run executions.
async fn all_work(lab: &TestCluster, clients: &[Api]) {
    for (index, api) in clients.iter().enumerate() {
        lab.wait_ready(index, Duration::from_secs(60)).await;
        runs(api).await;
    }
}

/// Requests an execution and waits until it has succeeded.
async fn runs(api: &Api) {
    let id =
        eventually("a node takes an execution", TEST_TIMEOUT, || async { api.run("core.noop", json!({})).await.ok() })
            .await;
    assert_eq!(api.finished(&id, TEST_TIMEOUT).await["status"], "succeeded");
}

/// Checks that nodes run executions, and notice each other's changes.
async fn serves_without_bus(clients: &[Api]) -> Result<()> {
    let action = json!({"pack": "default", "name": "cached", "runner_type": "noop", "enabled": true});
    clients[0].post("/v1/actions", &action).await?;
    let id = clients[1].run("default.cached", json!({})).await?;
    assert_eq!(clients[2].finished(&id, TEST_TIMEOUT).await["status"], "succeeded");
    let deleted = clients[0].call(Method::DELETE, "/v1/actions/default.cached", None).await?;
    assert_eq!(deleted.status, 204, "{}", deleted.text);
    // Sooner than a node refreshes its caches anyway.
    eventually("another node knows that the action is gone", TEST_TIMEOUT / 2, || async {
        let body = json!({"action": "default.cached"});
        (clients[1].call(Method::POST, "/v1/executions", Some(&body)).await.ok()?.status == 400).then_some(())
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_servers_are_named_and_nodes_recover() -> Result<()> {
    let options = TestClusterOptions { mongo_members: 3, backend: Backend::Redis, ..TestClusterOptions::default() };
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    let clients = [lab.admin(0).await, lab.admin(1).await, lab.admin(2).await];

    // Without a majority, MongoDB takes no writes.
    let primary = lab.mongo.wait_for_primary()?;
    let others: Vec<usize> = (0..3).filter(|member| *member != primary).collect();
    for member in &others {
        lab.mongo.members[*member].process.pause()?;
    }
    all_miss(&clients, "store").await;
    eventually("the API answers 503", TEST_TIMEOUT, || async {
        let reply = clients[0].get_raw("/v1/executions?limit=1").await.ok()?;
        (reply.status == 503 && reply.headers.contains_key("retry-after")).then_some(())
    })
    .await;
    for member in &others {
        lab.mongo.members[*member].process.resume()?;
    }
    all_work(&lab, &clients).await;

    lab.rabbit.brokers[0].process.kill()?;
    all_miss(&clients, "bus").await;
    serves_without_bus(&clients).await?;
    lab.rabbit.brokers[0].start()?;
    all_work(&lab, &clients).await;

    lab.postgres.stop_fast()?;
    all_miss(&clients, "workflow").await;
    lab.postgres.start()?;
    all_work(&lab, &clients).await;

    lab.redis.as_mut().context("there is no Redis")?.process.kill()?;
    all_miss(&clients, "coordinator").await;
    // Only executions with a concurrency policy wait.
    runs(&clients[0]).await;
    lab.redis.as_mut().context("there is no Redis")?.start()?;
    all_work(&lab, &clients).await;
    Ok(())
}

/// Returns the text with which a node first tells the load balancer to use another one.
async fn first_refusal(api: &Api) -> String {
    eventually("the node stops serving", TEST_TIMEOUT, || async {
        api.health("serving").await.ok().filter(|reply| reply.status == 503).map(|reply| reply.text)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn node_without_its_network_stops_serving_early_and_others_report_it_briefly() -> Result<()> {
    let Some(lab) = TestCluster::start(TestClusterOptions::default()).await? else { return Ok(()) };
    let (api, link) = (lab.admin(0).await, lab.network.link(0));
    // The refusal is replaced by the one about the store after some seconds, which a busy machine can miss.
    let end = Instant::now() + TEST_TIMEOUT * 3;
    loop {
        link.drop_incoming(&[lab.network.servers(), lab.network.address(1), lab.network.address(2)])?;
        let refusal = first_refusal(&api).await;
        let is_reported = || lab.nodes[1..].iter().any(|node| node.log().contains("a node doesn't answer"));
        eventually("another node reports it", TEST_TIMEOUT, || async { is_reported().then_some(()) }).await;
        link.heal();
        eventually("the node serves again", TEST_TIMEOUT, || async {
            (api.health("serving").await.ok()?.status == 200).then_some(())
        })
        .await;
        if refusal.contains("cut off") {
            break;
        }
        assert!(Instant::now() < end, "the node waits until the store counts as unavailable: {refusal}");
    }
    for node in &lab.nodes {
        let log = node.log();
        let noise = log.lines().find(|line| line.contains("heartbeat::worker") || line.contains("PRECONDITION_FAILED"));
        assert_eq!(noise, None, "{}", node.name);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn node_without_its_store_leaves_the_load_balancer_before_it_refuses_calls() -> Result<()> {
    let Some(lab) = TestCluster::start(TestClusterOptions::default()).await? else { return Ok(()) };
    let (api, link) = (lab.admin(0).await, lab.network.link(0));
    // A busy machine can miss the second between the two, or lose the group as well.
    let end = Instant::now() + TEST_TIMEOUT * 3;
    loop {
        link.drop_incoming(&[lab.network.servers()])?;
        let refusal = first_refusal(&api).await;
        link.heal();
        eventually("the node serves again", TEST_TIMEOUT, || async {
            (api.health("serving").await.ok()?.status == 200).then_some(())
        })
        .await;
        if refusal.contains("slow to answer") {
            return Ok(());
        }
        assert!(Instant::now() < end, "the node refuses calls without notice: {refusal}");
    }
}
