//! The workflow state on PostgreSQL.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use model::{Id, Timestamp, abort_on_panic};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::cluster_wake::ClusterWaker;
use super::commit;
use super::export::PostgresExport;
use super::options::PostgresOptions;
use super::pool::Pool;
use super::transaction::{OpenTransaction, PostgresTransaction, search};
use crate::sql::{self, Fetch, Select, Session as _, SqlError, Statement, reader, transfer};
use crate::{
    Deletion, Export, InboxMessage, LeasedOutboxEntry, Message, NewWorkflow, OpenError, Result, Rows, StateError,
    Stats, WorkflowRow, WorkflowState, WorkflowTransaction, failpoint,
};

const HEALTH_CHECK_TIMEOUT: Duration = Duration::from_millis(900);
/// Time that [`PostgresState::open_or_defer`] waits for the server.
const FIRST_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);

/// The [`WorkflowState`] on PostgreSQL. Stop it with [`WorkflowState::close`].
#[derive(Debug)]
pub struct PostgresState {
    pool: Arc<Pool>,
    /// Limits the number of transactions, so that other calls always find a connection.
    transactions: Arc<Semaphore>,
    waker: Arc<ClusterWaker>,
    abandoned: mpsc::Sender<OpenTransaction>,
    /// Last workflow that was claimed. The next search continues after it, so that none starves.
    cursor: Mutex<String>,
    tasks: Mutex<JoinSet<()>>,
}

impl PostgresState {
    /// Connects, creates or migrates the tables, and starts to listen for other nodes on the current runtime.
    pub async fn open(options: PostgresOptions) -> Result<Self, OpenError> {
        let pool = Pool::new(&options)?;
        // The migration may have to wait for that of another node.
        pool.prepare(options.timeout * 3).await?;
        Ok(Self::start(pool, &options))
    }

    /// Like [`Self::open`], but also succeeds if the server is unavailable. Calls then fail as in any other outage, until
    /// the server has passed the same checks.
    pub async fn open_or_defer(options: PostgresOptions) -> Result<Self, OpenError> {
        let pool = Pool::new(&options)?;
        match pool.prepare(FIRST_ATTEMPT_TIMEOUT).await {
            Ok(()) => Ok(Self::start(pool, &options)),
            Err(OpenError::State(_)) => {
                let state = Self::start(Arc::clone(&pool), &options);
                state.tasks.lock().spawn(abort_on_panic("the preparation of PostgreSQL", pool.keep_preparing()));
                Ok(state)
            }
            Err(error) => Err(error),
        }
    }

    fn start(pool: Arc<Pool>, options: &PostgresOptions) -> Self {
        let max_transactions = options.max_connections as usize - 2;
        let (abandoned, dropped) = mpsc::channel(max_transactions);
        let waker = Arc::new(ClusterWaker::default());
        let node = Id::fresh(Timestamp::default()).to_string();
        let notify = Arc::clone(&waker).notify_peers(Arc::clone(&pool), options.channel(), node.clone());
        let listen = Arc::clone(&waker).listen_for_peers(Arc::clone(&pool), options.channel(), node);
        let roll_back = roll_back_abandoned(dropped, Arc::clone(&waker));
        let mut tasks = JoinSet::new();
        tasks.spawn(abort_on_panic("notifications through PostgreSQL", notify));
        tasks.spawn(abort_on_panic("notifications through PostgreSQL", listen));
        tasks.spawn(abort_on_panic("the rollback of abandoned transactions", roll_back));
        let transactions = Arc::new(Semaphore::new(max_transactions));
        Self { pool, transactions, waker, abandoned, cursor: Mutex::default(), tasks: Mutex::new(tasks) }
    }
}

impl PostgresState {
    /// Returns a claimed workflow; `open` has its lock.
    fn transaction(
        &self,
        head: WorkflowRow,
        messages: Vec<InboxMessage>,
        open: Option<OpenTransaction>,
    ) -> Box<dyn WorkflowTransaction> {
        failpoint::hit(failpoint::DRAIN_LOADED);
        let (open, waker, abandoned) = (open.into(), Arc::clone(&self.waker), self.abandoned.clone());
        Box::new(PostgresTransaction { head, messages, open, is_finished: false, waker, abandoned })
    }
}

/// Rolls back the transactions that were dropped, and notifies the engines that their workflows are free.
async fn roll_back_abandoned(mut abandoned: mpsc::Receiver<OpenTransaction>, waker: Arc<ClusterWaker>) {
    while let Some(transaction) = abandoned.recv().await {
        transaction.rollback().await;
        waker.notify();
    }
}

impl Fetch for PostgresState {
    async fn fetch<T: Send + 'static>(&self, select: &Select<T>) -> Result<Vec<T>> {
        self.pool.fetch(select).await
    }
}

#[async_trait]
impl WorkflowState for PostgresState {
    async fn create(&self, workflow: NewWorkflow, hold: Duration) -> Result<bool> {
        workflow.check()?;
        let NewWorkflow { id, engine, changes } = workflow;
        let (engine, prepared) = (&engine, &changes.prepare(hold).await?);
        let attempt = || async move {
            if commit::has_further_chunks(prepared) {
                let mut open = OpenTransaction::begin(&self.pool, &self.transactions).await?;
                let is_new = commit::create(open.session(), id, engine, prepared).await?;
                return open.commit().await.map(|()| is_new);
            }
            let _permit = self.transactions.acquire().await.map_err(|_| sql::closed())?;
            let mut pooled = self.pool.take().await?;
            let is_new = commit::create(&mut pooled.session, id, engine, prepared).await?;
            pooled.release();
            Ok(is_new)
        };
        self.pool.retry(self.pool.deadline_for(prepared.bytes), attempt).await
    }

    async fn deliver(&self, workflow: Id, message: &Message) -> Result<bool> {
        let is_new = self.deliver_quietly(workflow, message).await?;
        if is_new {
            self.waker.notify();
        }
        Ok(is_new)
    }

    async fn deliver_quietly(&self, workflow: Id, message: &Message) -> Result<bool> {
        let bytes = message.check()?;
        let is_new = self.pool.execute(&sql::deliver(workflow, message)).await? > 0;
        self.pool.counters.lock().bytes_written += bytes as u64;
        failpoint::hit(failpoint::INBOX_INSERTED);
        Ok(is_new)
    }

    async fn claim(&self, workflow: Option<Id>, max_messages: u32) -> Result<Option<Box<dyn WorkflowTransaction>>> {
        loop {
            // A cheap check that needs no transaction.
            if workflow.is_none() && self.fetch(&reader::any_message()).await?.is_empty() {
                return Ok(None);
            }
            let cursor = &self.cursor.lock().clone();
            let attempt = || async move {
                let open = OpenTransaction::begin(&self.pool, &self.transactions).await?;
                search(open, workflow, cursor, max_messages).await
            };
            let found = self.pool.retry(self.pool.deadline(), attempt).await?;
            let Some((head, messages, open)) = found else { return Ok(None) };
            if workflow.is_none() {
                // Later searches begin after this workflow.
                *self.cursor.lock() = head.id.to_string();
            }
            if messages.is_empty() {
                // A message may have arrived while the workflow was locked.
                let has_messages = !self.fetch(&reader::any_message_of(head.id)).await?.is_empty();
                match workflow {
                    Some(_) if !has_messages => return Ok(None),
                    None if has_messages => self.waker.notify(),
                    _ => {}
                }
                continue;
            }
            return Ok(Some(self.transaction(head, messages, open)));
        }
    }

    async fn claim_with(&self, workflow: Id, message: &Message) -> Result<Option<Box<dyn WorkflowTransaction>>> {
        message.check()?;
        let lock = &sql::head_for(workflow, message);
        let attempt = || async move {
            let mut open = OpenTransaction::begin(&self.pool, &self.transactions).await?;
            let head = open.session().fetch(lock).await?.pop();
            if head.is_none() {
                open.rollback().await;
                return Ok(None);
            }
            Ok(head.map(|head| (head, open)))
        };
        let claimed = self.pool.retry(self.pool.deadline(), attempt).await?;
        let unstored = vec![InboxMessage { seq: 0, message: message.clone() }];
        Ok(claimed.map(|(head, open)| self.transaction(head, unstored, Some(open))))
    }

    async fn lease_outbox(&self, now: Timestamp, hold: Duration, limit: u32) -> Result<Vec<LeasedOutboxEntry>> {
        let mut leased = self.fetch(&sql::lease(now, hold, limit)).await?;
        leased.sort_by_key(LeasedOutboxEntry::order);
        Ok(leased)
    }

    async fn ack_outboxes(&self, launches: &[(Id, Id)]) -> Result<()> {
        if launches.is_empty() {
            return Ok(());
        }
        failpoint::hit(failpoint::LAUNCHED);
        let attempt = || async move {
            let mut pooled = self.pool.take().await?;
            commit::acknowledge(&mut pooled.session, launches).await?;
            pooled.release();
            Ok(())
        };
        self.pool.retry(self.pool.deadline(), attempt).await
    }

    async fn delete(&self, workflow: Id, rows: u32) -> Result<Deletion> {
        // Unlike `FOR NO KEY UPDATE`, this lock also blocks deliveries.
        const LOCK: &str = "SELECT 1 FROM workflows WHERE id = $1 FOR UPDATE SKIP LOCKED";
        const EXISTS: &str = "SELECT 1 FROM workflows WHERE id = $1";
        let query = |sql: &'static str| Select::any(Statement::new(sql).text(workflow));
        let (lock, exists) = (&query(LOCK), &query(EXISTS));
        let attempt = || async move {
            let mut pooled = self.pool.take().await?;
            let session = &mut pooled.session;
            session.run("BEGIN").await?;
            let deletion = if !session.fetch(lock).await?.is_empty() {
                sql::delete(session, workflow, rows).await?
            } else if session.fetch(exists).await?.is_empty() {
                Deletion::Done
            } else {
                Deletion::Busy
            };
            session.run("COMMIT").await?;
            pooled.release();
            Ok(deletion)
        };
        self.pool.retry(self.pool.deadline(), attempt).await
    }

    async fn export(&self) -> Result<Box<dyn Export>> {
        Ok(Box::new(PostgresExport::begin(&self.pool).await?))
    }

    async fn import(&self, rows: &Rows) -> Result<()> {
        self.pool.execute(&transfer::insert(rows)).await.map(drop)
    }

    async fn clear(&self) -> Result<()> {
        for statement in transfer::clear() {
            self.pool.execute(&statement).await?;
        }
        Ok(())
    }

    fn wake_receiver(&self) -> watch::Receiver<()> {
        self.waker.subscribe()
    }

    async fn health_check(&self) -> Result<()> {
        const SQL: &str = "SELECT format FROM workflow_format WHERE current_setting('transaction_read_only') = 'off'";
        let writable = async {
            let mut pooled = self.pool.take().await?;
            let writable = pooled.session.fetch(&Select::any(Statement::new(SQL))).await?;
            pooled.release();
            Ok::<_, SqlError>(!writable.is_empty())
        };
        let error = match timeout(HEALTH_CHECK_TIMEOUT, writable).await {
            Ok(Ok(true)) => return Ok(()),
            Ok(Ok(false)) => {
                StateError::Unavailable("PostgreSQL doesn't accept writes (a standby, or read-only)".to_owned())
            }
            Ok(Err(error)) => error.into(),
            // The server may only be busy, so it keeps its connections.
            Err(_) => {
                return Err(StateError::Unavailable(format!("PostgreSQL: no answer within {HEALTH_CHECK_TIMEOUT:?}")));
            }
        };
        self.pool.close_idle();
        Err(error)
    }

    fn stats(&self) -> Stats {
        *self.pool.counters.lock()
    }

    async fn close(&self) {
        let mut tasks = std::mem::take(&mut *self.tasks.lock());
        tasks.shutdown().await;
        self.transactions.close();
        self.pool.close().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::changes::WorkflowChanges;
    use crate::port::Reader as _;
    use crate::rows::WorkflowRowUpdate;

    /// The row lock normally prevents concurrent commits, so this test calls the compare-and-set directly.
    #[tokio::test]
    async fn update_of_stale_revision_is_rejected() {
        let Some(url) = servers::shared::address(servers::shared::POSTGRES) else { return };
        let mut options = PostgresOptions::new(url);
        let workflow = Id::fresh(Timestamp::default());
        options.schema = format!("t_{workflow}");
        let schema = options.schema.clone();
        let state = PostgresState::open(options).await.unwrap();
        let head =
            WorkflowRowUpdate { execution: workflow, status: String::new(), finished: None, body: String::new() };
        let changes = WorkflowChanges::new(head, Timestamp::default());
        let creation = NewWorkflow { id: workflow, engine: String::new(), changes: changes.clone() };
        state.create(creation, Duration::ZERO).await.unwrap();
        let mut head = state.head(workflow).await.unwrap().unwrap();
        let prepared = changes.prepare(Duration::ZERO).await.unwrap();
        let mut session = state.pool.connect().await.unwrap();
        for (rev, good) in [(1, true), (1, false), (0, false), (3, false), (2, true)] {
            head.rev = rev;
            let outcome = commit::update(&mut session, &head, &prepared).await.map_err(StateError::from);
            let stale = Err(StateError::Stale { workflow, expected: rev });
            assert_eq!(outcome, if good { Ok(()) } else { stale });
        }
        state.close().await;
        let drop = format!("SET client_min_messages = error; DROP SCHEMA {schema} CASCADE");
        session.run(&drop).await.unwrap();
    }
}
