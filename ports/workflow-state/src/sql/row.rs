//! Rows of either database.

use std::fmt::Display;

use model::{Id, Timestamp};
use rusqlite::types::FromSql;
use sqlx::postgres::PgRow;
use sqlx::{Decode, Postgres, Row as _, Type};

use super::error::SqlError;
use crate::StateError;

type Result<T> = std::result::Result<T, SqlError>;

/// Row whose columns are read from left to right.
pub struct Row<'r> {
    columns: Columns<'r>,
    next: usize,
    /// Size of the texts and bytes that were read.
    pub(super) size: usize,
}

impl<'r> Row<'r> {
    pub(super) const fn new(columns: Columns<'r>) -> Self {
        Self { columns, next: 0, size: 0 }
    }

    fn take<T>(&mut self) -> Result<T>
    where
        T: for<'d> Decode<'d, Postgres> + Type<Postgres> + FromSql,
    {
        self.next += 1;
        match self.columns {
            Columns::Postgres(row) => row.try_get(self.next - 1).map_err(SqlError::of_postgres),
            Columns::Sqlite(row) => Ok(row.get(self.next - 1)?),
        }
    }

    pub const fn skip(&mut self, columns: usize) -> &mut Self {
        self.next += columns;
        self
    }

    pub fn text(&mut self) -> Result<String> {
        let text: String = self.take()?;
        self.size += text.len();
        Ok(text)
    }

    pub fn bytes(&mut self) -> Result<Vec<u8>> {
        let bytes: Vec<u8> = self.take()?;
        self.size += bytes.len();
        Ok(bytes)
    }

    pub fn id(&mut self) -> Result<Id> {
        self.text()?.parse().map_err(unreadable)
    }

    pub fn number<N: TryFrom<i64>>(&mut self) -> Result<N> {
        let number = self.take::<Option<i64>>()?.unwrap_or_default();
        N::try_from(number).map_err(|_| unreadable(format!("{number} is out of range")))
    }

    pub fn time(&mut self) -> Result<Timestamp> {
        self.number().map(Timestamp::from_micros)
    }

    pub fn optional_time(&mut self) -> Result<Option<Timestamp>> {
        Ok(self.take::<Option<i64>>()?.map(Timestamp::from_micros))
    }
}

fn unreadable(reason: impl Display) -> SqlError {
    StateError::Unavailable(format!("a stored value can't be read: {reason}")).into()
}

pub enum Columns<'r> {
    Postgres(&'r PgRow),
    Sqlite(&'r rusqlite::Row<'r>),
}
