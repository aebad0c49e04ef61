//! Locks on the documents that a transaction names but doesn't change.
//!
//! MongoDB reports a conflict only between transactions that write the same document. An insertion that finds its id
//! taken and a deletion that finds nothing only read, so two transactions could each change what the other has read, and
//! no order would explain both. Therefore such documents are written too: one that exists gets a counter incremented,
//! and one that doesn't is created and deleted again. Readers see neither.

use std::collections::{BTreeMap, HashSet};

use model::Id;
use mongodb::bson::{Document as Fields, doc};
use store::WriteOutcome;

use super::commands::{MAX_COMMAND_WRITES, Statement};
use crate::documents::object_id;
use crate::store::Inner;

/// Returns the commands that lock what these statements left unchanged. Usually there are none.
pub(super) fn lock_commands(inner: &Inner, statements: &[Statement<'_>], outcomes: &[WriteOutcome]) -> Vec<Fields> {
    let mut commands = Vec::new();
    for (collection, documents) in unchanged_documents(statements, outcomes) {
        let full = inner.full(collection);
        for documents in documents.chunks(MAX_COMMAND_WRITES) {
            let by_id = |document: &Unchanged| doc! {"_id": object_id(document.id)};
            let lock = |document| doc! {"q": by_id(document), "u": {"$inc": {"locks": 1_i64}}, "upsert": true};
            let locks: Vec<_> = documents.iter().map(lock).collect();
            commands.push(doc! {"update": &full, "updates": locks, "ordered": false});
            let absent = documents.iter().filter(|document| !document.exists);
            let deletes: Vec<_> = absent.map(|document| doc! {"q": by_id(document), "limit": 1}).collect();
            if !deletes.is_empty() {
                commands.push(doc! {"delete": &full, "deletes": deletes, "ordered": false});
            }
        }
    }
    commands
}

struct Unchanged {
    id: Id,
    exists: bool,
}

/// Returns the documents that none of the statements changed, by the name of their collection.
fn unchanged_documents(
    statements: &[Statement<'_>],
    outcomes: &[WriteOutcome],
) -> BTreeMap<&'static str, Vec<Unchanged>> {
    let places = statements.iter().map(|statement| (statement.write.collection().name, statement.write.id()));
    let (without_effect, changed): (Vec<_>, Vec<_>) = places
        .zip(outcomes)
        .partition(|(_, outcome)| matches!(outcome, WriteOutcome::AlreadyExists | WriteOutcome::NotFound));
    let mut unchanged: BTreeMap<_, Vec<_>> = BTreeMap::new();
    if without_effect.is_empty() {
        return unchanged;
    }
    let mut locked: HashSet<_> = changed.into_iter().map(|(place, _)| place).collect();
    for ((collection, id), outcome) in without_effect {
        if locked.insert((collection, id)) {
            let exists = *outcome == WriteOutcome::AlreadyExists;
            unchanged.entry(collection).or_default().push(Unchanged { id, exists });
        }
    }
    unchanged
}
