//! Actions of the pack `linux` on a remote host, here over a local sshd.

#[allow(dead_code)] // this test uses only a part
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use anyhow::{Context, Result};
use e2e::{Api, Node, NodeOptions};
use serde_json::{Value, json};
use test_support::sshd::Sshd;

async fn run(api: &Api, action: &str, parameters: Value) -> Result<Value> {
    let id = api.run(action, parameters).await?;
    Ok(api.finished(&id, Duration::from_secs(120)).await)
}

#[tokio::test(flavor = "multi_thread")]
async fn processes_are_found_and_a_high_load_is_diagnosed() -> Result<()> {
    let Some(sshd) = Sshd::start() else { return Ok(()) };
    let config = format!("Host box\n HostName 127.0.0.1\n Port {}\n User {}\n", sshd.port, sshd.user);
    std::fs::write(sshd.at("ssh_config"), config)?;
    let files = [("KEY_FILE", "key"), ("KNOWN_HOSTS", "known_hosts"), ("CONFIG_FILE", "ssh_config")];
    let env = files.map(|(key, file)| (format!("SQUALL_SSH__{key}"), sshd.at(file).display().to_string()));
    let node = Node::start_with(NodeOptions { env: env.to_vec() }).await?;
    let api = node.admin().await?;

    let own = node.pid().context("it runs")?.to_string();
    let criteria = "squall dev --lis+ten [0-9.]+:0 .*";
    let found = run(&api, "linux.check_processes", json!({"hosts": "box", "criteria": criteria})).await?;
    let processes = found["result"]["box"]["stdout"].as_object().with_context(|| found["result"].to_string())?;
    assert!(processes.contains_key(&own), "{processes:?}");
    assert!(processes.values().all(|line| line.as_str().is_some_and(|line| !line.contains("check_processes"))));
    let by_pid = json!({"hosts": "box", "search": "pid", "criteria": own});
    let found = run(&api, "linux.check_processes", by_pid).await?;
    let processes = found["result"]["box"]["stdout"].as_object().with_context(|| found["result"].to_string())?;
    assert_eq!(processes.keys().collect::<Vec<_>>(), [&own]);

    // The output must only contain these processes, although other lines contain the same numbers.
    let netstat = sshd.at("netstat");
    let lines = "tcp 0 0 a:80 b:* LISTEN 17/one\ntcp 0 0 a:17 b:* LISTEN 170/two\ntcp 0 0 a:1 b:* LISTEN 23/three";
    std::fs::write(&netstat, format!("#!/bin/sh\necho '{lines}'\n"))?;
    std::fs::set_permissions(&netstat, PermissionsExt::from_mode(0o755))?;
    let path = format!("{}:/usr/bin:/bin", sshd.directory.path().display());
    let given = json!({"hosts": "box", "pids": [17, "23; touch /tmp/x"], "env": {"PATH": path}});
    let found = run(&api, "linux.netstat_grep", given).await?;
    let expected = "tcp 0 0 a:80 b:* LISTEN 17/one\ntcp 0 0 a:1 b:* LISTEN 23/three";
    assert_eq!(found["result"]["box"]["stdout"], expected, "{}", found["result"]);

    let done = run(&api, "linux.diag_loadavg", json!({"hostname": "box"})).await?;
    assert_eq!(done["status"], "succeeded", "{}", done["result"]);
    let tasks = done["result"]["tasks"].as_array().context("tasks")?;
    let state = |name: &str| tasks.iter().find(|task| task["name"] == name).map(|task| task["state"].clone());
    for name in ["load", "waiting", "running", "connections", "report"] {
        assert_eq!(state(name), Some(json!("succeeded")), "{name}: {}", done["result"]);
    }
    let report = tasks.iter().find(|task| task["name"] == "report").context("a report")?;
    let file = report["result"]["result"].as_str().context("its file")?;
    let written: Value = serde_json::from_slice(&std::fs::read(file)?)?;
    assert!(written["load"]["box"]["stdout"]["15"].is_string(), "{written}");
    Ok(())
}
