//! Reads a `requirements.txt` with the files that it includes: after a change in any of them, the pack needs another
//! virtualenv.

use std::collections::BTreeSet;
use std::path::Path;

use crate::error::{InstallError, Result};

/// Maximum size of a pack's requirements files together.
const MAX_BYTES: u64 = 1024 * 1024;
pub(crate) const MAX_FILES: usize = 100;

/// Options that include another file.
pub(crate) const INCLUDES: [[&str; 2]; 2] = [["-r", "--requirement"], ["-c", "--constraint"]];

/// Returns `true` if the pack requires packages, and therefore a virtualenv. Blocks.
pub fn are_there(pack_directory: &Path) -> bool {
    asks_for_any(&pack_directory.join("requirements.txt"))
}

/// Returns `true` if the file contains more than blank lines and comments.
fn asks_for_any(file: &Path) -> bool {
    let text = std::fs::read(file).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    text.lines().map(str::trim).any(|line| !line.is_empty() && !line.starts_with('#'))
}

/// Returns the text of a requirements file and of what it includes (`-r`, `-c`); `None` if it requires nothing. Blocks.
pub fn read(file: &Path) -> Result<Option<String>> {
    if !file.try_exists().map_err(InstallError::disk("requirements.txt"))? || !asks_for_any(file) {
        return Ok(None);
    }
    let mut text = String::new();
    let mut waiting = vec![file.to_owned()];
    let mut seen = BTreeSet::new();
    while let Some(file) = waiting.pop() {
        // pip reports files that don't exist.
        let Ok(file) = file.canonicalize() else { continue };
        if !seen.insert(file.clone()) {
            continue;
        }
        let meta = std::fs::metadata(&file).map_err(InstallError::disk(file.display().to_string()))?;
        if meta.len() + text.len() as u64 > MAX_BYTES || seen.len() > MAX_FILES {
            return Err(InstallError::refused(format!(
                "requirements.txt, with what it includes, has more than {MAX_BYTES} bytes or {MAX_FILES} files"
            )));
        }
        let bytes = std::fs::read(&file).map_err(InstallError::disk(file.display().to_string()))?;
        let own = String::from_utf8_lossy(&bytes);
        waiting.extend(included(&own).map(|name| file.with_file_name(name)));
        text.push_str(&own);
        text.push('\0');
    }
    Ok(Some(text))
}

/// Fails if an override compares versions with an operator that pip doesn't have.
pub(crate) fn check_operators(requirement: &str) -> Result<()> {
    // A single `!` follows the epoch of a version.
    const KNOWN: [&str; 9] = ["==", "===", "!=", "~=", "<", "<=", ">", ">=", "!"];
    let versions = requirement.split([';', '@']).next().unwrap_or_default();
    let mut operators = versions.split(|c: char| !"<>=!~".contains(c));
    let Some(unknown) = operators.find(|one| !one.is_empty() && !KNOWN.contains(one)) else { return Ok(()) };
    Err(InstallError::refused(format!(
        "override_requirements: {requirement:?} has the unknown operator {unknown:?}. Use == for an exact version, \
         or one of >=, <=, >, <, != and ~=."
    )))
}

/// Returns the files that a requirements file includes.
fn included(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter_map(|line| INCLUDES.iter().find_map(|option| path_after(*option, line)))
}

/// Returns the path in a line such as `-r FILE` or `--requirement=FILE`, given the option's two names.
pub(crate) fn path_after<'a>([short, long]: [&str; 2], line: &'a str) -> Option<&'a str> {
    let line = line.trim();
    let rest = line.strip_prefix(long).filter(|rest| rest.starts_with(['=', ' ', '\t']));
    let rest = rest.or_else(|| line.strip_prefix(short))?;
    let name = rest.trim_start_matches(['=', ' ', '\t']).split(" #").next()?.trim();
    (!name.is_empty() && !name.contains("://")).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_that_are_included_belong_to_it() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| std::fs::write(dir.path().join(name), text).unwrap();
        let file = dir.path().join("requirements.txt");
        assert_eq!(read(&file).unwrap(), None);
        write("requirements.txt", "\n  # none yet\n");
        assert_eq!((read(&file).unwrap(), are_there(dir.path())), (None, false));
        std::fs::create_dir(dir.path().join("more")).unwrap();
        write("requirements.txt", "one\n-r more/base.txt  # ours\n--constraint=pins.txt\n-c https://pins.example/x\n");
        write("more/base.txt", "two\n-rdeep.txt\n-r ../requirements.txt\n");
        write("more/deep.txt", "three\n");
        write("pins.txt", "one==1\n");
        let before = read(&file).unwrap().unwrap();
        for (name, text) in [("more/base.txt", "two>1\n"), ("more/deep.txt", "three>1\n"), ("pins.txt", "one==2\n")] {
            let old = std::fs::read_to_string(dir.path().join(name)).unwrap();
            write(name, text);
            assert_ne!(read(&file).unwrap().unwrap(), before, "{name}");
            write(name, &old);
        }
        assert_eq!(read(&file).unwrap().unwrap(), before);
        write("pins.txt", &"#".repeat(1024 * 1024));
        assert!(read(&file).unwrap_err().to_string().contains("has more than"));
    }
}
