//! The coordination port on the group, which needs no other server. Permits are changed by commands, and grants are
//! published as this node applies the log.
//!
//! Every call except [`Coordinator::recent_holders`] and [`Coordinator::health_check`] is a command in the log, which
//! makes calls linearizable on every node.

use async_trait::async_trait;
use coordinator::port::{check_holders, check_name, check_request};
use coordinator::{
    AcquireOutcome, AcquireRequest, Coordinator, CoordinatorError, Grant, GrantStream, KeyState, PermitHolder,
};

use super::{RaftGroup, unexpected};
use crate::error::RaftError;
use crate::state::{Command, CommandError, PermitRecord, Response};

#[async_trait]
impl Coordinator for RaftGroup {
    async fn acquire(&self, acquire_request: AcquireRequest) -> Result<AcquireOutcome, CoordinatorError> {
        check_request(&acquire_request.key, &acquire_request.request)?;
        let AcquireRequest { key, limit, request, wait } = acquire_request;
        match self.inner.propose(Command::AcquirePermit { key, limit, request, wait }).await {
            Ok(Response::PermitGrant { token, slot }) => Ok(AcquireOutcome::Granted(Grant { slot, token })),
            Ok(Response::Queued { .. }) => Ok(AcquireOutcome::Queued),
            Err(RaftError::Refused(CommandError::Busy)) => Ok(AcquireOutcome::NoneFree),
            Ok(response) => Err(unexpected(&response).into()),
            Err(error) => Err(error.into()),
        }
    }

    async fn release(&self, key: &str, request: &str) -> Result<(), CoordinatorError> {
        check_request(key, request)?;
        self.inner.propose(Command::ReleasePermit { key: key.to_owned(), request: request.to_owned() }).await?;
        Ok(())
    }

    async fn restore(&self, key: &str, limit: u32, holders: &[PermitHolder]) -> Result<(), CoordinatorError> {
        check_holders(key, holders)?;
        let holders = holders.iter().map(|holder| (holder.request.clone(), holder.slot)).collect();
        self.inner.propose(Command::RestorePermits { key: key.to_owned(), limit, holders }).await?;
        Ok(())
    }

    async fn holders(&self, key: &str) -> Result<Vec<(String, Grant)>, CoordinatorError> {
        check_name("key", key)?;
        match self.inner.propose(Command::InspectPermits { key: key.to_owned() }).await? {
            Response::Holders(holders) => {
                let grant = |PermitRecord { request, slot, token }| (request, Grant { slot, token });
                Ok(holders.into_iter().map(grant).collect())
            }
            other => Err(unexpected(&other).into()),
        }
    }

    async fn recent_holders(&self, key: &str) -> Result<Vec<(String, Grant)>, CoordinatorError> {
        check_name("key", key)?;
        let core = self.inner.live_core()?;
        Ok(core.reader.with(|applied| applied.state.keys.get(key).map(KeyState::holders).unwrap_or_default()))
    }

    fn grants(&self) -> GrantStream {
        self.inner.notifier.grants.subscribe()
    }

    async fn health_check(&self) -> Result<(), CoordinatorError> {
        Ok(Self::health_check(self)?)
    }
}

impl From<RaftError> for CoordinatorError {
    fn from(error: RaftError) -> Self {
        match error {
            RaftError::Refused(CommandError::TooManyWaiters) => Self::TooManyWaiters,
            RaftError::Refused(refusal) => Self::InvalidArgument(refusal.to_string()),
            RaftError::Stopped => Self::Closed,
            other => Self::Unavailable(other.to_string()),
        }
    }
}
