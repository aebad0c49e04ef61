//! Steps while other work uses the node's memory.

use std::time::Duration;

use budget::Budget;
use serde_json::json;
use workflow::orquesta::Status;

use crate::engine::world::{World, begin, id, setup, told};

#[tokio::test(flavor = "multi_thread")]
async fn only_steps_of_large_workflows_wait_for_memory_and_not_forever() {
    for (objects, cached_mib, waited, waits) in
        [(10, 0, 0, false), (30_000, 0, 0, true), (30_000, 64, 0, true), (30_000, 64, 31, false)]
    {
        let (_database, _, world, engine) = setup(World::default(), cached_mib).await;
        let rows = vec![json!({"a": 0}); objects];
        engine.begin(begin("input: [rows]\ntasks:\n  a: {action: x.y}\n", json!({"rows": rows}))).await.unwrap();
        let mut others = [Budget::default(), Budget::default()];
        for other in &mut others {
            other.enter(|| budget::charge(budget::limits().node_memory / 2)).unwrap();
        }
        let mut message = told(&world, "a", None, Status::Succeeded);
        message.at = message.at.saturating_sub(Duration::from_secs(waited));
        engine.deliver(id(1), &message).await.unwrap();
        engine.process_one().await.expect("the engine goes on with other workflows");
        assert_eq!(world.end().is_none(), waits, "{objects} objects, cache of {cached_mib} MiB");
        drop(others);
        engine.process_one().await.unwrap();
        assert_eq!(world.end().unwrap().status, Status::Succeeded);
    }
}
