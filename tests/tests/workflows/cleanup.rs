//! Cleanup and timeouts, with real processes.

use anyhow::Result;
use e2e::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use super::approvals::pending;
use super::start_policies::{add_policy, add_ship, closed, listed};
use crate::workflows::bed::{Bed, TEST_TIMEOUT, text};

const SLEEP: &str = "
tasks:
  sleep: {action: core.local, input: {cmd: sleep 600, timeout: 600}}
  last: {action: core.noop}
finally: [last]
";

const OUTER: &str = "
timeout: 1s
tasks:
  call: {action: default.sleep}
  undo: {action: core.ask}
  report: {action: core.echo message=<% outcome().status %>}
on_failure: [undo]
finally: [report]
";

async fn child_with_status(bed: &Bed, id: &str, status: &str) -> Value {
    eventually(&format!("a task is {status}"), TEST_TIMEOUT, || async {
        bed.children(id).await.ok()?.into_iter().find(|child| child["status"] == status)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn cleanup_survives_a_kill_but_not_a_forced_cancellation() -> Result<()> {
    let mut bed = Bed::with_settings(&[]).await?;
    bed.workflow("sleep", "orquesta", json!({}), SLEEP).await?;
    bed.workflow("outer", "orquesta", json!({}), OUTER).await?;

    let id = bed.api.run("default.sleep", json!({})).await?;
    child_with_status(&bed, &id, "running").await;
    bed.set(&id, "canceled").await?;
    let force = json!({"status": "canceled", "force": true});
    bed.api.call(Method::PUT, &format!("/v1/executions/{id}"), Some(&force)).await?;
    bed.becomes(&id, "canceled").await;
    assert_eq!(bed.children(&id).await?.len(), 1);

    let id = bed.api.run("default.outer", json!({})).await?;
    let undo = text(&child_with_status(&bed, &id, "pending").await["id"]);
    bed.node.kill();
    bed.node.restart().await?;
    bed.api.base.clone_from(&bed.node.base);
    let response = json!({"id": undo, "response": {"continue": true}});
    bed.api.call(Method::PUT, &format!("/v1/inquiries/{undo}"), Some(&response)).await?;
    bed.becomes(&id, "timeout").await;
    let mut children = bed.children(&id).await?;
    children.retain(|child| child["parent"] == id);
    let statuses: Vec<String> = children.iter().map(|child| text(&child["status"])).collect();
    assert_eq!(statuses, ["canceled", "succeeded", "succeeded"]);
    assert_eq!(bed.get(&text(&children[2]["id"])).await["result"]["stdout"], "timeout");
    Ok(())
}

async fn with_alerts() -> Result<Bed> {
    let bed = Bed::with_settings(&[]).await?;
    let (trigger, action) = (json!({"type": "core.st2.execution.failed"}), json!({"ref": "core.noop"}));
    bed.api.post("/v1/rules", &json!({"name": "alert", "enabled": true, "trigger": trigger, "action": action})).await?;
    Ok(bed)
}

/// Waits for the alert of an execution, and returns its cause.
async fn cause_of(bed: &Bed, id: &str) -> String {
    eventually("the alert", TEST_TIMEOUT, || async {
        let events = bed.api.get("/v1/triggerinstances?trigger=core.st2.execution.failed").await.ok()?;
        let event = events.as_array()?.iter().find(|event| event["payload"]["execution_id"] == id)?;
        Some(text(&event["payload"]["cause"]))
    })
    .await
}

async fn add_change(bed: &Bed, name: &str, change: &str, undo: &str) -> Result<()> {
    let definition = json!({"tasks": {"change": {"action": change}, "undo": {"action": undo}}, "on_failure": ["undo"]});
    bed.workflow(name, "orquesta", json!({}), &definition.to_string()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn cancellation_by_a_policy_rolls_back_each_level_and_alerts() -> Result<()> {
    let bed = with_alerts().await?;
    add_ship(&bed).await?;
    add_policy(&bed, "ship", "window", closed("cancel")).await?;
    add_change(&bed, "inner", "default.ship", "core.noop").await?;
    bed.workflow("chain", "action-chain", json!({}), "chain: [{name: call, ref: default.inner}]").await?;
    add_change(&bed, "outer", "default.chain", "core.noop").await?;
    for (action, rollbacks) in [("default.inner", 1), ("default.chain", 1), ("default.outer", 2)] {
        let id = bed.api.run(action, json!({})).await?;
        bed.becomes(&id, "canceled").await;
        let tasks = bed.children(&id).await?;
        assert_eq!(tasks.iter().filter(|task| task["status"] == "succeeded").count(), rollbacks, "{action}");
        assert!(cause_of(&bed, &id).await.contains("policy default.ship_window"));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rollback_outlasts_a_bulk_cancellation() -> Result<()> {
    let bed = with_alerts().await?;
    add_change(&bed, "inner", "core.local cmd=\"exit 3\"", "core.wait signal=\"undone\" timeout=\"1h\"").await?;
    add_change(&bed, "outer", "default.inner", "core.noop").await?;
    let id = bed.api.run("default.outer", json!({})).await?;
    let undo = text(&child_with_status(&bed, &id, "delayed").await["id"]);
    let bulk = bed.api.post("/v1/executions/bulk", &json!({"change": "cancel", "ids": [id, undo]})).await?;
    let path = format!("/v1/executions/bulk/{}", text(&bulk["id"]));
    let ended = || async { bed.api.get(&path).await.ok().filter(|bulk| bulk["ended_at"].is_string()) };
    let bulk = eventually(&path, TEST_TIMEOUT, ended).await;
    assert!(bulk.to_string().contains("only a forced cancellation"), "{bulk}");
    child_with_status(&bed, &id, "canceling").await;
    bed.api.run("core.signal", json!({"name": "undone"})).await?;
    bed.becomes(&undo, "succeeded").await;
    bed.becomes(&id, "canceled").await;
    assert_eq!(cause_of(&bed, &id).await, "Exit code 3");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn alert_names_the_stopped_cleanup_of_a_large_failure() -> Result<()> {
    let bed = with_alerts().await?;
    add_change(&bed, "loud", "core.local cmd=\"printf x%04300000d 0; exit 1\"", "core.ask").await?;
    let id = bed.api.run("default.loud", json!({})).await?;
    listed(&bed, "/v1/inquiries", 1, |_| true).await;
    let force = json!({"status": "canceled", "force": true});
    bed.api.call(Method::PUT, &format!("/v1/executions/{id}"), Some(&force)).await?;
    let cause = cause_of(&bed, &id).await;
    assert_eq!(cause, "0".repeat(247) + " (on_failure: The tasks of on_failure were canceled.)");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn retry_behind_a_window_does_not_postpone_the_alert() -> Result<()> {
    let bed = with_alerts().await?;
    for action in ["urgent", "guarded"] {
        add_change(&bed, action, "core.local cmd=\"exit 3\"", "core.noop").await?;
        add_policy(&bed, action, "retry", json!({"retry_on": "failure"})).await?;
    }
    add_policy(&bed, "urgent", "window", closed("delay")).await?;
    let urgent =
        bed.api.post("/v1/executions", &json!({"action": "default.urgent", "override_window": "outage"})).await?;
    assert_eq!(cause_of(&bed, &text(&urgent["id"])).await, "Exit code 3");

    // This retry meets the window only after it was stored.
    add_policy(&bed, "guarded", "approval", json!({"allow_requester": true})).await?;
    let guarded = bed.api.run("default.guarded", json!({})).await?;
    for is_retry in [false, true] {
        let [approval] = pending(&bed).await;
        if is_retry {
            add_policy(&bed, "guarded", "window", closed("delay")).await?;
        }
        bed.api.post(&format!("/v1/inquiries/{approval}/approve"), &json!({})).await?;
    }
    assert_eq!(cause_of(&bed, &guarded).await, "Exit code 3");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn cleanup_may_use_only_those_former_choices_that_its_run_has_used() -> Result<()> {
    const FLOW: &str = "
tasks:
  lock: {action: default.touch, input: {host: a}, next: [{do: ask}]}
  ask: {action: core.ask}
  unlock: {action: default.touch, input: {host: a}, next: [{do: other}]}
  other: {action: default.touch, input: {host: b}}
finally: [unlock]
";
    let bed = Bed::with_settings(&[]).await?;
    let list = async |hosts: Value| {
        bed.api.call(Method::PUT, "/v1/keys/hosts", Some(&json!({"name": "hosts", "value": hosts.to_string()}))).await
    };
    list(json!(["a", "b"])).await?;
    let parameters = json!({"host": {"type": "string", "choices": {"key": "hosts"}}});
    let action = json!({"pack": "default", "name": "touch", "runner_type": "noop", "parameters": parameters});
    bed.api.post("/v1/actions", &action).await?;
    bed.workflow("flow", "orquesta", json!({}), FLOW).await?;
    let id = bed.api.run("default.flow", json!({})).await?;
    child_with_status(&bed, &id, "pending").await;
    list(json!(["c"])).await?;
    bed.set(&id, "canceled").await?;
    assert_eq!(bed.becomes(&id, "canceled").await["result"]["errors"][0]["task_id"], "other");
    Ok(())
}
