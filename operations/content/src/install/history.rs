//! Former revisions of packs. Their bundles stay in the store for a while, for comparisons and for a return.

use std::time::Duration;

use domain::{DomainError, Services};
use model::{Id, PackDeployment, PackRevision, PythonSettings, RevisionCause, Timestamp};
use store::{Order, Query, StoreError, StoreExt};

use crate::registration::former_actions;
use crate::revisions::blobs::drop_bundles;

/// Maximum number of former revisions of a pack.
const MAX_REVISIONS: usize = 10;
/// Maximum size in bytes of their bundles together.
const MAX_TOTAL_BYTES: u64 = 64 * 1024 * 1024;
/// Time for which a revision whose edits an installation has overwritten is kept beyond these limits.
const OVERWRITTEN_RETENTION: Duration = Duration::from_secs(30 * 24 * 3600);

/// Returns the former revisions of a pack, latest first.
pub async fn of_pack(services: &Services, pack: &str) -> Result<Vec<PackRevision>, StoreError> {
    let query = Query::eq("pack", pack).order(Order::Desc("replaced_at"));
    Ok(services.store.find_all::<PackRevision>(&query).await?.into_iter().map(|found| found.doc).collect())
}

/// Returns the settings with which a former revision was last active; `None` if it is no longer recorded.
pub async fn python_settings(
    services: &Services,
    pack: &str,
    content: Id,
) -> Result<Option<PythonSettings>, StoreError> {
    let revision = of_pack(services, pack).await?.into_iter().find(|revision| revision.content == content);
    Ok(revision.map(|revision| revision.origin.python_settings))
}

/// Returns when the current revision became active. `former` are the former ones, latest first.
pub fn active_since(current: &PackDeployment, former: &[PackRevision]) -> Timestamp {
    let changed = former.first().filter(|latest| latest.installed_at == current.installed_at);
    changed.map_or(current.installed_at, |latest| latest.replaced_at)
}

/// Returns the record that the current revision gets if it is replaced at this time.
pub fn to_revision(current: PackDeployment, former: &[PackRevision], replaced_at: Timestamp) -> PackRevision {
    let (id, active_since) = (Id::fresh(replaced_at), active_since(&current, former));
    let PackDeployment { pack, content, size, source, installed_at, origin, .. } = current;
    PackRevision { id, pack, content, size, source, installed_at, active_since, replaced_at, origin }
}

/// Deletes the oldest revisions beyond the limits, unless running workflows need them.
pub(super) async fn trim(services: &Services, pack: &str) -> Result<(), DomainError> {
    let former = of_pack(services, pack).await?;
    let mut expired = beyond_limits(&former);
    if !expired.is_empty() {
        let used = former_actions::revisions_in_use(services, pack).await?;
        expired.retain(|revision| !used.contains(&revision.content));
    }
    for revision in expired {
        remove(services, revision).await?;
    }
    Ok(())
}

pub(crate) async fn clear(services: &Services, pack: &str) -> Result<(), StoreError> {
    for revision in of_pack(services, pack).await? {
        remove(services, &revision).await?;
    }
    Ok(())
}

async fn remove(services: &Services, revision: &PackRevision) -> Result<(), StoreError> {
    services.store.remove::<PackRevision>(revision.id).await?;
    drop_bundles(services, revision.content, &revision.origin).await;
    Ok(())
}

/// Returns the revisions to delete. The latest one stays, and so does the last one that was installed, however often its
/// files have been changed since. Overwritten edits stay for [`OVERWRITTEN_RETENTION`].
fn beyond_limits(latest_first: &[PackRevision]) -> Vec<&PackRevision> {
    let installed_at = latest_first.first().map(|latest| latest.installed_at);
    let installed = latest_first.iter().rposition(|revision| Some(revision.installed_at) == installed_at);
    let has_recent_edits = |index: usize| {
        let (revision, next) = (&latest_first[index], &latest_first[index - 1]);
        revision.origin.cause == Some(RevisionCause::Edit)
            && revision.installed_at != next.installed_at
            && latest_first[0].replaced_at < revision.replaced_at.saturating_add(OVERWRITTEN_RETENTION)
    };
    let mut bytes = 0;
    let is_beyond = |(index, revision): &(usize, &PackRevision)| {
        bytes += revision.size;
        *index > 0
            && Some(*index) != installed
            && !has_recent_edits(*index)
            && (*index >= MAX_REVISIONS || bytes > MAX_TOTAL_BYTES)
    };
    latest_first.iter().enumerate().filter(is_beyond).map(|(_, revision)| revision).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn revision(number: i64, installed_at: i64, size: u64) -> PackRevision {
        let text = number.to_string();
        PackRevision {
            id: Id::of_content(text.as_bytes()),
            pack: "p".to_owned(),
            content: Id::of_content(text.as_bytes()),
            size,
            source: text,
            installed_at: Timestamp::from_micros(installed_at),
            active_since: Timestamp::from_micros(number - 1),
            replaced_at: Timestamp::from_micros(number),
            origin: model::RevisionOrigin::default(),
        }
    }

    fn deleted(revisions: &[PackRevision]) -> Vec<&str> {
        beyond_limits(revisions).into_iter().map(|revision| revision.source.as_str()).collect()
    }

    #[test]
    fn old_revisions_are_deleted_but_not_the_installed_one() {
        let edits: Vec<PackRevision> = (1..=13).rev().map(|number| revision(number, 1, 10)).collect();
        assert_eq!(deleted(&edits), ["3", "2"]);
        let mut installations: Vec<PackRevision> = (1..=12).rev().map(|number| revision(number, number, 10)).collect();
        assert_eq!(deleted(&installations), ["2", "1"]);
        installations[10].origin.cause = Some(RevisionCause::Edit);
        assert_eq!(deleted(&installations), ["1"]);
    }

    #[test]
    fn large_revisions_are_deleted_but_not_the_latest_one() {
        let large = [3, 2, 1].map(|number| revision(number, number, MAX_TOTAL_BYTES + 1));
        assert_eq!(deleted(&large), ["2", "1"]);
        assert!(beyond_limits(&[]).is_empty());
    }
}
