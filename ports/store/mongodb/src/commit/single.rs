//! Batches of one write, which is the most frequent case: one operation without a transaction.

use mongodb::Collection;
use mongodb::bson::oid::ObjectId;
use mongodb::bson::{Document as Fields, doc};
use mongodb::error::Error;
use mongodb::options::{Hint, ReadConcern};
use store::batch::Write;
use store::{Result, StoreError, WriteOutcome};
use tokio::time::timeout_at;

use super::rejection::{confirm_duplicate, stale};
use super::success;
use crate::documents::{CommitMarker, Operation, object_id, revision};
use crate::error::{OperationError, classify};
use crate::schema::ID_INDEX;
use crate::store::{Inner, RetryLoop, retry_read};

enum AttemptOutcome {
    Done(WriteOutcome),
    /// No document matched: another write was first, or an earlier attempt of this one.
    NoMatch,
    Duplicate(String),
}

pub(super) async fn commit(inner: &Inner, write: &Write) -> Result<WriteOutcome> {
    let stored = inner.collection(write.collection())?;
    let marker = ObjectId::new();
    let mut attempts = RetryLoop::new(inner.deadline);
    loop {
        let outcome = match timeout_at(attempts.end, attempt(&stored, write, marker)).await {
            Err(_) => return Err(attempts.timeout_error()),
            Ok(Ok(outcome)) => outcome,
            Ok(Err(error)) => match classify(&error) {
                OperationError::Duplicate(index) => AttemptOutcome::Duplicate(index),
                OperationError::Final(error) => return Err(error),
                OperationError::Transient(text) => {
                    attempts.wait_before_retry(text).await?;
                    continue;
                }
                OperationError::OutcomeUnknown(text) => {
                    attempts.outcome_unknown = true;
                    attempts.wait_before_retry(text).await?;
                    continue;
                }
            },
        };
        match resolve_outcome(inner, &stored, write, marker, outcome, attempts.outcome_unknown).await? {
            Some(outcome) => return Ok(outcome),
            None => attempts.wait_before_retry("the outcome of a write isn't known yet".to_owned()).await?,
        }
    }
}

async fn attempt(stored: &Collection<Fields>, write: &Write, marker: CommitMarker) -> Result<AttemptOutcome, Error> {
    let changed = match Operation::new(write, marker) {
        Operation::Insert(document) => {
            stored.insert_one(&document).await?;
            true
        }
        Operation::InsertOrIgnore { filter, fields } => {
            let done = stored.update_one(filter, doc! {"$setOnInsert": fields}).upsert(true).await?;
            if done.upserted_id.is_none() {
                return Ok(AttemptOutcome::Done(WriteOutcome::AlreadyExists));
            }
            true
        }
        Operation::Replace { filter, document } => {
            stored.replace_one(filter, &document).hint(Hint::Name(ID_INDEX.to_owned())).await?.matched_count == 1
        }
        Operation::Delete(filter) => stored.delete_one(filter).await?.deleted_count == 1,
    };
    Ok(if changed { AttemptOutcome::Done(success(write)) } else { AttemptOutcome::NoMatch })
}

/// Determines the result of a write, considering that an earlier attempt may have taken effect. `None`: try again.
async fn resolve_outcome(
    inner: &Inner,
    stored: &Collection<Fields>,
    write: &Write,
    marker: CommitMarker,
    outcome: AttemptOutcome,
    outcome_unknown: bool,
) -> Result<Option<WriteOutcome>> {
    let find_written = async || {
        let by_id = doc! {"_id": object_id(write.id())};
        retry_read!(inner, stored.find_one(by_id.clone()).projection(doc! {"rev": 1, "w": 1}).await?)
    };
    let is_ours = |fields: &Fields| fields.get_object_id("w").is_ok_and(|found| found == marker);
    match (write, outcome) {
        (Write::Insert { .. }, AttemptOutcome::Duplicate(index)) if outcome_unknown => match find_written().await? {
            Some(fields) if is_ours(&fields) => Ok(Some(WriteOutcome::Inserted)),
            None if index == ID_INDEX => Ok(None),
            _ => resolve_duplicate(inner, write, &index).await,
        },
        (Write::Insert { .. }, AttemptOutcome::Done(WriteOutcome::AlreadyExists)) if outcome_unknown => {
            let found = find_written().await?;
            Ok(found.map(|found| if is_ours(&found) { WriteOutcome::Inserted } else { WriteOutcome::AlreadyExists }))
        }
        (Write::Update { rev, .. }, AttemptOutcome::NoMatch) if outcome_unknown => {
            let Some(found) = find_written().await? else { return Err(unknown()) };
            let (now, next) = (found.get_i64("rev").unwrap_or(0), revision(*rev).saturating_add(1));
            match now.cmp(&next) {
                std::cmp::Ordering::Less => Ok(None),
                std::cmp::Ordering::Equal if is_ours(&found) => Ok(Some(success(write))),
                std::cmp::Ordering::Equal => Err(stale(write)),
                // This write may have produced a revision in between.
                std::cmp::Ordering::Greater => Err(unknown()),
            }
        }
        (Write::Delete { .. }, AttemptOutcome::NoMatch) if outcome_unknown => Err(unknown()),
        (_, AttemptOutcome::Done(outcome)) => Ok(Some(outcome)),
        (_, AttemptOutcome::NoMatch) if matches_now(inner, stored, write).await? => Ok(None),
        (Write::Delete { rev: None, .. }, AttemptOutcome::NoMatch) => Ok(Some(WriteOutcome::NotFound)),
        (_, AttemptOutcome::NoMatch) => Err(stale(write)),
        (_, AttemptOutcome::Duplicate(index)) => resolve_duplicate(inner, write, &index).await,
    }
}

fn unknown() -> StoreError {
    StoreError::Unavailable("the outcome of the write is unknown".to_owned())
}

/// Returns `true` if a write that matched no document would match one now. When a transaction deletes a document and inserts it
/// again, a write that waited for the transaction sees only the deletion.
async fn matches_now(inner: &Inner, stored: &Collection<Fields>, write: &Write) -> Result<bool> {
    let (Operation::Replace { filter, .. } | Operation::Delete(filter)) = Operation::new(write, ObjectId::new()) else {
        return Ok(false);
    };
    // The latest state, which a majority may not have yet: it only decides about another attempt.
    let find = || stored.find_one(filter.clone()).projection(doc! {"_id": 1}).read_concern(ReadConcern::local());
    retry_read!(inner, find().await?.is_some())
}

async fn resolve_duplicate(inner: &Inner, write: &Write, index: &str) -> Result<Option<WriteOutcome>> {
    let Some(error) = confirm_duplicate(inner, write, index, &[]).await? else { return Ok(None) };
    match write {
        // Another upsert of the same id was first, and its document exists.
        Write::Insert { or_ignore: true, .. } if index == ID_INDEX => Ok(Some(WriteOutcome::AlreadyExists)),
        _ => Err(error),
    }
}
