//! Results that haven't reached their workflow when its timer is due, as after an outage of the workflow state.

use model::{Execution, Status};
use runners::workflows::Workflows;
use serde_json::json;
use store::{Query, StoreExt};

use crate::common::Bed;

#[tokio::test(flavor = "multi_thread")]
async fn timeout_spares_a_workflow_whose_tasks_have_all_succeeded() {
    let (bed, state) = Bed::with_workflows(false, |store| store).await;
    let inner = bed.add_sequence("inner", "core.noop", &json!({}), 1).await;
    let mut runs = Vec::new();
    for (name, tasks, status) in [
        ("flat", json!({"a": {"action": "core.noop"}}), Status::Succeeded),
        ("nested", json!({"a": {"action": inner}}), Status::Succeeded),
        (
            "long",
            json!({"a": {"action": "core.noop", "next": [{"do": "b"}]}, "b": {"action": "core.noop"}}),
            Status::Timeout,
        ),
    ] {
        let (definition, action) = (json!({"version": 1.0, "timeout": 1, "tasks": tasks}), format!("test.{name}"));
        std::fs::write(bed.directory.path().join("test/actions").join(name), definition.to_string()).unwrap();
        bed.add_action(&action, "orquesta", name, json!({})).await;
        runs.push((bed.request(&action, json!({})).await.id, status));
    }
    let tasks = async || bed.services.store.find_all::<Execution>(&Query::eq("action", "core.noop")).await.unwrap();
    let have_ended = || async {
        (tasks().await.iter().filter(|task| task.status.is_completed()).count() == runs.len()).then_some(())
    };
    test_support::eventually("the first tasks end", have_ended).await;

    // Timers fire only from here on, and nothing else delivers the results.
    tokio::spawn(Workflows::new(&bed.services, state).run(bed.cancel.clone()));
    for (id, status) in &runs {
        assert_eq!(bed.completed(*id).await.status, *status);
    }
    assert_eq!(tasks().await.len(), runs.len());
}
