//! Copies of an action's input files.

use std::io;
use std::path::{Path, PathBuf};

use domain::Services;
use domain::executions::record::files::{content, links};
use domain::executions::record::secrets;
use domain::secrets::masking::MAX_SECRET_BYTES;
use model::execution::file::{file_values, takes_files};
use model::runner::{Capabilities, FileSupport};
use model::{Execution, FileRef, Object, Secret};
use serde_json::Value;
use tokio::io::AsyncWriteExt;

use super::directory::{Directory, FileOwner};
use super::with_retries;
use crate::runner::AttemptError;
use crate::stop::StopReceiver;

#[derive(Debug)]
pub(super) struct Inputs {
    /// The parent of the node's directories.
    root: PathBuf,
    /// Created for the first file that isn't secret.
    ordinary: Option<Directory>,
    /// Created for the first secret file.
    secret: Option<Directory>,
    /// Each is in a directory of its own, because names may be equal.
    pub files: Vec<InputFile>,
    /// For a remote action, the text that stands for the directory in its parameters. It needs no shell quoting, and
    /// occurs nowhere else.
    pub placeholder: Option<String>,
    /// The content of the secret files that are short texts.
    pub secret_texts: Vec<Secret>,
}

/// A copy in the directory that is named after its position.
#[derive(Debug)]
pub struct InputFile {
    pub path: PathBuf,
    pub name: String,
    pub size: u64,
}

pub(super) fn failed(error: impl std::fmt::Display) -> AttemptError {
    AttemptError(format!("The input files can't be copied to this node: {error}"))
}

impl Inputs {
    /// Copies the files, and returns their parameters with paths as values. A request to stop leaves them incomplete.
    pub async fn fetch(
        root: PathBuf,
        services: &Services,
        schemas: &Object,
        execution: &Execution,
        stop: &StopReceiver,
    ) -> Result<(Self, Object), AttemptError> {
        let mut parameters = secrets::parameters(services, execution)?.into_owned();
        parameters.retain(|name, _| schemas.get(name).is_some_and(takes_files));
        let mut inputs = Self::new(root, execution);
        for (name, value) in file_values(schemas, &mut parameters) {
            let missing = || AttemptError(format!("The file for \"{name}\" doesn't belong to this execution."));
            let id = FileRef::id_in(value).ok_or_else(missing)?;
            let file = with_retries(stop, || links::find(services, execution.id, id)).await?.ok_or_else(missing)?;
            let (path, mut copy) = inputs.create_copy(&file.name, file.is_secret).await?;
            for (piece, _) in file.pieces() {
                if stop.reason().is_some() {
                    break;
                }
                let bytes = with_retries(stop, || content::read_input_piece(services, &file, piece)).await?;
                copy.write_all(&bytes).await.map_err(failed)?;
                if file.is_secret && file.size <= MAX_SECRET_BYTES as u64 {
                    inputs.secret_texts.extend(String::from_utf8(bytes).map(Secret::new));
                }
            }
            copy.flush().await.map_err(failed)?;
            *value = inputs.add(InputFile { path, name: file.name, size: file.size });
        }
        Ok((inputs, parameters))
    }

    pub fn new(root: PathBuf, execution: &Execution) -> Self {
        let is_remote = Capabilities::of_runner(&execution.runner_type).files == FileSupport::PathOnHost;
        let placeholder = is_remote.then(|| format!("/{:032x}", rand::random::<u128>()));
        Self { root, ordinary: None, secret: None, files: Vec::new(), placeholder, secret_texts: Vec::new() }
    }

    async fn directory(&mut self, is_secret: bool) -> Result<&Path, AttemptError> {
        let slot = if is_secret { &mut self.secret } else { &mut self.ordinary };
        let directory = match slot.take() {
            Some(directory) => directory,
            None => {
                let root = self.root.clone();
                let create = move || {
                    let directory = if is_secret { Directory::for_secrets(&root) } else { Directory::new(&root) };
                    directory.create().map(|()| directory)
                };
                tokio::task::spawn_blocking(create).await?.map_err(failed)?
            }
        };
        Ok(slot.insert(directory).path())
    }

    /// Creates the next copy, which the caller fills and then [adds](Self::add).
    pub async fn create_copy(
        &mut self,
        name: &str,
        is_secret: bool,
    ) -> Result<(PathBuf, tokio::fs::File), AttemptError> {
        let position = self.files.len().to_string();
        let parent = self.directory(is_secret).await?.join(position);
        tokio::fs::create_dir(&parent).await.map_err(failed)?;
        let path = parent.join(name);
        let copy = tokio::fs::File::create_new(&path).await.map_err(failed)?;
        Ok((path, copy))
    }

    /// Returns the value of the copy's parameter.
    pub fn add(&mut self, file: InputFile) -> Value {
        let value = match &self.placeholder {
            Some(placeholder) => format!("{placeholder}/{}/{}", self.files.len(), file.name).into(),
            None => file.path.to_string_lossy().into(),
        };
        self.files.push(file);
        value
    }

    /// Gives the copies to `owner`. The outermost directories come last, so that the owner can't replace anything
    /// before this function is done. Blocks.
    pub fn grant(&self, owner: FileOwner) -> io::Result<()> {
        for InputFile { path: file, .. } in &self.files {
            owner.grant(file, 0o644)?;
            file.parent().map_or(Ok(()), |parent| owner.grant(parent, 0o711))?;
        }
        self.ordinary.iter().chain(&self.secret).try_for_each(|directory| owner.grant(directory.path(), 0o711))
    }
}
