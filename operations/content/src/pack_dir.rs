//! Pack directories and the files in them. The functions block: callers run them on a blocking thread.

use std::path::{Path, PathBuf};

use domain::{DomainError, Result};
use model::Object;
use model::text::EncodingError;
use pycompat::yaml::{self, YamlError};
use serde_json::Value;
use walkdir::{DirEntry, WalkDir};

/// System packs, which can't be replaced by an installation or removed.
pub const SYSTEM_PACKS: [&str; 4] = ["core", "packs", "linux", "chatops"];

/// The pack of `squall dev --demo`.
pub const DEMO_PACK: &str = "demo";

/// Maximum size of a metadata file.
const MAX_FILE_SIZE: u64 = 4 * 1024 * 1024;

/// Number of files after which the listing of a pack ends.
const MAX_FILES: usize = 20_000;

/// A pack's directory. Its name is the pack's ref for everything in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PackDir {
    pub name: String,
    pub path: PathBuf,
}

/// Returns `true` if the name can be the ref of a pack. It becomes part of paths, so it consists of lower-case letters,
/// digits and underscores.
pub fn is_pack_ref(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_')
}

/// The end of a new pack's `pack.yaml`.
pub const LEAST_PERMISSIONS: &str = "\
# What the pack's code may do through the API, including the commands of its workflows and rules.
permissions: [own_keys]
permissions_cover_commands: true
";

/// Returns the text of a new pack's `pack.yaml`, without [`LEAST_PERMISSIONS`].
pub fn new_manifest(name: &str, description: &str, author: &str, edition: Option<u8>) -> String {
    let mut manifest = serde_json::json!({"ref": name, "name": name, "description": description, "version": "0.1.0", "author": author});
    if let Some(edition) = edition {
        manifest["edition"] = edition.into();
    }
    pycompat::yaml::dump(&manifest)
}

pub fn config_file(base_path: &Path, pack: &str) -> PathBuf {
    base_path.join("configs").join(format!("{pack}.yaml"))
}

/// Finds a pack: the first directory with this name.
pub fn find(pack_dirs: &[PathBuf], name: &str) -> Result<PackDir> {
    let missing = || missing(pack_dirs.last().map_or(Path::new(""), PathBuf::as_path), name);
    if name.is_empty() || name.contains(['/', '\0']) || name.starts_with('.') {
        return Err(missing());
    }
    let found = pack_dirs.iter().map(|dir| dir.join(name)).find(|path| path.is_dir());
    Ok(PackDir { name: name.to_owned(), path: found.ok_or_else(missing)? })
}

/// Returns the name of the pack at an absolute path, if that is directly in one of the directories of packs.
pub async fn name_at(pack_dirs: &[PathBuf], path: &str) -> Option<String> {
    let path = Some(Path::new(path)).filter(|path| path.is_absolute())?;
    let parent = tokio::fs::canonicalize(path.parent()?).await.ok()?;
    for dir in pack_dirs {
        if tokio::fs::canonicalize(dir).await.is_ok_and(|dir| dir == parent) {
            return Some(path.file_name()?.to_str()?.to_owned());
        }
    }
    None
}

/// Returns the error for a pack that doesn't exist; `root` is the directory that was searched last.
pub fn missing(root: &Path, name: &str) -> DomainError {
    if name.starts_with('/') {
        return DomainError::Invalid(format!(
            "Pack \"{name}\" not found on disk: it must be directly in \"{}\"",
            root.display()
        ));
    }
    let searched = root.join(name);
    let searched = searched.display();
    DomainError::Invalid(format!("Pack \"{name}\" not found on disk: Directory \"{searched}\" doesn't exist"))
}

/// Returns all packs, sorted by name. If several have the same name, the first one counts.
pub fn all(pack_dirs: &[PathBuf]) -> Vec<PackDir> {
    let mut packs: Vec<PackDir> = Vec::new();
    for dir in pack_dirs {
        let Ok(entries) = std::fs::read_dir(dir) else { continue };
        for entry in entries.flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let path = entry.path();
            if !name.starts_with('.') && path.is_dir() && !packs.iter().any(|pack| pack.name == name) {
                packs.push(PackDir { name, path });
            }
        }
    }
    packs.sort_by(|a, b| a.name.cmp(&b.name));
    packs
}

impl PackDir {
    /// Returns the metadata files of a kind, sorted by path, without those in subdirectories.
    pub fn metadata_files(&self, kind: &str) -> Vec<PathBuf> {
        let Ok(entries) = std::fs::read_dir(self.path.join(kind)) else { return Vec::new() };
        let mut files: Vec<PathBuf> = entries
            .flatten()
            .map(|entry| entry.path())
            .filter(|path| {
                let yaml = path.extension().is_some_and(|extension| extension == "yaml" || extension == "yml");
                let name = path.file_name().unwrap_or_default().to_string_lossy();
                // Editors and macOS leave hidden files beside the real ones.
                yaml && path.is_file() && name != "config.yaml" && !name.starts_with('.')
            })
            .collect();
        files.sort();
        files
    }

    /// Returns a file's path relative to the pack, as resources contain it.
    pub fn relative(&self, path: &Path) -> String {
        path.strip_prefix(&self.path).unwrap_or(path).to_string_lossy().into_owned()
    }

    /// Returns all files, sorted, except for compiled Python and those of git.
    pub fn files(&self) -> Vec<String> {
        let is_skipped = |entry: &DirEntry| {
            entry.file_type().is_dir() && (entry.file_name() == ".git" || entry.file_name() == "__pycache__")
        };
        let entries = WalkDir::new(&self.path).min_depth(1).into_iter().filter_entry(|entry| !is_skipped(entry));
        // Links are listed, not followed: they may lead anywhere.
        let files = entries.flatten().filter(|entry| !entry.file_type().is_dir()).map(DirEntry::into_path);
        let files = files.filter(|path| path.extension().is_none_or(|extension| extension != "pyc")).take(MAX_FILES);
        let mut files: Vec<String> = files.map(|path| self.relative(&path)).collect();
        files.sort();
        files
    }
}

/// Reason why a file can't be read. The message doesn't name the file.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error("the file has {size} bytes, more than the limit of {MAX_FILE_SIZE}: split it up")]
    TooLarge { size: u64 },
    #[error(transparent)]
    Encoding(#[from] EncodingError),
    #[error(transparent)]
    Yaml(#[from] YamlError),
    #[error("the file is empty")]
    Empty,
    /// `hint` names an invisible character in the file, or is empty.
    #[error("the file contains {found}, not a mapping{hint}")]
    NotAMapping { found: &'static str, hint: String },
}

/// Reads a YAML file.
pub fn read_yaml(path: &Path) -> Result<Value, ReadError> {
    Ok(yaml::load(&read_text(path)?)?)
}

pub(crate) fn read_text(path: &Path) -> Result<String, ReadError> {
    let size = path.metadata()?.len();
    if size > MAX_FILE_SIZE {
        return Err(ReadError::TooLarge { size });
    }
    Ok(model::text::decode(std::fs::read(path)?)?)
}

/// Like [`read_yaml`], for files that hold a mapping.
pub fn read_object(path: &Path) -> Result<Object, ReadError> {
    Ok(read_metadata(path)?.0)
}

/// Like [`read_object`], but also returns the first duplicate key, if any. The last value of such a key counts.
pub fn read_metadata(path: &Path) -> Result<(Object, Option<String>), ReadError> {
    let (value, duplicate) = yaml::load_with_duplicate(&read_text(path)?)?;
    match value {
        Value::Object(object) => Ok((object, duplicate.map(|error| error.to_string()))),
        Value::Null => Err(ReadError::Empty),
        other => {
            let hint = pycompat::invisible::in_value(&other).map(|hint| format!(" ({hint})")).unwrap_or_default();
            Err(ReadError::NotAMapping { found: kind_of(&other), hint })
        }
    }
}

fn kind_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "nothing",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "a list",
        Value::Object(_) => "a mapping",
    }
}

/// Returns the directory in which packs are installed: `packs` in the base path, if packs are read from there, or else
/// the second of the configured directories, because the first is that of the system packs.
pub fn packs_root(settings: &domain::Settings) -> PathBuf {
    let usual = settings.base_path.join("packs");
    if settings.pack_dirs.contains(&usual) {
        return usual;
    }
    settings.pack_dirs.get(1).cloned().unwrap_or(usual)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_lead_elsewhere_are_no_packs() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(dir.path().join("packs/sound")).unwrap();
        let dirs = [dir.path().join("packs")];
        assert!(find(&dirs, "sound").is_ok());
        for name in ["..", "../packs/sound", "/etc", ".", "", "nope", "a\0b"] {
            assert!(find(&dirs, name).is_err(), "{name:?}");
        }
    }
}
