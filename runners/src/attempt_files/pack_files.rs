//! Copies of the files that a step's script gets from its pack.

use std::path::PathBuf;

use model::execution::file::{MAX_FILE_BYTES, check_limits, safe_name};
use tokio::fs::File;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use workflow::steps::parameter_name;

use super::inputs::{InputFile, Inputs, failed};
use super::root;
use crate::runner::{Attempt, AttemptError};

/// A path that can't exist on any host.
const MISSING: &str = "/dev/null/missing";

impl Attempt<'_> {
    /// Adds the files to the attempt's inputs, from the revision of its workflow, and sets their parameters.
    pub(crate) async fn add_pack_files(&mut self) -> Result<(), AttemptError> {
        let mut inputs = match self.files.inputs.take() {
            Some(inputs) => inputs,
            None => Inputs::new(root(self.host, self.services), self.execution),
        };
        let pack = self.workflow_pack_directory().await;
        for (variable, path) in &self.action.step_options.pack_files {
            let value = match open(pack.clone(), path).await {
                Ok(source) => {
                    let copied = copy(source, path, &mut inputs).await?;
                    inputs.add(copied)
                }
                // A script that another node has started already has its copy, and must still be followed.
                Err(_) if self.execution.is_under_way_elsewhere() => MISSING.into(),
                Err(error) => return Err(error),
            };
            self.parameters.action.insert(parameter_name(variable), value);
        }
        check_limits(inputs.files.iter().map(|file| (file.name.as_str(), file.size)))?;
        self.files.inputs = Some(inputs);
        Ok(())
    }
}

async fn open(pack: Result<Option<PathBuf>, AttemptError>, path: &str) -> Result<File, AttemptError> {
    let pack = pack?.ok_or_else(|| AttemptError::new("The step's workflow no longer exists."))?;
    let path = path.to_owned();
    let found = tokio::task::spawn_blocking(move || content::lint::find_step_file(&pack, &path)).await?;
    // A link or a pipe may have replaced the file since.
    let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK;
    File::options().read(true).custom_flags(flags).open(found.map_err(AttemptError)?).await.map_err(failed)
}

async fn copy(source: File, path: &str, inputs: &mut Inputs) -> Result<InputFile, AttemptError> {
    let name = safe_name(path.rsplit('/').next().unwrap_or(path));
    let (path, mut copy) = inputs.create_copy(&name, false).await?;
    let size = tokio::io::copy(&mut source.take(MAX_FILE_BYTES + 1), &mut copy).await.map_err(failed)?;
    copy.flush().await.map_err(failed)?;
    Ok(InputFile { path, name, size })
}
