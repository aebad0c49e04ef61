//! The part of an archive that is encrypted with the datastore's key: files with secrets, and the packs' configurations.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, ensure};
use domain::secrets::crypto::Crypto;
use model::{Config, Resource};
use serde::{Deserialize, Serialize};
use store::{Query, Store, StoreExt};
use walkdir::WalkDir;

use crate::documents;

/// Maximum total size of the files, which are held in memory.
const MAX_FILE_BYTES: u64 = 64 << 20;

#[derive(Default, Serialize, Deserialize)]
pub struct Secrets {
    files: Vec<SecretFile>,
    configs: Vec<Config>,
    /// Modes of the directories, which may be all that protects the files.
    #[serde(default)]
    directories: BTreeMap<PathBuf, u32>,
}

#[derive(Serialize, Deserialize)]
struct SecretFile {
    /// Relative to the data directory.
    path: PathBuf,
    mode: u32,
    hex: String,
}

impl Secrets {
    /// Reads the files at and below these entries of the data directory. Links are followed. Blocks.
    pub fn of_files(data_dir: &Path, entries: &[PathBuf]) -> Result<Self> {
        let (mut files, mut directories, mut size) = (Vec::new(), BTreeMap::new(), 0);
        for found in entries.iter().flat_map(|entry| WalkDir::new(data_dir.join(entry))) {
            let path = found?.into_path();
            // A link may point to nothing.
            let Ok(metadata) = fs::metadata(&path) else { continue };
            if metadata.is_dir() {
                directories.insert(path.strip_prefix(data_dir)?.to_owned(), metadata.mode() & 0o777);
            }
            if !metadata.is_file() {
                continue;
            }
            size += metadata.len();
            ensure!(
                size <= MAX_FILE_BYTES,
                "{}: files with secrets exceed {} MiB",
                path.display(),
                MAX_FILE_BYTES >> 20
            );
            let hex = hex::encode(fs::read(&path).with_context(|| format!("can't read {}", path.display()))?);
            files.push(SecretFile {
                path: path.strip_prefix(data_dir)?.to_owned(),
                mode: metadata.mode() & 0o777,
                hex,
            });
        }
        Ok(Self { files, configs: Vec::new(), directories })
    }

    /// Moves the configurations out of a copy of the store.
    pub async fn take_configs(&mut self, store: &dyn Store) -> Result<()> {
        self.configs = store.find_all::<Config>(&Query::all()).await?.into_iter().map(|config| config.doc).collect();
        Ok(documents::clear(store, Config::COLLECTION).await?)
    }

    pub async fn put_configs(&self, store: &dyn Store) -> Result<()> {
        for config in &self.configs {
            store.insert(config).await?;
        }
        Ok(())
    }

    /// Blocks.
    pub fn put_files(&self, dir: &Path) -> Result<()> {
        let inside = |path: &Path| {
            let is_inside = path.components().all(|part| matches!(part, Component::Normal(_)));
            ensure!(is_inside, "{} is outside of the data directory", path.display());
            Ok(dir.join(path))
        };
        for SecretFile { path, mode, hex } in &self.files {
            let path = inside(path)?;
            fs::create_dir_all(path.parent().unwrap_or(dir))?;
            fs::write(&path, hex::decode(hex)?)?;
            fs::set_permissions(&path, Permissions::from_mode(*mode))?;
        }
        for (path, mode) in &self.directories {
            let path = inside(path)?;
            fs::create_dir_all(&path)?;
            fs::set_permissions(&path, Permissions::from_mode(*mode))?;
        }
        Ok(())
    }

    pub fn seal(&self, key: &Crypto) -> Result<String> {
        Ok(key.encrypt(&serde_json::to_string(self)?)?)
    }

    pub fn unseal(sealed: &str, key: &Crypto) -> Result<Self> {
        serde_json::from_str(&key.decrypt(sealed)?).context("the secrets of the backup can't be read")
    }
}
