//! Detection of changes in the code of a running sensor.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use digest_io::IoWrapper;
use sha2::{Digest, Sha256};
use tokio::sync::watch;

use super::changed;
use super::specs::SensorSpecs;
use super::writable_view::WritableView;

/// Maximum number of files that are watched.
pub const MAX_FILES: usize = 2000;

/// State of a file: times and size as a quick check, and the hash of the content.
#[derive(Debug, Clone, PartialEq, Eq)]
struct FileStamp {
    times: Option<(u64, i64, i64, u64)>,
    content: Option<[u8; 32]>,
}

impl FileStamp {
    fn new(path: &Path) -> Self {
        Self { times: times(path), content: content(path) }
    }
}

/// Files of a sensor, in the state in which it read them.
#[derive(Debug, Clone, Default)]
pub struct Files {
    marks: BTreeMap<PathBuf, FileStamp>,
    /// State of the files beside the sensor before its process started, to detect changes during the start.
    before: BTreeMap<PathBuf, FileStamp>,
    /// Link to the pack's virtualenv, and its target.
    virtualenv: Option<(PathBuf, Option<PathBuf>)>,
}

impl Files {
    /// Records the files beside the sensor, before its process starts. The link `virtualenv` may not exist. Blocks.
    pub fn beside(sensor: &Path, virtualenv: &Path) -> Self {
        let mut before = BTreeMap::new();
        let mut directories: Vec<PathBuf> = sensor.parent().map(Path::to_owned).into_iter().collect();
        while let Some(directory) = directories.pop() {
            for entry in std::fs::read_dir(directory).into_iter().flatten().flatten() {
                let path = entry.path();
                if before.len() >= MAX_FILES {
                    break;
                }
                if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    directories.push(path);
                } else if path.extension().is_some_and(|extension| extension == "py") {
                    let mark = FileStamp::new(&path);
                    before.insert(path, mark);
                }
            }
        }
        // A sensor need not be a Python file.
        before.entry(sensor.to_owned()).or_insert_with_key(|path| FileStamp::new(path));
        let virtualenv = Some((virtualenv.to_owned(), virtualenv.canonicalize().ok()));
        Self { before, virtualenv, ..Self::default() }
    }

    /// Adds files that the process has read. Those that are not yet recorded are read now. Blocks.
    pub fn add(&mut self, paths: impl IntoIterator<Item = PathBuf>) {
        for path in paths {
            if self.marks.len() >= MAX_FILES {
                return;
            }
            let before = &self.before;
            let mark = |path: &PathBuf| before.get(path).cloned().unwrap_or_else(|| FileStamp::new(path));
            self.marks.entry(path).or_insert_with_key(mark);
        }
    }

    /// Returns a file whose content has changed, or the link to the virtualenv if its target has. Blocks.
    pub fn first_changed(&mut self) -> Option<PathBuf> {
        if let Some((link, before)) = &self.virtualenv
            && link.canonicalize().ok() != *before
        {
            return Some(link.clone());
        }
        for (path, mark) in &mut self.marks {
            let times = times(path);
            if times == mark.times {
                continue;
            }
            if content(path) != mark.content {
                return Some(path.clone());
            }
            mark.times = times;
        }
        None
    }
}

fn times(path: &Path) -> Option<(u64, i64, i64, u64)> {
    let metadata = std::fs::metadata(path).ok()?;
    Some((metadata.ino(), metadata.mtime(), metadata.mtime_nsec(), metadata.size()))
}

/// Returns the hash of a regular file. Others are skipped: a device may be endless, and opening a pipe may block.
fn content(path: &Path) -> Option<[u8; 32]> {
    std::fs::metadata(path).ok().filter(std::fs::Metadata::is_file)?;
    let mut hash = IoWrapper(Sha256::new());
    std::io::copy(&mut std::fs::File::open(path).ok()?, &mut hash).ok()?;
    Some(hash.0.finalize().into())
}

/// Waits until a check finds a changed file. `read` holds the files that the process has read, whose state is recorded at
/// once. They are checked now and after each read of the sensors, of which `specs` notifies. A disk that hangs blocks only
/// the thread of the check. Each check also updates the process's `view`.
pub async fn changed_file(
    mut files: Files,
    view: Option<Arc<WritableView>>,
    mut read: watch::Receiver<BTreeSet<PathBuf>>,
    mut specs: watch::Receiver<SensorSpecs>,
) -> PathBuf {
    let mut is_due = true;
    loop {
        let paths = read.borrow_and_update().clone();
        let view = view.clone().filter(|_| is_due);
        let check = tokio::task::spawn_blocking(move || {
            files.add(paths);
            let found = if is_due { files.first_changed() } else { None };
            if let Some(view) = view.filter(|_| found.is_none()) {
                view.update();
            }
            (files, found)
        });
        let (checked, found) = check.await.unwrap_or_default();
        if let Some(path) = found {
            return path;
        }
        files = checked;
        is_due = tokio::select! {
            () = changed(&mut specs) => true,
            () = changed(&mut read) => false,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_while_the_process_starts_is_a_change() {
        let directory = tempfile::tempdir().unwrap();
        let (sensor, helper) = (directory.path().join("a.py"), directory.path().join("lib/b.py"));
        let link = directory.path().join("virtualenv");
        std::fs::create_dir(directory.path().join("lib")).unwrap();
        for path in [&sensor, &helper] {
            std::fs::write(path, "1").unwrap();
        }
        for changed in [&sensor, &helper] {
            let mut files = Files::beside(&sensor, &link);
            std::fs::write(changed, "2").unwrap();
            files.add(vec![sensor.clone(), helper.clone()]);
            assert_eq!(files.first_changed().as_ref(), Some(changed));
            std::fs::write(changed, "1").unwrap();
        }
        let mut files = Files::beside(&sensor, &link);
        std::fs::write(&helper, "2").unwrap();
        files.add(vec![sensor]);
        assert_eq!(files.first_changed(), None, "it didn't read that one");
        // The pack first gets a virtualenv, and then another one.
        for target in ["one", "two"] {
            std::fs::create_dir(directory.path().join(target)).unwrap();
            drop(std::fs::remove_file(&link));
            std::os::unix::fs::symlink(target, &link).unwrap();
            assert_eq!(files.first_changed().as_ref(), Some(&link));
            files = Files::beside(&helper, &link);
            assert_eq!(files.first_changed(), None);
        }
    }

    #[test]
    fn only_another_content_counts() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.py");
        std::fs::write(&path, "1").unwrap();
        let mut files = Files::default();
        files.add(vec![path.clone(), directory.path().join("gone.py")]);
        assert_eq!(files.first_changed(), None);
        std::fs::remove_file(&path).unwrap();
        std::fs::write(&path, "1").unwrap();
        assert_eq!(files.first_changed(), None);
        std::fs::write(&path, "2").unwrap();
        files.add(vec![path.clone()]);
        assert_eq!(files.first_changed(), Some(path.clone()));
        std::fs::remove_file(&path).unwrap();
        assert_eq!(files.first_changed(), Some(path));
    }
}
