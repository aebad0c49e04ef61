//! Writes of a commit. One statement writes all rows, of which it gets each column as an array. Only further chunks of
//! large documents take statements of their own.

use model::{Id, Timestamp};
use sqlx::postgres::PgArguments;
use sqlx::{Postgres, Row as _};

use super::session::PostgresSession;
use crate::changes::{PreparedChanges, unusable_message};
use crate::sql::SqlError;
use crate::{StateError, WorkflowChanges, WorkflowRow};

type Result<T, E = SqlError> = std::result::Result<T, E>;
type Query = sqlx::query::Query<'static, Postgres, PgArguments>;

const CREATE: &str = concat!(
    "WITH head AS (
        INSERT INTO workflows (id, engine, execution, status, rev, events, created, updated, finished, body)
        VALUES ($1, $33, $2, $3, 1, cardinality($7), $4, $4, $5, $6) ON CONFLICT (id) DO NOTHING RETURNING events
    ),",
    include_str!("write_rows.sql"),
    "SELECT 1 FROM head"
);

/// Returns the number of messages that it has stored or marked as used.
const UPDATE: &str = concat!(
    "WITH head AS (
        UPDATE workflows SET execution = $2, status = $3, rev = rev + 1, events = events + cardinality($7),
            updated = $4, finished = $5, body = $6
        WHERE id = $1 AND rev = $33 AND NOT doomed RETURNING events
    ), new_message AS (
        INSERT INTO inbox (workflow, source, attempt, kind, at, used, body)
        SELECT $1, $34, $35, $36, $37, $38, $39 WHERE $34 IS NOT NULL
        ON CONFLICT (workflow, source, attempt, kind) DO NOTHING RETURNING 1
    ), used_messages AS (
        UPDATE inbox SET used = $33 + 1, body = '' WHERE workflow = $1 AND used IS NULL AND seq = ANY ($40) RETURNING 1
    ), removed_cells AS (
        DELETE FROM cells WHERE workflow = $1 AND space = ANY ($41) AND key = ANY ($42)
            AND (space, key) IN (SELECT * FROM unnest($41, $42))
    ), acknowledged AS (
        DELETE FROM outbox WHERE workflow = $1 AND id = ANY ($43)
    ), removed_chunks AS (
        DELETE FROM chunks WHERE workflow = $1 AND key = ANY ($29) AND chunk > 0
    ),",
    include_str!("write_rows.sql"),
    "SELECT (SELECT count(*) FROM new_message) + (SELECT count(*) FROM used_messages) FROM head"
);

/// Returns `true` if a change takes more than one statement.
pub(super) fn has_further_chunks(prepared: &PreparedChanges) -> bool {
    prepared.documents.iter().any(|document| document.chunks.len() > 1)
}

/// Creates a workflow. Returns `false` if it exists. Needs a transaction if the change [`has_further_chunks`].
pub(super) async fn create(
    session: &mut PostgresSession,
    workflow: Id,
    engine: &str,
    prepared: &PreparedChanges,
) -> Result<bool> {
    if session.first_row(with_rows(CREATE, workflow, prepared).bind(engine)).await?.is_none() {
        return Ok(false);
    }
    finish(session, workflow, prepared).await.map(|()| true)
}

/// Changes a workflow, in a transaction that the caller rolls back after an error. Fails with `Stale` if it isn't at the
/// revision of `head` any more.
pub(super) async fn update(
    session: &mut PostgresSession,
    head: &WorkflowRow,
    prepared: &PreparedChanges,
) -> Result<()> {
    let (changes, message, is_used) = (&prepared.changes, prepared.message.as_ref(), prepared.uses_unstored());
    let used: Vec<i64> = prepared.used_stored().collect();
    let expected = used.len() as i64 + i64::from(message.is_some());
    let query = with_rows(UPDATE, head.id, prepared)
        .bind(head.rev.cast_signed())
        // $34
        .bind(message.map(|message| message.source.to_string()))
        .bind(message.map(|message| i64::from(message.attempt)))
        .bind(message.map(|message| message.kind.as_str()))
        .bind(message.map(|message| message.at.as_micros()))
        .bind(is_used.then_some(head.rev.cast_signed() + 1))
        .bind(message.map(|message| if is_used { "" } else { message.body.as_str() }))
        // $40
        .bind(used)
        .bind(column(&changes.removed_cells, |(space, _)| space.as_str()))
        .bind(column(&changes.removed_cells, |(_, key)| key.as_str()))
        .bind(column(&changes.acknowledged, Id::to_string));
    let row = session.first_row(query).await?.ok_or(StateError::Stale { workflow: head.id, expected: head.rev })?;
    if row.try_get::<i64, _>(0).map_err(SqlError::of_postgres)? != expected {
        return Err(unusable_message(head.id).into());
    }
    finish(session, head.id, prepared).await
}

/// Removes entries from the outbox, each given by its workflow and its id.
pub(super) async fn acknowledge(session: &mut PostgresSession, entries: &[(Id, Id)]) -> Result<()> {
    const SQL: &str = "DELETE FROM outbox WHERE (workflow, id) IN (SELECT * FROM unnest($1, $2))";
    let query = sqlx::query(SQL)
        .bind(column(entries, |(workflow, _)| workflow.to_string()))
        .bind(column(entries, |(_, id)| id.to_string()));
    session.first_row(query).await.map(drop)
}

/// Writes the further chunks, and counts the bytes of the whole change.
async fn finish(session: &mut PostgresSession, workflow: Id, prepared: &PreparedChanges) -> Result<()> {
    const SQL: &str = "INSERT INTO chunks (workflow, key, chunk, data) VALUES ($1, $2, $3, $4)";
    for document in &prepared.documents {
        for (number, chunk) in (0_i64..).zip(&document.chunks).skip(1) {
            let insert = sqlx::query(SQL).bind(workflow.to_string()).bind(&document.key).bind(number).bind(chunk);
            session.first_row(insert).await?;
        }
    }
    session.counters.lock().bytes_written += prepared.bytes as u64;
    Ok(())
}

/// Creates a query with the parameters `$1` to `$32`: the head, and those of `write_rows.sql`.
fn with_rows(sql: &'static str, workflow: Id, prepared: &PreparedChanges) -> Query {
    let WorkflowChanges { at, head, events, tasks, items, cells, .. } = &prepared.changes;
    let (outbox, documents) = (&Vec::from_iter(prepared.outbox()), &prepared.documents);
    sqlx::query(sql)
        .bind(workflow.to_string())
        .bind(head.execution.to_string())
        .bind(&head.status)
        .bind(at.as_micros())
        .bind(head.finished.map(Timestamp::as_micros))
        .bind(&head.body)
        // $7
        .bind(column(events, |(kind, _)| kind.as_str()))
        .bind(column(events, |(_, body)| body.as_str()))
        // $9
        .bind(column(tasks, |task| i64::from(task.seq)))
        .bind(column(tasks, |task| task.id.to_string()))
        .bind(column(tasks, |task| task.task.as_str()))
        .bind(column(tasks, |task| i64::from(task.route)))
        .bind(column(tasks, |task| task.status.as_str()))
        .bind(column(tasks, |task| task.created.as_micros()))
        .bind(column(tasks, |task| task.updated.as_micros()))
        .bind(column(tasks, |task| task.body.as_str()))
        // $17
        .bind(column(items, |item| i64::from(item.task)))
        .bind(column(items, |item| i64::from(item.item)))
        .bind(column(items, |item| item.status.as_str()))
        .bind(column(items, |item| item.body.as_str()))
        // $21
        .bind(column(cells, |cell| cell.space.as_str()))
        .bind(column(cells, |cell| cell.key.as_str()))
        .bind(column(cells, |cell| cell.body.as_str()))
        // $24
        .bind(column(outbox, |(due, _, _)| due.as_micros()))
        .bind(column(outbox, |(_, at, _)| at.as_micros()))
        .bind(column(outbox, |(_, _, launch)| launch.id.to_string()))
        .bind(column(outbox, |(_, _, launch)| launch.kind.as_str()))
        .bind(column(outbox, |(_, _, launch)| launch.body.as_str()))
        // $29
        .bind(column(documents, |document| document.key.as_str()))
        .bind(column(documents, |document| document.size.cast_signed()))
        .bind(column(documents, |document| document.hash.to_string()))
        .bind(column(documents, |document| document.chunks.first().map(Vec::as_slice).unwrap_or_default()))
}

fn column<'a, R, T>(rows: &'a [R], value: impl Fn(&'a R) -> T) -> Vec<T> {
    rows.iter().map(value).collect()
}
