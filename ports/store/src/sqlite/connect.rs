//! Connections to an SQLite file, for the store and for the workflow state.

use std::path::PathBuf;
use std::time::Duration;

use rusqlite::{Connection, OpenFlags};

pub(super) const BUSY_TIMEOUT: Duration = Duration::from_secs(5);
const CACHED_STATEMENTS: usize = 128;
/// Size to which the log is truncated when it restarts.
const MAX_RESTARTED_WAL_BYTES: u64 = 64 << 20;

/// How to open connections. All calls on them block.
#[derive(Debug, Clone)]
pub struct ConnectOptions {
    path: PathBuf,
    flags: OpenFlags,
    /// Statements that set up a new connection, in order.
    setup: Vec<String>,
}

impl ConnectOptions {
    pub fn reader(path: impl Into<PathBuf>, cache_kib: u32) -> Self {
        let setup = format!(
            "PRAGMA temp_store = MEMORY; PRAGMA mmap_size = 0; PRAGMA cache_size = -{cache_kib}; PRAGMA foreign_keys = OFF"
        );
        Self { path: path.into(), flags: OpenFlags::SQLITE_OPEN_READ_ONLY, setup: vec![setup] }
    }

    /// Returns the options for a writing connection, which creates the file.
    pub fn writer(path: impl Into<PathBuf>, cache_kib: u32) -> Self {
        let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE;
        Self { flags, ..Self::reader(path, cache_kib) }
            .and_then("PRAGMA journal_mode = WAL")
            .and_then(format!("PRAGMA journal_size_limit = {MAX_RESTARTED_WAL_BYTES}"))
    }

    /// Adds a statement to the end of the setup.
    pub fn and_then(mut self, sql: impl Into<String>) -> Self {
        self.setup.push(sql.into());
        self
    }

    /// Creates the database if it is missing. Only then can it be configured to [release space](super::Vacuum) later. For an
    /// existing one this would cause a useless write, which fails on a full disk.
    pub fn create(mut self) -> rusqlite::Result<()> {
        if std::fs::metadata(&self.path).map_or(true, |file| file.len() == 0) {
            self.setup.insert(0, "PRAGMA auto_vacuum = INCREMENTAL".to_owned());
            self.connect()?;
        }
        Ok(())
    }

    /// Returns the number of bytes that are free on the database's disk; `None` if the file system doesn't tell.
    pub(super) fn free_bytes(&self) -> Option<u64> {
        let disk = rustix::fs::statvfs(&self.path).ok().filter(|disk| disk.f_blocks > 0)?;
        Some(disk.f_bavail.saturating_mul(disk.f_frsize))
    }

    pub(super) fn connect(&self) -> rusqlite::Result<Connection> {
        let connection = Connection::open_with_flags(&self.path, self.flags | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
        connection.busy_timeout(BUSY_TIMEOUT)?;
        connection.set_prepared_statement_cache_capacity(CACHED_STATEMENTS);
        self.setup.iter().try_for_each(|sql| connection.execute_batch(sql))?;
        Ok(connection)
    }
}

/// Runs a statement without parameters to its end, and caches its prepared form.
pub(super) fn run(connection: &Connection, sql: &'static str) -> rusqlite::Result<()> {
    let mut statement = connection.prepare_cached(sql)?;
    let mut rows = statement.raw_query();
    while rows.next()?.is_some() {}
    Ok(())
}
