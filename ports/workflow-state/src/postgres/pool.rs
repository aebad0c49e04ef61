//! Connection pool that gives each call or transaction one connection.
//!
//! A connection returns to the pool only after it has completed its work. If a call fails or its future is dropped, the
//! connection is closed, which makes the database roll back its transaction. sqlx's own pool isn't used because it
//! sends a ping for each returned connection.
//!
//! Logging in costs both sides far more than a call. A busy server must therefore not lose its connections: calls would
//! spend their time on logins, time out, and keep it busy.

use std::sync::Arc;
use std::time::Duration;

use model::Backoff;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use super::hosts::Hosts;
use super::session::PostgresSession;
use super::{PostgresOptions, startup};
use crate::sql::{Cause, Select, Session as _, SqlError, Statement, closed};
use crate::{OpenError, Result, StateError, Stats};

const INITIAL_BACKOFF: Duration = Duration::from_millis(5);
const MAX_BACKOFF: Duration = Duration::from_millis(500);
const MAX_PREPARATION_BACKOFF: Duration = Duration::from_secs(2);
/// Connections that were idle for this long are closed.
const MAX_IDLE_TIME: Duration = Duration::from_secs(300);

#[derive(Debug)]
pub(super) struct Pool {
    pub hosts: Hosts,
    schema: String,
    /// Statements that set up a new connection.
    setup: String,
    timeout: Duration,
    size: u32,
    free: Arc<Semaphore>,
    idle: Mutex<Vec<(PostgresSession, Instant)>>,
    /// Reason why the server and its tables aren't [prepared](Self::prepare) yet. No call may use them until then.
    unprepared: Mutex<Option<StateError>>,
    pub counters: Arc<Mutex<Stats>>,
}

impl Pool {
    /// Creates a pool whose connections are opened on demand.
    pub fn new(options: &PostgresOptions) -> Result<Arc<Self>, OpenError> {
        Ok(Arc::new(Self {
            hosts: Hosts::new(options.connect_options()?),
            schema: options.schema.clone(),
            setup: options.session(),
            timeout: options.timeout,
            size: options.max_connections,
            free: Arc::new(Semaphore::new(options.max_connections as usize)),
            idle: Mutex::default(),
            unprepared: Mutex::default(),
            counters: Arc::default(),
        }))
    }

    /// Checks the server, and creates or migrates the tables. After a failure, all calls fail with its reason.
    pub async fn prepare(&self, within: Duration) -> Result<(), OpenError> {
        let preparing = Box::pin(async {
            startup::check_server(&self.hosts).await?;
            startup::migrate(&mut self.open_session().await?, &self.schema).await
        });
        let late = |_| Err(StateError::Unavailable(format!("PostgreSQL: no answer within {within:?}")).into());
        let outcome = timeout(within, preparing).await.unwrap_or_else(late);
        *self.unprepared.lock() = outcome.as_ref().err().map(|error| match error {
            OpenError::State(error) if error.is_retryable() => error.clone(),
            // An operator can replace the server, or grant what is missing.
            other => StateError::Unavailable(other.to_string()),
        });
        outcome
    }

    /// Repeats [`Self::prepare`] until it succeeds.
    pub async fn keep_preparing(self: Arc<Self>) {
        let (mut backoff, mut logged) = (Backoff::new(MAX_BACKOFF, MAX_PREPARATION_BACKOFF), String::new());
        while let Err(error) = self.prepare(self.timeout).await.map_err(|error| error.to_string()) {
            if error != logged {
                tracing::warn!(error, "workflows wait for PostgreSQL");
                logged = error;
            }
            tokio::time::sleep(backoff.next_delay()).await;
        }
        tracing::info!("PostgreSQL is available");
    }

    pub fn deadline(&self) -> Instant {
        Instant::now() + self.timeout
    }

    /// Returns the deadline for a write: one more second per megabyte.
    pub fn deadline_for(&self, bytes: usize) -> Instant {
        self.deadline() + Duration::from_micros(bytes as u64)
    }

    /// Closes the idle connections after a failure of their server, so that the next call looks for the primary.
    pub fn close_idle(&self) {
        self.idle.lock().clear();
    }

    /// Returns the error for a call that has timed out, and closes the idle connections that may lead to a lost server.
    /// Those that have just completed a call remain, because their server is merely busy.
    pub fn time_out(&self) -> StateError {
        self.idle.lock().retain(|(_, since)| since.elapsed() < self.timeout / 2);
        self.no_answer()
    }

    fn no_answer(&self) -> StateError {
        StateError::Unavailable(format!("PostgreSQL: no answer within {:?}", self.timeout))
    }

    /// Opens a connection outside of the pool. Creates the tables if the server was replaced by an empty one.
    pub async fn connect(&self) -> Result<PostgresSession, SqlError> {
        let unprepared = self.unprepared.lock().clone();
        if let Some(error) = unprepared {
            return Err(SqlError { error, cause: Cause::ConnectionLost });
        }
        let mut session = self.open_session().await?;
        Box::pin(startup::create_if_missing(&mut session, &self.schema)).await?;
        Ok(session)
    }

    /// Opens a connection to the primary, which may lack the tables.
    async fn open_session(&self) -> Result<PostgresSession, SqlError> {
        let (host, connection) = Box::pin(self.hosts.connect()).await?;
        let mut session = PostgresSession { host, connection, counters: Arc::clone(&self.counters) };
        session.run(&self.setup).await?;
        Ok(session)
    }

    /// Takes a connection. The caller must [release](PooledSession::release) it after its work.
    pub async fn take(self: &Arc<Self>) -> Result<PooledSession, SqlError> {
        let permit = Arc::clone(&self.free).acquire_owned().await.map_err(|_| closed())?;
        let idle = {
            let primary = self.hosts.primary.borrow().host;
            let mut idle = self.idle.lock();
            idle.retain(|(session, since)| session.host == primary && since.elapsed() < MAX_IDLE_TIME);
            idle.pop()
        };
        match idle {
            Some((session, _)) => Ok(PooledSession { session, pool: Arc::clone(self), permit }),
            None => Arc::clone(self).add_connection(permit).await,
        }
    }

    /// Opens a connection. If the caller gives up meanwhile, the login continues, and a later call gets the connection.
    /// The task holds the permit, so the pool's size limits these tasks, and [`Self::close`] waits for them.
    async fn add_connection(self: Arc<Self>, permit: OwnedSemaphorePermit) -> Result<PooledSession, SqlError> {
        let (reply, answer) = oneshot::channel();
        tokio::spawn(async move {
            let late = |_| Err(SqlError { error: self.no_answer(), cause: Cause::ConnectionLost });
            let session = timeout(self.timeout, self.connect()).await.unwrap_or_else(late);
            let pooled = session.map(|session| PooledSession { session, pool: self, permit });
            if let Err(Ok(unwanted)) = reply.send(pooled) {
                unwanted.release();
            }
        });
        answer.await.map_err(|_| closed())?
    }

    /// Runs a statement and returns the number of affected rows. It may be repeated, as by [`Self::retry`].
    pub async fn execute(self: &Arc<Self>, statement: &Statement) -> Result<u64> {
        let attempt = || async move {
            let mut pooled = self.take().await?;
            let affected = pooled.session.execute(statement).await?;
            pooled.release();
            Ok(affected)
        };
        self.retry(self.deadline(), attempt).await
    }

    /// Like [`Self::execute`], but returns rows.
    pub async fn fetch<T: Send>(self: &Arc<Self>, select: &Select<T>) -> Result<Vec<T>> {
        let attempt = || async move {
            let mut pooled = self.take().await?;
            let rows = pooled.session.fetch(select).await?;
            pooled.release();
            Ok(rows)
        };
        self.retry(self.deadline(), attempt).await
    }

    /// Repeats an operation after conflicts and lost connections, until the deadline.
    pub async fn retry<T, A>(&self, deadline: Instant, attempt: impl Fn() -> A) -> Result<T>
    where
        A: Future<Output = Result<T, SqlError>>,
    {
        let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
        let mut last: Option<StateError> = None;
        loop {
            let SqlError { error, cause } = match timeout_at(deadline, attempt()).await {
                Err(_) => {
                    let late = self.time_out();
                    // An earlier error is more informative.
                    return Err(last.unwrap_or(late));
                }
                Ok(Ok(done)) => return Ok(done),
                Ok(Err(error)) => error,
            };
            if cause == Cause::Other {
                return Err(error);
            }
            let mut delay = backoff.next_delay();
            if cause == Cause::ConnectionLost {
                self.close_idle();
                if last.is_none() {
                    // This connection may have died while it was idle.
                    delay = Duration::ZERO;
                }
            }
            if Instant::now() + delay >= deadline {
                return Err(error);
            }
            tokio::time::sleep(delay).await;
            last = Some(error);
        }
    }

    /// Waits for running calls, then closes all connections.
    pub async fn close(&self) {
        let all = timeout_at(self.deadline(), self.free.acquire_many(self.size)).await;
        self.free.close();
        drop(all);
        let idle = std::mem::take(&mut *self.idle.lock());
        for (session, _) in idle {
            let _ = timeout_at(self.deadline(), session.close()).await;
        }
    }
}

/// Connection in use. Dropping it closes the connection.
#[derive(Debug)]
pub(super) struct PooledSession {
    pub session: PostgresSession,
    pool: Arc<Pool>,
    permit: OwnedSemaphorePermit,
}

impl PooledSession {
    pub const fn pool(&self) -> &Arc<Pool> {
        &self.pool
    }

    /// Returns the connection to the pool. It must have no transaction in progress.
    pub fn release(self) {
        let Self { session, pool, permit } = self;
        pool.idle.lock().push((session, Instant::now()));
        drop(permit);
    }
}
