//! Independent batches as one transaction, with one command for each collection and method.
//!
//! No two writes have the same document, so only unique keys make their order matter. Inserts run first, then updates
//! in their order, then deletions. Each write then meets every key that it would meet in the order of the batches: if
//! none is rejected, the result is that of committing the batches one after the other.

use store::{Batch, Result, WriteOutcome};

use super::commands::{Method, Statement};
use super::transaction::{self, TryOutcome};
use crate::store::Inner;

/// Returns the outcomes of each batch; `None` if nothing took effect, and each batch has to be committed alone.
pub(super) async fn commit(inner: &Inner, batches: &[&Batch]) -> Result<Option<Vec<Vec<WriteOutcome>>>> {
    let exact: Vec<_> = batches.iter().flat_map(|batch| &batch.writes).map(Statement::new).collect();
    // An insert costs the server less than an upsert, and records of history are new unless a step is repeated.
    let mut as_new = exact.clone();
    for statement in &mut as_new {
        if statement.method == Method::Upsert && inner.is_history(statement.write.collection()) {
            statement.method = Method::Insert;
        }
    }
    for statements in [as_new, exact] {
        let (places, sorted) = sort(&statements);
        if count_requests(&sorted) > count_requests_alone(batches) {
            break;
        }
        match transaction::try_commit(inner, &sorted).await? {
            TryOutcome::Committed(outcomes) => {
                let mut placed: Vec<_> = places.into_iter().zip(outcomes).collect();
                placed.sort_unstable_by_key(|(place, _)| *place);
                return Ok(Some(transaction::split(batches, placed.into_iter().map(|(_, outcome)| outcome))));
            }
            TryOutcome::Duplicate(at) if Statement::new(sorted[at].write).method != sorted[at].method => {}
            TryOutcome::Duplicate(_) | TryOutcome::Aborted => break,
        }
    }
    Ok(None)
}

/// Sorts statements by their kind. Also returns the place that each had before.
fn sort<'a>(statements: &[Statement<'a>]) -> (Vec<usize>, Vec<Statement<'a>>) {
    let mut sorted: Vec<_> = statements.iter().copied().enumerate().collect();
    sorted.sort_by_key(|(_, statement)| statement.kind());
    sorted.into_iter().unzip()
}

/// Returns the number of a transaction's commands, including its commit.
fn count_requests(statements: &[Statement<'_>]) -> usize {
    statements.chunk_by(|one, next| one.kind() == next.kind()).count() + 1
}

fn count_requests_alone(batches: &[&Batch]) -> usize {
    let alone = |batch: &&Batch| match batch.writes.as_slice() {
        [_] => 1,
        writes => count_requests(&writes.iter().map(Statement::new).collect::<Vec<_>>()),
    };
    batches.iter().map(alone).sum()
}
