//! Reads the [`Facts`] on which the start of work depends. In the usual case, this reads only caches.

use model::{Action, Block, DroppedAction, Execution, User};
use store::{Query, StoreExt};

use super::{approval_policy, changes};
use crate::access::acting;
use crate::access::action_token::OPERATOR;
use crate::access::rights::{UserRights, require_execute};
use crate::executions::basis::Basis;
use crate::executions::basis::decision::{ActionState, Facts};
use crate::executions::record::kinds;
use crate::{Denial, DomainError, Result, Services};

/// Maximum number of times that the renaming of an action is followed.
const MAX_RENAMINGS: usize = 100;

/// Returns the facts for which an execution can be refused.
pub(crate) async fn standing(services: &Services, basis: &Basis<'_>, execution: &Execution) -> Result<Facts> {
    // An approval in front of an execution ends with it.
    if kinds::is_guard(execution) {
        return Ok(Facts::default());
    }
    let mut facts = Facts { action: action_state(services, basis).await?, ..Facts::default() };
    // Blocking a user ends the requests that are stored by then. A retry, for example, is stored later.
    if let Some(user) = basis.requester.filter(|_| basis.has_waited) {
        facts.requester_block = Box::pin(block_of(services, user)).await?;
    }
    if let Some(rights) = services.rbac.current_rights().await? {
        facts.lost_right = reason(Box::pin(check_rights(services, rights, execution)).await)?;
    }
    facts.hosts = Box::pin(super::hosts::state(services, basis.purpose, execution)).await?;
    Ok(facts)
}

/// Adds the facts for which people are asked. Fails with [`DomainError::Invalid`] if the record of an approval is gone.
pub(crate) async fn add_approvals(services: &Services, execution: &Execution, facts: &mut Facts) -> Result<()> {
    if execution.status.is_unclaimed() && execution.awaited_approvals.is_empty() && !kinds::is_guard(execution) {
        facts.approval_policy = approval_policy::guarding(services, execution).await?;
        facts.protections = super::hosts::protection::before_start(services, execution, services.now()).await?;
        if !execution.consents().is_empty() {
            facts.drift = Box::pin(changes::since_consents(services, execution)).await?;
        }
    }
    Ok(())
}

/// Turns a failed check into its reason.
pub(crate) fn reason(checked: Result<()>) -> Result<Option<String>> {
    match checked {
        Err(error @ DomainError::Store(_)) => Err(error),
        checked => Ok(checked.err().map(|error| error.to_string())),
    }
}

pub(crate) async fn block_of(services: &Services, name: &str) -> Result<Option<Block>> {
    // The node itself asks under these names, even if a user has one of them too.
    if name == OPERATOR || name == services.settings.system_user {
        return Ok(None);
    }
    Ok(services.store.find_first::<User>(&Query::eq("name", name)).await?.and_then(|user| user.account.block))
}

pub(crate) async fn action_state(services: &Services, basis: &Basis<'_>) -> Result<ActionState> {
    Ok(match services.catalog.action(basis.action).await? {
        Some(action) if !action.enabled => ActionState::Disabled,
        Some(action) if action.is_callable_from(basis.calling_pack) => ActionState::Callable,
        Some(_) => ActionState::Internal,
        None => Box::pin(state_of_unregistered(services, basis.action)).await?,
    })
}

async fn state_of_unregistered(services: &Services, action: &str) -> Result<ActionState> {
    let dropped = services.store.find_first::<DroppedAction>(&Query::eq("ref", action)).await?;
    Ok(match dropped.filter(|dropped| dropped.cutoff().is_some()) {
        Some(dropped) if !is_dropped_enabled(services, &dropped).await? => ActionState::Withdrawn,
        Some(dropped) if dropped.removed_at.is_some() => ActionState::PackRemoved,
        Some(_) => ActionState::Dropped,
        None => ActionState::Deleted,
    })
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
        require_execute(services, user.as_principal(), execution.registered_action()).await?;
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
