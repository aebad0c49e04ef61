//! Cleanup and timeouts, with real processes.

use anyhow::Result;
use e2e::eventually;
use reqwest::Method;
use serde_json::{Value, json};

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
