//! Marks in a data directory that keep a node from starting.

use anyhow::{Result, ensure};

use crate::config::Config;
use crate::data_dir::DataDir;

/// Fails if a command has left the data half replaced. Blocks.
pub fn ensure_complete(data: &DataDir) -> Result<()> {
    ensure_restored(data)?;
    let mark = data.incomplete_import_mark();
    ensure!(
        !mark.try_exists()?,
        "`squall import` hasn't finished. Wait for it, or run it again. To start with a part of the data, delete {}.",
        mark.display()
    );
    Ok(())
}

/// Fails if a restore is incomplete. Blocks.
pub fn ensure_restored(data: &DataDir) -> Result<()> {
    ensure!(
        !data.root.join(backup::INCOMPLETE).try_exists()?,
        "`squall restore` hasn't finished in {}. Wait for it, or run it again.",
        data.root.display()
    );
    Ok(())
}

/// Refuses to serve imported users and API keys without the roles that have restricted them. Blocks.
pub fn ensure_roles_apply(config: &Config, data: &DataDir) -> Result<()> {
    let is_decided = config.rbac.enable == Some(true) || config.rbac.ignore_imported_roles;
    ensure!(
        is_decided || !data.rbac_mark().try_exists()?,
        "this node's data was imported from a StackStorm with RBAC. Without RBAC, every user and API key could do \
         everything, including reading secrets. Set `rbac.enable = true`, or accept that with \
         `rbac.ignore_imported_roles = true`"
    );
    Ok(())
}
