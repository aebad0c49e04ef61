//! Each kind of fault strikes once while clients work, and no guarantee is violated. `squall-jepsen run` does the same by
//! chance and for longer, and also judges times, for which tests on busy machines are too slow. Rolling restarts are in
//! `cluster_members.rs`, and slow procedures and workloads in `operators/under_load.rs`. The faults that need standbys of PostgreSQL are
//! left to `squall-jepsen run`.
//!
//! `SQUALL_TEST_SEED` replays the random choices of a run.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use clap::ValueEnum;
use e2e::seed;
use jepsen::installation::namespaces::Namespaces;
use jepsen::monitoring::{Monitoring, Prometheus};
use jepsen::nemesis::Nemesis;
use jepsen::report;
use jepsen::run::{RunOptions, RunRecord, Schedule, run};
use jepsen::test_cluster::{Backend, SshHosts, TestClusterOptions};
use jepsen::workload::WorkloadKind;

/// Returns the workloads of most rounds, and further ones. Floods need few slots, and rollouts have rounds of their own.
/// Not every round has time for `fleet` and `alerts`.
pub fn usual_workloads_and(further: &[WorkloadKind]) -> Vec<WorkloadKind> {
    use WorkloadKind::{Alerts, Fleet, Floods, Rollouts};
    let is_chosen = |kind: &WorkloadKind| further.contains(kind) || !matches!(kind, Floods | Rollouts | Fleet | Alerts);
    WorkloadKind::value_variants().iter().copied().filter(is_chosen).collect()
}

pub async fn run_round(
    test: &str,
    options: TestClusterOptions,
    workloads: Vec<WorkloadKind>,
    nemeses: &[&[Nemesis]],
) -> Result<()> {
    if workloads.contains(&WorkloadKind::Fleet) && !SshHosts::is_installed() {
        reference::skip(reference::Missing::Program("sshd"));
        return Ok(());
    }
    let Some(mut installation) = Namespaces::start(options, None).await? else { return Ok(()) };
    let options = RunOptions {
        seed: seed(),
        workloads,
        schedule: Schedule::InOrder(nemeses.iter().map(|nemeses| nemeses.to_vec()).collect()),
        calm_time: Duration::from_secs(3),
        // Longer than a node's session, so that others take over.
        fault_time: Duration::from_secs(4)..Duration::from_secs(5),
        pause_time: Duration::from_millis(500)..Duration::from_secs(1),
        monitoring: if Prometheus::is_installed() { Monitoring::UntilRaised } else { Monitoring::Off },
    };
    let record = RunRecord { ignores_times: true, ..run(&mut installation, &options).await? };
    let violations = record.check(true);
    let command = format!("SQUALL_TEST_SEED={} cargo nextest run -p jepsen {test}", options.seed);
    let page = report::write(&record, &violations, &command, &Path::new(env!("CARGO_TARGET_TMPDIR")).join(test))?;
    assert!(violations.is_empty(), "{}: {violations:#?}", page.display());
    Ok(())
}

/// The round that every change must pass: one fault each of a node, of the network and of a server.
#[tokio::test(flavor = "multi_thread")]
async fn short_round() -> Result<()> {
    let nemeses: [&[Nemesis]; 3] = [&[Nemesis::Kill], &[Nemesis::PartitionNode], &[Nemesis::Postgresql]];
    run_round("short_round", TestClusterOptions::default(), usual_workloads_and(&[WorkloadKind::Fleet]), &nemeses).await
}

#[tokio::test(flavor = "multi_thread")]
async fn faults_of_nodes_and_networks() -> Result<()> {
    let options = TestClusterOptions {
        disk_size: Some("200m".to_owned()),
        has_own_clocks: true,
        ..TestClusterOptions::default()
    };
    // Times aren't judged here, so a fault of the network and one of a machine can strike together.
    let nemeses: [&[Nemesis]; 14] = [
        &[Nemesis::PowerOff],
        &[Nemesis::Kill],
        &[Nemesis::Pause],
        &[Nemesis::PartitionNode],
        &[Nemesis::PartitionRing, Nemesis::RebootHost],
        &[Nemesis::PartitionHosts, Nemesis::DropConnections],
        &[Nemesis::PartitionOneWay, Nemesis::Clock],
        &[Nemesis::Loss, Nemesis::SlowDisk],
        &[Nemesis::Delay, Nemesis::FullDisk],
        &[Nemesis::Rejoin],
        &[Nemesis::Drain],
        &[Nemesis::LoseMajority],
        &[Nemesis::PauseAll],
        &[Nemesis::PowerOffAll],
    ];
    run_round("faults_of_nodes_and_networks", options, usual_workloads_and(&[WorkloadKind::Fleet]), &nemeses).await
}

#[tokio::test(flavor = "multi_thread")]
async fn faults_of_servers() -> Result<()> {
    let options = TestClusterOptions { mongo_members: 3, backend: Backend::Redis, ..TestClusterOptions::default() };
    let nemeses: [&[Nemesis]; 6] = [
        &[Nemesis::Mongodb],
        &[Nemesis::Rabbitmq],
        &[Nemesis::MemoryAlarm],
        &[Nemesis::StrayNode],
        &[Nemesis::Postgresql],
        &[Nemesis::Redis],
    ];
    run_round("faults_of_servers", options, usual_workloads_and(&[]), &nemeses).await
}

#[tokio::test(flavor = "multi_thread")]
async fn faults_of_zookeeper() -> Result<()> {
    let options = TestClusterOptions { backend: Backend::ZooKeeper, ..TestClusterOptions::default() };
    run_round("faults_of_zookeeper", options, usual_workloads_and(&[]), &[&[Nemesis::Zookeeper, Nemesis::DiskAlarm]])
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn rollouts_outlast_a_cold_start() -> Result<()> {
    let workloads = vec![WorkloadKind::Rollouts, WorkloadKind::Timers];
    let nemeses: [&[Nemesis]; 2] = [&[Nemesis::ColdStart], &[Nemesis::Kill]];
    run_round("rollouts_outlast_a_cold_start", TestClusterOptions::default(), workloads, &nemeses).await
}

/// A node with a full disk can't unpack the revisions that are deployed meanwhile.
#[tokio::test(flavor = "multi_thread")]
async fn rollouts_outlast_full_disks() -> Result<()> {
    let options = TestClusterOptions { disk_size: Some("200m".to_owned()), ..TestClusterOptions::default() };
    let nemeses: [&[Nemesis]; 6] = [&[Nemesis::FullDisk]; 6];
    run_round("rollouts_outlast_full_disks", options, vec![WorkloadKind::Rollouts], &nemeses).await
}
