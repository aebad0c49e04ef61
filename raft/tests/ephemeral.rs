//! Nodes as an orchestrator runs them: they issue their own certificates, and learners come and go.

use std::time::Duration;

use raft::{Options, RaftGroup, Status, admin, pki};
use test_support::until;

use crate::common::{Cluster, TEST_TIMEOUT, leader, status, write};

const VOTERS: usize = 2;

fn options(cluster: &Cluster, node: usize, ephemeral_timeout: Option<Duration>) -> Options {
    let mut options = cluster.options(node);
    let own = options.cluster.as_mut().unwrap();
    (own.ca_key, own.is_self_issued) = (Some(cluster.ca().join("ca.key")), true);
    (own.bootstrap_expect, own.voter, own.ephemeral_timeout) = (VOTERS as u32, node < VOTERS, ephemeral_timeout);
    options
}

async fn start(options: Options) -> RaftGroup {
    let group = RaftGroup::open(options).await.unwrap();
    group.wait_ready(TEST_TIMEOUT).await.unwrap();
    group
}

fn has(status: &Status, name: &str) -> bool {
    status.members.iter().any(|member| member.name == name)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ephemeral_members_leave_expire_and_return_under_a_new_authority() {
    let cluster = Cluster::new(4);
    (0..4).for_each(|node| std::fs::remove_dir_all(cluster.path(node)).unwrap());
    let (long, short) = (Some(Duration::from_secs(3_600)), Some(Duration::from_secs(2)));
    assert!(RaftGroup::open(options(&cluster, 0, long)).await.unwrap_err().to_string().contains("ephemeral"));
    let all = [None, None, long, None].into_iter().enumerate();
    let groups = futures::future::join_all(all.map(|(node, timeout)| start(options(&cluster, node, timeout)))).await;
    let voters = &groups[..VOTERS];
    assert!(RaftGroup::open(options(&cluster, 2, long)).await.unwrap_err().to_string().contains("in use"));

    // Of two learners that stop, only the ephemeral one leaves.
    groups[3].shutdown().await;
    groups[2].shutdown().await;
    status(&voters[0], "n2 has left", |status| !has(status, "n2") && has(status, "n3")).await;

    // It returns with its directory, is cut off, and misses its removal and a change of the leader.
    let runner = start(options(&cluster, 2, short)).await;
    let block = |is_blocked| ["n0", "n1"].into_iter().for_each(|voter| runner.block_peer(voter, is_blocked));
    status(&voters[0], "n2 is back", |status| has(status, "n2")).await;
    block(true);
    status(&voters[0], "n2 has expired", |status| !has(status, "n2") && has(status, "n3")).await;
    voters[leader(voters).await].transfer_leader(None).await.unwrap();
    block(false);
    tokio::time::timeout(TEST_TIMEOUT, runner.removed()).await.unwrap();
    runner.shutdown().await;
    assert!(voters[0].refused_certificates().is_empty());

    // The authority is replaced in one step, by one of another name.
    let certificate = || std::fs::read(cluster.tls(0).cert).unwrap();
    let former = certificate();
    std::fs::remove_dir_all(cluster.ca()).unwrap();
    pki::init_ca(&cluster.ca(), "next").unwrap();
    until("a new certificate", TEST_TIMEOUT, async || certificate() != former).await;
    let runner = start(options(&cluster, 2, long)).await;
    write(&runner, "joined").await.unwrap();
    assert_eq!(admin::status(&cluster.address(2).to_string(), &cluster.tls(0)).await.unwrap().cluster_id, "test");
    runner.shutdown().await;
    futures::future::join_all(voters.iter().map(RaftGroup::shutdown)).await;
}
