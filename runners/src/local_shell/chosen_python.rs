//! Tells whether an action's `env` chooses the Python of a script that begins with `#!/usr/bin/env python3`.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::runner::{Attempt, AttemptError};
use crate::shell::execute::{text, uses_sudo};

/// Variables that have no other purpose than to choose a Python.
const CHOOSING_VARIABLES: [&str; 2] = ["PYENV_VERSION", "PYTHONHOME"];
/// Directories of the machine's own Python. A `PATH` that leads there was set for the sake of other programs.
const SYSTEM_DIRECTORIES: [&str; 3] = ["/bin", "/usr/bin", "/usr/local/bin"];

/// Returns `true` if the action makes the name `program` lead to an interpreter of its own.
pub async fn is_chosen(run: &Attempt<'_>, program: &str) -> Result<bool, AttemptError> {
    let Some(Value::Object(variables)) = run.parameters.runner.get("env") else { return Ok(false) };
    let has_choice = CHOOSING_VARIABLES.iter().any(|name| text(variables, name).is_some());
    let path = text(variables, "PATH");
    if (path.is_none() && !has_choice) || uses_sudo(run).await? {
        return Ok(false);
    }
    let Some(path) = path.filter(|_| !has_choice) else { return Ok(true) };
    let cwd = match text(&run.parameters.runner, "cwd") {
        Some(cwd) => PathBuf::from(run.directory(cwd).await),
        None => PathBuf::new(),
    };
    let Some(found) = directory_with(program, path, &cwd).await else { return Ok(false) };
    if SYSTEM_DIRECTORIES.iter().any(|system| found == Path::new(system)) {
        return Ok(false);
    }
    let is_virtualenv = tokio::fs::try_exists(found.with_file_name("pyvenv.cfg")).await.unwrap_or(false);
    let usual_path = run.host.environment.get("PATH").map_or("", String::as_str);
    Ok(is_virtualenv || directory_with(program, usual_path, &cwd).await != Some(found))
}

/// Returns the first directory of a search path that has the program.
async fn directory_with(program: &str, path: &str, cwd: &Path) -> Option<PathBuf> {
    for directory in path.split(':').map(|directory| cwd.join(directory)) {
        if tokio::fs::metadata(directory.join(program)).await.is_ok_and(|file| file.is_file()) {
            return Some(directory);
        }
    }
    None
}
