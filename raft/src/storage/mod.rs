//! Log, vote and snapshots on disk: one redb file with one writer thread, and the whole log in memory, too.
//!
//! * [`writer`]: the thread that makes all writes. It puts all queued ones into one durable commit.
//! * [`log`]: openraft's log port. Entries are readable as soon as they are queued.
//! * [`state_machine`]: openraft's state machine port over [`State`](crate::state::State).
//!
//! redb's commits are atomic: after a crash the file is in the state of some commit, so there are no partial writes.
//! After a failed write, this process no longer uses the file until [`crate::group`] reopens it.

mod log;
mod state_machine;
mod writer;

#[cfg(test)]
mod tests;

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition};

pub use log::LogStore;
pub use state_machine::{ApplyNotifier, ReplicatedStateMachine, StateReader};

use crate::error::RaftError;
use crate::identity::Identity;

/// Maximum time for which a start waits until the previous process has released the file. After a crash, a child that the
/// process was just starting may hold it for a moment.
const LOCK_TIMEOUT: Duration = Duration::from_secs(3);
const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(25);

const LOG: TableDefinition<u64, &[u8]> = TableDefinition::new("log");
/// Single values by name, see the constants below.
const META: TableDefinition<&str, &[u8]> = TableDefinition::new("meta");

const KEY_OWNER: &str = "owner";
const KEY_VOTE: &str = "vote";
const KEY_COMMITTED: &str = "committed";
const KEY_PURGED: &str = "purged";
const KEY_SNAPSHOT: &str = "snapshot";
const KEY_SNAPSHOT_DATA: &str = "snapshot-data";

/// Converts redb's errors, keeping the operating system's error if there is one.
fn io_error(error: impl Into<redb::Error>) -> io::Error {
    match error.into() {
        redb::Error::Io(error) => error,
        other => io::Error::other(other.to_string()),
    }
}

/// Opens or creates the file, and checks that it belongs to this node. Blocks.
pub fn open_database(path: &Path, cache_bytes: usize, owner: &Identity) -> Result<Database, RaftError> {
    let storage = |error: io::Error| RaftError::Storage(format!("{}: {error}", path.display()));
    let file = std::fs::metadata(path).is_ok_and(|meta| meta.len() > 0);
    if file && !owner.has_log {
        // The first start was interrupted before the node voted or acknowledged anything; an incomplete file couldn't
        // be opened.
        std::fs::remove_file(path).map_err(storage)?;
    }
    if !file && owner.has_log {
        return Err(RaftError::Identity {
            path: path.to_owned(),
            reason: "the log is missing although this node had one; restore it, or remove identity.json too to \
                     start as a new node"
                .to_owned(),
        });
    }
    let deadline = Instant::now() + LOCK_TIMEOUT;
    let database = loop {
        match redb::Builder::new().set_cache_size(cache_bytes).create(path) {
            Err(redb::DatabaseError::DatabaseAlreadyOpen) if Instant::now() < deadline => {
                std::thread::sleep(LOCK_RETRY_INTERVAL);
            }
            Err(redb::DatabaseError::DatabaseAlreadyOpen) => {
                return Err(RaftError::Storage(format!("{}: in use by another process", path.display())));
            }
            opened => break opened.map_err(|error| storage(io_error(error)))?,
        }
    };
    check_owner(&database, path, owner)?;
    Ok(database)
}

fn check_owner(database: &Database, path: &Path, owner: &Identity) -> Result<(), RaftError> {
    let storage = |error: io::Error| RaftError::Storage(format!("{}: {error}", path.display()));
    let mine = format!("{} {}", owner.cluster_id, owner.node_hex());
    if owner.has_log {
        let [found] = read_values(database, [KEY_OWNER]).map_err(storage)?;
        if found.as_deref() != Some(mine.as_bytes()) {
            let reason = "the log belongs to another node or cluster: it doesn't match identity.json".to_owned();
            return Err(RaftError::Identity { path: path.to_owned(), reason });
        }
        return Ok(());
    }
    let write = || -> Result<(), redb::Error> {
        let txn = database.begin_write()?;
        txn.open_table(LOG)?;
        txn.open_table(META)?.insert(KEY_OWNER, mine.as_bytes())?;
        Ok(txn.commit()?)
    };
    write().map_err(|error| storage(io_error(error)))
}

/// Reads single values in one transaction.
fn read_values<const N: usize>(database: &Database, keys: [&str; N]) -> io::Result<[Option<Vec<u8>>; N]> {
    let read = || -> Result<_, redb::Error> {
        let meta = database.begin_read()?.open_table(META)?;
        let mut values = [const { None }; N];
        for (value, key) in values.iter_mut().zip(keys) {
            *value = ReadableTable::get(&meta, key)?.map(|value| value.value().to_vec());
        }
        Ok(values)
    };
    read().map_err(io_error)
}
