//! Tests of moving all workflows between databases.

use test_support::workflows::sqlite::Database;
use workflow_state::NewWorkflow;
use workflow_state::rows::{Item, StateEntry, Task, TaskQuery};

use super::*;

/// Stores a workflow with rows in every table, and more items than fit a page.
async fn fill(state: &dyn WorkflowState, workflow: Id) {
    let body = "[\"\\\\ \u{1} \n \u{1f600} '\"]".to_owned();
    let mut changes = changes("running");
    let (task, status) = ("a".to_owned(), "running".to_owned());
    changes.items = (0..600).map(|item| Item { task: 0, item, status: status.clone(), body: body.clone() }).collect();
    changes.cells.push(StateEntry { space: "ä".to_owned(), key: "1".to_owned(), body: body.clone() });
    changes.event("note", body.clone());
    changes.tasks.push(Task { seq: 0, id: id(9), task, route: 0, status, created: at(1), updated: at(2), body });
    changes.launches.push(launch(3));
    changes.document("noise", (0..1 << 20).map(|_| rand::random::<u8>()).collect::<Vec<_>>());
    assert!(state.create(NewWorkflow { id: workflow, engine: "toy".to_owned(), changes }, HOLD).await.unwrap());
    deliver_all(state, workflow, &[message(5)]).await;
    let drain = drain_of(state, Some(workflow)).await;
    let used = using_all(&*drain);
    drain.commit(used, HOLD).await.unwrap();
    deliver_all(state, workflow, &[message(8), message(6), message(7)]).await;
}

/// Returns everything that can be read of a workflow.
async fn read(state: &dyn WorkflowState, workflow: Id) -> impl PartialEq + use<> {
    let inbox = state.inbox(workflow, 100).await.unwrap().into_iter().map(|entry| entry.message);
    (
        state.head(workflow).await.unwrap().unwrap(),
        state.tasks(workflow, &TaskQuery { limit: 100, ..TaskQuery::default() }).await.unwrap(),
        state.items(workflow, 0, None, 1_000).await.unwrap(),
        state.cells(workflow, ("", ""), 100).await.unwrap(),
        state.events(workflow, 0, 100).await.unwrap(),
        inbox.collect::<Vec<_>>(),
        state.outbox(workflow, 100).await.unwrap(),
        state.document(workflow, "noise").await.unwrap(),
    )
}

async fn copy(from: &dyn WorkflowState, to: &dyn WorkflowState) {
    let mut export = from.export().await.unwrap();
    while let Some(rows) = export.next().await.unwrap() {
        to.import(&rows).await.unwrap();
        // As after an answer that was lost.
        to.import(&rows).await.unwrap();
    }
}

pub async fn workflows_move_to_a_file_and_back(factory: &impl Factory) {
    let (state, database) = (factory.open(0).await, Database::new());
    let file = database.state().await;
    for workflow in [id(1), id(2)] {
        fill(&*state, workflow).await;
    }
    let (before, rows) = (read(&*state, id(2)).await, factory.rows_of(id(2)).await);
    copy(&*state, &*file).await;
    assert!(read(&*file, id(2)).await == before);

    state.clear().await.unwrap();
    assert_eq!(factory.rows_of(id(2)).await, 0);
    copy(&*file, &*state).await;
    assert!(read(&*state, id(2)).await == before);
    assert_eq!(factory.rows_of(id(2)).await, rows);
    assert_eq!(deliver_all(&*state, id(2), &[message(5), message(9)]).await, 1, "used messages are still known");
}
