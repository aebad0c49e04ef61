//! Expires inquiries that got no response within the default time to live. Recovery expires those with a deadline.

use domain::DomainError;
use domain::executions::wait::inquiry;
use model::{Execution, Status};
use store::{Query, StoreExt};

use super::{Collector, Result};

impl Collector {
    /// Expires overdue inquiries, if the settings say so, and returns how many. A response that arrives first wins.
    pub(super) async fn inquiries(&self) -> Result<u64> {
        if !self.settings.purge_inquiries {
            return Ok(0);
        }
        let query = Query::eq("status", Status::Pending).limit(self.settings.batch);
        let (mut ended, mut after) = (0, None);
        while let Some(page) = self.services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            for waiting in page.iter().filter(|execution| execution.runner_type == inquiry::RUNNER) {
                match self.expire(waiting).await {
                    Ok(true) => ended += 1,
                    Ok(false) | Err(DomainError::Superseded(_) | DomainError::NotFound(_)) => {}
                    Err(DomainError::Store(error)) => return Err(error.into()),
                    Err(error) => tracing::warn!(execution = %waiting.id, %error, "can't expire the inquiry"),
                }
            }
            self.pace(page.len() as u64).await?;
        }
        Ok(ended)
    }

    async fn expire(&self, waiting: &Execution) -> Result<bool, DomainError> {
        let asked = inquiry::read(&self.services, waiting).await?;
        if waiting.expires_at.is_some() || !asked.is_expired(waiting.start_timestamp, self.services.now()) {
            return Ok(false);
        }
        inquiry::expire(&self.services, waiting).await?;
        Ok(true)
    }
}
