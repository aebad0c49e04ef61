//! Copies of an action's input files.

use std::io;
use std::path::PathBuf;

use domain::Services;
use domain::executions::record::files::{content, links};
use domain::executions::record::secrets;
use model::execution::file::{file_values, takes_files};
use model::runner::{Capabilities, FileSupport};
use model::{Execution, FileRef, Object};
use tokio::io::AsyncWriteExt;

use super::directory::{self, Directory, FileOwner};
use super::with_retries;
use crate::runner::AttemptError;
use crate::stop::StopReceiver;

#[derive(Debug)]
pub(super) struct Inputs {
    directory: Directory,
    /// Each is in a directory of its own, because names may be equal.
    pub files: Vec<InputFile>,
    /// For a remote action: the name of `directory` in its parameters. It needs no quotes, and occurs nowhere else.
    pub placeholder: Option<String>,
}

/// A copy in the directory that is named after its position.
#[derive(Debug)]
pub struct InputFile {
    pub path: PathBuf,
    pub name: String,
    pub size: u64,
}

impl Inputs {
    /// Copies the files, and returns their parameters with paths as values. A request to stop leaves them incomplete.
    pub async fn fetch(
        directory: Directory,
        services: &Services,
        schemas: &Object,
        execution: &Execution,
        stop: &StopReceiver,
    ) -> Result<(Self, Object), AttemptError> {
        let mut parameters = secrets::parameters(services, execution)?.into_owned();
        parameters.retain(|name, _| schemas.get(name).is_some_and(takes_files));
        let failed = |error: io::Error| AttemptError(format!("The input files can't be copied to this node: {error}"));
        let (path, mut files) = (directory.path().to_owned(), Vec::new());
        tokio::task::spawn_blocking(move || directory::create(&path)).await?.map_err(failed)?;
        let is_remote = Capabilities::of_runner(&execution.runner_type).files == FileSupport::PathOnHost;
        let placeholder = is_remote.then(|| format!("/{:032x}", rand::random::<u128>()));
        for (name, value) in file_values(schemas, &mut parameters) {
            let missing = || AttemptError(format!("The file for \"{name}\" doesn't belong to this execution."));
            let id = FileRef::id_in(value).ok_or_else(missing)?;
            let file = with_retries(stop, || links::find(services, execution.id, id)).await?.ok_or_else(missing)?;
            let parent = directory.path().join(files.len().to_string());
            tokio::fs::create_dir(&parent).await.map_err(failed)?;
            let path = parent.join(&file.name);
            let mut copy = tokio::fs::File::create_new(&path).await.map_err(failed)?;
            for (piece, _) in file.pieces() {
                if stop.reason().is_some() {
                    break;
                }
                let bytes = with_retries(stop, || content::read_piece(services, piece)).await?;
                copy.write_all(&bytes).await.map_err(failed)?;
            }
            copy.flush().await.map_err(failed)?;
            *value = match &placeholder {
                Some(placeholder) => format!("{placeholder}/{}/{}", files.len(), file.name).into(),
                None => path.to_string_lossy().into(),
            };
            files.push(InputFile { path, name: file.name, size: file.size });
        }
        Ok((Self { directory, files, placeholder }, parameters))
    }

    /// Hands the copies over. The outermost directory comes last, so that nothing can be replaced meanwhile. Blocks.
    pub fn grant(&self, owner: FileOwner) -> io::Result<()> {
        for InputFile { path: file, .. } in &self.files {
            owner.grant(file, 0o644)?;
            file.parent().map_or(Ok(()), |parent| owner.grant(parent, 0o711))?;
        }
        owner.grant(self.directory.path(), 0o711)
    }
}
