//! `squall backup` and `squall restore` move all data from a single node to a cluster, and back.

use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Result, ensure};
use e2e::{Api, Node, NodeOptions, binary, eventually};
use jepsen::test_cluster::{TestCluster, TestClusterOptions};
use reqwest::Method;
use serde_json::{Value, json};

use crate::operators::support::{
    Gates, TEST_TIMEOUT, add_timer, add_workflow, assert_ends_as, timer_fires, until_reason,
};

fn squall(data_dir: &Path, arguments: &[&str]) -> Result<()> {
    let output = Command::new(binary("squall")).args(arguments).arg("--data-dir").arg(data_dir).output()?;
    ensure!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

async fn set_secret(api: &Api, name: &str) -> Result<()> {
    let set = api
        .call(Method::PUT, &format!("/v1/keys/{name}"), Some(&json!({"name": name, "value": name, "secret": true})))
        .await?;
    ensure!(set.status == 200, "{}", set.text);
    Ok(())
}

/// Returns the names of the secrets, after checking that each can be decrypted.
async fn secrets(api: &Api) -> Result<Vec<String>> {
    let keys: Vec<Value> = serde_json::from_value(api.get("/v1/keys?decrypt=true").await?)?;
    assert!(keys.iter().all(|key| key["name"] == key["value"]), "{keys:?}");
    let mut names: Vec<_> = keys.iter().filter_map(|key| key["name"].as_str().map(str::to_owned)).collect();
    names.sort();
    Ok(names)
}

/// Answers the inquiry for which a workflow waits.
async fn answer(api: &Api) -> Result<()> {
    let pending = || async { Some(api.get("/v1/inquiries").await.ok()?[0]["id"].as_str()?.to_owned()) };
    let id = eventually("an inquiry is pending", TEST_TIMEOUT, pending).await;
    let body = json!({"id": id, "response": {"continue": true}});
    let answered = api.call(Method::PUT, &format!("/v1/inquiries/{id}"), Some(&body)).await?;
    ensure!(answered.status == 200, "{}", answered.text);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_node_moves_into_a_cluster_and_back() -> Result<()> {
    let options = TestClusterOptions { nodes: 2, ..TestClusterOptions::default() }.with_long_sessions();
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    let archive = &lab.dir.join("backup.tar.gz").display().to_string();
    set_secret(&lab.admin(0).await, "replaced").await?;

    let single = Node::start().await?;
    let api = single.admin().await?;
    set_secret(&api, "single").await?;
    add_timer(&api, "tick").await?;
    let large = api.run("core.local", json!({"cmd": "seq 50000"})).await?;
    let result = assert_ends_as(&api, &large, "succeeded").await["result"].clone();
    let tasks = json!({
        "first": {"action": "core.ask", "next": [{"publish": [{"kept": "yes"}], "do": "second"}]},
        "second": {"action": "core.ask", "next": [{"do": "last"}]},
        "last": {"action": "core.noop"},
    });
    let definition = json!({"version": 1.0, "tasks": tasks, "output": [{"kept": "<% ctx().kept %>"}]});
    add_workflow(&api, "asks", "orquesta", &definition).await?;
    let workflow = api.run("default.asks", json!({})).await?;
    until_reason(&api, &workflow, "response").await;
    squall(&single.data_dir, &["backup", archive, "--with-key"])?;
    drop(single);

    lab.stop(0, TEST_TIMEOUT).await?;
    let refused = lab.operate(0, &["restore", archive]).unwrap_err().to_string();
    assert!(refused.contains("stop all nodes first"), "{refused}");
    lab.stop(1, TEST_TIMEOUT).await?;
    // Of two restores at once, one is refused.
    let other = lab.operator_command(1, &["restore", archive]).stderr(Stdio::null()).spawn()?;
    let is_first_done = lab.operate(0, &["restore", archive]).is_ok();
    assert_ne!(is_first_done, other.wait_with_output()?.status.success());
    lab.operate(usize::from(is_first_done), &["restore", archive, "--files-only"])?;
    lab.launch(0)?;
    lab.restart(1).await?;
    let api = lab.admin(1).await;
    assert_eq!(secrets(&api).await?, ["single"]);
    assert!(api.get(&format!("/v1/executions/{large}")).await?["result"] == result);
    timer_fires(&api).await;
    answer(&api).await?;
    eventually("the second task asks", TEST_TIMEOUT, || async {
        let children = api.get(&format!("/v1/executions/{workflow}/children")).await.ok()?;
        (children.as_array()?.len() == 2).then_some(())
    })
    .await;
    set_secret(&api, "cluster").await?;
    lab.wait_ready(0, TEST_TIMEOUT).await;
    lab.operate(0, &["backup", archive])?;

    let (data_dir, key) = (lab.dir.join("single"), lab.nodes[1].dir.join("data/datastore-key.json"));
    squall(&data_dir, &["restore", archive, "--key", &key.display().to_string()])?;
    let single = Node::start_in(&data_dir, NodeOptions::default()).await?;
    let api = single.admin().await?;
    assert_eq!(secrets(&api).await?, ["cluster", "single"]);
    assert!(api.get(&format!("/v1/executions/{large}")).await?["result"] == result);
    timer_fires(&api).await;
    answer(&api).await?;
    assert_eq!(assert_ends_as(&api, &workflow, "succeeded").await["result"]["output"], json!({"kept": "yes"}));
    let asked = api.run("default.asks", json!({})).await?;
    until_reason(&api, &asked, "response").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_refuse_a_store_whose_restore_was_interrupted() -> Result<()> {
    let options = TestClusterOptions { nodes: 1, ..TestClusterOptions::default() }.with_long_sessions();
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    let archive = &lab.dir.join("backup.tar.gz").display().to_string();
    set_secret(&lab.admin(0).await, "kept").await?;
    lab.operate(0, &["backup", archive])?;
    lab.stop(0, TEST_TIMEOUT).await?;

    // A foreign key makes the restore fail halfway through deleting the workflows.
    let marker = lab.nodes[0].dir.join("data/restore-incomplete");
    lab.postgres.execute("CREATE TABLE obstacle (a text, b bigint, FOREIGN KEY (a, b) REFERENCES squall.events)")?;
    let failed = lab.operate(0, &["restore", archive]).unwrap_err().to_string();
    lab.postgres.execute("DROP TABLE obstacle")?;
    assert!(failed.contains("the restore is incomplete"), "{failed}");
    // The other nodes of a cluster have no such file.
    std::fs::remove_file(marker)?;
    lab.launch(0)?;
    let node = &lab.nodes[0];
    eventually("the node refuses", TEST_TIMEOUT, || async { node.log().contains("hasn't finished").then_some(()) })
        .await;
    lab.kill_process(0);

    lab.operate(0, &["restore", archive])?;
    lab.restart(0).await?;
    assert_eq!(secrets(&lab.admin(0).await).await?, ["kept"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_holds_a_cluster_and_the_cleanups_of_its_workflows() -> Result<()> {
    let options = TestClusterOptions { nodes: 2, ..TestClusterOptions::default() }.with_long_sessions();
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    let api = lab.admin(0).await;
    let gates = Gates::new(&lab)?;
    let mut ids = Vec::new();
    for name in ["resumed", "forced"] {
        let undo = format!("undo-{name}");
        let task = |gate: &str| json!({"action": "core.local", "input": gates.step(gate)});
        let tasks = json!({"deploy": task(name), "undo": task(&undo)});
        add_workflow(&api, name, "orquesta", &json!({"version": 1.0, "on_failure": ["undo"], "tasks": tasks})).await?;
        ids.push(api.run(&format!("default.{name}"), json!({})).await?);
        gates.started(name).await;
        gates.open(&undo)?;
    }
    let archive = &lab.dir.join("backup.tar.gz").display().to_string();
    lab.operate(0, &["backup", archive])?;
    for (name, id) in ["resumed", "forced"].into_iter().zip(&ids) {
        gates.open(name)?;
        assert_ends_as(&api, id, "succeeded").await;
    }
    lab.stop(0, TEST_TIMEOUT).await?;
    lab.stop(1, TEST_TIMEOUT).await?;
    let report = lab.operate(0, &["restore", archive, "--hold"])?;
    lab.launch(0)?;
    lab.restart(1).await?;

    let api = lab.admin(1).await;
    let waiting = api.run("core.local", gates.step("waiting")).await?;
    until_reason(&api, &waiting, "no_runner").await;
    gates.open("waiting")?;
    lab.wait_ready(0, TEST_TIMEOUT).await;
    for (index, name) in ["n1", "n2"].into_iter().enumerate() {
        assert!(report.contains(&format!("squall cluster uncordon {name}")), "{report}");
        assert!(lab.admin(index).await.health("ready").await?.text.contains(" cordon: "));
        lab.operate(0, &["cluster", "uncordon", name])?;
    }
    assert_ends_as(&api, &waiting, "succeeded").await;
    for id in &ids {
        assert!(report.contains(&format!("{id}  default.")), "{report}");
        eventually("the workflow is paused", TEST_TIMEOUT, || async {
            api.get(&format!("/v1/executions/{id}")).await.ok().filter(|workflow| workflow["status"] == "paused")
        })
        .await;
    }
    assert_eq!(gates.starts("undo-resumed"), 0);
    let canceled = api.st2(&lab.dir).args(["execution", "cancel", &ids[1]]).output()?;
    assert!(String::from_utf8_lossy(&canceled.stderr).contains("st2 execution cancel --force"), "{canceled:?}");
    let decisions =
        [(json!({"status": "resuming"}), "failed"), (json!({"status": "canceled", "force": true}), "canceled")];
    for (id, (decision, status)) in ids.iter().zip(decisions) {
        api.call(Method::PUT, &format!("/v1/executions/{id}"), Some(&decision)).await?;
        assert_ends_as(&api, id, status).await;
    }
    assert_eq!(["resumed", "forced", "undo-resumed", "undo-forced"].map(|name| gates.starts(name)), [1, 1, 1, 0]);
    Ok(())
}
