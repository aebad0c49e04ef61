//! Removal of revisions and virtualenvs that have been inactive for a day, and of revisions beyond a size limit,
//! unless a running action may still use them.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::DirEntry;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use domain::Services;
use domain::executions::record::unfinished;
use model::{Execution, Key, Resource};
use store::{Condition, Order, StoreExt};
use walkdir::WalkDir;
use walkdir::os::unix::MetadataExt;

use super::draft::{delete_in_background, is_draft};
use super::managed_link::{REPLACED, entries, mark_targets_used, take_expired, take_if_older};
use super::pack_path::{ENVIRONMENTS, PackPath, REVISIONS, TURN, linked, revision_of};
use crate::error::{Result, blocking};
use crate::pack_dir::{SYSTEM_PACKS, packs_root};

const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);

/// Age from which a running action may be using a revision that has been inactive for a day. It is less than a day,
/// because active revisions are only marked as used now and then.
const LONG_RUNNING_AGE: Duration = Duration::from_secs(22 * 3600);

/// Maximum number of different actions that have run for [`LONG_RUNNING_AGE`]; if there are more, nothing is removed.
const MAX_LONG_RUNNING_ACTIONS: u64 = 10_000;

/// Maximum disk space in bytes for those revisions of a pack that nothing needs.
const MAX_UNUSED_BYTES: u64 = 64 * 1024 * 1024;

/// Time for which a revision counts as needed after its last use: the nodes' clocks differ.
const GRACE_PERIOD: Duration = Duration::from_secs(60);

/// Removes the least recently used revisions of a pack beyond [`MAX_UNUSED_BYTES`]. Those that were used since its oldest
/// unfinished action was requested stay; workflows get theirs from the store again. The caller holds [`TURN`].
pub(super) async fn trim(services: &Services, pack: &str) {
    let taking = async {
        let (registered, name) = (services.catalog.revision(pack).await?, pack.to_owned());
        let desired = services.store.find_first::<model::PackDeployment>(&store::Query::eq("pack", pack)).await?;
        let desired = desired.map(|desired| desired.content);
        let find = move |path: &PackPath| {
            let needed = [path.current(), desired, registered];
            let mut inactive = Vec::from_iter(entries(&path.revisions()).iter().map(DirEntry::path));
            inactive.retain(|directory| revision_of(&name, directory).is_some_and(|id| !needed.contains(&Some(id))));
            Ok(beyond_limit(inactive))
        };
        let excess = PackPath::new(&services.settings, pack).blocking(find).await?;
        if excess.is_empty() {
            return Ok(excess);
        }
        let running = unfinished::needing_pack_files().and(Condition::Prefix("action", format!("{pack}.")));
        let oldest = services.store.find_first::<Execution>(&running.order(Order::Asc("start_timestamp"))).await?;
        let age = oldest.map(|oldest| services.now().saturating_duration_since(oldest.start_timestamp));
        let unused_for = age.unwrap_or_default() + GRACE_PERIOD;
        blocking(move || Ok(Vec::from_iter(excess.iter().filter_map(|path| take_if_older(path, unused_for))))).await
    };
    match taking.await {
        Ok(excess) if excess.is_empty() => {}
        Ok(excess) => delete_in_background(excess),
        Err(error) => tracing::debug!(pack, %error, "can't remove old pack files yet"),
    }
}

fn beyond_limit(mut revisions: Vec<PathBuf>) -> Vec<PathBuf> {
    revisions.sort_by_cached_key(|path| path.metadata().and_then(|meta| meta.modified()).ok());
    let mut bytes = 0;
    let excess = revisions.into_iter().rev().skip_while(|revision| {
        let files = WalkDir::new(revision).into_iter().filter_map(|entry| entry.ok()?.metadata().ok());
        bytes += files.map(|file| file.len().max(file.blocks() * 512)).sum::<u64>();
        bytes <= MAX_UNUSED_BYTES
    });
    excess.collect()
}

/// Removes expired revisions, including those of removed packs. It may be called often: it searches at an interval,
/// never while a revision is being activated, and deletes in the background.
pub(crate) async fn sweep(services: &Services) {
    let Ok(mut last) = TURN.try_lock() else { return };
    if last.is_some_and(|last| last.elapsed() < SWEEP_INTERVAL) {
        return;
    }
    *last = Some(Instant::now());
    let overdue = overdue(services).await;
    let root = packs_root(&services.settings);
    for pack in blocking(move || Ok(linked(&root))).await.unwrap_or_default() {
        trim(services, &pack).await;
    }
    drop(last);
    if let Err(error) = super::blobs::expire_uploads(services).await {
        tracing::debug!(%error, "can't remove old uploads of packs yet");
    }
    match overdue {
        Ok(overdue) => delete_in_background(overdue),
        Err(error) => tracing::debug!(%error, "can't remove old pack files yet"),
    }
}

/// Moves expired revisions and virtualenvs away, and returns the directories to delete.
pub(crate) async fn overdue(services: &Services) -> Result<Vec<PathBuf>> {
    let (root, virtualenvs) = (packs_root(&services.settings), services.settings.base_path.join("virtualenvs"));
    let busy = busy(services).await;
    blocking(move || {
        mark_targets_used(&root, REVISIONS);
        mark_targets_used(&virtualenvs, ENVIRONMENTS);
        let Some(busy) = busy? else { return Ok(Vec::new()) };
        let mut overdue = prune(&root, &busy);
        // Packs share virtualenvs, and their links may have changed since: any of them may be in use by a busy pack.
        if busy.iter().all(|pack| SYSTEM_PACKS.contains(&pack.as_str())) {
            overdue.extend(prune_virtualenvs(&virtualenvs));
        }
        Ok(overdue)
    })
    .await
}

/// Returns the packs with actions that have run for so long that they may be using an expired revision; `None` if there
/// are too many to tell.
async fn busy(services: &Services) -> Result<Option<BTreeSet<String>>> {
    let long_ago = services.now().saturating_sub(LONG_RUNNING_AGE).into();
    let query = unfinished::needing_pack_files().and(Condition::Lt("start_timestamp", long_ago));
    let running = services.store.distinct(Execution::COLLECTION, "action", &query, MAX_LONG_RUNNING_ACTIONS).await?;
    let is_all = (running.len() as u64) < MAX_LONG_RUNNING_ACTIONS;
    let pack = |action| match action {
        Key::Text(action) => action.split_once('.').map(|(pack, _)| pack.to_owned()),
        Key::Int(_) | Key::List(_) => None,
    };
    Ok(is_all.then(|| running.into_iter().filter_map(pack).collect()))
}

/// Moves expired revisions, replaced local files and abandoned downloads away, and returns the directories to delete.
fn prune(root: &Path, busy: &BTreeSet<String>) -> Vec<PathBuf> {
    let mut overdue = take_expired(root, |path| !is_draft(path));
    for entry in entries(&root.join(REVISIONS)) {
        let name = entry.file_name().to_string_lossy().into_owned();
        if !busy.contains(&name) {
            let path = PackPath::below(root, &name);
            let active = path.current().map(|content| path.revision(content));
            overdue.extend(take_expired(&entry.path(), |revision| active.as_deref() == Some(revision)));
        }
    }
    overdue
}

/// Moves virtualenvs away that no link leads to and that have been unused for long, and replaced local ones. Returns the
/// directories to delete.
pub(crate) fn prune_virtualenvs(virtualenvs: &Path) -> Vec<PathBuf> {
    let environments = virtualenvs.join(ENVIRONMENTS);
    let builds = entries(virtualenvs).into_iter().filter_map(|entry| entry.path().canonicalize().ok());
    let used: BTreeSet<_> = builds.filter_map(|build| build.file_name().map(OsStr::to_owned)).collect();
    let mut overdue = take_expired(&environments.join(REPLACED), |_| false);
    overdue.extend(take_expired(&environments, |build| build.file_name().is_some_and(|name| used.contains(name))));
    for name in entries(&environments).iter().map(DirEntry::path).filter(|name| !name.exists()) {
        // Its last build has expired.
        drop(std::fs::remove_file(name));
    }
    overdue
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use model::Id;

    use super::*;
    use crate::revisions::bundle;
    use crate::revisions::draft::Draft;

    fn bytes(text: &str) -> (Id, Vec<u8>) {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("pack.yaml"), text).unwrap();
        let bytes = bundle::write(dir.path()).unwrap();
        (Id::of_content(&bytes), bytes)
    }

    #[test]
    fn switching_is_atomic_and_keeps_what_runs() {
        let root = tempfile::tempdir().unwrap();
        let (path, p) = (root.path(), PackPath::below(root.path(), "p"));
        // A local directory.
        std::fs::create_dir(path.join("p")).unwrap();
        let (one, two) = (bytes("1"), bytes("2"));
        for (content, bytes) in [&one, &two] {
            p.unpack(*content, bytes).unwrap();
            p.unpack(*content, bytes).unwrap();
        }
        assert_eq!(p.current(), None);
        p.switch(Some(one.0)).unwrap();
        let running = path.join("p").canonicalize().unwrap();
        p.switch(Some(two.0)).unwrap();
        assert!(prune(path, &BTreeSet::new()).is_empty());
        assert_eq!(std::fs::read_to_string(running.join("pack.yaml")).unwrap(), "1");
        assert_eq!(std::fs::read_to_string(path.join("p/pack.yaml")).unwrap(), "2");
        assert_eq!((p.current(), linked(path)), (Some(two.0), vec!["p".to_owned()]));
        let names = std::fs::read_dir(path).unwrap().count();
        assert_eq!(names, 2, "the link and the revisions");
    }

    fn age(directory: &Path) {
        let long_ago = SystemTime::now() - Duration::from_secs(25 * 3600);
        std::fs::File::open(directory).unwrap().set_modified(long_ago).unwrap();
    }

    #[test]
    fn old_revisions_go_with_those_of_removed_packs_unless_an_action_still_runs() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path();
        let (one, two) = (bytes("1"), bytes("2"));
        let packs = ["there", "gone", "busy"];
        for pack in packs {
            for (content, bytes) in [&one, &two] {
                PackPath::below(path, pack).unpack(*content, bytes).unwrap();
            }
        }
        PackPath::below(path, "there").switch(Some(two.0)).unwrap();
        let left =
            || packs.map(|pack| [one.0, two.0].map(|content| PackPath::below(path, pack).revision(content).exists()));
        let busy = BTreeSet::from(["busy".to_owned()]);
        assert!(prune(path, &busy).is_empty(), "what runs may need them");
        for (pack, content) in packs.iter().flat_map(|pack| [(pack, one.0), (pack, two.0)]) {
            age(&PackPath::below(path, pack).revision(content));
        }
        // Directories that are being deleted can't be taken for revisions.
        let overdue = prune(path, &busy);
        assert!(overdue.len() == 3 && overdue.iter().all(|trash| trash.is_dir()), "{overdue:?}");
        assert_eq!(left(), [[false, true], [false, false], [true, true]]);
        assert_eq!(std::fs::read_to_string(path.join("there/pack.yaml")).unwrap(), "2");
        // The node stopped before it had deleted them.
        overdue.iter().for_each(|trash| age(trash));
        assert_eq!(prune(path, &busy).len(), 3);
    }

    #[test]
    fn replaced_revision_is_kept_for_a_day() {
        let root = tempfile::tempdir().unwrap();
        let (path, p, one) = (root.path(), PackPath::below(root.path(), "p"), bytes("1"));
        p.unpack(one.0, &one.1).unwrap();
        p.switch(Some(one.0)).unwrap();
        // It was installed weeks ago.
        age(&p.revision(one.0));
        mark_targets_used(path, REVISIONS);
        std::fs::remove_file(path.join("p")).unwrap();
        std::fs::create_dir(path.join("p")).unwrap();
        assert!(prune(path, &BTreeSet::new()).is_empty(), "an action may have begun a moment ago");
        age(&p.revision(one.0));
        assert_eq!(prune(path, &BTreeSet::new()).len(), 1);
    }

    #[test]
    fn abandoned_downloads_are_deleted_after_a_day_and_others_when_they_are_dropped() {
        let root = tempfile::tempdir().unwrap();
        let (busy, pack) = (Draft::new_in(root.path()).unwrap(), root.path().join("pack"));
        let abandoned = root.path().join(".staging-abandoned");
        for directory in [&abandoned, &pack] {
            std::fs::create_dir_all(directory.join("actions")).unwrap();
            age(directory);
        }
        assert_eq!(prune(root.path(), &BTreeSet::new()).len(), 1);
        assert!(!abandoned.exists() && busy.path().exists() && pack.exists());
        let path = busy.path().to_owned();
        drop(busy);
        let deadline = Instant::now() + Duration::from_secs(60);
        while path.exists() {
            assert!(Instant::now() < deadline, "it is deleted in the background");
            std::thread::sleep(Duration::from_millis(5));
        }
    }
}
