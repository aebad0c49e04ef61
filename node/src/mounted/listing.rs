//! The state of a mounted file or directory. Links are followed and hidden entries skipped, so the way in which
//! Kubernetes updates a volume, by replacing the link `..data`, looks like a change of the files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use walkdir::os::unix::MetadataExt;
use walkdir::{DirEntry, WalkDir};

const MAX_FILES: usize = 10_000;

#[derive(Debug, Clone, PartialEq, Eq)]
struct Stamp {
    bytes: u64,
    inode: u64,
    /// Time of the last change of content or mode, which programs can't set back.
    changed: (i64, i64),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing(BTreeMap<PathBuf, Stamp>);

impl Listing {
    /// Lists the files down to `depth` levels below `root`. With 0, `root` is the file.
    pub async fn read(root: &Path, depth: usize) -> Result<Self> {
        let root = root.to_owned();
        tokio::task::spawn_blocking(move || Self::read_blocking(&root, depth)).await?
    }

    fn read_blocking(root: &Path, depth: usize) -> Result<Self> {
        ensure!(root.metadata()?.is_dir() || depth == 0, "not a directory");
        let is_hidden = |path: &Path| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            path != root && (name.starts_with('.') || name == "lost+found")
        };
        let walk = WalkDir::new(root).max_depth(depth).follow_links(true).into_iter();
        let mut files = BTreeMap::new();
        for entry in walk.filter_entry(|entry: &DirEntry| !is_hidden(entry.path())) {
            let entry = match entry {
                // Editors lock files with hidden links that lead nowhere.
                Err(error) if error.path().is_some_and(is_hidden) => continue,
                entry => entry?,
            };
            let meta = entry.metadata()?;
            if meta.is_file() {
                let stamp = Stamp { bytes: meta.len(), inode: meta.ino(), changed: (meta.ctime(), meta.ctime_nsec()) };
                files.insert(entry.into_path(), stamp);
            }
            ensure!(files.len() <= MAX_FILES, "it has more than {MAX_FILES} files");
        }
        Ok(Self(files))
    }

    pub fn contains(&self, path: &Path) -> bool {
        self.0.contains_key(path)
    }

    /// Returns the files that seem to be meant for the node, unlike a README or an editor's backup.
    pub fn yaml_files(&self) -> impl Iterator<Item = &PathBuf> {
        self.0.keys().filter(|path| path.extension().is_some_and(|ending| ending == "yaml" || ending == "yml"))
    }
}
