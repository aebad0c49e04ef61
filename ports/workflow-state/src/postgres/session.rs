//! Connections to PostgreSQL.

use std::sync::Arc;

use parking_lot::Mutex;
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::Query;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection, Postgres};

use super::warnings;
use crate::Stats;
use crate::sql::{Columns, Parameter, Select, Session, SqlError, Statement};

#[derive(Debug)]
pub(super) struct PostgresSession {
    /// Position of the server in the URL.
    pub host: usize,
    pub connection: PgConnection,
    pub counters: Arc<Mutex<Stats>>,
}

impl PostgresSession {
    /// Runs a query with parameters that only PostgreSQL has, and returns its first row.
    pub async fn first_row(&mut self, query: Query<'_, Postgres, PgArguments>) -> Result<Option<PgRow>, SqlError> {
        self.counters.lock().calls += 1;
        // All rows, because a statement outside of a transaction is committed only after the last one.
        Ok(warnings::deny(query.fetch_all(&mut self.connection)).await?.into_iter().next())
    }

    pub async fn close(self) {
        if let Err(error) = self.connection.close().await {
            tracing::debug!(%error, "closing a connection of the workflow state");
        }
    }
}

impl Session for PostgresSession {
    async fn execute(&mut self, statement: &Statement) -> Result<u64, SqlError> {
        self.counters.lock().calls += 1;
        Ok(warnings::deny(query(statement).execute(&mut self.connection)).await?.rows_affected())
    }

    async fn fetch<T: Send>(&mut self, select: &Select<T>) -> Result<Vec<T>, SqlError> {
        self.counters.lock().calls += 1;
        let rows = warnings::deny(query(&select.statement).fetch_all(&mut self.connection)).await?;
        rows.iter().map(|row| select.read(Columns::Postgres(row), &self.counters)).collect()
    }

    async fn run(&mut self, sql: &str) -> Result<(), SqlError> {
        self.counters.lock().calls += 1;
        warnings::deny(sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut self.connection)).await.map(drop)
    }
}

fn query(statement: &Statement) -> Query<'_, Postgres, PgArguments> {
    statement.parameters.iter().fold(sqlx::query(statement.sql.postgres), |query, parameter| match parameter {
        Parameter::Number(number) => query.bind(number),
        Parameter::Text(text) => query.bind(text),
    })
}
