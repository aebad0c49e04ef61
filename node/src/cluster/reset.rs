//! `squall cluster reset` and `take-over`: changes to the Raft state of a stopped node.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use model::{Clock, SystemClock};

use super::store_owner::refusal_file;
use crate::command::print;
use crate::data_dir::DataDir;
use crate::host::{LocalNode, data_dir};

/// File in `raft/` that makes a node without a group bootstrap one by itself.
const BOOTSTRAP: &str = "bootstrap";

pub fn bootstraps_alone(raft_dir: &Path) -> bool {
    raft_dir.join(BOOTSTRAP).exists()
}

/// Moves the node's Raft state aside.
pub fn reset(node: &LocalNode, bootstrap: bool) -> Result<()> {
    let dir = raft_dir(node)?;
    let former = dir.with_extension(format!("before-{}", SystemClock.now().as_micros() / 1_000));
    let metadata = std::fs::metadata(&dir).with_context(|| dir.display().to_string())?;
    std::fs::rename(&dir, &former).with_context(|| format!("can't move {}", dir.display()))?;
    print(&format!("The previous Raft state is in {}. Don't move it back.", former.display()))?;
    // The command may run as root, and the node as another user.
    std::fs::create_dir(&dir)?;
    std::fs::set_permissions(&dir, metadata.permissions())?;
    std::os::unix::fs::chown(&dir, Some(metadata.uid()), Some(metadata.gid()))?;
    if !bootstrap {
        return print("At its next start, the node joins the group of its peers as an empty node.");
    }
    std::fs::write(dir.join(BOOTSTRAP), "")?;
    print(
        "At its next start, the node bootstraps a new group, unless it finds one among its peers. Stop the nodes of the old group first.",
    )
}

/// Lets the node's group take over a store whose owner it has seen running.
pub fn take_over(node: &LocalNode) -> Result<()> {
    let refusal = refusal_file(&raft_dir(node)?);
    if refusal.try_exists().with_context(|| refusal.display().to_string())? {
        std::fs::remove_file(&refusal).with_context(|| refusal.display().to_string())?;
    }
    print("At its next start, the node takes the store over, unless a node of the other group is running.")
}

/// Returns the directory with the Raft state of a node that has run before, and doesn't now.
fn raft_dir(node: &LocalNode) -> Result<PathBuf> {
    let root = data_dir(node)?;
    let dir = DataDir { root: root.clone() }.raft();
    ensure!(dir.try_exists().with_context(|| dir.display().to_string())?, "{} has no Raft state", root.display());
    // Without access to the directory, its files would seem to be missing.
    std::fs::read_dir(&dir)
        .with_context(|| format!("can't read {}; run this as root or the node's user", dir.display()))?;
    ensure!(!raft::identity::is_in_use(&dir), "a node runs on {}: stop it first", root.display());
    Ok(dir)
}
