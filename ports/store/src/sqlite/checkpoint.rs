//! Copies the write-ahead log into the database file while the writer continues.
//!
//! SQLite's automatic checkpoint would run in a commit and delay it while pages are copied and synced. Here another
//! connection copies them while the writer continues. The log can only restart once all of it was copied, and a busy
//! writer keeps adding to it. So rounds are repeated until little is left, which the writer then copies itself between
//! two transactions.
//!
//! Copying needs space. A log that has filled the disk can't be copied, although most of its pages are outdated, so it is
//! kept short where little space is left.

use std::thread::JoinHandle;

use rusqlite::Connection;

use super::connect::{ConnectOptions, run};

/// Size of the log at which a checkpoint starts, in bytes.
const CHECKPOINT_THRESHOLD_BYTES: u64 = 24 << 20;
/// Maximum size of the log that the writer copies itself, in bytes; this takes some milliseconds.
const MAX_INLINE_CHECKPOINT_BYTES: u64 = 1 << 20;
/// Maximum number of concurrent rounds, after which the writer copies the rest, however large.
const MAX_ROUNDS: u32 = 4;
/// Size of the log at which the writer waits for the current round, in bytes. If the disk is too slow for the writes,
/// callers have to slow down before the log fills the disk.
const MAX_WAL_BYTES: u64 = 96 << 20;
/// Approximate size that a write adds to the log besides its document: a page of the table and one of an index.
const WAL_OVERHEAD_BYTES_PER_WRITE: u64 = 2 * 4_096;
/// Number of bytes that are logged between two checks of the free space.
const SPACE_CHECK_BYTES: u64 = 256 << 10;
/// The log is copied at once unless the disk has room for this many of its size. Small transactions log several times
/// as much as is estimated.
const MIN_FREE_LOGS: u64 = 16;

const COPY: &str = "PRAGMA wal_checkpoint(PASSIVE)";

/// Decides when to run a checkpoint; owned by the writer.
#[derive(Debug)]
pub struct Checkpoints {
    options: ConnectOptions,
    /// Estimated number of bytes written to the log since the last round started.
    logged: u64,
    /// Estimated number of bytes in the log since it restarted.
    length: u64,
    /// Estimated number of bytes logged since the free space was checked.
    unchecked: u64,
    round: Option<JoinHandle<rusqlite::Result<()>>>,
    rounds: u32,
}

impl Checkpoints {
    pub const fn new(options: ConnectOptions) -> Self {
        Self { options, logged: 0, length: 0, unchecked: 0, round: None, rounds: 0 }
    }

    /// Records the size of a transaction.
    pub fn record_write(&mut self, requests: usize, bytes: usize) {
        let logged = requests as u64 * WAL_OVERHEAD_BYTES_PER_WRITE + bytes as u64;
        self.logged += logged;
        self.length += logged;
        self.unchecked += logged;
    }

    /// Starts, continues or finishes a checkpoint if necessary. Called between two transactions.
    pub fn checkpoint_if_due(&mut self, connection: &Connection) {
        if self.check_for_lack_of_space() {
            self.wait_for_checkpoint();
            // The writer reports a full disk.
            if let Err(error) = run(connection, COPY) {
                tracing::debug!(%error, "a checkpoint failed");
            }
            (self.logged, self.length, self.rounds) = (0, 0, 0);
            return;
        }
        let pressing = self.length >= MAX_WAL_BYTES;
        match self.round.take() {
            None if self.logged >= CHECKPOINT_THRESHOLD_BYTES => self.begin(),
            Some(round) if pressing || round.is_finished() => {
                let copied = finished(round);
                if copied && !pressing && self.logged > MAX_INLINE_CHECKPOINT_BYTES && self.rounds < MAX_ROUNDS {
                    self.begin();
                    return;
                }
                // After a failure, such as a full disk, the next attempt follows after as many bytes.
                if copied && let Err(error) = run(connection, COPY) {
                    tracing::warn!(%error, "a checkpoint failed");
                }
                (self.logged, self.length, self.rounds) = (0, 0, 0);
            }
            running => self.round = running,
        }
    }

    pub(super) fn free_bytes(&self) -> Option<u64> {
        self.options.free_bytes()
    }

    /// Waits for the current round, if there is one.
    pub fn wait_for_checkpoint(&mut self) {
        if let Some(round) = self.round.take() {
            finished(round);
        }
    }

    /// Returns `true` if a check is due, and finds the log too long for the free space.
    fn check_for_lack_of_space(&mut self) -> bool {
        if self.unchecked < SPACE_CHECK_BYTES {
            return false;
        }
        self.unchecked = 0;
        self.options.free_bytes().is_some_and(|free| free / MIN_FREE_LOGS < self.length)
    }

    fn begin(&mut self) {
        self.logged = 0;
        self.rounds += 1;
        let options = self.options.clone();
        let thread = std::thread::Builder::new().name("store-checkpoint".to_owned());
        let round = thread.spawn(move || run(&options.connect()?, COPY));
        self.round = round.inspect_err(|error| tracing::warn!(%error, "a checkpoint can't start")).ok();
    }
}

/// Waits for a round. Returns `true` if it has succeeded.
fn finished(round: JoinHandle<rusqlite::Result<()>>) -> bool {
    round.join().is_ok_and(|copied| copied.inspect_err(|error| tracing::warn!(%error, "a checkpoint failed")).is_ok())
}
