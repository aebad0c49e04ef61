//! Blobs, stored in compressed chunks of a few MiB.
//!
//! Chunks belong to an upload, and become visible when the blob's header document, which is written last, names that
//! upload. An interrupted upload leaves chunks without a header; those older than an hour are deleted after a start.

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use model::Id;
use mongodb::bson::oid::ObjectId;
use mongodb::bson::spec::BinarySubtype;
use mongodb::bson::{Binary, Document as Fields, doc};
use store::Result;
use store::chunks::{self, corrupt};
use store::limits::check_blob;
use tokio::time::timeout_at;

use crate::documents::{object_id, stored_id};
use crate::error::{OperationError, classify};
use crate::store::{Inner, RetryLoop, retry_read};

/// Age after which an upload without a header must have been interrupted.
const ORPHANED_UPLOAD_AGE: Duration = Duration::from_secs(3_600);
/// Number of uploads that are checked in one query.
const UPLOADS_PER_PAGE: i64 = 5_000;
/// Number of attempts to read a blob with missing chunks before it counts as corrupt, and the first delay between them.
const MAX_READ_ATTEMPTS: u32 = 5;
const INITIAL_BACKOFF: Duration = Duration::from_millis(20);

pub(crate) const HEADERS: &str = "squall_blobs";
pub(crate) const CHUNKS: &str = "squall_blob_chunks";

/// Inserts a document. It can be repeated because the document's id is fixed.
async fn insert(inner: &Inner, collection: &str, fields: Fields) -> Result<()> {
    let stored = inner.internal_collection(collection);
    let mut attempts = RetryLoop::new(inner.deadline);
    loop {
        match timeout_at(attempts.end, async { stored.insert_one(&fields).await }).await {
            Err(_) => return Err(attempts.timeout_error()),
            Ok(Ok(_)) => return Ok(()),
            Ok(Err(error)) => match classify(&error) {
                OperationError::Duplicate(_) => return Ok(()),
                OperationError::Transient(text) | OperationError::OutcomeUnknown(text) => {
                    attempts.wait_before_retry(text).await?
                }
                OperationError::Final(error) => return Err(error),
            },
        }
    }
}

async fn find_header(inner: &Inner, id: Id) -> Result<Option<Fields>> {
    let headers = inner.internal_collection(HEADERS);
    retry_read!(inner, headers.find_one(doc! {"_id": object_id(id)}).await?)
}

pub(crate) async fn put(inner: &Inner, id: Id, bytes: Vec<u8>) -> Result<()> {
    check_blob(bytes.len())?;
    // Ids identify the content, so an existing blob needn't be written again.
    if find_header(inner, id).await?.is_some() {
        return Ok(());
    }
    let upload = ObjectId::new();
    let size = i64::try_from(bytes.len()).unwrap_or(i64::MAX);
    let bytes = Arc::new(bytes);
    let count = i64::try_from(chunks::count(bytes.len())).unwrap_or(i64::MAX);
    for (seq, chunk) in (0..count).zip(0..) {
        let data = Binary { subtype: BinarySubtype::Generic, bytes: chunks::compress(&bytes, chunk).await? };
        let fields = doc! {"_id": ObjectId::new(), "upload": upload, "seq": seq, "data": data};
        if let Err(error) = insert(inner, CHUNKS, fields).await {
            delete_upload(inner, upload).await;
            return Err(error);
        }
    }
    let fields = doc! {"_id": object_id(id), "upload": upload, "size": size, "chunks": count};
    insert(inner, HEADERS, fields).await?;
    // Another node may have stored the same blob at the same time; only one copy is kept.
    let kept = find_header(inner, id).await?.and_then(|header| header.get_object_id("upload").ok());
    if kept.is_some_and(|kept| kept != upload) {
        delete_upload(inner, upload).await;
    }
    Ok(())
}

/// Deletes an upload's chunks, if possible; what remains is deleted after a later start.
async fn delete_upload(inner: &Inner, upload: ObjectId) {
    let chunks = inner.internal_collection(CHUNKS);
    let _ = tokio::time::timeout(inner.deadline, async { chunks.delete_many(doc! {"upload": upload}).await }).await;
}

pub(crate) async fn get(inner: &Inner, id: Id) -> Result<Option<Vec<u8>>> {
    // A blob may be deleted and stored again between reading the header and the chunks, so it is read again. If chunks
    // are still missing then, it is corrupt.
    for attempt in 0..MAX_READ_ATTEMPTS {
        if attempt > 0 {
            tokio::time::sleep(INITIAL_BACKOFF * 2_u32.pow(attempt - 1)).await;
        }
        let Some(header) = find_header(inner, id).await? else { return Ok(None) };
        let broken = |what: &str| corrupt(id, format!("its header lacks {what}"));
        let upload = header.get_object_id("upload").map_err(|_| broken("its upload"))?;
        let chunks = header.get_i64("chunks").map_err(|_| broken("its number of chunks"))?;
        let size = header.get_i64("size").map_err(|_| broken("its size"))?;
        if let Some(bytes) = read_upload(inner, id, upload, chunks, size).await? {
            return Ok(Some(bytes));
        }
    }
    Err(corrupt(id, "a chunk is missing".to_owned()))
}

/// Returns `None` if a chunk is missing.
async fn read_upload(inner: &Inner, id: Id, upload: ObjectId, chunks: i64, size: i64) -> Result<Option<Vec<u8>>> {
    let stored = inner.internal_collection(CHUNKS);
    let mut bytes = Vec::with_capacity(usize::try_from(size).unwrap_or(0));
    for seq in 0..chunks {
        let found = retry_read!(inner, stored.find_one(doc! {"upload": upload, "seq": seq}).await?)?;
        let Some(fields) = found else { return Ok(None) };
        let data = fields.get_binary_generic("data").map_err(|error| corrupt(id, error.to_string()))?.clone();
        bytes = chunks::decompress(id, data, bytes).await?;
    }
    Ok(Some(bytes))
}

pub(crate) async fn ids(inner: &Inner, after: Option<Id>, limit: u64) -> Result<Vec<Id>> {
    // For MongoDB, a limit of 0 is none.
    if limit == 0 {
        return Ok(Vec::new());
    }
    let headers = inner.internal_collection(HEADERS);
    let filter = after.map_or_else(Fields::new, |after| doc! {"_id": {"$gt": object_id(after)}});
    let found: Vec<Fields> = retry_read!(inner, {
        let find = headers.find(filter.clone()).projection(doc! {"_id": 1}).sort(doc! {"_id": 1});
        find.limit(i64::try_from(limit).unwrap_or(i64::MAX)).await?.try_collect().await?
    })?;
    Ok(found.iter().filter_map(stored_id).collect())
}

pub(crate) async fn delete(inner: &Inner, id: Id) -> Result<()> {
    let Some(found) = find_header(inner, id).await? else { return Ok(()) };
    let headers = inner.internal_collection(HEADERS);
    retry_read!(inner, headers.delete_one(doc! {"_id": object_id(id)}).await?)?;
    if let Ok(upload) = found.get_object_id("upload") {
        let chunks = inner.internal_collection(CHUNKS);
        retry_read!(inner, chunks.delete_many(doc! {"upload": upload}).await?)?;
    }
    Ok(())
}

/// Deletes chunks of interrupted uploads. This checks every upload, so it runs in the background.
pub(crate) async fn delete_orphaned_chunks(inner: &Inner) -> Result<()> {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    let before = u32::try_from(now.saturating_sub(ORPHANED_UPLOAD_AGE).as_secs()).unwrap_or(0);
    let mut oldest = [0; 12];
    oldest[..4].copy_from_slice(&before.to_be_bytes());
    let oldest = ObjectId::from_bytes(oldest);
    let mut after = ObjectId::from_bytes([0; 12]);
    loop {
        let started = uploads(inner, CHUNKS, doc! {"upload": {"$gt": after, "$lt": oldest}, "seq": 0_i64}).await?;
        let Some(last) = started.last() else { return Ok(()) };
        after = *last;
        let finished = uploads(inner, HEADERS, doc! {"upload": {"$in": &started}}).await?;
        for upload in started.into_iter().filter(|upload| finished.binary_search(upload).is_err()) {
            tracing::info!(%upload, "removing an interrupted upload");
            delete_upload(inner, upload).await;
        }
    }
}

/// Returns the first uploads, in order, that documents of a collection name. The indexes cover this query.
async fn uploads(inner: &Inner, collection: &str, filter: Fields) -> Result<Vec<ObjectId>> {
    let stored = inner.internal_collection(collection);
    let found: Vec<Fields> = retry_read!(inner, {
        let find = stored.find(filter.clone()).projection(doc! {"_id": 0, "upload": 1});
        find.sort(doc! {"upload": 1}).limit(UPLOADS_PER_PAGE).await?.try_collect().await?
    })?;
    Ok(found.iter().filter_map(|fields| fields.get_object_id("upload").ok()).collect())
}
