//! Completes the request for a step: makes the action of a script or nested list, or passes the timeout on.

use std::sync::Arc;

use content::revisions::activation;
use domain::executions::Task;
use domain::{DomainError, Feature, Result, Services};
use model::{Execution, Object};
use workflow::source::Source;
use workflow::steps::{StepAction, StepRequest, Steps};

const TIMEOUT: &str = "timeout";

pub(super) async fn complete(services: &Services, task: &mut Task<'_>, step: &StepRequest) -> Result<()> {
    task.is_rendered = true;
    for group in &step.groups {
        domain::hosts::require_members(services, group).await?;
    }
    let Some(stored) = &step.action else { return pass_timeout(services, task, step).await };
    let current = current_script(services, task, step).await?;
    let action = match (stored, &current) {
        // A pack without revisions can change after the re-run has begun.
        (
            StepAction::Script { inputs: old, options: old_options, .. },
            Some(StepAction::Script { inputs: new, options: new_options, .. }),
        ) if old != new || old_options.secret != new_options.secret => {
            let text = "The step's host, env, files, input or secret have changed since the first run. Re-run the whole \
                        workflow.";
            return Err(DomainError::Invalid(text.to_owned()));
        }
        _ => current.as_ref().unwrap_or(stored),
    };
    task.marks = task.marks.take().map(|marks| action.marks_of_call(&task.parameters, &marks));
    let call = action.call(task.parent.registered_action(), task.name, step, std::mem::take(&mut task.parameters));
    let (action, parameters) = call.map_err(DomainError::Invalid)?;
    if !action.step_options.pack_files.is_empty() {
        services.require(Feature::PACK_FILES)?;
    }
    let is_constant = |name: &&String| *name == "hosts" && !task.untrusted.contains("host");
    task.untrusted = parameters.keys().filter(|name| !is_constant(name)).cloned().collect();
    (task.former_action, task.parameters) = (Some(Arc::new(action)), parameters);
    Ok(())
}

/// Keeps the runner's own timeout from ending the step before its time.
async fn pass_timeout(services: &Services, task: &mut Task<'_>, step: &StepRequest) -> Result<()> {
    let (Some(timeout), Some(action)) = (step.timeout, &task.former_action) else { return Ok(()) };
    let runner = services.catalog.runner_type(&action.runner_type).await?;
    let is_fixed = |schemas: &Object| schemas.get(TIMEOUT).is_some_and(|schema| schema["immutable"] == true);
    // The timeout of an approval or a wait is a part of its request.
    let is_limit = action.capabilities().effect != model::runner::Effect::Communicates;
    if is_limit
        && runner.is_some_and(|runner| runner.runner_parameters.contains_key(TIMEOUT))
        && !is_fixed(&action.parameters)
    {
        task.parameters.entry(TIMEOUT).or_insert(timeout.into());
    }
    Ok(())
}

/// For a re-run, returns the step's script as the pack has it now: a re-run is the way to continue with a corrected one.
async fn current_script(services: &Services, task: &Task<'_>, step: &StepRequest) -> Result<Option<StepAction>> {
    let parent = task.parent;
    let (Some(file), Some(_), Some(StepAction::Script { .. })) = (&step.file, &parent.continuation, &step.action)
    else {
        return Ok(None);
    };
    let name = task.name.to_owned();
    let found = read_current(services, parent, &parent.action, file, move |steps, _| steps.script(&name)).await?;
    let gone = || DomainError::Invalid(format!("{file} no longer has this script. Re-run the whole workflow."));
    found.map(Some).ok_or_else(gone)
}

/// Gives `take` the steps and the text of an action's file, as a re-run sees it. Returns `None` if the file is missing or has
/// faults.
pub(super) async fn read_current<T: Send + 'static>(
    services: &Services,
    rerun: &Execution,
    action: &str,
    file: &str,
    take: impl Fn(&Steps, &str) -> Option<T> + Send + 'static,
) -> Result<Option<T>> {
    let pack = action.split('.').next().unwrap_or_default();
    let directory = match rerun.pinned.as_ref().and_then(|pinned| pinned.packs.get(pack)) {
        Some(revision) => activation::unpacked(services, pack, *revision).await?,
        None => activation::directory(services, pack).await?,
    };
    let path = directory.map(|directory| directory.join(file));
    let read = move || {
        let text = std::fs::read_to_string(path.as_ref()?).ok()?;
        let Ok(Source::Steps(file)) = Source::load(&text, None) else { return None };
        if file.faults.is_empty() { take(&file.steps, &text) } else { None }
    };
    tokio::task::spawn_blocking(move || budget::wait::compute_blocking(read)).await.map_err(DomainError::invalid)
}
