//! `squall restart` on the nodes of a cluster.

use anyhow::Result;
use e2e::eventually;
use jepsen::test_cluster::{TestCluster, TestClusterOptions};
use model::{Clock, SystemClock, Timestamp};

use crate::operators::support::{Gates, TEST_TIMEOUT, assert_ends_as};

/// Waits until a node has restarted `count` times. Returns the time at which its last stop began, and the time at which
/// it was ready again.
async fn until_restarted(lab: &TestCluster, index: usize, count: usize) -> (Timestamp, Timestamp) {
    eventually("the node restarts", TEST_TIMEOUT, || async {
        let log = lab.nodes[index].log();
        let time = |message: &str, skipped: usize| -> Option<Timestamp> {
            let line = log.lines().filter(|line| line.contains(message)).nth(skipped)?;
            line.split(' ').next()?.parse().ok()
        };
        time("run: stopping", count - 1).zip(time("the node is ready", count))
    })
    .await
}

async fn until_status(lab: &TestCluster, index: usize, text: &str) {
    eventually(text, TEST_TIMEOUT, || async {
        lab.operate(index, &["restart", "--status"]).ok().filter(|status| status.contains(text))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_restart_in_turn_and_only_beside_a_majority() -> Result<()> {
    let mut options = TestClusterOptions::default().with_long_sessions();
    options.config.push(("node", "stop_delay = \"1s\"".to_owned()));
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    lab.operate(0, &["cluster", "cordon", "n3"])?;
    let requests = [0, 1, 2].map(|index| lab.operator_command(index, &["restart", "--no-wait"]).spawn());
    for request in requests {
        assert!(request?.wait()?.success());
    }
    let mut absences = Vec::new();
    for index in 0..3 {
        absences.push(until_restarted(&lab, index, 1).await);
    }
    absences.sort();
    assert!(absences.is_sorted_by(|earlier, later| earlier.1 < later.0), "{absences:?}");

    // The request is pending before the others are lost.
    let api = lab.admin(0).await;
    let gates = Gates::new(&lab)?;
    let (step, job) = gates.run_on("n1", &api, "job").await?;
    lab.operate(0, &["restart", "--no-wait"])?;
    lab.kill_process(2);
    until_status(&lab, 0, "Down or cut off: n3.").await;
    lab.kill_process(1);
    until_status(&lab, 0, "no contact with a majority").await;
    gates.open(&step)?;
    assert_ends_as(&api, &job, "succeeded").await;
    lab.restart(1).await?;
    until_status(&lab, 0, "Down or cut off: n3.").await;
    let returned_at = SystemClock.now();
    lab.launch(2)?;
    assert!(until_restarted(&lab, 0, 2).await.0 > returned_at);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn one_of_two_nodes_restarts_while_the_other_is_up() -> Result<()> {
    let options = TestClusterOptions { nodes: 2, ..TestClusterOptions::default() }.with_long_sessions();
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    lab.stop(1, TEST_TIMEOUT).await?;
    assert!(lab.operate(0, &["restart", "--no-wait"])?.contains("once the other nodes have a majority"));
    lab.launch(1)?;
    until_restarted(&lab, 0, 1).await;
    Ok(())
}
