//! Remote commands on real servers: their end before a cleanup, and their files.

use anyhow::Result;
use e2e::eventually;
use e2e::table::{lines, table};
use serde_json::{Value, json};
use test_support::sshd::{PASSWORD, Sshd, USER};

use crate::workflows::bed::{Bed, TEST_TIMEOUT, path, text};

fn address(sshd: &Sshd) -> String {
    format!("127.0.0.1:{}", sshd.port)
}

/// Starts a node and two servers. Also returns the parameters with which an action logs in to both.
async fn fleet() -> Result<Option<(Bed, [Sshd; 2], Value)>> {
    let start = || Sshd::with("127.0.0.1", "", Some(&format!("{USER} ALL=(ALL) ALL")));
    let (Some(first), Some(second)) = (start(), start()) else { return Ok(None) };
    second.authorize(&first.at("key.pub"));
    let known_hosts = path(&first.at("known_hosts"));
    let settings = [("SQUALL_SSH__KNOWN_HOSTS", known_hosts.as_str()), ("SQUALL_RUNNERS__CONFIRMATION_TIMEOUT", "1s")];
    let bed = Bed::with_settings(&settings).await?;
    let hosts = format!("{},{}", address(&first), address(&second));
    let login = json!({"hosts": hosts, "username": USER, "private_key": first.key(), "sudo_password": PASSWORD});
    Ok(Some((bed, [first, second], login)))
}

/// Creates the rule `alert`.
pub(super) async fn alert_on_failures(bed: &Bed) -> Result<()> {
    let trigger = json!({"type": "core.st2.execution.failed"});
    let rule = json!({"name": "alert", "enabled": true, "trigger": trigger, "action": {"ref": "core.noop"}});
    bed.api.post("/v1/rules", &rule).await?;
    Ok(())
}

/// Waits for an execution that matches a filter, and returns the latest.
pub(super) async fn latest(bed: &Bed, filter: &str) -> Value {
    let query = format!("/v1/executions?{filter}");
    let found = eventually(filter, TEST_TIMEOUT, || async { bed.api.get(&query).await.ok()?.get(0).cloned() });
    bed.get(&text(&found.await["id"])).await
}

#[tokio::test(flavor = "multi_thread")]
async fn killed_nodes_command_ends_before_the_cleanup_or_its_host_is_named() -> Result<()> {
    let Some((mut bed, [first, second], mut input)) = fleet().await? else { return Ok(()) };
    let lock = path(&first.at("lock"));
    let job = format!("echo >>{lock}; while [ -e {lock} ]; do sleep 0.1; done");
    input["cmd"] = format!("umask 022; flock -s {lock} sh -c '{job}' && echo patched").into();
    let inner = json!({"version": 1.0, "tasks": {"patch": {"action": "core.remote_sudo", "input": input}}});
    let undo = format!("flock -n {lock} echo <% outcome().may_still_run_on.join(' ') %>");
    let tasks = json!({"call": {"action": "default.inner"}, "undo": {"action": "core.local", "input": {"cmd": undo}}});
    let outer = json!({"version": 1.0, "tasks": tasks, "on_failure": ["undo"]});
    bed.workflow("inner", "orquesta", json!({}), &format!("{inner:#}")).await?;
    bed.workflow("outer", "orquesta", json!({}), &format!("{outer:#}")).await?;
    alert_on_failures(&bed).await?;

    let id = bed.api.run("default.outer", json!({})).await?;
    eventually("both jobs run", TEST_TIMEOUT, || async { std::fs::read(&lock).ok().filter(|lines| lines.len() == 2) })
        .await;
    bed.node.kill();
    // The servers share this machine's processes, so the first one ends both jobs.
    let unreachable = address(&second);
    drop(second);
    bed.node.restart().await?;
    bed.api.base.clone_from(&bed.node.base);
    bed.becomes(&id, "failed").await;

    let patch = latest(&bed, "action=core.remote_sudo").await;
    assert_eq!(patch["status"], "abandoned");
    assert_eq!(patch["result"]["may_still_run_on"], json!([unreachable]), "{patch:#}");
    assert_eq!(latest(&bed, "action=core.local").await["result"]["stdout"], unreachable);
    let alert = &latest(&bed, "rule=alert").await["trigger_instance"]["payload"];
    assert_eq!(alert["may_still_run_on"], json!([unreachable]));
    assert!(text(&alert["cause"]).ends_with(&format!("It may still be running on {unreachable}.")), "{alert}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn killed_nodes_command_ends_before_its_retry_and_a_success_still_names_hosts() -> Result<()> {
    let Some((mut bed, [first, second], mut input)) = fleet().await? else { return Ok(()) };
    let lock = path(&first.at("lock"));
    let job = format!("echo >>{lock}; while [ -e {lock} ]; do sleep 0.1; done");
    input["cmd"] =
        format!("if [ -e {lock}.again ]; then flock -n {lock} echo alone; else flock -s {lock} sh -c '{job}'; fi")
            .into();
    let handled = json!([{"when": "<% failed() %>", "do": "noop"}]);
    let patch = json!({"action": "core.remote_sudo", "input": input, "retry": {"count": 1}, "next": handled});
    let report = json!({"action": "core.echo", "input": {"message": "<% outcome().may_still_run_on.join(' ') %>"}});
    let inner = json!({"version": 1.0, "tasks": {"patch": patch}});
    let tasks = json!({"call": {"action": "default.inner"}, "report": report});
    let outer = json!({"version": 1.0, "tasks": tasks, "finally": ["report"]});
    bed.workflow("inner", "orquesta", json!({}), &format!("{inner:#}")).await?;
    bed.workflow("outer", "orquesta", json!({}), &format!("{outer:#}")).await?;

    let id = bed.api.run("default.outer", json!({})).await?;
    eventually("both jobs run", TEST_TIMEOUT, || async { std::fs::read(&lock).ok().filter(|lines| lines.len() == 2) })
        .await;
    bed.node.kill();
    std::fs::write(first.at("lock.again"), "")?;
    let unreachable = address(&second);
    drop(second);
    bed.node.restart().await?;
    bed.api.base.clone_from(&bed.node.base);
    let done = bed.api.finished(&id, TEST_TIMEOUT).await;
    assert_eq!(done["status"], "succeeded", "{}", done["result"]);
    assert_eq!(latest(&bed, "action=core.remote_sudo").await["result"][address(&first)]["stdout"], "alone");
    assert_eq!(latest(&bed, "action=core.echo").await["parameters"]["message"], unreachable);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn each_host_gets_the_files_and_returns_its_own() -> Result<()> {
    let Some((bed, servers, mut input)) = fleet().await? else { return Ok(()) };
    let cmd =
        "cd $SQUALL_OUTPUT_DIR; pwd; (cat {{ data }}; echo ${SSH_CONNECTION##* }) >'a copy'; ln -s x link; : >empty";
    let parameters = json!({"data": {"type": "file"}, "cmd": {"immutable": true, "default": cmd}});
    let action =
        json!({"pack": "default", "name": "copy", "runner_type": "remote-shell-cmd", "parameters": parameters});
    bed.api.post("/v1/actions", &action).await?;
    let made = bed.ends("core.local", json!({"cmd": "seq 400000 | tr '\\n' '\\0' >$SQUALL_OUTPUT_DIR/data"})).await?;
    let content = async |execution: &Value, file: &Value| {
        bed.api.text(&format!("/v1/executions/{}/files/{}", text(&execution["id"]), text(&file["$file"]))).await
    };
    let mut with_file = input.clone();
    with_file["data"] = made["result"]["files"]["data"].clone();
    let sent = content(&made, &with_file["data"]).await?;
    let done = bed.ends("default.copy", with_file).await?;
    assert_eq!(done["status"], "succeeded", "{done:#}");
    for sshd in &servers {
        let result = &done["result"][address(sshd)];
        let copy = &result["files"]["a_copy"];
        assert_eq!(copy["name"], format!("127.0.0.1_{}-a_copy", sshd.port));
        assert!(content(&done, copy).await? == format!("{sent}{}\n", sshd.port));
        assert_eq!(result["files"]["empty"]["size"], 0);
        assert_eq!(result["skipped_files"], json!({"link": "It is a link."}));
        assert!(!std::fs::exists(text(&result["stdout"]))?);
    }

    input["cmd"] = "cd $SQUALL_OUTPUT_DIR; echo text | tee 'a b' a_b last".into();
    let result = &bed.ends("core.remote", input.clone()).await?["result"][address(&servers[0])];
    assert!(result["failed"] == true && result["skipped_files"]["a_b"].is_string(), "{result}");
    assert_eq!(result["files"]["last"]["size"], 5);

    input["cmd"] = "cd $SQUALL_OUTPUT_DIR; pwd; truncate -s 300M large".into();
    let done = bed.ends("core.remote", input).await?;
    let result = &done["result"][address(&servers[0])];
    assert!(done["status"] == "failed" && text(&result["error"]).contains("the limit is 256 MiB"), "{done:#}");
    assert!(!std::fs::exists(text(&result["stdout"]))?);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_route_confirms_no_stop() -> Result<()> {
    let (Some(old), Some(new)) = (Sshd::start(), Sshd::start()) else { return Ok(()) };
    let (config, started) = (path(&old.at("ssh_config")), path(&old.at("started")));
    std::fs::write(&config, old.host_block("moved fixed"))?;
    let mut bed = Bed::with_settings(&[("SQUALL_SSH__CONFIG_FILE", &config), ("SQUALL_SSH__HOST_KEYS", "off")]).await?;
    let cmd = format!("echo >>{started}; while [ -e {started} ]; do sleep 0.1; done");
    let id = bed.api.run("core.remote", json!({"hosts": "moved,fixed", "cmd": cmd})).await?;
    eventually("both jobs run", TEST_TIMEOUT, || async {
        std::fs::read(&started).ok().filter(|lines| lines.len() == 2)
    })
    .await;
    bed.node.kill();
    std::fs::write(&config, new.host_block("moved") + &old.host_block("fixed"))?;
    bed.node.restart().await?;
    bed.api.base.clone_from(&bed.node.base);
    assert_eq!(bed.becomes(&id, "abandoned").await["result"]["may_still_run_on"], json!(["moved"]));
    assert_eq!(lines(&table(&bed.api, &id).await?), ["moved unknown ?", "fixed unknown ?"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn canceled_command_keeps_each_hosts_output() -> Result<()> {
    let Some((bed, servers, mut input)) = fleet().await? else { return Ok(()) };
    let lock = path(&servers[0].at("lock"));
    input["cmd"] =
        format!("seq 30000; echo on $SSH_CONNECTION; echo >>{lock}; while [ -e {lock} ]; do sleep 0.1; done").into();
    let id = bed.api.run("core.remote_sudo", input).await?;
    eventually("both jobs run", TEST_TIMEOUT, || async { std::fs::read(&lock).ok().filter(|lines| lines.len() == 2) })
        .await;
    bed.set(&id, "canceled").await?;
    let result = &bed.becomes(&id, "canceled").await["result"];
    assert!(result["message"] == "Action canceled by user." && result["user"].is_string(), "{result}");
    for sshd in &servers {
        assert!(text(&result[address(sshd)]["stdout"]).ends_with(&format!(" {}", sshd.port)), "{result}");
    }
    Ok(())
}
