//! The work of registering many rules.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use domain::{Parts, Services};
use model::{Collection, Trigger};
use serde_json::json;
use store::{Document, Query, Store, StoreExt};
use test_services::intercept::{Intercept, Intercepted};

use super::support::Server;

const RULES: i64 = 40;

#[derive(Debug)]
struct Counting {
    inner: Arc<dyn Store>,
    queries: Arc<AtomicUsize>,
}

#[async_trait]
impl Intercept for Counting {
    fn inner(&self) -> &dyn Store {
        &*self.inner
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> store::Result<Vec<Document>> {
        self.queries.fetch_add(1, Ordering::Relaxed);
        self.inner.find(collection, query).await
    }
}

/// Registers rules that are spread over so many webhooks. Returns the number of queries.
async fn queries_for(webhooks: i64) -> usize {
    let queries = Arc::new(AtomicUsize::new(0));
    let counting = |parts: Parts| {
        let store = Arc::new(Intercepted(Counting { inner: parts.store.clone(), queries: queries.clone() }));
        Services::new(Parts { store, ..parts })
    };
    let server = Server::start_services(counting).await;
    let schema = json!({"type": "object", "properties": {"url": {"type": "string"}}});
    let made = server
        .post("/v1/triggertypes", json!({"pack": "alerts", "name": "webhook", "parameters_schema": schema}))
        .await;
    assert_eq!(made.status, 201, "{}", made.text);
    let pack = server.dir.path().join("packs/acme");
    std::fs::create_dir_all(pack.join("rules")).unwrap();
    let manifest = "ref: acme\nname: acme\ndescription: Rules.\nversion: 1.0.0\nauthor: Ana\nemail: ana@example.com\n";
    std::fs::write(pack.join("pack.yaml"), manifest).unwrap();
    for nth in 0..RULES {
        let trigger = json!({"type": "alerts.webhook", "parameters": {"url": format!("hook{}", nth % webhooks)}});
        let rule = json!({"name": format!("rule{nth}"), "trigger": trigger, "action": {"ref": "core.noop"}});
        std::fs::write(pack.join(format!("rules/rule{nth}.yaml")), rule.to_string()).unwrap();
    }
    let registered = server.post("/v1/packs/register", json!({"packs": ["acme"], "types": ["rules"]})).await;
    assert_eq!(registered.status, 200, "{}", registered.text);
    let triggers = server.store.find_all::<Trigger>(&Query::eq("type", "alerts.webhook")).await.unwrap();
    assert_eq!(triggers.iter().map(|trigger| trigger.ref_count).sum::<i64>(), RULES);
    queries.load(Ordering::Relaxed)
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_of_one_webhook_are_written_without_retries() {
    let (shared, separate) = (queries_for(1).await, queries_for(RULES).await);
    assert!(shared <= separate * 3 / 2, "{shared} queries for one webhook, {separate} for separate ones");
}
