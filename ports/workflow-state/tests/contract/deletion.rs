//! Tests of deletion, which must be bounded, final and complete.

use workflow_state::NewWorkflow;
use workflow_state::port::Deletion;

use super::basics::{cell, item, task};
use super::*;

/// Creates a workflow with rows in every table.
async fn full(state: &dyn WorkflowState, workflow: Id, rows: u32) {
    let mut first = changes("running");
    for n in 0..rows {
        first.event("e", "1");
        first.tasks.push(task(n, "t", 0, "running"));
        first.items.push(item(0, n, "running"));
        first.cells.push(cell("s", &format!("{n}"), ""));
        first.launches.push(launch(u64::from(n)));
        first.document(format!("{n}"), vec![1; 10]);
    }
    state.create(NewWorkflow { id: workflow, engine: "toy".to_owned(), changes: first }, HOLD).await.unwrap();
    let messages: Vec<_> = (0..u64::from(rows)).map(message).collect();
    deliver_all(state, workflow, &messages).await;
}

pub async fn deletion_leaves_nothing(factory: &impl Factory) {
    let state = factory.open(0).await;
    full(&*state, id(1), 20).await;
    full(&*state, id(2), 20).await;
    let whole = factory.rows_of(id(1)).await;
    assert_eq!(whole, 1 + 8 * 20);
    assert_eq!(state.delete(id(1), 1_000).await, Ok(Deletion::Done));
    assert_eq!(factory.rows_of(id(1)).await, 0);
    assert_eq!(factory.rows_of(id(2)).await, whole);
    assert_eq!(state.delete(id(1), 1_000).await, Ok(Deletion::Done));
    assert_eq!(state.head(id(1)).await.unwrap(), None);
    assert_eq!(state.deliver(id(1), &message(1)).await, Ok(false));
    // The same id can be used again.
    begin(&*state, id(1)).await;
    assert_eq!(state.deliver(id(1), &message(1)).await, Ok(true));
}

pub async fn deletion_is_bounded_and_final(factory: &impl Factory) {
    let state = factory.open(0).await;
    full(&*state, id(1), 40).await;
    let mut left = factory.rows_of(id(1)).await;
    let mut calls = 0;
    while state.delete(id(1), 50).await.unwrap() != Deletion::Done {
        let now = factory.rows_of(id(1)).await;
        assert!(now < left && left - now <= 50, "{left} to {now}");
        left = now;
        calls += 1;
        // From the first call on, the workflow behaves as if it didn't exist.
        assert_eq!(state.head(id(1)).await.unwrap(), None);
        assert_eq!(state.deliver(id(1), &message(1_000 + calls)).await, Ok(false));
        assert!(state.claim(None, 100).await.unwrap().is_none());
        assert!(claim_one(&*state, id(1)).await.is_none());
        assert_eq!(state.lease_outbox(at(1_000), HOLD, 100).await.unwrap(), []);
    }
    assert!(calls >= 6, "{calls}");
    assert_eq!(factory.rows_of(id(1)).await, 0);
}

pub async fn a_drained_workflow_is_not_deleted(factory: &impl Factory) {
    let (here, there) = (factory.open(0).await, factory.open(1).await);
    full(&*here, id(1), 3).await;
    let drain = drain_of(&*here, Some(id(1))).await;
    for state in [&here, &there] {
        assert_eq!(state.delete(id(1), 100).await, Ok(Deletion::Busy));
    }
    let change = using_all(&*drain);
    drain.commit(change, HOLD).await.unwrap();
    assert_eq!(there.delete(id(1), 100).await, Ok(Deletion::Done));
    assert_eq!(factory.rows_of(id(1)).await, 0);
}
