//! Sharded clusters, which nodes reach through `mongos`.
//!
//! History and blobs are spread over the shards by the hash of an id, so that each shard takes an equal share of new
//! documents. Everything else stays on the database's primary shard, where unique keys can be enforced.

use mongodb::bson::oid::ObjectId;
use mongodb::bson::{Document as Fields, doc};
use mongodb::error::Error;
use mongodb::options::ReadConcern;
use mongodb::{ClientSession, Collection, Database, IndexModel};

use crate::error::{OpenError, code, unavailable};

/// Server code Unauthorized.
const UNAUTHORIZED: i32 = 13;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Topology {
    ReplicaSet,
    Sharded,
}

/// Returns the index that a collection needs to be sharded by this field.
pub(crate) fn key_index(field: &str) -> IndexModel {
    IndexModel::builder().keys(doc! {field: "hashed"}).build()
}

/// Shards a collection that has its [`key_index`], unless it is sharded.
pub(crate) async fn shard(database: &Database, full: &str, field: &str) -> Result<(), OpenError> {
    let (namespace, key) = (format!("{}.{full}", database.name()), key_index(field).keys);
    let catalog = database.client().database("config").collection::<Fields>("collections");
    let entry = catalog.find_one(doc! {"_id": &namespace, "unsplittable": {"$ne": true}}).await;
    let entry = entry.map_err(|error| needs_role("clusterMonitor", &error))?;
    match entry.as_ref().and_then(|entry| entry.get_document("key").ok()) {
        Some(found) if *found == key => Ok(()),
        // With another key, two shards could each accept a document with the same id.
        Some(found) => Err(OpenError::Unusable(format!(
            "{namespace} is sharded by {found}, but must be sharded by {key}: run reshardCollection"
        ))),
        None => {
            tracing::info!(collection = full, "sharding a collection");
            let admin = database.client().database("admin");
            let sharded = admin.run_command(doc! {"shardCollection": namespace, "key": key}).await;
            sharded.map(drop).map_err(|error| needs_role("enableSharding", &error))
        }
    }
}

/// Converts the error of an operation that this built-in role permits.
pub(crate) fn needs_role(role: &str, error: &Error) -> OpenError {
    if code(error) != Some(UNAUTHORIZED) {
        return unavailable(error).into();
    }
    OpenError::Unusable(format!("on a sharded cluster, the MongoDB user needs the role {role}"))
}

/// Returns a filter that matches next to nothing, and that `mongos` sends to every shard of a collection.
fn on_every_shard() -> Fields {
    let mut lowest = [0; 12];
    lowest[11] = 1;
    doc! {"_id": {"$lte": ObjectId::from_bytes(lowest)}}
}

/// Makes the snapshot of a session include all completed writes to a collection. `mongos` takes a snapshot at the latest
/// time that it has heard of, which may lie before a write that went through another `mongos`.
pub(crate) async fn catch_up(session: &mut ClientSession, stored: &Collection<Fields>) -> Result<(), Error> {
    let mut probe = stored.client().start_session().await?;
    // Unlike a search, a count waits for every shard.
    stored.count_documents(on_every_shard()).read_concern(ReadConcern::local()).session(&mut probe).await?;
    if let Some(time) = probe.cluster_time() {
        session.advance_cluster_time(time);
    }
    Ok(())
}

/// Checks that every shard of a collection accepts writes: a linearizable read makes one that a majority must confirm.
pub(crate) async fn check_shards(stored: &Collection<Fields>) -> Result<(), Error> {
    stored.find_one(on_every_shard()).read_concern(ReadConcern::linearizable()).await.map(drop)
}
