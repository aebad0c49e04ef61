//! Check of the server at startup, and creation and migration of the tables, by one node at a time.

use sqlx::postgres::{PgConnection, PgRow};
use sqlx::{Connection as _, Row as _};

use super::hosts::Hosts;
use super::session::PostgresSession;
use crate::sql::{self, Select, Session as _, SqlError, Statement};
use crate::{OpenError, StateError};

/// Migrations in order. Number *n*, counted from 1, produces format *n*.
const MIGRATIONS: &[&str] = &[include_str!("migrations/0001.sql")];

/// Format that this version writes.
pub const FORMAT: i64 = MIGRATIONS.len() as i64;

pub(super) async fn create_if_missing(session: &mut PostgresSession, schema: &str) -> Result<(), SqlError> {
    let missing = Select::any(Statement::new("SELECT 1 WHERE to_regclass('workflow_format') IS NULL"));
    if session.fetch(&missing).await?.is_empty() {
        return Ok(());
    }
    tracing::warn!(schema, "the workflow database is empty; creating its tables");
    let created = migrate(session, schema).await;
    created.map_err(|error| StateError::Unavailable(format!("can't create its tables: {error}")).into())
}

/// After an error, the caller must close the connection, which rolls the transaction back.
pub(super) async fn migrate(session: &mut PostgresSession, schema: &str) -> Result<(), OpenError> {
    let with_schema = |sql: &'static str| Select::any(Statement::new(sql).text(schema));
    // Other nodes wait for the lock, at most for the statement timeout.
    session.run("BEGIN; SET LOCAL lock_timeout = 0").await?;
    let lock = with_schema("SELECT pg_advisory_xact_lock(hashtextextended('squall workflow ' || $1, 0))");
    session.fetch(&lock).await?;
    // `CREATE SCHEMA IF NOT EXISTS` needs the right to create schemas even if the schema exists.
    let existing = with_schema("SELECT 1 FROM pg_namespace WHERE nspname = $1");
    if session.fetch(&existing).await?.is_empty() {
        session.run(&format!("CREATE SCHEMA \"{schema}\"")).await?;
    }
    // Without it, the tables would go to another schema.
    let in_schema = with_schema("SELECT 1 WHERE current_schema()::text = $1");
    if session.fetch(&in_schema).await?.is_empty() {
        return Err(OpenError::Server(NO_SESSIONS.to_owned()));
    }
    let formats = "CREATE TABLE IF NOT EXISTS workflow_format
        (only_row boolean PRIMARY KEY CHECK (only_row), format bigint NOT NULL)";
    session.run(formats).await?;
    sql::migrate(session, MIGRATIONS).await?;
    Ok(session.run("COMMIT").await?)
}

/// Oldest version with all functions that the statements use: PostgreSQL 11.
const MIN_VERSION: i32 = 110_000;
/// Error behind a pooler that gives each transaction any of its connections. Locks and notifications need one that stays.
pub(super) const NO_SESSIONS: &str = "a connection pooler shares PostgreSQL's sessions between connections: set \
                                      `pool_mode = session` in PgBouncer, or connect to the server itself";

/// Checks the server's version, and that each connection has a session of its own.
pub(super) async fn check_server(hosts: &Hosts) -> Result<(), OpenError> {
    let failed = |error| OpenError::from(SqlError::of_postgres(error));
    let ((_, mut first), (_, mut second)) = (hosts.connect().await?, hosts.connect().await?);
    let (one, other) = (describe(&mut first).await.map_err(failed)?, describe(&mut second).await.map_err(failed)?);
    for connection in [first, second] {
        // They aren't needed anymore.
        let _ = connection.close().await;
    }
    let (version, name): (i32, String) =
        (one.try_get("version").map_err(failed)?, one.try_get("name").map_err(failed)?);
    if version < MIN_VERSION {
        return Err(OpenError::Server(format!("PostgreSQL {name} is too old, 11 or later is required")));
    }
    let session = |row: &PgRow| row.try_get::<i32, _>("session").map_err(failed);
    if session(&one)? == session(&other)? {
        return Err(OpenError::Server(NO_SESSIONS.to_owned()));
    }
    Ok(())
}

/// Returns the server's version and the session's number, without a prepared statement, which a pooler may lose.
async fn describe(connection: &mut PgConnection) -> Result<PgRow, sqlx::Error> {
    const SQL: &str = "SELECT pg_backend_pid() AS session, current_setting('server_version_num')::int AS version,
        current_setting('server_version') AS name";
    sqlx::raw_sql(SQL).fetch_one(connection).await
}
