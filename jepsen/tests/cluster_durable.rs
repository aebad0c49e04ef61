//! A locked rollout and its rollback, while nodes are killed and frozen, and connections drop.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use e2e::eventually;
use e2e::rollout::{self, BATCHES, PATCH, ROLL_BACK, Rollout};
use jepsen::test_cluster::{TestCluster, TestClusterOptions};
use nix::sys::signal::Signal;
use reqwest::Method;
use serde_json::json;
use test_support::fake_boot::FakeBoot;
use test_support::sshd::{Machine, Sshd, USER};

const TEST_TIMEOUT: Duration = Duration::from_secs(120);

/// Returns a node that follows one of the scripts.
async fn holder(lab: &TestCluster, rollout: &Rollout) -> Result<usize> {
    let holders = rollout.holders(&lab.admin(0).await).await?;
    lab.nodes.iter().position(|node| holders.contains(&node.name)).context("no node follows a script")
}

/// Waits until other nodes follow the scripts of one that was `lost` just now.
async fn until_adopted(lab: &TestCluster, rollout: &Rollout, lost: usize) -> Result<()> {
    let began = Instant::now();
    let api = lab.admin((lost + 1) % lab.nodes.len()).await;
    let name = &lab.nodes[lost].name;
    eventually("other nodes hold the scripts", TEST_TIMEOUT, || async {
        (!rollout.holders(&api).await.ok()?.contains(name)).then_some(())
    })
    .await;
    rollout.until_followed(&api).await?;
    println!("all scripts are followed {:.1?} after the loss of {name}", began.elapsed());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_and_rollback_survive_the_loss_of_each_node() -> Result<()> {
    let Some(mut lab) = TestCluster::start(TestClusterOptions::default()).await? else { return Ok(()) };
    let address = lab.network.servers();
    let Some(sshd) = Sshd::with("127.0.0.1", &format!("ListenAddress {address}\nAllowUsers root"), None) else {
        return Ok(());
    };
    rollout::prepare(&lab.admin(0).await, &sshd, &address).await?;
    for (step, status, steps) in [(PATCH, "succeeded", &[PATCH][..]), (ROLL_BACK, "failed", &[PATCH, ROLL_BACK])] {
        let rollout = Rollout::start(&lab.admin(0).await, &sshd, step == ROLL_BACK).await?;
        let [first, second, third] = &BATCHES;

        rollout.until_started(step, first).await;
        for node in 0..lab.nodes.len() {
            lab.kill(node);
            until_adopted(&lab, &rollout, node).await?;
            lab.restart(node).await?;
        }
        // This loss falls anywhere between the end of one batch and the start of the next.
        let node = holder(&lab, &rollout).await?;
        rollout.open(step, first)?;
        rollout.until_ended(step, first).await;
        lab.kill(node);

        rollout.until_started(step, second).await;
        lab.restart(node).await?;
        let node = holder(&lab, &rollout).await?;
        lab.signal(node, Signal::SIGSTOP);
        until_adopted(&lab, &rollout, node).await?;
        lab.signal(node, Signal::SIGCONT);
        lab.wait_ready(node, TEST_TIMEOUT).await;
        rollout.until_followed(&lab.admin(node).await).await?;
        rollout.open(step, second)?;

        rollout.until_started(step, third).await;
        sshd.drop_connections();
        rollout.until_followed(&lab.admin(0).await).await?;
        rollout.open(step, third)?;
        rollout.check(&lab.admin(0).await, status, steps).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_succeeds_if_only_one_node_reaches_the_hosts() -> Result<()> {
    let config = vec![("ssh", "connect_timeout = \"5s\"".to_owned())];
    let options = TestClusterOptions { config, ..TestClusterOptions::default() }.with_long_sessions();
    let Some(lab) = TestCluster::start(options).await? else { return Ok(()) };
    let address = lab.network.servers();
    let Some(sshd) = Sshd::with("127.0.0.1", &format!("ListenAddress {address}\nAllowUsers root"), None) else {
        return Ok(());
    };
    let api = lab.admin(0).await;
    rollout::prepare(&api, &sshd, &address).await?;
    let cut_off = |node: usize| lab.network.link(node).drop_from_port(sshd.port);
    // The node that enqueues an attempt again is the first to get its job, so it must be one that can't continue it.
    let recovering = eventually("a node recovers work", TEST_TIMEOUT, || lab.holder(&api, "backup-scheduler")).await;
    let first = (recovering + 1) % lab.nodes.len();
    let second = (recovering + 2) % lab.nodes.len();
    cut_off(recovering)?;
    cut_off(second)?;

    let rollout = Rollout::start(&api, &sshd, false).await?;
    rollout.open(PATCH, BATCHES.as_flattened())?;
    let copy = json!({"source_host": "host:web1", "source": sshd.at("web.pub"), "hosts": "host:web2", "destination": sshd.at("copy")});
    let mut copies = Vec::new();
    for _ in &lab.nodes {
        copies.push(api.run("core.copy", copy.clone()).await?);
    }
    for id in copies {
        let copied = api.finished(&id, TEST_TIMEOUT).await;
        assert_eq!(copied["status"], "succeeded", "{}", copied["result"]);
    }
    // Each batch may wait for both of the nodes that are cut off.
    api.finished(&rollout.id, 3 * TEST_TIMEOUT).await;
    rollout.check(&api, "succeeded", &[PATCH]).await?;

    let cmd = format!("touch {0}; while [ -e {0} ]; do sleep 0.1; done", sshd.at("started").display());
    let id = api.run("core.remote", json!({"hosts": "host:web1", "cmd": cmd, "durable": true, "timeout": 600})).await?;
    eventually("the script runs", TEST_TIMEOUT, || async { sshd.at("started").exists().then_some(()) }).await;
    // Its node must learn that the connection has ended, but can't open another.
    lab.network.link(first).drop_new_connections_to_port(sshd.port)?;
    lab.network.link(second).heal();
    sshd.drop_connections();
    std::fs::remove_file(sshd.at("started"))?;
    assert_eq!(api.finished(&id, 3 * TEST_TIMEOUT).await["status"], "succeeded");

    lab.network.link(first).heal();
    cut_off(first)?;
    cut_off(second)?;
    let id = api.run("core.remote", json!({"hosts": "host:web1", "cmd": "true", "durable": true})).await?;
    let failed = api.finished(&id, TEST_TIMEOUT).await;
    assert_eq!(failed["status"], "failed");
    assert!(failed["result"].to_string().contains("No connection within 5 seconds"), "{}", failed["result"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn work_that_passes_between_nodes_can_be_canceled_and_reboots_once() -> Result<()> {
    let config = vec![("ssh", "connect_timeout = \"5s\"".to_owned())];
    let options = TestClusterOptions { config, ..TestClusterOptions::default() }.with_long_sessions();
    let Some(lab) = TestCluster::start(options).await? else { return Ok(()) };
    let address = lab.network.servers();
    let boot = FakeBoot::default();
    let machine = Machine { mounts: &boot.mounts(), ..Machine::default() };
    let config = format!("ListenAddress {address}\nAllowUsers {USER}");
    let sudoers = format!("{USER} ALL=(ALL) NOPASSWD: ALL");
    let Some(sshd) = Sshd::on(machine, "127.0.0.1", &config, Some(&sudoers)) else { return Ok(()) };
    let api = lab.admin(0).await;
    rollout::prepare(&api, &sshd, &address).await?;
    let read = json!({"hosts": "host:web1", "cmd": "cat /proc/sys/kernel/random/boot_id"});
    let read = api.finished(&api.run("core.remote", read).await?, TEST_TIMEOUT).await;
    assert_eq!(read["result"]["web1"]["stdout"], "first", "{}", read["result"]);
    for node in 0..lab.nodes.len() {
        lab.network.link(node).drop_from_port(sshd.port)?;
    }
    let until_passed_on = async |id: &str| {
        let path = format!("/v1/executions/{id}/wait");
        let is_passed_on = || async { api.text(&path).await.ok().filter(|text| text.contains("another node to try")) };
        eventually("a node leaves the attempt", TEST_TIMEOUT, is_passed_on).await;
    };

    let cmd = format!("echo canceled >>{}", boot.requests_file().display());
    let canceled = api.run("core.remote", json!({"hosts": "host:web1", "cmd": cmd, "durable": true})).await?;
    until_passed_on(&canceled).await;
    api.call(Method::DELETE, &format!("/v1/executions/{canceled}"), None).await?;
    assert_eq!(api.finished(&canceled, TEST_TIMEOUT).await["status"], "canceled");

    let reboot = api.run("linux.reboot", json!({"hosts": "host:web1"})).await?;
    until_passed_on(&reboot).await;
    (0..lab.nodes.len()).for_each(|node| lab.network.link(node).heal());
    let boot_on_request = async {
        eventually("the reboot is requested", 2 * TEST_TIMEOUT, || async { boot.requests().pop() }).await;
        boot.boot("second");
        std::future::pending().await
    };
    let rebooted = tokio::select! {
        ended = api.finished(&reboot, TEST_TIMEOUT) => ended,
        never = boot_on_request => never,
    };
    assert_eq!(rebooted["status"], "succeeded", "{}", rebooted["result"]);
    assert_eq!(boot.requests(), ["0 first"]);
    Ok(())
}
