//! The store's writer, which runs on a thread of its own.
//!
//! Group commit: a transaction contains all requests that are queued when it starts, up to a limit, and needs one sync
//! to disk for all of them. Callers get their results after the commit.
//!
//! Nothing depends soon on requests that [can be lost](crate::Batch::can_be_lost). They wait until several of them share a
//! transaction, so that they delay no others.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use rusqlite::Connection;

use super::checkpoint::Checkpoints;
use super::connect::ConnectOptions;
use super::document_cache::DocumentCache;
use super::fences::Fences;
use super::prepared::{Outcome, PreparedBatch, PreparedWrite};
use super::statement::Statement;
use super::vacuum::Vacuum;
use super::write_connection::WriteConnection;
use super::writer_thread::{Queued, pause_after_group};
use crate::batch::{Fence, WriteOutcome};
use crate::error::{Result, StoreError};

const MAX_GROUP_REQUESTS: usize = 256;
/// Maximum size of a transaction in bytes, unless a single request is larger.
const MAX_GROUP_BYTES: usize = 8 << 20;

/// Number of requests that can be lost from which they wait no longer, and the longest time that they wait.
const MAX_WAITING_REQUESTS: usize = 16;
const MAX_WAITING_TIME: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(super) enum Work {
    Commit(PreparedBatch),
    /// Statements on internal tables, which are run in order, and their outcome.
    Run(Vec<Statement>, WriteOutcome),
    LowerFence {
        seen: Fence,
        epoch: u64,
    },
}

#[derive(Debug)]
pub(super) struct WriteRequest {
    pub(super) work: Work,
    pub(super) bytes: usize,
}

impl WriteRequest {
    /// Returns the writes on documents.
    fn writes(&self) -> &[PreparedWrite] {
        match &self.work {
            Work::Commit(batch) => &batch.writes,
            Work::Run(..) | Work::LowerFence { .. } => &[],
        }
    }

    const fn can_be_lost(&self) -> bool {
        matches!(&self.work, Work::Commit(batch) if batch.can_be_lost)
    }

    const fn is_read_often(&self) -> bool {
        matches!(&self.work, Work::Commit(batch) if batch.is_read_often)
    }

    /// Runs the request in the open transaction.
    fn run(&self, connection: &Connection, fences: &mut Fences) -> Result<Outcome> {
        match &self.work {
            Work::Commit(batch) => batch.run(connection, fences),
            Work::Run(statements, outcome) => {
                for statement in statements {
                    statement.execute(connection)?;
                }
                Ok(Ok(vec![*outcome]))
            }
            Work::LowerFence { seen, epoch } => fences.lower(connection, seen, *epoch).map(|()| Ok(Vec::new())),
        }
    }
}

type QueuedWrite = Queued<WriteRequest, Outcome>;

pub(super) struct Writer {
    connection: WriteConnection,
    cache: Arc<DocumentCache>,
    /// Requests that can be lost, and the end of their wait.
    waiting: Vec<QueuedWrite>,
    waits_until: Instant,
    checkpoints: Checkpoints,
    space: Vacuum,
    /// `None` at first, and after a failed transaction: it may or may not have raised some.
    fences: Option<Fences>,
    /// The last transaction failed. Logged once, until a transaction succeeds.
    failing: bool,
}

impl Writer {
    /// `checkpoints` are the options for the connections that copy the log.
    pub(super) fn new(connection: WriteConnection, checkpoints: ConnectOptions, cache: Arc<DocumentCache>) -> Self {
        Self {
            connection,
            cache,
            waiting: Vec::new(),
            waits_until: Instant::now(),
            checkpoints: Checkpoints::new(checkpoints),
            space: Vacuum::default(),
            fences: None,
            failing: false,
        }
    }

    /// Handles requests until all senders are dropped, then closes the database.
    pub(super) fn run(mut self, requests: &Receiver<QueuedWrite>) {
        let mut group = Vec::new();
        let mut next = None;
        while self.receive(next, requests, &mut group) {
            self.checkpoints.record_write(group.len(), group.iter().map(|queued| queued.request.bytes).sum());
            let (started, urgent) =
                (Instant::now(), group.iter().filter(|queued| !queued.request.can_be_lost()).count());
            let outcomes = self.commit(&group);
            // Before the answers, which may bring the next requests at once. Else a busy caller would prevent every vacuum.
            next = requests.try_recv().ok();
            for (queued, outcome) in group.drain(..).zip(outcomes) {
                // The caller may no longer wait.
                let _ = queued.reply.send(outcome);
            }
            if let Some(connection) = self.connection.idle() {
                if next.is_none() {
                    next =
                        self.space.run_while_idle(connection, &mut self.checkpoints, requests, self.waiting.is_empty());
                }
                self.checkpoints.checkpoint_if_due(connection);
            }
            pause_after_group(urgent, started.elapsed());
        }
        self.checkpoints.wait_for_checkpoint();
        self.connection.close();
    }

    /// Waits for the requests of the next transaction, which begin with `next`. Returns `false` once all senders are
    /// dropped.
    fn receive(
        &mut self,
        mut next: Option<QueuedWrite>,
        requests: &Receiver<QueuedWrite>,
        group: &mut Vec<QueuedWrite>,
    ) -> bool {
        while group.is_empty() {
            let first = match next.take() {
                None if self.waiting.is_empty() => requests.recv().ok(),
                None => requests.recv_timeout(self.waits_until.saturating_duration_since(Instant::now())).ok(),
                next => next,
            };
            let Some(first) = first else {
                group.append(&mut self.waiting);
                break;
            };
            let mut bytes = first.request.bytes;
            self.add(first, group);
            while group.len() + self.waiting.len() < MAX_GROUP_REQUESTS && bytes < MAX_GROUP_BYTES {
                let Ok(next) = requests.try_recv() else { break };
                bytes += next.request.bytes;
                self.add(next, group);
            }
            if self.waiting.len() >= MAX_WAITING_REQUESTS || Instant::now() >= self.waits_until {
                group.append(&mut self.waiting);
            }
        }
        !group.is_empty()
    }

    /// Adds a request to the next transaction, or to those that wait for a later one.
    fn add(&mut self, queued: QueuedWrite, group: &mut Vec<QueuedWrite>) {
        if !queued.request.can_be_lost() {
            group.push(queued);
            return;
        }
        if self.waiting.is_empty() {
            self.waits_until = Instant::now() + MAX_WAITING_TIME;
        }
        self.waiting.push(queued);
    }

    /// Runs a group of requests in one transaction and returns their outcomes.
    fn commit(&mut self, group: &[QueuedWrite]) -> Vec<Outcome> {
        group.iter().flat_map(|queued| queued.request.writes()).for_each(|write| self.cache.invalidate(&write.write));
        let outcomes = match self.transact(group) {
            Ok(outcomes) => {
                if std::mem::take(&mut self.failing) {
                    tracing::info!("the store accepts writes again");
                }
                outcomes
            }
            Err(error) => {
                self.recover(&error);
                // A commit that failed may still have been written.
                group.iter().flat_map(|queued| queued.request.writes()).for_each(|write| write.table.on_failed_write());
                vec![Err(error); group.len()]
            }
        };
        if outcomes.iter().flatten().flatten().any(|applied| *applied == WriteOutcome::Deleted) {
            self.space.record_deletion();
        }
        for (Queued { request, .. }, outcome) in group.iter().zip(&outcomes) {
            request.writes().iter().for_each(|write| write.table.note_change());
            for (write, outcome) in request.writes().iter().zip(outcome.iter().flatten()) {
                write.table.note(*outcome);
            }
        }
        self.fill_cache(group, &outcomes);
        outcomes
    }

    /// Caches the documents that are read often, unless a later write of the group has changed them again.
    fn fill_cache(&self, group: &[QueuedWrite], outcomes: &[Outcome]) {
        if !group.iter().any(|queued| queued.request.is_read_often()) {
            return;
        }
        let mut changed_later = HashSet::new();
        for (Queued { request, .. }, outcome) in group.iter().zip(outcomes).rev() {
            let Ok(applied) = outcome else { continue };
            for (PreparedWrite { write, .. }, applied) in request.writes().iter().zip(applied).rev() {
                if changed_later.insert(write.id()) && request.is_read_often() {
                    self.cache.insert(write, *applied);
                }
            }
        }
    }

    fn transact(&mut self, group: &[QueuedWrite]) -> Result<Vec<Outcome>> {
        let can_be_lost = group.iter().all(|queued| queued.request.can_be_lost());
        let known = self.fences.take();
        let (outcomes, fences) = self.connection.transact(can_be_lost, |connection| -> Result<_> {
            let mut fences = known.map_or_else(|| Fences::load(connection), Ok)?;
            let outcomes = group.iter().map(|queued| queued.request.run(connection, &mut fences));
            Ok((outcomes.collect::<Result<_>>()?, fences))
        })?;
        self.fences = Some(fences);
        Ok(outcomes)
    }

    fn recover(&mut self, error: &StoreError) {
        if !std::mem::replace(&mut self.failing, true) {
            tracing::error!(%error, "the store can't write");
        }
        if matches!(error, StoreError::Full(_)) {
            self.connection.reuse_log();
        } else {
            self.connection.disconnect();
        }
    }
}
