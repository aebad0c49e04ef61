//! Only administrators create, change or remove the policies that protect hosts. These checks precede every change of a
//! pack by anybody else. They look at files, because a later registration would store what a file defines.

use std::collections::BTreeSet;

use domain::{Denial, Result, Services};
use model::Policy;
use store::{Query, StoreExt};

use super::pack_registration::PackRegistration;
use super::pack_resource::PackResource;
use super::resource_origins;
use crate::error::blocking;
use crate::kind::Kind;
use crate::pack_dir::PackDir;

/// A stored policy, and the files whose removal would remove it.
struct Stored {
    policy: Policy,
    files: BTreeSet<String>,
}

/// Returns the valid policies in the files of a pack.
pub async fn defined(services: &Services, dir: PackDir) -> Result<Vec<Policy>> {
    let listed = dir.clone();
    let list =
        move || Ok(listed.metadata_files(Kind::Policy.plural()).iter().map(|path| listed.relative(path)).collect());
    let paths: BTreeSet<String> = blocking(list).await?;
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    let run = Box::pin(PackRegistration::read(services, dir, Some(&paths))).await?;
    Ok(run.policies().into_iter().map(|(_, policy)| *policy).collect())
}

async fn stored(services: &Services, pack: &str) -> Result<Vec<Stored>> {
    let mut policies = services.store.find_all::<Policy>(&Query::eq("pack", pack)).await?;
    policies.retain(|policy| policy.host_target().is_some());
    if policies.is_empty() {
        return Ok(Vec::new());
    }
    let origins = resource_origins::read(services, pack, None).await?;
    let with_files = |policy: Policy| {
        let origin = origins.get(&policy.id).map(|origin| &origin.file);
        let files =
            origin.into_iter().chain([&policy.metadata_file]).filter(|file| !file.is_empty()).cloned().collect();
        Stored { policy, files }
    };
    Ok(policies.into_iter().map(|policy| with_files(policy.doc)).collect())
}

fn is_same(one: &Policy, other: &Policy) -> bool {
    let definition = |policy: &Policy| PackResource::Policy(Box::new(policy.clone())).definition();
    one.enabled == other.enabled && definition(one) == definition(other)
}

fn refuse(policy: Option<&Policy>) -> Result<()> {
    policy.map_or(Ok(()), |policy| Err(Denial::host_policy(policy).into()))
}

/// Fails if registering the files in `dir` would add, change or remove a policy that protects hosts.
pub async fn require_as_stored(services: &Services, dir: PackDir) -> Result<()> {
    let stored = stored(services, &dir.name).await?;
    let defined = defined(services, dir).await?;
    for Stored { policy, files } in &stored {
        let mut namesakes = defined.iter().filter(|new| new.name == policy.name).peekable();
        let is_dropped = namesakes.peek().is_none() && !files.is_empty();
        if is_dropped || namesakes.any(|new| !is_same(new, policy)) {
            return refuse(Some(policy));
        }
    }
    refuse(
        defined.iter().find(|new| new.host_target().is_some() && stored.iter().all(|old| old.policy.name != new.name)),
    )
}

/// Fails if an edit of the `changed` files concerns a policy that protects hosts. Other files may be edited even if such
/// a policy differs from its file, because only the changed ones are registered.
pub async fn require_unedited(
    services: &Services,
    before: PackDir,
    after: PackDir,
    changed: &BTreeSet<String>,
) -> Result<()> {
    let stored = stored(services, &after.name).await?;
    refuse(stored.iter().find(|old| !old.files.is_disjoint(changed)).map(|old| &old.policy))?;
    let before = defined(services, before).await?;
    let after = defined(services, after).await?;
    // Through a link, an edit can change a definition whose own path isn't in `changed`.
    let is_edited = |policy: &&Policy| {
        let is_among =
            |all: &[Policy]| all.iter().any(|it| it.metadata_file == policy.metadata_file && is_same(it, policy));
        changed.contains(&policy.metadata_file) || !is_among(&before) || !is_among(&after)
    };
    let edited = BTreeSet::from_iter(before.iter().chain(&after).filter(is_edited).map(|policy| &policy.name));
    let mut known = stored.iter().map(|old| &old.policy).chain(&before).chain(&after);
    refuse(known.find(|policy| policy.host_target().is_some() && edited.contains(&policy.name)))
}

/// Fails if one of the packs has a policy that protects hosts, which would be removed with it.
pub async fn require_none(services: &Services, packs: &[String]) -> Result<()> {
    for pack in packs {
        refuse(stored(services, pack).await?.first().map(|old| &old.policy))?;
    }
    Ok(())
}
