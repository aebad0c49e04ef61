//! Steps on hosts outlive a single node.

use std::time::Instant;

use anyhow::Result;
use e2e::rollout::{self, BATCHES, PATCH, ROLL_BACK, Rollout};
use e2e::{eventually, repo};
use serde_json::{Value, json};
use test_support::sshd::{Machine, NO_EXECUTION, Sshd, USER};

use crate::workflows::bed::{Bed, TEST_TIMEOUT, path, text};

async fn restart(bed: &mut Bed) -> Result<()> {
    bed.node.restart().await?;
    bed.api.base.clone_from(&bed.node.base);
    Ok(())
}

/// Starts a node that logs in to this server, with the action `older.job`.
async fn with_steps(sshd: &Sshd, steps: Value) -> Result<Bed> {
    let [key, known] = [sshd.key(), sshd.at("known_hosts")].map(|file| path(&file));
    let bed = Bed::with_settings(&[("SQUALL_SSH__KEY_FILE", &key), ("SQUALL_SSH__KNOWN_HOSTS", &known)]).await?;
    let host = format!("{}@127.0.0.1:{}", sshd.user, sshd.port);
    let mut action = json!({"name": "job", "steps": steps});
    for step in action["steps"].as_array_mut().unwrap() {
        step["host"] = host.clone().into();
    }
    let manifest = repo::manifest("older", "1.0.0", "edition: 2\n");
    bed.older_pack(&[("pack.yaml", &manifest), ("actions/job.yaml", &action.to_string())]).await?;
    Ok(bed)
}

async fn results(bed: &Bed, id: &str) -> Result<Vec<Value>> {
    let mut results = Vec::new();
    for task in bed.children(id).await? {
        results.push(bed.get(&text(&task["id"])).await["result"]["127.0.0.1"].take());
    }
    Ok(results)
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_and_rollback_survive_a_kill_a_stop_and_dropped_connections() -> Result<()> {
    let Some(sshd) = Sshd::start() else { return Ok(()) };
    // A stop that waited for the scripts would outlast the test.
    let mut bed = Bed::with_settings(&[("SQUALL_NODE__STOP_TIMEOUT", "1h")]).await?;
    rollout::prepare(&bed.api, &sshd, "127.0.0.1").await?;
    for (step, status, steps) in [(PATCH, "succeeded", &[PATCH][..]), (ROLL_BACK, "failed", &[PATCH, ROLL_BACK])] {
        let rollout = Rollout::start(&bed.api, &sshd, step == ROLL_BACK).await?;
        let [first, second, third] = &BATCHES;

        rollout.until_started(step, first).await;
        rollout.until_followed(&bed.api).await?;
        bed.node.kill();
        rollout.open(step, &first[..1])?;
        rollout.until_ended(step, &first[..1]).await;
        restart(&mut bed).await?;
        rollout.open(step, first)?;

        rollout.until_started(step, second).await;
        assert!(bed.node.stop(TEST_TIMEOUT).await?.success());
        restart(&mut bed).await?;
        rollout.until_followed(&bed.api).await?;
        rollout.open(step, second)?;

        rollout.until_started(step, third).await;
        sshd.drop_connections();
        rollout.until_followed(&bed.api).await?;
        rollout.open(step, third)?;
        rollout.check(&bed.api, status, steps).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn files_and_the_token_work_after_an_adoption() -> Result<()> {
    let Some(sshd) = Sshd::start() else { return Ok(()) };
    let mut bed = with_steps(&sshd, json!([{"name": "unused", "run": "true"}])).await?;
    let gate = path(&sshd.at("gate"));
    let cmd = format!(
        "echo >{gate}; while [ -e {gate} ]; do sleep 0.1; done; cp {{{{ data }}}} $SQUALL_OUTPUT_DIR/copy; \
         echo $ST2_ACTION_AUTH_TOKEN | tee {gate}.token"
    );
    let parameters =
        json!({"data": {"type": "file"}, "cmd": {"default": cmd, "immutable": true}, "durable": {"default": true}});
    let action =
        json!({"pack": "default", "name": "copy", "runner_type": "remote-shell-cmd", "parameters": parameters});
    bed.api.post("/v1/actions", &action).await?;
    let made = bed.ends("core.local", json!({"cmd": "seq 100000 >$SQUALL_OUTPUT_DIR/data"})).await?;
    let hosts = format!("{}@127.0.0.1:{}", sshd.user, sshd.port);
    let data = &made["result"]["files"]["data"];
    let id = bed.api.run("default.copy", json!({"hosts": hosts, "data": data})).await?;
    eventually("the command runs", TEST_TIMEOUT, || async { std::fs::metadata(&gate).ok() }).await;
    bed.node.kill();
    restart(&mut bed).await?;
    std::fs::remove_file(&gate)?;

    let done = bed.becomes(&id, "succeeded").await;
    assert_eq!(done["result"]["127.0.0.1"]["files"]["copy"]["size"], data["size"], "{done:#}");
    let token = std::fs::read_to_string(format!("{gate}.token"))?;
    let log = bed.api.text(&format!("/v1/executions/{id}/output")).await?;
    assert!(token.len() > 40 && !format!("{done}{log}").contains(token.trim()), "{done:#}\n{log}");
    assert_eq!(log, "********\n");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn steps_run_where_no_temporary_directory_allows_execution() -> Result<()> {
    let sudoers = format!("{USER} ALL=(ALL) NOPASSWD: ALL");
    let Some(sshd) = Sshd::on(Machine { mounts: NO_EXECUTION, ..Machine::default() }, "127.0.0.1", "", Some(&sudoers))
    else {
        return Ok(());
    };
    let steps = json!([
        {"name": "user", "run": "id -un"},
        {"name": "root", "sudo": true, "run": "id -un"},
        {"name": "tidy", "run": "trap 'trap \"\" TERM; kill 0' EXIT; echo tidy"},
        {"name": "long", "run": format!("#!/bin/sh\n#{}\necho long", "x".repeat(100_000))},
    ]);
    let bed = with_steps(&sshd, steps).await?;
    let done = bed.ends("older.job", json!({})).await?;
    let results = results(&bed, &text(&done["id"])).await?;
    assert_eq!(
        Vec::from_iter(results.iter().map(|result| text(&result["stdout"]))),
        [USER, "root", "tidy", "long"],
        "{results:?}"
    );
    assert!(results.iter().all(|result| result.get("not_durable").is_none()), "{results:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_run_names_the_host_and_continues_when_it_is_back() -> Result<()> {
    let Some(sshd) = Sshd::start() else { return Ok(()) };
    let gate = path(&sshd.at("gate"));
    let script = format!("echo >{gate}; while [ -e {gate} ]; do sleep 0.1; done; echo patched");
    let bed = with_steps(&sshd, json!([{"name": "patch", "run": script}])).await?;
    let outer = json!({"version": 1.0, "tasks": {"call": {"action": "older.job"}}});
    bed.workflow("outer", "orquesta", json!({}), &outer.to_string()).await?;
    let id = bed.api.run("default.outer", json!({})).await?;
    eventually("the script runs", TEST_TIMEOUT, || async { std::fs::metadata(&gate).ok() }).await;
    std::fs::rename(sshd.at("authorized"), sshd.at("revoked"))?;
    sshd.drop_connections();
    std::fs::remove_file(&gate)?;
    let message = "Waiting for host 127.0.0.1, where the script may still be running.";
    eventually("the run says why it waits", TEST_TIMEOUT * 2, || async {
        let shown = bed.api.st2(bed.dir.path()).args(["execution", "get", &id]).output().ok()?;
        String::from_utf8_lossy(&shown.stderr).contains(message).then_some(())
    })
    .await;
    std::fs::rename(sshd.at("revoked"), sshd.at("authorized"))?;
    bed.becomes(&id, "succeeded").await;
    let job = text(&bed.children(&id).await?[0]["id"]);
    assert_eq!(results(&bed, &job).await?[0]["stdout"], "patched");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn script_that_ends_in_time_succeeds_although_its_node_returns_after_the_timeout() -> Result<()> {
    let Some(sshd) = Sshd::start() else { return Ok(()) };
    let gate = path(&sshd.at("gate"));
    let script = format!("echo >{gate}; while [ -e {gate} ]; do sleep 0.1; done; echo patched");
    let mut bed = with_steps(&sshd, json!([{"name": "patch", "timeout": "10s", "run": script}])).await?;
    let id = bed.api.run("older.job", json!({})).await?;
    eventually("the script runs", TEST_TIMEOUT, || async { std::fs::metadata(&gate).ok() }).await;
    let started = Instant::now();
    bed.node.kill();
    std::fs::remove_file(&gate)?;
    eventually("the timeout passes", TEST_TIMEOUT, || async { (started.elapsed().as_secs() > 10).then_some(()) }).await;
    restart(&mut bed).await?;
    let done = bed.api.finished(&id, TEST_TIMEOUT).await;
    assert_eq!(done["status"], "succeeded", "{done:#}");
    assert_eq!(results(&bed, &id).await?[0]["stdout"], "patched");
    Ok(())
}
