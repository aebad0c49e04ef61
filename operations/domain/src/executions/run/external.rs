//! Executions that an outside system works on. No runner holds them. Recovery enqueues them for a runner each time when it is
//! to ask the system how the work stands, so they outlast restarts and the loss of nodes.

use std::time::Duration;

use model::{Execution, ExternalWork, Object, Status, Versioned};

use super::remote_work::STOP_TIMEOUT;
use crate::executions::StoredExecution;
use crate::executions::record::update::{require_attempt, update_known};
use crate::{DomainError, Result, Services};

/// Delay before the first question. It doubles with each one, up to [`MAX_DELAY`].
const INITIAL_DELAY: Duration = Duration::from_secs(2);
const MAX_DELAY: Duration = Duration::from_secs(60);

/// Returns `true` if an outside system works on the execution.
pub fn is_external(execution: &Execution) -> bool {
    execution.external.is_some()
        && execution.claim.is_none()
        && matches!(execution.status, Status::Running | Status::Canceling)
}

/// Leaves a claimed execution to an outside system, where `reference` finds the work.
pub async fn hand_over(
    services: &Services,
    claimed: &Versioned<Execution>,
    reference: &Object,
) -> Result<StoredExecution> {
    update_known(services, claimed, |execution, now| {
        require_attempt(execution, claimed)?;
        execution.claim = None;
        execution.external = Some(ExternalWork { reference: reference.clone(), checks: 0 });
        execution.check_at = Some(now.saturating_add(INITIAL_DELAY));
        Ok(())
    })
    .await
}

/// Begins a question about the work, and sets the time of the next one, which is asked if this one isn't answered with the
/// end of the work. Fails with [`DomainError::Superseded`] if no question is due: another runner asks it, or the work is
/// over.
pub async fn next_check(services: &Services, known: &Versioned<Execution>) -> Result<StoredExecution> {
    update_known(services, known, |execution, now| {
        let is_due = is_external(execution) && execution.check_at.is_none_or(|at| at <= now);
        let Some(work) = execution.external.as_mut().filter(|_| is_due) else {
            return Err(DomainError::Superseded(format!("no poll of {} is due", execution.id)));
        };
        work.checks = work.checks.saturating_add(1);
        let checks = work.checks;
        let delay = if execution.lost_node().is_some() { STOP_TIMEOUT + delay(checks) } else { delay(checks) };
        execution.check_at = Some(now.saturating_add(delay));
        Ok(())
    })
    .await
}

fn delay(checks: u32) -> Duration {
    INITIAL_DELAY.saturating_mul(2_u32.saturating_pow(checks)).min(MAX_DELAY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_grow_to_the_longest() {
        let delays: Vec<u64> = [0, 1, 2, 3, 4, 5, u32::MAX].map(|checks| delay(checks).as_secs()).to_vec();
        assert_eq!(delays, [2, 4, 8, 16, 32, 60, 60]);
    }
}
