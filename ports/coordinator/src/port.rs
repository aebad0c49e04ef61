//! The port that adapters implement.

use std::collections::HashSet;
use std::fmt::Debug;

use async_trait::async_trait;

use crate::grant_broadcast::{Grant, GrantStream};

/// Maximum length of a key or request name in bytes. Callers hash longer names.
pub const MAX_NAME_BYTES: usize = 512;
/// Maximum number of requests that wait for one key.
pub const MAX_WAITERS: usize = 100_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcquireRequest {
    pub key: String,
    /// Maximum number of permits of the key at a time; with 0 every request waits. The latest request's limit applies
    /// from then on: a higher one grants permits to waiters at once, while permits above a lower one stay until they
    /// are released.
    pub limit: u32,
    /// Identifies the request: repeating it never takes a second permit.
    pub request: String,
    /// Wait if no permit is free. A waiter that repeats its request without `wait` loses its place.
    pub wait: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AcquireOutcome {
    Granted(Grant),
    /// The request waits; its grant will arrive from [`Coordinator::grants`].
    Queued,
    /// No permit is free, and the request doesn't wait.
    NoneFree,
}

/// A holder and its slot as recorded in the store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PermitHolder {
    pub request: String,
    pub slot: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CoordinatorError {
    /// The coordinator can't be reached or doesn't reply in time. Work that needs a permit must wait.
    #[error("the coordinator is unavailable: {0}")]
    Unavailable(String),
    /// A name is empty or too long, or two holders have the same slot or name.
    #[error("{0}")]
    InvalidArgument(String),
    /// The key has [`MAX_WAITERS`] waiters.
    #[error("too many waiters for this permit")]
    TooManyWaiters,
    #[error("the coordinator is closed")]
    Closed,
}

impl CoordinatorError {
    /// Returns `true` if the same call may succeed later.
    pub const fn is_retryable(&self) -> bool {
        matches!(self, Self::Unavailable(_) | Self::TooManyWaiters)
    }
}

/// Grants permits.
///
/// Calls are linearizable. While the coordinator keeps its data, at most `limit` permits of a key are granted under
/// that limit, waiters are served in order as soon as a permit is free, and each token is higher than all earlier ones
/// of its key.
#[async_trait]
pub trait Coordinator: Send + Sync + Debug {
    /// Requests a permit. Idempotent: a holder gets its grant again, a waiter keeps its place.
    async fn acquire(&self, request: AcquireRequest) -> Result<AcquireOutcome, CoordinatorError>;

    /// Releases a permit or removes a waiter; an unknown request is no error. Waiters get the permits that become free.
    async fn release(&self, key: &str, request: &str) -> Result<(), CoordinatorError>;

    /// Makes these the only holders of the key. Slots may lie above the limit. Other waiters keep their places and get
    /// the permits that are free. A holder on the same slot as before keeps its token; new tokens continue to grow.
    async fn restore(&self, key: &str, limit: u32, holders: &[PermitHolder]) -> Result<(), CoordinatorError>;

    /// Requests that hold the key's permits, by slot.
    async fn holders(&self, key: &str) -> Result<Vec<(String, Grant)>, CoordinatorError>;

    /// Like [`holders`](Self::holders), but cheap enough to poll, and not linearizable. The answer reflects this node's
    /// completed calls and the grants that it has received. It doesn't prove that the coordinator is available.
    async fn recent_holders(&self, key: &str) -> Result<Vec<(String, Grant)>, CoordinatorError> {
        self.holders(key).await
    }

    /// Subscribes to the grants of all waiting requests from now on.
    fn grants(&self) -> GrantStream;

    /// Checks that the coordinator works, for the readiness probe.
    async fn health_check(&self) -> Result<(), CoordinatorError>;
}

/// Checks the length of a key or request name.
pub fn check_name(what: &str, name: &str) -> Result<(), CoordinatorError> {
    match name.len() {
        1..=MAX_NAME_BYTES => Ok(()),
        0 => Err(CoordinatorError::InvalidArgument(format!("the {what} has no name"))),
        length => Err(CoordinatorError::InvalidArgument(format!(
            "the name of the {what} has {length} bytes, more than the limit of {MAX_NAME_BYTES}"
        ))),
    }
}

pub fn check_request(key: &str, request: &str) -> Result<(), CoordinatorError> {
    check_name("key", key)?;
    check_name("request", request)
}

pub fn check_holders(key: &str, holders: &[PermitHolder]) -> Result<(), CoordinatorError> {
    check_name("key", key)?;
    let (mut slots, mut requests) = (HashSet::new(), HashSet::new());
    for holder in holders {
        check_name("request", &holder.request)?;
        if !slots.insert(holder.slot) || !requests.insert(&holder.request) {
            return Err(CoordinatorError::InvalidArgument(format!(
                "slot {} of a key or its holder is given twice",
                holder.slot
            )));
        }
    }
    Ok(())
}
