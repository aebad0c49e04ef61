//! The files in `routes/` that count as routes. Packs of edition 1 may keep anything in that folder.

use std::path::Path;

use domain::{Result, Services};
use model::{PackBehavior, Route};
use store::{Query, StoreExt};

use crate::checks;
use crate::kind::Kind;
use crate::read::PackFiles;

/// Leaves out the files that aren't valid routes, unless the pack's edition rejects them. The file of a registered route
/// always stays, so that a mistake in it is an error and doesn't remove the route.
pub(super) async fn ignore_others(services: &Services, pack: &mut PackFiles) -> Result<()> {
    let behavior = pack.manifest.fields().ok().and_then(|fields| PackBehavior::from_manifest(fields).ok());
    let Some(files) = pack.resources.get_mut(&Kind::Route) else { return Ok(()) };
    if files.is_empty() || behavior.unwrap_or_default().rejects_invalid_routes {
        return Ok(());
    }
    let name = pack.dir.name.as_str();
    let registered = services.store.find_all::<Route>(&Query::eq("pack", name)).await?;
    files.retain(|file| {
        // The path is that of the folder if it can't be read.
        registered.iter().any(|route| Path::new(&route.metadata_file).starts_with(&file.path))
            || file.fields().and_then(|fields| checks::route(fields, name, services.now())).is_ok()
    });
    Ok(())
}
