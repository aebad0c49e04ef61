//! The shares of an action end with it, so that a later action with its name is shared with nobody.

use auth::rbac::shares::role_name;
use domain::{Result, Services};
use model::RoleAssignment;
use store::{Query, StoreExt};

use super::unregister::remove;

/// Returns the shares of an action, sorted by user.
pub async fn find(services: &Services, action: &str) -> Result<Vec<RoleAssignment>> {
    let query = Query::eq("role", role_name(action).as_str());
    let mut rows = services.store.find_all::<RoleAssignment>(&query).await?;
    // The store of a transaction can't sort.
    rows.sort_by(|a, b| a.user.cmp(&b.user));
    Ok(rows.into_iter().map(|row| row.doc).filter(RoleAssignment::is_direct).collect())
}

/// Names the users who lose these shares of a removed action.
pub fn warning(action: &str, shares: &[RoleAssignment]) -> Option<String> {
    let users = Vec::from_iter(shares.iter().map(|share| share.user.as_str())).join(", ");
    (!shares.is_empty()).then(|| format!("Action {action} is removed, so it is no longer shared with: {users}"))
}

/// Deletes the shares in the transaction that removes their action.
pub(super) async fn delete(services: &Services, action: &str) -> Result<()> {
    for share in find(services, action).await? {
        remove::<RoleAssignment>(services, share.id).await?;
    }
    Ok(())
}
