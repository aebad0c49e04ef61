//! `local-shell-cmd` and `local-shell-script`: run command lines, and scripts of packs, on this node.

mod chosen_python;
mod packages;
mod shebang;
mod step;

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use async_trait::async_trait;
use content::install::python::script_packages;
use serde_json::Value;

use self::packages::Packages;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::args::quote;
use crate::shell::execute::{execute, script_arguments, text};
use crate::shell::step_script::StepScript;

pub enum LocalShell {
    Cmd,
    Script,
}

#[async_trait]
impl Runner for LocalShell {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        if matches!(self, Self::Cmd) {
            if !run.action.entry_point.is_empty() {
                return Err(AttemptError::new("entry_point is only valid for local-shell-script runner"));
            }
            let command = text(&run.parameters.runner, "cmd").unwrap_or_default().to_owned();
            return execute(run, &command, false).await;
        }
        if let Some(script) = StepScript::of(run.action) {
            return Box::pin(step::run(run, script)).await;
        }
        let pack_directory = run.pack_directory().await?;
        let directory = run.content_directory(&pack_directory).await?;
        let file = run.entry_file(&directory)?;
        make_executable(&file).await;
        let first_line = shebang::first_line(&file).await.unwrap_or_default();
        let packages = match script_packages::searched_python(&first_line) {
            Some(python) => Some(Box::pin(Packages::install(run, &file, python)).await?),
            None => None,
        };
        let interpreter = match &packages {
            Some(Packages::Stopped(reason)) => return Ok(AttemptOutcome::new(reason.status(), serde_json::json!({}))),
            Some(Packages::Installed(python)) => format!("{} ", quote(&python.to_string_lossy())),
            Some(Packages::NotInstalled { check, .. }) => format!("{check} && exec "),
            _ => shebang::interpreter(run, &pack_directory, &first_line).await?,
        };
        let command = format!("{interpreter}{}{}", quote(&file.to_string_lossy()), script_arguments(run));
        let debug = run.parameters.runner.get("debug") == Some(&Value::Bool(true));
        let mut outcome = execute(run, &command, debug).await?;
        if let Some(packages) = packages {
            packages.explain(&mut outcome);
        }
        Ok(outcome)
    }
}

/// Makes the script executable where permitted. The shell reports a script that it can't run.
async fn make_executable(file: &Path) {
    let Ok(found) = tokio::fs::metadata(file).await else { return };
    let mut permissions = found.permissions();
    let wanted = permissions.mode() | 0o111;
    if permissions.mode() != wanted {
        permissions.set_mode(wanted);
        if let Err(error) = tokio::fs::set_permissions(file, permissions).await {
            tracing::debug!(file = %file.display(), %error, "the script could not be made executable");
        }
    }
}
