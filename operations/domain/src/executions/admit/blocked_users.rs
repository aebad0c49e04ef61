//! Requests of disabled and removed users don't start, with or without RBAC. Their rules and started workflows continue.

use model::{Block, Execution, Id, Status, User};
use store::{Condition, Query, StoreExt};

use super::recheck;
use crate::access::action_token::OPERATOR;
use crate::{DomainError, Result, Services};

/// Returns the reason why an execution can't start, if it is the request of a blocked user.
pub(super) async fn find_refusal(services: &Services, execution: &Execution) -> Result<Option<DomainError>> {
    let is_request = execution.parent.is_none() && execution.cause.is_none();
    let Some(name) = execution.user().filter(|_| is_request) else { return Ok(None) };
    refusal_of(services, name).await
}

/// Returns the reason why a user can't request executions, if the user is blocked.
pub async fn refusal_of(services: &Services, name: &str) -> Result<Option<DomainError>> {
    // The node itself asks under these names, even if a user has one of them too.
    if name == OPERATOR || name == services.settings.system_user {
        return Ok(None);
    }
    let user = services.store.find_first::<User>(&Query::eq("name", name)).await?;
    let change = match user.and_then(|user| user.account.block) {
        Some(Block::Disabled) => "disabled",
        Some(Block::Removed) => "removed",
        None => return Ok(None),
    };
    Ok(Some(DomainError::Invalid(format!("User \"{name}\" was {change}."))))
}

/// Fails the waiting requests of a user who was just blocked, so that nobody is asked to approve them. Returns their ids.
pub async fn end_requests(services: &Services, name: &str) -> Result<Vec<Id>> {
    let waiting = Condition::In("status", Status::NOT_STARTED.iter().map(|status| status.as_str().into()).collect());
    let query = Query::eq("user", name).and(waiting).and(Condition::Absent("parent"));
    let (mut ended, mut after, before) = (Vec::new(), None, budget::Budget::mark());
    while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
        for execution in page {
            let Some(reason) = find_refusal(services, &execution).await? else { continue };
            match Box::pin(recheck::refuse(services, execution.id, &reason)).await {
                Ok(()) => ended.push(execution.id),
                Err(DomainError::NotFound(_)) => {}
                Err(error) => return Err(error),
            }
        }
        before.refund();
    }
    Ok(ended)
}
