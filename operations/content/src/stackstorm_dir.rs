//! `/opt/stackstorm`, where operators' tools write and packs look. Its directories become links to the node's own.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::{fs, io};

use api::packs::is_generated_file;
use walkdir::WalkDir;

use crate::pack_dir::SYSTEM_PACKS;

const MAX_FILES: usize = 100_000;
const MAX_NAMED_FILES: usize = 5;
/// Extension of a directory that a link has replaced.
const KEPT: &str = "before-squall";

/// One of StackStorm's directories, and the node's counterpart. All methods block.
#[derive(Debug, Clone)]
pub struct Counterpart {
    pub theirs: PathBuf,
    pub ours: PathBuf,
}

impl Counterpart {
    pub fn is_linked(&self) -> bool {
        fs::canonicalize(&self.theirs).is_ok_and(|theirs| fs::canonicalize(&self.ours).is_ok_and(|ours| ours == theirs))
    }

    /// Describes the later changes in StackStorm's directory, if there are any.
    pub fn ignored_changes(&self) -> Option<String> {
        if !self.theirs.is_dir() || self.is_linked() {
            return None;
        }
        let changed = files(&self.theirs).filter(|path| {
            let (theirs, ours) = (self.theirs.join(path), self.ours.join(path));
            modified(&self.theirs, path) > modified(&self.ours, path) && !is_equal(&theirs, &ours)
        });
        // Deleting an assignment takes a user's roles away. Other files may well exist only here.
        let deleted = files(&self.ours).take_while(|_| self.theirs.ends_with("rbac")).filter(|path| {
            !self.theirs.join(path).exists() && modified(&self.theirs, path) > modified(&self.ours, path)
        });
        let deleted = deleted.map(|path| format!("the lack of {} (copy it there to keep it)", path.display()));
        let names = Vec::from_iter(changed.map(|path| path.display().to_string()).chain(deleted).take(MAX_NAMED_FILES));
        let (theirs, ours) = (self.theirs.display(), self.ours.display());
        (!names.is_empty()).then(|| {
            format!(
                "{theirs} has changes that Squall doesn't read, such as {}. Make them in {ours} too, and then run \
                 `squall link-stackstorm`, so that both paths lead to the same files.",
                names.join(", ")
            )
        })
    }

    /// Makes StackStorm's path a link. Returns the new name of what was there.
    pub fn link(&self) -> io::Result<Option<PathBuf>> {
        if self
            .theirs
            .canonicalize()
            .is_ok_and(|theirs| self.ours.canonicalize().is_ok_and(|ours| ours.starts_with(theirs)))
        {
            return Err(io::Error::other("it contains the node's own directory"));
        }
        fs::create_dir_all(&self.ours)?;
        let target = self.ours.canonicalize()?;
        self.theirs.parent().map(fs::create_dir_all).transpose()?;
        let kept = self.theirs.symlink_metadata().is_ok().then(|| self.theirs.with_extension(KEPT));
        if let Some(kept) = &kept {
            if kept.symlink_metadata().is_ok() {
                return Err(io::Error::other(format!("{} is in the way", kept.display())));
            }
            fs::rename(&self.theirs, kept)?;
        }
        std::os::unix::fs::symlink(target, &self.theirs).map(|()| kept)
    }
}

/// Returns a warning for each directory with changes that a registration doesn't read.
pub async fn registration_warnings(settings: &domain::Settings) -> Vec<String> {
    let Some(root) = settings.stackstorm_dir.clone() else { return Vec::new() };
    let (packs, base, read) =
        (crate::pack_dir::packs_root(settings), settings.base_path.clone(), settings.pack_dirs.clone());
    let check = move || {
        let all = [("packs", packs), ("configs", base.join("configs")), ("overrides", base.join("overrides"))];
        let all = all.map(|(name, ours)| Counterpart { theirs: root.join(name), ours });
        all.iter().filter(|pair| !read.contains(&pair.theirs)).filter_map(Counterpart::ignored_changes).collect()
    };
    tokio::task::spawn_blocking(check).await.unwrap_or_default()
}

/// Returns the relative paths of the files, without those of StackStorm's own packs.
fn files(root: &Path) -> impl Iterator<Item = PathBuf> {
    let entries =
        WalkDir::new(root).follow_links(true).min_depth(1).sort_by_file_name().into_iter().filter_entry(|entry| {
            let name = entry.file_name().to_string_lossy();
            !(name.starts_with('.')
                || is_generated_file(&name)
                || (entry.depth() == 1 && SYSTEM_PACKS.contains(&&*name)))
        });
    let files = entries.take(MAX_FILES).flatten().filter(|entry| entry.file_type().is_file());
    files.filter_map(move |entry| Some(entry.path().strip_prefix(root).ok()?.to_owned()))
}

/// Returns the time at which a file has changed. For a missing one, that is the time of the nearest directory.
fn modified(root: &Path, path: &Path) -> Option<std::time::SystemTime> {
    path.ancestors().find_map(|path| root.join(path).metadata().ok()?.modified().ok())
}

fn is_equal(one: &Path, other: &Path) -> bool {
    let bytes = |path| fs::File::open(path).map(|file| io::BufReader::new(file).bytes().map_while(Result::ok));
    bytes(one).is_ok_and(|one| bytes(other).is_ok_and(|other| one.eq(other)))
}
