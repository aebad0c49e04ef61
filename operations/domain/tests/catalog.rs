//! The periodic refresh of the catalog.

use std::sync::Arc;

use domain::rules;
use model::Rule;
use store::StoreExt;

use crate::common::Bench;
use crate::resources::rule;

#[tokio::test]
async fn refresh_keeps_unchanged_rules_and_notices_unannounced_changes() {
    let bench = Bench::new().await;
    let (catalog, store) = (&bench.services.catalog, &bench.services.store);
    let created = rules::create(&bench.services, rule("a", "x")).await.unwrap();
    let read = async || {
        catalog.refresh();
        (
            catalog.rules_of(&created.trigger).await.unwrap(),
            catalog.trigger(&created.trigger).await.unwrap().unwrap(),
            catalog.trigger_type("t.hook").await.unwrap().unwrap(),
        )
    };
    // The rules engine compiles the rules again unless it gets the same three pointers.
    let (first, second) = (read().await, read().await);
    assert_eq!(first.0.len(), 1);
    assert!(Arc::ptr_eq(&first.0, &second.0) && Arc::ptr_eq(&first.1, &second.1) && Arc::ptr_eq(&first.2, &second.2));

    let mut stored = store.read::<Rule>(created.id).await.unwrap().unwrap();
    stored.doc.enabled = false;
    store.update(stored).await.unwrap();
    assert!(read().await.0.is_empty());
}
