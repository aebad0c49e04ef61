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
    let usual_path = run.host.environment.get("PATH").map_or("", String::as_str);
    Ok(is_in_virtualenv(&found).await || !is_usual_python(&found.join(program), usual_path, &cwd).await)
}

/// Python looks for `pyvenv.cfg` beside its program and one level up, without following links.
async fn is_in_virtualenv(directory: &Path) -> bool {
    let exists = async |file: PathBuf| tokio::fs::try_exists(file).await.unwrap_or(false);
    exists(directory.with_file_name("pyvenv.cfg")).await || exists(directory.join("pyvenv.cfg")).await
}

/// Returns `true` if the file is the Python of the node or of the system, or a link to it.
async fn is_usual_python(file: &Path, usual_path: &str, cwd: &Path) -> bool {
    let Ok(target) = tokio::fs::canonicalize(file).await else { return false };
    for path in SYSTEM_DIRECTORIES.into_iter().chain([usual_path]) {
        for program in ["python3", "python"] {
            if let Some(directory) = directory_with(program, path, cwd).await
                && tokio::fs::canonicalize(directory.join(program)).await.is_ok_and(|usual| usual == target)
            {
                return true;
            }
        }
    }
    false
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
