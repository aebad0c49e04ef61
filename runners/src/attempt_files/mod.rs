//! The files of an attempt on the node: copies of its inputs, and `$SQUALL_OUTPUT_DIR`. Secret ones are in [`memory`].

pub(crate) mod directory;
mod inputs;
mod memory;
mod outputs;
mod pack_files;

use std::path::{Path, PathBuf};

use domain::Services;
use domain::executions::record::files::links;
use domain::secrets::masking::SecretTexts;
use domain::services::catalog::Plan;
use model::execution::file::takes_files;
use model::{Execution, Object};

use self::directory::Directory;
pub use self::directory::FileOwner;
pub use self::inputs::InputFile;
use self::inputs::Inputs;
pub(crate) use self::outputs::{collect, store_stream, store_text};
use crate::host::Host;
use crate::runner::{Attempt, AttemptError};
use crate::shell::step_script::StepScript;
use crate::stop::StopReceiver;
use crate::worker::until_store_answers;

pub(crate) const OUTPUT_VARIABLE: &str = "SQUALL_OUTPUT_DIR";

/// The directories are removed when this is dropped.
#[derive(Debug, Default)]
pub struct AttemptFiles {
    inputs: Option<Inputs>,
    output: Option<(Directory, FileOwner)>,
    script: Option<(Directory, StepScript)>,
}

impl AttemptFiles {
    /// Copies an action's input files to this node. Also returns their parameters, with paths as values. A workflow
    /// only passes files on, and gets no copies.
    pub(crate) async fn fetch(
        host: &Host,
        services: &Services,
        plan: &Plan,
        execution: &Execution,
        stop: &StopReceiver,
    ) -> Result<(Self, Object), AttemptError> {
        if execution.continuation.is_some() {
            with_retries(stop, || Box::pin(links::take_over(services, execution))).await?;
        }
        let schemas = &plan.action.parameters;
        if execution.action_is_workflow || !schemas.values().any(takes_files) {
            return Ok(Default::default());
        }
        let (inputs, paths) = Box::pin(Inputs::fetch(root(host, services), services, schemas, execution, stop)).await?;
        Ok((Self { inputs: Some(inputs), output: None, script: None }, paths))
    }

    /// Returns the copies on this node. The parameters of a remote action don't have their paths.
    pub fn inputs(&self) -> &[InputFile] {
        self.inputs.as_ref().map_or(&[], |inputs| &inputs.files)
    }

    /// Adds the content of the secret input files, so that it is masked in what the action prints.
    pub(crate) fn add_secrets_to(&self, secrets: &mut SecretTexts) {
        for text in self.inputs.iter().flat_map(|inputs| &inputs.secret_texts) {
            secrets.add_output(text.reveal());
        }
    }

    /// Returns the text that stands for the directory of the input files in a remote action's parameters.
    pub(crate) fn input_placeholder(&self) -> Option<&str> {
        self.inputs.as_ref()?.placeholder.as_deref()
    }

    /// Returns the variable that names the output directory, after [`Attempt::prepare_files`].
    pub(crate) fn variable(&self) -> Option<(String, String)> {
        let (directory, _) = self.output.as_ref()?;
        Some((OUTPUT_VARIABLE.to_owned(), directory.path().to_string_lossy().into_owned()))
    }
}

impl Attempt<'_> {
    /// Returns the path at which [`Self::prepare_files`] will write a step's script.
    pub(crate) fn add_script(&mut self, script: StepScript) -> PathBuf {
        let directory = Directory::new(&root(self.host, self.services));
        self.files.script.insert((directory, script)).0.path().join(StepScript::FILE)
    }

    /// Gives the input files and a new output directory to the user of the action's process.
    pub async fn prepare_files(&mut self, owner: FileOwner) -> Result<(), AttemptError> {
        let output = self.output_directory();
        let (inputs, script) = (self.files.inputs.take(), self.files.script.take());
        let prepare = move || {
            let output = output();
            // On a full disk, the action may be the one that frees space.
            if let Err(error) = output.create().and_then(|()| owner.grant(output.path(), 0o777)) {
                tracing::warn!(%error, path = %output.path().display(), "can't create the action's output directory");
            }
            inputs.iter().try_for_each(|inputs| inputs.grant(owner))?;
            if let Some((directory, script)) = &script {
                directory.create()?;
                std::fs::write(directory.path().join(StepScript::FILE), &script.text)?;
                owner.grant(&directory.path().join(StepScript::FILE), 0o644)?;
                owner.grant(directory.path(), 0o711)?;
            }
            std::io::Result::Ok(AttemptFiles { inputs, script, output: Some((output, owner)) })
        };
        self.files = tokio::task::spawn_blocking(prepare).await??;
        Ok(())
    }

    /// Returns a function that chooses a directory for output files. That function blocks.
    fn output_directory(&self) -> impl FnOnce() -> Directory + use<> {
        let root = root(self.host, self.services);
        let choose: fn(&Path) -> Directory = match self.action.step_options.secret {
            Some(_) => Directory::for_secrets,
            None => Directory::new,
        };
        move || choose(&root)
    }
}

/// Returns the parent of this node's directories. Several nodes may share a base path.
pub(crate) fn root(host: &Host, services: &Services) -> PathBuf {
    services.settings.base_path.join("action-files").join(model::execution::file::safe_name(&host.options.hostname))
}

/// Removes what the attempts of a killed node have left. Must end before the first attempt starts.
pub(crate) async fn remove_leftovers(host: &Host, services: &Services) {
    let root = root(host, services);
    let remove = move || {
        memory::remove_all(&root);
        directory::remove(&root);
    };
    drop(tokio::task::spawn_blocking(remove).await);
}

async fn with_retries<T, F>(stop: &StopReceiver, call: impl Fn() -> F) -> Result<T, AttemptError>
where
    F: Future<Output = domain::Result<T>>,
{
    let answer = until_store_answers(stop, call).await;
    Ok(answer.ok_or_else(|| AttemptError::new("the session ended while files were copied"))??)
}
