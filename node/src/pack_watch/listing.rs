//! The state of a watched directory. It is polled, which also works in containers and on shared folders, where the
//! kernel reports no changes. The functions block.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use content::revisions::validation::Limits;
use walkdir::os::unix::MetadataExt;
use walkdir::{DirEntry, WalkDir};

/// Endings of the files that editors, Python and redirected output leave in a pack.
const IGNORED_ENDINGS: [&str; 7] = ["~", "#", ".swp", ".tmp", ".pyc", ".log", ".out"];

#[derive(Debug, Clone, PartialEq, Eq)]
struct Stamp {
    bytes: u64,
    inode: u64,
    /// Time of the last change of content or mode, which programs can't set back.
    changed: (i64, i64),
    is_link: bool,
}

/// The files of a pack, by relative path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing(BTreeMap<PathBuf, Stamp>);

impl Listing {
    /// Lists a pack, without the node's `data_dir` if that is inside of it.
    pub fn read(root: &Path, data_dir: &Path) -> Result<Self> {
        let (mut files, mut bytes, limits) = (BTreeMap::new(), 0, Limits::default());
        let is_wanted = |entry: &DirEntry| entry.path() != data_dir && !is_ignored(entry);
        for entry in WalkDir::new(root).min_depth(1).into_iter().filter_entry(is_wanted) {
            let (meta, path) = match entry.and_then(|entry| Ok((entry.metadata()?, entry.into_path()))) {
                // An editor is replacing the file.
                Err(error)
                    if error.depth() > 0 && error.io_error().is_some_and(|io| io.kind() == ErrorKind::NotFound) =>
                {
                    continue;
                }
                found => found?,
            };
            if meta.is_file() || meta.is_symlink() {
                let changed = (meta.ctime(), meta.ctime_nsec());
                let stamp = Stamp { bytes: meta.len(), inode: meta.ino(), changed, is_link: meta.is_symlink() };
                files.insert(path.strip_prefix(root)?.to_owned(), stamp);
                bytes += meta.len();
            }
            ensure!(files.len() <= limits.entries, "it has more than {} files", limits.entries);
            ensure!(bytes <= limits.bytes, "it has more than {} bytes", limits.bytes);
        }
        Ok(Self(files))
    }

    pub fn copy(&self, root: &Path, target: &Path) -> Result<()> {
        for (path, stamp) in &self.0 {
            let (from, to) = (root.join(path), target.join(path));
            std::fs::create_dir_all(to.parent().unwrap_or(target))?;
            let copied = match stamp.is_link {
                true => std::fs::read_link(&from).and_then(|link| std::os::unix::fs::symlink(link, &to)),
                false => std::fs::copy(&from, &to).map(drop),
            };
            copied.with_context(|| format!("can't copy {}", path.display()))?;
        }
        Ok(())
    }
}

fn is_ignored(entry: &DirEntry) -> bool {
    let name = entry.file_name().to_string_lossy();
    let is_generated = match entry.file_type().is_dir() {
        true => name == "__pycache__" || entry.path().join("pyvenv.cfg").is_file(),
        false => IGNORED_ENDINGS.iter().any(|ending| name.ends_with(ending)),
    };
    is_generated || name.starts_with('.')
}
