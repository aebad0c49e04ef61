//! Writes of a commit, in the writer's transaction. Each row takes one run of a prepared statement.

use model::{Id, Timestamp};
use rusqlite::{Connection, Params};

use crate::changes::{PreparedChanges, unusable_message};
use crate::sql::SqlError;
use crate::{StateError, WorkflowChanges, WorkflowRow};

type Result<T, E = SqlError> = std::result::Result<T, E>;

const INSERT_HEAD: &str =
    "INSERT INTO workflows (id, engine, execution, status, rev, events, created, updated, finished, body)
    VALUES (?1, ?2, ?3, ?4, 1, ?5, ?6, ?6, ?7, ?8) ON CONFLICT (id) DO NOTHING";
const UPDATE_HEAD: &str =
    "UPDATE workflows SET status = ?, rev = rev + 1, events = events + ?, updated = ?, finished = ?,
    body = ? WHERE id = ? AND rev = ? AND NOT doomed";
/// Apart from the rest, because it writes a page of an index even if the value stays the same.
const UPDATE_EXECUTION: &str = "UPDATE workflows SET execution = ? WHERE id = ?";
const INSERT_MESSAGE: &str = "INSERT INTO inbox (workflow, source, attempt, kind, at, used, body)
    VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT (workflow, source, attempt, kind) DO NOTHING";
const USE_MESSAGE: &str = "UPDATE inbox SET used = ?, body = '' WHERE seq = ? AND workflow = ? AND used IS NULL";
const INSERT_EVENT: &str = "INSERT INTO events (workflow, at, seq, kind, body) VALUES (?, ?, ?, ?, ?)";
const PUT_TASK: &str = "REPLACE INTO tasks (workflow, seq, id, task, route, status, created, updated, body)
    VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)";
const PUT_ITEM: &str = "REPLACE INTO items (workflow, task, item, status, body) VALUES (?, ?, ?, ?, ?)";
const REMOVE_CELL: &str = "DELETE FROM cells WHERE workflow = ? AND space = ? AND key = ?";
const PUT_CELL: &str = "REPLACE INTO cells (workflow, space, key, body) VALUES (?, ?, ?, ?)";
const REMOVE_LAUNCH: &str = "DELETE FROM outbox WHERE workflow = ? AND id = ?";
const INSERT_LAUNCH: &str = "INSERT INTO outbox (workflow, tries, due, at, id, kind, body)
    VALUES (?, 0, ?, ?, ?, ?, ?) ON CONFLICT (workflow, id) DO NOTHING";
const REMOVE_CHUNKS: &str = "DELETE FROM chunks WHERE workflow = ? AND key = ?";
const PUT_DOCUMENT: &str = "REPLACE INTO documents (workflow, key, size, hash) VALUES (?, ?, ?, ?)";
const INSERT_CHUNK: &str = "INSERT INTO chunks (workflow, key, chunk, data) VALUES (?, ?, ?, ?)";

/// Creates a workflow. Returns `false` if it exists.
pub(super) fn create(connection: &Connection, workflow: Id, engine: &str, prepared: &PreparedChanges) -> Result<bool> {
    let WorkflowChanges { head, events, at, .. } = &prepared.changes;
    let (id, execution) = (&workflow.to_string(), head.execution.to_string());
    let finished = head.finished.map(Timestamp::as_micros);
    let row = (id, engine, execution, &head.status, events.len() as i64, at.as_micros(), finished, &head.body);
    if execute(connection, INSERT_HEAD, [row])? == 0 {
        return Ok(false);
    }
    write_rows(connection, id, prepared, 0).map(|()| true)
}

/// Changes a workflow. Fails with `Stale` if it isn't at the revision of `before` any more.
pub(super) fn update(connection: &Connection, before: &WorkflowRow, prepared: &PreparedChanges) -> Result<()> {
    let WorkflowChanges { head, events, at, removed_cells, acknowledged, .. } = &prepared.changes;
    let (id, rev) = (&before.id.to_string(), before.rev.cast_signed());
    let finished = head.finished.map(Timestamp::as_micros);
    let row = (&head.status, events.len() as i64, at.as_micros(), finished, &head.body, id, rev);
    if execute(connection, UPDATE_HEAD, [row])? == 0 {
        return Err(StateError::Stale { workflow: before.id, expected: before.rev }.into());
    }
    if head.execution != before.execution {
        execute(connection, UPDATE_EXECUTION, [(head.execution.to_string(), id)])?;
    }
    let unstored = prepared.message.iter().map(|message| {
        let (used, body) = if prepared.uses_unstored() { (Some(rev + 1), "") } else { (None, message.body.as_str()) };
        (id, message.source.to_string(), message.attempt, &message.kind, message.at.as_micros(), used, body)
    });
    let expected = unstored.len() + prepared.used_stored().count();
    let stored = prepared.used_stored().map(|seq| (rev + 1, seq, id));
    if execute(connection, INSERT_MESSAGE, unstored)? + execute(connection, USE_MESSAGE, stored)? != expected {
        return Err(unusable_message(before.id).into());
    }
    execute(connection, REMOVE_CELL, removed_cells.iter().map(|(space, key)| (id, space, key)))?;
    execute(connection, REMOVE_LAUNCH, acknowledged.iter().map(|launch| (id, launch.to_string())))?;
    execute(connection, REMOVE_CHUNKS, prepared.documents.iter().map(|document| (id, &document.key)))?;
    write_rows(connection, id, prepared, before.events)
}

/// Removes entries from the outbox, each given by its workflow and its id.
pub(super) fn acknowledge(connection: &Connection, entries: &[(Id, Id)]) -> Result<usize> {
    execute(connection, REMOVE_LAUNCH, entries.iter().map(|(workflow, id)| (workflow.to_string(), id.to_string())))
}

/// Inserts or replaces all rows except the head and the messages.
fn write_rows(connection: &Connection, id: &str, prepared: &PreparedChanges, earlier_events: u64) -> Result<()> {
    let WorkflowChanges { at, events, tasks, items, cells, .. } = &prepared.changes;
    let events = (earlier_events.cast_signed()..).zip(events);
    execute(connection, INSERT_EVENT, events.map(|(seq, (kind, body))| (id, at.as_micros(), seq, kind, body)))?;
    let tasks = tasks.iter().map(|task| {
        let (created, updated) = (task.created.as_micros(), task.updated.as_micros());
        (id, task.seq, task.id.to_string(), &task.task, task.route, &task.status, created, updated, &task.body)
    });
    execute(connection, PUT_TASK, tasks)?;
    execute(connection, PUT_ITEM, items.iter().map(|item| (id, item.task, item.item, &item.status, &item.body)))?;
    execute(connection, PUT_CELL, cells.iter().map(|cell| (id, &cell.space, &cell.key, &cell.body)))?;
    let launches = prepared.outbox().map(|(due, at, launch)| {
        (id, due.as_micros(), at.as_micros(), launch.id.to_string(), &launch.kind, &launch.body)
    });
    execute(connection, INSERT_LAUNCH, launches)?;
    for document in &prepared.documents {
        let key = &document.key;
        execute(connection, PUT_DOCUMENT, [(id, key, document.size.cast_signed(), document.hash.to_string())])?;
        execute(connection, INSERT_CHUNK, (0_i64..).zip(&document.chunks).map(|(chunk, data)| (id, key, chunk, data)))?;
    }
    Ok(())
}

/// Runs a statement for each row of parameters. Returns the number of affected rows.
fn execute(connection: &Connection, sql: &str, rows: impl IntoIterator<Item: Params>) -> Result<usize> {
    let mut rows = rows.into_iter().peekable();
    if rows.peek().is_none() {
        return Ok(0);
    }
    let mut statement = connection.prepare_cached(sql)?;
    Ok(rows.map(|row| statement.execute(row)).sum::<rusqlite::Result<usize>>()?)
}
