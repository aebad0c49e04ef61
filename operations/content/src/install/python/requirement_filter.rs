//! Copies of a pack's requirements files without some packages. pip can narrow a requirement, but not replace it.

use std::collections::BTreeSet;
use std::io::{Error, Result};
use std::path::{Path, PathBuf};

use model::pack::python_settings::package_name;
use pycompat::shell::quote;

use super::requirements::{INCLUDES, MAX_FILES, path_after};
use crate::revisions::draft::Draft;

const FIND_LINKS: [&str; 2] = ["-f", "--find-links"];

/// The file that pip installs. Copies are deleted when this value is dropped.
pub struct RequirementsFile {
    pub path: String,
    _copies: Option<Draft>,
}

impl RequirementsFile {
    /// Returns the pack's requirements without the `dropped` packages. Copies are made below `scratch`. Blocks.
    pub fn without(dropped: &BTreeSet<String>, pack: &Path, scratch: &Path) -> Result<Self> {
        let file = pack.join("requirements.txt");
        if dropped.is_empty() {
            return Ok(Self { path: file.to_string_lossy().into_owned(), _copies: None });
        }
        let copies = Draft::new_in(scratch)?;
        let mut filter = Filter { dropped, pack: pack.canonicalize()?, copies: copies.path(), seen: Vec::new() };
        let path = filter.copy(&std::path::absolute(file)?)?.to_string_lossy().into_owned();
        Ok(Self { path, _copies: Some(copies) })
    }
}

struct Filter<'a> {
    dropped: &'a BTreeSet<String>,
    pack: PathBuf,
    copies: &'a Path,
    /// The originals. Each copy is named after its index.
    seen: Vec<PathBuf>,
}

impl Filter<'_> {
    /// Copies a file with those that it includes, and returns the path to use in its place.
    fn copy(&mut self, file: &Path) -> Result<PathBuf> {
        // Files outside the pack are left to pip, whose user may not be allowed to read them.
        let Some(real) = file.canonicalize().ok().filter(|real| real.starts_with(&self.pack)) else {
            return Ok(file.to_owned());
        };
        let known = self.seen.iter().position(|seen| *seen == real);
        let copy = self.copies.join(format!("{}-requirements.txt", known.unwrap_or(self.seen.len())));
        if known.is_some() {
            return Ok(copy);
        }
        if self.seen.len() == MAX_FILES {
            return Err(Error::other(format!("they have more than {MAX_FILES} files")));
        }
        let text = String::from_utf8_lossy(&std::fs::read(&real)?).replace("\r\n", "\n");
        self.seen.push(real);
        let lines = text.trim_start_matches('\u{feff}').lines().filter(|line| !line.trim_start().starts_with('#'));
        let text = Vec::from_iter(lines).join("\n").replace("\\\n", "");
        let lines = text.lines().map(|line| self.rewrite(line, file)).collect::<Result<Vec<_>>>()?;
        files::create(&copy, lines.join("\n").as_bytes(), 0o644)?;
        Ok(copy)
    }

    /// Returns the line for the copy of `file`, in which paths can't be relative to the original.
    fn rewrite(&mut self, line: &str, file: &Path) -> Result<String> {
        let path_of = |option| Some(file.with_file_name(path_after(option, line)?));
        for option in INCLUDES {
            if let Some(included) = path_of(option) {
                return Ok(format!("{} {}", option[0], quote(&self.copy(&included)?.to_string_lossy())));
            }
        }
        if let Some(links) = path_of(FIND_LINKS).filter(|links| links.exists()) {
            return Ok(format!("{} {}", FIND_LINKS[0], quote(&links.to_string_lossy())));
        }
        let is_dropped = package_of(line).is_some_and(|name| self.dropped.contains(&name));
        Ok(if is_dropped { String::new() } else { line.to_owned() })
    }
}

/// Returns the package that a line requires. That of a URL is its `#egg=`, or else the name of its repository.
pub fn package_of(line: &str) -> Option<String> {
    let mut words = line.split_whitespace().skip_while(|word| matches!(*word, "-e" | "--editable"));
    let first = words.next().filter(|word| !word.starts_with(['#', '-']))?;
    package_name(first).or_else(|| match first.split_once("egg=") {
        Some((_, egg)) => package_name(egg.split('&').next()?),
        None => {
            let path = first.split_once("://")?.1.split_once('/')?.1.split(['@', '#']).next()?;
            package_name(path.rsplit('/').next()?.trim_end_matches(".git"))
        }
    })
}
