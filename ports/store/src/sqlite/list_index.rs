//! The index of a field with several texts, which SQLite can't keep by itself.
//!
//! The field's column has the list as JSON, and a table has a row for each item. The writer updates that table, because
//! triggers would also slow down the writes of documents without a list.

use model::Collection;
use model::resource::Index;
use rusqlite::Connection;
use rusqlite::types::{ToSqlOutput, ValueRef};

#[derive(Debug)]
pub(super) struct ListIndex {
    pub(super) field: &'static str,
    pub(super) create: String,
    /// Source of a query: the items with their documents. Conditions and orders on the index's second field use the
    /// index, because `USING` gives that name to the left table's column.
    pub(super) join: String,
    add: String,
    remove: String,
}

impl ListIndex {
    pub(super) fn new(collection: &Collection, index: &Index) -> Self {
        let (documents, field, order) = (collection.name, index.fields[0], index.fields[1]);
        let name = format!("l_{documents}__{field}__{order}");
        let entries = format!(
            "SELECT value, k_{order}, {documents}.id FROM {documents} CROSS JOIN json_each(k_{field})
             WHERE {documents}.id = ?"
        );
        Self {
            field,
            create: format!(
                "CREATE TABLE IF NOT EXISTS {name} (item TEXT NOT NULL, k_{order} INTEGER NOT NULL, id BLOB NOT NULL,
                 PRIMARY KEY (item, k_{order}, id)) STRICT, WITHOUT ROWID"
            ),
            join: format!(
                "{name} CROSS JOIN {documents} INDEXED BY sqlite_autoindex_{documents}_1 USING (id, k_{order})"
            ),
            add: format!("INSERT OR IGNORE INTO {name} {entries}"),
            remove: format!("DELETE FROM {name} WHERE (item, k_{order}, id) IN ({entries} AND rev = coalesce(?, rev))"),
        }
    }

    /// Adds the items of a stored document.
    pub(super) fn add(&self, connection: &Connection, id: ValueRef<'_>) -> rusqlite::Result<()> {
        connection.prepare_cached(&self.add)?.execute([ToSqlOutput::Borrowed(id)]).map(drop)
    }

    /// Removes the items of a stored document, if it has the revision or that is null.
    pub(super) fn remove(&self, connection: &Connection, id: ValueRef<'_>, rev: ValueRef<'_>) -> rusqlite::Result<()> {
        connection.prepare_cached(&self.remove)?.execute([id, rev].map(ToSqlOutput::Borrowed)).map(drop)
    }
}
