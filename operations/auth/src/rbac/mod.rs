//! Role-based access control: users are assigned roles, and roles grant permissions, globally or on one resource.
//!
//! [`Grants::can`] and [`Grants::can_on`] alone decide what a user may do.

pub mod apply;
pub mod definitions;
pub mod direct;
pub mod explain;
pub mod grants;
pub mod hosts;
pub mod permissions;
pub mod shares;
pub mod stored;
pub mod teams;
#[cfg(test)]
mod tests;
mod warnings;

pub use apply::{Applied, ApplyError, apply, ensure_system_roles, sync_groups};
pub use definitions::{DefinitionError, Definitions};
pub use explain::find_reason;
pub use grants::{Grants, Target};
pub use permissions::{Permission, ResourceKind};
pub use stored::{roles_of, roles_with_teams, stored_definitions, stored_teams};
pub use teams::TeamScope;
pub use warnings::role_warnings;

/// Role that grants everything. Like the other system roles, it can't be edited.
pub const SYSTEM_ADMIN: &str = "system_admin";
pub const ADMIN: &str = "admin";
pub const OBSERVER: &str = "observer";
pub const SYSTEM_ROLES: [&str; 3] = [SYSTEM_ADMIN, ADMIN, OBSERVER];
