//! Returns disk space to the file system after large deletions, for the store and for the workflow state.
//!
//! Free pages are reused for later writes, which is enough for a history of constant length. After a large deletion,
//! however, the file would keep its size. The writer then moves pages from the end of the file to free ones, a few at a
//! time and while no request waits.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use rusqlite::Connection;

use super::checkpoint::Checkpoints;
use super::connect::{BUSY_TIMEOUT, run};

/// Free space in the file that is kept for later writes, unless the disk is short of space.
const KEPT_BYTES: u64 = 16 << 20;
/// It is also kept unless more than one byte in this many is free.
const KEPT_DIVISOR: u64 = 4;
/// Nothing is kept on a disk with less free space than this.
const LOW_DISK_BYTES: u64 = 2 << 30;
/// Moves pages for some milliseconds.
const STEP: &str = "PRAGMA incremental_vacuum(256)";
/// Number of bytes that a step writes to the log.
const STEP_BYTES: usize = 256 * 4_096;
/// A file that an earlier release created may be unable to move pages. It is rewritten in memory, if its data is this small.
const MAX_REWRITTEN_BYTES: u64 = 128 << 20;
/// The pause after a failure. Moving pages needs space, which the other database may be about to release.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// Decides when to release space; owned by the writer.
#[derive(Debug, Default)]
pub struct Vacuum {
    /// Set after a deletion, until no more space is left to release.
    may_be_free: bool,
    /// Pages have moved. The files shrink once the log is copied.
    has_moved: bool,
    /// Set after a failure.
    retries_at: Option<Instant>,
}

impl Vacuum {
    pub const fn record_deletion(&mut self) {
        self.may_be_free = true;
    }

    /// Releases space until none is left or a request arrives. Returns that request. Called between two transactions.
    /// After a failure, it waits for the next attempt only if `can_wait` is set. Otherwise, a later call makes that
    /// attempt.
    pub fn run_while_idle<T>(
        &mut self,
        connection: &Connection,
        checkpoints: &mut Checkpoints,
        requests: &Receiver<T>,
        can_wait: bool,
    ) -> Option<T> {
        while self.may_be_free {
            let pause = self.retries_at.and_then(|at| at.checked_duration_since(Instant::now()));
            match pause {
                Some(_) if !can_wait => return None,
                Some(_) => {}
                None => self.attempt(connection, checkpoints),
            }
            match requests.recv_timeout(pause.unwrap_or_default()) {
                Ok(request) => return Some(request),
                Err(RecvTimeoutError::Disconnected) if self.retries_at.is_some() => return None,
                Err(_) => {}
            }
        }
        None
    }

    fn attempt(&mut self, connection: &Connection, checkpoints: &mut Checkpoints) {
        // The log may be what has filled the disk.
        let prepared = self.retries_at.take().map_or(Ok(()), |_| empty_log(connection, checkpoints));
        match prepared.and_then(|()| self.step(connection, checkpoints)) {
            Ok(has_more) => self.may_be_free = has_more,
            Err(error) => {
                tracing::debug!(%error, "can't reclaim free space in the database yet");
                self.retries_at = Some(Instant::now() + RETRY_PAUSE);
            }
        }
    }

    /// Returns `true` if there may be more to do.
    fn step(&mut self, connection: &Connection, checkpoints: &mut Checkpoints) -> rusqlite::Result<bool> {
        let sql = "SELECT auto_vacuum != 0, freelist_count * page_size, page_count * page_size
            FROM pragma_auto_vacuum, pragma_freelist_count, pragma_page_count, pragma_page_size";
        let (can_move, free, all) =
            connection.prepare_cached(sql)?.query_one([], |row| <(bool, i64, i64)>::try_from(row))?;
        let (free, used) = (free.unsigned_abs(), all.abs_diff(free));
        let disk = || checkpoints.free_bytes().unwrap_or(u64::MAX);
        let is_much = free > KEPT_BYTES.max((free + used) / KEPT_DIVISOR);
        let is_due = free > STEP_BYTES as u64 && (is_much || self.has_moved || disk() < LOW_DISK_BYTES);
        if is_due && can_move {
            run(connection, STEP)?;
        } else if is_due && used <= MAX_REWRITTEN_BYTES && disk() / 2 > used {
            connection.execute_batch("PRAGMA auto_vacuum = INCREMENTAL; VACUUM")?;
        } else {
            if std::mem::take(&mut self.has_moved) {
                empty_log(connection, checkpoints)?;
            }
            return Ok(false);
        }
        self.has_moved = true;
        checkpoints.record_write(0, STEP_BYTES);
        checkpoints.checkpoint_if_due(connection);
        Ok(true)
    }
}

/// Copies and truncates the log, unless a long reader such as a backup needs it.
fn empty_log(connection: &Connection, checkpoints: &mut Checkpoints) -> rusqlite::Result<()> {
    checkpoints.wait_for_checkpoint();
    connection.busy_timeout(BUSY_TIMEOUT / 50)?;
    let emptied = run(connection, "PRAGMA wal_checkpoint(TRUNCATE)");
    connection.busy_timeout(BUSY_TIMEOUT).and(emptied)
}

#[cfg(test)]
mod tests {
    use super::super::ConnectOptions;
    use super::*;

    #[test]
    fn space_is_released_after_a_failure_without_another_request() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("test.db");
        let connection = Connection::open(&path).unwrap();
        let setup = "PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL; PRAGMA busy_timeout = 0;
            CREATE TABLE blobs AS SELECT zeroblob(20 << 20); DELETE FROM blobs; PRAGMA wal_checkpoint(TRUNCATE)";
        connection.execute_batch(setup).unwrap();
        let other = Connection::open(&path).unwrap();
        other.execute_batch("BEGIN IMMEDIATE").unwrap();
        let mut checkpoints = Checkpoints::new(ConnectOptions::writer(&path, 1_024));
        let (_sender, requests) = std::sync::mpsc::channel::<()>();
        let mut vacuum = Vacuum::default();
        vacuum.record_deletion();
        vacuum.run_while_idle(&connection, &mut checkpoints, &requests, false);
        assert!(path.metadata().unwrap().len() > 20 << 20);
        drop(other);
        vacuum.run_while_idle(&connection, &mut checkpoints, &requests, true);
        assert!(path.metadata().unwrap().len() < 2 << 20);
    }
}
