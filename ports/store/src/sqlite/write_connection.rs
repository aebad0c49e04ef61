//! The only connection that writes to a database, for the store and for the workflow state.

use rusqlite::Connection;

use super::connect::{ConnectOptions, run};
use super::lock::DatabaseLock;

/// Connection that is opened when it is needed. All calls block.
#[derive(Debug)]
pub struct WriteConnection {
    options: ConnectOptions,
    /// Commits have to survive a power failure. Otherwise they survive only a crash of the process.
    is_durable: bool,
    /// The connection, and the statement that has set its way to sync.
    open: Option<(Connection, &'static str)>,
    /// Released after the connection is closed.
    _lock: DatabaseLock,
}

impl WriteConnection {
    pub const fn new(options: ConnectOptions, is_durable: bool, lock: DatabaseLock) -> Self {
        Self { options, is_durable, open: None, _lock: lock }
    }

    /// Runs `work` in a transaction, which is rolled back if it fails. If it `can_be_lost`, the commit doesn't wait until
    /// the log is on disk: a power failure undoes it, unless a later commit has waited.
    pub fn transact<T, E: From<rusqlite::Error>>(
        &mut self,
        can_be_lost: bool,
        work: impl FnOnce(&mut Connection) -> Result<T, E>,
    ) -> Result<T, E> {
        let connection = self.connect(can_be_lost)?;
        run(connection, "BEGIN IMMEDIATE")?;
        let done = work(connection).and_then(|done| Ok(run(connection, "COMMIT").map(|()| done)?));
        // After some errors, SQLite has rolled back by itself.
        if !connection.is_autocommit() && run(connection, "ROLLBACK").is_err() {
            self.disconnect();
        }
        done
    }

    /// Returns the connection between two transactions, if it is open.
    pub fn idle(&self) -> Option<&Connection> {
        self.open.as_ref().map(|(connection, _)| connection)
    }

    /// Moves the content of the log to the database as far as it can, so that the log's space can be reused on a full disk.
    pub fn reuse_log(&self) {
        if let Some(Err(error)) = self.idle().map(|connection| run(connection, "PRAGMA wal_checkpoint(PASSIVE)")) {
            tracing::debug!(%error, "the log's space can't be reused");
        }
    }

    /// Closes the connection after a failure that may have left it in an unknown state. The next call opens another.
    pub fn disconnect(&mut self) {
        self.open = None;
    }

    /// Empties the log, and releases the database.
    pub fn close(self) {
        if let Some(Err(error)) = self.idle().map(|connection| run(connection, "PRAGMA wal_checkpoint(TRUNCATE)")) {
            tracing::debug!(%error, "the write-ahead log remains until the next start");
        }
    }

    pub(super) fn connect(&mut self, can_be_lost: bool) -> rusqlite::Result<&mut Connection> {
        let wanted = match (self.is_durable, can_be_lost) {
            (false, _) => "PRAGMA synchronous = OFF",
            (true, true) => "PRAGMA synchronous = NORMAL",
            (true, false) => "PRAGMA synchronous = FULL",
        };
        let (connection, sync) = match &mut self.open {
            Some(open) => open,
            closed => closed.insert((self.options.connect()?, "")),
        };
        if *sync != wanted {
            // SQLite carries this out when it compiles the text, so a cached statement would have no effect.
            connection.execute_batch(wanted)?;
            *sync = wanted;
        }
        Ok(connection)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn open(folder: &tempfile::TempDir) -> WriteConnection {
        let path = folder.path().join("test.db");
        let lock = DatabaseLock::acquire(&path).await.unwrap();
        WriteConnection::new(ConnectOptions::writer(path, 64), true, lock)
    }

    fn number(connection: &mut WriteConnection, can_be_lost: bool, sql: &str) -> i64 {
        connection.transact(can_be_lost, |connection| connection.query_one(sql, [], |row| row.get(0))).unwrap()
    }

    #[tokio::test]
    async fn sync_is_switched_on_and_off_repeatedly() {
        let folder = tempfile::tempdir().unwrap();
        let mut connection = open(&folder).await;
        for (can_be_lost, level) in [(true, 1), (false, 2), (true, 1), (false, 2), (true, 1)] {
            assert_eq!(number(&mut connection, can_be_lost, "PRAGMA synchronous"), level);
        }
        connection.disconnect();
        assert_eq!(number(&mut connection, true, "PRAGMA synchronous"), 1);
    }

    #[tokio::test]
    async fn failed_work_is_rolled_back() {
        let folder = tempfile::tempdir().unwrap();
        let mut connection = open(&folder).await;
        connection.transact(false, |connection| connection.execute_batch("CREATE TABLE t (n UNIQUE)")).unwrap();
        let twice = "INSERT INTO t VALUES (1); INSERT INTO t VALUES (1)";
        connection.transact(false, |connection| connection.execute_batch(twice)).unwrap_err();
        assert_eq!(number(&mut connection, false, "SELECT count(*) FROM t"), 0);
    }
}
