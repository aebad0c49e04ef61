//! openraft's log port: entries and vote.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::sync::Arc;
use std::thread::JoinHandle;

use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{LogState, OptionalSend, RaftLogReader};
use parking_lot::Mutex;
use redb::{Database, ReadableDatabase, ReadableTable, WriteTransaction};
use tokio::sync::{mpsc, oneshot};

use super::writer::{self, Write};
use super::{KEY_COMMITTED, KEY_PURGED, KEY_SNAPSHOT, KEY_SNAPSHOT_DATA, KEY_VOTE, LOG, META, io_error, read_values};
use crate::types::{
    Entry, EntryRecord, LogId, LogPosition, SnapshotMeta, SnapshotRecord, TypeConfig, Vote, VoteRecord, decode, encode,
};

/// The log. Clones share it.
#[derive(Clone)]
pub struct LogStore {
    memory: Arc<Mutex<Memory>>,
    /// `None` after [`LogStore::close`].
    file: Arc<Mutex<Option<OpenFile>>>,
}

struct OpenFile {
    database: Arc<Database>,
    queue: mpsc::Sender<Write>,
    writer: JoinHandle<()>,
}

/// The log's content, including queued writes that aren't on disk yet. It fits into memory, because snapshots keep the
/// log short.
struct Memory {
    entries: BTreeMap<u64, Entry>,
    purged: Option<LogId>,
    vote: Option<Vote>,
    committed: Option<LogId>,
}

impl LogStore {
    /// Loads the log's state from the file, and starts the writer. Blocks.
    pub fn open(database: Database) -> io::Result<Self> {
        let memory = Arc::new(Mutex::new(load(&database)?));
        let database = Arc::new(database);
        let (queue, writes) = mpsc::channel(writer::QUEUE_CAPACITY);
        let written = database.clone();
        let writer = std::thread::Builder::new().name("raft-log".to_owned());
        let writer = writer.spawn(move || writer::run(&written, writes))?;
        Ok(Self { memory, file: Arc::new(Mutex::new(Some(OpenFile { database, queue, writer }))) })
    }

    /// Stops the writer after the queued writes, and closes the file.
    pub async fn close(&self) {
        let file = self.file.lock().take();
        let Some(OpenFile { database: _database, queue, writer }) = file else { return };
        drop(queue);
        if !matches!(tokio::task::spawn_blocking(move || writer.join()).await, Ok(Ok(()))) {
            tracing::error!("the raft log's writer panicked");
        }
    }

    pub fn last_entry(&self) -> Option<LogId> {
        self.memory.lock().entries.last_key_value().map(|(_, entry)| entry.log_id)
    }

    async fn enqueue(&self, write: Write) -> io::Result<()> {
        let queue = self.file.lock().as_ref().map(|file| file.queue.clone()).ok_or_else(closed)?;
        queue.send(write).await.map_err(|_| closed())
    }

    /// Changes the file, and waits until the change is durable.
    async fn write(
        &self,
        change: impl FnOnce(&WriteTransaction) -> Result<(), redb::Error> + Send + 'static,
    ) -> io::Result<()> {
        let (done, written) = oneshot::channel();
        // The receiver may have stopped waiting.
        let reply = move |result| drop(done.send(result));
        self.enqueue(Write { change: Box::new(change), reply: Some(Box::new(reply)) }).await?;
        written.await.map_err(|_| closed())?
    }

    /// Stores a snapshot, unless the stored one is newer. The leader's may arrive while this node builds its own, and the
    /// log is then purged up to the leader's.
    pub async fn save_snapshot(&self, meta: &SnapshotMeta, data: Vec<u8>) -> io::Result<()> {
        let record = encode(&SnapshotRecord::from_meta(meta))?;
        let last = meta.last_log_id;
        self.write(move |txn| {
            if snapshot_position(txn)? > last {
                return Ok(());
            }
            put(txn, KEY_SNAPSHOT, &record)?;
            put(txn, KEY_SNAPSHOT_DATA, &data)
        })
        .await
    }

    /// Returns the current snapshot, if there is one. Blocks for a short read.
    pub fn read_snapshot(&self) -> io::Result<Option<(SnapshotMeta, Vec<u8>)>> {
        let database = self.file.lock().as_ref().map(|file| file.database.clone()).ok_or_else(closed)?;
        let [record, data] = read_values(&database, [KEY_SNAPSHOT, KEY_SNAPSHOT_DATA])?;
        let Some(record) = record else { return Ok(None) };
        Ok(Some((decode::<SnapshotRecord>(&record)?.into_meta(), data.unwrap_or_default())))
    }
}

fn closed() -> io::Error {
    io::Error::new(io::ErrorKind::BrokenPipe, "the raft log is closed")
}

fn put(txn: &WriteTransaction, key: &str, value: &[u8]) -> Result<(), redb::Error> {
    txn.open_table(META)?.insert(key, value)?;
    Ok(())
}

/// Returns the last entry of the stored snapshot.
fn snapshot_position(txn: &WriteTransaction) -> Result<Option<LogId>, redb::Error> {
    let meta = txn.open_table(META)?;
    let Some(record) = ReadableTable::get(&meta, KEY_SNAPSHOT)? else { return Ok(None) };
    Ok(decode::<SnapshotRecord>(record.value()).map_err(redb::Error::Io)?.into_meta().last_log_id)
}

fn load(database: &Database) -> io::Result<Memory> {
    let position = |record: Option<Vec<u8>>| -> io::Result<Option<LogId>> {
        Ok(record.map(|record| decode::<LogPosition>(&record)).transpose()?.map(Into::into))
    };
    let [vote, purged, committed] = read_values(database, [KEY_VOTE, KEY_PURGED, KEY_COMMITTED])?;
    let vote = vote.map(|record| decode::<VoteRecord>(&record)).transpose()?.map(Into::into);
    let (purged, committed) = (position(purged)?, position(committed)?);
    let txn = database.begin_read().map_err(io_error)?;
    let log = txn.open_table(LOG).map_err(io_error)?;
    let mut entries = BTreeMap::new();
    for row in log.range(..).map_err(io_error)? {
        let (index, record) = row.map_err(io_error)?;
        entries.insert(index.value(), decode::<EntryRecord>(record.value())?.into_entry());
    }
    Ok(Memory { entries, purged, vote, committed })
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        Ok(self.memory.lock().entries.range::<u64, _>(range).map(|(_, entry)| entry.clone()).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.memory.lock().vote)
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        let memory = self.memory.lock();
        let last = memory.entries.last_key_value().map(|(_, entry)| entry.log_id);
        Ok(LogState { last_purged_log_id: memory.purged, last_log_id: last.or(memory.purged) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let record = encode(&VoteRecord::from(*vote))?;
        self.write(move |txn| put(txn, KEY_VOTE, &record)).await?;
        self.memory.lock().vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        let Some(committed) = committed else { return Ok(()) };
        self.memory.lock().committed = Some(committed);
        let record = encode(&LogPosition::from(committed))?;
        self.enqueue(Write { change: Box::new(move |txn| put(txn, KEY_COMMITTED, &record)), reply: None }).await
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.memory.lock().committed)
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut records = Vec::new();
        // Entries can be read from now on.
        for entry in entries {
            records.push((entry.log_id.index, encode(&EntryRecord::from_entry(&entry))?));
            self.memory.lock().entries.insert(entry.log_id.index, entry);
        }
        let change = move |txn: &WriteTransaction| {
            let mut log = txn.open_table(LOG)?;
            for (index, record) in &records {
                log.insert(index, record.as_slice())?;
            }
            Ok(())
        };
        let reply = move |result: io::Result<()>| callback.io_completed(result);
        self.enqueue(Write { change: Box::new(change), reply: Some(Box::new(reply)) }).await
    }

    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> io::Result<()> {
        let index = last_log_id.map_or(0, |last| last.index + 1);
        self.write(move |txn| Ok(txn.open_table(LOG)?.retain_in(index.., |_, _| false)?)).await?;
        self.memory.lock().entries.split_off(&index);
        Ok(())
    }

    async fn purge(&mut self, log_id: LogId) -> io::Result<()> {
        let record = encode(&LogPosition::from(log_id))?;
        self.write(move |txn| {
            txn.open_table(LOG)?.retain_in(..=log_id.index, |_, _| false)?;
            put(txn, KEY_PURGED, &record)
        })
        .await?;
        let mut memory = self.memory.lock();
        memory.entries = memory.entries.split_off(&(log_id.index + 1));
        memory.purged = Some(log_id);
        Ok(())
    }
}
