//! The definitions that apply, and a user's roles, read back from the store.

use std::collections::{BTreeMap, BTreeSet};

use model::access::team::GROUP_PREFIX;
use model::{GroupMapping, Key, Principal, Role, RoleAssignment, Team, Teams, User};
use store::{Condition, Order, Query, Store, StoreError, StoreExt};

use super::definitions::{AssignmentFile, Definitions, MappingFile, RoleFile, UserFile};
use super::shares::{self, shared_action};
use super::teams::{members_with, team_roles};

/// Returns the roles that are assigned to a user, and those of the user's teams and shares.
pub async fn roles_of(store: &dyn Store, user: &str) -> Result<Vec<Role>, StoreError> {
    roles_with_teams(store, user, &stored_teams(store).await?).await
}

/// Like [`roles_of`], for a caller that already has the stored teams.
pub async fn roles_with_teams(store: &dyn Store, user: &str, teams: &Teams) -> Result<Vec<Role>, StoreError> {
    let mut assignments = store.find_all::<RoleAssignment>(&Query::eq("user", user)).await?;
    if user == Principal::SENSOR_USER {
        assignments
            .extend(store.find_all::<RoleAssignment>(&Query::eq("user", Principal::SENSOR_CONTAINER_USER)).await?);
    }
    let of_stored = assignments.iter().filter(|assignment| shared_action(assignment).is_none());
    let names = of_stored.map(|assignment| Key::from(assignment.role.as_str())).collect();
    let roles = store.find_all::<Role>(&Query::filter(Condition::In("name", names))).await?;
    let assignments: Vec<_> = assignments.into_iter().map(|row| row.doc).collect();
    let of_teams = team_roles(teams, user, &assignments);
    let of_shares = assignments.iter().filter_map(shared_action).map(shares::role);
    Ok(roles.into_iter().map(|role| role.doc).chain(of_teams).chain(of_shares).collect())
}

/// Returns the users who have one of the roles; `None` if a directory's group has one, because its members aren't known.
pub async fn role_holders(store: &dyn Store, roles: &[String]) -> Result<Option<BTreeSet<String>>, StoreError> {
    let teams = stored_teams(store).await?;
    let mut holders = BTreeSet::from_iter(roles.iter().flat_map(|role| members_with(&teams, role)).cloned());
    let is_mapped = |mapping: &MappingFile| mapping.enabled && mapping.roles.iter().any(|role| roles.contains(role));
    if holders.iter().any(|member| member.starts_with(GROUP_PREFIX)) || mappings(store).await?.iter().any(is_mapped) {
        return Ok(None);
    }
    let assignments = store.find_all::<RoleAssignment>(&Query::all()).await?;
    holders.extend(assignments.into_iter().filter(|row| roles.contains(&row.role)).map(|row| row.doc.user));
    Ok(Some(holders))
}

/// Returns all teams in the order of their names.
pub async fn stored_teams(store: &dyn Store) -> Result<Teams, StoreError> {
    let teams = store.find_all::<Team>(&Query::all().order(Order::Asc("name"))).await?;
    Ok(teams.into_iter().map(|team| team.doc).collect())
}

/// Returns definitions that change nothing when they are applied. They lack files that are switched off, and users of
/// whom a file says nothing but the name.
pub async fn stored_definitions(store: &dyn Store) -> Result<Definitions, StoreError> {
    let teams = stored_teams(store).await?;
    Ok(Definitions {
        roles: roles(store).await?,
        assignments: assignments(store).await?,
        mappings: mappings(store).await?,
        users: users(store).await?,
        teams: (!teams.is_empty()).then(|| teams.iter().cloned().map(Into::into).collect()),
    })
}

async fn roles(store: &dyn Store) -> Result<Vec<RoleFile>, StoreError> {
    let roles = store.find_all::<Role>(&Query::all().order(Order::Asc("name"))).await?;
    let file = |role: Role| RoleFile {
        name: role.name,
        description: described(role.description),
        enabled: true,
        permission_grants: role.grants,
    };
    Ok(roles.into_iter().filter(|role| !role.system).map(|role| file(role.doc)).collect())
}

async fn mappings(store: &dyn Store) -> Result<Vec<MappingFile>, StoreError> {
    let mappings = store.find_all::<GroupMapping>(&Query::all().order(Order::Asc("group"))).await?;
    let file = |mapping: GroupMapping| MappingFile {
        group: mapping.group,
        description: described(mapping.description),
        enabled: mapping.enabled,
        roles: mapping.roles,
        file_path: mapping.source,
    };
    Ok(mappings.into_iter().map(|mapping| file(mapping.doc)).collect())
}

async fn users(store: &dyn Store) -> Result<Vec<UserFile>, StoreError> {
    let users = store.find_all::<User>(&Query::all().order(Order::Asc("name"))).await?;
    Ok(users.into_iter().filter_map(|user| defined(user.doc)).collect())
}

fn described(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

/// Returns one file for each user, without the roles that come from groups or were assigned directly.
async fn assignments(store: &dyn Store) -> Result<Vec<AssignmentFile>, StoreError> {
    let query = Query::all().order(Order::Asc("user")).order(Order::Asc("role"));
    let mut files: BTreeMap<String, AssignmentFile> = BTreeMap::new();
    for row in store.find_all::<RoleAssignment>(&query).await? {
        let RoleAssignment { user, role, source, description, is_remote, .. } = row.doc;
        if is_remote || source == RoleAssignment::DIRECT_SOURCE {
            continue;
        }
        let file = files.entry(user.clone()).or_insert_with(|| AssignmentFile {
            username: user,
            description: described(description),
            enabled: true,
            roles: Vec::new(),
            file_path: source,
        });
        if !file.roles.contains(&role) {
            file.roles.push(role);
        }
    }
    Ok(files.into_values().collect())
}

/// Returns the user's file, if it says more than the name. Subjects at identity providers aren't part of it: the first
/// sign-on has recorded them.
fn defined(user: User) -> Option<UserFile> {
    let nicknames = user.nicknames.into_iter().filter(|(origin, _)| !origin.contains("://"));
    let nicknames: BTreeMap<String, String> =
        nicknames.filter_map(|(origin, name)| Some((origin, name.as_str()?.to_owned()))).collect();
    let says_more = user.is_service || !nicknames.is_empty();
    says_more.then_some(UserFile { username: user.name, description: None, is_service: user.is_service, nicknames })
}
