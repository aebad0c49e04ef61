//! Check that the libraries of a pack's Python actions and sensors can be imported in its virtualenv. Old versions often
//! install on a new Python, and fail only then.

use std::io;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use model::Id;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::builder::{ProcessGroupGuard, command};
use super::virtualenv::{self, OWN_BASE_PACKAGES, PYTHON};
use super::{base_modules, base_packages};
use crate::install::InstallContext;
use crate::kind::Kind;
use crate::pack_dir::PackDir;
use crate::registration::pack_registration::PackRegistration;
use crate::system_user::SystemUser;

const CHECK_TIMEOUT: Duration = Duration::from_secs(120);
const MAX_REPORT_BYTES: u64 = 1 << 20;
const MAX_WARNINGS: usize = 10;
/// Adds the base packages to the import path, as it does for actions.
const BASE_PATH_MODULE: &str = include_str!("../../../../../sdk/python/squall_host/base_path.py");

#[derive(Deserialize)]
struct FailedImport {
    file: String,
    module: String,
    python: String,
    error: String,
}

/// Returns a warning for each library that can't be imported; none for a pack without a virtualenv.
pub async fn warnings(context: &InstallContext, dir: PackDir, environment: Option<Id>) -> Vec<String> {
    let Some(environment) = environment else { return Vec::new() };
    let pack = dir.name.clone();
    let describe = |FailedImport { file, module, python, error }| {
        format!(
            "Pack \"{pack}\": {file} can't import {module} with Python {python} ({error}). Install the pack with \
             --override-requirement or --python."
        )
    };
    match tokio::time::timeout(CHECK_TIMEOUT, Box::pin(check(context, dir, environment))).await {
        Ok(Ok(failed)) => failed.into_iter().take(MAX_WARNINGS).map(describe).collect(),
        Ok(Err(error)) => vec![format!("Pack \"{pack}\": its imports weren't checked: {error}")],
        Err(_) => vec![format!("Pack \"{pack}\": its imports took more than {} s.", CHECK_TIMEOUT.as_secs())],
    }
}

async fn check(context: &InstallContext, dir: PackDir, environment: Id) -> io::Result<Vec<FailedImport>> {
    let of_team = context.for_team_of(&dir.name).await.map_err(io::Error::other)?;
    let context = of_team.as_ref().unwrap_or(context);
    let (settings, root) = (&context.services.settings, std::path::absolute(&dir.path)?);
    let files = entry_points(&PackRegistration::read(&context.services, dir, None).await.map_err(io::Error::other)?);
    if files.is_empty() {
        return Ok(Vec::new());
    }
    let directory = settings.base_path.join("virtualenvs").join(virtualenv::relative_path(environment));
    let directory = tokio::fs::canonicalize(directory).await?;
    let own = directory.join(OWN_BASE_PACKAGES);
    let base = if tokio::fs::try_exists(&own).await? {
        Some(own)
    } else {
        base_packages::in_force(&settings.base_path).await.ok()
    };
    let pending = if base.is_none() { base_modules::modules(&settings.base_requirements) } else { Vec::new() };
    let request =
        json!({"root": root, "files": files, "base_path": BASE_PATH_MODULE, "base": base, "pending": pending})
            .to_string();
    let args = ["-I", "-B", "-c", include_str!("import_check.py")];
    let mut child = command(&directory.join(PYTHON).to_string_lossy(), &args, context.user.as_ref())
        .envs(context.user.iter().flat_map(SystemUser::variables))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .process_group(0)
        .kill_on_drop(true)
        .spawn()?;
    // An import may start processes.
    let _group = ProcessGroupGuard(child.id());
    let mut report = Vec::new();
    if let (Some(mut input), Some(output)) = (child.stdin.take(), child.stdout.take()) {
        input.write_all(request.as_bytes()).await?;
        drop(input);
        output.take(MAX_REPORT_BYTES).read_to_end(&mut report).await?;
    }
    serde_json::from_slice(&report).map_err(|_| io::Error::other("the interpreter crashed"))
}

/// Returns the files that run in the virtualenv, relative to the pack. Scripts of other runners may run elsewhere.
fn entry_points(pack: &PackRegistration<'_>) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for (kind, folder) in [(Kind::Action, "actions"), (Kind::Sensor, "sensors")] {
        for content in
            pack.files.resources.get(&kind).into_iter().flatten().filter_map(|file| file.content.as_ref().ok())
        {
            let text = |key: &str| content.get(key).and_then(Value::as_str).unwrap_or_default();
            let is_python = kind == Kind::Sensor || matches!(text("runner_type"), "python-script" | "run-python");
            if is_python && text("entry_point").ends_with(".py") {
                found.push(PathBuf::from(folder).join(text("entry_point")));
            }
        }
    }
    found
}
