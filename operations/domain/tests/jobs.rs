//! Reading the document of a job charges the memory that work on it takes.

use budget::Budget;
use domain::cluster::jobs;
use domain::executions::request;
use model::Execution;
use serde_json::json;

use crate::common::Bench;

#[tokio::test]
async fn large_execution_is_charged_with_its_copies() {
    let bench = Bench::new().await;
    bench.add_action("take", json!({"data": {"type": "array"}})).await;
    let data = json!(vec![json!({"a": 0}); 2_000]);
    let bytes = budget::json::footprint(&data);
    let execution = request(&bench.services, Bench::asking("p.take", json!({"data": data}))).await.unwrap();
    assert!(jobs::hint(execution.clone()).is_none());
    let charged = Budget::unit(async {
        let before = Budget::mark();
        jobs::load::<Execution>(&bench.services, execution.id, None).await.unwrap().unwrap();
        before.charged()
    });
    let charged = charged.await;
    assert!((3 * bytes..4 * bytes).contains(&charged), "{charged} bytes for {bytes}");
}
