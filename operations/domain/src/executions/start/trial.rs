//! Asks the start decision about work that nobody has requested.

use model::{Action, PoolName, Principal};

use crate::access::acting::principal_of_pack;
use crate::access::rights::require_execute;
use crate::executions::admit::facts;
use crate::executions::basis::Basis;
use crate::executions::basis::decision::{Facts, decide};
use crate::{Denial, Result, Services};

/// Returns the reason why a user's request for an action wouldn't start, whatever its parameters are.
pub async fn refusal_of_request(services: &Services, user: &str, action: &Action) -> Result<Option<String>> {
    refusal(services, &Basis::of_request(user, &action.reference), action).await
}

/// Likewise for a task that `author` has written into a workflow of `pack`.
pub async fn refusal_of_task(
    services: &Services,
    author: Principal<'_>,
    pack: &str,
    action: &Action,
) -> Result<Option<String>> {
    let basis = Basis {
        principal: author,
        requester: None,
        calling_pack: Some(pack),
        is_task: true,
        ..Basis::of_request("", &action.reference)
    };
    refusal(services, &basis, action).await
}

async fn refusal(services: &Services, basis: &Basis<'_>, action: &Action) -> Result<Option<String>> {
    let mut facts = Facts {
        action: facts::action_state(services, basis).await?,
        lost_right: facts::reason(require_rights(services, basis.principal, action).await)?,
        ..Facts::default()
    };
    if let Some(user) = basis.requester {
        facts.requester_block = facts::block_of(services, user).await?;
    }
    Ok(decide(basis, facts).refusal())
}

async fn require_rights(services: &Services, caller: Principal<'_>, action: &Action) -> Result<()> {
    require_execute(services, caller, &action.reference).await?;
    // The pool of a template isn't known before the request.
    let pool = action.pool.clone().or(services.catalog.pack_pool(&action.pack).await?);
    let pool: Option<PoolName> = pool.and_then(|name| crate::executions::pools::parse(&name).ok());
    let (Some(rights), Some(pool)) = (services.rbac.rights(), pool.filter(|pool| !pool.is_default())) else {
        return Ok(());
    };
    let user = principal_of_pack(services, &action.pack).await?.unwrap_or_else(|| caller.into());
    if rights.can_use_pool(user.as_principal(), &pool).await? {
        Ok(())
    } else {
        Err(Denial::Pool { user: user.to_string(), pool }.into())
    }
}
