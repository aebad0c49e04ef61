//! Requests of disabled and removed users don't start, with or without RBAC. Their rules and started workflows continue.

use model::{Execution, Id, Status};
use store::{Condition, Query, StoreExt};

use crate::executions::admit::facts;
use crate::executions::basis::Basis;
use crate::executions::basis::decision::{Facts, decide, describe_block};
use crate::{DomainError, Result, Services};

/// Returns the reason why a user can't request executions, if the user is blocked.
pub async fn refusal_of(services: &Services, name: &str) -> Result<Option<DomainError>> {
    Ok(facts::block_of(services, name).await?.map(|block| DomainError::Invalid(describe_block(name, block))))
}

/// Fails the waiting requests of a user who was just blocked, so that nobody is asked to approve them. Returns their ids.
pub async fn end_requests(services: &Services, name: &str) -> Result<Vec<Id>> {
    let requester_block = facts::block_of(services, name).await?;
    let waiting = Condition::In("status", Status::NOT_STARTED.iter().map(|status| status.as_str().into()).collect());
    let query = Query::eq("user", name).and(waiting).and(Condition::Absent("parent"));
    let (mut ended, mut after, before) = (Vec::new(), None, budget::Budget::mark());
    while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
        for execution in page {
            let verdict =
                decide(&Basis::of(services, &execution).await?, Facts { requester_block, ..Facts::default() });
            ended.extend(super::end_if_refused(services, &execution, verdict).await?.then_some(execution.id));
        }
        before.refund();
    }
    Ok(ended)
}
