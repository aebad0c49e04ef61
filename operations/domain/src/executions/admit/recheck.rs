//! Checks that stored work would still be admitted. In the usual case, this reads only caches.
//!
//! | admission reads | the start requires |
//! |---|---|
//! | the action | it exists, is enabled, and is open to its caller. A dropped one still serves workflows and queued work |
//! | the requester's account | it is neither disabled nor removed |
//! | the rights of the requester, authors and editor | they may run the action, and use its pool |
//! | teams, their offers and uses | its team exists and may use the pool; the caller's team exists and may run the action |
//!
//! A cleanup needs none of these rights, and outlasts the removal of its pack. Policies and choices can make an execution
//! wait again, so they are checked in [`wait`](crate::executions::wait).

use model::{Action, DroppedAction, Execution, Id, OwnedPrincipal, Principal, Status};
use store::{Query, StoreExt};

use super::Work;
use crate::access::acting;
use crate::access::rights::{UserRights, require_execute};
use crate::executions::record::ancestors::is_in_cleanup;
use crate::executions::record::update::{advance, set_error, update};
use crate::executions::wait::approval;
use crate::{Denial, DomainError, Result, Services};

/// Start of the error of an execution that is no longer admitted.
pub(crate) const NOT_STARTED: &str = "Not started. ";
/// Maximum number of times that the renaming of an action is followed.
const MAX_RENAMINGS: usize = 100;

/// Returns the users for [`Execution::admitted_for`]. Teams aren't among them: they are looked up by their packs.
pub(super) async fn entitled_users(services: &Services, work: &Work<'_>) -> Result<Vec<OwnedPrincipal>> {
    let Some(rights) = services.rbac.rights() else { return Ok(Vec::new()) };
    let (action, users): (&str, Vec<Principal<'_>>) = match work {
        Work::Call(call) => {
            (&call.action, Vec::from_iter(call.requester.user().or(call.context.user.as_deref()).map(Principal::parse)))
        }
        Work::Rerun(rerun) => (
            &rerun.original.action,
            Vec::from_iter(rerun.requester.user().or(rerun.context.user.as_deref()).map(Principal::parse)),
        ),
        Work::Task(task) => {
            let edit = task.parent.continuation.as_ref().filter(|_| task.parent.task_input.contains_key(task.name));
            let editor = edit.and_then(|continuation| continuation.editor.as_deref());
            let authors =
                task.parent.authors.iter().map(OwnedPrincipal::as_principal).filter(|author| !author.is_team());
            (task.action, authors.chain(editor.map(Principal::parse)).collect())
        }
        Work::Retry(retry) => return Ok(retry.original.admitted_for.clone()),
        Work::Rule(_) => return Ok(Vec::new()),
    };
    let mut entitled = Vec::new();
    for user in users {
        // An administrator or a route may ask in the name of a user who lacks the right.
        if rights.can_execute(user, action).await? {
            entitled.push(user.into());
        }
    }
    Ok(entitled)
}

/// Fails with [`DomainError::Superseded`] if an execution wouldn't be admitted any more. It has then failed with the reason.
pub(crate) async fn require_admissible(services: &Services, execution: &Execution) -> Result<()> {
    if find_refusal(services, execution).await?.is_none() {
        return Ok(());
    }
    // The node that admitted it may be ahead of this one.
    services.catalog.forget::<Action>();
    services.rbac.refresh();
    let Some(refusal) = find_refusal(services, execution).await? else { return Ok(()) };
    Box::pin(refuse(services, execution.id, &refusal)).await?;
    Err(DomainError::Superseded(format!("{} is no longer admitted", execution.id)))
}

/// Fails an execution, unless it has started.
pub(crate) async fn refuse(services: &Services, id: Id, reason: &DomainError) -> Result<()> {
    let refused = update(services, id, |execution, now| {
        if !execution.status.is_unclaimed() {
            return Ok(false);
        }
        set_error(execution, &format!("{NOT_STARTED}{reason}"));
        advance(execution, Status::Failed, now).map(|()| true)
    });
    refused.await.map(drop)
}

pub(crate) async fn find_refusal(services: &Services, execution: &Execution) -> Result<Option<DomainError>> {
    // An approval in front of an execution ends with it.
    if execution.runner_type == approval::RUNNER && execution.parent.is_some() && execution.workflow_execution.is_none()
    {
        return Ok(None);
    }
    if let Some(problem) = problem_of_action(services, execution).await? {
        return Ok(Some(DomainError::Invalid(format!("Action \"{}\" {problem}.", execution.action))));
    }
    // Blocking a user ends the requests that are stored by then. A retry, for example, is stored later.
    if execution.was_delayed()
        && let Some(refusal) = Box::pin(super::blocked_users::find_refusal(services, execution)).await?
    {
        return Ok(Some(refusal));
    }
    let Some(rights) = services.rbac.current_rights().await? else { return Ok(None) };
    match Box::pin(check_rights(services, rights, execution)).await {
        Ok(()) => Ok(None),
        Err(error @ DomainError::Store(_)) => Err(error),
        Err(refusal) => Ok((!Box::pin(is_in_cleanup(services, execution)).await?).then_some(refusal)),
    }
}

async fn problem_of_action(services: &Services, execution: &Execution) -> Result<Option<&'static str>> {
    Ok(match services.catalog.action(&execution.action).await? {
        Some(action) if !action.enabled => Some("was disabled"),
        Some(action) => (!action.is_callable_from(execution.calling_pack())).then_some("has become internal"),
        None => Box::pin(problem_of_dropped(services, execution)).await?,
    })
}

async fn problem_of_dropped(services: &Services, execution: &Execution) -> Result<Option<&'static str>> {
    let dropped = services.store.find_first::<DroppedAction>(&Query::eq("ref", execution.action.as_str())).await?;
    let dropped = dropped.filter(|dropped| dropped.cutoff().is_some());
    if let Some(dropped) = &dropped
        && !is_dropped_enabled(services, dropped).await?
    {
        return Ok(Some("was disabled or deleted"));
    }
    let can_run = match dropped {
        Some(dropped) if dropped.removed_at.is_some() => is_in_cleanup(services, execution).await?,
        // A deployment must not lose the events that arrive during it.
        Some(_) => execution.parent.is_some() || !execution.was_delayed(),
        None => false,
    };
    Ok((!can_run).then_some("was removed or renamed"))
}

/// Returns `false` if an action was disabled when its pack dropped it, or is disabled or deleted under its new name.
pub async fn is_dropped_enabled(services: &Services, dropped: &DroppedAction) -> Result<bool> {
    let (mut is_enabled, mut next) = (dropped.action.enabled, dropped.renamed_to.clone());
    for _ in 0..MAX_RENAMINGS {
        let Some(name) = next.filter(|_| is_enabled) else { break };
        let query = Query::eq("ref", name.as_str());
        // The catalog may not know the new name yet.
        if let Some(action) = services.store.find_first::<Action>(&query).await? {
            return Ok(action.enabled);
        }
        let Some(later) = services.store.find_first::<DroppedAction>(&query).await? else { return Ok(false) };
        (is_enabled, next) = (later.action.enabled && later.cutoff().is_some(), later.doc.renamed_to);
    }
    Ok(is_enabled)
}

async fn check_rights(services: &Services, rights: &dyn UserRights, execution: &Execution) -> Result<()> {
    let mut execution = acting::current(services, execution).await?;
    let teams = rights.teams().await?;
    if let Some(team) = acting::joined_team(&teams, &execution) {
        super::acting_team::require_joinable(services, team, &execution).await?;
        acting::join_team(team, execution.to_mut());
    }
    if let Some(team) = acting::removed_team(&teams, &execution) {
        return Err(DomainError::Invalid(format!("Team \"{team}\" was removed.")));
    }
    let mut users = execution.admitted_for.clone();
    if let Some(pack) = execution.calling_pack().or_else(|| execution.cause.as_ref()?.rule_ref.split('.').next()) {
        users.extend(acting::principal_of_pack(services, pack).await?);
    }
    for user in &users {
        require_execute(services, user.as_principal(), &execution.action).await?;
    }
    if execution.pool.is_default() {
        return Ok(());
    }
    if let Some(team) = execution.context.acting_team() {
        // Unless the request names the pool, only the team's rights count.
        if !execution.is_pool_requested {
            users.clear();
        }
        users.push(team.into());
    }
    for user in users {
        if !rights.can_use_pool(user.as_principal(), &execution.pool).await? {
            return Err(Denial::Pool { user: user.to_string(), pool: execution.pool.clone() }.into());
        }
    }
    Ok(())
}
