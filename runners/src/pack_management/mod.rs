//! Actions of the pack `packs` that the node runs itself, without Python. A change that fails half-way is undone.
//!
//! Their metadata is StackStorm's (runner types included), so that existing tools understand it. The
//! [`registry`](crate::registry) assigns them to this runner by their refs.

use std::pin::pin;
use std::time::Duration;

use api::packs::UninstallPacks;
use async_trait::async_trait;
use content::install::audit::{self, AuditedPack};
use content::install::nodes::{node_status, sync};
use content::install::planning::staging;
use content::install::python::{import_check, virtualenv};
use content::install::source::index;
use content::install::{InstallContext, Progress, installer as whole, packs_root, proxies};
use content::registration::host_policies;
use content::revisions::activation;
use content::{InstallError, InstallRequest, Kind, RegisterOptions};
use domain::executions::start::affected::Removal;
use model::{Object, OutputType, PythonSettings, Status, texts};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use crate::python_script::outcome::native_result;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::outcome::timeout_text;

/// Capacity of the queue of progress lines.
const LINES: usize = 256;

/// Timeout in seconds of actions without a parameter `timeout`.
const DEFAULT_TIMEOUT: u64 = 600;

/// Refs of the actions that this runner serves.
pub const ACTIONS: &str = "packs.install packs.uninstall packs.download packs.virtualenv_prerun \
    packs.get_pack_dependencies packs.get_pack_warnings packs.setup_virtualenv packs.update_virtualenv packs.unload \
    packs.delete packs.search packs.show";

pub struct PackManagement;

#[async_trait]
impl Runner for PackManagement {
    fn needs_python(&self) -> bool {
        true
    }

    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let (lines, mut progress) = tokio::sync::mpsc::channel(LINES);
        let context = install_context(run, Progress::to(lines)).await?;
        let (action, user) = (run.action.name.clone(), run.user().to_owned());
        let parameters = run.parameters.action.clone();
        let limit = run.parameters.action.get("timeout").or_else(|| run.parameters.runner.get("timeout"));
        let seconds = limit.and_then(Value::as_u64).filter(|seconds| *seconds > 0).unwrap_or(DEFAULT_TIMEOUT);
        let is_restricted = is_restricted(run).await?;
        let mut stdout = String::new();
        let mut report = |line: String| {
            let line = format!("{line}\n");
            run.live.push(OutputType::Stdout, line.as_bytes());
            if stdout.len() < run.host.options.output_limit {
                stdout.push_str(&line);
            }
        };
        // The work is never dropped half-way: it is told to stop and soon ends by itself.
        let stop = CancellationToken::new();
        let mut work = pin!(perform(&context, &action, &user, is_restricted, &parameters, &stop));
        let mut deadline = pin!(tokio::time::sleep(Duration::from_secs(seconds)));
        let mut stopped = None;
        let outcome = loop {
            tokio::select! {
                biased;
                outcome = &mut work => break outcome,
                Some(line) = progress.recv() => report(line),
                reason = run.stop.next() => {
                    stopped = Some((reason.status(), "canceled".to_owned()));
                    stop.cancel();
                }
                () = &mut deadline, if stopped.is_none() => {
                    stopped = Some((Status::Timeout, timeout_text(seconds)));
                    stop.cancel();
                }
            }
        };
        while let Ok(line) = progress.try_recv() {
            report(line);
        }
        Ok(ending(&action, outcome, stopped, &stdout))
    }
}

/// Returns `true` if the execution may not change the policies that protect hosts.
async fn is_restricted(run: &Attempt<'_>) -> Result<bool, AttemptError> {
    let context = &run.execution.context;
    let has_roles = run.services.rbac.current_rights().await?.is_some();
    Ok(context.permissions.get().is_some() || (has_roles && context.server.by_administrator.get() != Some(&true)))
}

/// Builds the outcome. `stopped` holds the status and message for work that was told to stop.
fn ending(
    action: &str,
    outcome: Result<Value, InstallError>,
    stopped: Option<(Status, String)>,
    stdout: &str,
) -> AttemptOutcome {
    let (status, outcome) = match (outcome, stopped) {
        // Work that succeeded before it could be stopped counts as succeeded.
        (Ok(output), _) => (Status::Succeeded, Ok(output)),
        (Err(InstallError::Stopped), Some((status, text))) => (status, Err(text)),
        (Err(error), Some((status, text))) => (status, Err(format!("{text}: {error}"))),
        (Err(error), None) => (Status::Failed, Err(error.to_string())),
    };
    // These are workflows in StackStorm; the others are Python actions.
    let is_workflow = matches!(action, "install" | "uninstall");
    let result = match outcome {
        outcome if !is_workflow => native_result(outcome, stdout),
        Ok(mut result) => {
            result["stdout"] = stdout.into();
            result
        }
        Err(text) => json!({"output": null, "errors": [{"type": "error", "message": text}], "stdout": stdout}),
    };
    AttemptOutcome::new(status, result)
}

/// Prepares the environment for installing packs. Variables from the action's parameters take precedence.
async fn install_context(run: &Attempt<'_>, progress: Progress) -> Result<InstallContext, AttemptError> {
    let mut environment = proxies::variables(run.services, run.user()).await?;
    for source in [run.parameters.action.get("env"), run.parameters.runner.get("env")] {
        for (name, value) in source.and_then(Value::as_object).into_iter().flatten() {
            if let Some(value) = value.as_str() {
                environment.push((name.clone(), value.to_owned()));
            }
        }
    }
    let python = run.host.python.own().await.ok();
    if run.action.name == "install" {
        // Starts installing the base packages, which the pack's first action will need.
        run.host.options.python.base_packages.request_build();
    }
    let user = run.host.python.user()?.cloned();
    Ok(InstallContext { services: run.services.clone(), python, environment, user, progress })
}

/// Runs an action. Must be polled to its end, so that a change is either completed or undone; `stop` ends it early.
async fn perform(
    context: &InstallContext,
    action: &str,
    user: &str,
    is_restricted: bool,
    parameters: &Object,
    stop: &CancellationToken,
) -> Result<Value, InstallError> {
    let flag = |name: &str| parameters.get(name).and_then(Value::as_bool).unwrap_or(false);
    let text = |name: &str| parameters.get(name).and_then(Value::as_str).unwrap_or_default();
    let packs = texts(parameters.get("packs"));
    if is_restricted && ["uninstall", "unload", "delete"].contains(&action) {
        host_policies::require_none(&context.services, &packs).await?;
    }
    match action {
        "install" => {
            let settings = PythonSettings {
                python: parameters.get("python").and_then(Value::as_str).map(str::to_owned),
                override_requirements: texts(parameters.get("override_requirements")),
                exclude_requirements: texts(parameters.get("exclude_requirements")),
            };
            let request = InstallRequest {
                python_settings: packs.iter().map(|source| (source.clone(), settings.clone())).collect(),
                reset_python: flag("reset_python"),
                packs,
                kinds: kinds(text("register")),
                force: flag("force"),
                skip_dependencies: flag("skip_dependencies"),
                timeout: timeout(parameters),
                options: RegisterOptions {
                    keep_removed: flag("keep_removed"),
                    keep_disabled: flag("keep_disabled"),
                    ..RegisterOptions::default()
                },
                user: Some(user.to_owned()),
                only_packs: parameters
                    .get("only_packs")
                    .filter(|packs| packs.is_array())
                    .map(|packs| texts(Some(packs))),
                is_restricted,
            };
            let installed = whole::install(context, &request, stop).await?;
            Ok(json!({"output": installed.to_output(), "plans": installed.plans}))
        }
        "uninstall" => {
            let (mut output, warnings) = (json!({"packs_list": packs}), affected_work(context, &packs).await?);
            uninstall(context, user, &packs).await?;
            if !warnings.is_empty() {
                output["warning_list"] = warnings.into();
            }
            Ok(json!({"output": output}))
        }
        "download" => {
            let more = texts(parameters.get("dependency_list"));
            let packs = if more.is_empty() { packs } else { more };
            let request = InstallRequest {
                packs,
                force: flag("force"),
                timeout: timeout(parameters),
                is_restricted,
                ..InstallRequest::default()
            };
            whole::download(context, &request, stop).await
        }
        "unload" => {
            affected_work(context, &packs).await?.into_iter().for_each(|warning| context.progress.report(warning));
            content::registration::unregister::unload(&context.services, &packs).await?;
            Ok(Value::Null)
        }
        "delete" => {
            whole::delete(context, &packs, parameters.get("delete_env") != Some(&Value::Bool(false))).await?;
            Ok(Value::Null)
        }
        _ => {
            let done = stop.run_until_cancelled(perform_part(context, action, parameters)).await;
            done.unwrap_or(Err(InstallError::Stopped))
        }
    }
}

async fn affected_work(context: &InstallContext, packs: &[String]) -> Result<Vec<String>, InstallError> {
    let mut warnings = Vec::new();
    for pack in packs {
        warnings.extend(Removal::Pack(pack).warning(&context.services).await?);
    }
    Ok(warnings)
}

/// Removes packs, and records the outcome in the audit log.
async fn uninstall(context: &InstallContext, user: &str, packs: &[String]) -> Result<(), InstallError> {
    let mut audited = Vec::new();
    for name in packs {
        let version = context.services.catalog.pack(name).await?.map(|pack| pack.version.clone());
        audited.push(AuditedPack { name: name.clone(), version });
    }
    let outcome = whole::uninstall(context, packs).await;
    for pack in &audited {
        audit::record::<UninstallPacks>(&context.services, user, pack, outcome.is_ok()).await;
    }
    outcome
}

/// Runs an action that may be dropped at any point: it only reads, or builds what is not active yet.
async fn perform_part(context: &InstallContext, action: &str, parameters: &Object) -> Result<Value, InstallError> {
    let text = |name: &str| parameters.get(name).and_then(Value::as_str).unwrap_or_default();
    match action {
        "virtualenv_prerun" => {
            let mut list = texts(parameters.get("packs_list"));
            list.extend(succeeded(parameters));
            Ok(list.into())
        }
        "get_pack_dependencies" => dependencies(context, parameters).await,
        "get_pack_warnings" => warnings(context, parameters).await,
        "setup_virtualenv" | "update_virtualenv" => {
            let packs = texts(parameters.get("packs"));
            // Updating also rebuilds the virtualenv, which installs the newest packages that requirements.txt allows.
            let (anew, timeout) = (true, timeout(parameters));
            for pack in &packs {
                let settings = &context.services.settings;
                // The error names the directory that belongs to the users.
                let missing = |_| content::pack_dir::missing(&packs_root(settings), pack);
                let dir = content::pack_dir::find(&settings.pack_dirs, pack).map_err(missing)?;
                let deployment = activation::desired_deployment(&context.services, pack).await?;
                let python = deployment.as_ref().map(|one| one.origin.python_settings.clone()).unwrap_or_default();
                let order = virtualenv::BuildRequest::new(pack, &dir.path, &python);
                let built = virtualenv::ensure(context, virtualenv::BuildRequest { anew, timeout, ..order }).await?;
                for warning in import_check::warnings(context, dir, built).await {
                    context.progress.report(format!("Warning: {warning}"));
                }
                sync::announce(&context.services, pack).await?;
                if let Some(deployment) = &deployment {
                    node_status::request_reports(&context.services, deployment).await?;
                }
            }
            Ok(format!("Successfully set up virtualenv for the following packs: {}", packs.join(", ")).into())
        }
        "search" | "show" => {
            let indexes = index::read(&context.services.settings.index_urls, &context.environment).await;
            if let Some(text) = indexes.all_failed() {
                return Err(InstallError::refused(text));
            }
            if action == "search" {
                return Ok(indexes.search(text("query")).into());
            }
            Ok(json!({"pack": indexes.packs.get(text("pack"))}))
        }
        other => Err(InstallError::refused(format!("packs.{other} is not an action of this node"))),
    }
}

/// Returns the timeout for each virtualenv.
fn timeout(parameters: &Object) -> Duration {
    Duration::from_secs(parameters.get("timeout").and_then(Value::as_u64).unwrap_or(DEFAULT_TIMEOUT))
}

/// Parses the parameter `register`: kinds separated by commas, or `all`, which gives `None`. Ignores unknown words.
fn kinds(register: &str) -> Option<Vec<Kind>> {
    let words: Vec<&str> = register.split(',').map(str::trim).filter(|word| !word.is_empty()).collect();
    if words.is_empty() || words.contains(&"all") {
        return None;
    }
    let spelled = |word: &str| if word == "policiy_types" { Kind::PolicyType } else { Kind::Policy };
    Some(
        words
            .into_iter()
            .filter_map(|word| Kind::parse(word).or_else(|| word.starts_with("polic").then(|| spelled(word))))
            .collect(),
    )
}

/// Returns the packs that a download reported as successful.
fn succeeded(parameters: &Object) -> Vec<String> {
    let status = parameters.get("packs_status").and_then(Value::as_object);
    let is_good = |value: &Value| value.as_str().is_some_and(|text| text.to_lowercase().contains("success"));
    status.into_iter().flatten().filter(|(_, value)| is_good(value)).map(|(name, _)| name.clone()).collect()
}

async fn manifest(context: &InstallContext, pack: &str) -> Object {
    let dirs = context.services.settings.pack_dirs.clone();
    let pack = pack.to_owned();
    let read = tokio::task::spawn_blocking(move || {
        let dir = content::pack_dir::find(&dirs, &pack).ok()?;
        content::pack_dir::read_object(&dir.path.join("pack.yaml")).ok()
    });
    read.await.ok().flatten().unwrap_or_default()
}

async fn dependencies(context: &InstallContext, parameters: &Object) -> Result<Value, InstallError> {
    let nested = parameters.get("nested").and_then(Value::as_u64).unwrap_or(0);
    if nested == 0 || parameters.get("packs_status").is_none_or(Value::is_null) {
        return Ok(json!({}));
    }
    let mut wanted = Vec::new();
    for pack in succeeded(parameters) {
        wanted.extend(texts(manifest(context, &pack).await.get("dependencies")));
    }
    let missing = staging::missing(context, &[], &wanted).await?;
    Ok(json!({"dependency_list": missing.sources, "conflict_list": missing.conflicts, "nested": nested - 1}))
}

async fn warnings(context: &InstallContext, parameters: &Object) -> Result<Value, InstallError> {
    let mut warnings = Vec::new();
    for pack in succeeded(parameters) {
        let versions = texts(manifest(context, &pack).await.get("python_versions"));
        warnings.extend(whole::python_2_warning(&pack, &versions));
    }
    Ok(json!({"warning_list": warnings}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_of_registration() {
        assert_eq!(kinds("all"), None);
        assert_eq!(kinds("actions, policiy_types"), Some(vec![Kind::Action, Kind::PolicyType]));
    }
}
