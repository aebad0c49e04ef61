//! The old installation's files, as `st2.conf` names them.

pub(crate) mod oslo;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use domain::secrets::crypto::Crypto;
use serde_json::Value;

use self::oslo::{DEFAULT_BASE_PATH, OsloConfig};

/// Configuration of a StackStorm installation.
#[derive(Debug)]
pub struct Installation {
    pub(crate) settings: OsloConfig,
    /// The directory of `st2.conf`.
    directory: PathBuf,
}

impl Installation {
    /// Reads `st2.conf`. Blocks.
    pub fn read(file: &Path) -> Result<Self> {
        let text = std::fs::read_to_string(file).with_context(|| format!("can't read {}", file.display()))?;
        let settings = OsloConfig::parse(&text).map_err(|error| anyhow!("{}, {error}", file.display()))?;
        let directory = file.parent().map(Path::to_owned).unwrap_or_default();
        Ok(Self { settings, directory })
    }

    pub fn database(&self) -> &str {
        self.settings.get("database", "db_name").unwrap_or("st2")
    }

    /// Returns the password for the database, if it needs one.
    pub fn database_password(&self) -> Option<&str> {
        self.settings.get("database", "password")
    }

    /// Returns `true` if roles restrict the users. An invalid value counts as on.
    pub fn uses_rbac(&self) -> bool {
        self.settings.get("rbac", "enable").is_some() && self.settings.flag("rbac", "enable") != Some(false)
    }

    /// Reads the key of the datastore's secrets, if there is one. Blocks.
    pub fn crypto(&self) -> Result<Option<Crypto>> {
        let Some(path) = self.crypto_key() else { return Ok(None) };
        let unread = || format!("can't read the datastore's key {}: copy it next to st2.conf", path.display());
        let text = std::fs::read_to_string(&path).with_context(unread)?;
        Ok(Some(Crypto::from_key_file(&text).with_context(|| path.display().to_string())?))
    }

    fn crypto_key(&self) -> Option<PathBuf> {
        self.settings.get("keyvalue", "encryption_key_path").map(|path| self.locate(Path::new(path)))
    }

    /// Returns the file with users and password hashes, if the installation uses one.
    pub fn htpasswd(&self) -> Option<PathBuf> {
        // With another backend, or behind a proxy, the passwords of a file that is still named admit nobody.
        let is_default = |option, default| self.settings.get("auth", option).is_none_or(|value| value == default);
        if !is_default("backend", "flat_file") || !is_default("mode", "standalone") {
            return None;
        }
        let options: Value = serde_json::from_str(self.settings.get("auth", "backend_kwargs")?).ok()?;
        Some(self.locate(Path::new(options.get("file_path")?.as_str()?)))
    }

    /// Returns the directories with packs, in the order in which StackStorm searches them.
    pub fn packs(&self) -> Vec<PathBuf> {
        let first = self.settings.get("content", "system_packs_base_path");
        let first = first.map_or_else(|| self.base_path().join("packs"), PathBuf::from);
        let more = self.settings.get("content", "packs_base_paths").unwrap_or_default();
        let more = more.split(':').filter(|path| !path.is_empty()).map(PathBuf::from);
        let (mut seen, mut found) = (Vec::new(), Vec::new());
        for named in std::iter::once(first).chain(more) {
            if !seen.contains(&named) {
                // Of several directories with the same last name, only the first can lie directly beside st2.conf.
                let place = self.locate(&named);
                found.push(if found.contains(&place) { named.clone() } else { place });
                seen.push(named);
            }
        }
        found
    }

    /// Returns a directory below StackStorm's base path, such as `configs`.
    pub fn below_base(&self, name: &str) -> PathBuf {
        self.locate(&self.base_path().join(name))
    }

    fn base_path(&self) -> &Path {
        Path::new(self.settings.get("system", "base_path").unwrap_or(DEFAULT_BASE_PATH))
    }

    /// Returns the place of something that the configuration names. In a copy of the installation it lies beside the
    /// configuration, with its whole path or only its last name.
    fn locate(&self, named: &Path) -> PathBuf {
        let copies = [named.strip_prefix("/").ok(), named.file_name().map(Path::new)];
        let mut copies = copies.into_iter().flatten().map(|copy| self.directory.join(copy));
        copies.find(|path| path.exists()).unwrap_or_else(|| named.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_beside_a_copied_configuration_come_first() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("st2.conf");
        let settings = "[auth]\nbackend_kwargs = {\"file_path\": \"/etc/st2/htpasswd\"}\n\
                        [keyvalue]\nencryption_key_path = /etc/st2/key.json\n\
                        [content]\npacks_base_paths = /srv/packs:/srv/more\n[system]\nbase_path = /srv\n";
        std::fs::write(&file, settings).unwrap();
        std::fs::create_dir(directory.path().join("configs")).unwrap();
        std::fs::write(directory.path().join("key.json"), "{}").unwrap();
        let installation = Installation::read(&file).unwrap();
        assert_eq!(installation.crypto_key(), Some(directory.path().join("key.json")));
        assert_eq!(installation.htpasswd(), Some("/etc/st2/htpasswd".into()));
        assert_eq!(installation.packs(), [Path::new("/srv/packs"), Path::new("/srv/more")]);
        assert_eq!(installation.below_base("configs"), directory.path().join("configs"));
        assert_eq!(installation.database(), "st2");
    }
}
