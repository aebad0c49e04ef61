//! The writer, which runs on a thread of its own.
//!
//! It uses group commit: all waiting requests are written in one transaction with one sync to disk. If one of them
//! fails, the transaction is rolled back and each request gets its own. The store's writer undoes only the request that
//! fails, with a savepoint for each; here failures are too rare for that.

use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::Instant;

use futures::executor::block_on;
use model::Id;
use parking_lot::Mutex;
use store::sqlite::{Checkpoints, Queued, Vacuum, WriteConnection, pause_after_group};

use super::commit;
use super::database::WorkflowLockGuard;
use super::head_cache::HeadCache;
use super::session::SqliteSession;
use crate::changes::PreparedChanges;
use crate::sql::{self, Select, Session as _, SqlError, Statement};
use crate::{Deletion, LeasedOutboxEntry, Result, StateError, Stats, WorkflowRow, failpoint};

/// Maximum number of requests in one transaction.
const MAX_GROUP: usize = 128;
/// A request changes about as many pages as this number of writes to the store.
const WRITES_PER_REQUEST: usize = 4;

#[derive(Debug)]
pub(super) enum WriteRequest {
    Create {
        workflow: Id,
        engine: String,
        prepared: PreparedChanges,
    },
    /// Contains the workflow's lock, which is held until the commit is done, even if the caller drops its future.
    Commit {
        head: WorkflowRow,
        prepared: PreparedChanges,
        lock: WorkflowLockGuard,
    },
    Lease(Select<LeasedOutboxEntry>),
    Delete {
        workflow: Id,
        rows: u32,
        lock: WorkflowLockGuard,
    },
    Deliver {
        workflow: Id,
        statement: Statement,
    },
    /// Pairs of a workflow and a launch.
    Acknowledge(Vec<(Id, Id)>),
    Execute(Statement),
}

impl WriteRequest {
    /// Returns `true` if a power failure may undo the request. Launches are then leased again.
    const fn can_be_lost(&self) -> bool {
        matches!(self, Self::Lease(_) | Self::Acknowledge(_))
    }

    /// Returns the size of what it writes.
    fn bytes(&self) -> usize {
        match self {
            Self::Create { prepared, .. } | Self::Commit { prepared, .. } => prepared.bytes,
            Self::Deliver { statement, .. } | Self::Execute(statement) => statement.bytes(),
            _ => 0,
        }
    }
}

#[derive(Debug)]
pub(super) enum WriteReply {
    /// Number of affected rows; for workflows the number of those that were created or changed.
    Executed(u64),
    /// A workflow was changed and released. Messages may have arrived while it was locked.
    Released {
        has_new_messages: bool,
    },
    Leased(Vec<LeasedOutboxEntry>),
    Deleted(Deletion),
}

type QueuedWrite = Queued<WriteRequest, Result<WriteReply>>;

pub(super) struct Writer {
    pub connection: WriteConnection,
    pub checkpoints: Checkpoints,
    pub heads: Arc<HeadCache>,
    pub counters: Arc<Mutex<Stats>>,
}

impl Writer {
    /// Processes requests until all senders are dropped, then closes the database.
    pub fn run(mut self, requests: &Receiver<QueuedWrite>) {
        let (mut vacuum, mut next) = (Vacuum::default(), None);
        while let Some(first) = next.take().or_else(|| requests.recv().ok()) {
            let group: Vec<QueuedWrite> = std::iter::once(first).chain(requests.try_iter()).take(MAX_GROUP).collect();
            let bytes = group.iter().map(|queued| queued.request.bytes()).sum();
            self.checkpoints.record_write(group.len() * WRITES_PER_REQUEST, bytes);
            let (started, count) = (Instant::now(), group.len());
            if group.iter().any(|queued| matches!(queued.request, WriteRequest::Delete { .. })) {
                vacuum.record_deletion();
            }
            self.serve(group);
            if let Some(connection) = self.connection.idle() {
                next = vacuum.run_while_idle(connection, &mut self.checkpoints, requests, true);
                self.checkpoints.checkpoint_if_due(connection);
            }
            pause_after_group(count, started.elapsed());
        }
        self.checkpoints.wait_for_checkpoint();
        self.connection.close();
    }

    fn serve(&mut self, group: Vec<QueuedWrite>) {
        match self.transact(&group) {
            Ok(replies) => group.into_iter().zip(replies).for_each(|(queued, reply)| self.finish(queued, Ok(reply))),
            Err(error) if group.len() == 1 => {
                group.into_iter().for_each(|queued| self.finish(queued, Err(error.clone())))
            }
            Err(_) => group.into_iter().for_each(|queued| self.serve(vec![queued])),
        }
    }

    /// Updates the cache and releases the workflow, then sends the result. The caller may have gone away.
    fn finish(&self, queued: QueuedWrite, mut result: Result<WriteReply>) {
        let is_written = matches!(result, Ok(WriteReply::Executed(1)));
        if is_written && matches!(queued.request, WriteRequest::Create { .. } | WriteRequest::Commit { .. }) {
            self.counters.lock().bytes_written += queued.request.bytes() as u64;
        }
        match queued.request {
            WriteRequest::Create { workflow, engine, prepared } if is_written => {
                self.heads.on_create(workflow, engine, prepared);
            }
            WriteRequest::Commit { head, prepared, lock } => {
                if is_written {
                    self.heads.on_commit(head, prepared)
                } else {
                    self.heads.invalidate(head.id)
                }
                result = result.map(|_| WriteReply::Released { has_new_messages: lock.release() });
            }
            WriteRequest::Delete { workflow, lock, .. } => {
                self.heads.invalidate(workflow);
                lock.release();
            }
            WriteRequest::Deliver { workflow, .. } => self.heads.invalidate(workflow),
            _ => {}
        }
        let _ = queued.reply.send(result);
    }

    fn transact(&mut self, group: &[QueuedWrite]) -> Result<Vec<WriteReply>> {
        let requests = || group.iter().map(|queued| &queued.request);
        let has_commit = requests().any(|request| matches!(request, WriteRequest::Commit { .. }));
        let replies = self.connection.transact(requests().all(WriteRequest::can_be_lost), |connection| {
            let mut session = SqliteSession { connection, counters: &self.counters };
            let replies = requests().map(|request| block_on(write(&mut session, request))).collect::<Result<_, _>>()?;
            if has_commit {
                failpoint::hit(failpoint::BEFORE_COMMIT);
            }
            Ok::<_, SqlError>(replies)
        });
        let replies = replies.map_err(StateError::from);
        match replies {
            Ok(_) if has_commit => failpoint::hit(failpoint::COMMITTED),
            Err(StateError::Full(_)) => self.connection.reuse_log(),
            Err(StateError::Unavailable(_)) => self.connection.disconnect(),
            _ => {}
        }
        replies
    }
}

async fn write(session: &mut SqliteSession<'_>, request: &WriteRequest) -> Result<WriteReply, SqlError> {
    match request {
        WriteRequest::Create { workflow, engine, prepared } => {
            commit::create(session.connection, *workflow, engine, prepared)
                .map(|is_new| WriteReply::Executed(is_new.into()))
        }
        WriteRequest::Commit { head, prepared, .. } => {
            commit::update(session.connection, head, prepared).map(|()| WriteReply::Executed(1))
        }
        WriteRequest::Lease(select) => session.fetch(select).await.map(WriteReply::Leased),
        WriteRequest::Delete { workflow, rows, .. } => {
            sql::delete(session, *workflow, *rows).await.map(WriteReply::Deleted)
        }
        WriteRequest::Acknowledge(launches) => {
            commit::acknowledge(session.connection, launches).map(|count| WriteReply::Executed(count as u64))
        }
        WriteRequest::Deliver { statement, .. } | WriteRequest::Execute(statement) => {
            session.execute(statement).await.map(WriteReply::Executed)
        }
    }
}
