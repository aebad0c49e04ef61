//! Rounds of the fault lab whose procedures take too long for `faults.rs`.

use anyhow::Result;
use jepsen::nemesis::Nemesis;
use jepsen::test_cluster::TestClusterOptions;

use crate::faults::nothing_is_violated;

#[tokio::test(flavor = "multi_thread")]
async fn all_nodes_restart_and_a_backup_is_restored() -> Result<()> {
    let nemeses: [&[Nemesis]; 2] = [&[Nemesis::RequestRestartAll], &[Nemesis::Restore]];
    nothing_is_violated("all_nodes_restart_and_a_backup_is_restored", TestClusterOptions::default(), &nemeses).await
}
