//! The check before each claim. Anything may have changed while an execution waited.

use futures::future::BoxFuture;
use model::{Execution, Versioned};

use super::{choices, hold, permits, window};
use crate::executions::admit::{recheck, renewal};
use crate::{Result, Services};

/// Fails with [`Superseded`](crate::DomainError::Superseded) if an execution may not start now. It then waits again, or has
/// ended with the reason.
pub(crate) fn require_startable<'a>(
    services: &'a Services,
    execution: &'a Versioned<Execution>,
) -> BoxFuture<'a, Result<()>> {
    // With the type erased, the checks aren't compiled again into each crate that claims executions.
    Box::pin(check(services, execution))
}

async fn check(services: &Services, execution: &Versioned<Execution>) -> Result<()> {
    hold::require_active_workflows(services, execution).await?;
    // A workflow that is claimed again has passed the rest.
    if !execution.status.is_unclaimed() {
        return Ok(());
    }
    recheck::require_admissible(services, execution).await?;
    renewal::require_covered(services, execution).await?;
    window::require_open(services, execution).await?;
    if execution.was_delayed() {
        Box::pin(choices::require_current(services, execution)).await?;
    }
    permits::require_held(services, execution).await
}
