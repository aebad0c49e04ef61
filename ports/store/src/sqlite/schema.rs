//! Creates and extends the tables at startup.

use std::collections::HashSet;

use rusqlite::{Connection, OptionalExtension as _};

use super::error::OpenError;
use super::statement::Statement;
use super::table::{Table, Tables, column};
use crate::error::{Result, StoreError};
use crate::port::Format;

const INTERNAL_TABLES_SQL: &str = "
    CREATE TABLE IF NOT EXISTS squall_meta (name TEXT PRIMARY KEY NOT NULL, value INTEGER NOT NULL) STRICT;
    CREATE TABLE IF NOT EXISTS squall_fences (name TEXT PRIMARY KEY NOT NULL, epoch INTEGER NOT NULL) STRICT;
    CREATE TABLE IF NOT EXISTS squall_lacking (
        collection TEXT NOT NULL, field TEXT NOT NULL, PRIMARY KEY (collection, field)) STRICT, WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS squall_blobs (
        id BLOB PRIMARY KEY NOT NULL, upload INTEGER NOT NULL UNIQUE,
        size INTEGER NOT NULL, chunks INTEGER NOT NULL) STRICT;
    CREATE TABLE IF NOT EXISTS squall_blob_chunks (
        upload INTEGER NOT NULL, seq INTEGER NOT NULL, data BLOB NOT NULL, PRIMARY KEY (upload, seq)) STRICT;
";

/// Deletes the chunks of interrupted uploads, to which no head refers. Only indexes are searched, because the chunks
/// may take gigabytes.
const DROP_LEFTOVERS: &str = "DELETE FROM squall_blob_chunks WHERE upload IN (
    SELECT upload FROM squall_blob_chunks WHERE upload NOT IN (SELECT upload FROM squall_blobs))";

/// Adapts the database to this version's tables, in one transaction.
pub(super) fn prepare(connection: &Connection, tables: &Tables) -> Result<(), OpenError> {
    // Creating an index sorts it first, which would take hundreds of megabytes of memory for millions of documents.
    run(connection, "PRAGMA temp_store = FILE; BEGIN IMMEDIATE")?;
    // If an error leaves the transaction open, it is rolled back when the connection closes.
    run(connection, INTERNAL_TABLES_SQL)?;
    check_format(connection)?;
    create_tables(connection, tables)?;
    load_lacking(connection, tables)?;
    count_rows(connection, tables)?;
    run(connection, DROP_LEFTOVERS)?;
    Ok(run(connection, "COMMIT; PRAGMA temp_store = MEMORY")?)
}

fn check_format(connection: &Connection) -> Result<(), OpenError> {
    let found = connection.query_one("SELECT value FROM squall_meta WHERE name = 'format'", [], |row| row.get(0));
    let known = Format::LATEST as i64;
    match found.optional().map_err(StoreError::from)? {
        Some(found) if found > known => Err(OpenError::Newer { found, known }),
        Some(_) => Ok(()),
        None => Ok(run(connection, &set_format(Format::Initial))?),
    }
}

pub(super) fn set_format(format: Format) -> String {
    format!("INSERT OR REPLACE INTO squall_meta (name, value) VALUES ('format', {})", format as i64)
}

fn create_tables(connection: &Connection, tables: &Tables) -> Result<()> {
    let present = names(connection, "SELECT name FROM sqlite_schema WHERE type = 'table'")?;
    let indexed = names(connection, "SELECT name FROM sqlite_schema WHERE type = 'index'")?;
    for table in tables.0.values() {
        let is_present = present.contains(table.collection.name);
        if is_present {
            extend(connection, table)?;
        } else {
            run(connection, &table.create())?;
        }
        table.lists.iter().try_for_each(|list| run(connection, &list.create))?;
        let mut wanted = HashSet::new();
        for (name, sql) in table.indexes() {
            if !indexed.contains(&name) {
                if is_present {
                    tracing::info!(index = name, "creating an index; with millions of documents this takes minutes");
                }
                run(connection, &sql)?;
            }
            wanted.insert(name);
        }
        drop_undeclared(connection, table, &indexed, &wanted)?;
    }
    Ok(())
}

/// Adds the columns that this version declares and the table lacks.
fn extend(connection: &Connection, table: &Table) -> Result<()> {
    let name = table.collection.name;
    let columns = names(connection, &format!("SELECT name FROM pragma_table_info('{name}')"))?;
    for (field, kind) in table.collection.fields {
        if !columns.contains(&format!("k_{field}")) {
            // Existing documents lack the field until they are written again, and forever if updates leave it out.
            let add = format!(
                "ALTER TABLE {name} ADD COLUMN {}; INSERT OR IGNORE INTO squall_lacking
                    SELECT '{name}', '{field}' WHERE EXISTS (SELECT 1 FROM {name});",
                column(field, *kind)
            );
            run(connection, &add)?;
        }
    }
    Ok(())
}

/// Counts the documents of each table. Afterwards the writer keeps the counts up to date.
fn count_rows(connection: &Connection, tables: &Tables) -> Result<()> {
    for table in tables.0.values() {
        let count = format!("SELECT count(*) FROM {}", table.collection.name);
        let rows: i64 = connection.query_one(&count, [], |row| row.get(0))?;
        table.set_rows(u64::try_from(rows).ok());
    }
    Ok(())
}

/// Drops indexes that this version doesn't declare. They cost time, and a unique one might reject valid writes.
fn drop_undeclared(
    connection: &Connection,
    table: &Table,
    indexed: &HashSet<String>,
    wanted: &HashSet<String>,
) -> Result<()> {
    let name = table.collection.name;
    let ours = |index: &&String| ["i", "u", "a", "v"].iter().any(|kind| index.starts_with(&format!("{kind}_{name}__")));
    for index in indexed.iter().filter(ours).filter(|index| !wanted.contains(*index)) {
        run(connection, &format!("DROP INDEX {index}"))?;
    }
    Ok(())
}

fn load_lacking(connection: &Connection, tables: &Tables) -> Result<()> {
    let lacking = Statement::new("SELECT collection, field FROM squall_lacking", []);
    for (collection, field) in lacking.fetch(connection, |row| <(String, String)>::try_from(row))? {
        if let Some(table) = tables.0.get(&*collection) {
            table.record_lacking(&field);
        }
    }
    Ok(())
}

fn names(connection: &Connection, sql: &str) -> Result<HashSet<String>> {
    Ok(connection.prepare(sql)?.query_map([], |row| row.get(0))?.collect::<rusqlite::Result<_>>()?)
}

fn run(connection: &Connection, sql: &str) -> Result<()> {
    Ok(connection.execute_batch(sql)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leftovers_of_uploads_are_found_without_reading_blobs() {
        let connection = Connection::open_in_memory().unwrap();
        run(&connection, INTERNAL_TABLES_SQL).unwrap();
        let chunks = "INSERT INTO squall_blob_chunks VALUES (1, 0, x'00'), (1, 1, x'00'), (2, 0, x'00'), (2, 1, x'00')";
        run(&connection, chunks).unwrap();
        run(&connection, "INSERT INTO squall_blobs VALUES (x'00', 2, 2, 2)").unwrap();
        let plan = Statement::new(&format!("EXPLAIN QUERY PLAN {DROP_LEFTOVERS}"), []);
        for step in plan.fetch(&connection, |step| step.get::<_, String>("detail")).unwrap() {
            assert!(!step.starts_with("SCAN") || step.contains("COVERING INDEX"), "{step}");
        }
        run(&connection, DROP_LEFTOVERS).unwrap();
        let left = Statement::new("SELECT DISTINCT upload FROM squall_blob_chunks", []);
        assert_eq!(left.fetch(&connection, |row| row.get::<_, i64>(0)).unwrap(), [2]);
    }
}
