//! The contract suite on MongoDB.

use crate::common;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::TryStreamExt as _;
use model::Collection;
use mongodb::bson::{Document, doc};
use parking_lot::Mutex;
use servers::shared;
use store::contract::lists::labeled;
use store::contract::{COLLECTIONS, DOCS, Factory, NOTES, batch, found, id, insert};
use store::{Condition, Order, Query, Store};
use store_mongodb::{MongoOptions, MongoStore};

/// Stores of the tests that depend on unique keys, which a sharded collection can't have.
const WITH_UNIQUE_KEYS: &str = "items ignore unique sparse freed atomic within reopen one slots neighbours grouped-keys random random-at-once random-queries";

/// Stores in a database of this test's own, which is dropped at the end.
struct Mongo {
    uri: String,
    database: String,
    open: Mutex<HashMap<String, Arc<MongoStore>>>,
}

impl Mongo {
    fn new(uri: String) -> Self {
        Self { uri, database: format!("squall_test_{:016x}", rand::random::<u64>()), open: Mutex::default() }
    }

    async fn open_with(&self, name: &str, collections: &[&'static Collection]) -> Arc<dyn Store> {
        let mut options = MongoOptions::new(&self.uri);
        options.database.clone_from(&self.database);
        options.prefix = name.to_owned();
        options.collections = collections.to_vec();
        if collections == COLLECTIONS {
            let has_unique_keys = WITH_UNIQUE_KEYS.split(' ').any(|listed| listed == name);
            options.history = if has_unique_keys { vec![NOTES] } else { vec![DOCS, NOTES] };
        }
        options.deadline = Duration::from_secs(30);
        let store = Arc::new(common::open_when_available(options).await);
        self.open.lock().insert(name.to_owned(), Arc::clone(&store));
        store
    }
}

impl Drop for Mongo {
    fn drop(&mut self) {
        let (uri, database) = (self.uri.clone(), self.database.clone());
        let dropped = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(async {
                let client = mongodb::Client::with_uri_str(&uri).await.unwrap();
                client.database(&database).drop().await.unwrap();
            });
        });
        let _ = dropped.join();
    }
}

#[async_trait]
impl Factory for Mongo {
    async fn open(&self, name: &str) -> Arc<dyn Store> {
        self.open_with(name, COLLECTIONS).await
    }

    async fn open_with_resources(&self, name: &str) -> Arc<dyn Store> {
        self.open_with(name, model::COLLECTIONS).await
    }

    async fn close(&self, name: &str) {
        let store = self.open.lock().remove(name).unwrap();
        store.close().await;
    }
}

store::store_contract!(maybe async { shared::address(shared::MONGODB).map(Mongo::new) });

#[tokio::test]
async fn items_of_lists_are_found_in_their_index() {
    let Some(mongo) = shared::address(shared::MONGODB).map(Mongo::new) else { return };
    let store = mongo.open("indexed").await;
    let document = |n| insert(id(n), "{}", labeled(n, &["all", &format!("host{}", n % 100)]));
    store.commit(batch((0..300).map(document))).await.unwrap();
    let odd = Query::eq("tag", "odd").and(Condition::Has("labels", "host7".into()));
    assert_eq!(found(&*store, &odd.order(Order::Desc("born")).limit(50)).await, [207, 107, 7].map(id));

    let database = mongodb::Client::with_uri_str(&mongo.uri).await.unwrap().database(&mongo.database);
    let used = [doc! {"$indexStats": {}}, doc! {"$match": {"name": "p_labels_born", "accesses.ops": {"$gt": 0}}}];
    let mut used = database.collection::<Document>("indexed.contract_docs").aggregate(used).await.unwrap();
    assert!(used.try_next().await.unwrap().is_some());
}
