//! Checks that the caller may use the pools that edited files of a pack name.
//!
//! Actions and workflows aren't checked here: their authors are recorded, and checked for each execution.

use std::path::Path;

use content::Kind;

use super::authors::real_path;
use super::changes::FileChange;
use crate::api::pools::require_use;
use crate::http::{ApiError, RequestContext, Result};

/// Returns 403 if `pack.yaml`, a sensor or a rule is written with a pool that the caller may not use. A template can yield
/// any pool. `root` is the directory to which the files are written.
pub(super) async fn require(ctx: &RequestContext, root: &Path, changes: &[FileChange]) -> Result<()> {
    for change in changes {
        let Some(content) = change.content.clone() else { continue };
        let (root, path) = (root.to_owned(), change.path.clone());
        let find = move || {
            let pointer = pointer_in(&path).or_else(|| pointer_in(real_path(&root, Path::new(&path)).to_str()?))?;
            let document = pycompat::yaml::load(std::str::from_utf8(&content).ok()?).ok()?;
            document.pointer(pointer)?.as_str().map(str::to_owned)
        };
        let setting = tokio::task::spawn_blocking(find).await.map_err(ApiError::internal)?;
        require_use(ctx, setting.as_deref())?;
        if setting.as_deref().is_some_and(expr::is_template) {
            for pool in ctx.services().catalog.pools().await?.iter() {
                require_use(ctx, Some(pool.name.as_str()))?;
            }
        }
    }
    Ok(())
}

/// Returns the JSON pointer to the pool in a file.
fn pointer_in(path: &str) -> Option<&'static str> {
    match Kind::of_file(path) {
        Some(Kind::Sensor) => Some("/pool"),
        Some(Kind::Rule) => Some("/action/pool"),
        _ => (path == "pack.yaml").then_some("/pool"),
    }
}
