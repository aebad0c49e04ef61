//! Creation and checks of collections and indexes at the start.

use std::time::Duration;

use futures::{TryStreamExt, stream};
use model::Collection;
use model::resource::Index;
use mongodb::bson::{Bson, Document as Fields, doc};
use mongodb::error::Error;
use mongodb::options::{CommitQuorum, IndexOptions};
use mongodb::{Database, IndexModel};
use store::Format;
use tokio::time::timeout;

use crate::blobs::{CHUNKS, HEADERS};
use crate::commit::FENCES;
use crate::error::{OpenError, code, is_unsupported_version, unavailable};
use crate::sharding::{self, Topology};
use crate::store::Inner;

/// Name of the index that every collection has for its ids.
pub(crate) const ID_INDEX: &str = "_id_";
/// Version of the stored format; a newer one is rejected.
const SCHEMA_VERSION: i64 = Format::LATEST as i64;
/// Oldest wire version with snapshot reads: MongoDB 5.0.
const MIN_WIRE_VERSION: i32 = 13;
/// Oldest wire version of a sharded cluster: MongoDB 7.0.
const MIN_SHARDED_WIRE_VERSION: i32 = 21;
/// Number of collections that are prepared at a time.
const CONCURRENT_COLLECTIONS: usize = 16;
/// Time after which the log says that an index is being built.
const LONG_INDEX_BUILD: Duration = Duration::from_secs(2);
/// Server codes for an index of the same name with other options or keys.
const INDEX_CONFLICTS: [i32; 3] = [85, 86, 68];
/// Server code NamespaceExists.
const NAMESPACE_EXISTS: i32 = 48;
/// Server code IndexNotFound.
const INDEX_NOT_FOUND: i32 = 27;

/// Returns the name of an index. Earlier releases don't start if one of their names has another definition.
pub(crate) fn index_name(index: &Index) -> String {
    let kind = match index {
        Index { unique: true, .. } => "u",
        Index { sparse: true, .. } => "p",
        _ => "i",
    };
    format!("{kind}_{}", [index.fields, index.covered].concat().join("_"))
}

/// Builds an index. Unique indexes cover only documents that have all their fields, and sparse ones those that have the
/// first. Indexes that aren't unique end with the id, which sorts equal keys.
fn index_model(index: &Index) -> IndexModel {
    let mut keys = Fields::new();
    let mut present = Fields::new();
    for field in index.fields {
        keys.insert(format!("k_{field}"), 1);
        present.insert(format!("k_{field}"), doc! {"$exists": true});
    }
    let mut options = IndexOptions::default();
    options.name = Some(index_name(index));
    if index.unique {
        options.unique = Some(true);
        options.partial_filter_expression = Some(present);
    } else {
        options.partial_filter_expression = index.sparse.then(|| present.into_iter().take(1).collect());
        keys.insert("_id", 1);
        keys.extend(index.covered.iter().map(|field| (format!("k_{field}"), Bson::Int32(1))));
    }
    IndexModel::builder().keys(keys).options(options).build()
}

/// Checks that this release can use the server and the database.
pub(crate) async fn check(database: &Database, prefix: &str) -> Result<Topology, OpenError> {
    let too_old = |found: String| {
        OpenError::Unusable(format!("the server is too old, MongoDB 5.0 or later is required: {found}"))
    };
    let hello =
        database.run_command(doc! {"hello": 1}).await.map_err(|error| match is_unsupported_version(&error) {
            true => too_old(error.to_string()),
            false => unavailable(&error).into(),
        })?;
    // All queries use snapshot reads.
    if hello.get_i32("maxWireVersion").is_ok_and(|version| version < MIN_WIRE_VERSION) {
        let build = database.run_command(doc! {"buildInfo": 1}).await.map_err(|error| unavailable(&error))?;
        return Err(too_old(format!("this is {}", build.get_str("version").unwrap_or("an older one"))));
    }
    let topology = if hello.get_str("msg").is_ok_and(|kind| kind == "isdbgrid") {
        if hello.get_i32("maxWireVersion").is_ok_and(|version| version < MIN_SHARDED_WIRE_VERSION) {
            return Err(OpenError::Unusable("a sharded cluster requires MongoDB 7.0 or later".to_owned()));
        }
        Topology::Sharded
    } else if hello.contains_key("setName") {
        Topology::ReplicaSet
    } else {
        // A standalone server has neither transactions nor majority writes.
        return Err(OpenError::Unusable("the server isn't a member of a replica set, nor a mongos".to_owned()));
    };
    check_format(database, prefix).await?;
    Ok(topology)
}

/// Creates missing collections and indexes. Several nodes may do so at the same time.
pub(crate) async fn prepare(inner: &Inner, collections: &[&'static Collection]) -> Result<(), OpenError> {
    ensure_collection(&inner.database, &inner.full(FENCES)).await?;
    // Each operation waits for a majority, even if it changes nothing. They run concurrently, because they would take
    // long in sequence on a busy server.
    let declared = stream::iter(collections.iter().copied().map(Ok));
    declared.try_for_each_concurrent(CONCURRENT_COLLECTIONS, |one| prepare_collection(inner, one)).await?;
    prepare_blobs(inner, CHUNKS, doc! {"upload": 1, "seq": 1}, "upload").await?;
    // The index finds interrupted uploads.
    prepare_blobs(inner, HEADERS, doc! {"upload": 1}, "_id").await
}

async fn prepare_collection(inner: &Inner, collection: &Collection) -> Result<(), OpenError> {
    let (database, full, is_sharded) = (&inner.database, inner.full(collection.name), inner.is_sharded(collection));
    ensure_collection(database, &full).await?;
    let indexes: Vec<_> =
        collection.indexes.iter().map(|index| Index { unique: index.unique && !is_sharded, ..*index }).collect();
    if !indexes.is_empty() {
        build_indexes(database, &full, indexes.iter().map(index_model).collect()).await?;
    }
    drop_undeclared(database, &full, &indexes, is_sharded).await?;
    if is_sharded { shard(database, &full, "_id").await } else { Ok(()) }
}

async fn prepare_blobs(inner: &Inner, name: &str, index: Fields, shard_key: &str) -> Result<(), OpenError> {
    let (database, full) = (&inner.database, inner.full(name));
    build_indexes(database, &full, vec![IndexModel::builder().keys(index).build()]).await?;
    if inner.topology == Topology::Sharded { shard(database, &full, shard_key).await } else { Ok(()) }
}

async fn shard(database: &Database, full: &str, field: &str) -> Result<(), OpenError> {
    build_indexes(database, full, vec![sharding::key_index(field)]).await?;
    sharding::shard(database, full, field).await
}

/// Builds the indexes that don't exist. A member of the replica set that is down doesn't hold it up.
async fn build_indexes(database: &Database, full: &str, models: Vec<IndexModel>) -> Result<(), OpenError> {
    let stored = database.collection::<Fields>(full);
    let building = async { stored.create_indexes(models).commit_quorum(CommitQuorum::Majority).await };
    tokio::pin!(building);
    let built = match timeout(LONG_INDEX_BUILD, &mut building).await {
        Ok(built) => built,
        Err(_) => {
            tracing::info!(collection = full, "waiting for MongoDB to build an index");
            building.await
        }
    };
    match built {
        Ok(_) => Ok(()),
        Err(error) if code(&error).is_some_and(|code| INDEX_CONFLICTS.contains(&code)) => {
            Err(OpenError::Unusable(format!("an index of {full} doesn't match what this release requires: {error}")))
        }
        Err(error) => Err(unavailable(&error).into()),
    }
}

/// Creates a collection, so that no transaction has to.
async fn ensure_collection(database: &Database, full: &str) -> Result<(), OpenError> {
    match database.create_collection(full).await {
        Ok(()) => Ok(()),
        Err(error) if code(&error) == Some(NAMESPACE_EXISTS) => Ok(()),
        Err(error) => Err(unavailable(&error).into()),
    }
}

/// Drops indexes that this version doesn't declare: they would only cost time. Nodes of an earlier version make theirs
/// again when they start. Unique ones stay as long as such nodes may need them, which they can't on a sharded cluster.
async fn drop_undeclared(
    database: &Database,
    full: &str,
    declared: &[Index],
    is_sharded: bool,
) -> Result<(), OpenError> {
    let stored = database.collection::<Fields>(full);
    let names = stored.list_index_names().await.map_err(|error| unavailable(&error))?;
    let declared: Vec<String> = declared.iter().map(index_name).collect();
    for name in names {
        let is_ours = name.starts_with("i_") || name.starts_with("p_") || (is_sharded && name.starts_with("u_"));
        if !is_ours || declared.contains(&name) {
            continue;
        }
        match stored.drop_index(name).await {
            Ok(()) => {}
            // Another node was faster.
            Err(error) if code(&error) == Some(INDEX_NOT_FOUND) => {}
            Err(error) => return Err(unavailable(&error).into()),
        }
    }
    Ok(())
}

async fn check_format(database: &Database, prefix: &str) -> Result<(), OpenError> {
    let meta = database.collection::<Fields>(&format!("{prefix}.squall_meta"));
    let update = doc! {"$setOnInsert": {"format": Format::Initial as i64}};
    let failed = |error: Error| unavailable(&error);
    meta.update_one(doc! {"_id": "format"}, update).upsert(true).await.map_err(failed)?;
    let found = meta.find_one(doc! {"_id": "format"}).await.map_err(failed)?;
    let found = found.and_then(|fields| fields.get_i64("format").ok()).unwrap_or(SCHEMA_VERSION);
    if found > SCHEMA_VERSION {
        let text = format!("the database has format {found}, this release supports up to {SCHEMA_VERSION}");
        return Err(OpenError::Unusable(text));
    }
    Ok(())
}
