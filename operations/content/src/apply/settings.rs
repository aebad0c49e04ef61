//! The documents that a manifest defines: their names, and the batches that write and restore them.

use auth::rbac::apply::ApplyError;
use domain::{DomainError, Result, Services, datastore};
use model::pack::apply::{Journal, ManagedKind, Setting, SettingChange};
use model::{AppliedManifest, Id, KeyValue, PackDeployment, Resource, Teams};
use store::{Batch, StoreExt};

/// Evaluates the expression with the document of a setting, whatever its type.
macro_rules! with_document {
    ($setting:expr, |$document:ident| $body:expr) => {
        match $setting {
            Setting::Config($document) => $body,
            Setting::Overrides($document) => $body,
            Setting::Key($document) => $body,
            Setting::Role($document) => $body,
            Setting::Assignment($document) => $body,
            Setting::Mapping($document) => $body,
            Setting::Team($document) => $body,
            Setting::Host($document) => $body,
            Setting::SshKey($document) => $body,
        }
    };
}

pub fn id(setting: &Setting) -> Id {
    with_document!(setting, |document| document.id)
}

pub fn identity(setting: &Setting) -> (ManagedKind, String) {
    match setting {
        Setting::Config(config) => (ManagedKind::Config, config.pack.clone()),
        Setting::Overrides(overrides) => (ManagedKind::Overrides, overrides.pack.clone()),
        Setting::Key(pair) => (ManagedKind::Key, pair.name.clone()),
        Setting::Role(role) => (ManagedKind::Role, role.name.clone()),
        Setting::Assignment(row) => (ManagedKind::Assignment, format!("{}: {}", row.user, row.role)),
        Setting::Mapping(mapping) => (ManagedKind::Mapping, mapping.group.clone()),
        Setting::Team(team) => (ManagedKind::Team, team.name.clone()),
        Setting::Host(host) => (ManagedKind::Host, host.name.clone()),
        Setting::SshKey(key) => (ManagedKind::SshKey, key.name.clone()),
    }
}

pub fn is_access_control(setting: &Setting) -> bool {
    matches!(setting, Setting::Role(_) | Setting::Assignment(_) | Setting::Mapping(_) | Setting::Team(_))
}

fn subject(change: &SettingChange) -> Option<&Setting> {
    change.after.as_ref().or(change.before.as_ref())
}

/// Returns the batch that makes the changes. Fails if a document is no longer as the plan found it.
pub async fn forward(services: &Services, changes: &[SettingChange]) -> Result<Batch> {
    let mut batch = Batch::new();
    for change in changes {
        if !replace(services, &mut batch, change.before.as_ref(), change.after.as_ref()).await?
            && let Some((kind, name)) = subject(change).map(identity)
        {
            let text = format!("Another request has changed {} \"{name}\" in the meantime.", kind.as_str());
            return Err(DomainError::Superseded(text));
        }
    }
    if changes.iter().filter_map(subject).any(is_access_control) {
        auth::rbac::ensure_system_roles(&*services.store).await?;
        if let Some(version) = auth::rbac::apply::version(&*services.store).await? {
            batch.update(&version);
        }
        check_teams(services, changes).await?;
    }
    Ok(batch)
}

/// Fails if the teams of the plan conflict with what was stored since.
async fn check_teams(services: &Services, changes: &[SettingChange]) -> Result<()> {
    let mut teams = Vec::from_iter(auth::rbac::stored_teams(&*services.store).await?.iter().cloned());
    for change in changes {
        if let Some(Setting::Team(team)) = subject(change) {
            teams.retain(|stored| stored.name != team.name);
            teams.extend(change.after.is_some().then(|| team.clone()));
        }
    }
    check_new_teams(services, &Teams::from_iter(teams)).await
}

/// Fails unless these teams can replace the stored ones.
pub async fn check_new_teams(services: &Services, teams: &Teams) -> Result<()> {
    auth::rbac::teams::check_teams(teams).map_err(DomainError::invalid)?;
    auth::rbac::teams::check_released_packs(&*services.store, teams).await.map_err(|error| match error {
        ApplyError::Store(error) => error.into(),
        ApplyError::Definitions(_) | ApplyError::Superseded => DomainError::invalid(error),
    })
}

/// Returns the batch that undoes the changes. Documents that others have changed since stay as they are.
pub async fn backward(services: &Services, changes: &[SettingChange]) -> Result<Batch> {
    let mut batch = Batch::new();
    for change in changes {
        replace(services, &mut batch, change.after.as_ref(), change.before.as_ref()).await?;
    }
    Ok(batch)
}

/// Adds the write that replaces one document by the other. Returns `false` if the store doesn't have `from`.
async fn replace(services: &Services, batch: &mut Batch, from: Option<&Setting>, to: Option<&Setting>) -> Result<bool> {
    let rev = match from {
        Some(from) => with_document!(from, |document| revision_if_stored(services, document).await?),
        None => None,
    };
    match (from, rev, to) {
        (Some(_), None, _) => return Ok(false),
        (_, _, Some(to)) => with_document!(to, |document| put(batch, document, rev)),
        (Some(from), _, None) => with_document!(from, |document| delete(batch, document, rev)),
        (None, _, None) => {}
    }
    Ok(true)
}

async fn revision_if_stored<T: Resource + PartialEq>(services: &Services, document: &T) -> Result<Option<u64>> {
    let stored = services.store.read::<T>(document.id()).await?;
    Ok(stored.filter(|stored| stored.doc == *document).map(|stored| stored.rev))
}

fn put<T: Resource>(batch: &mut Batch, document: &T, rev: Option<u64>) {
    match rev {
        Some(rev) => batch.update(&model::Versioned { rev, doc: document.clone() }),
        None => batch.insert(document),
    };
}

fn delete<T: Resource>(batch: &mut Batch, document: &T, rev: Option<u64>) {
    batch.delete::<T>(document.id(), rev);
}

/// Tells all nodes that the documents have changed.
pub fn publish(services: &Services, journal: &Journal) {
    fn one<T: Resource>(services: &Services, document: &T) {
        services.publish_change::<T>(document.id());
    }
    let changes = journal.early.iter().chain(&journal.late);
    changes.filter_map(subject).for_each(|setting| with_document!(setting, |document| one(services, document)));
}

/// Dispatches the triggers for committed changes of keys.
pub async fn dispatch_key_triggers(services: &Services, journal: &Journal) {
    fn key(setting: Option<&Setting>) -> Option<&KeyValue> {
        if let Setting::Key(pair) = setting? { Some(pair) } else { None }
    }
    for change in journal.early.iter().chain(&journal.late) {
        match (key(change.before.as_ref()), key(change.after.as_ref())) {
            (old, Some(pair)) => datastore::on_written(services, old, pair).await,
            (Some(old), None) => datastore::on_deleted(services, old).await,
            (None, None) => {}
        }
    }
}

/// Ties a manifest's pack to its deployment.
pub fn record_deployment(record: &mut AppliedManifest, deployment: &PackDeployment) {
    for pack in record.resources.iter_mut().filter(|one| one.kind == ManagedKind::Pack && one.name == deployment.pack) {
        pack.document = Some(deployment.id);
    }
}
