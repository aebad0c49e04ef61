//! Tests that the work per completed item doesn't grow with the number of items.

use super::*;
use test_support::quick_or_full;

/// Runs a workflow with the given number of items and `page` messages per drain. Returns the work that it took.
async fn cost_of(state: &dyn WorkflowState, workflow: Id, items: u32, page: u32) -> Stats {
    let before = state.stats();
    let mut launches = test_engine::start(state, workflow, items, 10).await.unwrap();
    let mut done = 0;
    while !launches.is_empty() {
        let messages: Vec<_> = launches.iter().map(|launch| test_engine::result_of(launch, |_| false)).collect();
        let ids: Vec<_> = launches.drain(..).map(|launch| launch.id).collect();
        state.ack_outbox(workflow, &ids).await.unwrap();
        deliver_all(state, workflow, &messages).await;
        loop {
            let Some(drain) = state.claim(Some(workflow), page).await.unwrap() else { break };
            let (has_more, next) = test_engine::advance(drain, at(1)).await.unwrap();
            launches.extend(next);
            done += 1;
            if !has_more {
                break;
            }
        }
    }
    assert!(done >= items / page);
    let head = state.head(workflow).await.unwrap().unwrap();
    assert_eq!(head.status, "succeeded");
    work_since(before, state)
}

pub async fn items_cost_the_same_however_many(factory: &impl Factory) {
    let state = factory.open(0).await;
    let mut costs = Vec::new();
    let unit: u32 = quick_or_full(40, 100);
    for (n, (items, page)) in [(unit, 1), (5 * unit, 1), (5 * unit, 10), (50 * unit, 10)].into_iter().enumerate() {
        let cost = cost_of(&*state, id(n as u64 + 1), items, page).await;
        eprintln!("{items} items, {page} a drain: {cost:?}");
        costs.push((items, cost));
    }
    for pair in costs.chunks(2) {
        let [(few, small), (many, large)] = pair else { continue };
        for (what, small, large) in [
            ("calls", small.calls, large.calls),
            ("bytes written", small.bytes_written, large.bytes_written),
            ("rows read", small.rows_read, large.rows_read),
            ("bytes read", small.bytes_read, large.bytes_read),
        ] {
            let (small, large) = (small as f64 / f64::from(*few), large as f64 / f64::from(*many));
            // Ten times as many items have numbers with one more digit.
            assert!(large <= small * 1.15 + 1.0, "{what} per item: {small:.1} of {few}, {large:.1} of {many}");
        }
    }
}
