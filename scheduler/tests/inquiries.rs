//! Deadlines of inquiries.

use std::sync::Arc;
use std::time::Duration;

use domain::executions::wait::inquiry;
use domain::executions::{StoredExecution, claim};
use domain::{DomainError, Parts};
use model::{Object, Status};
use serde_json::{Value, json};

use crate::clock::TestClock;
use crate::common::{Bench, holder, recovery};

async fn ask(bench: &Bench, action: &str, parameters: Value, ttl: u64) -> StoredExecution {
    let requested = bench.request(action, parameters).await;
    let (node, runner) = holder(1);
    let claimed = claim(&bench.services, &requested, node, runner).await.unwrap();
    inquiry::mark_pending(&bench.services, &claimed, json!({ "ttl": ttl })).await.unwrap()
}

#[tokio::test]
async fn inquiry_with_given_ttl_expires_without_garbage_collector() {
    let bench = Bench::new().await;
    let clock = TestClock::new(bench.services.now());
    let bench = bench.with_parts(Parts { clock: Arc::new(clock.clone()), ..bench.parts() });
    bench.add_action("p.ask", json!({"ttl": {"type": "integer"}})).await;
    bench.add_action("p.hurry", json!({"ttl": {"type": "integer", "default": 2}})).await;
    let mut lasting = vec![ask(&bench, "p.ask", json!({}), 1).await];
    for ttl in [0, 3, u64::from(u32::MAX)] {
        lasting.push(ask(&bench, "p.ask", json!({ "ttl": ttl }), ttl).await);
    }
    let given = ask(&bench, "p.ask", json!({"ttl": 2}), 2).await;
    let by_action = ask(&bench, "p.hurry", json!({}), 2).await;

    clock.advance(Duration::from_secs(120));
    let late = inquiry::respond(&bench.services, &given, &Object::new(), "zoe").await;
    assert!(matches!(late, Err(DomainError::Superseded(_))), "{late:?}");
    // Deadlines are stored, so a new process keeps them.
    let bench = bench.with_parts(Parts { clock: Arc::new(clock), ..bench.parts() });
    let role = recovery(&bench.services);
    bench.becomes(given.id, Status::Timeout).await;
    bench.becomes(by_action.id, Status::Timeout).await;
    role.stop().await;
    for waiting in lasting {
        let answered = inquiry::respond(&bench.services, &waiting, &Object::new(), "zoe").await.unwrap();
        assert_eq!(answered.status, Status::Succeeded);
    }
}
