//! Packages from npm, installed beside the binaries on first use.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// Returns a directory whose `node_modules` has the package, which is given as `name@version`.
pub fn install(package: &str) -> Result<PathBuf> {
    let beside = crate::binary("squall");
    let target = beside.parent().and_then(Path::parent).context("the target directory")?;
    let dir = target.join(format!("npm-{}", package.replace(['/', '.'], "-")));
    // Tests run as separate processes, and may get here at the same time.
    let lock = std::fs::File::create(dir.with_extension("lock"))?;
    lock.lock()?;
    if !dir.join("complete").exists() {
        std::fs::create_dir_all(&dir)?;
        let install = ["install", "--no-audit", "--no-fund", "--no-update-notifier", "--no-save", "--prefix"];
        let done = Command::new("npm").args(install).arg(&dir).arg(package).output()?;
        ensure!(done.status.success(), "npm: {}", String::from_utf8_lossy(&done.stderr));
        std::fs::write(dir.join("complete"), "")?;
    }
    Ok(dir)
}
