//! Tests of the inbox and the outbox.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use workflow_state::Message;
use workflow_state::NewWorkflow;

use workflow_state::StateError;

use super::*;

pub async fn messages_come_in_order_once(factory: &impl Factory) {
    let (here, there) = (factory.open(0).await, factory.open(1).await);
    assert_eq!(here.deliver(id(1), &message(1)).await, Ok(false));
    begin(&*here, id(1)).await;
    let several = [message(3), message(1), message(3), message(2)];
    assert_eq!(deliver_all(&*here, id(1), &several).await, 3);
    assert_eq!(deliver_all(&*there, id(1), &[message(1), message(5)]).await, 1);
    // A different attempt or kind makes a new message; a different body doesn't.
    let others = [
        Message { attempt: 2, ..message(1) },
        Message { kind: "paused".to_owned(), ..message(1) },
        Message { body: "{}".to_owned(), at: at(99), ..message(1) },
    ];
    assert_eq!(deliver_all(&*here, id(1), &others).await, 2);
    let expected = [message(3), message(1), message(2), message(5), others[0].clone(), others[1].clone()];
    let drain = drain_of(&*there, Some(id(1))).await;
    let seen: Vec<_> = drain.messages().iter().map(|received| received.message.clone()).collect();
    assert_eq!(seen, expected);
    assert!(drain.messages().is_sorted_by_key(|received| received.seq));
    drain.release().await;
    // Of concurrent deliveries in different orders, exactly one adds each message.
    let deliveries = (0..8_u64).map(|caller| {
        let state = if caller % 2 == 0 { &here } else { &there };
        async move {
            let mut new = 0;
            for n in 0..20 {
                let n = if caller < 4 { n } else { 19 - n };
                let pair = [message(100 + n), message(100 + (n + 7) % 20)];
                new += deliver_all(&**state, id(1), &pair).await;
            }
            new
        }
    });
    assert_eq!(futures::future::join_all(deliveries).await.into_iter().sum::<usize>(), 20);
    assert_eq!(here.inbox(id(1), 100).await.unwrap().len(), 26);
}

pub async fn claims_with_a_message_store_it_by_their_commit(factory: &impl Factory) {
    let state = factory.open(0).await;
    assert!(state.claim_with(id(1), &message(1)).await.unwrap().is_none(), "there is no workflow");
    begin(&*state, id(1)).await;
    let drain = state.claim_with(id(1), &message(1)).await.unwrap().unwrap();
    assert_eq!((drain.state().rev, &drain.messages()[0].message, drain.messages().len()), (1, &message(1), 1));
    assert!(state.claim_with(id(1), &message(2)).await.unwrap().is_none(), "the workflow is locked");
    // Without a commit nothing is stored.
    drain.release().await;
    assert_eq!(state.inbox(id(1), 10).await.unwrap(), []);
    let drain = claim_with(&*state, 1).await;
    let change = using_all(&*drain);
    assert!(!drain.commit(change, HOLD).await.unwrap());
    assert_eq!(state.inbox(id(1), 10).await.unwrap(), []);
    assert_eq!(state.deliver(id(1), &message(1)).await, Ok(false), "the message was used");
    assert!(state.claim_with(id(1), &message(1)).await.unwrap().is_none());
    // A message that the commit doesn't use waits like others.
    let drain = claim_with(&*state, 2).await;
    let mut change = using_all(&*drain);
    change.used.clear();
    assert!(drain.commit(change, HOLD).await.unwrap());
    assert!(state.claim_with(id(1), &message(3)).await.unwrap().is_none(), "another message comes first");
    let drain = drain_of(&*state, Some(id(1))).await;
    assert_eq!((drain.state().rev, &drain.messages()[0].message), (3, &message(2)));
    let change = using_all(&*drain);
    drain.commit(change, HOLD).await.unwrap();
    // Of a message that arrives twice at the same time, one is rejected with everything that follows from it.
    let drain = claim_with(&*state, 4).await;
    assert_eq!(state.deliver(id(1), &message(4)).await, Ok(true));
    let mut change = using_all(&*drain);
    change.event("never", "1");
    assert!(matches!(drain.commit(change, HOLD).await, Err(StateError::Misuse(_))));
    assert_eq!(state.events(id(1), 0, 10).await.unwrap(), []);
    assert_eq!(state.inbox(id(1), 10).await.unwrap().len(), 1);
}

/// Claims workflow 1 with a message. Waits if it is locked.
async fn claim_with(state: &dyn WorkflowState, n: u64) -> Box<dyn WorkflowTransaction> {
    let deadline = std::time::Instant::now() + Duration::from_secs(20);
    loop {
        if let Some(drain) = state.claim_with(id(1), &message(n)).await.unwrap() {
            return drain;
        }
        assert!(std::time::Instant::now() < deadline, "the workflow stays locked");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

pub async fn used_messages_are_known(factory: &impl Factory) {
    let state = factory.open(0).await;
    begin(&*state, id(1)).await;
    begin(&*state, id(2)).await;
    deliver_all(&*state, id(1), &[message(1), message(2)]).await;
    let drain = drain_of(&*state, Some(id(1))).await;
    let mut change = using_all(&*drain);
    change.used.pop();
    assert!(drain.commit(change, HOLD).await.unwrap());
    assert_eq!(deliver_all(&*state, id(1), &[message(1), message(2)]).await, 0);
    let drain = drain_of(&*state, Some(id(1))).await;
    let left: Vec<_> = drain.messages().iter().map(|received| received.message.clone()).collect();
    assert_eq!(left, [message(2)]);
    let change = using_all(&*drain);
    assert!(!drain.commit(change, HOLD).await.unwrap());
    assert_eq!(deliver_all(&*state, id(1), &[message(1), message(2)]).await, 0);
    assert!(claim_one(&*state, id(1)).await.is_none());
    assert!(state.claim(None, 100).await.unwrap().is_none());
    // The same message is new to another workflow.
    assert_eq!(state.deliver(id(2), &message(1)).await, Ok(true));
}

pub async fn pages_are_bounded(factory: &impl Factory) {
    let state = factory.open(0).await;
    begin(&*state, id(1)).await;
    let messages: Vec<_> = (0..250).map(message).collect();
    deliver_all(&*state, id(1), &messages).await;
    let mut seen = Vec::new();
    loop {
        let Some(drain) = state.claim(None, 100).await.unwrap() else { break };
        assert!(drain.messages().len() <= 100);
        seen.extend(drain.messages().iter().map(|received| received.message.clone()));
        let change = using_all(&*drain);
        let has_more = drain.commit(change, HOLD).await.unwrap();
        assert_eq!(has_more, seen.len() < 250);
    }
    assert_eq!(seen, messages);
}

pub async fn none_starves(factory: &impl Factory) {
    let state = factory.open(0).await;
    for n in 1..=5 {
        begin(&*state, id(n)).await;
        deliver_all(&*state, id(n), &[message(1), message(2), message(3)]).await;
    }
    // With one message per claim, each workflow is claimed once before any is claimed twice.
    for round in 0..3 {
        let mut turns = BTreeSet::new();
        for _ in 0..5 {
            let drain = drain_messages_of(&*state, None, 1).await;
            assert!(turns.insert(drain.state().id), "round {round}: {turns:?}");
            let change = using_all(&*drain);
            drain.commit(change, HOLD).await.unwrap();
        }
    }
    // A locked workflow doesn't block the others.
    for n in 1..=2 {
        state.deliver(id(n), &message(4)).await.unwrap();
    }
    let first = drain_of(&*state, None).await;
    let second = drain_of(&*state, None).await;
    assert_ne!(first.state().id, second.state().id);
}

/// A delivery that finds the workflow busy can return: the engine that holds the lock sees the message after its
/// commit.
pub async fn a_late_message_is_seen_by_one_of_two(factory: &impl Factory) {
    let (here, there) = (factory.open(0).await, factory.open(1).await);
    begin(&*here, id(1)).await;
    let work = |state: Arc<dyn WorkflowState>, from: u64| async move {
        let mut used = 0;
        for n in from..from + 75 {
            state.deliver(id(1), &message(n)).await.unwrap();
            // Like an engine, this drains until there are no more messages, and stops if another one holds the lock.
            while let Some(drain) = claim_one(&*state, id(1)).await {
                tokio::task::yield_now().await;
                used += drain.messages().len();
                let change = using_all(&*drain);
                if !drain.commit(change, HOLD).await.unwrap() {
                    break;
                }
            }
        }
        used
    };
    let states = [here.clone(), there];
    let parts: Vec<_> = (0..6).map(|n| tokio::spawn(work(states[n % 2].clone(), n as u64 * 1_000))).collect();
    let mut used = 0;
    for part in parts {
        used += part.await.unwrap();
    }
    assert_eq!(used, 450);
    assert_eq!(here.inbox(id(1), 10).await.unwrap(), []);
}

pub async fn launches_are_held_taken_and_marked(factory: &impl Factory) {
    let (here, there) = (factory.open(0).await, factory.open(1).await);
    let mut first = changes("running");
    first.launches = vec![launch(1), launch(2)];
    let created = here.create(NewWorkflow { id: id(1), engine: "toy".to_owned(), changes: first }, HOLD).await;
    assert_eq!(created, Ok(true));
    // The launches are reserved for the node that created the workflow.
    assert_eq!(there.lease_outbox(at(0), HOLD, 10).await.unwrap(), []);
    here.ack_outbox(id(1), &[id(1), id(77)]).await.unwrap();
    here.ack_outbox(id(1), &[id(1)]).await.unwrap();
    // The other launch is returned when the reservation has expired.
    assert_eq!(there.lease_outbox(at(59), HOLD, 10).await.unwrap(), []);
    let taken = there.lease_outbox(at(60), HOLD, 10).await.unwrap();
    assert_eq!(taken.len(), 1);
    assert_eq!((taken[0].workflow, &taken[0].launch, taken[0].tries), (id(1), &launch(2), 1));
    assert_eq!(here.lease_outbox(at(60), HOLD, 10).await.unwrap(), []);
    let again = here.lease_outbox(at(120), HOLD, 10).await.unwrap();
    assert_eq!((again.len(), again[0].tries), (1, 2));
    there.ack_outbox(id(1), &[id(2)]).await.unwrap();
    assert_eq!(here.lease_outbox(at(1_000), HOLD, 10).await.unwrap(), []);
    assert_eq!(here.outbox(id(1), 10).await.unwrap(), []);
    // A launch with the id of an existing outbox entry changes nothing.
    deliver_all(&*here, id(1), &[message(1), message(2)]).await;
    for _ in 0..2 {
        let drain = drain_messages_of(&*here, Some(id(1)), 1).await;
        let mut change = using_all(&*drain);
        change.launches = vec![launch(3)];
        drain.commit(change, HOLD).await.unwrap();
    }
    assert_eq!(here.outbox(id(1), 10).await.unwrap().len(), 1);
    // A commit can remove earlier entries.
    here.deliver(id(1), &message(3)).await.unwrap();
    let drain = drain_of(&*here, Some(id(1))).await;
    let mut change = using_all(&*drain);
    change.launches = vec![launch(4)];
    change.acknowledged = vec![id(3), id(77)];
    drain.commit(change, HOLD).await.unwrap();
    let left = here.outbox(id(1), 10).await.unwrap();
    assert_eq!(left.iter().map(|left| left.launch.id).collect::<Vec<_>>(), [id(4)]);
}

pub async fn launches_survive_whoever_committed_them(factory: &impl Factory) {
    let (here, there) = (factory.open(0).await, factory.open(1).await);
    begin(&*here, id(1)).await;
    here.deliver(id(1), &message(1)).await.unwrap();
    let drain = drain_of(&*here, Some(id(1))).await;
    let mut change = using_all(&*drain);
    change.launches = (0..25).map(launch).collect();
    drain.commit(change, HOLD).await.unwrap();
    // The committing node marks some launches, then stops.
    here.ack_outbox(id(1), &(0..5).map(id).collect::<Vec<_>>()).await.unwrap();
    let mut left = BTreeMap::new();
    loop {
        let taken = there.lease_outbox(at(60), HOLD, 7).await.unwrap();
        assert!(taken.len() <= 7);
        if taken.is_empty() {
            break;
        }
        for taken in taken {
            *left.entry(taken.launch.id).or_insert(0) += 1;
        }
    }
    assert_eq!(left.keys().copied().collect::<Vec<_>>(), (5..25).map(id).collect::<Vec<_>>());
    assert!(left.values().all(|count| *count == 1));
}

pub async fn relays_share(factory: &impl Factory) {
    let (here, there) = (factory.open(0).await, factory.open(1).await);
    let mut first = changes("running");
    first.launches = (0..400).map(launch).collect();
    here.create(NewWorkflow { id: id(1), engine: "toy".to_owned(), changes: first }, HOLD).await.unwrap();
    let relay = |state: Arc<dyn WorkflowState>| async move {
        let mut ids = Vec::new();
        loop {
            // The workflow's creator had them for itself until `HOLD` was over.
            let taken = state.lease_outbox(at(100), HOLD, 9).await.unwrap();
            if taken.is_empty() {
                // Other relays may still have locked the rows that they are about to take.
                break ids;
            }
            let some: Vec<_> = taken.iter().map(|taken| taken.launch.id).collect();
            state.ack_outbox(id(1), &some).await.unwrap();
            ids.extend(some);
        }
    };
    let relays: Vec<_> =
        (0..6).map(|n| tokio::spawn(relay(if n % 2 == 0 { here.clone() } else { there.clone() }))).collect();
    let mut all = Vec::new();
    for relay in relays {
        all.extend(relay.await.unwrap());
    }
    all.extend(relay(here.clone()).await);
    all.sort();
    assert_eq!(all, (0..400).map(id).collect::<Vec<_>>());
    assert_eq!(here.outbox(id(1), 10).await.unwrap(), []);
}
