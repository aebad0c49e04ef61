//! Gives a Python script the packages that it lists.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use content::InstallContext;
use content::install::Progress;
use content::install::python::script_packages;
use content::script_actions::MAX_SCRIPT_BYTES;
use model::{OutputType, Status};
use tokio::io::AsyncReadExt;
use tokio::time::Instant;

use super::chosen_python;
use crate::runner::{Attempt, AttemptError, AttemptOutcome};
use crate::shell::args::quote;
use crate::shell::execute::timeout_seconds;
use crate::stop::StopReason;

const MAX_WAITING_LINES: usize = 64;
const MAX_INDEX_TIMEOUT: Duration = Duration::from_secs(600);
/// Start of the error of `check_packages.py`.
const LACKING: &str = "The node's Python lacks ";

pub enum Packages {
    Unlisted,
    /// The action has chosen the interpreter, and with it the packages.
    Chosen,
    /// With the interpreter that has them.
    Installed(PathBuf),
    /// The script runs only if the command `check` finds them in the system.
    NotInstalled {
        check: String,
        reason: String,
    },
    /// The metadata can't be read, so nothing is known to be missing.
    Unknown(String),
    Stopped(StopReason),
}

impl Packages {
    /// `python` is the program that the script's first line names.
    pub async fn install(run: &mut Attempt<'_>, file: &Path, python: &str) -> Result<Self, AttemptError> {
        // The index gets at most half of the time limit. The rest is for finding the packages in the system, and for
        // running the script with them.
        let index_timeout = Duration::from_secs(timeout_seconds(&run.parameters.runner)) / 2;
        let index_deadline = Instant::now() + index_timeout.min(MAX_INDEX_TIMEOUT);
        let mut script = Vec::new();
        tokio::fs::File::open(file).await?.take(MAX_SCRIPT_BYTES as u64).read_to_end(&mut script).await?;
        let packages = match script_packages::read(&String::from_utf8_lossy(&script)) {
            Ok(packages) if packages.requirements.is_empty() => return Ok(Self::Unlisted),
            Ok(packages) => packages,
            Err(reason) => return Ok(Self::Unknown(reason)),
        };
        if chosen_python::is_chosen(run, python).await? {
            return Ok(Self::Chosen);
        }
        let (lines, mut progress) = tokio::sync::mpsc::channel(MAX_WAITING_LINES);
        let context = InstallContext { progress: Progress::to(lines), ..run.install_context().await? };
        let mut build = pin!(script_packages::interpreter(&context, run.action, &packages, index_deadline));
        let log = |line: &str| run.live.push(OutputType::Stderr, format!("{line}\n").as_bytes());
        loop {
            tokio::select! {
                biased;
                Some(line) = progress.recv() => log(&line),
                reason = run.stop.next() => return Ok(Self::Stopped(reason)),
                built = &mut build => {
                    let built = built.map_err(|error| error.to_string()).inspect_err(|reason| log(reason));
                    let check = || check_command(python, file, &packages.requirements);
                    return Ok(built.map_or_else(|reason| Self::NotInstalled { check: check(), reason }, Self::Installed));
                }
            }
        }
    }

    /// Says what to do about a package that is missing.
    pub fn explain(self, outcome: &mut AttemptOutcome) {
        if outcome.status != Status::Failed {
            return;
        }
        let Some(stderr) = outcome.result.member("stderr") else { return };
        let last = stderr.as_str().and_then(|text| text.lines().last());
        let Some(missing) = last.filter(|line| line.starts_with("ModuleNotFoundError: ") || line.starts_with(LACKING))
        else {
            return;
        };
        let error = match self {
            Self::NotInstalled { reason, .. } | Self::Unknown(reason) => {
                format!("{missing}. {}", reason.replace('\n', " "))
            }
            Self::Chosen => format!("{missing}. Install its package in the Python that the action's env chooses."),
            _ => format!(
                "{missing}. List its package in the script's Packages field, or in its inline metadata (PEP 723)."
            ),
        };
        outcome.result.insert("error", serde_json::json!(error));
    }
}

/// Returns a command that fails unless the Python which would run the script has the packages.
fn check_command(python: &str, script: &Path, requirements: &[String]) -> String {
    let folder = script.parent().unwrap_or(script).to_string_lossy();
    let words = [python, "-c", include_str!("check_packages.py"), &folder];
    Vec::from_iter(words.into_iter().chain(requirements.iter().map(String::as_str)).map(quote)).join(" ")
}
