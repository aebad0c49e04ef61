//! Bundles: a pack's files as one sequence of bytes, for the store. Equal files give equal bytes. Blocks.
//!
//! A bundle is `SQPACK1\n`, then for each entry, in order of path: a kind (`d` for directories, `x` for files, `l` for
//! links), the lengths of the path and the content (4 and 8 bytes, little-endian), the path, and the content (for a
//! link, its target).
//!
//! All files of an installed pack are executable, as in StackStorm: scripts call each other, and not everybody commits
//! them as executable.

use std::collections::BTreeMap;
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, symlink};
use std::path::Path;

use super::validation::{self, EntryKind, Limits};
use crate::error::{InstallError, Result};

const MAGIC: &[u8] = b"SQPACK1\n";

/// Creates the bundle of a directory, which must pass the checks of [`validation::entries`].
pub fn write(root: &Path) -> Result<Vec<u8>> {
    let limits = Limits::default();
    let mut out = MAGIC.to_vec();
    for entry in validation::entries(root, limits)? {
        let (kind, content) = match entry.kind {
            EntryKind::Directory => (b'd', Vec::new()),
            EntryKind::Link(target) => (b'l', target.into_bytes()),
            EntryKind::File { .. } => {
                let failed = InstallError::disk(format!("can't read {}", entry.path));
                let content = std::fs::read(root.join(&entry.path)).map_err(failed)?;
                (b'x', content)
            }
        };
        append(&mut out, kind, &entry.path, &content);
        if out.len() as u64 > limits.bytes.saturating_mul(2) {
            return Err(InstallError::refused("the pack grew while it was read"));
        }
    }
    Ok(out)
}

fn append(out: &mut Vec<u8>, kind: u8, path: &str, content: &[u8]) {
    out.push(kind);
    // The operating system limits paths to far less than 4 GiB.
    out.extend(u32::try_from(path.len()).unwrap_or(u32::MAX).to_le_bytes());
    out.extend((content.len() as u64).to_le_bytes());
    out.extend(path.as_bytes());
    out.extend(content);
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entry<'a> {
    Directory,
    File(&'a [u8]),
    /// A symbolic link with its target.
    Link(&'a [u8]),
}

/// The entries of a bundle by path, which can be changed without touching the disk.
#[derive(Debug, Clone, Default)]
pub struct Tree<'a>(BTreeMap<&'a str, Entry<'a>>);

impl<'a> Tree<'a> {
    pub fn parse(bytes: &'a [u8]) -> Result<Self> {
        let entry = |part: Part<'a>| match part.kind {
            b'd' => (part.path, Entry::Directory),
            b'l' => (part.path, Entry::Link(part.content)),
            _ => (part.path, Entry::File(part.content)),
        };
        Ok(Self(parts(bytes)?.into_iter().map(entry).collect()))
    }

    pub fn get(&self, path: &str) -> Option<Entry<'a>> {
        self.0.get(path).copied()
    }

    /// Returns the entries in order of path.
    pub fn iter(&self) -> impl Iterator<Item = (&'a str, Entry<'a>)> {
        self.0.iter().map(|(path, entry)| (*path, *entry))
    }

    /// Adds or replaces a file or link, with the directories above it. Fails if a pack can't have it there.
    pub fn insert(&mut self, path: &'a str, entry: Entry<'a>) -> Result<()> {
        let rejected = |reason: &str| Err(InstallError::refused(format!("the pack was rejected: {path:?} {reason}")));
        let parents = || path.match_indices('/').map(move |(end, _)| &path[..end]);
        if !validation::is_plain(path) || path.contains('\n') {
            return rejected("is not a plain path in the pack");
        }
        if parents().count() >= Limits::default().depth {
            return rejected(&format!("is nested deeper than {} levels", Limits::default().depth));
        }
        let is_file = |path: &str| self.get(path).is_some_and(|entry| entry != Entry::Directory);
        if self.get(path) == Some(Entry::Directory) || parents().any(is_file) {
            return rejected("would make a path both a file and a directory");
        }
        if let Entry::Link(target) = entry
            && !validation::stays_inside(Path::new(path), Path::new(std::str::from_utf8(target).unwrap_or("/")))
        {
            return rejected("is a link that points outside the pack");
        }
        self.0.extend(parents().map(|parent| (parent, Entry::Directory)));
        self.0.insert(path, entry);
        Ok(())
    }

    /// Removes a file or link.
    pub fn remove(&mut self, path: &str) {
        if self.get(path) != Some(Entry::Directory) {
            self.0.remove(path);
        }
    }

    /// Returns the bundle. Fails if it exceeds the limits for packs.
    pub fn to_bundle(&self) -> Result<Vec<u8>> {
        let (Limits { entries, bytes, .. }, mut out, mut size) = (Limits::default(), MAGIC.to_vec(), 0);
        for (path, entry) in self.iter() {
            let (kind, content) = match entry {
                Entry::Directory => (b'd', &[][..]),
                Entry::File(content) => (b'x', content),
                Entry::Link(target) => (b'l', target),
            };
            size += content.len() as u64;
            if size > bytes || self.0.len() > entries {
                let text = format!("the pack was rejected: it has more than {entries} files or {bytes} bytes");
                return Err(InstallError::refused(text));
            }
            append(&mut out, kind, path, content);
        }
        Ok(out)
    }
}

struct Part<'a> {
    kind: u8,
    path: &'a str,
    content: &'a [u8],
}

/// Returns the content of the regular files in a bundle, by path.
pub fn files(bytes: &[u8]) -> Result<BTreeMap<&str, &[u8]>> {
    let files = parts(bytes)?.into_iter().filter(|part| part.kind == b'x');
    Ok(files.map(|part| (part.path, part.content)).collect())
}

/// Unpacks a bundle into `root`, which must exist and be empty. The bundle isn't trusted: entries that lead outside, or
/// exceed the limits, are errors.
pub fn read(bytes: &[u8], root: &Path) -> Result<()> {
    let parts = parts(bytes)?;
    let mut last = "";
    for part in &parts {
        let depth = part.path.split('/').count();
        if !validation::is_plain(part.path) || part.path <= last || depth > Limits::default().depth {
            return Err(InstallError::refused(format!("the bundle's entry {:?} is not allowed", part.path)));
        }
        last = part.path;
        let target = root.join(part.path);
        let failed = || InstallError::disk(format!("can't write {}", part.path));
        match part.kind {
            b'd' => std::fs::create_dir(&target).map_err(failed())?,
            b'x' => file(&target, part.content).map_err(failed())?,
            b'l' => {}
            _ => return Err(InstallError::refused(format!("the bundle's entry {:?} has an unknown type", part.path))),
        }
    }
    // Links come last, so that nothing is ever written through one.
    for part in parts.iter().filter(|part| part.kind == b'l') {
        let target = std::str::from_utf8(part.content).unwrap_or("/");
        if !validation::stays_inside(Path::new(part.path), Path::new(target)) {
            return Err(InstallError::refused(format!("the bundle's link {:?} points outside the pack", part.path)));
        }
        symlink(target, root.join(part.path)).map_err(InstallError::disk(format!("can't write {}", part.path)))?;
    }
    Ok(())
}

/// Returns `true` if the directory still has everything that was unpacked from this bundle. Other files are ignored.
pub fn is_written(bytes: &[u8], root: &Path) -> bool {
    let is_same = |part: &Part<'_>| {
        let path = root.join(part.path);
        match (part.kind, path.symlink_metadata()) {
            (b'd', Ok(meta)) => meta.is_dir(),
            (b'l', Ok(_)) => std::fs::read_link(&path).is_ok_and(|to| to.as_os_str().as_bytes() == part.content),
            (_, Ok(meta)) => {
                meta.is_file()
                    && meta.len() == part.content.len() as u64
                    && meta.mode() & 0o100 != 0
                    && std::fs::read(&path).is_ok_and(|content| content == part.content)
            }
            (_, Err(_)) => false,
        }
    };
    parts(bytes).is_ok_and(|parts| parts.iter().all(is_same))
}

/// Writes an executable file. Fails if the path exists, because each entry comes only once.
pub(crate) fn file(path: &Path, content: &[u8]) -> std::io::Result<()> {
    let mut file = std::fs::OpenOptions::new().write(true).create_new(true).mode(0o775).open(path)?;
    file.write_all(content)
}

/// Returns the entries of a bundle, unless it is damaged or has more of them than a pack may have.
fn parts(bytes: &[u8]) -> Result<Vec<Part<'_>>> {
    let mut rest = bytes.strip_prefix(MAGIC).ok_or_else(|| InstallError::refused("not a pack bundle"))?;
    let mut parts = Vec::new();
    while !rest.is_empty() {
        let next = part(rest).filter(|_| parts.len() < Limits::default().entries);
        let (part, after) = next.ok_or_else(|| InstallError::refused("the pack bundle is corrupt"))?;
        parts.push(part);
        rest = after;
    }
    Ok(parts)
}

fn part(bytes: &[u8]) -> Option<(Part<'_>, &[u8])> {
    let (kind, rest) = bytes.split_first()?;
    let (path_len, rest) = rest.split_first_chunk::<4>()?;
    let (content_len, rest) = rest.split_first_chunk::<8>()?;
    let path_len = usize::try_from(u32::from_le_bytes(*path_len)).ok()?;
    let content_len = usize::try_from(u64::from_le_bytes(*content_len)).ok()?;
    let (path, rest) = rest.split_at_checked(path_len)?;
    let (content, rest) = rest.split_at_checked(content_len)?;
    Some((Part { kind: *kind, path: std::str::from_utf8(path).ok()?, content }, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn raw(entries: &[(u8, &str, &[u8])]) -> Vec<u8> {
        let mut out = MAGIC.to_vec();
        for (kind, path, content) in entries {
            out.push(*kind);
            out.extend(u32::try_from(path.len()).unwrap().to_le_bytes());
            out.extend((content.len() as u64).to_le_bytes());
            out.extend(path.as_bytes());
            out.extend(*content);
        }
        out
    }

    #[test]
    fn there_and_back() {
        let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        std::fs::create_dir_all(from.path().join("actions/lib")).unwrap();
        std::fs::write(from.path().join("pack.yaml"), "name: x").unwrap();
        std::fs::write(from.path().join("actions/run.sh"), b"#!/bin/sh").unwrap();
        symlink("run.sh", from.path().join("actions/again.sh")).unwrap();
        let bytes = write(from.path()).unwrap();
        read(&bytes, to.path()).unwrap();
        assert_eq!(write(to.path()).unwrap(), bytes);
        assert!(is_written(&bytes, to.path()));
        assert!(!is_written(&bytes, from.path()), "nothing in it may be executed");
        let files = files(&bytes).unwrap();
        assert_eq!((files.len(), files["pack.yaml"]), (2, b"name: x".as_slice()));
    }

    #[test]
    fn changed_tree_equals_the_bundle_of_its_files() {
        let bytes = raw(&[(b'x', "a", b"1"), (b'x', "b", b"2"), (b'l', "here", b".")]);
        let mut tree = Tree::parse(&bytes).unwrap();
        tree.remove("a");
        tree.insert("c/d/e", Entry::File(b"3")).unwrap();
        for path in ["../x", "/x", "b/x", "c/d", "here/x", "", "a\nb"] {
            assert!(tree.insert(path, Entry::File(b"")).is_err(), "{path}");
        }
        assert!(tree.insert("up", Entry::Link(b"..")).is_err());
        let (changed, root) = (tree.to_bundle().unwrap(), tempfile::tempdir().unwrap());
        read(&changed, root.path()).unwrap();
        assert_eq!(write(root.path()).unwrap(), changed);
        assert_eq!(Vec::from_iter(files(&changed).unwrap().into_keys()), ["b", "c/d/e"]);
    }

    #[test]
    fn all_files_may_be_executed() {
        let root = tempfile::tempdir().unwrap();
        let bytes = raw(&[(b'x', "run.sh", b"#!/bin/sh\n")]);
        read(&bytes, root.path()).unwrap();
        assert_eq!(std::fs::metadata(root.path().join("run.sh")).unwrap().mode() & 0o100, 0o100);
        assert!(is_written(&bytes, root.path()));
    }

    #[test]
    fn hostile_bundles_are_refused_and_write_nothing_outside() {
        let outer = tempfile::tempdir().unwrap();
        let cases: [&[(u8, &str, &[u8])]; 8] = [
            &[(b'x', "../evil", b"x")],
            &[(b'x', "/tmp/squall-evil", b"x")],
            &[(b'x', "a/../../evil", b"x")],
            &[(b'l', "link", b"..")],
            &[(b'l', "link", b"/etc/passwd")],
            // A link, and a file through it.
            &[(b'l', "l", b"."), (b'x', "l/evil", b"x")],
            &[(b'x', "b", b""), (b'x', "a", b"")],
            &[(b'?', "a", b"")],
        ];
        for (number, case) in cases.iter().enumerate() {
            let root = outer.path().join(number.to_string());
            std::fs::create_dir(&root).unwrap();
            assert!(read(&raw(case), &root).is_err(), "case {number}");
        }
        assert!(!outer.path().join("evil").exists());
        let root = outer.path().join("cut");
        std::fs::create_dir(&root).unwrap();
        let whole = raw(&[(b'x', "a", b"content")]);
        for end in MAGIC.len() + 1..whole.len() {
            assert!(read(&whole[..end], &root).is_err());
        }
    }
}
