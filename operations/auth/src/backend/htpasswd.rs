//! Authentication against an Apache htpasswd file.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tokio::sync::Semaphore;

use super::hashes::{is_known, verify};
use super::{AuthBackend, AuthenticatedUser, BackendError, FileUsers, Result};
use crate::TtlCache;

/// Time for which a password is not hashed again.
const CHECKED_PASSWORD_TTL: Duration = Duration::from_secs(60);
const MAX_CACHED_PASSWORDS: usize = 1024;
/// Maximum number of passwords that are hashed concurrently; bcrypt is slow on purpose.
const MAX_CONCURRENT_HASHES: usize = 2;

/// Checks passwords against a file of `user:hash` lines, read at every login so that edits apply at once.
#[derive(Debug)]
pub struct HtpasswdBackend {
    path: PathBuf,
    /// A user whose line comes from another file, unless this one has the user too.
    extra_user: Option<(String, PathBuf)>,
    hashers: Arc<Semaphore>,
    /// Results of checks, by the keyed digests of user, hash and password.
    checked: TtlCache<[u8; 32], bool>,
    key: [u8; 32],
    /// Digest of the content whose unusable lines were logged last.
    reported: Mutex<[u8; 32]>,
    /// [`verify`]; a test replaces it to count the calls.
    verify: fn(&str, &str) -> bool,
}

impl HtpasswdBackend {
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self {
            path: path.into(),
            extra_user: None,
            hashers: Arc::new(Semaphore::new(MAX_CONCURRENT_HASHES)),
            checked: TtlCache::new(MAX_CACHED_PASSWORDS, CHECKED_PASSWORD_TTL),
            key: rand::random(),
            reported: Mutex::default(),
            verify,
        }
    }

    /// Adds one user of another file.
    #[must_use]
    pub fn with_user_from(self, user: &str, path: PathBuf) -> Self {
        Self { extra_user: Some((user.to_owned(), path)), ..self }
    }

    /// Formats a line for the file, with a bcrypt hash at Apache's default cost.
    pub fn line(user: &str, password: &str) -> Result<String> {
        let hash = bcrypt::hash(password, 5).map_err(|e| BackendError(e.to_string()))?;
        Ok(format!("{user}:{hash}\n"))
    }

    /// Reads the file, and logs its unusable lines once for each content. A line in another encoding doesn't lock out
    /// the users of the other lines.
    async fn read(&self) -> Result<String> {
        let text = read_text(&self.path).await?;
        let digest: [u8; 32] = Sha256::digest(&text).into();
        if std::mem::replace(&mut *self.reported.lock(), digest) != digest {
            for (line, problem) in problems(&text) {
                tracing::warn!(file = %self.path.display(), line, problem, "invalid line in the password file");
            }
        }
        if let Some((user, path)) = &self.extra_user
            && find(&text, user).is_none()
            && let Some(hash) = find(&read_text(path).await?, user)
        {
            return Ok(format!("{text}\n{user}:{hash}\n"));
        }
        Ok(text)
    }

    fn digest(&self, user: &str, hash: &str, password: &str) -> [u8; 32] {
        let mut digest = Sha256::new();
        digest.update(self.key);
        for part in [user, hash, password] {
            digest.update((part.len() as u64).to_be_bytes());
            digest.update(part);
        }
        digest.finalize().into()
    }

    async fn has_hash(&self, password: &str, hash: &str) -> Result<bool> {
        let (hash, password, verify) = (hash.to_owned(), password.to_owned(), self.verify);
        let permit = self.hashers.clone().acquire_owned().await.map_err(|e| BackendError(e.to_string()))?;
        let hashing = tokio::task::spawn_blocking(move || {
            // Hashing goes on, and counts, when the login has been given up.
            let _permit = permit;
            verify(&hash, &password)
        });
        hashing.await.map_err(|e| BackendError(e.to_string()))
    }
}

#[async_trait]
impl AuthBackend for HtpasswdBackend {
    async fn authenticate(&self, user: &str, password: &str) -> Result<Option<AuthenticatedUser>> {
        let text = self.read().await?;
        let own = find(&text, user);
        // An unknown user is checked against another user's hash, so that response times don't reveal who exists.
        let Some(hash) = own.or_else(|| lines(&text).next().map(|(_, hash)| hash)) else { return Ok(None) };
        let digest = self.digest(user, hash, password);
        let is_right = self.checked.get_or_load(digest, self.has_hash(password, hash)).await?;
        Ok((is_right && own.is_some()).then(|| AuthenticatedUser::without_groups(user)))
    }

    async fn is_local_user(&self, user: &str) -> Result<bool> {
        if !tokio::fs::try_exists(&self.path).await.unwrap_or(true) {
            return Ok(false);
        }
        Ok(find(&self.read().await?, user).is_some())
    }

    async fn find_users(&self, users: &[String]) -> Result<Option<HashSet<String>>> {
        let text = self.read().await?;
        let known: HashSet<&str> = lines(&text).map(|(name, _)| name).collect();
        Ok(Some(users.iter().filter(|user| known.contains(user.as_str())).cloned().collect()))
    }

    async fn file_users(&self) -> Result<Option<FileUsers>> {
        if !tokio::fs::try_exists(&self.path).await.unwrap_or(true) {
            return Ok(Some(FileUsers::new()));
        }
        let stamp = |hash: &str| {
            let [a, b, c, d, ..]: [u8; 32] = Sha256::digest(hash).into();
            u32::from_be_bytes([a, b, c, d])
        };
        let text = self.read().await?;
        Ok(Some(lines(&text).map(|(name, hash)| (name.to_owned(), stamp(hash))).collect()))
    }
}

async fn read_text(path: &Path) -> Result<String> {
    let bytes = tokio::fs::read(path).await.map_err(|error| BackendError(format!("{}: {error}", path.display())))?;
    Ok(String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').to_owned())
}

/// Returns the number of each unusable line, and why it is unusable.
fn problems(text: &str) -> impl Iterator<Item = (usize, &'static str)> {
    text.lines().enumerate().filter_map(|(index, line)| {
        let line = line.trim();
        let problem = match line.split_once(':') {
            _ if line.is_empty() || line.starts_with('#') => return None,
            _ if line.contains(char::REPLACEMENT_CHARACTER) => "it is not UTF-8",
            None => "there is no colon between user and hash",
            Some((_, hash)) if is_known(hash) => return None,
            Some(_) => "the hash must be bcrypt, SHA-512 crypt, SHA-256 crypt, MD5 crypt or {SHA}",
        };
        Some((index + 1, problem))
    })
}

/// The users of a file with their hashes.
fn lines(text: &str) -> impl DoubleEndedIterator<Item = (&str, &str)> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.filter_map(|line| line.split_once(':'))
}

/// The hash of a user; the last line wins.
fn find<'a>(text: &'a str, user: &str) -> Option<&'a str> {
    lines(text).rfind(|(name, _)| *name == user).map(|(_, hash)| hash)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn edits_apply_at_once() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("htpasswd");
        let backend = HtpasswdBackend::new(&path);
        assert!(backend.authenticate("ana", "secret").await.is_err());
        std::fs::write(&path, format!("# users\n\n{}", HtpasswdBackend::line("ana", "se:cret").unwrap())).unwrap();
        for _ in 0..2 {
            assert!(backend.authenticate("ana", "se:cret").await.unwrap().is_some());
            assert!(backend.authenticate("ana", "secret").await.unwrap().is_none());
            assert!(backend.authenticate("bob", "se:cret").await.unwrap().is_none());
        }
        std::fs::write(&path, HtpasswdBackend::line("ana", "other").unwrap()).unwrap();
        assert!(backend.authenticate("ana", "se:cret").await.unwrap().is_none());
        assert!(backend.authenticate("ana", "other").await.unwrap().is_some());
        let found = backend.find_users(&["ana".to_owned(), "bob".to_owned()]).await.unwrap();
        assert_eq!(found, Some(HashSet::from(["ana".to_owned()])));
        std::fs::remove_file(&path).unwrap();
        assert!(backend.find_users(&["ana".to_owned()]).await.is_err());
    }

    #[tokio::test]
    async fn lines_that_can_not_be_used_keep_nobody_else_out() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("htpasswd");
        let mut file = b"\xef\xbb\xbf# Benutzer f\xfcr st2\r\nbob:plain\r\nj\xf6rg:$6$x\r\nnobody\r\n".to_vec();
        file.extend_from_slice(HtpasswdBackend::line("ana", "secret").unwrap().as_bytes());
        std::fs::write(&path, &file).unwrap();
        let backend = HtpasswdBackend::new(&path);
        assert!(backend.authenticate("ana", "secret").await.unwrap().is_some());
        assert!(backend.authenticate("bob", "plain").await.unwrap().is_none());
        let text = String::from_utf8_lossy(&file);
        assert_eq!(problems(text.trim_start_matches('\u{feff}')).map(|(line, _)| line).collect::<Vec<_>>(), [2, 3, 4]);
    }

    static HASH_STARTED: AtomicBool = AtomicBool::new(false);
    static HASH_MAY_END: AtomicBool = AtomicBool::new(false);

    fn slow(_: &str, _: &str) -> bool {
        HASH_STARTED.store(true, Ordering::SeqCst);
        while !HASH_MAY_END.load(Ordering::SeqCst) {
            std::thread::sleep(Duration::from_millis(1));
        }
        true
    }

    #[tokio::test]
    async fn a_login_that_is_given_up_counts_until_its_hash_is_done() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("htpasswd");
        std::fs::write(&path, HtpasswdBackend::line("ana", "secret").unwrap()).unwrap();
        let backend = HtpasswdBackend { verify: slow, ..HtpasswdBackend::new(&path) };
        let mut login = Box::pin(backend.authenticate("ana", "secret"));
        while !HASH_STARTED.load(Ordering::SeqCst) {
            assert!(tokio::time::timeout(Duration::from_millis(5), &mut login).await.is_err());
        }
        drop(login);
        assert_eq!(backend.hashers.available_permits(), MAX_CONCURRENT_HASHES - 1);
        HASH_MAY_END.store(true, Ordering::SeqCst);
    }

    static VERIFIED: AtomicUsize = AtomicUsize::new(0);

    fn counted(hash: &str, password: &str) -> bool {
        VERIFIED.fetch_add(1, Ordering::Relaxed);
        assert!(hash.starts_with("$2"), "it has to take as long as that of a user");
        verify(hash, password)
    }

    #[tokio::test]
    async fn the_time_does_not_tell_who_is_there() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("htpasswd");
        std::fs::write(&path, HtpasswdBackend::line("ana", "secret").unwrap()).unwrap();
        let backend = HtpasswdBackend { verify: counted, ..HtpasswdBackend::new(&path) };
        for (count, (user, password)) in [("ana", "wrong"), ("bob", "wrong"), ("bob", "secret")].iter().enumerate() {
            assert!(backend.authenticate(user, password).await.unwrap().is_none(), "{user}");
            assert_eq!(VERIFIED.load(Ordering::Relaxed), count + 1, "{user}");
        }
    }

    static HASHED: AtomicUsize = AtomicUsize::new(0);

    fn hashed(hash: &str, password: &str) -> bool {
        HASHED.fetch_add(1, Ordering::Relaxed);
        verify(hash, password)
    }

    #[tokio::test]
    async fn right_password_is_hashed_once() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("htpasswd");
        let backend = HtpasswdBackend { verify: hashed, ..HtpasswdBackend::new(&path) };
        // The second line has another hash of the same password.
        for count in 1..=2 {
            std::fs::write(&path, HtpasswdBackend::line("ana", "secret").unwrap()).unwrap();
            for _ in 0..3 {
                assert!(backend.authenticate("ana", "secret").await.unwrap().is_some());
                assert_eq!(HASHED.load(Ordering::Relaxed), count);
            }
        }
    }
}
