//! A locked rollout and its rollback, while nodes are killed and frozen, and connections drop.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use e2e::eventually;
use e2e::rollout::{self, BATCHES, PATCH, ROLL_BACK, Rollout};
use jepsen::test_cluster::{TestCluster, TestClusterOptions};
use nix::sys::signal::Signal;
use test_support::sshd::Sshd;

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
