//! Teams as shorthand for grants: each membership is a role, which is computed from the team and never stored.

mod grants;
mod release;
mod roles;
mod validation;

pub(super) use grants::TeamGrants;
pub use grants::TeamScope;
pub use release::check_released_packs;
pub(super) use roles::{HARMLESS_ACTIONS, group_assignments, includes_role, is_team_role, members_with};
pub use roles::{member_roles, named_members, names_team, team_roles};
pub use validation::check_teams;
