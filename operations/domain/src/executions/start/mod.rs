//! The check before each claim. Anything may have changed while an execution waited.

pub mod affected;
pub mod blocked_users;
pub mod trial;

use bus::Queue;
use futures::future::BoxFuture;
use model::{Action, Execution, Versioned};

use crate::executions::StoredExecution;
use crate::executions::admit::{choices, facts, hosts, renewal};
use crate::executions::basis::Basis;
use crate::executions::basis::decision::{Verdict, decide};
use crate::executions::control::hold;
use crate::executions::record::update::{NOT_STARTED, refuse};
use crate::executions::wait::{permits, window};
use crate::{DomainError, Result, Services};

/// Fails with [`DomainError::Superseded`] if an execution may not start now. It then waits again, or has ended with the
/// reason.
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
    let mut verdict = judge(services, execution).await?;
    if let Some(Verdict::Refuse(_)) = verdict {
        // The node that admitted it may be ahead of this one.
        services.catalog.forget::<Action>();
        services.catalog.forget::<model::Host>();
        services.rbac.refresh();
        verdict = judge(services, execution).await?;
    }
    match verdict {
        Some(Verdict::Start) => {
            if execution.was_delayed() {
                Box::pin(choices::require_current(services, execution)).await?;
            }
            return permits::require_held(services, execution).await;
        }
        Some(Verdict::Wait) => {
            services.enqueue_execution(Queue::Schedule, Box::pin(review_window(services, execution)).await?).await
        }
        Some(Verdict::Reselect(selection)) => {
            services
                .enqueue_execution(Queue::Schedule, Box::pin(hosts::reselect(services, execution, selection)).await?)
                .await
        }
        Some(Verdict::Ask(_)) | None => Box::pin(renewal::review(services, execution.id)).await?,
        Some(Verdict::Refuse(reason)) => {
            Box::pin(refuse(services, execution.id, &format!("{NOT_STARTED}{reason}"))).await?
        }
    }
    Err(DomainError::Superseded(format!("{} may not start now", execution.id)))
}

/// Returns the error for an adopted attempt that hasn't started anything and is no longer allowed to. A reason to wait
/// is an error too, because a claimed attempt can't go back to waiting.
pub async fn refusal_of_late_start(services: &Services, execution: &Execution) -> Result<Option<String>> {
    let reason = match Box::pin(judge(services, execution)).await? {
        Some(Verdict::Start) => return Ok(None),
        Some(Verdict::Refuse(reason)) => reason,
        Some(Verdict::Wait | Verdict::Reselect(_) | Verdict::Ask(_)) | None => {
            "Its node was lost just before the start, and its window, hosts or approved content have changed since."
                .to_owned()
        }
    };
    Ok(Some(format!("{NOT_STARTED}{reason}")))
}

/// Returns `None` if the verdict depends on the record of an approval that is gone.
async fn judge(services: &Services, execution: &Execution) -> Result<Option<Verdict>> {
    let basis = Basis::of(services, execution).await?;
    let mut facts = facts::standing(services, &basis, execution).await?;
    match facts::add_approvals(services, execution, &mut facts).await {
        Err(DomainError::Invalid(_)) => return Ok(decide(&basis, facts).refusal().map(Verdict::Refuse)),
        read => read?,
    }
    facts.is_window_closed = window::is_closed(services, execution).await?;
    Ok(Some(decide(&basis, facts)))
}

/// Applies the current window to a stored execution, which then has to be scheduled again. While it waits, it asks at once
/// for an approval that it lacks. May be repeated.
pub async fn review_window(services: &Services, execution: &Execution) -> Result<StoredExecution> {
    let reviewed = window::review(services, execution).await?;
    if reviewed.awaited_window(services.now()).is_some()
        && let Some(Verdict::Ask(_)) | None = Box::pin(judge(services, &reviewed)).await?
    {
        Box::pin(renewal::review(services, reviewed.id)).await?;
    }
    Ok(reviewed)
}

/// Fails a waiting execution if the verdict refuses it, and then returns `true`.
async fn end_if_refused(services: &Services, execution: &Execution, verdict: Verdict) -> Result<bool> {
    let Some(reason) = verdict.refusal() else { return Ok(false) };
    match Box::pin(refuse(services, execution.id, &format!("{NOT_STARTED}{reason}"))).await {
        Err(DomainError::NotFound(_)) => Ok(false),
        refused => refused.map(|()| true),
    }
}
