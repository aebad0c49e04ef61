//! Returns disk space to the file system after large deletions, for the store and for the workflow state.
//!
//! Free pages are reused for later writes, which is enough for a history of constant length. After a large deletion,
//! however, the file would keep its size. The writer then moves pages from the end of the file to free ones, a few at a
//! time and while no request waits.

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

/// Decides when to release space; owned by the writer.
#[derive(Debug, Default)]
pub struct Vacuum {
    /// Rows were deleted since it was last known that few pages are free.
    may_be_free: bool,
    /// Pages have moved. The files shrink once the log is copied.
    has_moved: bool,
}

impl Vacuum {
    pub const fn record_deletion(&mut self) {
        self.may_be_free = true;
    }

    /// Releases space until that is done or `next_request` has one, which is returned. Called between two transactions.
    pub fn run_while_idle<T>(
        &mut self,
        connection: &Connection,
        checkpoints: &mut Checkpoints,
        next_request: impl Fn() -> Option<T>,
    ) -> Option<T> {
        while self.may_be_free {
            self.may_be_free = self.step(connection, checkpoints).unwrap_or_else(|error| {
                tracing::debug!(%error, "can't reclaim free space in the database yet");
                false
            });
            if let Some(request) = next_request() {
                return Some(request);
            }
        }
        None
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
                checkpoints.wait_for_checkpoint();
                empty_log(connection)?;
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
fn empty_log(connection: &Connection) -> rusqlite::Result<()> {
    connection.busy_timeout(BUSY_TIMEOUT / 50)?;
    let emptied = run(connection, "PRAGMA wal_checkpoint(TRUNCATE)");
    connection.busy_timeout(BUSY_TIMEOUT).and(emptied)
}
