//! Errors of writes that the server has rejected.
//!
//! The primary rejects a write by its latest state. Readers see that state only once a majority has it, and a failover may
//! still undo it. So a rejection counts only if a read finds its cause, or if the cause is in the same transaction.

use model::Id;
use model::resource::Index;
use mongodb::bson::{Document as Fields, doc};
use store::batch::Write;
use store::{Result, StoreError};

use super::commands::Statement;
use crate::documents::{column, object_id, revision, value};
use crate::queries::find_id;
use crate::schema::{ID_INDEX, index_name};
use crate::store::Inner;

/// Reason for another attempt after a rejection that doesn't count.
pub(super) const UNCONFIRMED: &str = "a write conflicts with a change that no majority has confirmed";

/// Returns the error for a write that the unique index of this name rejected; `None` if the rejection doesn't count.
/// `earlier` are the statements before it in its transaction.
pub(super) async fn confirm_duplicate(
    inner: &Inner,
    write: &Write,
    index: &str,
    earlier: &[Statement<'_>],
) -> Result<Option<StoreError>> {
    let collection = write.collection();
    let duplicate = |fields: &str, existing: Option<Id>| StoreError::Duplicate {
        collection: collection.name,
        fields: fields.to_owned(),
        existing,
    };
    if index == ID_INDEX || index.is_empty() {
        let by_id = doc! {"_id": object_id(write.id())};
        let counts = has_same_document(earlier, write) || find_id(inner, collection, by_id).await?.is_some();
        return Ok(counts.then(|| duplicate("id", Some(write.id()))));
    }
    let declared = collection.indexes.iter().find(|declared| index_name(declared) == index);
    let Some((declared, key)) = declared.and_then(|declared| Some((declared, key_in(declared, write)?))) else {
        return Ok(Some(duplicate(index, None)));
    };
    let is_own = in_same_collection(earlier, write).any(|other| key_in(declared, other).as_ref() == Some(&key));
    let existing = find_id(inner, collection, key).await?;
    Ok((is_own || existing.is_some()).then(|| duplicate(&declared.fields.join(","), existing)))
}

/// Like [`confirm_duplicate`], for a write in a transaction that matched no document.
pub(super) async fn confirm_stale(
    inner: &Inner,
    write: &Write,
    earlier: &[Statement<'_>],
) -> Result<Option<StoreError>> {
    let error = stale(write);
    if let StoreError::Stale { id, expected, .. } = error
        && !has_same_document(earlier, write)
    {
        let unchanged = doc! {"_id": object_id(id), "rev": revision(expected)};
        if find_id(inner, write.collection(), unchanged).await?.is_some() {
            return Ok(None);
        }
    }
    Ok(Some(error))
}

/// Returns the error for a write whose document has another revision, or doesn't exist.
pub(super) fn stale(write: &Write) -> StoreError {
    let (Write::Update { rev, .. } | Write::Delete { rev: Some(rev), .. }) = write else {
        return StoreError::Unavailable("a write without a revision matched nothing".to_owned());
    };
    StoreError::Stale { collection: write.collection().name, id: write.id(), expected: *rev }
}

/// Returns the fields of an index that a write stores, in the index's order; `None` for a deletion.
fn key_in(index: &Index, write: &Write) -> Option<Fields> {
    let (Write::Insert { keys, .. } | Write::Update { keys, .. }) = write else { return None };
    let stored = index.fields.iter().filter_map(|field| keys.iter().find(|(name, _)| name == field));
    Some(stored.map(|(field, key)| (column(field), value(key))).collect())
}

fn in_same_collection<'a>(statements: &'a [Statement<'_>], write: &Write) -> impl Iterator<Item = &'a Write> {
    let name = write.collection().name;
    statements.iter().map(|statement| statement.write).filter(move |other| other.collection().name == name)
}

fn has_same_document(statements: &[Statement<'_>], write: &Write) -> bool {
    in_same_collection(statements, write).any(|other| other.id() == write.id())
}
