//! Gives a Python script the packages that it lists.

use std::path::{Path, PathBuf};
use std::pin::pin;

use content::InstallContext;
use content::install::Progress;
use content::install::python::script_packages;
use content::script_actions::MAX_SCRIPT_BYTES;
use model::{OutputType, Status};
use tokio::io::AsyncReadExt;

use crate::runner::{Attempt, AttemptError, AttemptOutcome};
use crate::stop::StopReason;

const MAX_WAITING_LINES: usize = 64;

pub enum Packages {
    Unlisted,
    /// With the interpreter that has them.
    Installed(PathBuf),
    /// The script runs all the same, because the system may have them.
    Failed(String),
    Stopped(StopReason),
}

impl Packages {
    pub async fn install(run: &mut Attempt<'_>, file: &Path) -> Result<Self, AttemptError> {
        let mut script = Vec::new();
        tokio::fs::File::open(file).await?.take(MAX_SCRIPT_BYTES as u64).read_to_end(&mut script).await?;
        let packages = match script_packages::read(&String::from_utf8_lossy(&script)) {
            Ok(packages) if packages.is_empty() => return Ok(Self::Unlisted),
            Ok(packages) => packages,
            Err(reason) => return Ok(Self::Failed(reason)),
        };
        let (lines, mut progress) = tokio::sync::mpsc::channel(MAX_WAITING_LINES);
        let context = InstallContext { progress: Progress::to(lines), ..run.install_context().await? };
        let mut build = pin!(script_packages::interpreter(&context, run.action, &packages));
        let log = |line: &str| run.live.push(OutputType::Stderr, format!("{line}\n").as_bytes());
        loop {
            tokio::select! {
                biased;
                Some(line) = progress.recv() => log(&line),
                reason = run.stop.next() => return Ok(Self::Stopped(reason)),
                built = &mut build => {
                    let built = built.map_err(|error| error.to_string()).inspect_err(|reason| log(reason));
                    return Ok(built.map_or_else(Self::Failed, Self::Installed));
                }
            }
        }
    }

    /// Says what to do about a module that the script couldn't import.
    pub fn explain(self, outcome: &mut AttemptOutcome) {
        if outcome.status != Status::Failed {
            return;
        }
        let Some(stderr) = outcome.result.member("stderr") else { return };
        let last = stderr.as_str().and_then(|text| text.lines().last());
        let Some(missing) = last.filter(|line| line.starts_with("ModuleNotFoundError: ")) else { return };
        let error = match self {
            Self::Failed(reason) => format!("{missing}. {}", reason.replace('\n', " ")),
            _ => format!(
                "{missing}. List its package in the script's Packages field, or in its inline metadata (PEP 723)."
            ),
        };
        outcome.result.insert("error", serde_json::json!(error));
    }
}
