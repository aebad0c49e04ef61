//! Revisions of a pack: the current one, and former ones that are still stored.

use std::collections::{BTreeMap, BTreeSet};

use api::packs::{DiffPackRevision, FileDifference, ListPackRevisions, PackRevision};
use auth::Permission;
use content::install::{activation, bundle, history};
use model::{Id, Pack};

use super::files::MAX_SHOWN_BYTES;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

/// Maximum number of files whose differences are returned.
const MAX_FILES: usize = 500;

impl Handler for ListPackRevisions {
    const SPEC: Spec = Spec::requires("List a pack's stored revisions.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<PackRevision>>> {
        let pack = ctx.by_field::<Pack>("ref").await?.doc.reference;
        let Some(current) = activation::desired_deployment(ctx.services(), &pack).await? else {
            return Response::json(&Vec::new());
        };
        let former = history::of_pack(ctx.services(), &pack).await?;
        let mut installations: Vec<_> = former.iter().map(|revision| revision.installed_at).collect();
        let mut shown = vec![PackRevision {
            id: current.content,
            size: current.size,
            source: current.source.clone(),
            installed_at: current.installed_at,
            changed: installations.contains(&current.installed_at),
            active_since: history::active_since(&current, &former),
            replaced_at: None,
        }];
        for revision in former {
            // Only older ones are left.
            installations.remove(0);
            shown.push(PackRevision {
                id: revision.content,
                size: revision.size,
                source: revision.source,
                installed_at: revision.installed_at,
                changed: installations.contains(&revision.installed_at),
                active_since: revision.active_since,
                replaced_at: Some(revision.replaced_at),
            });
        }
        Response::json(&shown)
    }
}

impl Handler for DiffPackRevision {
    const SPEC: Spec =
        Spec::requires("List the files that differ between a revision and the current one.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<FileDifference>>> {
        let pack = ctx.by_field::<Pack>("ref").await?.doc.reference;
        let id = &self.id;
        let missing = || ApiError::not_found(format!("Pack \"{pack}\" has no revision \"{id}\"."));
        let current = activation::desired_deployment(ctx.services(), &pack).await?.ok_or_else(missing)?;
        let mut known = history::of_pack(ctx.services(), &pack).await?.into_iter().map(|revision| revision.content);
        let wanted: Id = id.parse().map_err(|_| missing())?;
        if wanted != current.content && known.all(|content| content != wanted) {
            return Err(missing());
        }
        let store = &ctx.services().store;
        let before = store.get_blob(wanted).await?.ok_or_else(missing)?;
        let after = store.get_blob(current.content).await?.ok_or_else(missing)?;
        Response::json(&differences(&bundle::files(&before)?, &bundle::files(&after)?))
    }
}

fn differences(before: &BTreeMap<&str, &[u8]>, after: &BTreeMap<&str, &[u8]>) -> Vec<FileDifference> {
    let paths: BTreeSet<&str> = before.keys().chain(after.keys()).copied().collect();
    let changed = paths.into_iter().filter(|path| !path.starts_with(".git/") && before.get(path) != after.get(path));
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
    changed.take(MAX_FILES).map(difference).collect()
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
