//! Differences between the files of two bundles, apart from compiled Python and the files of git.

use api::packs::{ChangedFile, FileChangeKind, is_generated_file};

use super::bundle::{Entry, Tree};

/// Returns the files and links that differ, in order of path.
pub fn between(before: &Tree<'_>, after: &Tree<'_>) -> Vec<ChangedFile> {
    let has = |tree: &Tree<'_>, path: &str| tree.get(path).is_some_and(|entry| entry != Entry::Directory);
    let gone = before.iter().filter(|(path, _)| after.get(path).is_none());
    let differing = after.iter().filter(|(path, entry)| before.get(path) != Some(*entry));
    let mut changed = Vec::new();
    for (path, _) in gone.chain(differing).filter(|(path, _)| !is_generated_file(path)) {
        let change = match (has(before, path), has(after, path)) {
            (false, true) => FileChangeKind::Added,
            (true, true) => FileChangeKind::Changed,
            (true, false) => FileChangeKind::Removed,
            (false, false) => continue,
        };
        changed.push(ChangedFile { path: path.to_owned(), change });
    }
    changed.sort_by(|a, b| a.path.cmp(&b.path));
    changed
}
