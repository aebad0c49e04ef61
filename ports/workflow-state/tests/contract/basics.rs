//! Tests of creation, claims, commits and queries.

use workflow_state::Message;
use workflow_state::NewWorkflow;
use workflow_state::error::StateError;
use workflow_state::limits::{MAX_BODY_BYTES, MAX_COMMIT_ROWS};
use workflow_state::rows::{Item, StateEntry, Task, TaskQuery};

use super::*;

pub(super) fn task(seq: u32, name: &str, route: u32, status: &str) -> Task {
    Task {
        seq,
        id: id(1_000 + u64::from(seq)),
        task: name.to_owned(),
        route,
        status: status.to_owned(),
        created: at(1),
        updated: at(2),
        body: format!("{{\"é\":{seq}}}"),
    }
}

pub(super) fn item(task: u32, item: u32, status: &str) -> Item {
    Item { task, item, status: status.to_owned(), body: format!("[{item}]") }
}

pub(super) fn cell(space: &str, key: &str, body: &str) -> StateEntry {
    StateEntry { space: space.to_owned(), key: key.to_owned(), body: body.to_owned() }
}

pub async fn creating_twice_is_creating_once(factory: &impl Factory) {
    let state = factory.open(0).await;
    let mut first = changes("running");
    first.event("started", "1");
    first.launches.push(launch(1));
    first.document("context/0", b"{}".to_vec());
    let creation = |changes| NewWorkflow { id: id(1), engine: "toy".to_owned(), changes };
    assert_eq!(state.create(creation(first.clone()), HOLD).await, Ok(true));
    assert_eq!(state.create(creation(first), HOLD).await, Ok(false));
    let mut other = changes("paused");
    other.launches.push(launch(2));
    assert_eq!(state.create(creation(other), HOLD).await, Ok(false));
    let head = state.head(id(1)).await.unwrap().unwrap();
    assert_eq!((head.status.as_str(), head.rev, head.events), ("running", 1, 1));
    assert_eq!((head.engine.as_str(), head.execution, head.created), ("toy", id(7), at(0)));
    assert_eq!(state.outbox(id(1), 10).await.unwrap().len(), 1);
    assert_eq!(state.events(id(1), 0, 10).await.unwrap().len(), 1);
    // Of several concurrent calls, exactly one creates the workflow.
    let one = |n: u64| {
        let state = &state;
        async move {
            let creation = NewWorkflow { id: id(2), engine: "toy".to_owned(), changes: changes(&format!("{n}")) };
            state.create(creation, HOLD).await.unwrap()
        }
    };
    let outcomes = futures::future::join_all((0..8).map(one)).await;
    assert_eq!(outcomes.iter().filter(|is_new| **is_new).count(), 1);
}

pub async fn everything_written_is_read(factory: &impl Factory) {
    let state = factory.open(0).await;
    begin(&*state, id(1)).await;
    state.deliver(id(1), &message(1)).await.unwrap();
    let drain = drain_of(&*state, Some(id(1))).await;
    let mut change = using_all(&*drain);
    change.at = at(5);
    change.head = WorkflowRowUpdate {
        execution: id(8),
        status: "succeeded".to_owned(),
        finished: Some(at(5)),
        body: "{\"quote\":\"it's\"}".to_owned(),
    };
    change.event("one", "{\"a\":1}").event("two", "null");
    change.tasks = vec![task(1, "b", 0, "running"), task(0, "a", 0, "succeeded")];
    change.items = vec![item(1, 0, "succeeded"), item(1, 1, "running")];
    change.cells = vec![cell("staged", "b|0", "x"), cell("routes", "0", "y")];
    change.launches = vec![launch(5)];
    change.document("graph", b"{\"nodes\":[]}".to_vec());
    let has_more = drain.commit(change, HOLD).await.unwrap();
    assert!(!has_more);
    let head = state.head(id(1)).await.unwrap().unwrap();
    assert_eq!((head.rev, head.events, head.updated, head.created), (2, 2, at(5), at(0)));
    assert_eq!((head.execution, head.finished, head.body.as_str()), (id(8), Some(at(5)), "{\"quote\":\"it's\"}"));
    let tasks = state.tasks(id(1), &TaskQuery { limit: 10, ..TaskQuery::default() }).await.unwrap();
    assert_eq!(tasks, [task(0, "a", 0, "succeeded"), task(1, "b", 0, "running")]);
    let items = state.items(id(1), 1, None, 10).await.unwrap();
    assert_eq!(items, [item(1, 0, "succeeded"), item(1, 1, "running")]);
    let cells = state.cells(id(1), ("", ""), 10).await.unwrap();
    assert_eq!(cells, [cell("routes", "0", "y"), cell("staged", "b|0", "x")]);
    let events = state.events(id(1), 0, 10).await.unwrap();
    let seen: Vec<_> = events.iter().map(|event| (event.seq, event.at, &*event.kind, &*event.body)).collect();
    assert_eq!(seen, [(0, at(5), "one", "{\"a\":1}"), (1, at(5), "two", "null")]);
    assert_eq!(state.outbox(id(1), 10).await.unwrap()[0].launch, launch(5));
    assert_eq!(state.document(id(1), "graph").await.unwrap(), Some(b"{\"nodes\":[]}".to_vec()));
    assert_eq!(state.inbox(id(1), 10).await.unwrap(), []);
    // Other workflows don't have these rows.
    assert_eq!(state.head(id(2)).await.unwrap(), None);
    assert_eq!(state.tasks(id(2), &TaskQuery { limit: 10, ..TaskQuery::default() }).await.unwrap(), []);
}

pub async fn rows_are_replaced_and_removed(factory: &impl Factory) {
    let state = factory.open(0).await;
    let mut first = changes("running");
    first.tasks = vec![task(0, "a", 0, "running")];
    first.items = vec![item(0, 0, "running")];
    first.cells = vec![cell("s", "1", "x"), cell("s", "2", "x"), cell("t", "1", "x")];
    state.create(NewWorkflow { id: id(1), engine: "toy".to_owned(), changes: first }, HOLD).await.unwrap();
    state.deliver(id(1), &message(1)).await.unwrap();
    let drain = drain_of(&*state, Some(id(1))).await;
    // A drain reads the state that it has locked.
    let all = TaskQuery { limit: 10, ..TaskQuery::default() };
    assert_eq!(drain.tasks(id(1), &all).await.unwrap(), [task(0, "a", 0, "running")]);
    assert_eq!(drain.items(id(1), 0, None, 10).await.unwrap(), [item(0, 0, "running")]);
    assert_eq!(drain.cells(id(1), ("s", "1"), 5).await.unwrap(), [cell("s", "2", "x"), cell("t", "1", "x")]);
    let mut change = using_all(&*drain);
    change.tasks = vec![task(0, "a", 0, "failed")];
    // Of several items with the same key, the last one counts.
    change.items = vec![item(0, 0, "requested"), item(0, 1, "requested"), item(0, 0, "failed")];
    change.cells = vec![cell("s", "1", "y")];
    change.removed_cells = vec![("s".to_owned(), "2".to_owned()), ("s".to_owned(), "1".to_owned())];
    drain.commit(change, HOLD).await.unwrap();
    assert_eq!(state.tasks(id(1), &all).await.unwrap(), [task(0, "a", 0, "failed")]);
    let items = state.items(id(1), 0, None, 10).await.unwrap();
    assert_eq!(items, [item(0, 0, "failed"), item(0, 1, "requested")]);
    assert_eq!(state.cells(id(1), ("", ""), 5).await.unwrap(), [cell("s", "1", "y"), cell("t", "1", "x")]);
}

pub async fn claims_exclude_each_other(factory: &impl Factory) {
    let (here, there) = (factory.open(0).await, factory.open(1).await);
    begin(&*here, id(1)).await;
    begin(&*here, id(2)).await;
    assert!(claim_one(&*here, id(1)).await.is_none());
    assert!(claim_one(&*here, id(9)).await.is_none());
    here.deliver(id(1), &message(1)).await.unwrap();
    let drain = drain_of(&*here, Some(id(1))).await;
    for state in [&here, &there] {
        assert!(claim_one(&**state, id(1)).await.is_none());
        assert!(state.claim(None, 100).await.unwrap().is_none());
        // Deliveries and reads don't wait for the drain.
        let n = if std::ptr::eq(state, &here) { 2 } else { 3 };
        assert!(state.deliver(id(1), &message(n)).await.unwrap());
        assert_eq!(state.head(id(1)).await.unwrap().unwrap().rev, 1);
    }
    // Other workflows can be claimed.
    there.deliver(id(2), &message(1)).await.unwrap();
    let other = drain_of(&*there, None).await;
    assert_eq!(other.state().id, id(2));
    other.release().await;
    let change = using_all(&*drain);
    let has_more = drain.commit(change, HOLD).await.unwrap();
    assert!(has_more);
    let drain = drain_of(&*there, Some(id(1))).await;
    assert_eq!(drain.state().rev, 2);
    let seen: Vec<_> = drain.messages().iter().map(|received| received.message.source).collect();
    assert_eq!(seen, [id(2), id(3)]);
}

pub async fn dropped_drains_let_go(factory: &impl Factory) {
    let (here, there) = (factory.open(0).await, factory.open(1).await);
    begin(&*here, id(1)).await;
    here.deliver(id(1), &message(1)).await.unwrap();
    let mut wakes = here.wake_receiver();
    drop(drain_of(&*here, Some(id(1))).await);
    // The release triggers a notification, so that engines don't need to poll.
    tokio::time::timeout(Duration::from_secs(5), wakes.changed()).await.unwrap().unwrap();
    drain_of(&*there, Some(id(1))).await.release().await;
    // Dropped during a read.
    let drain = drain_of(&*here, Some(id(1))).await;
    {
        let query = TaskQuery { limit: 1, ..TaskQuery::default() };
        let read = drain.tasks(id(1), &query);
        let mut read = std::pin::pin!(read);
        let _ = futures::poll!(read.as_mut());
    }
    drop(drain);
    // Dropped during a commit, which is then applied completely or not at all.
    let drain = drain_of(&*here, Some(id(1))).await;
    let mut change = using_all(&*drain);
    change.event("one", "1");
    {
        let commit = drain.commit(change, HOLD);
        let mut commit = std::pin::pin!(commit);
        let _ = futures::poll!(commit.as_mut());
    }
    there.deliver(id(1), &message(2)).await.unwrap();
    let drain = drain_of(&*there, Some(id(1))).await;
    let (rev, events, messages) = (drain.state().rev, drain.state().events, drain.messages().len());
    assert!(matches!((rev, events, messages), (1, 0, 2) | (2, 1, 1)), "{rev} {events} {messages}");
    drain.release().await;
}

pub async fn refused_commits_leave_nothing(factory: &impl Factory) {
    let state = factory.open(0).await;
    begin(&*state, id(1)).await;
    state.deliver(id(1), &message(1)).await.unwrap();
    let before = factory.rows_of(id(1)).await;
    let drain = drain_of(&*state, Some(id(1))).await;
    let mut change = using_all(&*drain);
    change.used.push(987_654_321);
    change.event("never", "1");
    change.cells = vec![cell("s", "k", "x")];
    change.launches = vec![launch(1)];
    let refused = drain.commit(change, HOLD).await;
    assert!(matches!(refused, Err(StateError::Misuse(_))), "{refused:?}");
    assert_eq!(factory.rows_of(id(1)).await, before);
    let drain = drain_of(&*state, Some(id(1))).await;
    assert_eq!((drain.state().rev, drain.messages().len()), (1, 1));
    // A message can be applied only once.
    let seq = drain.messages()[0].seq;
    let change = using_all(&*drain);
    drain.commit(change, HOLD).await.unwrap();
    state.deliver(id(1), &message(2)).await.unwrap();
    let drain = drain_of(&*state, Some(id(1))).await;
    let mut change = using_all(&*drain);
    change.used.push(seq);
    assert!(matches!(drain.commit(change, HOLD).await, Err(StateError::Misuse(_))));
    assert_eq!(state.inbox(id(1), 10).await.unwrap().len(), 1);
}

pub async fn queries_page(factory: &impl Factory) {
    let state = factory.open(0).await;
    let mut first = changes("running");
    let status = |n: u32| if n.is_multiple_of(3) { "failed" } else { "succeeded" };
    first.tasks = (0..50).map(|n| task(n, ["a", "b"][n as usize % 2], n % 4, status(n))).collect();
    first.items = (0..50).map(|n| item(7, n, status(n))).collect();
    first.cells = (0..50).map(|n| cell("s", &format!("{n:02}"), "x")).collect();
    first.cells.push(cell("r", "AB", "x"));
    for n in 0..50 {
        first.event(format!("{n}"), "0");
        first.document(format!("{n:02}"), vec![n]);
    }
    state.create(NewWorkflow { id: id(1), engine: "toy".to_owned(), changes: first }, HOLD).await.unwrap();
    let seqs = |tasks: Vec<Task>| tasks.into_iter().map(|task| task.seq).collect::<Vec<_>>();
    let after = TaskQuery { after: Some(27), limit: 5, ..TaskQuery::default() };
    assert_eq!(seqs(state.tasks(id(1), &after).await.unwrap()), [28, 29, 30, 31, 32]);
    let named = TaskQuery { task: Some("b".to_owned()), ..after };
    assert_eq!(seqs(state.tasks(id(1), &named).await.unwrap()), [29, 31, 33, 35, 37]);
    assert_eq!(seqs(state.tasks(id(1), &TaskQuery { after: Some(45), ..named }).await.unwrap()), [47, 49]);
    let items = state.items(id(1), 7, Some(2), 2).await.unwrap();
    assert_eq!(items, [item(7, 3, "failed"), item(7, 4, "succeeded")]);
    assert_eq!(state.items(id(1), 8, None, 2).await.unwrap(), []);
    let cells = state.cells(id(1), ("s", "47"), 10).await.unwrap();
    assert_eq!(cells, [cell("s", "48", "x"), cell("s", "49", "x")]);
    let cells = state.cells(id(1), ("r", "99"), 2).await.unwrap();
    assert_eq!(cells, [cell("r", "AB", "x"), cell("s", "00", "x")], "they are in the order of their bytes");
    assert_eq!(state.cells(id(1), ("s", "48"), 10).await.unwrap(), [cell("s", "49", "x")]);
    let events: Vec<_> = state.events(id(1), 48, 10).await.unwrap().into_iter().map(|event| event.kind).collect();
    assert_eq!(events, ["48", "49"]);
}

pub async fn executions_lead_to_their_latest_workflow(factory: &impl Factory) {
    let state = factory.open(0).await;
    for n in 0..12 {
        let mut first = WorkflowChanges::new(head(["running", "succeeded"][n as usize % 2]), at(n));
        first.head.execution = id(100 + n / 2);
        first.head.finished = (n % 2 == 1).then(|| at(n));
        state.create(NewWorkflow { id: id(n), engine: "toy".to_owned(), changes: first }, HOLD).await.unwrap();
    }
    assert_eq!(state.head_of_execution(id(103)).await.unwrap().unwrap().id, id(7));
    assert_eq!(state.head_of_execution(id(7)).await.unwrap(), None);
}

pub async fn limits_are_named(factory: &impl Factory) {
    let state = factory.open(0).await;
    begin(&*state, id(1)).await;
    state.deliver(id(1), &message(1)).await.unwrap();
    let large = "x".repeat(MAX_BODY_BYTES + 1);
    type Spoil<'a> = (&'a str, &'a dyn Fn(&mut WorkflowChanges));
    let spoil: &[Spoil<'_>] = &[
        ("a body", &|change| change.cells.push(cell("s", "k", &large))),
        ("a head", &|change| change.head.body.clone_from(&large)),
        ("a name", &|change| change.cells.push(cell("s", &large, ""))),
        ("a commit", &|change| change.used = vec![1; MAX_COMMIT_ROWS + 1]),
        ("NUL", &|change| change.cells.push(cell("s", "k", "\0"))),
    ];
    for (named, spoil) in spoil {
        let drain = drain_of(&*state, Some(id(1))).await;
        let mut change = using_all(&*drain);
        spoil(&mut change);
        let refused = drain.commit(change, HOLD).await.unwrap_err();
        assert!(!refused.is_retryable() && refused.to_string().contains(named), "{named}: {refused}");
    }
    let refused = state.deliver(id(1), &Message { body: large, ..message(2) }).await;
    assert!(matches!(refused, Err(StateError::TooLarge { .. })));
    assert_eq!(state.head(id(1)).await.unwrap().unwrap().rev, 1);
}

pub async fn other_nodes_are_woken(factory: &impl Factory) {
    let (here, there) = (factory.open(0).await, factory.open(1).await);
    begin(&*here, id(1)).await;
    let mut wakes = there.wake_receiver();
    // The other node's listener may still be connecting. It notifies when it is ready.
    for n in 1..=20 {
        while tokio::time::timeout(Duration::from_millis(20), wakes.changed()).await.is_ok() {}
        here.deliver(id(1), &message(n)).await.unwrap();
        tokio::time::timeout(Duration::from_secs(10), wakes.changed()).await.unwrap().unwrap();
    }
    // A repeated message triggers no notification.
    let mut here_wakes = here.wake_receiver();
    here.deliver(id(1), &message(1)).await.unwrap();
    assert!(tokio::time::timeout(Duration::from_millis(20), here_wakes.changed()).await.is_err());
}

pub async fn it_answers(factory: &impl Factory) {
    let state = factory.open(0).await;
    // A check has a shorter timeout than other calls, which may not suffice to connect.
    let deadline = std::time::Instant::now() + Duration::from_secs(30);
    while let Err(error) = state.health_check().await {
        assert!(error.is_retryable() && std::time::Instant::now() < deadline, "{error}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let before = state.stats();
    begin(&*state, id(1)).await;
    let done = work_since(before, &*state);
    assert!(done.calls > 0 && done.bytes_written > 0, "{done:?}");
    state.close().await;
    assert!(state.health_check().await.is_err_and(|error| error.is_retryable()));
    assert!(state.deliver(id(1), &message(1)).await.is_err());
}
