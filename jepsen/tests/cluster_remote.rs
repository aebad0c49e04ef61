//! Another node ends the remote command of a killed one.

use std::time::Duration;

use anyhow::{Context, Result};
use e2e::eventually;
use jepsen::test_cluster::{TestCluster, TestClusterOptions};
use serde_json::json;
use test_support::is_alive;
use test_support::sshd::{Sshd, USER};

const TEST_TIMEOUT: Duration = Duration::from_secs(90);

#[tokio::test(flavor = "multi_thread")]
async fn remote_command_ends_before_its_execution_is_abandoned() -> Result<()> {
    let options = TestClusterOptions { nodes: 1, ..TestClusterOptions::default() };
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    let (address, sudoers) = (lab.network.servers(), format!("{USER} ALL=(ALL) NOPASSWD: ALL"));
    let config = format!("ListenAddress {address}\nAllowUsers {USER}");
    let Some(sshd) = Sshd::with("127.0.0.1", &config, Some(&sudoers)) else { return Ok(()) };
    let runners = [lab.prepare_node(&["runner"])?, lab.prepare_node(&["runner"])?];
    for node in runners {
        lab.nodes[node].env = vec![("SQUALL_RUNNERS__POOLS", "[dmz]"), ("SQUALL_SSH__HOST_KEYS", "off")];
        lab.restart(node).await?;
    }
    let parameters = json!({
        "hosts": address, "port": sshd.port, "username": USER, "private_key": sshd.key(), "cwd": sshd.at(""),
        "cmd": "sudo sh -c 'echo $$ >pid; while [ -e pid ]; do sleep 0.1; done' && echo patched",
    });
    let api = lab.admin(0).await;
    let requested =
        api.post("/v1/executions", &json!({"action": "core.remote", "pool": "dmz", "parameters": parameters})).await?;
    let id = requested["id"].as_str().context("no id")?;
    let read_pid = || async { std::fs::read_to_string(sshd.at("pid")).ok()?.trim().parse::<u32>().ok() };
    let pid = eventually("the command runs", TEST_TIMEOUT, read_pid).await;
    let running = api.get(&format!("/v1/executions/{id}")).await?;
    let holder = lab.nodes.iter().position(|node| running["liveaction"]["runner_info"]["hostname"] == node.name);
    lab.kill(holder.context("no node runs it")?);

    let done = api.finished(id, TEST_TIMEOUT).await;
    assert!(done["status"] == "abandoned" && done["result"].get("may_still_run_on").is_none(), "{done}");
    assert!(!is_alive(pid));
    Ok(())
}
