//! Stores an offered execution together with its claim.

use std::sync::Arc;

use model::{Claim, Execution, RunnerInfo, Status, Versioned};
use serde_json::Value;
use store::{Batch, StoreError, StoreExt, WriteOutcome};

use super::claim::Start;
use crate::executions::StoredExecution;
use crate::executions::admit::admitted::publish_request;
use crate::executions::admit::direct_start::Offer;
use crate::executions::record::update::{is_read_often, publish_write};
use crate::{DomainError, Result, Services};

impl Offer {
    pub fn execution(&self) -> &Execution {
        &self.requested
    }

    /// Stores the execution as [`claim`](crate::executions::claim()) would leave it, or with an `outcome` as
    /// [`claim_and_finish`](crate::executions::claim_and_finish) would. Returns `None` if it may not start now, or exists
    /// already. The requester gets an error too; [`Self::find_claimed`] tells whether the write took effect all the same.
    pub async fn claim(
        &mut self,
        services: &Services,
        claim: Claim,
        runner_info: RunnerInfo,
        outcome: Option<(Status, Value)>,
    ) -> Result<Option<StoredExecution>, StoreError> {
        let (answer, claimed) = match self.insert(services, claim, runner_info, outcome).await {
            Ok(claimed) => (Ok(()), Some(claimed)),
            Err(DomainError::Store(error)) => (Err(error), None),
            // It is held, delayed or canceled once it is stored.
            Err(_) => return Ok(None),
        };
        if let Some(requester) = self.answer.take() {
            // The requester may no longer wait.
            let _ = requester.send(answer.clone());
        }
        answer.map(|()| claimed)
    }

    async fn insert(
        &self,
        services: &Services,
        claim: Claim,
        runner_info: RunnerInfo,
        outcome: Option<(Status, Value)>,
    ) -> Result<StoredExecution> {
        let start = Start::check(services, &self.requested, claim, runner_info, outcome).await?;
        let mut claimed = Versioned::clone(&self.requested);
        start.apply(&mut claimed.doc, services.now())?;
        let mut batch = Batch { is_read_often: is_read_often(&claimed), ..Batch::new() };
        #[expect(clippy::disallowed_methods, reason = "this is admission")]
        batch.insert_admitted(&claimed.doc);
        if services.store.commit(batch).await?.contains(&WriteOutcome::AlreadyExists) {
            return Err(DomainError::Superseded(format!("{} was requested before", claimed.id)));
        }
        Ok(self.publish(services, claimed).await)
    }

    /// Returns the execution if [`Self::claim`] has stored it although it failed with `error`. The write isn't repeated,
    /// or a request that was refused during an outage would run after it.
    pub async fn find_claimed(
        &self,
        services: &Services,
        claim: &Claim,
        error: &StoreError,
    ) -> Result<Option<StoredExecution>, StoreError> {
        if matches!(error, StoreError::Unavailable(_)) {
            // The write may still be queued, and this one is answered after it.
            services.store.health_check().await?;
        }
        match services.store.read::<Execution>(self.requested.id).await? {
            // An earlier request with the same id has an earlier time.
            Some(found)
                if found.start_timestamp == self.requested.start_timestamp && found.claim.as_ref() == Some(claim) =>
            {
                Ok(Some(self.publish(services, found).await))
            }
            _ => Ok(None),
        }
    }

    /// Publishes the same events as a request and a claim that were stored one after the other.
    async fn publish(&self, services: &Services, claimed: Versioned<Execution>) -> StoredExecution {
        let claimed = Arc::new(claimed);
        publish_request(services, &self.requested);
        publish_write(services, &claimed, self.requested.status, self.requested.log.len()).await;
        claimed
    }
}
