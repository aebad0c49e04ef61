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

/// Extensions of the files that programs and editors leave behind, and names of their folders.
const LEFTOVERS: [&str; 12] =
    ["bak", "cache", "err", "lock", "log", "logs", "orig", "out", "pid", "retry", "swp", "tmp"];
/// Folders of a pack in which any file may be content.
const CONTENT_FOLDERS: [&str; 9] =
    ["actions", "aliases", "lib", "policies", "routes", "rules", "sensors", "triggers", "webhooks"];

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
        let changed = files(&self.theirs).filter(|path| self.is_content(path)).filter(|path| {
            let (theirs, ours) = (self.theirs.join(path), self.ours.join(path));
            modified(&self.theirs, path) > modified(&self.ours, path) && !is_equal(&theirs, &ours)
        });
        // Deleting an assignment takes a user's roles away. Other files may well exist only here.
        let deleted = files(&self.ours).take_while(|_| self.theirs.ends_with("rbac")).filter(|path| {
            self.is_content(path)
                && !self.theirs.join(path).exists()
                && modified(&self.theirs, path) > modified(&self.ours, path)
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

    /// Returns `true` for a file that a reload or an action may need, unlike a log, a backup or a stray note.
    fn is_content(&self, path: &Path) -> bool {
        let parts = Vec::from_iter(path.iter().map(|part| part.to_string_lossy()));
        let extension = path.extension().unwrap_or_default().to_string_lossy();
        let is_yaml = matches!(&*extension, "yaml" | "yml");
        if !self.theirs.ends_with("packs") {
            return is_yaml;
        }
        let [_pack, folders @ .., name] = &parts[..] else { return false };
        if is_yaml || matches!(&*extension, "py" | "sh") || name == "requirements.txt" {
            return true;
        }
        // A rotated log has a name such as `job.log.1` or `job.log-20270101.gz`.
        let mut words = name.split(['.', '-']).skip(1).chain(folders.iter().map(|folder| &**folder));
        let is_leftover = name.ends_with('~') || words.any(|word| LEFTOVERS.contains(&word));
        let is_in_content = folders.first().is_some_and(|folder| CONTENT_FOLDERS.contains(&&**folder));
        !is_leftover && (is_in_content || self.ours.join(path).exists())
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

#[cfg(test)]
mod tests {
    use std::time::{Duration, SystemTime};

    use super::*;

    #[test]
    fn only_changes_to_content_count() {
        let content = "packs/ops/pack.yaml packs/ops/actions/report packs/ops/actions/mail.j2 packs/ops/lib/log/a.py \
                       packs/ops/requirements.txt packs/ops/files/imported.sql configs/ops.yaml rbac/roles/a.yaml";
        let others = "packs/install.log packs/notes.yaml packs/ops/run.log packs/ops/actions/run.log.1 packs/ops/state.json \
                      packs/ops/actions/nohup.out packs/ops/actions/logs/today packs/ops/rules/a.yaml~ \
                      packs/ops/imported.log configs/ops.yaml.bak configs/reload.log rbac/README";
        for (paths, counts) in [(content, true), (others, false)] {
            for (directory, path) in paths.split(' ').filter_map(|path| path.split_once('/')) {
                let root = tempfile::tempdir().unwrap();
                let pair = Counterpart { theirs: root.path().join(directory), ours: root.path().join("ours") };
                let write = |file: PathBuf, text: &str| {
                    fs::create_dir_all(file.parent().unwrap()).unwrap();
                    fs::write(&file, text).unwrap();
                    fs::File::open(file).unwrap()
                };
                if path.contains("imported") {
                    write(pair.ours.join(path), "old");
                }
                write(pair.theirs.join(path), "new").set_modified(SystemTime::now() + Duration::from_hours(1)).unwrap();
                assert_eq!(pair.ignored_changes().is_some(), counts, "{directory}/{path}");
            }
        }
    }
}
