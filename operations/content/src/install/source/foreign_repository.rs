//! Clones of repositories on this machine that belong to another user.
//!
//! Git rejects them ("dubious ownership"), because a repository's configuration and hooks can run programs. The exception
//! is `git upload-pack`, which is made to serve repositories that it doesn't trust: see SECURITY in git-upload-pack(1).
//! So only that command opens the repository, and the clone receives the objects as it would from a server. It links no
//! files, which their owner could change afterwards.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Git passes no `-c` options on to this command, so it has its own.
const UPLOAD_PACK: &str = concat!(
    "--upload-pack=",
    // A partial clone would fetch missing objects, with programs that its configuration names. Versions of git that don't
    // know the first variable find no protocol for that.
    "GIT_NO_LAZY_FETCH=1 GIT_ALLOW_PROTOCOL=none ",
    "git -c 'safe.directory=*' -c core.hooksPath=/dev/null -c core.fsmonitor=false ",
    // With several threads, clones of the same commit would differ.
    "-c pack.threads=1 upload-pack",
);

/// Returns the options of `git clone` for the repository in a directory: none if it belongs to the node's user.
pub async fn clone_options(directory: &Path) -> &'static [&'static str] {
    let user = nix::unistd::geteuid().as_raw();
    let is_own = |meta: std::fs::Metadata| meta.is_dir() && meta.uid() == user;
    // A bare repository has no `.git`. A file or link of that name leads to a directory that may be anybody's.
    let is_own = tokio::fs::metadata(directory).await.is_ok_and(is_own)
        && tokio::fs::symlink_metadata(directory.join(".git")).await.ok().is_none_or(is_own);
    if is_own { &[] } else { &["--no-local", UPLOAD_PACK] }
}
