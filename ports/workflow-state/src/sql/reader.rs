//! Reads of the port, for all types that can run a statement.
//!
//! The SQL says `LIMIT $n + 0`, because SQLite takes the value of a parameter after `LIMIT` into account when it plans
//! a statement, and therefore prepares the statement again for each run.

use std::collections::BTreeMap;

use async_trait::async_trait;
use model::Id;

use super::error::SqlError;
use super::row::Row;
use super::statement::{Select, Statement};
use crate::document::{Chunk, decompress};
use crate::limits::MAX_PAGE;
use crate::{
    Event, InboxMessage, Item, LeasedOutboxEntry, Message, OutboxEntry, Prefetched, Reader, Result, StateEntry, Task,
    TaskQuery, WorkflowRow,
};

/// Text of a query for heads, which [`read_head`] reads.
macro_rules! select_heads {
    ($conditions:literal) => {
        concat!(
            "SELECT id, engine, execution, status, rev, events, created, updated, finished, body FROM workflows ",
            $conditions
        )
    };
}
pub(crate) use select_heads;

pub trait Fetch: Send + Sync + std::fmt::Debug {
    fn fetch<T: Send + 'static>(&self, select: &Select<T>) -> impl Future<Output = Result<Vec<T>>> + Send;
}

#[async_trait]
impl<F: Fetch> Reader for F {
    async fn head(&self, workflow: Id) -> Result<Option<WorkflowRow>> {
        const SQL: &str = select_heads!("WHERE id = $1 AND NOT doomed");
        Ok(self.fetch(&Select::new(Statement::new(SQL).text(workflow), read_head)).await?.pop())
    }

    async fn head_of_execution(&self, execution: Id) -> Result<Option<WorkflowRow>> {
        const SQL: &str = select_heads!("WHERE execution = $1 AND NOT doomed ORDER BY id DESC LIMIT 1");
        Ok(self.fetch(&Select::new(Statement::new(SQL).text(execution), read_head)).await?.pop())
    }

    async fn tasks(&self, workflow: Id, query: &TaskQuery) -> Result<Vec<Task>> {
        const ALL: &str = "SELECT seq, id, task, route, status, created, updated, body FROM tasks
            WHERE workflow = $1 AND seq > $2 ORDER BY seq LIMIT $3 + 0";
        const NAMED: &str = "SELECT seq, id, task, route, status, created, updated, body FROM tasks
            WHERE workflow = $1 AND seq > $2 AND task = $4 ORDER BY seq LIMIT $3 + 0";
        let sql = if query.task.is_some() { NAMED } else { ALL };
        let mut statement = Statement::new(sql).text(workflow).number(after(query.after)).number(page(query.limit));
        if let Some(task) = &query.task {
            statement = statement.text(task);
        }
        self.fetch(&Select::new(statement, read_task)).await
    }

    async fn items(&self, workflow: Id, task: u32, from: Option<u32>, limit: u32) -> Result<Vec<Item>> {
        const SQL: &str = "SELECT task, item, status, body FROM items
            WHERE workflow = $1 AND task = $2 AND item > $3 ORDER BY item LIMIT $4 + 0";
        let statement = Statement::new(SQL).text(workflow).number(i64::from(task)).number(after(from));
        let select = Select::new(statement.number(page(limit)), |row| {
            Ok(Item { task: row.number()?, item: row.number()?, status: row.text()?, body: row.text()? })
        });
        self.fetch(&select).await
    }

    async fn cells(&self, workflow: Id, after: (&str, &str), limit: u32) -> Result<Vec<StateEntry>> {
        const SQL: &str = "SELECT space, key, body FROM cells
            WHERE workflow = $1 AND (space, key) > ($2, $3) ORDER BY space, key LIMIT $4 + 0";
        let statement = Statement::new(SQL).text(workflow).text(after.0).text(after.1).number(page(limit));
        let select =
            Select::new(statement, |row| Ok(StateEntry { space: row.text()?, key: row.text()?, body: row.text()? }));
        self.fetch(&select).await
    }

    async fn events(&self, workflow: Id, from: u64, limit: u32) -> Result<Vec<Event>> {
        const SQL: &str = "SELECT seq, at, kind, body FROM events
            WHERE workflow = $1 AND seq >= $2 ORDER BY seq LIMIT $3 + 0";
        let statement = Statement::new(SQL).text(workflow).number(from.cast_signed()).number(page(limit));
        let select = Select::new(statement, |row| {
            Ok(Event { seq: row.number()?, at: row.time()?, kind: row.text()?, body: row.text()? })
        });
        self.fetch(&select).await
    }

    async fn inbox(&self, workflow: Id, limit: u32) -> Result<Vec<InboxMessage>> {
        self.fetch(&inbox(workflow, limit)).await
    }

    async fn outbox(&self, workflow: Id, limit: u32) -> Result<Vec<LeasedOutboxEntry>> {
        const SQL: &str = "SELECT workflow, id, kind, body, due, tries FROM outbox
            WHERE workflow = $1 ORDER BY id LIMIT $2 + 0";
        let statement = Statement::new(SQL).text(workflow).number(page(limit));
        self.fetch(&Select::new(statement, read_outbox_entry)).await
    }

    async fn document(&self, workflow: Id, key: &str) -> Result<Option<Vec<u8>>> {
        // One statement for all chunks, so that a document that is being replaced is never read in part.
        const SQL: &str = "SELECT d.size, d.hash, c.data FROM documents d
            JOIN chunks c ON c.workflow = d.workflow AND c.key = d.key
            WHERE d.workflow = $1 AND d.key = $2 ORDER BY c.chunk";
        let select = Select::new(Statement::new(SQL).text(workflow).text(key), |row| {
            Ok(Chunk { document_size: row.number()?, document_hash: row.id()?, data: row.bytes()? })
        });
        let chunks = self.fetch(&select).await?;
        if chunks.is_empty() { Ok(None) } else { decompress(workflow, chunks).await.map(Some) }
    }

    async fn prefetch(&self, workflow: Id, document: &str) -> Result<Prefetched> {
        // All parts have the columns of a task, and those of a chunk's data and of their kind.
        const SQL: &str = "
            SELECT 'chunk', c.chunk, d.hash, '', d.size, '', 0, 0, '', c.data FROM documents d
                JOIN chunks c ON c.workflow = d.workflow AND c.key = d.key WHERE d.workflow = $1 AND d.key = $2
            UNION ALL SELECT 'task', seq, id, task, route, status, created, updated, body, NULL
                FROM (SELECT * FROM tasks WHERE workflow = $1 ORDER BY seq LIMIT $3 + 0) t
            UNION ALL SELECT 'cell', 0, space, key, 0, '', 0, 0, body, NULL
                FROM (SELECT * FROM cells WHERE workflow = $1 ORDER BY space, key LIMIT $3 + 0) c";
        let statement = Statement::new(SQL).text(workflow).text(document).number(page(MAX_PAGE));
        let (mut chunks, mut tasks, mut cells) = (BTreeMap::new(), Vec::new(), Vec::new());
        for part in self.fetch(&Select::new(statement, read_part)).await? {
            match part {
                Part::Chunk(number, chunk) => drop(chunks.insert(number, chunk)),
                Part::Task(task) => tasks.push(task),
                Part::Cell(cell) => cells.push(cell),
            }
        }
        // A union has no order.
        tasks.sort_by_key(|task| task.seq);
        cells.sort_by(|one, other| (&one.space, &one.key).cmp(&(&other.space, &other.key)));
        let document =
            if chunks.is_empty() { None } else { Some(decompress(workflow, chunks.into_values().collect()).await?) };
        Ok(Prefetched { document, cells: Some(cells), tasks: Some(tasks) })
    }
}

/// Row of [`Reader::prefetch`].
enum Part {
    Chunk(u32, Chunk),
    Task(Task),
    Cell(StateEntry),
}

fn read_part(row: &mut Row<'_>) -> Result<Part, SqlError> {
    Ok(match row.text()?.as_str() {
        "chunk" => Part::Chunk(
            row.number()?,
            Chunk { document_hash: row.id()?, document_size: row.skip(1).number()?, data: row.skip(4).bytes()? },
        ),
        "task" => Part::Task(read_task(row)?),
        _ => Part::Cell(StateEntry { space: row.skip(1).text()?, key: row.text()?, body: row.skip(4).text()? }),
    })
}

fn read_task(row: &mut Row<'_>) -> Result<Task, SqlError> {
    Ok(Task {
        seq: row.number()?,
        id: row.id()?,
        task: row.text()?,
        route: row.number()?,
        status: row.text()?,
        created: row.time()?,
        updated: row.time()?,
        body: row.text()?,
    })
}

/// Clamps the length of a page to the limits.
pub fn page(limit: u32) -> i64 {
    i64::from(limit.clamp(1, MAX_PAGE))
}

fn after(number: Option<u32>) -> i64 {
    number.map_or(-1, i64::from)
}

pub fn read_head(row: &mut Row<'_>) -> Result<WorkflowRow, SqlError> {
    Ok(WorkflowRow {
        id: row.id()?,
        engine: row.text()?,
        execution: row.id()?,
        status: row.text()?,
        rev: row.number()?,
        events: row.number()?,
        created: row.time()?,
        updated: row.time()?,
        finished: row.optional_time()?,
        body: row.text()?,
    })
}

pub fn read_outbox_entry(row: &mut Row<'_>) -> Result<LeasedOutboxEntry, SqlError> {
    let workflow = row.id()?;
    let launch = OutboxEntry { id: row.id()?, kind: row.text()?, body: row.text()? };
    Ok(LeasedOutboxEntry { workflow, launch, committed: row.time()?, tries: row.number()? })
}

/// Selects messages that aren't applied yet, in the order of their arrival.
pub fn inbox(workflow: Id, limit: u32) -> Select<InboxMessage> {
    const SQL: &str = "SELECT seq, source, attempt, kind, at, body FROM inbox
        WHERE workflow = $1 AND used IS NULL ORDER BY seq LIMIT $2 + 0";
    Select::new(Statement::new(SQL).text(workflow).number(page(limit)), |row| {
        let seq = row.number()?;
        let message = Message {
            source: row.id()?,
            attempt: row.number()?,
            kind: row.text()?,
            at: row.time()?,
            body: row.text()?,
        };
        Ok(InboxMessage { seq, message })
    })
}

/// Selects a row if a workflow has messages that aren't applied yet, and isn't being deleted.
pub fn any_message_of(workflow: Id) -> Select<()> {
    const SQL: &str = "SELECT 1 FROM workflows w JOIN inbox i ON i.workflow = w.id
        WHERE w.id = $1 AND NOT w.doomed AND i.used IS NULL LIMIT 1";
    Select::any(Statement::new(SQL).text(workflow))
}

/// Like [`any_message_of`], for all workflows.
pub fn any_message() -> Select<()> {
    Select::any(Statement::new("SELECT 1 FROM inbox WHERE used IS NULL AND workflow > '' LIMIT 1"))
}
