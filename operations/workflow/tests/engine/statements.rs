//! The number of SQL statements for a task doesn't depend on the number of nodes.

use std::sync::Arc;
use std::time::Duration;

use model::SystemClock;
use serde_json::json;
use test_support::workflows::Factory as _;
use test_support::workflows::postgres::Schema;
use workflow::engine::{Engine, Options};
use workflow::orquesta::Status;

use crate::engine::world::{World, begin, id, told};

/// The worst case: no step finds the workflow cached, or leaves its acknowledgement to the next one. A notification of the
/// other nodes would be a further statement.
#[tokio::test(flavor = "multi_thread")]
async fn a_task_takes_seven_statements_and_wakes_no_other_node() {
    const TASKS: u64 = 10;
    let Some(schema) = Schema::shared().await else { return };
    let (state, world) = (schema.open(0).await, Arc::new(World::default()));
    let options = Options { hold: Duration::from_secs(600), cache_bytes: 0, ..Options::default() };
    let engine = Engine::new(state.clone(), world.clone(), Arc::new(SystemClock), options);
    let task = |n| format!("  t{n}: {{action: x.y, next: [{{publish: n={n}, do: t{}}}]}}\n", n + 1);
    let text = format!("tasks:\n{}  t{TASKS}: {{action: x.y}}\n", (1..TASKS).map(task).collect::<String>());
    // Opens the connection.
    state.health_check().await.unwrap();
    let before = state.stats().calls;
    engine.begin(begin(&text, json!({}))).await.unwrap();
    for n in 1..=TASKS {
        engine.deliver(id(1), &told(&world, &format!("t{n}"), None, Status::Succeeded)).await.unwrap();
    }
    assert_eq!(world.end().unwrap().status, Status::Succeeded);
    assert_eq!(state.stats().calls - before, 2 + 7 * TASKS);
    schema.clean().await;
}
