//! Reading of a pack's files. The functions block.

mod conversions;

use std::path::PathBuf;

use serde_json::Value;

use super::findings::{Findings, Place};
use super::report::{Code, Severity};
use crate::pack_dir::{PackDir, ReadError, read_text};

/// Maximum memory of all parsed documents of a pack.
const MAX_DOCUMENT_BYTES: usize = 256 << 20;

/// Reason why a file of the pack can't be checked. The message continues a sentence about the file.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("it is a link that points outside the pack")]
    OutsidePack,
    #[error("it is not a regular file")]
    NotRegular,
    #[error("it doesn't exist")]
    Missing,
    #[error(transparent)]
    Unreadable(#[from] ReadError),
}

#[derive(Debug)]
pub struct PackFiles {
    /// Its path has no links.
    pub dir: PackDir,
    document_bytes: usize,
}

impl PackFiles {
    pub fn new(mut dir: PackDir) -> Self {
        if let Ok(path) = dir.path.canonicalize() {
            dir.path = path;
        }
        Self { dir, document_bytes: 0 }
    }

    /// Returns the real path of a regular file. Packs aren't trusted, so a link that leaves the pack is an error.
    pub fn resolve(&self, file: &str) -> Result<PathBuf, FileError> {
        match self.dir.path.join(file).canonicalize() {
            Ok(path) if !path.starts_with(&self.dir.path) => Err(FileError::OutsidePack),
            Ok(path) if !path.is_file() => Err(FileError::NotRegular),
            Ok(path) => Ok(path),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Err(FileError::Missing),
            Err(error) => Err(ReadError::Io(error).into()),
        }
    }

    pub fn text(&self, file: &str) -> Result<String, FileError> {
        Ok(read_text(&self.resolve(file)?)?)
    }

    /// Returns the mapping in a YAML file, or reports why there is none. `duplicates` is the severity of a repeated key.
    pub fn mapping(&mut self, file: &str, duplicates: Severity, findings: &mut Findings) -> Option<Value> {
        let place = Place::file(file);
        if self.document_bytes > MAX_DOCUMENT_BYTES {
            let message = format!("The pack's YAML files take more than {} MiB of memory.", MAX_DOCUMENT_BYTES >> 20);
            findings.error(Code::NotChecked, Place::file("pack.yaml"), message);
            return None;
        }
        let loaded = self.text(file).map(|text| {
            budget::wait::compute_blocking(|| {
                let loaded = pycompat::yaml::load_with_duplicate(&text);
                loaded.inspect(|(document, _)| conversions::check(&text, document, &place, findings))
            })
        });
        let (place, message) = match loaded {
            Ok(Ok((value @ Value::Object(_), duplicate))) => {
                if let Some(error) = duplicate {
                    let message = format!("Invalid YAML: {}.", error.message);
                    findings.add(duplicates, Code::Duplicate, place.position(error.line, error.column), message);
                }
                self.document_bytes += budget::json::footprint(&value);
                return Some(value);
            }
            Ok(Ok((Value::Null, _))) => (place, "The file is empty.".to_owned()),
            Ok(Ok((other, _))) => {
                let hint = pycompat::invisible::in_value(&other).map(|hint| format!(" ({hint})")).unwrap_or_default();
                (place, format!("The file must contain a mapping{hint}."))
            }
            Ok(Err(error)) => (place.position(error.line, error.column), format!("Invalid YAML: {}.", error.message)),
            Err(error) => (place, format!("The file can't be read: {error}.")),
        };
        findings.error(Code::Syntax, place, message);
        None
    }
}
