//! The in-process adapter, for tests and single nodes.

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::Mutex;

use crate::grant_broadcast::{Grant, GrantBroadcaster, GrantEvent, GrantStream};
use crate::key_state::{KeyState, WaiterGrant};
use crate::port::{
    AcquireOutcome, AcquireRequest, Coordinator, CoordinatorError, PermitHolder, check_holders, check_name,
    check_request,
};

/// A coordinator whose state is under one lock, which makes it linearizable. Clones share the state, as nodes share a
/// server.
#[derive(Debug, Clone, Default)]
pub struct LocalCoordinator {
    memory: Arc<Mutex<Memory>>,
    grant_broadcaster: GrantBroadcaster,
}

#[derive(Debug, Default)]
struct Memory {
    keys: HashMap<String, KeyState>,
    token: u64,
    unavailable: bool,
}

impl LocalCoordinator {
    pub fn new() -> Self {
        Self::default()
    }

    /// Loses all data, like a server that is wiped. Tokens start again.
    pub fn wipe(&self) {
        {
            let mut memory = self.memory.lock();
            memory.keys.clear();
            memory.token = 0;
        }
        self.grant_broadcaster.send(GrantEvent::Lost);
    }

    /// Makes every call fail as unavailable, or succeed again.
    pub fn set_available(&self, available: bool) {
        let was = std::mem::replace(&mut self.memory.lock().unavailable, !available);
        if was && available {
            self.grant_broadcaster.send(GrantEvent::Lost);
        }
    }

    fn with_key_state<T>(
        &self,
        key: &str,
        operation: impl FnOnce(&mut KeyState, &mut u64) -> Result<(T, Vec<WaiterGrant>), CoordinatorError>,
    ) -> Result<T, CoordinatorError> {
        let mut memory = self.memory.lock();
        memory.check()?;
        let Memory { keys, token, .. } = &mut *memory;
        let state = keys.entry(key.to_owned()).or_default();
        let outcome = operation(state, token);
        if state.is_idle() {
            keys.remove(key);
        }
        let (answer, waiter_grants) = outcome?;
        // Sent under the lock, so that subscribers receive grants in order.
        for (request, grant) in waiter_grants {
            self.grant_broadcaster.send(GrantEvent::Granted { key: key.to_owned(), request, grant });
        }
        Ok(answer)
    }
}

impl Memory {
    fn check(&self) -> Result<(), CoordinatorError> {
        match self.unavailable {
            true => Err(CoordinatorError::Unavailable("switched off".to_owned())),
            false => Ok(()),
        }
    }
}

#[async_trait]
impl Coordinator for LocalCoordinator {
    async fn acquire(&self, request: AcquireRequest) -> Result<AcquireOutcome, CoordinatorError> {
        check_request(&request.key, &request.request)?;
        self.with_key_state(&request.key, |state, token| {
            state
                .acquire(request.limit, &request.request, request.wait, token)
                .map_err(|_| CoordinatorError::TooManyWaiters)
        })
    }

    async fn release(&self, key: &str, request: &str) -> Result<(), CoordinatorError> {
        check_request(key, request)?;
        self.with_key_state(key, |state, token| Ok(((), state.release(request, token))))
    }

    async fn restore(&self, key: &str, limit: u32, holders: &[PermitHolder]) -> Result<(), CoordinatorError> {
        check_holders(key, holders)?;
        self.with_key_state(key, |state, token| Ok(((), state.restore(limit, holders, token))))
    }

    async fn holders(&self, key: &str) -> Result<Vec<(String, Grant)>, CoordinatorError> {
        check_name("key", key)?;
        self.with_key_state(key, |state, _| Ok((state.holders(), Vec::new())))
    }

    fn grants(&self) -> GrantStream {
        self.grant_broadcaster.subscribe()
    }

    async fn health_check(&self) -> Result<(), CoordinatorError> {
        self.memory.lock().check()
    }
}
