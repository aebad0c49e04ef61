//! Requests to pause, resume and cancel workflows.

use anyhow::Result;
use e2e::eventually;
use reqwest::Method;
use test_support::quick_or_full;

use crate::workflows::bed::{Bed, TEST_TIMEOUT, is_workflow, text};

#[tokio::test(flavor = "multi_thread")]
async fn workflows_pause_and_go_on() -> Result<()> {
    let bed = Bed::new().await?;
    for action in ["examples.orquesta-test-pause-resume", "examples.chain-test-pause-resume"] {
        let file = bed.file("wait", "")?;
        let id = bed.begins(action, &file).await?;
        eventually("its first task runs", TEST_TIMEOUT, || async {
            let children = bed.children(&id).await.ok()?;
            children.iter().any(|child| child["status"] == "running").then_some(())
        })
        .await;
        bed.set(&id, "paused").await?;
        assert_eq!(bed.get(&id).await["status"], "pausing", "its task still runs");
        // Some clients send the request twice.
        bed.set(&id, "paused").await?;
        assert_eq!(bed.get(&id).await["status"], "pausing", "its task still runs");
        std::fs::remove_file(&file)?;
        bed.becomes(&id, "paused").await;
        let before = bed.children(&id).await?.len();
        assert_eq!(before, 1, "nothing is launched while it is paused");
        bed.set(&id, "resuming").await?;
        let ended = bed.becomes(&id, "succeeded").await;
        assert_eq!(ended["context"]["paused_by"], "st2admin");
        assert!(bed.children(&id).await?.len() > before);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workflow_that_is_declared_failed_stops() -> Result<()> {
    let bed = Bed::new().await?;
    for action in ["examples.orquesta-test-pause-resume", "examples.chain-test-pause-resume"] {
        let file = bed.file("wait", "")?;
        let id = bed.begins(action, &file).await?;
        eventually("its first task runs", TEST_TIMEOUT, || async {
            let children = bed.children(&id).await.ok()?;
            children.iter().any(|child| child["status"] == "running").then_some(())
        })
        .await;
        bed.set(&id, "failed").await?;
        // As with a cancellation, running tasks may finish, but no other one starts.
        std::fs::remove_file(&file)?;
        eventually("its workflow has ended", TEST_TIMEOUT, || async {
            let picture = bed.api.get(&format!("/v1/executions/{id}/workflow")).await.ok()?;
            ["canceled", "failed"].contains(&picture["status"].as_str()?).then_some(())
        })
        .await;
        let children = bed.children(&id).await?;
        assert_eq!(children.len(), 1, "nothing more was launched: {children:#?}");
        assert_eq!(bed.get(&id).await["status"], "failed");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn pauses_and_cancellations_reach_workflows_below() -> Result<()> {
    let bed = Bed::new().await?;
    for action in ["examples.orquesta-test-pause-subworkflow", "examples.chain-test-pause-resume-with-subworkflow"] {
        let file = bed.file("wait", "")?;
        let id = bed.begins(action, &file).await?;
        let below = below(&bed, &id).await;
        bed.set(&id, "paused").await?;
        eventually("the workflow below is asked too", TEST_TIMEOUT, || async {
            (bed.get(&below).await["status"] == "pausing").then_some(())
        })
        .await;
        std::fs::remove_file(&file)?;
        bed.becomes(&below, "paused").await;
        bed.becomes(&id, "paused").await;
        bed.set(&id, "resuming").await?;
        bed.becomes(&id, "succeeded").await;
        assert_eq!(bed.get(&below).await["status"], "succeeded");
    }
    for action in ["examples.orquesta-test-cancel-subworkflow", "examples.chain-test-cancel-with-subworkflow"] {
        let file = bed.file("wait", "")?;
        let id = bed.begins(action, &file).await?;
        let below = below(&bed, &id).await;
        let reply = bed.api.call(Method::DELETE, &format!("/v1/executions/{id}"), None).await?;
        assert_eq!(reply.json["status"], "canceling", "{action}: {}", reply.text);
        std::fs::remove_file(&file)?;
        bed.becomes(&id, "canceled").await;
        assert_eq!(bed.get(&below).await["status"], "canceled");
    }
    Ok(())
}

/// An execution shows `running` shortly before its workflow begins. Control requests in between are applied, too.
#[tokio::test(flavor = "multi_thread")]
async fn control_request_before_start_is_applied() -> Result<()> {
    let bed = Bed::new().await?;
    for action in ["examples.orquesta-test-pause-resume", "examples.chain-test-pause-resume"] {
        for _ in 0..quick_or_full(5, 20) {
            let file = bed.file("wait", "")?;
            let id = bed.begins(action, &file).await?;
            eventually("a pause is taken", TEST_TIMEOUT, || async { bed.set(&id, "paused").await.ok() }).await;
            std::fs::remove_file(&file)?;
            bed.becomes(&id, "paused").await;
            bed.set(&id, "resuming").await?;
            bed.becomes(&id, "succeeded").await;
        }
    }
    Ok(())
}

/// Returns the child workflow that a task runs, once a task of the child runs.
async fn below(bed: &Bed, id: &str) -> String {
    eventually("the workflow below runs", TEST_TIMEOUT, || async {
        let children = bed.children(id).await.ok()?;
        let below = children.iter().find(|child| child["action_is_workflow"] == true || is_workflow(child))?;
        let below = text(&below["id"]);
        let running = bed.children(&below).await.ok()?;
        running.iter().any(|child| child["status"] == "running").then_some(below)
    })
    .await
}
