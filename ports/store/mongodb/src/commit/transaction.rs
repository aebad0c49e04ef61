//! Batches as one transaction, which takes effect completely or not at all.
//!
//! Consecutive writes of one kind are sent in one command. If such a command changed fewer documents than expected, the
//! transaction is repeated write by write to find the rejected one.

use std::time::Duration;

use model::Safeguard;
use mongodb::ClientSession;
use mongodb::bson::doc;
use mongodb::bson::oid::ObjectId;
use mongodb::error::{Error, TRANSIENT_TRANSACTION_ERROR};
use mongodb::options::{ReadConcern, ReadPreference, SelectionCriteria};
use store::batch::{Fence, Write};
use store::{Batch, Result, StoreError, WriteOutcome};
use tokio::time::{Instant, timeout_at};

use super::commands::{self, Statement, first_error};
use super::rejection::{UNCONFIRMED, confirm_duplicate, confirm_stale};
use super::stale_transactions::abort_former_holder;
use super::unchanged;
use crate::documents::CommitMarker;
use crate::error::{DUPLICATE_KEY, OperationError, WRITE_CONFLICT, classify, code, index_in, unavailable};
use crate::options::majority;
use crate::schema::ID_INDEX;
use crate::sharding::Topology;
use crate::store::{Inner, RetryLoop, retry_read};

pub(crate) const FENCES: &str = "squall_fences";
const CREATED: &str = "a document was inserted concurrently";

/// Outcome of a single attempt at a transaction.
pub(super) enum TryOutcome {
    Committed(Vec<WriteOutcome>),
    /// Nothing took effect, because a unique index rejected the statement at this place.
    Duplicate(usize),
    /// Nothing took effect, for another reason.
    Aborted,
}

enum TransactionError {
    Driver(Error),
    Store(StoreError),
    /// It may have been committed.
    Unknown(StoreError),
    /// A command changed fewer documents than it has writes; it is unknown which write was rejected.
    Group,
    /// The unique index of this name rejected the statement at this place.
    Duplicate {
        at: usize,
        index: String,
    },
    /// The statement at this place matched no document.
    Stale(usize),
    Fence,
    /// Another client created a document that the transaction had found absent.
    Created,
}

impl From<Error> for TransactionError {
    fn from(error: Error) -> Self {
        Self::Driver(error)
    }
}

impl From<StoreError> for TransactionError {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

pub(super) async fn commit(inner: &Inner, batch: &Batch) -> Result<Vec<WriteOutcome>> {
    let mut outcomes = commit_all(inner, &[batch]).await?;
    Ok(outcomes.pop().unwrap_or_default())
}

/// Runs batches under the same fence, if any, in one transaction, and returns the outcome of each write. If one write is
/// rejected, none takes effect.
pub(super) async fn commit_all(inner: &Inner, batches: &[&Batch]) -> Result<Vec<Vec<WriteOutcome>>> {
    let fence = batches.first().and_then(|batch| batch.fence.as_ref());
    let statements: Vec<_> = batches.iter().flat_map(|batch| &batch.writes).map(Statement::new).collect();
    let marker = ObjectId::new();
    let mut attempts = RetryLoop::new(inner.deadline);
    let mut one_by_one = false;
    loop {
        let mut open_session = None;
        let result =
            timeout_at(attempts.end, attempt(inner, fence, &statements, marker, one_by_one, &mut open_session)).await;
        let error = match result {
            Err(_) => return Err(attempts.timeout_error()),
            Ok(Ok(applied)) => return Ok(split(batches, applied.into_iter())),
            Ok(Err(error)) => error,
        };
        abort(open_session).await;
        match error {
            TransactionError::Store(error) | TransactionError::Unknown(error) => return Err(error),
            TransactionError::Group => one_by_one = true,
            TransactionError::Fence => return Err(stale_fence(inner, fence).await?),
            TransactionError::Duplicate { at, index } => match statements[at].write {
                // Another client created the document after the transaction had read: try again.
                Write::Insert { or_ignore: true, .. } if index == ID_INDEX => {
                    attempts.wait_before_retry(CREATED.to_owned()).await?;
                }
                write => match confirm_duplicate(inner, write, &index, &statements[..at]).await? {
                    Some(error) => return Err(error),
                    None => attempts.wait_before_retry(UNCONFIRMED.to_owned()).await?,
                },
            },
            TransactionError::Stale(at) => match confirm_stale(inner, statements[at].write, &statements[..at]).await? {
                Some(error) => return Err(error),
                None => attempts.wait_before_retry(UNCONFIRMED.to_owned()).await?,
            },
            TransactionError::Created => attempts.wait_before_retry(CREATED.to_owned()).await?,
            TransactionError::Driver(error) => match classify(&error) {
                OperationError::Transient(text)
                | OperationError::OutcomeUnknown(text)
                | OperationError::Duplicate(text) => attempts.wait_before_retry(text).await?,
                OperationError::Final(error) => return Err(error),
            },
        }
    }
}

/// Divides the outcomes of all writes among their batches.
pub(super) fn split(batches: &[&Batch], mut outcomes: impl Iterator<Item = WriteOutcome>) -> Vec<Vec<WriteOutcome>> {
    batches.iter().map(|batch| outcomes.by_ref().take(batch.writes.len()).collect()).collect()
}

/// Makes one attempt at a transaction without a fence.
pub(super) async fn try_commit(inner: &Inner, statements: &[Statement<'_>]) -> Result<TryOutcome> {
    let (attempts, mut open_session) = (RetryLoop::new(inner.deadline), None);
    let attempt = attempt(inner, None, statements, ObjectId::new(), false, &mut open_session);
    let rejection = match timeout_at(attempts.end, attempt).await.map_err(|_| attempts.timeout_error())? {
        Ok(outcomes) => return Ok(TryOutcome::Committed(outcomes)),
        Err(TransactionError::Unknown(error)) => return Err(error),
        Err(TransactionError::Duplicate { at, .. }) => TryOutcome::Duplicate(at),
        Err(_) => TryOutcome::Aborted,
    };
    abort(open_session).await;
    Ok(rejection)
}

/// Releases the locks of a failed transaction now; the server would do so only after a minute.
async fn abort(open_session: Option<ClientSession>) {
    if let Some(mut session) = open_session {
        let _ = tokio::time::timeout(Duration::from_secs(1), session.abort_transaction()).await;
    }
}

async fn attempt(
    inner: &Inner,
    fence: Option<&Fence>,
    statements: &[Statement<'_>],
    marker: CommitMarker,
    one_by_one: bool,
    open_session: &mut Option<ClientSession>,
) -> Result<Vec<WriteOutcome>, TransactionError> {
    let read_concern = match inner.topology {
        Topology::ReplicaSet => ReadConcern::snapshot(),
        // Each shard uses its latest state. A common snapshot could lack writes that went through another `mongos`.
        Topology::Sharded => ReadConcern::majority(),
    };
    let session = open_session.insert(inner.client.start_session().await?);
    session
        .start_transaction()
        .read_concern(read_concern)
        .write_concern(majority(inner.deadline))
        .selection_criteria(SelectionCriteria::ReadPreference(ReadPreference::Primary))
        .await?;
    if let Some(fence) = fence.filter(|_| Safeguard::Fence.is_on()) {
        advance_fence(inner, session, fence).await?;
    }
    let outcomes = apply(inner, session, statements, marker, one_by_one).await?;
    for command in unchanged::lock_commands(inner, statements, &outcomes) {
        match first_error(&inner.database.run_command(command).session(&mut *session).await?) {
            Some((_, DUPLICATE_KEY, _)) => return Err(TransactionError::Created),
            Some((_, _, text)) => return Err(StoreError::Unavailable(text).into()),
            None => {}
        }
    }
    commit_session(session, Instant::now() + inner.deadline).await?;
    Ok(outcomes)
}

/// Commits. Only one label says that the transaction was aborted: after any other error, such as the end of the session
/// while a majority is awaited, it may have been committed. The server recognises a repeated commit, and tells then.
async fn commit_session(session: &mut ClientSession, end: Instant) -> Result<(), TransactionError> {
    loop {
        let Err(error) = session.commit_transaction().await else { return Ok(()) };
        match classify(&error) {
            _ if error.contains_label(TRANSIENT_TRANSACTION_ERROR) => return Err(error.into()),
            OperationError::Final(error) => return Err(TransactionError::Unknown(error)),
            _ if Instant::now() >= end => return Err(TransactionError::Unknown(unavailable(&error))),
            _ => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}

/// Writes the fence's document even if the epoch is the same, so that a batch with an old epoch always conflicts with
/// one that advances it.
async fn advance_fence(inner: &Inner, session: &mut ClientSession, fence: &Fence) -> Result<(), TransactionError> {
    let epoch = i64::try_from(fence.epoch).unwrap_or(i64::MAX);
    let command = doc! {
        "update": inner.full(FENCES),
        "updates": [{
            "q": {"_id": &fence.name, "epoch": {"$lte": epoch}},
            "u": {"$set": {"epoch": epoch}, "$inc": {"n": 1_i64}},
            "upsert": true,
        }],
    };
    let reply = inner.database.run_command(command).session(session).await;
    if reply.as_ref().is_err_and(|error| code(error) == Some(WRITE_CONFLICT)) {
        // Commits of one node under a fence don't run concurrently.
        abort_former_holder(inner).await;
    }
    // A higher epoch doesn't match the filter, and the upsert then fails because the id exists.
    match first_error(&reply?) {
        Some((_, DUPLICATE_KEY, _)) => Err(TransactionError::Fence),
        Some((_, _, text)) => Err(StoreError::Unavailable(text).into()),
        None => Ok(()),
    }
}

async fn stale_fence(inner: &Inner, fence: Option<&Fence>) -> Result<StoreError> {
    let Some(fence) = fence else { return Ok(StoreError::Unavailable("a fence that wasn't given".to_owned())) };
    let fences = inner.internal_collection(FENCES);
    let found = retry_read!(inner, fences.find_one(doc! {"_id": &fence.name}).await?)?;
    let current = found.and_then(|fields| fields.get_i64("epoch").ok()).unwrap_or(0);
    let current = u64::try_from(current).unwrap_or(0);
    if current <= fence.epoch {
        // Two first batches under one name created the fence at the same time.
        return Ok(StoreError::Unavailable("the fence was created concurrently".to_owned()));
    }
    metrics::counter!("squall_fences_rejected_total").increment(1);
    Ok(StoreError::StaleFence { name: fence.name.clone(), given: fence.epoch, current })
}

async fn apply(
    inner: &Inner,
    session: &mut ClientSession,
    statements: &[Statement<'_>],
    marker: CommitMarker,
    one_by_one: bool,
) -> Result<Vec<WriteOutcome>, TransactionError> {
    let mut applied = Vec::with_capacity(statements.len());
    while applied.len() < statements.len() {
        let rest = &statements[applied.len()..];
        let alike = &rest[..if one_by_one { 1 } else { commands::count_alike(rest) }];
        let reply = inner.database.run_command(commands::command(inner, alike, marker)).session(&mut *session).await?;
        if let Some((at, code, text)) = first_error(&reply) {
            if code != DUPLICATE_KEY || at >= alike.len() {
                return Err(StoreError::Unavailable(text).into());
            }
            let index = index_in(&text).unwrap_or_default().to_owned();
            return Err(TransactionError::Duplicate { at: applied.len() + at, index });
        }
        match (commands::outcomes(alike, &reply), alike) {
            (Some(outcomes), _) => applied.extend(outcomes),
            (None, [_]) => return Err(TransactionError::Stale(applied.len())),
            (None, _) => return Err(TransactionError::Group),
        }
    }
    Ok(applied)
}
