//! Decides when to compile Python files for actions that can't write bytecode (see `sdk/python/squall_host/bytecode.py`).
//!
//! Python compares the bytecode with its source at each import, so bytecode that is outdated or missing only costs time.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use crate::process::spawn::own_environment;

/// Minimum time between two searches for changes in a tree.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum time that an action waits for the compiler. The files that are done by then keep their bytecode.
const COMPILE_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of trees that are remembered.
const MAX_TREES: usize = 10_000;
/// Number of directory entries after which a search for changes ends.
const MAX_ENTRIES: usize = 50_000;

/// The directory trees that this node has compiled.
#[derive(Default)]
pub struct Bytecode {
    trees: Mutex<HashMap<PathBuf, Tree>>,
}

#[derive(Default)]
struct Tree {
    checked_at: Option<Instant>,
    /// The [`fingerprint`] from before the last compilation.
    compiled: Option<u64>,
}

impl Bytecode {
    /// Compiles the files below `root` if any have changed. Concurrent callers don't wait for that. A failure is logged,
    /// and the tree is left alone until its next change.
    pub async fn refresh(&self, python: &Path, sdk: &Path, root: PathBuf) {
        if !self.begin_check(&root) {
            return;
        }
        let searched = root.clone();
        let Ok(Some(found)) = tokio::task::spawn_blocking(move || fingerprint(searched)).await else { return };
        let previous = self.trees.lock().get_mut(&root).and_then(|tree| tree.compiled.replace(found));
        if previous != Some(found)
            && let Err(error) = Box::pin(compile(python, sdk, &root)).await
        {
            tracing::warn!(%error, path = %root.display(), "can't compile Python files; actions start more slowly");
        }
    }

    /// Returns `true` for one caller in each [`CHECK_INTERVAL`].
    fn begin_check(&self, root: &Path) -> bool {
        let mut trees = self.trees.lock();
        if trees.get(root).and_then(|tree| tree.checked_at).is_some_and(|at| at.elapsed() < CHECK_INTERVAL) {
            return false;
        }
        if trees.len() >= MAX_TREES {
            trees.clear();
        }
        trees.entry(root.to_owned()).or_default().checked_at = Some(Instant::now());
        true
    }
}

/// Returns a number that changes with any Python file below `root`, or `None` if there is no such file. Blocks.
fn fingerprint(root: PathBuf) -> Option<u64> {
    let (mut pending, mut remaining, mut hasher) = (vec![root], MAX_ENTRIES, None::<DefaultHasher>);
    while let Some(directory) = pending.pop() {
        for entry in std::fs::read_dir(directory).into_iter().flatten().map_while(Result::ok).take(remaining) {
            remaining -= 1;
            let name = entry.file_name();
            if name != "__pycache__" && entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                pending.push(entry.path());
            } else if name.as_encoded_bytes().ends_with(b".py")
                && let Ok(file) = entry.metadata()
            {
                (file.ino(), file.ctime(), file.ctime_nsec()).hash(hasher.get_or_insert_default());
            }
        }
    }
    hasher.map(|hasher| hasher.finish())
}

async fn compile(python: &Path, sdk: &Path, root: &Path) -> io::Result<()> {
    let compiled = tokio::process::Command::new(python)
        .args(["-I", "-S", "-W", "ignore"])
        .arg(sdk.join("squall_host/bytecode.py"))
        .arg(root)
        .env_clear()
        .envs(own_environment())
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output();
    let output = timeout(COMPILE_TIMEOUT, compiled).await??;
    if output.status.success() {
        return Ok(());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    Err(io::Error::other(stderr.lines().last().map_or_else(|| output.status.to_string(), str::to_owned)))
}
