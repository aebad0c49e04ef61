//! Which failures a commit survives.

use sqlx::{Connection as _, Row as _};
use tokio::time::timeout;

use super::PostgresOptions;
use super::hosts::Hosts;
use crate::sql::SqlError;
use crate::{OpenError, StateError};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Durability {
    /// `fsync` is off, so a power failure loses commits.
    Unsynced,
    /// No standby is connected, or named in the URL.
    SingleServer,
    /// Commits don't wait for a standby, so a failover loses the latest.
    Asynchronous,
    /// Commits wait for a standby, and none is connected.
    Blocked,
    Synchronous,
}

impl Durability {
    /// Asks the primary. Changes nothing, and needs no privileges.
    pub async fn of(options: &PostgresOptions) -> Result<Self, OpenError> {
        let hosts = Hosts::new(options.connect_options()?);
        let late = |_| StateError::Unavailable(format!("PostgreSQL: no answer within {:?}", options.timeout));
        Ok(timeout(options.timeout, Self::ask(&hosts)).await.map_err(late)??)
    }

    async fn ask(hosts: &Hosts) -> Result<Self, SqlError> {
        // Each session sets `synchronous_commit` itself.
        const SQL: &str = "SELECT current_setting('fsync')::bool, current_setting('synchronous_standby_names') <> '',
            EXISTS (SELECT FROM pg_stat_replication)";
        let (_, mut connection) = hosts.connect().await?;
        let row = sqlx::raw_sql(SQL).fetch_one(&mut connection).await.map_err(SqlError::of_postgres)?;
        connection.close().await.map_err(SqlError::of_postgres)?;
        let flag = |column: usize| row.try_get::<bool, _>(column).map_err(SqlError::of_postgres);
        let (syncs, waits, has_standby) = (flag(0)?, flag(1)?, flag(2)?);
        Ok(match (waits, has_standby) {
            _ if !syncs => Self::Unsynced,
            (true, true) => Self::Synchronous,
            (true, false) => Self::Blocked,
            (false, false) if hosts.all.len() == 1 => Self::SingleServer,
            (false, _) => Self::Asynchronous,
        })
    }
}
