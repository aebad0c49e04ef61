//! Rounds of the fault lab whose procedures or workloads take too long for `faults.rs`.

use anyhow::Result;
use jepsen::nemesis::Nemesis;
use jepsen::test_cluster::TestClusterOptions;
use jepsen::workload::WorkloadKind::{Alerts, Fleet};

use crate::faults::{run_round, usual_workloads_and};

#[tokio::test(flavor = "multi_thread")]
async fn all_nodes_restart_and_a_backup_is_restored() -> Result<()> {
    let nemeses: [&[Nemesis]; 2] = [&[Nemesis::RequestRestartAll], &[Nemesis::Restore]];
    let workloads = usual_workloads_and(&[Fleet, Alerts]);
    run_round("all_nodes_restart_and_a_backup_is_restored", TestClusterOptions::default(), workloads, &nemeses).await
}

#[tokio::test(flavor = "multi_thread")]
async fn fleet_and_alerts_outlast_faults_of_servers_and_machines() -> Result<()> {
    let options = TestClusterOptions {
        mongo_members: 3,
        disk_size: Some("200m".to_owned()),
        has_own_clocks: true,
        ..TestClusterOptions::default()
    };
    let nemeses: [&[Nemesis]; 7] = [
        &[Nemesis::Mongodb],
        &[Nemesis::Rabbitmq],
        &[Nemesis::Postgresql],
        &[Nemesis::FullDisk],
        &[Nemesis::RequestRestartAll],
        &[Nemesis::Clock],
        &[Nemesis::Kill],
    ];
    run_round("fleet_and_alerts_outlast_faults_of_servers_and_machines", options, vec![Fleet, Alerts], &nemeses).await
}
