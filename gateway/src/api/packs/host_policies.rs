//! Keeps everybody but administrators from changing, through a pack, the policies that protect hosts.

use std::collections::BTreeSet;
use std::path::Path;

use content::registration::host_policies;
use content::revisions::activation;
use content::{Kind, PackDir, RegisterRequest};

use super::files;
use crate::api::policies::on_hosts;
use crate::http::{RequestContext, Result};

/// Checks an edit. `edited` is a copy of the pack in which the files at the `changed` paths have been written or removed.
pub(super) async fn check_edit(
    ctx: &RequestContext,
    pack: &str,
    edited: &Path,
    changed: &BTreeSet<String>,
) -> Result<()> {
    if on_hosts::can_change(ctx) {
        return Ok(());
    }
    let before = PackDir { name: pack.to_owned(), path: files::existing_directory(ctx, pack).await? };
    let after = PackDir { name: pack.to_owned(), path: edited.to_owned() };
    Ok(Box::pin(host_policies::require_unedited(ctx.services(), before, after, changed)).await?)
}

/// Checks files that replace all of a pack's.
pub(super) async fn check_replacement(ctx: &RequestContext, pack: &str, files: &Path) -> Result<()> {
    if on_hosts::can_change(ctx) {
        return Ok(());
    }
    let dir = PackDir { name: pack.to_owned(), path: files.to_owned() };
    Ok(Box::pin(host_policies::require_as_stored(ctx.services(), dir)).await?)
}

pub(super) async fn check_registration(ctx: &RequestContext, request: &RegisterRequest) -> Result<()> {
    if on_hosts::can_change(ctx) || request.kinds.as_ref().is_some_and(|kinds| !kinds.contains(&Kind::Policy)) {
        return Ok(());
    }
    for pack in content::registration::register::pack_names(ctx.services(), request.packs.as_deref()).await? {
        // A pack that doesn't exist is skipped here, because the registration reports it.
        if let Some(directory) = activation::directory(ctx.services(), &pack).await? {
            check_replacement(ctx, &pack, &directory).await?;
        }
    }
    Ok(())
}
