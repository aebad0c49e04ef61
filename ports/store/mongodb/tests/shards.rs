//! Tests that need a sharded cluster. `make test-shards` starts one and runs them.

use futures::TryStreamExt as _;
use mongodb::bson::{Document, doc};
use servers::shared;
use store::contract::{COLLECTIONS, DOCS, batch, id, insert, update};
use store::{Query, Store};
use store_mongodb::{MongoOptions, MongoStore, OpenError};

use crate::common::open_when_available;

/// Returns options for a new database, through each of the two routers, and a client of that database.
async fn through_each_router() -> ([MongoOptions; 2], mongodb::Database) {
    let uri = shared::address(shared::MONGODB).unwrap();
    let routers = uri.trim_start_matches("mongodb://").trim_end_matches('/').split_once(',').unwrap();
    let name = format!("squall_test_{:016x}", rand::random::<u64>());
    let options = <[&str; 2]>::from(routers).map(|router| MongoOptions {
        database: name.clone(),
        collections: COLLECTIONS.to_vec(),
        history: vec![DOCS],
        ..MongoOptions::new(format!("mongodb://{router}/"))
    });
    (options, mongodb::Client::with_uri_str(&uri).await.unwrap().database(&name))
}

#[tokio::test]
#[ignore = "needs a sharded cluster"]
async fn history_is_spread_and_seen_through_every_router() {
    let ([first, second], database) = through_each_router().await;
    let (writer, reader) = tokio::join!(open_when_available(first), open_when_available(second));
    for n in 0..50 {
        let pair = [id(2 * n), id(2 * n + 1)];
        writer.commit(batch(pair.map(|id| insert(id, "1", vec![])))).await.unwrap();
        assert_eq!(reader.count(DOCS, &Query::all()).await, Ok(2 * n + 2));
        writer.commit(batch(pair.map(|id| update(id, 1, "2", vec![])))).await.unwrap();
        reader.commit(batch(pair.map(|id| update(id, 2, "3", vec![])))).await.unwrap();
        assert_eq!(writer.get(DOCS, pair[0]).await.unwrap().unwrap().body, "3");
    }
    let stored = database.collection::<Document>(&format!("squall.{}", DOCS.name));
    let filled = [doc! {"$collStats": {"count": {}}}, doc! {"$match": {"count": {"$gte": 30}}}];
    let shards: Vec<Document> = stored.aggregate(filled).await.unwrap().try_collect().await.unwrap();
    assert_eq!(shards.len(), 2, "{shards:?}");
    database.drop().await.unwrap();
}

#[tokio::test]
#[ignore = "needs a sharded cluster"]
async fn existing_history_is_sharded() {
    let ([options, _], database) = through_each_router().await;
    let unsharded = open_when_available(MongoOptions { history: Vec::new(), ..options.clone() }).await;
    unsharded.commit(batch((0..20).map(|n| insert(id(n), "1", vec![])))).await.unwrap();
    let store = open_when_available(options).await;
    assert_eq!(store.count(DOCS, &Query::all()).await, Ok(20));
    let stats = database.run_command(doc! {"collStats": format!("squall.{}", DOCS.name)}).await.unwrap();
    assert!(stats.get_bool("sharded").unwrap());
    database.drop().await.unwrap();
}

#[tokio::test]
#[ignore = "needs a sharded cluster"]
async fn other_shard_key_is_rejected() {
    let ([options, _], database) = through_each_router().await;
    let shard = doc! {"shardCollection": format!("{}.squall.{}", options.database, DOCS.name), "key": {"k_tag": 1}};
    database.client().database("admin").run_command(shard).await.unwrap();
    let opened = MongoStore::open(options).await;
    assert!(matches!(&opened, Err(OpenError::Unusable(text)) if text.contains("k_tag")), "{opened:?}");
    database.drop().await.unwrap();
}
