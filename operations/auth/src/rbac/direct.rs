//! Direct assignments, which administrators make one by one instead of in definitions.

use model::RoleAssignment;
use store::{Batch, Order, Query, Store, StoreError, StoreExt};

use super::apply::version;
use super::shares::shared_action;
use super::{ADMIN, Definitions, SYSTEM_ADMIN, ensure_system_roles};

/// Descriptions of the assignments that are made when RBAC is turned on.
pub const FOR_ADMINISTRATOR: &str = "Administers Squall";
pub const FOR_RULES: &str = "Runs the actions of rules and schedules";
pub const FOR_SENSORS: &str = "Runs sensors";

fn is_from_switch(assignment: &RoleAssignment) -> bool {
    [FOR_ADMINISTRATOR, FOR_RULES, FOR_SENSORS].contains(&assignment.description.as_str())
}

pub fn is_admin_role(role: &str) -> bool {
    [ADMIN, SYSTEM_ADMIN].contains(&role)
}

/// Returns a batch that conflicts with every later change of the definitions, and with other such batches.
pub async fn guarded_batch(store: &dyn Store) -> Result<Batch, StoreError> {
    ensure_system_roles(store).await?;
    let mut batch = Batch::new();
    if let Some(version) = version(store).await? {
        batch.update(&version);
    }
    Ok(batch)
}

/// Returns a warning for each role that a user has directly, although the definitions don't assign it. The roles that
/// keep the installation working are reported only if the definitions give their users other ones.
pub async fn kept_warnings(store: &dyn Store, definitions: &Definitions) -> Result<Vec<String>, StoreError> {
    let direct = Query::eq("source", RoleAssignment::DIRECT_SOURCE).order(Order::Asc("user"));
    let is_expected = |row: &RoleAssignment| {
        let mut files =
            definitions.assignments.iter().filter(|file| file.enabled && file.username == row.user).peekable();
        (is_from_switch(row) && files.peek().is_none()) || files.any(|file| file.roles.contains(&row.role))
    };
    let rows = store.find_all::<RoleAssignment>(&direct).await?;
    Ok(rows.iter().filter(|row| !is_expected(&row.doc)).filter_map(|row| kept_warning(&row.doc)).collect())
}

/// Says that an assignment outlasts the definitions; `None` for a share, and for an assignment that doesn't.
pub fn kept_warning(assignment: &RoleAssignment) -> Option<String> {
    let RoleAssignment { user, role, .. } = assignment;
    (assignment.is_direct() && shared_action(assignment).is_none()).then(|| {
        format!("{user} keeps the directly assigned role {role}; `st2 rbac unassign {user} {role}` removes it")
    })
}
