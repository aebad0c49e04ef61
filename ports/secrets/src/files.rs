//! Secrets in the files below a directory, such as those that Vault Agent or Kubernetes writes.

use std::io::{self, ErrorKind};
use std::path::PathBuf;

use async_trait::async_trait;
use tokio::fs;
use tokio::io::AsyncReadExt;

use crate::{MAX_SECRET_BYTES, SecretDocument, SecretPath, SecretSource, SourceError};

/// Reads each file as one secret; a single line loses its line ending. Symbolic links must stay inside the directory.
#[derive(Debug)]
pub struct FileSource {
    directory: PathBuf,
}

impl FileSource {
    pub fn new(directory: impl Into<PathBuf>) -> Self {
        Self { directory: directory.into() }
    }

    async fn real_directory(&self) -> Result<PathBuf, SourceError> {
        fs::canonicalize(&self.directory).await.map_err(|error| {
            SourceError::Unavailable(format!("the directory {} can't be opened: {error}", self.directory.display()))
        })
    }

    async fn read_once(&self, path: &SecretPath) -> Result<SecretDocument, SourceError> {
        let directory = self.real_directory().await?;
        let file = fs::canonicalize(directory.join(path.as_str())).await.map_err(classify)?;
        if !file.starts_with(&directory) {
            return Err(SourceError::Forbidden("it links to a file outside secrets.files.directory".to_owned()));
        }
        // Opening a named pipe would block.
        if !fs::metadata(&file).await.map_err(classify)?.is_file() {
            return Err(SourceError::Missing("it isn't a regular file".to_owned()));
        }
        let mut bytes = Vec::new();
        let mut reader = fs::File::open(file).await.map_err(classify)?.take(MAX_SECRET_BYTES as u64 + 1);
        if reader.read_to_end(&mut bytes).await.map_err(classify)? > MAX_SECRET_BYTES {
            return Err(SourceError::too_large());
        }
        let text = str::from_utf8(&bytes).map_err(|_| SourceError::Invalid("the file isn't UTF-8 text".to_owned()))?;
        match text.strip_suffix("\r\n").or_else(|| text.strip_suffix('\n')).unwrap_or(text) {
            "" => Err(SourceError::Missing("the file is empty".to_owned())),
            // OpenSSH rejects a private key without its last line ending.
            lines if lines.contains('\n') => Ok(SecretDocument::Text(text.to_owned())),
            line => Ok(SecretDocument::Text(line.to_owned())),
        }
    }
}

#[async_trait]
impl SecretSource for FileSource {
    async fn read(&self, path: &SecretPath) -> Result<SecretDocument, SourceError> {
        match self.read_once(path).await {
            // Kubernetes deletes the former target of a link during an update.
            Err(SourceError::Missing(_)) => self.read_once(path).await,
            read => read,
        }
    }

    async fn probe(&self) -> Result<(), SourceError> {
        self.real_directory().await.map(drop)
    }
}

fn classify(error: io::Error) -> SourceError {
    match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory | ErrorKind::InvalidFilename => {
            SourceError::Missing("the file doesn't exist".to_owned())
        }
        ErrorKind::PermissionDenied => SourceError::Forbidden("the node's user may not read the file".to_owned()),
        _ => SourceError::Unavailable(error.to_string()),
    }
}
