//! The old installation's packs, configurations, role definitions and password hashes.

use std::collections::{BTreeMap, HashSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::{Installation, Outcome, Report};

/// Packs that are part of Squall. It needs its own files of them.
const SYSTEM_PACKS: [&str; 5] = ["chatops", "core", "debug", "linux", "packs"];

const PACKS: &str = "directories of packs";

const MISSING: &str = "not found: copy it next to st2.conf, for example with cp -a --parents";

#[derive(Debug, Clone)]
pub struct Destination {
    /// Directory of installed packs.
    pub packs: PathBuf,
    /// Parent directory of `configs`, `overrides` and `rbac`.
    pub base_path: PathBuf,
    /// File with users and password hashes.
    pub htpasswd: PathBuf,
}

/// Returns `true` if this installation uses its own files of a pack.
pub fn is_system_pack(name: &str) -> bool {
    SYSTEM_PACKS.contains(&name)
}

/// Copies everything that is new or has changed. Returns the names of the packs that have a directory on either side.
/// Blocks.
pub fn copy_all(from: &Installation, to: &Destination, dry_run: bool, report: &mut Report) -> Result<HashSet<String>> {
    report.begin(PACKS);
    // The first directory with a pack counts.
    let mut packs = BTreeMap::new();
    for directory in from.packs() {
        if !directory.is_dir() {
            report.leave_out(PACKS, directory.to_string_lossy(), MISSING);
            continue;
        }
        for (name, path) in directories(&directory)? {
            packs.entry(name).or_insert(path);
        }
    }
    let mut with_files: HashSet<String> = packs.keys().cloned().collect();
    if to.packs.is_dir() {
        with_files.extend(directories(&to.packs)?.into_iter().map(|(name, _)| name));
    }
    for (name, path) in packs {
        let target = to.packs.join(&name);
        if is_system_pack(&name) {
            report.leave_out(
                PACKS,
                name,
                "Squall has its own; if you have changed yours, install it under another name",
            );
        } else if target.is_symlink() {
            report.leave_out(PACKS, name, "it has been installed here");
        } else {
            report.count(PACKS, copy(&path, &target, dry_run)?, 1);
            name_other_files(&path, &target, report)?;
        }
    }
    for (kind, name) in [("configurations", "configs"), ("overrides", "overrides"), ("role definitions", "rbac")] {
        let source = from.below_base(name);
        if source.is_dir() {
            report.count(kind, copy(&source, &to.base_path.join(name), dry_run)?, 1);
        }
    }
    match from.htpasswd() {
        Some(file) if file.is_file() => {
            let outcome = merge_users(&file, &to.htpasswd, dry_run, report)?;
            report.count("password files", outcome, 1);
        }
        Some(file) => report.leave_out("password files", file.to_string_lossy(), MISSING),
        None => {}
    }
    Ok(with_files)
}

/// Names what only the copy of a pack has. A registration would bring the resources in such files back.
fn name_other_files(original: &Path, copy: &Path, report: &mut Report) -> io::Result<()> {
    let Ok(entries) = fs::read_dir(copy) else { return Ok(()) };
    for entry in entries {
        let entry = entry?;
        let (name, path) = (entry.file_name(), entry.path());
        if name == "__pycache__" || name == ".git" {
            continue;
        }
        if fs::symlink_metadata(original.join(&name)).is_err() {
            report.name_other("files of packs", path.display().to_string());
        } else if entry.file_type()?.is_dir() {
            name_other_files(&original.join(&name), &path, report)?;
        }
    }
    Ok(())
}

fn directories(parent: &Path) -> Result<Vec<(String, PathBuf)>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(parent).with_context(|| format!("can't read {}", parent.display()))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.path().is_dir() && !name.starts_with('.') {
            found.push((name, entry.path()));
        }
    }
    Ok(found)
}

/// Copies a directory with everything in it. Files that only the copy has stay.
fn copy(from: &Path, to: &Path, dry_run: bool) -> Result<Outcome> {
    let is_new = fs::read_dir(to).map_or(true, |mut entries| entries.next().is_none());
    let copied = copy_changed(from, to, dry_run);
    let copied = copied.with_context(|| format!("can't copy {} to {}", from.display(), to.display()))?;
    Ok(if is_new {
        Outcome::New
    } else if copied {
        Outcome::Changed
    } else {
        Outcome::Present
    })
}

/// Returns `true` if a file was missing or different.
fn copy_changed(from: &Path, to: &Path, dry_run: bool) -> Result<bool> {
    if !dry_run {
        fs::create_dir_all(to)?;
    }
    let mut has_changed = false;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        let kind = entry.file_type()?;
        if kind.is_dir() {
            has_changed |= copy_changed(&source, &target, dry_run)?;
        } else if kind.is_symlink() {
            if !target.is_symlink() && !target.exists() {
                has_changed = true;
                if !dry_run {
                    std::os::unix::fs::symlink(fs::read_link(&source)?, &target)?;
                }
            }
        } else if kind.is_file() && !is_equal(&source, &target)? {
            has_changed = true;
            if !dry_run {
                fs::copy(&source, &target).with_context(|| source.display().to_string())?;
            }
        }
    }
    Ok(has_changed)
}

fn is_equal(source: &Path, target: &Path) -> io::Result<bool> {
    let Ok(there) = fs::metadata(target) else { return Ok(false) };
    Ok(there.len() == fs::metadata(source)?.len() && fs::read(source)? == fs::read(target)?)
}

fn user_and_hash(line: &str) -> Option<(&str, &str)> {
    line.trim().split_once(':').filter(|_| !line.starts_with('#'))
}

/// Takes the users of a password file over. They replace users of the same name.
fn merge_users(from: &Path, to: &Path, dry_run: bool, report: &mut Report) -> Result<Outcome> {
    let read = |path: &Path| fs::read_to_string(path).with_context(|| format!("can't read {}", path.display()));
    let theirs = read(from)?;
    let ours = if to.is_file() { read(to)? } else { String::new() };
    let name = |line: &str| line.split(':').next().unwrap_or_default().to_owned();
    let names: Vec<String> = theirs.lines().map(name).collect();
    let others = ours.lines().filter(|line| !names.contains(&name(line)));
    for (user, _) in others.clone().filter_map(user_and_hash) {
        let advice =
            format!("these users can log in: if you have removed them there, remove them from {}", to.display());
        report.list("only here", "passwords", user.to_owned(), advice);
    }
    for (user, _) in theirs.lines().filter_map(user_and_hash).filter(|(_, hash)| !auth::backend::is_known_hash(hash)) {
        report.list(
            "unusable",
            "passwords",
            user.to_owned(),
            "DES crypt and plain text are rejected: set new ones".to_owned(),
        );
    }
    let merged: String = others.chain(theirs.lines()).flat_map(|line| [line, "\n"]).collect();
    if merged == ours {
        return Ok(Outcome::Present);
    }
    if !dry_run {
        files::replace(to, merged.as_bytes(), 0o600).with_context(|| format!("can't write {}", to.display()))?;
    }
    Ok(if ours.is_empty() { Outcome::New } else { Outcome::Changed })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_copied_once_and_after_changes() {
        let directory = tempfile::tempdir().unwrap();
        let (old, new) = (directory.path().join("old"), directory.path().join("new"));
        for pack in ["acme", "core"] {
            fs::create_dir_all(old.join("packs").join(pack).join("actions")).unwrap();
            fs::write(old.join("packs").join(pack).join("actions/a.py"), "1").unwrap();
        }
        fs::write(old.join("htpasswd"), "ana:1\n").unwrap();
        let kwargs = "backend_kwargs = {\"file_path\": \"/etc/st2/htpasswd\"}";
        fs::write(old.join("st2.conf"), format!("[auth]\n{kwargs}\n")).unwrap();
        let installation = Installation::read(&old.join("st2.conf")).unwrap();
        let destination =
            Destination { packs: new.join("packs"), base_path: new.clone(), htpasswd: new.join("htpasswd") };
        let copy = |dry_run| {
            let mut report = Report::default();
            copy_all(&installation, &destination, dry_run, &mut report).unwrap();
            report
        };

        let planned = copy(true);
        assert!(!new.exists(), "a dry run writes nothing");
        assert_eq!(copy(false), planned);
        assert!(!new.join("packs/core").exists());
        let again = copy(false);
        assert_ne!(again, planned);
        assert_eq!(copy(false), again);
        fs::write(old.join("packs/acme/actions/a.py"), "2").unwrap();
        fs::write(new.join("htpasswd"), "bob:2\nana:0\n").unwrap();
        copy(false);
        assert_eq!(fs::read_to_string(new.join("packs/acme/actions/a.py")).unwrap(), "2");
        assert_eq!(fs::read_to_string(new.join("htpasswd")).unwrap(), "bob:2\nana:1\n");

        for name in ["packs", "htpasswd"] {
            fs::rename(old.join(name), old.join(format!("{name}.away"))).unwrap();
        }
        let report = copy(false).to_string();
        assert_eq!(report.matches(MISSING).count(), 2, "{report}");
    }
}
