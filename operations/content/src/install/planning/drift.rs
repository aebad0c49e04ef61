//! Drift: the edits that were made to a pack's files through the API since it was installed.

use std::collections::HashSet;

use api::packs::{ChangedFile, FileChangeKind};
use domain::Services;
use model::{Id, PackDeployment, PackRevision, Policy, Timestamp};

use crate::error::{InstallError, Result, blocking};
use crate::install::history;
use crate::kind::Kind;
use crate::pack_dir::PackDir;
use crate::registration::pack_registration::{PackRegistration, resource_name};
use crate::revisions::bundle::{self, Entry, Tree};
use crate::revisions::{activation, differences};

/// Returns the edited files of a pack. One without revisions has none.
pub async fn of_pack(services: &Services, pack: &str) -> Result<Vec<ChangedFile>> {
    let Some(current) = activation::desired_deployment(services, pack).await? else { return Ok(Vec::new()) };
    between(services, published(services, &current).await?, current.content).await
}

/// Returns the files that differ between two stored bundles.
pub async fn between(services: &Services, before: Id, after: Id) -> Result<Vec<ChangedFile>> {
    if before == after {
        return Ok(Vec::new());
    }
    let (before, after) = (services.store.get_blob(before).await?, stored(services, after).await?);
    blocking(move || {
        let after = Tree::parse(&after)?;
        let Some(before) = before else {
            // A node of an earlier release has deleted it, so any file may differ.
            let all = differences::between(&Tree::default(), &after).into_iter();
            return Ok(all.map(|file| ChangedFile { change: FileChangeKind::Changed, ..file }).collect());
        };
        Ok(differences::between(&Tree::parse(&before)?, &after))
    })
    .await
}

/// Returns the id of a pack's bundle without its edits.
pub async fn published(services: &Services, current: &PackDeployment) -> Result<Id> {
    if let Some(published) = current.origin.published {
        return Ok(published);
    }
    let former = history::of_pack(services, &current.pack).await?;
    Ok(first_of_installation(&former, current.installed_at).unwrap_or(current.content))
}

/// Returns the oldest former revision of an installation. Earlier releases recorded no other trace of what was published.
pub fn first_of_installation(latest_first: &[PackRevision], installed_at: Timestamp) -> Option<Id> {
    latest_first.iter().rfind(|revision| revision.installed_at == installed_at).map(|revision| revision.content)
}

/// Returns a bundle that the store must have.
pub(crate) async fn stored(services: &Services, content: Id) -> Result<Vec<u8>> {
    let bytes = services.store.get_blob(content).await?;
    bytes.ok_or_else(|| InstallError::refused(format!("revision {content} is no longer stored")))
}

/// Returns `true` if an edit may outlast an installation whose source lacks it.
pub(crate) fn can_carry_over(edit: &ChangedFile) -> bool {
    edit.change == FileChangeKind::Added && (edit.path.starts_with("actions/") || edit.path.starts_with("policies/"))
}

/// Copies the files that were added below `actions/` into a new version of the pack, because actions that were created
/// through the API consist of them. Files and actions that the new version has itself aren't copied, nor are files that
/// can't be registered. An approval that was added stays as long as its action does, and a policy that protects hosts always
/// stays. A rollback keeps only these. Returns the bundle with these files, or `None` if there are none.
pub(crate) async fn carry_over(
    new: &PackRegistration<'_>,
    published: &[u8],
    is_rollback: bool,
) -> Result<Option<Vec<u8>>> {
    let (services, pack) = (new.services, new.name());
    let mut added = of_pack(services, pack).await?;
    added.retain(|file| can_carry_over(file) && !(is_rollback && file.path.starts_with("actions/")));
    let current = activation::desired_deployment(services, pack).await?;
    let Some(current) = current.filter(|_| !added.is_empty()) else { return Ok(None) };
    let paths = added.iter().map(|file| file.path.clone()).collect();
    let dir = PackDir { name: pack.to_owned(), path: activation::fetch(services, &current).await? };
    let old = PackRegistration::read(services, dir, Some(&paths)).await?;
    let own = new.files.resources.get(&Kind::Action).into_iter().flatten();
    let taken: HashSet<Option<&str>> = own.map(|file| resource_name(Kind::Action, file)).collect();
    let mut staying = taken.clone();
    for file in old.files.resources.get(&Kind::Action).into_iter().flatten() {
        if taken.contains(&resource_name(Kind::Action, file)) || old.define(Kind::Action, file).is_err() {
            added.retain(|added| added.path != file.path);
        } else {
            staying.insert(resource_name(Kind::Action, file));
        }
    }
    let approvals = needed_approvals(&old, new, &staying);
    added.retain(|file| !file.path.starts_with("policies/") || approvals.contains(file.path.as_str()));
    let (edited, published, root) =
        (stored(services, current.content).await?, published.to_vec(), new.files.dir.path.clone());
    blocking(move || {
        let (edited, mut tree, mut is_changed) = (Tree::parse(&edited)?, Tree::parse(&published)?, false);
        for ChangedFile { path, .. } in &added {
            if let (None, Some(entry @ Entry::File(content))) = (tree.get(path), edited.get(path))
                && tree.insert(path, entry).is_ok()
            {
                let target = root.join(path);
                let written = std::fs::create_dir_all(target.parent().unwrap_or(&root));
                written.and_then(|()| bundle::file(&target, content)).map_err(InstallError::disk(path.as_str()))?;
                is_changed = true;
            }
        }
        is_changed.then(|| tree.to_bundle()).transpose()
    })
    .await
}

/// Returns the paths of the `added` approvals whose actions stay, and of the policies that protect hosts, unless the new
/// version has a policy in their place.
fn needed_approvals<'a>(
    added: &'a PackRegistration<'_>,
    new: &PackRegistration<'_>,
    actions: &HashSet<Option<&str>>,
) -> HashSet<&'a str> {
    let published = new.policies();
    let is_needed = |policy: &Policy| {
        let action = policy.resource_ref.split_once('.').filter(|_| policy.is_approval());
        let has_action = action.is_some_and(|(pack, name)| pack != new.name() || actions.contains(&Some(name)));
        let is_replaced = published.iter().any(|(_, own)| {
            own.name == policy.name
                || (own.is_approval() && policy.is_approval() && own.resource_ref == policy.resource_ref)
        });
        (has_action || policy.host_target().is_some()) && !is_replaced
    };
    added.policies().into_iter().filter(|(_, policy)| is_needed(policy)).map(|(path, _)| path).collect()
}
