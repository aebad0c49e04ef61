//! Secrets from the KV version 2 engine of Vault or OpenBao. Paths are those of `vault kv get`: `MOUNT/PATH`.

mod http;
mod kv;
mod login;
mod session;

use std::path::PathBuf;
use std::time::Duration;

use async_trait::async_trait;
use secret_source::{SecretDocument, SecretPath, SecretSource, SourceError};

use http::Http;
pub use login::{Credential, Login};
use session::Session;

#[derive(Debug, Clone)]
pub struct VaultOptions {
    pub url: String,
    pub namespace: Option<String>,
    /// Certificate authorities that replace those of the system.
    pub ca_file: Option<PathBuf>,
    pub login: Login,
    /// Timeout of each request.
    pub timeout: Duration,
}

/// An option that can't be used.
#[derive(Debug, thiserror::Error)]
#[error("{option}: {text}")]
pub struct OptionError {
    pub option: &'static str,
    pub text: String,
}

#[derive(Debug)]
pub struct VaultSource {
    http: Http,
    session: Session,
}

impl VaultSource {
    /// Creates the source. It reads `ca_file`, and connects to nothing yet.
    pub fn new(options: VaultOptions) -> Result<Self, OptionError> {
        Ok(Self { http: Http::new(&options)?, session: Session::new(options.login) })
    }
}

#[async_trait]
impl SecretSource for VaultSource {
    async fn read(&self, path: &SecretPath) -> Result<SecretDocument, SourceError> {
        kv::read(&self.http, &self.session, path).await
    }

    async fn probe(&self) -> Result<(), SourceError> {
        // Unlike `sys/health`, this exists in every namespace. It needs no token, whose uses may be limited.
        self.http.get("sys/internal/ui/mounts", None).await?;
        self.session.check(&self.http).await
    }

    async fn keep_alive(&self) {
        self.session.renew_if_due(&self.http).await;
    }
}
