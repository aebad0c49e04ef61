//! The uncommitted changes of one collection. No I/O.

use std::collections::{BTreeSet, HashMap};

use model::{Collection, Id, Key, Keys};
use store::{Condition, Document, Query, StoreError, Write, WriteOutcome};

#[derive(Debug, Clone)]
pub(super) struct Row {
    pub document: Document,
    pub keys: Keys,
}

#[derive(Debug, Clone)]
pub(super) struct Change {
    /// Revision in the store; `None` for a new document.
    stored_rev: Option<u64>,
    /// `None` if the document is deleted.
    pub row: Option<Row>,
    sequence: usize,
}

/// A unique key of a document, with the stored documents that have it.
pub(super) struct UniqueKey {
    pub query: Query,
    pub holders: Vec<Id>,
}

#[derive(Debug)]
pub(super) struct Pending {
    pub collection: &'static Collection,
    changes: HashMap<Id, Change>,
    /// The changed documents that have, or had, each key.
    by_key: HashMap<(&'static str, Key), BTreeSet<Id>>,
    pub write_count: usize,
}

impl Pending {
    pub fn new(collection: &'static Collection) -> Self {
        Self { collection, changes: HashMap::new(), by_key: HashMap::new(), write_count: 0 }
    }

    pub fn get(&self, id: Id) -> Option<&Change> {
        self.changes.get(&id)
    }

    /// Returns the written documents that meet the conditions of a query.
    pub fn select(&self, query: &Query) -> Vec<&Row> {
        let none = BTreeSet::new();
        let indexed = query.conds.iter().filter_map(|condition| match condition {
            Condition::Eq(field, key) => Some(self.by_key.get(&(*field, key.clone())).unwrap_or(&none)),
            _ => None,
        });
        let candidates: Vec<&Change> = match indexed.min_by_key(|ids| ids.len()) {
            Some(ids) => ids.iter().filter_map(|id| self.changes.get(id)).collect(),
            None => self.changes.values().collect(),
        };
        let rows = candidates.into_iter().filter_map(|change| change.row.as_ref());
        rows.filter(|row| query.conds.iter().all(|condition| row.meets(condition))).collect()
    }

    /// Applies a write as the store would. `stored_rev` counts only for the first write of a document.
    pub fn apply(
        &mut self,
        write: Write,
        stored_rev: Option<u64>,
        unique: &[UniqueKey],
    ) -> store::Result<WriteOutcome> {
        let (collection, id) = (self.collection.name, write.id());
        let (stored_rev, current) = match self.get(id) {
            Some(change) => (change.stored_rev, change.row.as_ref().map(|row| row.document.rev)),
            None => (stored_rev, stored_rev),
        };
        let row = |rev, body, keys| Some(Row { document: Document { id, rev, body }, keys });
        let (row, outcome) = match write {
            Write::Insert { body, keys, .. } if current.is_none() => (row(1, body, keys), WriteOutcome::Inserted),
            Write::Insert { or_ignore: true, .. } => return Ok(WriteOutcome::AlreadyExists),
            Write::Insert { .. } => {
                return Err(StoreError::Duplicate { collection, fields: "id".to_owned(), existing: Some(id) });
            }
            Write::Update { rev, .. } | Write::Delete { rev: Some(rev), .. } if current != Some(rev) => {
                return Err(StoreError::Stale { collection, id, expected: rev });
            }
            Write::Update { rev, body, keys, .. } => (row(rev + 1, body, keys), WriteOutcome::Updated { rev: rev + 1 }),
            Write::Delete { .. } if current.is_none() => return Ok(WriteOutcome::NotFound),
            Write::Delete { .. } => (None, WriteOutcome::Deleted),
        };
        self.check_unique(id, unique)?;
        for key in row.iter().flat_map(|row| &row.keys) {
            self.by_key.entry(key.clone()).or_default().insert(id);
        }
        self.write_count += 1;
        self.changes.insert(id, Change { stored_rev, row, sequence: self.write_count });
        Ok(outcome)
    }

    /// Fails if a document other than `id` has one of these keys.
    pub fn check_unique(&self, id: Id, unique: &[UniqueKey]) -> store::Result<()> {
        for UniqueKey { query, holders } in unique {
            let stored = holders.iter().copied().filter(|holder| self.get(*holder).is_none());
            let written = self.select(query).into_iter().map(|row| row.document.id);
            let existing = stored.chain(written).find(|holder| *holder != id);
            if existing.is_some() {
                let fields = Vec::from_iter(query.conds.iter().filter_map(Condition::field)).join(",");
                return Err(StoreError::Duplicate { collection: self.collection.name, fields, existing });
            }
        }
        Ok(())
    }

    /// Restores what [`get`](Self::get) returned before a write.
    pub fn revert(&mut self, id: Id, previous: Option<Change>) {
        self.changes.remove(&id);
        self.changes.extend(previous.map(|change| (id, change)));
    }

    /// Returns one write for each document: deletions, updates, and then inserts, so that unique keys are free in time.
    pub fn into_writes(self) -> impl Iterator<Item = Write> {
        let (collection, mut changes) = (self.collection, Vec::from_iter(self.changes));
        changes.sort_by_key(|(_, change)| (change.row.is_some(), change.stored_rev.is_none(), change.sequence));
        changes.into_iter().filter_map(move |(id, change)| {
            match (change.stored_rev, change.row.map(|row| (row.document.body, row.keys))) {
                (None, None) => None,
                (None, Some((body, keys))) => Some(Write::Insert { collection, id, body, keys, or_ignore: false }),
                (Some(rev), Some((body, keys))) => Some(Write::Update { collection, id, rev, body, keys }),
                (rev, None) => Some(Write::Delete { collection, id, rev }),
            }
        })
    }
}

pub(super) fn key_of<'a>(keys: &'a Keys, field: &str) -> Option<&'a Key> {
    keys.iter().find(|(name, _)| *name == field).map(|(_, key)| key)
}

impl Row {
    fn meets(&self, condition: &Condition) -> bool {
        let (id, value) = (self.document.id, condition.field().and_then(|field| key_of(&self.keys, field)));
        match condition {
            Condition::Eq(_, key) => value == Some(key),
            Condition::Ne(_, key) => value != Some(key),
            Condition::In(_, keys) => value.is_some_and(|value| keys.contains(value)),
            Condition::Lt(_, key) => value.is_some_and(|value| value < key),
            Condition::Le(_, key) => value.is_some_and(|value| value <= key),
            Condition::Gt(_, key) => value.is_some_and(|value| value > key),
            Condition::Ge(_, key) => value.is_some_and(|value| value >= key),
            Condition::NotLt(_, key) => value.is_none_or(|value| value >= key),
            Condition::Prefix(_, prefix) => matches!(value, Some(Key::Text(text)) if text.starts_with(prefix.as_str())),
            Condition::Has(_, item) => matches!(value, Some(Key::List(items)) if items.contains(item)),
            Condition::Absent(_) => value.is_none(),
            Condition::Present(_) => value.is_some(),
            Condition::IdIn(ids) => ids.contains(&id),
            Condition::IdRange(first, last) => (*first..=*last).contains(&id),
            Condition::IdAfter(after) => id > *after,
            Condition::Either(first, second) => [first, second].iter().any(|all| all.iter().all(|one| self.meets(one))),
        }
    }
}
