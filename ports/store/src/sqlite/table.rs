//! The table of a collection: names of columns and indexes, and the statements for single documents.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use model::resource::{Index, Keys};
use model::{Collection, KeyKind};

use super::list_index::ListIndex;
use crate::batch::WriteOutcome;
use crate::error::{Result, StoreError};
use crate::keys::is_list;

#[derive(Debug)]
pub(super) struct Table {
    pub(super) collection: &'static Collection,
    pub(super) insert: String,
    /// Ignores a document whose id exists.
    pub(super) insert_or_ignore: String,
    /// Selects the row's number and the [`changing`](Self::changing) fields, by id and revision.
    pub(super) select_changing: String,
    pub(super) delete: String,
    pub(super) delete_at: String,
    /// Fields whose values an update can change.
    pub(super) changing: Vec<&'static str>,
    pub(super) lists: Vec<ListIndex>,
    leading: Vec<LeadingField>,
    /// Number of documents, updated by the writer: counting them scans an index, which long lists would do for each
    /// page. [`UNKNOWN_ROW_COUNT`] after a write with an unknown outcome.
    rows: AtomicU64,
    /// Number of times that the writer tried to change the table.
    changes: AtomicU64,
}

/// Field that comes first in an index by which documents are found. Such an index may omit documents that lack the
/// field, so it can only be used for sorting if there are none.
#[derive(Debug, Default)]
struct LeadingField {
    name: &'static str,
    /// Set if some document has lacked the field at some time.
    is_lacking: AtomicBool,
    /// Set if this is known to be stored for the next start.
    is_noted: AtomicBool,
}

const UNKNOWN_ROW_COUNT: u64 = u64::MAX;

/// Condition that holds for every text. SQLite uses an index with this condition only for queries that contain it, so
/// the index doesn't affect the plans of other queries.
fn any_text(field: &str) -> String {
    format!("k_{field} >= ''")
}

impl Table {
    fn new(collection: &'static Collection) -> Self {
        let name = collection.name;
        let fields = || collection.fields.iter().map(|(field, _)| *field);
        let is_constant =
            |field: &&str| collection.indexes.iter().any(|index| index.constant && index.fields.contains(field));
        let changing: Vec<&str> = fields().filter(|field| !is_constant(field)).collect();
        let columns: String = fields().map(|field| format!(", k_{field}")).collect();
        let marks = ", ?".repeat(collection.fields.len());
        let insert = format!("INSERT INTO {name} (id, rev{columns}, body) VALUES (?, 1{marks}, ?)");
        let selected: String = changing.iter().map(|field| format!(", k_{field}")).collect();
        let (lists, plain): (Vec<&Index>, Vec<&Index>) =
            collection.indexes.iter().partition(|index| is_list(collection, index.fields[0]));
        let finding = plain.into_iter().filter(|index| !index.only_values);
        let leading: BTreeSet<&str> = finding.map(|index| index.fields[0]).collect();
        let leading = leading.into_iter().map(|name| LeadingField { name, ..LeadingField::default() });
        Self {
            collection,
            insert_or_ignore: format!("{insert} ON CONFLICT (id) DO NOTHING"),
            insert,
            select_changing: format!("SELECT rowid{selected} FROM {name} WHERE id = ? AND rev = ?"),
            delete: format!("DELETE FROM {name} WHERE id = ?"),
            delete_at: format!("DELETE FROM {name} WHERE id = ? AND rev = ?"),
            changing,
            lists: lists.into_iter().map(|index| ListIndex::new(collection, index)).collect(),
            leading: leading.collect(),
            rows: AtomicU64::new(UNKNOWN_ROW_COUNT),
            changes: AtomicU64::new(0),
        }
    }

    /// Returns the statement that sets some fields and the body of a row. SQLite writes a new entry in each index that
    /// contains one of the fields, even if its value stays the same.
    pub(super) fn update(&self, fields: &[&str]) -> String {
        let assignments = fields.iter().flat_map(|field| [", k_", *field, " = ?"]);
        let start = ["UPDATE ", self.collection.name, " SET rev = rev + 1"];
        start.into_iter().chain(assignments).chain([", body = ? WHERE rowid = ?"]).collect()
    }

    /// Returns the leading fields that are missing in `keys` and aren't yet stored as lacking.
    pub(super) fn newly_lacking(&self, keys: &Keys) -> Vec<&'static str> {
        let unnoted = self.leading.iter().filter(|field| !field.is_noted.load(Ordering::Acquire));
        unnoted.map(|field| field.name).filter(|name| keys.iter().all(|(present, _)| present != name)).collect()
    }

    /// Records a lacking field for queries, before the document becomes visible.
    pub(super) fn record_lacking(&self, name: &str) {
        for field in self.leading.iter().filter(|field| field.name == name) {
            field.is_lacking.store(true, Ordering::Release);
            field.is_noted.store(true, Ordering::Release);
        }
    }

    /// Called after a failed transaction with writes to this table: neither its documents nor its record of lacking
    /// fields are known to be stored. Queries still assume that the fields may be lacking, and the next write stores
    /// the record again.
    pub(super) fn on_failed_write(&self) {
        self.set_rows(None);
        self.leading.iter().for_each(|field| field.is_noted.store(false, Ordering::Release));
    }

    /// Returns the number of documents, if it is known.
    pub(super) fn rows(&self) -> Option<u64> {
        Some(self.rows.load(Ordering::Acquire)).filter(|rows| *rows != UNKNOWN_ROW_COUNT)
    }

    /// Sets the number of documents; `None` means that it is unknown.
    pub(super) fn set_rows(&self, rows: Option<u64>) {
        self.rows.store(rows.unwrap_or(UNKNOWN_ROW_COUNT), Ordering::Release);
    }

    /// Updates the number of documents after a write. Only the writer calls it.
    pub(super) fn note(&self, outcome: WriteOutcome) {
        if let Some(rows) = self.rows() {
            match outcome {
                WriteOutcome::Inserted => self.set_rows(Some(rows + 1)),
                WriteOutcome::Deleted => self.set_rows(rows.checked_sub(1)),
                _ => {}
            }
        }
    }

    pub(super) fn changes(&self) -> u64 {
        self.changes.load(Ordering::Acquire)
    }

    /// Counts a change. Only the writer calls it, after the commit and before the response.
    pub(super) fn note_change(&self) {
        self.changes.fetch_add(1, Ordering::AcqRel);
    }

    /// Returns `true` if every document has this field and an index starts with it.
    pub(super) fn is_always_indexed(&self, name: &str) -> bool {
        self.leading.iter().any(|field| field.name == name && !field.is_lacking.load(Ordering::Acquire))
    }

    fn is_leading(&self, name: &str) -> bool {
        self.leading.iter().any(|field| field.name == name)
    }

    /// Returns `true` if an index starts with this field, and none of these contains documents that lack it.
    pub(super) fn is_left_out(&self, name: &str) -> bool {
        let mut with_absent = self.collection.indexes.iter().filter(|index| index.with_absent);
        self.is_leading(name) && with_absent.all(|index| index.fields[0] != name)
    }

    /// Returns the condition under which an index can list the values of a field, or `None` if there is no such index.
    pub(super) fn listing_condition(&self, name: &str) -> Option<String> {
        if self.is_leading(name) {
            Some(String::new())
        } else {
            let lists = |index: &Index| index.only_values && index.fields[0] == name;
            self.collection.indexes.iter().any(lists).then(|| format!(" AND {}", any_text(name)))
        }
    }

    /// Returns the `CREATE TABLE` statement. Keys come first, so that they can be read without a long document.
    pub(super) fn create(&self) -> String {
        let Collection { name, fields, .. } = self.collection;
        let columns: String = fields.iter().map(|(field, kind)| format!(", {}", column(field, *kind))).collect();
        format!(
            "CREATE TABLE {name} (id BLOB PRIMARY KEY NOT NULL, rev INTEGER NOT NULL{columns}, body TEXT NOT NULL) STRICT"
        )
    }

    pub(super) fn index_name(&self, index: &Index) -> String {
        let prefix = match index {
            Index { unique: true, .. } => "u",
            Index { with_absent: true, .. } => "a",
            Index { only_values: true, .. } => "v",
            _ => "i",
        };
        format!("{prefix}_{}__{}", self.collection.name, [index.fields, index.covered].concat().join("__"))
    }

    /// Returns the names and statements of the declared indexes, except for those of lists.
    pub(super) fn indexes(&self) -> impl Iterator<Item = (String, String)> {
        let name = self.collection.name;
        self.collection.indexes.iter().filter(|index| !is_list(self.collection, index.fields[0])).map(move |index| {
            let columns: Vec<String> = index.fields.iter().map(|field| format!("k_{field}")).collect();
            let kind = if index.unique { "UNIQUE INDEX" } else { "INDEX" };
            let index_name = self.index_name(index);
            let mut listed = columns.join(", ");
            if !index.unique && !index.only_values {
                // Entries with equal keys are in the order of their ids, like results.
                listed.push_str(", id");
            }
            for field in index.covered {
                let _ = write!(listed, ", k_{field}");
            }
            let mut sql = format!("CREATE {kind} {index_name} ON {name} ({listed})");
            if index.only_values {
                let _ = write!(sql, " WHERE {}", any_text(index.fields[0]));
            } else if !index.with_absent {
                let _ = write!(sql, " WHERE {} IS NOT NULL", columns[0]);
            }
            (index_name, sql)
        })
    }
}

/// Returns the definition of a field's column.
pub(super) fn column(field: &str, kind: KeyKind) -> String {
    format!("k_{field} {}", if kind == KeyKind::Int { "INTEGER" } else { "TEXT" })
}

#[derive(Debug)]
pub(super) struct Tables(pub(super) HashMap<&'static str, Arc<Table>>);

impl Tables {
    pub(super) fn new(collections: &[&'static Collection]) -> Self {
        Self(collections.iter().map(|collection| (collection.name, Arc::new(Table::new(collection)))).collect())
    }

    pub(super) fn get(&self, collection: &Collection) -> Result<&Arc<Table>> {
        let unknown = || StoreError::Misuse(format!("the store was opened without {}", collection.name));
        self.0.get(collection.name).ok_or_else(unknown)
    }
}

#[cfg(test)]
mod tests {
    use model::{Execution, Resource as _};

    use super::*;

    #[test]
    fn updates_write_only_fields_that_can_change() {
        let table = Table::new(Execution::COLLECTION);
        assert!(table.changing.contains(&"status") && table.insert.contains("k_liveaction"));
        assert!(!table.changing.contains(&"liveaction") && !table.changing.contains(&"start_timestamp"));
    }
}
