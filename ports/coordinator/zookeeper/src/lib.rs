//! The ZooKeeper adapter of the coordinator.
//!
//! [`ZooKeeperCoordinator`] stores each key in one persistent znode, which holds its [`KeyState`] as JSON and the
//! latest grants to waiters. An operation reads the znode as the leader has it, applies the change, and writes it back
//! if the version is unchanged; otherwise it starts over. This makes operations linearizable, and nothing depends on a
//! session. Every node has one recursive watch on all keys, reads the changed ones, and publishes their new grants.
//!
//! | znode | content |
//! |---|---|
//! | `ROOT/keys/KEY` | [`Record`] |
//!
//! Tokens start at the zxid of the znode's last change, so they keep growing after the znode was removed. Unused znodes
//! are removed only after an hour: versions start again with a new znode, so if a znode were removed between the read
//! and the write of another node, that write could succeed although it is out of date.

mod janitor;
mod listen;
mod members;
mod options;
mod record;
mod session;

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use async_trait::async_trait;
use coordinator::key_state::WaiterGrant;
use coordinator::port::{check_holders, check_name, check_request};
use coordinator::{
    AcquireOutcome, AcquireRequest, Coordinator, CoordinatorError, Grant, GrantStream, KeyState, PermitHolder,
};
use tokio::sync::Mutex;
use tokio::task::JoinSet;

pub use members::observe_members;
pub use options::ZooKeeperOptions;
use record::Record;
use session::Session;
use zookeeper_client::Error;

/// Number of locks for the keys that this node changes. Concurrent changes of one key would only conflict with each
/// other.
const KEY_LOCK_STRIPES: usize = 64;

/// Coordinator on a ZooKeeper ensemble. Dropping it ends its background tasks.
#[derive(Debug)]
pub struct ZooKeeperCoordinator {
    session: Arc<Session>,
    key_locks: Vec<Mutex<()>>,
    _tasks: JoinSet<()>,
}

impl ZooKeeperCoordinator {
    /// Connects in the background and waits a few seconds for the first session. Without one, calls fail as unavailable
    /// until it is established.
    ///
    /// # Errors
    /// [`CoordinatorError::InvalidArgument`] if the options are invalid, or the server is too old.
    pub async fn open(options: ZooKeeperOptions) -> Result<Self, CoordinatorError> {
        options.check()?;
        let timeout = options.timeout;
        let session = Arc::new(Session::new(options));
        let mut tasks = JoinSet::new();
        tasks.spawn(listen::listen(session.clone()));
        tasks.spawn(janitor::clean(session.clone()));
        let key_locks = (0..KEY_LOCK_STRIPES).map(|_| Mutex::new(())).collect();
        let coordinator = Self { session: session.clone(), key_locks, _tasks: tasks };
        // A later session is fine: `Lost` is sent once it is established.
        tokio::time::timeout(timeout, session.connected()).await.unwrap_or(Ok(()))?;
        Ok(coordinator)
    }

    /// Reads a key, applies `operation`, and writes the key back; repeats this after a conflict. With `create`, a
    /// missing key is created.
    async fn change<T: Default>(
        &self,
        key: &str,
        create: bool,
        operation: impl Fn(&mut KeyState, &mut u64) -> Result<(T, Vec<WaiterGrant>), CoordinatorError>,
    ) -> Result<T, CoordinatorError> {
        let mut hasher = DefaultHasher::new();
        key.hash(&mut hasher);
        let key_lock = &self.key_locks[(hasher.finish() % KEY_LOCK_STRIPES as u64) as usize];
        let path = record::path(key);
        let work = async {
            let _guard = key_lock.lock().await;
            let client = self.session.client()?;
            loop {
                // The server answers a session's requests in order, so both take one round trip.
                let (synced, found) = tokio::join!(client.sync(&path), client.get_data(&path));
                synced.map_err(session::unavailable)?;
                let (data, stat) = match found {
                    Ok(found) => found,
                    Err(Error::NoNode) if create => {
                        self.session.ensure_znode(&client, &path).await?;
                        continue;
                    }
                    Err(Error::NoNode) => return Ok(T::default()),
                    Err(error) => return Err(session::unavailable(error)),
                };
                let mut record = Record::read(&data)?;
                let before = record.state.clone();
                let mut token = record.last_token(&stat);
                let (answer, waiter_grants) = operation(&mut record.state, &mut token)?;
                if record.state == before {
                    return Ok(answer);
                }
                record.record_grants(token, waiter_grants);
                match client.set_data(&path, &record.write()?, Some(stat.version)).await {
                    Ok(_) => return Ok(answer),
                    Err(Error::BadVersion | Error::NoNode) => {}
                    Err(error) => return Err(session::unavailable(error)),
                }
            }
        };
        self.session.with_timeout(work).await
    }
}

#[async_trait]
impl Coordinator for ZooKeeperCoordinator {
    async fn acquire(&self, request: AcquireRequest) -> Result<AcquireOutcome, CoordinatorError> {
        check_request(&request.key, &request.request)?;
        let answer = self.change(&request.key, true, |state, token| {
            let outcome = state.acquire(request.limit, &request.request, request.wait, token);
            let (answer, waiter_grants) = outcome.map_err(|_| CoordinatorError::TooManyWaiters)?;
            Ok((Some(answer), waiter_grants))
        });
        Ok(answer.await?.unwrap_or(AcquireOutcome::NoneFree))
    }

    async fn release(&self, key: &str, request: &str) -> Result<(), CoordinatorError> {
        check_request(key, request)?;
        self.change(key, false, |state, token| Ok(((), state.release(request, token)))).await
    }

    async fn restore(&self, key: &str, limit: u32, holders: &[PermitHolder]) -> Result<(), CoordinatorError> {
        check_holders(key, holders)?;
        self.change(key, true, |state, token| Ok(((), state.restore(limit, holders, token)))).await
    }

    async fn holders(&self, key: &str) -> Result<Vec<(String, Grant)>, CoordinatorError> {
        check_name("key", key)?;
        self.change(key, false, |state, _| Ok((state.holders(), Vec::new()))).await
    }

    fn grants(&self) -> GrantStream {
        self.session.grant_broadcaster.subscribe()
    }

    async fn health_check(&self) -> Result<(), CoordinatorError> {
        let request = async {
            let client = self.session.client()?;
            client.check_stat("/").await.map(drop).map_err(session::unavailable)
        };
        self.session.with_timeout(request).await
    }
}
