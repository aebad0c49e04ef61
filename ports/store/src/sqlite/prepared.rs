//! Batches whose writes know their tables, and how they are run.

use std::sync::Arc;

use model::{Key, Keys};
use rusqlite::types::{ToSqlOutput, ValueRef};
use rusqlite::{Connection, params_from_iter};

use super::connect::run;
use super::error::is_duplicate;
use super::fences::Fences;
use super::table::{Table, Tables};
use super::{clamp, row_id, select};
use crate::batch::{Batch, Fence, Write, WriteOutcome};
use crate::error::{Result, StoreError};
use crate::query::{Condition, Query};

/// Results of a request's writes, or the reason why none of them took effect.
pub(super) type Outcome = Result<Vec<WriteOutcome>>;

#[derive(Debug)]
pub(super) struct PreparedWrite {
    pub(super) table: Arc<Table>,
    /// Its lists are JSON texts, as in their columns.
    pub(super) write: Write,
}

#[derive(Debug)]
pub(super) struct PreparedBatch {
    pub(super) writes: Vec<PreparedWrite>,
    fence: Option<Fence>,
    pub(super) can_be_lost: bool,
    pub(super) is_read_often: bool,
}

impl PreparedBatch {
    pub(super) fn new(batch: Batch, tables: &Tables) -> Result<Self> {
        let writes = batch.writes.into_iter().map(|write| PreparedWrite::new(write, tables)).collect::<Result<_>>()?;
        Ok(Self { writes, fence: batch.fence, can_be_lost: batch.can_be_lost, is_read_often: batch.is_read_often })
    }

    /// Runs the batch in the open transaction, in which a rejected one changes no document. After an error, the
    /// transaction has to be rolled back.
    pub(super) fn run(&self, connection: &Connection, fences: &mut Fences) -> Result<Outcome> {
        if let Some(stale) = self.fence.as_ref().and_then(|fence| fences.rejection(fence)) {
            return Ok(Err(stale));
        }
        // Outside of the savepoint, because the tables remember that they have stored this.
        self.writes.iter().try_for_each(|write| write.note_lacking(connection))?;
        // A single write is atomic by itself.
        let has_savepoint = self.writes.len() > 1;
        if has_savepoint {
            run(connection, "SAVEPOINT batch")?;
        }
        let outcome = self.run_until_rejected(connection)?;
        if has_savepoint {
            if outcome.is_err() {
                run(connection, "ROLLBACK TO batch")?;
            }
            run(connection, "RELEASE batch")?;
        }
        if let (Some(fence), Ok(_)) = (&self.fence, &outcome) {
            fences.raise(connection, fence)?;
        }
        Ok(outcome)
    }

    fn run_until_rejected(&self, connection: &Connection) -> Result<Outcome> {
        let mut outcomes = Vec::with_capacity(self.writes.len());
        for write in &self.writes {
            let outcome = match write.execute(connection) {
                Ok(changed) => write.outcome(changed),
                Err(error) if is_duplicate(&error) => Err(write.duplicate(connection)?),
                Err(error) => return Err(error.into()),
            };
            match outcome {
                Ok(outcome) => outcomes.push(outcome),
                Err(rejection) => return Ok(Err(rejection)),
            }
        }
        Ok(Ok(outcomes))
    }
}

impl PreparedWrite {
    fn new(mut write: Write, tables: &Tables) -> Result<Self> {
        if let Write::Insert { keys, .. } | Write::Update { keys, .. } = &mut write {
            for (_, key) in keys {
                if let Key::List(items) = key {
                    *key = Key::Text(serde_json::Value::from(std::mem::take(items)).to_string());
                }
            }
        }
        Ok(Self { table: Arc::clone(tables.get(write.collection())?), write })
    }

    /// Runs the write's statement, and returns the number of documents that it changed.
    fn execute(&self, connection: &Connection) -> rusqlite::Result<usize> {
        let (table, id) = (&*self.table, self.write.id());
        let id = ValueRef::Blob(id.as_bytes());
        let revision = |rev: &u64| ValueRef::Integer(clamp(*rev));
        let mut values = Vec::with_capacity(table.collection.fields.len() + 3);
        let mut changed_lists = Vec::new();
        let update;
        let sql = match &self.write {
            Write::Insert { body, keys, or_ignore, .. } => {
                values.push(id);
                values.extend(table.collection.fields.iter().map(|(field, _)| value_of(keys, field)));
                values.push(body.as_str().into());
                changed_lists.extend(table.lists.iter().filter(|list| key_of(keys, list.field).is_some()));
                if *or_ignore { &table.insert_or_ignore } else { &table.insert }
            }
            Write::Update { rev, body, keys, .. } => {
                let mut select = connection.prepare_cached(&table.select_changing)?;
                let mut rows = select.query([id, revision(rev)].map(ToSqlOutput::Borrowed))?;
                let Some(stored) = rows.next()? else { return Ok(0) };
                let mut changed = Vec::new();
                for (column, field) in (1..).zip(&table.changing) {
                    let value = value_of(keys, field);
                    if stored.get_ref::<usize>(column)? != value {
                        changed.push(*field);
                        values.push(value);
                    }
                }
                values.extend([body.as_str().into(), ValueRef::Integer(stored.get(0)?)]);
                for list in table.lists.iter().filter(|list| changed.contains(&list.field)) {
                    list.remove(connection, id, revision(rev))?;
                    changed_lists.push(list);
                }
                update = table.update(&changed);
                &update
            }
            Write::Delete { rev, .. } => {
                values.push(id);
                values.extend(rev.as_ref().map(revision));
                for list in &table.lists {
                    list.remove(connection, id, rev.as_ref().map_or(ValueRef::Null, revision))?;
                }
                if rev.is_some() { &table.delete_at } else { &table.delete }
            }
        };
        let values = params_from_iter(values.into_iter().map(ToSqlOutput::Borrowed));
        let changed = connection.prepare_cached(sql)?.execute(values);
        // After a rejected update, this restores the former items.
        if changed.as_ref().err().is_none_or(is_duplicate) {
            changed_lists.into_iter().try_for_each(|list| list.add(connection, id))?;
        }
        changed
    }

    /// Returns the result of the statement, given the number of documents that it changed.
    fn outcome(&self, changed: usize) -> Result<WriteOutcome> {
        match &self.write {
            // The document has another revision, or doesn't exist.
            Write::Update { rev, .. } | Write::Delete { rev: Some(rev), .. } if changed == 0 => {
                Err(StoreError::Stale { collection: self.table.collection.name, id: self.write.id(), expected: *rev })
            }
            Write::Insert { .. } if changed == 0 => Ok(WriteOutcome::AlreadyExists),
            Write::Insert { .. } => Ok(WriteOutcome::Inserted),
            Write::Update { rev, .. } => Ok(WriteOutcome::Updated { rev: rev + 1 }),
            Write::Delete { .. } if changed == 0 => Ok(WriteOutcome::NotFound),
            Write::Delete { .. } => Ok(WriteOutcome::Deleted),
        }
    }

    /// Records that documents may lack leading fields, in the same transaction and before the document becomes visible.
    fn note_lacking(&self, connection: &Connection) -> Result<()> {
        let (Write::Insert { keys, .. } | Write::Update { keys, .. }) = &self.write else { return Ok(()) };
        for field in self.table.newly_lacking(keys) {
            let note = "INSERT OR IGNORE INTO squall_lacking (collection, field) VALUES (?, ?)";
            connection.execute(note, (self.table.collection.name, field))?;
            self.table.record_lacking(field);
        }
        Ok(())
    }

    /// Returns the error for a write whose id or unique key another document has, and finds that document.
    fn duplicate(&self, connection: &Connection) -> Result<StoreError> {
        let collection = self.table.collection;
        let mut candidates = Vec::new();
        if let Write::Insert { id, or_ignore: false, .. } = &self.write {
            candidates.push(("id".to_owned(), vec![Condition::IdIn(vec![*id])]));
        }
        if let Write::Insert { keys, .. } | Write::Update { keys, .. } = &self.write {
            for index in collection.indexes.iter().filter(|index| index.unique) {
                let cond = |field: &&'static str| Some(Condition::Eq(field, key_of(keys, field)?.clone()));
                let conds = index.fields.iter().map(cond).collect::<Option<Vec<_>>>();
                candidates.extend(conds.map(|conds| (index.fields.join(","), conds)));
            }
        }
        for (fields, conds) in candidates {
            let query = Query { conds, ..Query::default() };
            let found = select::ordered("SELECT id", &self.table, &query).fetch(connection, row_id)?;
            let existing = found.first().copied();
            // The document itself may have the unique key.
            if existing.is_some_and(|existing| fields == "id" || existing != self.write.id()) {
                return Ok(StoreError::Duplicate { collection: collection.name, fields, existing });
            }
        }
        Ok(StoreError::Duplicate { collection: collection.name, fields: "a unique key".to_owned(), existing: None })
    }
}

fn key_of<'k>(keys: &'k Keys, field: &str) -> Option<&'k Key> {
    keys.iter().find(|(name, _)| *name == field).map(|(_, key)| key)
}

fn value_of<'k>(keys: &'k Keys, field: &str) -> ValueRef<'k> {
    match key_of(keys, field) {
        Some(Key::Text(text)) => text.as_str().into(),
        Some(Key::Int(number)) => ValueRef::Integer(*number),
        Some(Key::List(_)) | None => ValueRef::Null,
    }
}
