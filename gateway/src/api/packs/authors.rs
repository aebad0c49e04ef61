//! Records the caller as the author of the files that a request writes to a pack.

use std::path::{Path, PathBuf};

use content::Kind;
use content::checks::{runner_names, steps};
use domain::rendering::authorship::{SavedContent, Templates};
use model::Object;
use serde::Deserialize;

use super::changes::FileChange;
use crate::http::{ApiError, RequestContext, Result};

/// The fields of an action's metadata file that decide what it runs.
#[derive(Deserialize)]
struct Metadata {
    name: String,
    runner_type: String,
    #[serde(default)]
    entry_point: String,
    parameters: Option<Object>,
    notify: Option<Object>,
    pool: Option<String>,
}

/// Records the author of the files, and of the actions that they define once they are registered. `root` is the
/// directory to which they are written. Returns 403 if they name a pool or an action that the caller may not use.
pub(super) async fn record(ctx: &RequestContext, pack: &str, root: &Path, changes: &[FileChange]) -> Result<()> {
    if ctx.services().rbac.is_on() {
        record_contents(ctx, pack, root, changes).await?;
    }
    for change in changes {
        if change.content.is_some() && Kind::of_file(&change.path) == Some(Kind::Rule) {
            SavedContent::from_rule_file(pack, &change.path).set_author(ctx.services(), &ctx.identity.user).await?;
        }
    }
    Ok(())
}

async fn record_contents(ctx: &RequestContext, pack: &str, root: &Path, changes: &[FileChange]) -> Result<()> {
    super::named_resources::require(ctx, pack, root, changes).await?;
    for change in changes {
        let Some(content) = change.content.clone() else { continue };
        let (pack, root, path) = (pack.to_owned(), root.to_owned(), PathBuf::from(&change.path));
        let identify = move || {
            let path = real_path(&root, &path);
            [
                Some(SavedContent::from_file(&pack, &path, &content)),
                defined_action(&pack, &path.to_string_lossy(), &content),
            ]
        };
        for work in tokio::task::spawn_blocking(identify).await.map_err(ApiError::internal)?.into_iter().flatten() {
            work.record_author(ctx.services(), &ctx.identity.user).await?;
        }
    }
    Ok(())
}

/// Resolves the links in the existing part of a path, which is relative to `root`.
pub(super) fn real_path(root: &Path, path: &Path) -> PathBuf {
    let real_root = root.canonicalize().unwrap_or_else(|_| root.to_owned());
    let resolve = |existing: &Path| {
        let real = root.join(existing).canonicalize().ok()?.join(path.strip_prefix(existing).ok()?);
        Some(real.strip_prefix(&real_root).ok()?.components().collect())
    };
    path.ancestors().find_map(resolve).unwrap_or_else(|| path.to_owned())
}

/// Returns the name of the action that a file defines, if it is the metadata of one.
pub(super) fn action_name(content: &[u8]) -> Option<String> {
    metadata("", content).map(|metadata| metadata.name)
}

fn metadata(path: &str, content: &[u8]) -> Option<Metadata> {
    let file = pycompat::yaml::load(std::str::from_utf8(content).ok()?).ok()?;
    let of_steps = file.as_object().and_then(|file| steps::action_metadata(file, path));
    serde_json::from_value(of_steps.map_or(file, Into::into)).ok()
}

/// Returns the action that a file defines, if it is the metadata of one.
fn defined_action(pack: &str, path: &str, content: &[u8]) -> Option<SavedContent> {
    let Metadata { name, runner_type, entry_point, parameters, notify, pool } = metadata(path, content)?;
    let runner_type = runner_names::current(&runner_type).ok()?;
    let (parameters, notify) = (parameters.unwrap_or_default(), notify.unwrap_or_default());
    let templates = Templates { parameters: &parameters, notify: &notify, pool: pool.as_deref() };
    Some(SavedContent::from_metadata(pack, &name, runner_type, &entry_point, templates))
}
