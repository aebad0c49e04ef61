//! Revisions of a pack: the current one, and former ones that are still stored.

use std::collections::{BTreeMap, BTreeSet};

use api::packs::{
    DiffPackRevision, FileDifference, ListPackRevisions, MAX_DIFFERENCES, PackRevision, is_generated_file,
};
use auth::Permission;
use content::install::planning::drift;
use content::install::{history, source};
use content::revisions::{activation, bundle};
use model::{Id, Pack};

use super::files::MAX_SHOWN_BYTES;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

impl Handler for ListPackRevisions {
    const SPEC: Spec = Spec::requires("List a pack's stored revisions.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<PackRevision>>> {
        let pack = ctx.by_field::<Pack>("ref").await?.doc.reference;
        Response::json(&list(&ctx, &pack).await?)
    }
}

/// Returns the revisions of a pack, the current one first.
pub(super) async fn list(ctx: &RequestContext, pack: &str) -> Result<Vec<PackRevision>> {
    let Some(current) = activation::desired_deployment(ctx.services(), pack).await? else { return Ok(Vec::new()) };
    let mut all = history::of_pack(ctx.services(), pack).await?;
    all.insert(0, history::to_revision(current, &all, ctx.services().now()));
    let shown = |(index, revision): (usize, &model::PackRevision)| {
        let origin = revision.origin.clone();
        let first = drift::first_of_installation(&all, revision.installed_at);
        let published = origin.published.or(first);
        // The first revision of a pack that came with the program counts as its installation.
        let installed = if revision.source == activation::SHIPPED { first } else { published };
        PackRevision {
            id: revision.content,
            size: revision.size,
            source: revision.source.clone(),
            installed_at: revision.installed_at,
            changed: installed != Some(revision.content),
            active_since: revision.active_since,
            replaced_at: (index > 0).then_some(revision.replaced_at),
            version: origin.version,
            commit: origin.commit,
            pin: origin.pin,
            user: origin.user,
            cause: origin.cause,
            published,
            python_settings: origin.python_settings,
            can_update: source::can_fetch(&revision.source),
        }
    };
    Ok(all.iter().enumerate().map(shown).collect())
}

/// Returns the bundle with this id, or else the current one; 404 unless it belongs to one of the `known` revisions.
pub(super) async fn bundle(
    ctx: &RequestContext,
    pack: &str,
    known: &[PackRevision],
    id: Option<&str>,
) -> Result<(Id, Vec<u8>)> {
    let missing = || ApiError::not_found(format!("Pack \"{pack}\" has no revision \"{}\".", id.unwrap_or_default()));
    let ids: Vec<Id> = known.iter().flat_map(|revision| [Some(revision.id), revision.published]).flatten().collect();
    let found =
        ids.into_iter().find(|known| id.is_none_or(|id| id.parse().ok() == Some(*known))).ok_or_else(missing)?;
    Ok((found, ctx.services().store.get_blob(found).await?.ok_or_else(missing)?))
}

impl Handler for DiffPackRevision {
    const SPEC: Spec =
        Spec::requires("List the files that differ between a revision and the current one.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<FileDifference>>> {
        let pack = ctx.by_field::<Pack>("ref").await?.doc.reference;
        let (to, known) = (Self::query(&ctx)?.to, list(&ctx, &pack).await?);
        let (_, before) = bundle(&ctx, &pack, &known, Some(&self.id)).await?;
        let (_, after) = bundle(&ctx, &pack, &known, to.as_deref()).await?;
        Response::json(&compare(Some(before), after).await?)
    }
}

/// Returns the differences between two bundles. `None` stands for no files.
pub(super) async fn compare(before: Option<Vec<u8>>, after: Vec<u8>) -> Result<Vec<FileDifference>> {
    let work = move || {
        let before = before.as_deref().map(bundle::files).transpose()?.unwrap_or_default();
        Ok(differences(&before, &bundle::files(&after)?))
    };
    tokio::task::spawn_blocking(work).await.map_err(ApiError::internal)?
}

fn differences(before: &BTreeMap<&str, &[u8]>, after: &BTreeMap<&str, &[u8]>) -> Vec<FileDifference> {
    let paths: BTreeSet<&str> = before.keys().chain(after.keys()).copied().collect();
    let changed = paths.into_iter().filter(|path| !is_generated_file(path) && before.get(path) != after.get(path));
    let difference = |path: &str| {
        // The outer `None` stands for a file that can't be shown, the inner one for a file that doesn't exist.
        let side = |files: &BTreeMap<&str, &[u8]>| match files.get(path) {
            Some(content) => shown_text(content).map(|text| Some(text.to_owned())),
            None => Some(None),
        };
        let texts = side(before).zip(side(after));
        let text = texts.is_some();
        let (before, after) = texts.unwrap_or_default();
        FileDifference { path: path.to_owned(), text, before, after }
    };
    changed.take(MAX_DIFFERENCES).map(difference).collect()
}

/// Returns the text of a file; `None` if it is binary or too long to show.
pub(crate) fn shown_text(content: &[u8]) -> Option<&str> {
    if content.len() as u64 > MAX_SHOWN_BYTES || content.contains(&0) {
        return None;
    }
    std::str::from_utf8(content).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_changed_files_are_shown() {
        let files = |files: [(&'static str, &'static str); 4]| -> BTreeMap<&str, &[u8]> {
            files.map(|(path, text)| (path, text.as_bytes())).into()
        };
        let before = files([("a", "1"), ("b", "1"), ("gone", "x"), (".git/HEAD", "1")]);
        let after = files([("a", "1"), ("b", "2"), ("image", "\0"), (".git/HEAD", "2")]);
        let expected = json!([
            {"path": "b", "text": true, "before": "1", "after": "2"},
            {"path": "gone", "text": true, "before": "x", "after": null},
            {"path": "image", "text": false, "before": null, "after": null},
        ]);
        assert_eq!(json!(differences(&before, &after)), expected);
    }
}
