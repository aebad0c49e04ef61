//! Permissions on a task are those on the workflows above it.

use std::sync::Arc;

use bus::{Change, Event};
use domain::Settings;
use model::{Execution, Id, Status, Versioned};
use reqwest::Method;
use serde_json::json;
use store::StoreExt;

use super::rbac::{call, server_with_settings, token};
use super::stream::Reader;
use super::support::Server;

/// Stores an execution as a task of `parent`, if there is one.
pub async fn start(server: &Server, action: &str, parent: Option<&Execution>) -> Execution {
    let made = server.post("/v1/executions", json!({"action": action})).await.json();
    let id = made["id"].as_str().unwrap().parse().unwrap();
    let execution = server.services.store.read::<Execution>(id).await.unwrap().unwrap().doc;
    let root_action = parent.and_then(Execution::governing_action).map(str::to_owned);
    replace(server, Execution { parent: parent.map(|parent| parent.id), root_action, ..execution }).await
}

async fn replace(server: &Server, execution: Execution) -> Execution {
    server.services.store.remove::<Execution>(execution.id).await.unwrap();
    server.services.store.insert_fixture(&execution).await.unwrap();
    execution
}

/// Returns a nested task of ana's workflow with an action that she has no grant on, and a task of another team's
/// workflow with an action that she has every grant on.
async fn own_and_foreign_task() -> (Server, Execution, Execution) {
    let server = server_with_settings(false, Settings { filter_executions: true, ..Settings::default() }, |_| {}).await;
    let nested = start(&server, "other.noop", Some(&start(&server, "acme.noop", None).await)).await;
    let own = start(&server, "other.noop", Some(&nested)).await;
    let foreign = start(&server, "acme.noop", Some(&start(&server, "other.noop", None).await)).await;
    (server, own, foreign)
}

#[tokio::test(flavor = "multi_thread")]
async fn tasks_are_viewed_and_stopped_with_the_rights_on_their_workflow() {
    for records_root in [true, false] {
        let (server, own, foreign) = own_and_foreign_task().await;
        for (task, is_own) in [(own, true), (foreign, false)] {
            let task =
                if records_root { task } else { replace(&server, Execution { root_action: None, ..task }).await };
            let (path, expected) = (format!("/v1/executions/{}", task.id), if is_own { 200 } else { 403 });
            for part in ["", "/output", "/children", "/attribute/status"] {
                let got = call(&server, "ana", Method::GET, &format!("{path}{part}"), None).await;
                assert_eq!(got.status, expected, "{part}: {}", got.text);
            }
            let siblings = format!("/v1/executions?parent={}", task.parent.unwrap());
            let listed = call(&server, "ana", Method::GET, &siblings, None).await;
            assert_eq!(listed.text.contains(&task.id.to_string()), is_own);
            let checks = json!({"checks": [{"permission": "execution_stop", "uid": format!("execution:{}", task.id)}]});
            let may = call(&server, "ana", Method::POST, "/v1/user/may", Some(checks)).await;
            assert_eq!(may.json()["allowed"], json!([is_own]));

            // These need the rights on both the workflow and the task's action.
            let again = call(&server, "ana", Method::POST, &format!("{path}/re_run"), Some(json!({}))).await;
            let forged = call(&server, "ana", Method::PUT, &path, Some(json!({"status": "succeeded"}))).await;
            assert_eq!((again.status, forged.status), (403, 403));
            assert_eq!(call(&server, "ana", Method::DELETE, &path, None).await.status, expected);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_and_bulk_changes_select_tasks_by_their_workflow() {
    let (server, own, foreign) = own_and_foreign_task().await;
    let list = call(&server, "ana", Method::GET, "/v1/executions?view=row", None).await;
    assert_eq!(list.header("x-total-count"), Some("3"));
    assert!(list.text.contains(&own.id.to_string()) && !list.text.contains(&foreign.id.to_string()));
    let count = async |change: &str, id: Id| {
        let body = json!({"change": change, "ids": [id]});
        call(&server, "ana", Method::POST, "/v1/executions/bulk/count", Some(body)).await.json()["count"].clone()
    };
    assert_eq!([count("cancel", own.id).await, count("cancel", foreign.id).await], [1, 0]);
    for task in [own, foreign] {
        let task = replace(&server, Execution { status: Status::Failed, ..task }).await;
        assert_eq!(count("rerun", task.id).await, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_shows_the_tasks_of_visible_workflows() {
    let (server, own, foreign) = own_and_foreign_task().await;
    let path = "/v1/stream?events=st2.execution__update,st2.execution.output__create";
    let mut stream = Reader::open_with_token(&server, path, &token("ana")).await;
    for (task, data) in [(&foreign, "their line"), (&own, "our line")] {
        let update = Event::Execution(Change::Update, Arc::new(Versioned { rev: 2, doc: task.clone() }));
        let chunk: model::OutputChunk = serde_json::from_value(json!({
            "id": task.id, "execution_id": task.id, "action_ref": task.action, "runner_ref": "noop",
            "timestamp": server.now(), "output_type": "stdout", "data": data, "seq": 0,
        }))
        .unwrap();
        server.services.bus.publish(Arc::new(update));
        server.services.bus.publish(Arc::new(Event::Output(chunk.into())));
    }
    let seen = stream.until("our line").await;
    assert!(seen.contains("st2.execution__update") && !seen.contains(&foreign.id.to_string()), "{seen}");
}

#[tokio::test(flavor = "multi_thread")]
async fn grant_on_a_nested_workflow_covers_it_and_its_tasks_but_not_its_caller() {
    let (server, _, nested) = own_and_foreign_task().await;
    let runs = vec![nested.action.clone()];
    let nested = replace(&server, Execution { action_is_workflow: true, nested_runs: runs.clone(), ..nested }).await;
    let task = start(&server, "other.noop", Some(&nested)).await;
    let task = replace(&server, Execution { nested_runs: runs, ..task }).await;
    let list = call(&server, "ana", Method::GET, "/v1/executions", None).await.json();
    for (id, status) in [(task.id, 200), (nested.id, 200), (nested.parent.unwrap(), 403)] {
        assert_eq!(list.as_array().unwrap().iter().any(|row| row["id"] == json!(id)), status == 200);
        for method in [Method::GET, Method::DELETE] {
            assert_eq!(call(&server, "ana", method, &format!("/v1/executions/{id}"), None).await.status, status);
        }
    }
}
