//! Virtual environments with packages from PyPI for tests, created in Cargo's target directory on first use.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// Returns the directory of programs of an environment with these packages. If they can't be installed, the calling
/// test is skipped.
pub fn programs(environment: &str, packages: &[&str]) -> Result<Option<PathBuf>> {
    let venv = target_directory()?.join(environment);
    let (programs, complete) = (venv.join("bin"), venv.join("complete"));
    // Tests run as separate processes, and the first ones get here at the same time.
    let lock = std::fs::File::create(venv.with_extension("lock"))?;
    lock.lock()?;
    if std::fs::read_to_string(&complete).is_ok_and(|made| made.trim_end() == packages.join(" ")) {
        return Ok(Some(programs));
    }
    let _ = std::fs::remove_dir_all(&venv);
    let made = Command::new("python3").args(["-m", "venv"]).arg(&venv).output()?;
    ensure!(made.status.success(), "python3 -m venv: {}", String::from_utf8_lossy(&made.stderr));
    let installed = Command::new(programs.join("pip")).args(["install", "--quiet"]).args(packages).output()?;
    if !installed.status.success() {
        eprintln!("can't install {packages:?}: {}", String::from_utf8_lossy(&installed.stderr));
        reference::skip(reference::Missing::PackageIndex);
        return Ok(None);
    }
    std::fs::write(complete, packages.join(" "))?;
    Ok(Some(programs))
}

/// Returns the path of StackStorm's own command line, for comparisons.
pub fn stackstorms_client() -> Result<Option<PathBuf>> {
    let programs = programs("st2client-venv", &["setuptools<81", "st2client==3.9.0"])?;
    Ok(programs.map(|programs| programs.join("st2")))
}

/// Returns Cargo's target directory. Tests and programs run from a directory below it, or `SQUALL_TEST_BIN_DIR` is in
/// it.
fn target_directory() -> Result<PathBuf> {
    if let Some(binaries) = std::env::var_os("SQUALL_TEST_BIN_DIR") {
        return Path::new(&binaries).parent().map(Path::to_owned).context("SQUALL_TEST_BIN_DIR has no parent");
    }
    let program = std::env::current_exe()?;
    // Cargo doesn't mark a target directory that a script has created, but it always locks the directory of a profile.
    let profile = program.ancestors().find(|folder| folder.join(".cargo-lock").is_file());
    let target = profile.and_then(Path::parent);
    target.map(Path::to_owned).with_context(|| format!("{} isn't in a target directory", program.display()))
}
