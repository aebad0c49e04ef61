//! The tokens of actions that still run after their user was disabled or removed. They can read, so that the action can
//! finish. Only a cleanup can still decrypt and change datastore keys, for example to release a lock.

use auth::ResourceKind;
use domain::Services;
use domain::executions::basis::purpose::is_in_cleanup;
use domain::executions::start::blocked_users;
use model::Execution;
use store::StoreExt;

use super::Identity;
use crate::http::{ApiError, Result, RouteAccess};

/// Returns 403 if the token's user is blocked. Called for the requests that change something or read secrets.
pub async fn require_active_user(services: &Services, identity: &Identity, access: RouteAccess) -> Result<()> {
    let Some(reason) = blocked_users::refusal_of(services, &identity.user).await? else { return Ok(()) };
    if matches!(access, RouteAccess::CheckedByHandler(permission) if permission.kind() == ResourceKind::KeyValuePair)
        && let Some(id) = identity.execution
        && let Some(execution) = services.store.read::<Execution>(id).await?
        && is_in_cleanup(services, &execution).await?
    {
        return Ok(());
    }
    Err(ApiError::forbidden(reason.to_string()))
}
