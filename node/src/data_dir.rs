//! Files in a node's data directory besides the store and the log: users, keys, packs.

use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use domain::secrets::crypto::Crypto;
use nix::sys::statfs::{NFS_SUPER_MAGIC, statfs};
use nix::unistd::{AccessFlags, access, geteuid};

/// Cost of password hashes: about 15 ms each on current servers.
const BCRYPT_COST: u32 = 8;

/// Name of the user that the first start creates.
pub const ADMIN: &str = "st2admin";

#[derive(Debug, Clone)]
pub struct DataDir {
    pub root: PathBuf,
}

/// Origin of the administrator's password.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AdminPassword {
    /// The administrator existed already.
    Existing,
    /// The password comes from the environment or a file.
    Given,
    /// The password was generated and written to this file.
    Generated { password: String, file: PathBuf },
}

impl DataDir {
    /// Opens the data directory, creating it if necessary.
    pub fn open(root: &Path) -> Result<Self> {
        let prepare = |path: &Path| {
            std::fs::create_dir_all(path).with_context(|| format!("can't create the data directory {}", path.display()))
        };
        prepare(root)?;
        ensure!(
            access(root, AccessFlags::W_OK).is_ok(),
            "user {} can't write to the data directory {}: give it to this user (`chown -R`), or run as its owner",
            geteuid(),
            root.display()
        );
        let root = root.canonicalize().with_context(|| format!("can't use {}", root.display()))?;
        for name in ["packs", "configs", "overrides", "virtualenvs"] {
            prepare(&root.join(name))?;
        }
        let data = Self { root };
        let raft = data.raft();
        std::fs::DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&raft)
            .with_context(|| format!("can't create {}", raft.display()))?;
        Ok(data)
    }

    /// Creates a database's file, or makes it private, before it is opened. Databases contain results, payloads and
    /// workflow data in clear text, so only their owner may read them. SQLite gives new side files the same mode;
    /// existing side files are made private here, too. The directory itself stays accessible, because actions that run
    /// as another user read their packs in it.
    pub fn private_database(&self, name: &str) -> Result<PathBuf> {
        let database = self.root.join(name);
        // SQLite's log needs memory that all its connections share.
        if statfs(&self.root).is_ok_and(|found| found.filesystem_type() == NFS_SUPER_MAGIC) {
            tracing::warn!(path = %database.display(), "the database is on NFS and may be damaged: use a local disk");
        }
        let fail = || format!("can't make {} private to its owner", database.display());
        std::fs::OpenOptions::new().create(true).append(true).mode(0o600).open(&database).with_context(fail)?;
        for suffix in ["", "-wal", "-shm"] {
            let path = self.root.join(format!("{name}{suffix}"));
            match std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600)) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error).with_context(fail),
                _ => {}
            }
        }
        Ok(database)
    }

    pub fn raft(&self) -> PathBuf {
        self.root.join("raft")
    }

    pub fn packs(&self) -> PathBuf {
        self.root.join("packs")
    }

    pub fn htpasswd(&self) -> PathBuf {
        self.root.join("htpasswd")
    }

    pub fn action_token_secret(&self) -> PathBuf {
        self.root.join("action-token-secret")
    }

    /// The configuration that `squall import` has derived from `st2.conf`.
    pub fn imported_config(&self) -> PathBuf {
        self.root.join("imported.toml")
    }

    /// The mark of data that was imported from a StackStorm with RBAC.
    pub fn rbac_mark(&self) -> PathBuf {
        self.root.join("imported-with-rbac")
    }

    /// The file that exists while `squall import` writes.
    pub fn incomplete_import_mark(&self) -> PathBuf {
        self.root.join("import-incomplete")
    }

    pub fn key_file(&self) -> PathBuf {
        self.root.join("datastore-key.json")
    }

    /// Returns the text of this directory's datastore key, if it has one.
    pub fn own_key(&self) -> Result<Option<String>> {
        read_if_present(&self.key_file())
    }

    /// Stores the key that the cluster agreed on. A different key that was here is renamed, not deleted.
    pub fn keep_agreed_key(&self, text: &str) -> Result<()> {
        let path = self.key_file();
        match self.own_key()? {
            Some(own) if own == text => return Ok(()),
            // The cluster has gone on with a change of its key while this node was down.
            Some(own) if replaces(text, &own) => {}
            Some(_) => {
                let kept = self.root.join("datastore-key.before-cluster.json");
                tracing::warn!(kept = %kept.display(), "the cluster's datastore key differs from this node's");
                std::fs::rename(&path, &kept).with_context(|| format!("can't keep {}", kept.display()))?;
            }
            None => {}
        }
        write_private(&path, text)
    }

    pub fn replace_key(&self, text: &str) -> Result<()> {
        write_private(&self.key_file(), text)
    }

    /// Writes a private file of this name with the contents of the others, one after another.
    pub fn joined(&self, name: &str, parts: &[&PathBuf]) -> Result<PathBuf> {
        let mut text = String::new();
        for part in parts {
            let read = std::fs::read_to_string(part).with_context(|| format!("can't read {}", part.display()))?;
            text.push_str(read.trim_end());
            text.push('\n');
        }
        let path = self.root.join(name);
        write_private(&path, &text)?;
        Ok(path)
    }

    /// Returns the hash of the administrator's password, if there is an administrator.
    pub fn admin_hash(&self) -> Result<Option<String>> {
        let users = read_if_present(&self.htpasswd())?.unwrap_or_default();
        Ok(users.lines().find_map(|line| line.strip_prefix(ADMIN)?.strip_prefix(':')).map(str::to_owned))
    }

    /// The file of the first administrator's password, if a node generated it.
    pub fn admin_password(&self) -> PathBuf {
        self.root.join("admin-password")
    }

    /// Deletes that file if the administrator has another password by now.
    pub fn drop_outdated_admin_password(&self) -> Result<()> {
        let file = self.admin_password();
        let (Some(password), Some(hash)) = (read_if_present(&file)?, self.admin_hash()?) else { return Ok(()) };
        if !bcrypt::verify(password.trim_end(), &hash).unwrap_or(false) {
            std::fs::remove_file(&file).with_context(|| format!("can't delete {}", file.display()))?;
        }
        Ok(())
    }

    /// Adds the cluster's administrator to this node, unless the node has one.
    pub fn adopt_admin(&self, hash: &str, password: Option<&str>) -> Result<AdminPassword> {
        if self.admin_hash()?.is_some() {
            return Ok(AdminPassword::Existing);
        }
        let generated = password.map(|password| self.keep_password(password)).transpose()?;
        self.set_admin(hash)?;
        Ok(generated.unwrap_or(AdminPassword::Existing))
    }

    /// Returns `true` if a node or an import has used this directory, or the one that was restored here.
    fn is_used(&self) -> bool {
        self.action_token_secret().exists() || self.imported_config().exists()
    }

    /// Reads the datastore's key. The first start creates it.
    pub fn crypto(&self, configured: Option<&Path>) -> Result<Crypto> {
        let own = self.key_file();
        if configured.is_none() && self.own_key()?.is_none() {
            if self.is_used() {
                tracing::warn!(
                    key = %own.display(),
                    "the datastore's key is missing, so a new one is being generated: stop the node and restore the \
                     old file, or existing secrets can't be read"
                );
            }
            write_private(&own, Crypto::generate_key_file())?;
        }
        let path = configured.unwrap_or(&own);
        let text = std::fs::read_to_string(path).with_context(|| format!("can't read the key {}", path.display()))?;
        Crypto::from_key_file(&text).with_context(|| path.display().to_string())
    }

    /// Creates the administrator at the first start. A password from the environment also replaces an older one.
    pub fn admin(&self, given: Option<&str>) -> Result<AdminPassword> {
        match (given, self.admin_hash()?) {
            (None, Some(_)) => Ok(AdminPassword::Existing),
            (Some(password), Some(hash)) if bcrypt::verify(password, &hash).unwrap_or(false) => {
                Ok(AdminPassword::Existing)
            }
            (Some(password), _) => {
                self.set_admin(&hash_password(password)?)?;
                Ok(AdminPassword::Given)
            }
            (None, None) => {
                let password = random_password();
                let generated = self.keep_password(&password)?;
                self.set_admin(&hash_password(&password)?)?;
                Ok(generated)
            }
        }
    }

    /// Writes a generated password to its file. To be called before the administrator exists, so that a node that is
    /// killed in between has no administrator whose password is lost.
    fn keep_password(&self, password: &str) -> Result<AdminPassword> {
        let file = self.admin_password();
        write_private(&file, format!("{password}\n"))?;
        Ok(AdminPassword::Generated { password: password.to_owned(), file })
    }

    /// Replaces the administrator's line in the file of users. A file that can't be read stays as it is.
    fn set_admin(&self, hash: &str) -> Result<()> {
        let users = read_if_present(&self.htpasswd())?.unwrap_or_default();
        let prefix = format!("{ADMIN}:");
        let others = users.lines().filter(|line| !line.starts_with(&prefix)).map(|line| format!("{line}\n"));
        write_private(&self.htpasswd(), others.chain([format!("{prefix}{hash}\n")]).collect::<String>())
    }
}

/// Adds the remedy to an error of the start, if access was denied and another user has written to the directory. Blocks.
pub fn explain_denied_access(error: anyhow::Error, root: &Path, user: u32) -> anyhow::Error {
    // Some adapters keep only the text of the system's error.
    let text = format!("{error:#}");
    let is_denied =
        user != 0 && ["Permission denied", "Operation not permitted"].iter().any(|cause| text.contains(cause));
    let entries =
        std::fs::read_dir(root).into_iter().flatten().flatten().filter(|entry| entry.file_name() != "lost+found");
    let mut owners = entries.filter_map(|entry| Some(entry.metadata().ok()?.uid()));
    let Some(owner) = owners.find(|owner| is_denied && *owner != user) else { return error };
    let root = root.display();
    anyhow::anyhow!(
        "{text}\nThe node runs as user {user}, but files in {root} belong to user {owner}. Run `chown -R {user} {root}` \
         as root, or start the node as user {owner}."
    )
}

/// Reads a file; `None` if there is none.
pub fn read_if_present(path: &Path) -> Result<Option<String>> {
    match std::fs::read_to_string(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        read => read.map(Some).with_context(|| format!("can't read {}", path.display())),
    }
}

/// Returns `true` if a key file still decrypts what a former one has encrypted.
fn replaces(text: &str, former: &str) -> bool {
    let decrypted = Crypto::from_key_file(former)
        .and_then(|former| former.encrypt(""))
        .and_then(|sealed| Crypto::from_key_file(text)?.decrypt(&sealed));
    decrypted.is_ok()
}

/// Returns the data directory of `squall dev`.
pub fn default_data_dir() -> Result<PathBuf> {
    xdg_dir("XDG_DATA_HOME", ".local/share").context("give --data-dir")
}

/// Returns Squall's directory below the one that the variable names, or else below this directory of the user's home.
pub fn xdg_dir(variable: &str, in_home: &str) -> Result<PathBuf> {
    let given = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let base = given(variable).or_else(|| given("HOME").map(|home| home.join(in_home)));
    Ok(base.with_context(|| format!("neither {variable} nor HOME is set"))?.join("squall"))
}

pub fn random_password() -> String {
    const LETTERS: &[u8] = b"abcdefghijkmnpqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";
    (0..20).map(|_| char::from(LETTERS[rand::random_range(0..LETTERS.len())])).collect()
}

pub fn hash_password(password: &str) -> Result<String> {
    bcrypt::hash(password, BCRYPT_COST).context("can't hash the password")
}

/// Writes a file that only its owner can read. It appears under its name only once it is complete.
pub fn write_private(path: &Path, contents: impl AsRef<[u8]>) -> Result<()> {
    files::replace(path, contents.as_ref(), 0o600).with_context(|| format!("can't write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_administrator_is_made_once() {
        let dir = tempfile::tempdir().unwrap();
        let data = DataDir::open(dir.path()).unwrap();
        let AdminPassword::Generated { password, file } = data.admin(None).unwrap() else { panic!("not generated") };
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(std::fs::read_to_string(&file).unwrap().trim(), password);
        assert_eq!(data.admin(None).unwrap(), AdminPassword::Existing);
        assert_eq!(data.admin(Some(&password)).unwrap(), AdminPassword::Existing);
        assert_eq!(data.admin(Some("other")).unwrap(), AdminPassword::Given);
        assert_eq!(data.admin(Some("other")).unwrap(), AdminPassword::Existing);
        assert_eq!(std::fs::read_to_string(data.htpasswd()).unwrap().lines().count(), 1);
    }

    #[test]
    fn denied_access_to_files_of_another_user_names_the_remedy() {
        let dir = tempfile::tempdir().unwrap();
        let (root, own) = (DataDir::open(dir.path()).unwrap().root, geteuid().as_raw());
        let advises = |code, user| {
            let error = explain_denied_access(std::io::Error::from_raw_os_error(code).into(), &root, user);
            error.to_string().contains(&format!("chown -R {user} "))
        };
        let (denied, full) = (nix::libc::EACCES, nix::libc::ENOSPC);
        assert!(advises(denied, own + 1) && !advises(denied, own) && !advises(full, own + 1));
    }

    #[test]
    fn users_that_cannot_be_read_are_kept() {
        let dir = tempfile::tempdir().unwrap();
        let data = DataDir::open(dir.path()).unwrap();
        // As written by an editor that doesn't use UTF-8.
        let users = b"# J\xf6rg\njoerg:$apr1$x\n";
        std::fs::write(data.htpasswd(), users).unwrap();
        assert!(data.admin(None).is_err() && data.admin(Some("p")).is_err() && data.adopt_admin("h", None).is_err());
        assert_eq!(std::fs::read(data.htpasswd()).unwrap(), users);
    }

    #[test]
    fn files_with_secrets_are_private() {
        let dir = tempfile::tempdir().unwrap();
        let data = DataDir::open(dir.path()).unwrap();
        let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
        let made = data.private_database("new.db").unwrap();
        assert_eq!((mode(&made), mode(&data.raft())), (0o600, 0o700));
        for open in ["old.db", "old.db-wal"] {
            std::fs::write(dir.path().join(open), "kept").unwrap();
            std::fs::set_permissions(dir.path().join(open), std::fs::Permissions::from_mode(0o644)).unwrap();
        }
        let made = data.private_database("old.db").unwrap();
        assert_eq!((mode(&made), mode(&dir.path().join("old.db-wal"))), (0o600, 0o600));
        assert_eq!(std::fs::read_to_string(made).unwrap(), "kept");
    }

    #[test]
    fn shared_admin_hash_is_adopted_once() {
        let dir = tempfile::tempdir().unwrap();
        let data = DataDir::open(dir.path()).unwrap();
        let hash = hash_password("hunter2").unwrap();
        assert!(matches!(data.adopt_admin(&hash, Some("hunter2")).unwrap(), AdminPassword::Generated { .. }));
        assert_eq!(data.adopt_admin("other", None).unwrap(), AdminPassword::Existing);
        assert_eq!(data.admin_hash().unwrap().as_deref(), Some(hash.as_str()));
        data.crypto(None).unwrap();
        let own = data.own_key().unwrap().unwrap();
        data.keep_agreed_key("agreed").unwrap();
        data.keep_agreed_key("agreed").unwrap();
        assert_eq!(data.own_key().unwrap().as_deref(), Some("agreed"));
        let kept = dir.path().join("datastore-key.before-cluster.json");
        assert_eq!(std::fs::read_to_string(kept).unwrap(), own);
    }

    #[test]
    fn adopted_admin_gets_a_line_of_its_own() {
        let dir = tempfile::tempdir().unwrap();
        let data = DataDir::open(dir.path()).unwrap();
        std::fs::write(data.htpasswd(), "ana:x").unwrap();
        data.adopt_admin("y", None).unwrap();
        assert_eq!(std::fs::read_to_string(data.htpasswd()).unwrap(), "ana:x\nst2admin:y\n");
    }

    #[test]
    fn next_key_of_the_cluster_replaces_the_former_one() {
        let dir = tempfile::tempdir().unwrap();
        let data = DataDir::open(dir.path()).unwrap();
        let next = data.crypto(None).unwrap().key_file().next();
        data.keep_agreed_key(&next).unwrap();
        assert_eq!(data.own_key().unwrap(), Some(next));
        assert!(!dir.path().join("datastore-key.before-cluster.json").exists());
    }

    #[test]
    fn keys_stay_the_same() {
        let dir = tempfile::tempdir().unwrap();
        let data = DataDir::open(dir.path()).unwrap();
        let secret = data.crypto(None).unwrap().encrypt("x").unwrap();
        assert_eq!(data.crypto(None).unwrap().decrypt(&secret).unwrap(), "x");
    }
}
