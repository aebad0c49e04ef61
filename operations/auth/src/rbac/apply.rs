//! Writes role definitions to the store, and updates the roles that a user has through groups.
//!
//! Each operation commits one batch: readers see the old state or the new one, and repeating it changes nothing.

use std::collections::{BTreeMap, BTreeSet};

pub use api::rbac::Applied;
use model::{AppliedManifest, GroupMapping, Id, Resource, Role, RoleAssignment, Team, Teams, User, Versioned};
use store::{Batch, Query, Store, StoreError, StoreExt};

use super::definitions::{Definitions, UserFile, check};
use super::shares::shared_action;
use super::teams::{check_released_packs, check_teams, group_assignments};
use super::{DefinitionError, SYSTEM_ADMIN, SYSTEM_ROLES, stored_teams};

/// Maximum number of retries after a conflict with a concurrent change.
const MAX_CONFLICT_RETRIES: u32 = 5;

/// Error that prevented definitions from being applied; the store is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    #[error(transparent)]
    Definitions(#[from] DefinitionError),
    #[error("the roles were changed concurrently by another request")]
    Superseded,
    #[error(transparent)]
    Store(#[from] StoreError),
}

pub fn mapping_id(group: &str) -> Id {
    Id::of_content(format!("group_mapping:{group}").as_bytes())
}

pub fn role_id(name: &str) -> Id {
    Id::of_content(format!("role:{name}").as_bytes())
}

pub async fn ensure_system_roles(store: &dyn Store) -> Result<(), StoreError> {
    if store.count_all::<Role>(&Query::eq("system", true)).await? == SYSTEM_ROLES.len() as u64 {
        return Ok(());
    }
    let mut batch = Batch::new();
    for name in SYSTEM_ROLES {
        let (id, name) = (role_id(name), name.to_owned());
        batch.insert_or_ignore(&Role { id, description: name.clone(), name, system: true, grants: Vec::new() });
    }
    store.commit(batch).await.map(drop)
}

/// Replaces roles, local assignments and mappings by those of the definitions, and updates the users that they define.
/// Assignments that come from groups stay, and so do direct ones as long as their role does.
pub async fn apply(store: &dyn Store, definitions: &Definitions) -> Result<Applied, ApplyError> {
    apply_to_version(store, definitions, None).await
}

/// Like [`apply`], but fails with [`ApplyError::Superseded`] if the definitions don't have the [`version`] `expected`.
pub async fn apply_to_version(
    store: &dyn Store,
    definitions: &Definitions,
    expected: Option<u64>,
) -> Result<Applied, ApplyError> {
    check(definitions)?;
    ensure_system_roles(store).await?;
    let mut tries = 0;
    loop {
        let version = version(store).await?;
        if expected.is_some_and(|expected| version.as_ref().is_none_or(|version| version.rev != expected)) {
            return Err(ApplyError::Superseded);
        }
        let (mut batch, applied) = plan(store, definitions).await?;
        if batch.is_empty() {
            return Ok(applied);
        }
        if let Some(version) = &version {
            batch.update(version);
        }
        match store.commit(batch).await {
            // Another process applied definitions at the same time: compare again.
            Err(StoreError::Stale { .. } | StoreError::Duplicate { .. }) if tries < MAX_CONFLICT_RETRIES => tries += 1,
            outcome => return Ok(outcome.map(|_| applied)?),
        }
    }
}

/// Creates or replaces the team with this name, or deletes it if `team` is `None`. With `expected`, fails with
/// [`ApplyError::Superseded`] unless the stored team has that revision.
pub async fn set_team(
    store: &dyn Store,
    name: &str,
    team: Option<&Team>,
    expected: Option<u64>,
) -> Result<(), ApplyError> {
    ensure_system_roles(store).await?;
    let mut tries = 0;
    loop {
        let mut batch = Batch::new();
        if let Some(version) = version(store).await? {
            batch.update(&version);
        }
        let stored = store.find_all::<Team>(&Query::all()).await?;
        let (old, others): (Vec<_>, Vec<_>) = stored.into_iter().partition(|stored| stored.name == name);
        if expected.is_some() && expected != old.first().map(|old| old.rev) {
            return Err(ApplyError::Superseded);
        }
        let after: Teams = others.into_iter().map(|other| other.doc).chain(team.cloned()).collect();
        check_teams(&after)?;
        check_released_packs(store, &after).await?;
        replace(old.into_iter(), team.cloned().into_iter(), &mut batch);
        match store.commit(batch).await {
            Err(StoreError::Stale { .. }) if tries < MAX_CONFLICT_RETRIES => tries += 1,
            outcome => return Ok(outcome.map(drop)?),
        }
    }
}

/// Returns the document whose revision changes with the definitions: this role is read first and written together with
/// them, so that of two concurrent changes the later one conflicts. `None` before anything was applied.
pub async fn version(store: &dyn Store) -> Result<Option<Versioned<Role>>, StoreError> {
    store.find_first::<Role>(&Query::eq("name", SYSTEM_ADMIN)).await
}

/// Returns what [`apply`] would change, and changes nothing.
pub async fn preview(store: &dyn Store, definitions: &Definitions) -> Result<Applied, ApplyError> {
    check(definitions)?;
    Ok(plan(store, definitions).await?.1)
}

/// Returns the writes that make the store as the definitions say.
async fn plan(store: &dyn Store, definitions: &Definitions) -> Result<(Batch, Applied), ApplyError> {
    let (mut batch, mut done) = (Batch::new(), Applied::default());
    let old = store.find_all::<Role>(&Query::all()).await?.into_iter().filter(|role| !role.system);
    let files = definitions.roles.iter().filter(|file| file.enabled);
    let roles = files.map(|file| Role {
        id: role_id(&file.name),
        name: file.name.clone(),
        description: file.description.clone().unwrap_or_default(),
        system: false,
        grants: file.permission_grants.clone(),
    });
    (done.roles_changed, done.roles_removed) = replace(old, roles, &mut batch);

    let has_role = |row: &RoleAssignment| {
        SYSTEM_ROLES.contains(&row.role.as_str())
            || shared_action(row).is_some()
            || definitions.roles.iter().any(|file| file.enabled && file.name == row.role)
    };
    let mut old = store.find_all::<RoleAssignment>(&Query::all()).await?;
    old.retain(|row| if row.is_direct() { !has_role(&row.doc) } else { !row.is_remote });
    (done.assignments_added, done.assignments_removed) =
        replace(old.into_iter(), wanted_assignments(definitions), &mut batch);

    let old = store.find_all::<GroupMapping>(&Query::all()).await?.into_iter();
    let mappings = definitions.mappings.iter().map(|file| GroupMapping {
        id: mapping_id(&file.group),
        group: file.group.clone(),
        roles: file.roles.clone(),
        source: file.file_path.clone(),
        description: file.description.clone().unwrap_or_default(),
        enabled: file.enabled,
    });
    (done.mappings_changed, done.mappings_removed) = replace(old, mappings, &mut batch);

    if let Some(teams) = &definitions.teams {
        let after: Teams = teams.iter().cloned().map(Team::from).collect();
        check_released_packs(store, &after).await?;
        let old = store.find_all::<Team>(&Query::all()).await?.into_iter();
        let (changed, removed) = replace(old, after.iter().cloned(), &mut batch);
        (done.teams_changed, done.teams_removed) = ((changed > 0).then_some(changed), (removed > 0).then_some(removed));
    }

    // Users that no file defines stay, because most users are created by their first login.
    for file in &definitions.users {
        let found = store.find_first::<User>(&Query::eq("name", file.username.as_str())).await?;
        let user = defined_user(file, found.as_ref());
        done.users_changed += usize::from(write(found, user, &mut batch));
    }
    let manifests = store.find_all::<AppliedManifest>(&Query::all()).await?;
    let managed: BTreeSet<Id> =
        manifests.iter().flat_map(|one| &one.resources).filter_map(|one| one.document).collect();
    let overwritten = batch.writes.iter().filter(|write| managed.contains(&write.id())).count();
    done.managed_by_manifests = (overwritten > 0).then_some(overwritten);
    Ok((batch, done))
}

/// Replaces the old documents by the wanted ones; returns the numbers of changed and removed documents. Ids are derived
/// from what a document is about, so the documents are matched by id.
fn replace<T: Resource + PartialEq>(
    old: impl Iterator<Item = Versioned<T>>,
    wanted: impl Iterator<Item = T>,
    batch: &mut Batch,
) -> (usize, usize) {
    let mut old: BTreeMap<Id, Versioned<T>> = old.map(|row| (row.doc.id(), row)).collect();
    let wanted: BTreeMap<Id, T> = wanted.map(|doc| (doc.id(), doc)).collect();
    let mut changed = 0;
    for (id, doc) in wanted {
        changed += usize::from(write(old.remove(&id), doc, batch));
    }
    for id in old.keys() {
        batch.delete::<T>(*id, None);
    }
    (changed, old.len())
}

/// Inserts the document, or updates the stored one. Returns `false` if it is stored already. Another login of the same
/// user may insert the same assignment.
fn write<T: Resource + PartialEq>(stored: Option<Versioned<T>>, doc: T, batch: &mut Batch) -> bool {
    match stored {
        Some(stored) if stored.doc == doc => return false,
        Some(stored) => batch.update(&Versioned { rev: stored.rev, doc }),
        None => batch.insert_or_ignore(&doc),
    };
    true
}

fn wanted_assignments(definitions: &Definitions) -> impl Iterator<Item = RoleAssignment> {
    let files = definitions.assignments.iter().filter(|file| file.enabled);
    files.flat_map(|file| {
        file.roles.iter().map(|role| RoleAssignment {
            id: RoleAssignment::derive_id(&file.username, role, &file.file_path),
            user: file.username.clone(),
            role: role.clone(),
            source: file.file_path.clone(),
            description: file.description.clone().unwrap_or_default(),
            is_remote: false,
        })
    })
}

/// Returns the user as a file defines it. The subject at an identity provider is kept, which the first sign-on has
/// recorded under the provider's URL.
fn defined_user(file: &UserFile, stored: Option<&Versioned<User>>) -> User {
    let nicknames = file.nicknames.iter().map(|(origin, name)| (origin.clone(), name.as_str().into()));
    let noted = stored.into_iter().flat_map(|user| user.nicknames.clone()).filter(|(origin, _)| origin.contains("://"));
    User {
        id: stored.map_or_else(|| Id::of_content(format!("user:{}", file.username).as_bytes()), |user| user.id),
        name: file.username.clone(),
        is_service: file.is_service,
        nicknames: noted.chain(nicknames).collect(),
        presence: stored.and_then(|user| user.presence),
        provider_access: stored.and_then(|user| user.provider_access.clone()),
        account: stored.map(|user| user.account.clone()).unwrap_or_default(),
    }
}

/// Replaces the roles that a user has through groups by those that the mappings give these groups; called at each
/// login. Local assignments stay, and mappings to unknown roles are skipped. Returns `true` if anything changed.
pub async fn sync_groups(store: &dyn Store, user: &str, groups: &[String]) -> Result<bool, StoreError> {
    let known: BTreeSet<String> =
        store.find_all::<Role>(&Query::all()).await?.into_iter().map(|role| role.doc.name).collect();
    let mut wanted = group_assignments(&stored_teams(store).await?, user, groups);
    for mapping in store.find_all::<GroupMapping>(&Query::all()).await? {
        if !mapping.enabled || !groups.contains(&mapping.group) {
            continue;
        }
        for role in &mapping.roles {
            if !known.contains(role) {
                tracing::warn!(role, source = mapping.source, "a group is mapped to a role that doesn't exist");
                continue;
            }
            wanted.push(RoleAssignment {
                id: RoleAssignment::derive_id(user, role, &mapping.source),
                user: user.to_owned(),
                role: role.clone(),
                source: mapping.source.clone(),
                description: mapping.description.clone(),
                is_remote: true,
            });
        }
    }
    let old = store.find_all::<RoleAssignment>(&Query::eq("user", user)).await?;
    let mut batch = Batch::new();
    replace(old.into_iter().filter(|row| row.is_remote), wanted.into_iter(), &mut batch);
    if batch.is_empty() {
        return Ok(false);
    }
    store.commit(batch).await?;
    Ok(true)
}
