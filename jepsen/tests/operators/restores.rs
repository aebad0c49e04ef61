//! One of the two databases is set back while workflows are in progress.

use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use e2e::{Api, eventually};
use jepsen::test_cluster::{TestCluster, TestClusterOptions};
use reqwest::Method;
use serde_json::{Value, json};

use crate::operators::support::{Gates, TEST_TIMEOUT, add_workflow, assert_ends_as, until_reason};

/// Replaces a directory of a stopped server by a copy of another.
fn copy(server: &Path, from: &str, to: &str) -> Result<()> {
    let _ = std::fs::remove_dir_all(server.join(to));
    ensure!(Command::new("cp").arg("-a").args([server.join(from), server.join(to)]).status()?.success());
    Ok(())
}

fn copy_postgres(lab: &mut TestCluster, from: &str, to: &str) -> Result<()> {
    lab.postgres.stop_fast()?;
    copy(lab.postgres.process.dir(), from, to)?;
    lab.postgres.start()
}

fn copy_mongodb(lab: &mut TestCluster, from: &str, to: &str) -> Result<()> {
    let server = &mut lab.mongo.members[0];
    server.process.stop()?;
    copy(server.process.dir(), from, to)?;
    server.start()?;
    lab.mongo.wait_for_primary().map(drop)
}

/// Returns an Orquesta workflow in which each task follows the one before.
fn sequence(tasks: &[(&str, Value)]) -> Value {
    let task = |(number, (action, input)): (usize, &(&str, Value))| {
        let mut task = json!({"action": action, "input": input});
        if number + 1 < tasks.len() {
            task["next"] = json!([{"when": "<% succeeded() %>", "do": format!("t{}", number + 1)}]);
        }
        (format!("t{number}"), task)
    };
    json!({"version": 1.0, "tasks": Value::from_iter(tasks.iter().enumerate().map(task))})
}

async fn start(api: &Api, name: &str, runner: &str, definition: &Value) -> Result<String> {
    add_workflow(api, name, runner, definition).await?;
    api.run(&format!("default.{name}"), json!({})).await
}

async fn set_key(api: &Api, value: &str) -> Result<()> {
    let set = api.call(Method::PUT, "/v1/keys/way", Some(&json!({"name": "way", "value": value}))).await?;
    ensure!(set.status == 200, "{}", set.text);
    Ok(())
}

async fn assert_fails_with(api: &Api, id: &str, reason: &str) {
    let execution = assert_ends_as(api, id, "failed").await;
    assert!(execution["result"].to_string().contains(reason), "{reason}: {execution:#}");
}

/// Checks that the table of a run shows no step as failed, and at least one as unknown.
async fn assert_outcome_is_unknown(api: &Api, id: &str) {
    let table = api.get(&format!("/v1/executions/{id}/table")).await.unwrap().to_string();
    assert!(table.contains(r#""state":"unknown""#) && !table.contains(r#""state":"failed""#), "{table}");
}

async fn single_node() -> Result<Option<TestCluster>> {
    TestCluster::start(TestClusterOptions { nodes: 1, ..TestClusterOptions::default() }.with_long_sessions()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn workflows_catch_up_after_postgresql_loses_commits() -> Result<()> {
    let Some(mut lab) = single_node().await? else { return Ok(()) };
    let (api, gates) = (lab.admin(0).await, Gates::new(&lab)?);
    let step = |flow: &str, number: u8| gates.step(&format!("{flow}{number}"));
    let orquesta = |flow: &str| sequence(&[1, 2, 3].map(|number| ("core.local", step(flow, number))));
    let node = |n: u8| json!({"name": format!("t{n}"), "ref": "core.local", "parameters": step("chain", n)});
    let mut chain = json!({"chain": [node(1), node(2), node(3)]});
    let task = |n: u8| (format!("t{n}"), json!({"action": "core.local", "input": step("mistral", n)}));
    let mut tasks = Value::from_iter([1, 2, 3].map(task));
    for (number, next) in [(1, "t2"), (2, "t3")] {
        chain["chain"][number - 1]["on-success"] = json!(next);
        tasks[format!("t{number}")]["on-success"] = json!([next]);
    }
    let mut forks = orquesta("forks");
    let way = |value: &str, task: &str| json!({"when": format!("<% st2kv('system.way') = '{value}' %>"), "do": task});
    forks["tasks"]["t0"]["next"] = json!([way("left", "t1"), way("right", "t2")]);
    set_key(&api, "left").await?;
    let continuing = [
        start(&api, "orquesta", "orquesta", &orquesta("orquesta")).await?,
        start(&api, "chain", "action-chain", &chain).await?,
        start(&api, "mistral", "mistral-v2", &json!({"version": "2.0", "default.mistral": {"tasks": tasks}})).await?,
    ];
    let canceled = start(&api, "canceled", "orquesta", &orquesta("canceled")).await?;
    let forks = start(&api, "forks", "orquesta", &forks).await?;
    let flows = ["orquesta", "chain", "mistral", "canceled", "forks", "newer"];
    for flow in &flows[..5] {
        gates.started(&format!("{flow}1")).await;
    }

    lab.postgres.stop_fast()?;
    until_reason(&api, &canceled, "workflow_state").await;
    copy(lab.postgres.process.dir(), "data", "backup")?;
    lab.postgres.start()?;
    let newer = start(&api, "newer", "orquesta", &orquesta("newer")).await?;
    for flow in flows {
        gates.open(&format!("{flow}1"))?;
    }
    for flow in flows {
        gates.started(&format!("{flow}2")).await;
    }
    set_key(&api, "right").await?;
    copy_postgres(&mut lab, "backup", "data")?;

    eventually("it is canceled", TEST_TIMEOUT, || async {
        api.call(Method::DELETE, &format!("/v1/executions/{canceled}"), None)
            .await
            .ok()
            .filter(|reply| reply.status == 200)
    })
    .await;
    for flow in flows {
        gates.open(&format!("{flow}2"))?;
        gates.open(&format!("{flow}3"))?;
    }
    for id in &continuing {
        assert_ends_as(&api, id, "succeeded").await;
    }
    assert_ends_as(&api, &canceled, "canceled").await;
    assert_fails_with(&api, &forks, "could run a task twice").await;
    assert_fails_with(&api, &newer, "state is missing").await;
    let starts = flows.map(|flow| [1, 2, 3].map(|number| gates.starts(&format!("{flow}{number}"))));
    assert_eq!(starts, [[1, 1, 1], [1, 1, 1], [1, 1, 1], [1, 1, 0], [1, 1, 0], [1, 1, 0]]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn workflows_fail_with_the_reason_after_mongodb_is_restored() -> Result<()> {
    let Some(mut lab) = single_node().await? else { return Ok(()) };
    let (api, gates) = (lab.admin(0).await, Gates::new(&lab)?);
    let first = |name: &str| ("core.local", gates.step(name));
    let ends = start(&api, "ends", "orquesta", &sequence(&[first("ends"), first("second")])).await?;
    let asks =
        start(&api, "asks", "orquesta", &sequence(&[first("asks"), ("core.ask", json!({"route": "ops"}))])).await?;
    for name in ["ends", "asks"] {
        gates.started(name).await;
    }
    copy_mongodb(&mut lab, "data", "backup")?;
    for name in ["ends", "second", "asks"] {
        gates.open(name)?;
    }
    assert_ends_as(&api, &ends, "succeeded").await;
    until_reason(&api, &asks, "response").await;

    lab.stop(0, TEST_TIMEOUT).await?;
    copy_mongodb(&mut lab, "backup", "data")?;
    lab.restart(0).await?;
    assert_fails_with(&api, &ends, "has ended as succeeded").await;
    assert_fails_with(&api, &asks, "execution of this task is missing").await;
    assert_outcome_is_unknown(&api, &asks).await;
    assert_eq!(["ends", "second", "asks"].map(|name| gates.starts(name)), [1; 3]);
    Ok(())
}

/// A backup reads the state of workflows first. Setting PostgreSQL back gives it the state of an earlier moment.
#[tokio::test(flavor = "multi_thread")]
async fn nested_workflow_that_began_during_a_backup_causes_no_rollback() -> Result<()> {
    let Some(mut lab) = single_node().await? else { return Ok(()) };
    let (api, gates) = (lab.admin(0).await, Gates::new(&lab)?);
    add_workflow(&api, "nested", "orquesta", &sequence(&[("core.wait", json!({"duration": "1h"}))])).await?;
    let tasks = json!({
        "first": {"action": "core.local", "input": gates.step("first"), "next": [{"do": "patch"}]},
        "patch": {"action": "default.nested"},
        "undo": {"action": "core.local", "input": gates.step("undo")},
    });
    let definition = json!({"version": 1.0, "tasks": tasks, "on_failure": ["undo"]});
    gates.open("undo")?;
    let other = start(&api, "other", "orquesta", &sequence(&[("core.ask", json!({"route": "ops"}))])).await?;
    until_reason(&api, &other, "response").await;
    let rollout = start(&api, "rollout", "orquesta", &definition).await?;
    gates.started("first").await;
    copy_postgres(&mut lab, "data", "backup")?;
    gates.open("first")?;
    let first_of = async |path: &str| api.get(path).await.ok()?.as_array()?.first().cloned();
    let wait =
        eventually("the nested workflow waits", TEST_TIMEOUT, || first_of("/v1/executions?status=delayed")).await;
    lab.stop(0, TEST_TIMEOUT).await?;
    copy_postgres(&mut lab, "backup", "data")?;

    let archive = lab.dir.join("archive").display().to_string();
    lab.operate(0, &["backup", &archive])?;
    let printed = lab.operate(0, &["restore", &archive])?;
    let continuing = format!("runs AGAIN:\n  {other}  default.other\nTo review them before anything runs, repeat");
    assert!(printed.contains(&continuing), "{printed}");
    assert!(printed.contains(&format!("{rollout}  default.rollout: patch")), "{printed}");
    lab.restart(0).await?;
    assert_fails_with(&api, wait["parent"].as_str().unwrap(), "state is missing").await;
    let canceled = assert_ends_as(&api, wait["id"].as_str().unwrap(), "canceled").await;
    assert_eq!(canceled["result"]["message"], "Action canceled, because its workflow can't continue.");
    assert_outcome_is_unknown(&api, &rollout).await;
    let path = format!("/v1/executions/{rollout}");
    let is_paused = || async { (api.get(&path).await.ok()?["status"] == "paused").then_some(()) };
    eventually("the rollout is paused", TEST_TIMEOUT, is_paused).await;
    assert_eq!(gates.starts("undo"), 0);

    api.call(Method::PUT, &path, Some(&json!({"status": "resuming"}))).await?;
    assert_ends_as(&api, &rollout, "failed").await;
    assert_eq!(["first", "undo"].map(|name| gates.starts(name)), [1, 1]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_postgresql_is_replaced_without_setting_mongodb_back() -> Result<()> {
    let Some(mut lab) = single_node().await? else { return Ok(()) };
    let (api, asks) = (lab.admin(0).await, sequence(&[("core.ask", json!({"route": "ops"}))]));
    let [whole, partial] = &["whole", "partial"].map(|name| lab.dir.join(name).display().to_string());
    let older = start(&api, "older", "orquesta", &asks).await?;
    until_reason(&api, &older, "response").await;
    lab.operate(0, &["backup", whole])?;
    let newer = start(&api, "newer", "orquesta", &asks).await?;
    until_reason(&api, &newer, "response").await;
    let tasks = json!({"wait": {"action": "core.wait signal=\"x\" timeout=\"1h\""}, "later": {"action": "core.noop", "delay": 3600}});
    let waits = start(&api, "waits", "orquesta", &json!({"version": 1.0, "tasks": tasks})).await?;
    let count_delayed = || async { api.get("/v1/executions?status=delayed").await.ok()?.as_array().map(Vec::len) };
    eventually("both tasks wait", TEST_TIMEOUT, || async { count_delayed().await.filter(|count| *count == 2) }).await;
    lab.stop(0, TEST_TIMEOUT).await?;

    lab.postgres.execute("DROP SCHEMA squall CASCADE")?;
    lab.postgres.stop_fast()?;
    lab.operate(0, &["backup", partial, "--without-workflows"])?;
    lab.postgres.start()?;
    lab.operate(0, &["restore", partial, "--dry-run"])?;
    let refused = lab.operate(0, &["restore", partial, "--workflows-only"]).unwrap_err().to_string();
    assert!(refused.contains("has no state of workflows"), "{refused}");
    lab.operate(0, &["restore", whole, "--workflows-only"])?;
    lab.restart(0).await?;

    assert_fails_with(&api, &newer, "state is missing").await;
    assert_fails_with(&api, &waits, "finally were skipped").await;
    assert_eq!(count_delayed().await, Some(0));
    let open = api.get("/v1/inquiries").await?;
    assert_eq!(open.as_array().map(Vec::len), Some(1), "{open}");
    let id = open[0]["id"].as_str().unwrap();
    let answer = json!({"id": id, "response": {"continue": true}});
    api.call(Method::PUT, &format!("/v1/inquiries/{id}"), Some(&answer)).await?;
    assert_ends_as(&api, &older, "succeeded").await;
    Ok(())
}
