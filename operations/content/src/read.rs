//! Reading of packs: all files are read, on a blocking thread, before anything is registered.

use std::collections::{BTreeSet, HashMap};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use domain::{DomainError, Result};
use model::Object;
use workflow::source::{Source, action_metadata};

use crate::error::blocking;
use crate::kind::Kind;
use crate::pack_dir::{PackDir, ReadError, read_metadata, read_text};

/// Reason why a metadata file has no content.
#[derive(Debug, thiserror::Error)]
pub enum MetadataError {
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    #[error("the file is a link that points outside the pack")]
    OutsidePack,
    #[error("Pack \"{pack}\" is missing pack.yaml file")]
    MissingManifest { pack: String },
    #[error("Pack \"{pack}\" metadata file is empty")]
    EmptyManifest { pack: String },
    #[error("pack.yaml: {0}")]
    UnreadableManifest(ReadError),
    #[error("{0}")]
    InvalidSteps(String),
}

#[derive(Debug)]
pub struct Metadata {
    /// Relative to the pack.
    pub path: String,
    /// Content of the file, or the reason why it can't be read.
    pub content: Result<Object, MetadataError>,
    /// Message with the first duplicate key and its position.
    pub duplicate: Option<String>,
}

impl Metadata {
    fn new(path: String, read: Result<(Object, Option<String>), MetadataError>) -> Self {
        match read {
            Ok((content, duplicate)) => Self { path, content: Ok(content), duplicate },
            Err(error) => Self { path, content: Err(error), duplicate: None },
        }
    }

    /// Returns the content. A file that can't be read is invalid input.
    pub fn fields(&self) -> Result<&Object> {
        self.content.as_ref().map_err(DomainError::invalid)
    }

    /// Adds an invisible character in a key to an error about the file's content, which it has probably caused.
    pub fn explain(&self, mut error: DomainError) -> DomainError {
        if let DomainError::Invalid(text) | DomainError::InvalidField { text, .. } = &mut error
            && let Some(hint) = self.content.as_ref().ok().and_then(pycompat::invisible::in_keys)
        {
            *text = format!("{text} ({hint})");
        }
        error
    }
}

/// Files of a pack that registration needs.
#[derive(Debug)]
pub struct PackFiles {
    pub dir: PackDir,
    pub manifest: Metadata,
    pub config_schema: Option<Metadata>,
    pub config: Option<Metadata>,
    /// Files that define resources.
    pub resources: HashMap<Kind, Vec<Metadata>>,
}

/// Reads all files of a pack, on one budget. If one can't be read, its error takes the place of its content.
///
/// If the directory has no manifest, that of the next pack with the same name in `pack_dirs` is used: users of
/// StackStorm put files into `packs/default/actions`, where StackStorm has a `pack.yaml` beside them.
///
/// `only` limits the files that define resources; `None` means all.
pub async fn read(
    dir: PackDir,
    base_path: PathBuf,
    pack_dirs: Vec<PathBuf>,
    only: Option<BTreeSet<String>>,
) -> Result<PackFiles> {
    let work = move || read_blocking(dir.clone(), &base_path, &pack_dirs, only.as_ref());
    Ok(blocking(move || Ok(budget::wait::compute_blocking(work))).await?)
}

fn read_blocking(dir: PackDir, base_path: &Path, pack_dirs: &[PathBuf], only: Option<&BTreeSet<String>>) -> PackFiles {
    let metadata = |path: PathBuf| Metadata::new(dir.relative(&path), inside(&dir, &path));
    let files = |kind: Kind| -> Vec<Metadata> {
        // A directory that can't be read must not look as if its files were gone.
        if let Err(error) = std::fs::read_dir(dir.path.join(kind.plural()).join("."))
            && !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
        {
            return vec![Metadata::new(kind.plural().to_owned(), Err(ReadError::Io(error).into()))];
        }
        let paths = match only {
            Some(only) => {
                let of_kind = only.iter().filter(|path| Kind::of_file(path) == Some(kind));
                of_kind.map(|path| dir.path.join(path)).filter(|path| path.is_file()).collect()
            }
            None => dir.metadata_files(kind.plural()),
        };
        paths
            .into_iter()
            .map(metadata)
            .map(|file| if kind == Kind::Action { without_steps(&dir, file) } else { file })
            .filter(|file| kind != Kind::Webhook || defines_webhook(&dir, file))
            .collect()
    };
    // The configuration is no part of the pack.
    let kinds = Kind::IN_PACKS.into_iter().filter(|kind| *kind != Kind::Config);
    let resources = kinds.map(|kind| (kind, files(kind))).collect();
    let others = pack_dirs.iter().map(|packs| packs.join(&dir.name));
    let mut manifests = std::iter::once(dir.path.clone()).chain(others).map(|pack| pack.join("pack.yaml"));
    let manifest = manifests.find(|file| file.is_file());
    let manifest = if let Some(manifest) = manifest {
        read_metadata(&manifest).map_err(|error| match error {
            ReadError::Empty => MetadataError::EmptyManifest { pack: dir.name.clone() },
            error => MetadataError::UnreadableManifest(error),
        })
    } else {
        Err(MetadataError::MissingManifest { pack: dir.name.clone() })
    };
    let optional = |path: PathBuf, shown: String| {
        path.is_file().then(|| Metadata::new(shown, read_metadata(&path).map_err(MetadataError::Unreadable)))
    };
    let config = crate::pack_dir::config_file(base_path, &dir.name);
    PackFiles {
        manifest: Metadata::new("pack.yaml".to_owned(), manifest),
        config_schema: optional(dir.path.join("config.schema.yaml"), "config.schema.yaml".to_owned()),
        config: optional(config, format!("configs/{}.yaml", dir.name)),
        resources,
        dir,
    }
}

/// Checks the steps that an action's file may have, and replaces them with the fields that run them.
fn without_steps(dir: &PackDir, mut file: Metadata) -> Metadata {
    if file.content.as_ref().is_ok_and(|fields| action_metadata(fields, &file.path).is_some()) {
        file.content = read_text(&dir.path.join(&file.path)).map_err(MetadataError::from).and_then(|text| {
            steps(&file.path, &text)
                .map(Option::unwrap_or_default)
                .map_err(|error| MetadataError::InvalidSteps(error.to_string()))
        });
    }
    file
}

/// Reads a metadata file. Packs aren't trusted, so a link that leaves the pack is an error.
fn inside(dir: &PackDir, path: &Path) -> Result<(Object, Option<String>), MetadataError> {
    let (root, real) = (dir.path.canonicalize(), path.canonicalize());
    match (root, real) {
        (Ok(root), Ok(real)) if real.starts_with(&root) => Ok(read_metadata(path)?),
        (Ok(_), Ok(_)) => Err(MetadataError::OutsidePack),
        (_, Err(error)) | (Err(error), _) => Err(ReadError::Io(error).into()),
    }
}

/// Returns `true` if a file in `webhooks/` is meant as the settings of a webhook. Packs written for StackStorm may keep
/// anything in that folder.
fn defines_webhook(dir: &PackDir, file: &Metadata) -> bool {
    let is_meant = match &file.content {
        Ok(content) => {
            content.contains_key("secret_keys") || content.get("sender").is_some_and(|name| name.is_string())
        }
        Err(_) => read_text(&dir.path.join(&file.path)).is_ok_and(|text| text.contains("secret_keys")),
    };
    if !is_meant {
        tracing::warn!(pack = dir.name, file = file.path, "ignored: the file has neither sender nor secret_keys");
    }
    is_meant
}

/// Checks the steps of the file at `path`, and returns the metadata of its action; `None` if it has no steps.
pub fn steps(path: &str, text: &str) -> Result<Option<Object>> {
    let Ok((document, duplicate)) = pycompat::yaml::load_with_duplicate(text) else { return Ok(None) };
    let Source::Steps(file) = Source::read(document, None) else { return Ok(None) };
    if let Some(duplicate) = duplicate {
        return Err(DomainError::Invalid(format!("{path}: {duplicate}")));
    }
    file.valid_steps(path, text).map_err(DomainError::Invalid)?;
    Ok(action_metadata(&file.fields, path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn files_may_be_put_where_another_packs_manifest_is() {
        let dir = tempfile::tempdir().unwrap();
        let (own, shipped) = (dir.path().join("own"), dir.path().join("shipped"));
        std::fs::create_dir_all(own.join("default/actions")).unwrap();
        std::fs::create_dir_all(shipped.join("default")).unwrap();
        std::fs::write(own.join("default/actions/mine.yaml"), "name: mine\n").unwrap();
        std::fs::write(shipped.join("default/pack.yaml"), "name: default\n").unwrap();
        let pack = |name: &str| PackDir { name: name.to_owned(), path: own.join(name) };
        let dirs = vec![own.clone(), shipped];
        let found = read(pack("default"), dir.path().to_owned(), dirs.clone(), None).await.unwrap();
        assert_eq!(
            (found.manifest.content.unwrap()["name"].as_str(), found.resources[&Kind::Action].len()),
            (Some("default"), 1)
        );
        std::fs::create_dir(own.join("bare")).unwrap();
        assert!(read(pack("bare"), dir.path().to_owned(), dirs, None).await.unwrap().manifest.content.is_err());
    }
}
