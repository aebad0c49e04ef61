//! Lists the files of the system packs, which `src/system_packs.rs` embeds, and finds the commit for `--version`.

use std::error::Error;
use std::path::Path;
use std::process::Command;

fn main() -> Result<(), Box<dyn Error>> {
    let commit = files::embedded::development_tree().map_or_else(commit, |_| Some("development".to_owned()));
    let suffix = commit.map(|commit| format!(" ({commit})")).unwrap_or_default();
    println!("cargo::rustc-env=LONG_VERSION={}{suffix}", env!("CARGO_PKG_VERSION"));
    files::embedded::list("../packs", |path| path.extension().is_none_or(|extension| extension != "pyc"))
}

/// Returns the commit that is checked out, and has Cargo watch it. Returns `None` without git or a repository.
fn commit() -> Option<String> {
    let commit = rev_parse(&["--short=8", "HEAD"])?;
    for name in ["HEAD", "refs/heads", "reftable"] {
        // A missing path would run this script in every build.
        if let Some(path) = rev_parse(&["--git-path", name]).filter(|path| Path::new(path).exists()) {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    Some(commit)
}

fn rev_parse(arguments: &[&str]) -> Option<String> {
    // Left to search, git could find an unrelated repository around an unpacked source archive.
    let output = Command::new("git").args(["--git-dir=../.git", "rev-parse"]).args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
