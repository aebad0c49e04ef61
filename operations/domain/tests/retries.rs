//! Retry policies during an upgrade.

use std::sync::Arc;

use domain::Parts;
use domain::executions::RETRY_POLICY;
use domain::executions::admit::require_enforceable;
use serde_json::json;
use test_support::resources::policy;

use crate::common::Bench;
use crate::secrets::Nodes;

#[tokio::test]
async fn only_retries_of_abandoned_executions_need_upgraded_nodes() {
    let bench = Bench::with_parts(|parts| Parts { nodes: Some(Arc::new(Nodes(false.into()))), ..parts }).await;
    let check = |outcome: &str| {
        require_enforceable(&bench.services, &policy("again", "p.job", RETRY_POLICY, json!({"retry_on": outcome})))
    };
    check("failure").unwrap();
    let error = check("abandoned").unwrap_err().to_string();
    assert!(error.contains("until all nodes"), "{error}");
}
