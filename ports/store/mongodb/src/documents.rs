//! Conversion of documents, writes and queries to MongoDB's. The caller has checked the keys.

use model::{Id, Key, Keys};
use mongodb::bson::oid::ObjectId;
use mongodb::bson::{Bson, Document as Fields, doc};
use store::batch::Write;
use store::query::prefix_upper_bound;
use store::{Condition, Document, Order, Query, Result, StoreError};

pub(crate) fn object_id(id: Id) -> ObjectId {
    ObjectId::from_bytes(*id.as_bytes())
}

pub(crate) fn stored_id(fields: &Fields) -> Option<Id> {
    Some(Id::from_bytes(fields.get_object_id("_id").ok()?.bytes()))
}

pub(crate) fn column(field: &str) -> String {
    format!("k_{field}")
}

pub(crate) fn value(key: &Key) -> Bson {
    match key {
        Key::Text(text) => Bson::String(text.clone()),
        Key::Int(number) => Bson::Int64(*number),
        Key::List(items) => Bson::Array(items.iter().cloned().map(Bson::String).collect()),
    }
}

pub(crate) fn document(fields: &Fields) -> Result<Document> {
    let (id, rev) = revision_of(fields)?;
    // Without a body, only this document is unreadable.
    Ok(Document { id, rev, body: fields.get_str("body").unwrap_or_default().to_owned() })
}

/// Returns the id and the revision of a stored document.
pub(crate) fn revision_of(fields: &Fields) -> Result<(Id, u64)> {
    let id = fields.get_object_id("_id").map_err(incomplete)?;
    let rev = fields.get_i64("rev").map_err(incomplete)?;
    Ok((Id::from_bytes(id.bytes()), u64::try_from(rev).unwrap_or(0)))
}

fn incomplete<E>(_: E) -> StoreError {
    StoreError::Unavailable("a stored document lacks its id or revision".to_owned())
}

/// Identifies the commit that wrote a document.
pub(crate) type CommitMarker = ObjectId;

pub(crate) enum Operation {
    Insert(Fields),
    /// Inserts the fields unless a document matches the filter.
    InsertOrIgnore {
        filter: Fields,
        fields: Fields,
    },
    Replace {
        filter: Fields,
        document: Fields,
    },
    Delete(Fields),
}

impl Operation {
    pub(crate) fn new(write: &Write, marker: CommitMarker) -> Self {
        let by_id = doc! {"_id": object_id(write.id())};
        let at_revision = |rev: u64| doc! {"_id": object_id(write.id()), "rev": revision(rev)};
        let stored = |mut fields: Fields, body: &str, keys: &Keys| {
            fields.extend(keys.iter().map(|(field, key)| (column(field), value(key))));
            fields.extend(doc! {"body": body, "w": marker});
            fields
        };
        match write {
            Write::Insert { body, keys, or_ignore: false, .. } => {
                Self::Insert(stored(doc! {"_id": object_id(write.id()), "rev": 1_i64}, body, keys))
            }
            Write::Insert { body, keys, or_ignore: true, .. } => {
                Self::InsertOrIgnore { filter: by_id, fields: stored(doc! {"rev": 1_i64}, body, keys) }
            }
            Write::Update { rev, body, keys, .. } => Self::Replace {
                filter: at_revision(*rev),
                document: stored(at_revision(rev.saturating_add(1)), body, keys),
            },
            Write::Delete { rev, .. } => Self::Delete(rev.map_or(by_id, at_revision)),
        }
    }
}

/// Converts a revision. Higher ones than can be stored match no document.
pub(crate) fn revision(rev: u64) -> i64 {
    i64::try_from(rev).unwrap_or(i64::MAX)
}

pub(crate) fn filter(query: &Query) -> Fields {
    all_of(&query.conds)
}

fn all_of(conds: &[Condition]) -> Fields {
    let mut all: Vec<Fields> = conds.iter().map(condition).collect();
    match all.len() {
        0 => Fields::new(),
        1 => all.remove(0),
        _ => doc! {"$and": all},
    }
}

fn condition(cond: &Condition) -> Fields {
    let compare = |field: &str, operator: &str, key: &Key| doc! {column(field): {operator: value(key)}};
    match cond {
        Condition::Eq(field, key) => compare(field, "$eq", key),
        Condition::Ne(field, key) => compare(field, "$ne", key),
        Condition::Lt(field, key) => compare(field, "$lt", key),
        Condition::Le(field, key) => compare(field, "$lte", key),
        Condition::Gt(field, key) => compare(field, "$gt", key),
        Condition::Ge(field, key) => compare(field, "$gte", key),
        Condition::NotLt(field, key) => doc! {column(field): {"$not": {"$lt": value(key)}}},
        Condition::In(field, keys) => doc! {column(field): {"$in": keys.iter().map(value).collect::<Vec<_>>()}},
        Condition::Prefix(field, prefix) => {
            let mut range = doc! {"$gte": prefix};
            range.extend(prefix_upper_bound(prefix).map(|end| ("$lt".to_owned(), end.into())));
            doc! {column(field): range}
        }
        Condition::Has(field, item) => doc! {column(field): {"$eq": item}},
        // Keys are never stored as null. An index can answer this query alone, unlike `$exists`.
        Condition::Absent(field) => doc! {column(field): Bson::Null},
        Condition::Present(field) => doc! {column(field): {"$exists": true}},
        Condition::IdIn(ids) => doc! {"_id": {"$in": ids.iter().copied().map(object_id).collect::<Vec<_>>()}},
        Condition::IdRange(first, last) => doc! {"_id": {"$gte": object_id(*first), "$lte": object_id(*last)}},
        Condition::Either(first, second) => doc! {"$or": [all_of(first), all_of(second)]},
        Condition::IdAfter(id) => doc! {"_id": {"$gt": object_id(*id)}},
    }
}

/// Returns the sort fields and whether each is ascending. Repeated fields are left out.
pub(crate) fn sort_fields(query: &Query) -> Vec<(String, bool)> {
    let mut fields: Vec<(String, bool)> = Vec::with_capacity(query.order.len());
    for order in &query.order {
        let (field, ascending) = match order {
            Order::Asc(field) => (field, true),
            Order::Desc(field) => (field, false),
        };
        let column = column(field);
        if fields.iter().all(|(known, _)| *known != column) {
            fields.push((column, ascending));
        }
    }
    fields
}
