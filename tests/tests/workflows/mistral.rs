//! Mistral workflows.

use std::process::Command;

use anyhow::{Context, Result};
use e2e::{binary, eventually};
use reqwest::Method;
use serde_json::json;

use crate::workflows::bed::{Bed, TEST_TIMEOUT, path, text};

/// A Mistral workflow that fails while a file says so.
const MISTRAL: &str = "version: '2.0'
older.flow:
  input: [tempfile]
  tasks:
    greet:
      action: core.local cmd=\"echo hello\"
      publish: {greeting: <% task(greet).result.stdout %>}
      on-success: [check]
    check: {action: core.local, wait-before: 1, input: {cmd: \"exit $(cat {{ _.tempfile }})\"}}
  output: {greeting: <% $.greeting %>}
";

#[tokio::test(flavor = "multi_thread")]
async fn mistral_workflow_runs_and_continues_from_its_failed_task() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let action = "name: flow\nrunner_type: mistral-v2\nentry_point: workflows/flow.yaml\n\
                  parameters: {tempfile: {type: string, required: true}}\n";
    bed.older_pack(&[("actions/workflows/flow.yaml", MISTRAL), ("actions/flow.yaml", action)]).await?;
    let file = bed.file("verdict", "1")?;
    let failed = bed.ends("older.flow", json!({"tempfile": path(&file)})).await?;
    assert_eq!(failed["status"], "failed", "{failed:#}");
    assert_eq!(failed["result"]["extra"]["state"], "ERROR", "{failed:#}");
    std::fs::write(&file, "0")?;
    let typo = json!({"tasks": ["chekc"]});
    super::reapprovals::assert_refused(&bed.api, &text(&failed["id"]), &typo, 400, "Unable to identify").await?;
    let body = json!({"tasks": ["check"]});
    let rerun = bed.api.post(&format!("/v1/executions/{}/re_run", text(&failed["id"])), &body).await?;
    let ended = bed.api.finished(&text(&rerun["id"]), TEST_TIMEOUT).await;
    assert_eq!(ended["status"], "succeeded", "{ended:#}");
    assert_eq!(ended["result"]["greeting"], "hello");
    let workflow = &failed["context"]["mistral"]["execution_id"];
    assert!(workflow.is_string() && *workflow == ended["context"]["mistral"]["execution_id"], "{ended:#}");
    let children = bed.children(&text(&ended["id"])).await?;
    assert_eq!(children.len(), 1, "{children:#?}");
    assert_eq!(children[0]["context"]["mistral"]["task_name"], "check");
    // The first execution still shows how its task has failed.
    let picture = bed.api.get(&format!("/v1/executions/{}/workflow?view=row", text(&failed["id"]))).await?;
    let tasks = picture["tasks"].as_array().context("tasks")?;
    let check = tasks.iter().find(|task| task["task"] == "check").context("the task `check`")?;
    assert_eq!(
        (&check["status"], check["executions"].as_array().map(Vec::len)),
        (&json!("failed"), Some(1)),
        "{check:#}"
    );
    Ok(())
}

/// A Mistral workflow that runs what the requested task requires.
const REVERSE: &str = "version: '2.0'
older.reverse:
  type: reverse
  input: [name]
  tasks:
    find: {action: core.echo message=<% $.name %>, publish: {found: <% task(find).result.stdout %>}}
    greet:
      requires: [find]
      action: core.echo
      input: {message: Hello <% $.found %>}
      publish: {greeting: <% task(greet).result.stdout %>}
  output: {greeting: <% $.greeting %>}
";

#[tokio::test(flavor = "multi_thread")]
async fn translated_mistral_workflow_has_the_same_output() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let translate = |name: &str, text: &str| -> Result<(bool, String, String)> {
        let file = bed.file(name, text)?;
        let output = Command::new(binary("squall")).args(["workflow", "convert"]).arg(file).output()?;
        Ok((output.status.success(), String::from_utf8(output.stdout)?, String::from_utf8(output.stderr)?))
    };
    let wrong = REVERSE.replace("[find]", "[lost]");
    let (is_translated, _, faults) = translate("wrong.yaml", &wrong)?;
    let place = "older.reverse.tasks.greet.requires";
    assert!(!is_translated && faults.contains(place), "{faults}");
    let inspected = bed.api.post("/v1/workflows/inspect", &json!(wrong)).await?;
    assert_eq!(inspected[0]["spec_path"], place, "{inspected:#}");

    let (is_translated, direct, notes) = translate("reverse.yaml", REVERSE)?;
    assert!(is_translated && notes.contains("older.reverse.type: "), "{notes}");
    let action = |name: &str, runner: &str| {
        let parameters = "parameters: {name: {type: string, required: true}}";
        format!("name: {name}\nrunner_type: {runner}\nentry_point: workflows/{name}.yaml\n{parameters}\n")
    };
    let (mistral, orquesta) = (action("reverse", "mistral-v2"), action("direct", "orquesta"));
    bed.older_pack(&[
        ("actions/workflows/reverse.yaml", REVERSE),
        ("actions/reverse.yaml", mistral.as_str()),
        ("actions/workflows/direct.yaml", direct.as_str()),
        ("actions/direct.yaml", orquesta.as_str()),
    ])
    .await?;
    let reverse = bed.ends("older.reverse", json!({"name": "Ana", "task_name": "greet"})).await?;
    assert_eq!(reverse["result"]["greeting"], "Hello Ana", "{reverse:#}");
    let direct = bed.ends("older.direct", json!({"name": "Ana"})).await?;
    assert_eq!(direct["result"]["output"]["greeting"], "Hello Ana", "{direct:#}");
    Ok(())
}

/// Creates the action `default.<name>` from the body of a workflow.
async fn create(bed: &Bed, name: &str, workflow: &str) -> Result<String> {
    let definition = format!("version: '2.0'\ndefault.{name}: {workflow}\n");
    bed.workflow(name, "mistral-v2", json!({}), &definition).await?;
    Ok(definition)
}

#[tokio::test(flavor = "multi_thread")]
async fn faults_that_mistral_tolerates_are_warnings() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let workflow = "{tasks: {
      t: {action: core.echo, input: {message: a, message: b}, on-error: [u]},
      u: {action: absent.notify, on-success: [v]},
      v: {action: core.local cmd='ls' cwd=/tmp}}}";
    let definition = create(&bed, "tolerated", workflow).await?;
    let ended = bed.ends("default.tolerated", json!({})).await?;
    assert_eq!(ended["status"], "succeeded", "{ended:#}");
    assert_eq!(ended["result"]["tasks"][0]["result"]["stdout"], "b");
    let faults = bed.api.post("/v1/workflows/inspect", &json!(definition)).await?;
    let expected = ["absent.notify", "duplicate key \"message\"", "inline parameter \"cwd\" is ignored"];
    for (index, expected) in expected.into_iter().enumerate() {
        let fault = &faults[index];
        assert!(fault["severity"] == "warning" && text(&fault["message"]).contains(expected), "{faults:#}");
    }

    create(&bed, "reached", "{tasks: {t: {action: absent.notify, on-error: [noop]}}}").await?;
    let ended = bed.ends("default.reached", json!({})).await?;
    assert_eq!(ended["status"], "failed", "{ended:#}");
    assert!(text(&ended["result"]["extra"]["state_info"]).contains("Failed to find action"), "{ended:#}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_inspection_has_its_reason_where_mistral_has_it() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    create(&bed, "lost", "{tasks: {t: {on-success: [task3]}}}").await?;
    let result = &bed.ends("default.lost", json!({})).await?["result"];
    let reason = "default.lost.tasks.t.on-success: Task 'task3' not found.";
    assert_eq!(result["error"], reason, "{result:#}");
    assert_eq!(result["extra"], json!({"state": "ERROR", "state_info": reason}));
    assert_eq!(result["errors"][0]["type"], "semantic");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_mistral_workflow_lists_its_tasks_with_masked_secrets() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    // A result that is too large for the execution's document appears only at the end.
    for (name, padding, shown) in [("small", 1, json!("x")), ("large", 100_000, json!(null))] {
        let definition = format!(
            "version: '2.0'\ndefault.{name}: {{input: [password], tasks: {{
               t: {{action: std.echo, input: {{output: \"<% [$.password, 'x' * {padding}] %>\"}}, on-success: [u]}},
               u: {{pause-before: true}}}}}}\n"
        );
        bed.workflow(name, "mistral-v2", json!({"password": {"type": "string", "secret": true}}), &definition).await?;
        let id = bed.api.run(&format!("default.{name}"), json!({"password": "correct horse"})).await?;
        let paused = bed.becomes(&id, "paused").await;
        let task = &paused["result"]["tasks"][0];
        assert_eq!((&task["name"], &task["state"]), (&json!("t"), &json!("SUCCESS")), "{paused:#}");
        assert_eq!(task["result"][1], shown);
        assert!(!paused.to_string().contains("correct horse"), "{paused:#}");
        bed.set(&id, "resuming").await?;
        let ended = bed.becomes(&id, "succeeded").await;
        assert_eq!(text(&ended["result"]["tasks"][0]["result"][1]).len(), padding);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn canceled_mistral_workflow_cancels_those_above_it() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let file = bed.file("wait", "")?;
    let wait = format!("while [ -e {} ]; do sleep 0.1; done", path(&file));
    create(&bed, "inner", &format!("{{tasks: {{t: {{action: core.local, input: {{cmd: '{wait}'}}}}}}}}")).await?;
    create(&bed, "middle", "{tasks: {t: {action: default.inner}}}").await?;
    create(&bed, "outer", "{tasks: {t: {action: default.middle}, later: {action: core.noop, wait-before: 3600}}}")
        .await?;
    let mut ids = vec![bed.api.run("default.outer", json!({})).await?];
    for level in 0..3 {
        let first_child = || async { Some(text(&bed.children(&ids[level]).await.ok()?.first()?["id"])) };
        let child = eventually("the task has an execution", TEST_TIMEOUT, first_child).await;
        bed.becomes(&child, "running").await;
        ids.push(child);
    }
    bed.api.call(Method::DELETE, &format!("/v1/executions/{}", ids[2]), None).await?;
    for id in &ids[..3] {
        bed.becomes(id, "canceling").await;
    }
    std::fs::remove_file(&file)?;
    for id in &ids[..3] {
        bed.becomes(id, "canceled").await;
    }
    Ok(())
}
