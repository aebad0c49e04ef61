//! Workflows whose tasks were running at the time of a restored backup.

use anyhow::{Context, Result};
use e2e::{NodeOptions, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use super::incidents::set_files;
use super::unattended::squall;
use super::{Bed, TIMEOUT};

/// Returns workflows whose task `deploy` runs a command, and whose task `undo` prints the workflow's name.
fn workflows(cmd: &str) -> Vec<(&'static str, &'static str, Value)> {
    let input = json!({"cmd": cmd, "timeout": 600});
    let undo = |name: &str| json!({"action": "core.echo", "input": {"message": name}});
    let with_cleanup = |name: &str, section: &str| {
        let tasks = json!({"deploy": {"action": "core.local", "input": input}, "undo": undo(name)});
        json!({"version": 1.0, section: ["undo"], "tasks": tasks})
    };
    let deploy = json!({"action": "core.local", "input": input, "next": [{"when": "<% failed() %>", "do": "undo"}]});
    let chain = json!([
        {"name": "deploy", "ref": "core.local", "parameters": input, "on-failure": "undo"},
        {"name": "undo", "ref": "core.echo", "parameters": {"message": "chain"}},
    ]);
    let outer = json!({"inner": {"action": "ops.forced"}, "undo": undo("nested")});
    vec![
        ("resumed", "orquesta", with_cleanup("resumed", "on_failure")),
        ("forced", "orquesta", with_cleanup("forced", "on_failure")),
        ("nested", "orquesta", json!({"version": 1.0, "finally": ["undo"], "tasks": outer})),
        ("canceled_before", "orquesta", with_cleanup("canceled_before", "finally")),
        ("canceled_after", "orquesta", with_cleanup("canceled_after", "finally")),
        ("transition", "orquesta", json!({"version": 1.0, "tasks": {"deploy": deploy, "undo": undo("transition")}})),
        ("chain", "action-chain", json!({"chain": chain})),
    ]
}

async fn find(bed: &Bed, query: &str) -> Option<Vec<Value>> {
    serde_json::from_value(bed.api.get(&format!("/v1/executions?{query}")).await.ok()?).ok()
}

/// Returns the names of the workflows whose task `undo` has run.
async fn undone(bed: &Bed) -> Result<Vec<String>> {
    let tasks = find(bed, "action=core.echo&status=succeeded").await.context("no list")?;
    let mut names =
        Vec::from_iter(tasks.iter().filter_map(|task| Some(task["parameters"]["message"].as_str()?.to_owned())));
    names.sort();
    Ok(names)
}

/// Waits until a workflow is paused, or is being canceled and has a cleanup task that can't start.
async fn until_held(bed: &Bed, id: &str) {
    eventually(&format!("{id} is held"), TIMEOUT, || async {
        let status = bed.api.get(&format!("/v1/executions/{id}")).await.ok()?["status"].take();
        let is_held = status == "canceling" && !find(bed, &format!("parent={id}&status=delayed")).await?.is_empty();
        (is_held || status == "paused").then_some(())
    })
    .await;
    let wait = bed.api.get(&format!("/v1/executions/{id}/wait")).await.unwrap();
    assert_eq!((&wait["reason"], &wait["paused_by"]), (&json!("pause"), &json!("squall restore")));
    for choice in ["resume", "cancel --force"] {
        assert!(wait["message"].to_string().contains(&format!("st2 execution {choice} {id}")), "{wait}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_starts_no_cleanup_until_a_person_decides() -> Result<()> {
    let mut bed = Bed::start(NodeOptions::default()).await?;
    let dir = tempfile::tempdir()?;
    let gate = tempfile::tempdir()?;
    let workflows = workflows(&format!("while test -e {}; do sleep 0.1; done", gate.path().display()));
    let files = workflows.iter().flat_map(|(name, runner, definition)| {
        let action = json!({"name": name, "runner_type": runner, "entry_point": format!("workflows/{name}.yaml")});
        [(format!("actions/{name}.yaml"), action), (format!("actions/workflows/{name}.yaml"), definition.clone())]
    });
    set_files(&bed, files.collect()).await?;
    let mut ids = std::collections::BTreeMap::new();
    for (name, ..) in &workflows {
        ids.insert(*name, bed.api.run(&format!("ops.{name}"), json!({})).await?);
    }
    eventually("all deploy", TIMEOUT, || async {
        find(&bed, "action=core.local&status=running").await.filter(|tasks| tasks.len() == ids.len())
    })
    .await;
    bed.api.call(Method::DELETE, &format!("/v1/executions/{}", ids["canceled_before"]), None).await?;
    let archive = dir.path().join("backup.tar.gz").display().to_string();
    squall(&bed, &format!("backup {archive}"))?;
    drop(gate);
    assert_eq!(bed.api.finished(&ids["resumed"], TIMEOUT).await["status"], "succeeded");

    bed.node.stop(TIMEOUT).await?;
    let report = squall(&bed, &format!("restore {archive}"))?;
    bed.kill_and_restart().await?;
    for (name, id) in &ids {
        assert!(report.contains(&format!("{id}  ops.{name}: deploy\n")), "{report}");
        until_held(&bed, id).await;
    }
    bed.st2(&format!("execution cancel {}", ids["canceled_after"]))?;
    until_held(&bed, &ids["canceled_after"]).await;
    bed.kill_and_restart().await?;
    assert_eq!(undone(&bed).await?, [""; 0]);

    for (name, decision, status) in [
        ("resumed", "resume", "failed"),
        ("forced", "cancel --force", "canceled"),
        ("nested", "cancel --force", "canceled"),
        ("canceled_before", "resume", "canceled"),
        ("canceled_after", "cancel --force", "canceled"),
        ("transition", "resume", "succeeded"),
        ("chain", "resume", "succeeded"),
    ] {
        bed.st2(&format!("execution {decision} {}", ids[name]))?;
        assert_eq!(bed.api.finished(&ids[name], TIMEOUT).await["status"], status, "{name}");
    }
    assert_eq!(undone(&bed).await?, ["canceled_before", "chain", "resumed", "transition"]);
    Ok(())
}
