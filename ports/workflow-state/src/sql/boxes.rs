//! Statements on inboxes and outboxes.

use std::time::Duration;

use model::{Id, Timestamp};

use super::reader::{page, read_head, read_outbox_entry, select_heads};
use super::statement::{Select, Sql, Statement};
use crate::{LeasedOutboxEntry, Message, WorkflowRow};

/// Reserves entries whose reservation has expired until `now + hold`, and returns them in any order.
pub fn lease(now: Timestamp, hold: Duration, limit: u32) -> Select<LeasedOutboxEntry> {
    const SQL: Sql = Sql {
        postgres: "UPDATE outbox SET at = $2, tries = outbox.tries + 1
            FROM (
                SELECT o.workflow, o.id FROM outbox o
                WHERE o.at <= $1 AND NOT EXISTS (SELECT 1 FROM workflows w WHERE w.id = o.workflow AND w.doomed)
                ORDER BY o.at LIMIT $3 FOR UPDATE OF o SKIP LOCKED
            ) leased
            WHERE outbox.workflow = leased.workflow AND outbox.id = leased.id
            RETURNING outbox.workflow, outbox.id, outbox.kind, outbox.body, outbox.due, outbox.tries",
        sqlite: "UPDATE outbox SET at = $2, tries = tries + 1
            WHERE (workflow, id) IN (
                SELECT o.workflow, o.id FROM outbox o
                WHERE o.at <= $1 AND NOT EXISTS (SELECT 1 FROM workflows w WHERE w.id = o.workflow AND w.doomed)
                ORDER BY o.at LIMIT $3 + 0
            )
            RETURNING workflow, id, kind, body, due, tries",
    };
    let held_until = now.saturating_add(hold);
    let statement = Statement::new(SQL).number(now.as_micros()).number(held_until.as_micros()).number(page(limit));
    Select::new(statement, read_outbox_entry)
}

/// Selects a row if the reservation of an entry has expired.
pub fn any_due_launch(now: Timestamp) -> Select<()> {
    Select::any(Statement::new("SELECT 1 FROM outbox WHERE at <= $1 LIMIT 1").number(now.as_micros()))
}

/// Inserts a message that is new, if the workflow exists. PostgreSQL locks the head, only against deletion.
pub fn deliver(workflow: Id, message: &Message) -> Statement {
    macro_rules! insert {
        ($lock:literal) => {
            concat!(
                "WITH head AS (SELECT id FROM workflows WHERE id = $1 AND NOT doomed ",
                $lock,
                ") INSERT INTO inbox (workflow, source, attempt, kind, at, body)
                SELECT id, $2, $3, $4, $5, $6 FROM head WHERE true
                ON CONFLICT (workflow, source, attempt, kind) DO NOTHING"
            )
        };
    }
    const SQL: Sql = Sql { postgres: insert!("FOR KEY SHARE"), sqlite: insert!("") };
    let statement = Statement::new(SQL).text(workflow).text(message.source).number(i64::from(message.attempt));
    statement.text(&message.kind).number(message.at.as_micros()).text(&message.body)
}

/// Selects the head of a workflow that has no messages and never got `message`. PostgreSQL locks it, unless it is locked.
pub fn head_for(workflow: Id, message: &Message) -> Select<WorkflowRow> {
    macro_rules! select {
        () => {
            select_heads!(
                "WHERE id = $1 AND NOT doomed
                AND NOT EXISTS (SELECT 1 FROM inbox i WHERE i.workflow = $1 AND i.used IS NULL)
                AND NOT EXISTS (
                    SELECT 1 FROM inbox i WHERE i.workflow = $1 AND i.source = $2 AND i.attempt = $3 AND i.kind = $4
                )"
            )
        };
    }
    const SQL: Sql = Sql { postgres: concat!(select!(), " FOR NO KEY UPDATE SKIP LOCKED"), sqlite: select!() };
    let statement = Statement::new(SQL).text(workflow).text(message.source).number(i64::from(message.attempt));
    Select::new(statement.text(&message.kind), read_head)
}
