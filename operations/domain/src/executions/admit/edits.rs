//! Edits of tasks' inputs in a re-run: who may make them, which items get them, and how approvals show them.

use std::collections::BTreeSet;

use budget::Budget;
use model::execution::TaskPath;
use model::{Execution, Object};
use serde_json::Value;
use store::StoreExt;

use super::ExecutionRequest;
use super::history::History;
use crate::access::rights;
use crate::executions::record::mask;
use crate::executions::record::secrets::{self, ExecutionSecrets};
use crate::executions::wait::inquiry;
use crate::secrets::masking::{Masker, SecretTexts};
use crate::services::catalog::Plan;
use crate::{Denial, DomainError, Feature, Result, Services};

/// Parameters of an inquiry that say who may respond.
const DECIDERS: [&str; 3] = ["users", "roles", "allow_requester"];
/// Length from which an approval shows only the start of an edited value.
const MAX_SHOWN_CHARS: usize = 2_000;

/// Returns the names of the edits that change something. Clients send unchanged values back.
pub(super) fn changed_names(before: &Object, edits: &Object) -> BTreeSet<String> {
    edits.iter().filter(|(name, value)| before.get(*name) != Some(value)).map(|(name, _)| name.clone()).collect()
}

/// Fails if the task is an inquiry, and the changes affect who may respond.
pub(super) fn require_same_deciders(task: &str, runner_type: &str, changed: &BTreeSet<String>) -> Result<()> {
    match DECIDERS.into_iter().find(|name| inquiry::RUNNERS.contains(&runner_type) && changed.contains(*name)) {
        Some(parameter) => Err(Denial::ChangedDeciders { task: task.to_owned(), parameter }.into()),
        None => Ok(()),
    }
}

/// Completes the edits of a re-run from these tasks, and returns the user who wrote the resulting input. Afterwards,
/// the input for a task has only the values that all its items share. The input for an item has all values that the
/// item gets, including the shared ones.
pub(super) async fn complete<'a>(
    services: &Services,
    original: &'a Execution,
    tasks: &[String],
    requester: Option<&'a str>,
    input: &mut Object,
) -> Result<Option<&'a str>> {
    let given = input.clone();
    let editor = inherit(original, tasks, requester, &given, input)?;
    if input.is_empty() {
        return Ok(editor);
    }
    let workflows =
        services.rerun_planner().ok_or_else(|| DomainError::Internal("There is no workflow engine.".to_owned()))?;
    let assigned = workflows.assign_edits(original, std::mem::take(input), &given).await?;
    for (path, own) in &assigned {
        if has_item(path) {
            services.require(Feature::PARTIAL_RERUNS)?;
        }
        let mut values = own.clone();
        for (_, common) in assigned.iter().filter(|(other, _)| *other != path && includes(other, path)) {
            if let (Value::Object(values), Value::Object(common)) = (&mut values, common) {
                values.extend(common.clone());
            }
        }
        input.insert(path.clone(), values);
    }
    Ok(editor)
}

pub(super) fn has_item(path: &str) -> bool {
    TaskPath::levels(path).any(|level| level.item.is_some())
}

/// Returns `true` if both paths name the same task, and `wide` names no item that `narrow` doesn't.
fn includes(wide: &str, narrow: &str) -> bool {
    TaskPath::levels(wide).count() == TaskPath::levels(narrow).count()
        && TaskPath::levels(wide).zip(TaskPath::levels(narrow)).all(|(wide, own)| wide.covers(own.task, own.item))
}

/// Adds the edits with which `original` ran these tasks to `input`, and returns the user who wrote the result. The edits
/// of two users aren't mixed, because templates are rendered with the rights of one.
fn inherit<'a>(
    original: &'a Execution,
    tasks: &[String],
    requester: Option<&'a str>,
    given: &Object,
    input: &mut Object,
) -> Result<Option<&'a str>> {
    let Some(former) = original.continuation.as_ref().map(|known| known.editor.as_deref()) else {
        return Ok(requester);
    };
    let editor = if given.is_empty() { former } else { requester };
    for (path, edited) in &original.task_input {
        let Some(task) = tasks.iter().find(|task| includes(task, path)) else { continue };
        let is_given = |name: &str| given.get(task).is_some_and(|values| values.get(name).is_some());
        for (name, value) in edited.as_object().into_iter().flatten().filter(|(name, _)| !is_given(name)) {
            if editor != former {
                return Err(DomainError::Invalid(format!(
                    "Another user edited \"{name}\" of task \"{task}\" in this run. Give it a value too, or re-run the \
                     task unchanged."
                )));
            }
            if let Value::Object(values) = input.entry(path).or_insert_with(|| Object::new().into()) {
                values.insert(name.clone(), value.clone());
            }
        }
    }
    Ok(editor)
}

/// Fails unless `editor` may make the edits of a request; `None` stands for an administrator. Returns a sentence for each
/// edit, without secrets.
pub(super) async fn check(
    services: &Services,
    history: &History,
    editor: Option<&str>,
    request: &mut ExecutionRequest,
) -> Result<Vec<String>> {
    let mut sentences = Vec::new();
    for (task, input) in std::mem::take(&mut request.task_input) {
        let Value::Object(input) = input else {
            return Err(DomainError::Invalid(format!("The input for \"{task}\" is not an object.")));
        };
        let (former, changed) = compare(services, history, &task, &input).await?;
        let workflow = match former.as_ref().and_then(|former| former.parent) {
            Some(parent) => services.store.read::<Execution>(parent).await?.map(|parent| parent.doc.action),
            None => None,
        };
        let action = former.as_ref().map(|former| former.action.as_str());
        match rights::require_editor(services, editor, workflow.as_ref().unwrap_or(&request.action), action).await {
            // Sending the same values back is a plain re-run.
            Err(DomainError::Forbidden(_)) if changed.is_empty() => continue,
            checked => checked?,
        }
        let mut shown = Object::new();
        if let Some(former) = &former {
            require_same_deciders(&task, &former.runner_type, &changed)?;
            require_parameters(services, &task, &former.action, &changed).await?;
            shown = mask(services, former, &input, &mut request.secrets).await?;
        }
        sentences.extend(changed.iter().map(|name| describe(&task, name, shown.get(name))));
        request.task_input.insert(task, input.into());
    }
    Ok(sentences)
}

/// Fails if the task's action lacks one of the parameters, so that nobody is asked to approve a typo.
async fn require_parameters(services: &Services, task: &str, action: &str, names: &BTreeSet<String>) -> Result<()> {
    let Some(plan) = services.catalog.plan(action).await?.filter(|plan| !plan.parameters.is_empty()) else {
        return Ok(());
    };
    let Some(name) = names.iter().find(|name| !plan.parameters.contains_key(*name)) else { return Ok(()) };
    Err(DomainError::Invalid(format!("Action \"{action}\" of task \"{task}\" has no parameter \"{name}\".")))
}

/// Returns a former execution of the task, and the names in `input` whose values any former execution lacked.
async fn compare(
    services: &Services,
    history: &History,
    task: &str,
    input: &Object,
) -> Result<(Option<Execution>, BTreeSet<String>)> {
    let (mut former, mut changed, before) = (None, BTreeSet::new(), Budget::mark());
    for past in history.tasks.get(&TaskPath::without_items(task)).into_iter().flatten().rev() {
        before.refund();
        let Some(execution) = services.store.read::<Execution>(past.id).await? else { continue };
        changed.extend(changed_names(&*secrets::parameters(services, &execution)?, input));
        former = Some(execution.doc);
        if changed.len() == input.len() {
            break;
        }
    }
    if former.is_none() {
        changed.extend(input.keys().cloned());
    }
    Ok((former, changed))
}

/// Masks the input like the parameters of the task's former execution, and adds what is secret in it to `secrets`.
async fn mask(services: &Services, former: &Execution, input: &Object, secrets: &mut SecretTexts) -> Result<Object> {
    let then = Plan::of_execution(services, former).await?;
    let now = services.catalog.plan(&former.action).await?;
    let mut hidden = input.clone();
    for plan in [then].iter().chain(&now) {
        let schemas = [Some(&plan.action.parameters), Some(&plan.runner.runner_parameters)];
        hidden = mask::hide(&former.action, schemas, &hidden).unwrap_or(hidden);
    }
    for (name, masked) in &hidden {
        secrets.add_hidden(masked, input.get(name).unwrap_or(&Value::Null));
    }
    secrets.extend(&ExecutionSecrets::open(services, former)?.texts);
    let masker = Masker::new(secrets);
    Ok(hidden.into_iter().map(|(name, value)| (name, masker.mask(value))).collect())
}

/// `value` is absent if the task has never run, so that no schema says what is secret.
fn describe(task: &str, name: &str, value: Option<&Value>) -> String {
    let mut value = value.map_or_else(|| "a value that may be secret".to_owned(), Value::to_string);
    if let Some((end, _)) = value.char_indices().nth(MAX_SHOWN_CHARS) {
        value = format!("{}… ({} more bytes aren't shown)", &value[..end], value.len() - end);
    }
    format!("{name:?} of task {task:?} is now {value}.")
}
