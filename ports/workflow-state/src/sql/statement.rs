//! Statements with their parameters.

use parking_lot::Mutex;
use serde::Serialize;

use super::error::SqlError;
use super::row::{Columns, Row};
use crate::Stats;

/// Text of a statement for each database. Parameters are `$1`, `$2` and so on.
#[derive(Debug, Clone, Copy)]
pub struct Sql {
    pub postgres: &'static str,
    pub sqlite: &'static str,
}

impl From<&'static str> for Sql {
    fn from(text: &'static str) -> Self {
        Self { postgres: text, sqlite: text }
    }
}

#[derive(Debug, Clone)]
pub struct Statement {
    pub sql: Sql,
    pub parameters: Vec<Parameter>,
}

#[derive(Debug, Clone)]
pub enum Parameter {
    Number(Option<i64>),
    Text(String),
}

impl Statement {
    pub fn new(sql: impl Into<Sql>) -> Self {
        Self { sql: sql.into(), parameters: Vec::new() }
    }

    pub fn number(self, number: impl Into<Option<i64>>) -> Self {
        self.with(Parameter::Number(number.into()))
    }

    pub fn text(self, text: impl ToString) -> Self {
        self.with(Parameter::Text(text.to_string()))
    }

    /// Adds a set of rows, which are tuples of numbers and texts, as JSON.
    #[expect(clippy::expect_used, reason = "numbers and texts always have a JSON form")]
    pub fn rows(self, rows: &[impl Serialize]) -> Self {
        self.with(Parameter::Text(serde_json::to_string(rows).expect("a list of rows")))
    }

    /// Returns the size of the texts among the parameters.
    pub fn bytes(&self) -> usize {
        self.parameters.iter().map(|parameter| if let Parameter::Text(text) = parameter { text.len() } else { 0 }).sum()
    }

    fn with(mut self, parameter: Parameter) -> Self {
        self.parameters.push(parameter);
        self
    }
}

/// Statement that returns rows, and the function that reads them.
#[derive(Debug)]
pub struct Select<T> {
    pub statement: Statement,
    read: fn(&mut Row<'_>) -> Result<T, SqlError>,
}

impl<T> Select<T> {
    pub const fn new(statement: Statement, read: fn(&mut Row<'_>) -> Result<T, SqlError>) -> Self {
        Self { statement, read }
    }

    /// Reads one of the rows, and counts it.
    pub fn read(&self, columns: Columns<'_>, counters: &Mutex<Stats>) -> Result<T, SqlError> {
        let mut row = Row::new(columns);
        let read = (self.read)(&mut row)?;
        let mut stats = counters.lock();
        stats.rows_read += 1;
        stats.bytes_read += row.size as u64;
        Ok(read)
    }
}

// Not derived, because `T` needn't be `Clone`.
impl<T> Clone for Select<T> {
    fn clone(&self) -> Self {
        Self::new(self.statement.clone(), self.read)
    }
}

impl Select<()> {
    /// Creates a statement whose rows are only counted.
    pub const fn any(statement: Statement) -> Self {
        Self::new(statement, |_| Ok(()))
    }
}
