//! Statements on a connection to SQLite. They block, so they run on the writer's thread or on a blocking one.

use std::future::ready;

use parking_lot::Mutex;
use rusqlite::{CachedStatement, Connection};

use crate::Stats;
use crate::sql::{Columns, Parameter, Select, Session, SqlError, Statement};

/// As a [`Session`], it has done its work before it returns a future.
pub(super) struct SqliteSession<'c> {
    /// Not a plain reference, because a session has to be `Send`.
    pub connection: &'c mut Connection,
    pub counters: &'c Mutex<Stats>,
}

impl Session for SqliteSession<'_> {
    fn execute(&mut self, statement: &Statement) -> impl Future<Output = Result<u64, SqlError>> + Send {
        let affected = prepare(self.connection, statement).and_then(|mut prepared| prepared.raw_execute());
        ready(affected.map(|affected| affected as u64).map_err(SqlError::from))
    }

    fn fetch<T: Send>(&mut self, select: &Select<T>) -> impl Future<Output = Result<Vec<T>, SqlError>> + Send {
        ready(fetch(self.connection, select, self.counters))
    }

    fn run(&mut self, sql: &str) -> impl Future<Output = Result<(), SqlError>> + Send {
        ready(self.connection.execute_batch(sql).map_err(SqlError::from))
    }
}

pub(super) fn fetch<T>(
    connection: &Connection,
    select: &Select<T>,
    counters: &Mutex<Stats>,
) -> Result<Vec<T>, SqlError> {
    let mut prepared = prepare(connection, &select.statement)?;
    prepared.raw_query().and_then(|row| select.read(Columns::Sqlite(row), counters)).collect()
}

fn prepare<'c>(connection: &'c Connection, statement: &Statement) -> rusqlite::Result<CachedStatement<'c>> {
    let mut prepared = connection.prepare_cached(statement.sql.sqlite)?;
    // For SQLite, `$2` is a name. It numbers the parameters in the order in which they first appear.
    for place in 1..=prepared.parameter_count() {
        let name = prepared.parameter_name(place).unwrap_or_default();
        let number = name.strip_prefix('$').and_then(|number| number.parse::<usize>().ok());
        match number.and_then(|number| statement.parameters.get(number.checked_sub(1)?)) {
            Some(Parameter::Number(number)) => prepared.raw_bind_parameter(place, number)?,
            Some(Parameter::Text(text)) => prepared.raw_bind_parameter(place, text)?,
            None => return Err(rusqlite::Error::InvalidParameterName(name.to_owned())),
        }
    }
    Ok(prepared)
}
