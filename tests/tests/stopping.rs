//! A node that is told to stop while actions run.

use std::time::Duration;

use anyhow::Result;
use e2e::{Node, NodeOptions, eventually};
use nix::sys::signal::Signal;
use serde_json::json;

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn ports_stay_open_until_the_last_action_has_ended() -> Result<()> {
    let env = [("SQUALL_NODE__STOP_TIMEOUT", "10m"), ("SQUALL_LOG__LEVEL", "warn,runners::worker=info")];
    let env = env.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    let node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;
    let id = api.run("core.local", json!({"cmd": "sleep 600", "timeout": 600})).await?;
    let path = format!("/v1/executions/{id}");
    eventually("it runs", TEST_TIMEOUT, || async { (api.get(&path).await.ok()?["status"] == "running").then_some(()) })
        .await;
    node.signal(Signal::SIGTERM);
    let is_waiting = || async { node.log().contains("waiting for running actions").then_some(()) };
    eventually("the node waits for its action", TEST_TIMEOUT, is_waiting).await;
    assert_eq!(api.health("serving").await?.status, 503);
    assert!(api.health("ready").await?.text.contains("stopping"));
    assert!(
        reqwest::get(format!("{}/metrics", node.base)).await?.text().await?.contains("squall_executions_running 1")
    );
    assert_eq!(api.get(&path).await?["status"], "running");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn workflow_names_the_task_that_was_cut_off() -> Result<()> {
    let env = vec![("SQUALL_NODE__STOP_TIMEOUT".to_owned(), "10ms".to_owned())];
    let mut node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;
    let definition = "version: 1.0\ntasks: {slow: {action: core.local, input: {cmd: sleep 600, timeout: 600}}}";
    let files = json!([{"file_path": "workflows/cut.yaml", "content": definition}]);
    let action =
        json!({"name": "cut", "runner_type": "orquesta", "entry_point": "workflows/cut.yaml", "data_files": files});
    api.post("/v1/actions", &action).await?;
    let id = api.run("default.cut", json!({})).await?;
    eventually("the task runs", TEST_TIMEOUT, || async {
        api.get("/v1/executions?action=core.local&status=running").await.ok()?.get(0).map(drop)
    })
    .await;
    node.stop(TEST_TIMEOUT).await?;
    node.restart().await?;
    let execution = node.admin().await?.finished(&id, TEST_TIMEOUT).await;
    let error = &execution["result"]["errors"][0];
    assert_eq!(error["task_id"], "slow", "{execution}");
    assert!(error["message"].as_str().is_some_and(|message| message.contains("abandoned")), "{error}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn running_commands_end_with_a_killed_node() -> Result<()> {
    let mut node = Node::start().await?;
    let api = node.admin().await?;
    let has_ended = |pid: u32| std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default().is_empty();
    let mut pids = Vec::new();
    for (cmd, status) in [
        ("sleep 600 >&- 2>&- & echo $!", "succeeded"),
        ("sleep 600 & echo $!; wait", "running"),
        // It has a process group of its own.
        ("timeout 600 sh -c 'echo $$; exec sleep 600'; true", "running"),
    ] {
        let path = format!("/v1/executions/{}", api.run("core.local", json!({"cmd": cmd, "timeout": 600})).await?);
        let pid = || async {
            (api.get(&path).await.ok()?["status"] == status).then_some(())?;
            api.text(&format!("{path}/output?existing_only=true")).await.ok()?.trim().parse::<u32>().ok()
        };
        pids.push(eventually(cmd, TEST_TIMEOUT, pid).await);
    }
    node.kill();
    eventually("the running commands end", TEST_TIMEOUT, || async {
        pids[1..].iter().copied().all(has_ended).then_some(())
    })
    .await;
    // What a completed action has left in the background isn't touched.
    assert!(!has_ended(pids[0]));
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(pids[0].cast_signed()), Signal::SIGKILL)?;
    Ok(())
}
