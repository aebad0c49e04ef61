//! The files of a pack that its steps name in `files`. Validation, pack tests and runners find them in the same way.

use std::path::{Component, Path, PathBuf};

use model::execution::file::check_limits;
use model::shorten;
use workflow::steps::{Body, Steps, pack_files};

use crate::PackDir;
use crate::lint::files::PackFiles;
use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;

/// Returns the real path of a regular file inside the pack at `root`, or the reason why a step can't get it. Blocks.
pub fn find_step_file(root: &Path, path: &str) -> Result<PathBuf, String> {
    check_path(path)?;
    let pack = PackFiles::new(PackDir { name: String::new(), path: root.to_owned() });
    let unusable = |error| format!("The pack's file \"{}\" can't be used: {error}.", shorten::message(path));
    let found = pack.resolve(path).map_err(unusable)?;
    let size = found.metadata().map_or(0, |metadata| metadata.len());
    check_limits([(path, size)]).map_err(|error| error.to_string())?;
    Ok(found)
}

fn check_path(path: &str) -> Result<(), String> {
    if Path::new(path).components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
        return Ok(());
    }
    Err(format!(
        "\"{}\" isn't a path in the pack. Write it relative to the pack's directory and without \"..\", as in \
         files/app.conf.",
        shorten::message(path)
    ))
}

/// Reports the paths that are wrong in any pack.
pub(super) fn check_paths(steps: &Steps, file: &Place, findings: &mut Findings) {
    for (place, path) in named_files(steps, file) {
        if let Err(message) = check_path(&path) {
            findings.error(Code::InvalidDefinition, place, message);
        }
    }
}

/// Reports the other paths whose files a step can't get.
pub(super) fn check_files(steps: &Steps, root: &Path, file: &Place, findings: &mut Findings) {
    for (place, path) in named_files(steps, file).into_iter().filter(|(_, path)| check_path(path).is_ok()) {
        if let Err(message) = find_step_file(root, &path) {
            findings.error(Code::MissingFile, place, message);
        }
    }
}

fn named_files(steps: &Steps, file: &Place) -> Vec<(Place, String)> {
    let mut named = Vec::new();
    for step in steps.all() {
        if let Body::Run { fields, .. } = &step.body {
            let place = |variable: String| file.at(format!("{}.files.{variable}", step.path));
            named.extend(pack_files(fields).into_iter().map(|(variable, path)| (place(variable), path)));
        }
    }
    named
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_regular_files_inside_the_pack_are_found() {
        let outer = tempfile::tempdir().unwrap();
        let root = outer.path().join("pack");
        std::fs::create_dir_all(root.join("files")).unwrap();
        std::fs::write(root.join("files/pins"), "").unwrap();
        std::fs::write(outer.path().join("key"), "").unwrap();
        for (target, link) in [("pins", "files/same"), ("../../key", "files/key"), ("..", "up")] {
            symlink(target, root.join(link)).unwrap();
        }
        for path in ["files/pins", "./files//pins", "files/same"] {
            assert_eq!(find_step_file(&root, path), Ok(root.join("files/pins").canonicalize().unwrap()));
        }
        let absolute = root.join("files/pins").display().to_string();
        for (path, reason) in [
            ("../key", "isn't a path in the pack"),
            ("files/../files/pins", "isn't a path in the pack"),
            (&absolute, "isn't a path in the pack"),
            ("files/key", "points outside"),
            ("up/key", "points outside"),
            ("files", "not a regular file"),
            ("files/none", "doesn't exist"),
        ] {
            assert!(find_step_file(&root, path).unwrap_err().contains(reason), "{path}");
        }
    }
}
