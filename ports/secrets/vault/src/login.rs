//! Ways to get a token. Files are read each time, because other programs replace them.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use model::Secret;
use secret_source::{MAX_SECRET_BYTES, SourceError};
use serde_json::{Value, json};
use tokio::io::AsyncReadExt;

#[derive(Debug, Clone)]
pub enum Login {
    TokenFile(PathBuf),
    AppRole { mount: String, role_id: Credential, secret_id_file: PathBuf },
    Kubernetes { mount: String, role: String, token_file: PathBuf },
}

#[derive(Debug, Clone)]
pub enum Credential {
    Text(String),
    File(PathBuf),
}

/// The current content of a login's files.
pub(crate) enum Proof {
    Token(Secret),
    Request(LoginRequest),
}

#[derive(PartialEq, Eq)]
pub(crate) struct LoginRequest {
    pub path: String,
    pub body: Value,
    /// Modification time of an AppRole's secret ID file. Touching the file makes this another request.
    written_at: Option<SystemTime>,
}

impl Login {
    pub(crate) async fn proof(&self) -> Result<Proof, SourceError> {
        let (mount, body, written_at) = match self {
            Self::TokenFile(file) => return Ok(Proof::Token(Secret::new(read(file).await?))),
            Self::AppRole { mount, role_id, secret_id_file } => {
                let role_id = match role_id {
                    Credential::Text(text) => text.clone(),
                    Credential::File(file) => read(file).await?,
                };
                let secret_id = read(secret_id_file).await?;
                let written_at = tokio::fs::metadata(secret_id_file).await.and_then(|file| file.modified()).ok();
                (mount, json!({"role_id": role_id, "secret_id": secret_id}), written_at)
            }
            Self::Kubernetes { mount, role, token_file } => {
                let jwt = read(token_file).await?;
                (mount, json!({"role": role, "jwt": jwt}), None)
            }
        };
        let path = format!("auth/{}/login", mount.trim_matches('/').trim_start_matches("auth/"));
        Ok(Proof::Request(LoginRequest { path, body, written_at }))
    }
}

async fn read(file: &Path) -> Result<String, SourceError> {
    let mut text = String::new();
    let read =
        async { tokio::fs::File::open(file).await?.take(MAX_SECRET_BYTES as u64).read_to_string(&mut text).await };
    let problem = match read.await {
        Ok(_) if text.trim().is_empty() => "the file is empty".to_owned(),
        Ok(_) => return Ok(text.trim().to_owned()),
        Err(error) => error.to_string(),
    };
    Err(SourceError::Unavailable(format!("can't log in to Vault with {}: {problem}", file.display())))
}
