//! Rules and hashing for the passwords that Squall keeps in its store.

use std::sync::Arc;

use tokio::sync::Semaphore;

use super::{BackendError, Result};

const MIN_PASSWORD_LENGTH: usize = 12;
/// bcrypt ignores what follows.
const MAX_PASSWORD_BYTES: usize = 72;
const BCRYPT_COST: u32 = 10;
const MAX_CONCURRENT_HASHES: usize = 2;

/// Reason why a text can't be a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PasswordError {
    #[error("The password must have at least {} characters.", MIN_PASSWORD_LENGTH)]
    TooShort,
    #[error("The password can't be longer than {} bytes.", MAX_PASSWORD_BYTES)]
    TooLong,
    #[error("The password can't contain line breaks, tabs or other control characters.")]
    ControlCharacter,
    #[error("The password can't be the same as the username.")]
    SameAsName,
}

pub fn check_password(user: &str, password: &str) -> Result<(), PasswordError> {
    if password.len() > MAX_PASSWORD_BYTES {
        Err(PasswordError::TooLong)
    } else if password.chars().count() < MIN_PASSWORD_LENGTH {
        Err(PasswordError::TooShort)
    } else if password.chars().any(char::is_control) {
        Err(PasswordError::ControlCharacter)
    } else if password.eq_ignore_ascii_case(user) {
        Err(PasswordError::SameAsName)
    } else {
        Ok(())
    }
}

/// Hashes a few passwords at a time, on threads that may block.
#[derive(Debug)]
pub struct PasswordHasher(Arc<Semaphore>);

impl Default for PasswordHasher {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(MAX_CONCURRENT_HASHES)))
    }
}

impl PasswordHasher {
    pub async fn hash(&self, password: &str) -> Result<String> {
        let password = password.to_owned();
        self.run(move || bcrypt::hash(password, BCRYPT_COST)).await?.map_err(|error| BackendError(error.to_string()))
    }

    /// Returns `true` if the password has this hash. Without a hash, it takes as long to return `false`.
    pub async fn verify(&self, hash: Option<&str>, password: &str) -> Result<bool> {
        let Some(hash) = hash.filter(|_| password.len() <= MAX_PASSWORD_BYTES) else {
            return self.hash("").await.map(|_| false);
        };
        let (hash, password) = (hash.to_owned(), password.to_owned());
        self.run(move || super::hashes::verify(&hash, &password)).await
    }

    async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<T> {
        let permit = self.0.clone().acquire_owned().await.map_err(|error| BackendError(error.to_string()))?;
        let hashing = tokio::task::spawn_blocking(move || {
            // Hashing goes on, and counts, when the request has been given up.
            let _permit = permit;
            work()
        });
        hashing.await.map_err(|error| BackendError(error.to_string()))
    }
}
