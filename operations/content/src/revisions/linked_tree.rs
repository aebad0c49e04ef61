//! Copies of a revision's directory that share its files through hard links. A file of such a copy must be replaced, never
//! written to. All functions block.

use std::fs::File;
use std::io::{ErrorKind, Result};
use std::path::Path;

use rustix::fs::{AtFlags, linkat};

use super::bundle::{self, Entry, Tree};
use super::validation::is_plain;

/// Fills the empty directory `to` with what `from` has, except for compiled Python, which belongs to one revision.
pub fn link(from: &Path, to: &Path) -> Result<()> {
    let (source, target) = (File::open(from)?, File::open(to)?);
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let (name, kind) = (entry.file_name(), entry.file_type()?);
        if kind.is_dir() && name != "__pycache__" {
            std::fs::create_dir(to.join(&name))?;
            link(&entry.path(), &to.join(&name))?;
        } else if kind.is_symlink() {
            std::os::unix::fs::symlink(std::fs::read_link(entry.path())?, to.join(&name))?;
        } else if kind.is_file() && linkat(&source, &name, &target, &name, AtFlags::empty()).is_err() {
            // Not every file system has hard links.
            std::fs::copy(entry.path(), to.join(&name))?;
        }
    }
    Ok(())
}

/// Turns a copy of the files of `old` into those of `new`. Fails if they differ in more than regular files and new
/// directories.
pub fn patch(root: &Path, old: &Tree<'_>, new: &Tree<'_>) -> Result<()> {
    let root = root.canonicalize()?;
    let inside = |path: &str| -> Result<_> {
        let target = root.join(path);
        let parent = target.parent().unwrap_or(&root).canonicalize()?;
        if is_plain(path) && parent.starts_with(&root) { Ok(target) } else { Err(ErrorKind::InvalidInput.into()) }
    };
    for (path, _) in old.iter().filter(|(path, entry)| new.get(path) != Some(*entry)) {
        std::fs::remove_file(inside(path)?)?;
    }
    for (path, entry) in new.iter().filter(|(path, entry)| old.get(path) != Some(*entry)) {
        match entry {
            Entry::Directory => std::fs::create_dir(inside(path)?)?,
            Entry::File(content) => bundle::file(&inside(path)?, content)?,
            Entry::Link(_) => return Err(ErrorKind::Unsupported.into()),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt;

    use super::*;

    #[test]
    fn patched_copy_shares_unchanged_files_and_leaves_the_original_alone() {
        let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let mut old = Tree::default();
        for path in ["a/same", "a/changed", "gone"] {
            old.insert(path, Entry::File(b"1")).unwrap();
        }
        let mut new = old.clone();
        new.remove("gone");
        for path in ["a/changed", "b/new"] {
            new.insert(path, Entry::File(b"2")).unwrap();
        }
        bundle::read(&old.to_bundle().unwrap(), from.path()).unwrap();
        link(from.path(), to.path()).unwrap();
        patch(to.path(), &old, &new).unwrap();
        assert_eq!(bundle::write(from.path()).unwrap(), old.to_bundle().unwrap());
        assert_eq!(bundle::write(to.path()).unwrap(), new.to_bundle().unwrap());
        assert_eq!(to.path().join("a/same").metadata().unwrap().nlink(), 2);
    }
}
