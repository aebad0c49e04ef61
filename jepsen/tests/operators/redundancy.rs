//! Lost redundancy shows everywhere. The members of each server share one host here, so `none` is their best state.

use anyhow::{Context, Result};
use e2e::repo::{manifest, write};
use e2e::smtp::SmtpServer;
use e2e::{Api, eventually};
use jepsen::test_cluster::{Backend, TestCluster, TestClusterOptions};
use serde_json::{Value, json};
use servers::{Etcd, ZooKeeper};

use super::support::TEST_TIMEOUT;

const ALL_HEALTHY: &str = "3 of 3 members healthy, 2 required.";
const ONE_FAILED: &str = "2 of 3 members healthy, 2 required.";

/// Waits until a component has a state, and its summary all of the texts.
async fn until(api: &Api, component: &str, state: &str, texts: &[&str]) {
    eventually(&format!("{component} is {state}: {texts:?}"), TEST_TIMEOUT, || async {
        let answer = api.get("/v1/cluster/redundancy").await.ok()?;
        let found = answer["components"].as_array()?.iter().find(|found| found["component"] == component)?;
        let summary = found["summary"].as_str()?;
        (found["state"] == state && texts.iter().all(|text| summary.contains(text))).then_some(())
    })
    .await;
}

async fn until_lost(api: &Api, component: &str, port: u16, fault: &str) {
    until(api, component, "lost", &[&format!(":{port} {fault}"), ONE_FAILED]).await;
}

async fn until_gauge(api: &Api, component: &str, state: &str, value: u8) {
    let line = format!("squall_redundancy{{component=\"{component}\",state=\"{state}\"}} {value}\n");
    eventually(&line, TEST_TIMEOUT, || async {
        let client = reqwest::Client::builder().no_proxy().timeout(TEST_TIMEOUT).build().ok()?;
        let metrics = client.get(format!("{}/metrics", api.base)).send().await.ok()?.text().await.ok()?;
        metrics.contains(&line).then_some(())
    })
    .await;
}

/// Returns the payloads of the events, the latest first.
async fn events(api: &Api) -> Result<Vec<Value>> {
    let events = api.get("/v1/triggerinstances?trigger=core.st2.cluster.redundancy").await?;
    Ok(events.as_array().context("no list")?.iter().map(|event| event["payload"].clone()).collect())
}

fn one_node() -> TestClusterOptions {
    let config = vec![("cluster", "redundancy_delay = \"1h\"".to_owned())];
    TestClusterOptions { nodes: 1, config, ..TestClusterOptions::default() }.with_long_sessions()
}

#[tokio::test(flavor = "multi_thread")]
async fn members_of_the_store_and_the_bus_are_named() -> Result<()> {
    let options = TestClusterOptions { mongo_members: 3, brokers: 3, ..one_node() };
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    let api = lab.admin(0).await;
    for component in ["store", "bus"] {
        until(&api, component, "none", &[ALL_HEALTHY, "share the host"]).await;
    }
    let secondary = (lab.mongo.wait_for_primary()? + 1) % 3;
    let (mongo, [broker, ..]) = (lab.mongo.members[secondary].port, lab.rabbit.brokers[2].ports());
    lab.mongo.members[secondary].process.pause()?;
    lab.rabbit.brokers[2].ctl(&["stop_app"])?;
    until_lost(&api, "store", mongo, "is unavailable").await;
    until_lost(&api, "bus", broker, "is unavailable").await;
    until_gauge(&api, "store", "lost", 1).await;

    let doctor =
        eventually("the doctor exits with 0", TEST_TIMEOUT, || async { lab.operate(0, &["doctor"]).ok() }).await;
    assert!(doctor.contains("WARN  redundancy: The cluster can't lose another machine."), "{doctor}");
    for report in [doctor, lab.operate(0, &["cluster", "status"])?] {
        println!("{report}");
        assert!([mongo, broker].iter().all(|port| report.contains(&format!(":{port} is unavailable"))));
        assert!(report.contains("Start MongoDB on") && report.contains("Start RabbitMQ on"));
    }
    let status: Value = serde_json::from_str(&lab.operate(0, &["cluster", "status", "--json"])?)?;
    assert_eq!(status["redundancy"]["state"], "lost");

    lab.mongo.members[secondary].process.resume()?;
    lab.rabbit.brokers[2].ctl(&["start_app"])?;
    for component in ["store", "bus"] {
        until(&api, component, "none", &[ALL_HEALTHY]).await;
        until_gauge(&api, component, "lost", 0).await;
    }
    assert!(events(&api).await?.is_empty(), "the loss was shorter than the delay");

    // Like a broker of another cluster, a virtual host knows none of the others' queues.
    let stray = &lab.rabbit.brokers[2];
    stray.ctl(&["add_vhost", "stray"])?;
    stray.ctl(&["set_permissions", "-p", "stray", "guest", ".*", ".*", ".*"])?;
    let urls = [lab.rabbit.brokers[0].url(), lab.rabbit.brokers[1].url(), stray.url_of("stray")];
    lab.options.env.push(("SQUALL_BUS__URLS".to_owned(), format!("{urls:?}")));
    lab.stop(0, TEST_TIMEOUT).await?;
    lab.launch(0)?;
    until_lost(&api, "bus", broker, "responds but isn't in a cluster").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn standbys_etcd_and_zookeeper_are_checked_without_privileges() -> Result<()> {
    if !Etcd::is_installed() {
        return Ok(());
    }
    let options = TestClusterOptions { postgres_standbys: 2, ..one_node() };
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    let (api, host) = (lab.admin(0).await, lab.network.servers());
    until(&api, "failover", "unknown", &[]).await;

    let mut etcd = Etcd::start_cluster(&lab.dir.join("etcd"), 3, &host)?;
    let mut keepers = ZooKeeper::start_ensemble(&lab.dir.join("keepers"), 3, &host)?;
    lab.postgres.execute("CREATE ROLE plain LOGIN")?;
    lab.postgres.execute("CREATE DATABASE plain OWNER plain")?;
    let urls = Vec::from_iter(etcd.iter().map(|member| format!("http://{}", member.address)));
    let ensemble = Vec::from_iter(keepers.iter().map(ZooKeeper::address)).join(",");
    lab.options
        .env
        .push(("SQUALL_WORKFLOW__URL".to_owned(), lab.standbys.url(&lab.postgres).replace("squall", "plain")));
    lab.options.config.push(("workflow", format!("etcd_urls = {urls:?}")));
    lab.options.config.push(("coordinator", format!("backend = \"zookeeper\"\nurl = \"zookeeper://{ensemble}\"")));
    lab.stop(0, TEST_TIMEOUT).await?;
    lab.restart(0).await?;
    for component in ["workflow", "failover", "coordinator"] {
        until(&api, component, "none", &[ALL_HEALTHY]).await;
    }
    etcd[0].process.kill()?;
    keepers[0].process.kill()?;
    until(&api, "failover", "lost", &[&format!("{} is unavailable", etcd[0].address), ONE_FAILED]).await;
    until_lost(&api, "coordinator", keepers[0].port, "is unavailable").await;
    etcd[1].process.kill()?;
    until(&api, "failover", "lost", &["0 of 3 members healthy"]).await;

    let standby = &mut lab.standbys.servers()[0];
    standby.execute("SELECT pg_wal_replay_pause()")?;
    lab.postgres.execute("SELECT pg_logical_emit_message(true, 'filler', repeat('x', 20000000))")?;
    until_lost(&api, "workflow", standby.port, "has fallen behind").await;
    standby.execute("SELECT pg_wal_replay_resume()")?;
    until(&api, "workflow", "none", &[ALL_HEALTHY]).await;
    standby.set("primary_slot_name", "missing")?;
    until_lost(&api, "workflow", standby.port, "responds but isn't replicating").await;
    standby.stop_fast()?;
    until_lost(&api, "workflow", standby.port, "is unavailable").await;
    standby.follow(&lab.postgres)?;
    until(&api, "workflow", "none", &[ALL_HEALTHY]).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_leader_causes_one_mail_and_its_return_another() -> Result<()> {
    let config = vec![("cluster", "redundancy_delay = \"10s\"".to_owned())];
    let options = TestClusterOptions { config, backend: Backend::Redis, ..TestClusterOptions::default() };
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    let Some(smtp) = SmtpServer::start_on(&lab.network.servers()).await? else { return Ok(()) };
    let api = lab.admin(0).await;
    until(&api, "raft", "ok", &[ALL_HEALTHY]).await;
    for component in ["bus", "workflow", "coordinator"] {
        until(&api, component, "unknown", &["only one address"]).await;
    }
    let earlier = eventually("a slow start is over", TEST_TIMEOUT, || async {
        events(&api).await.ok().filter(|events| events.first().is_none_or(|latest| latest["state"] != "lost"))
    })
    .await;
    for node in &lab.nodes {
        let pack = node.dir.join("data/packs/ops");
        write(&pack, "pack.yaml", &manifest("ops", "1.0.0", ""))?;
        for event in ["redundancy", "failed"] {
            let route = json!({"name": event, "mail": smtp.route("ops@example.test"), "events": [event]});
            write(&pack, &format!("routes/{event}.yaml"), &route.to_string())?;
        }
    }
    api.post("/v1/packs/register", &json!({"packs": ["ops"]})).await?;

    let leader = eventually("a node leads", TEST_TIMEOUT, || lab.leader(&api)).await;
    let api = api.at(&lab.nodes[(leader + 1) % 3].base);
    lab.kill(leader);
    let text = smtp.wait_for("Redundancy lost: Voting nodes").await.text;
    println!("{text}");
    assert!(text.contains(&format!("{} is unavailable", lab.nodes[leader].name)) && text.contains("Start Squall on"));
    eventually("the other node leads", TEST_TIMEOUT, || async {
        api.post("/v1/cluster/transfer", &json!({})).await.ok()
    })
    .await;
    lab.restart(leader).await?;
    smtp.wait_for("Recovered: cluster redundancy").await;
    let all = events(&api).await?;
    assert_eq!((all.len() - earlier.len(), smtp.mails().len()), (2, 2), "{all:#?}");
    assert_eq!(all[0]["since"], all[1]["since"]);
    Ok(())
}
