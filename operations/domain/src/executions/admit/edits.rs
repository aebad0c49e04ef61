//! Edits of tasks' inputs in a re-run: who may make them, and how approvals show them.

use std::collections::{BTreeMap, BTreeSet};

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
use crate::{Denial, DomainError, Result, Services};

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

/// Adds the edits with which `original` ran these tasks to `input`, and returns the user who wrote the result. The edits
/// of two users aren't mixed, because templates are rendered with the rights of one.
pub(super) fn inherit<'a>(
    original: &'a Execution,
    tasks: &[String],
    requester: Option<&'a str>,
    input: &mut Object,
) -> Result<Option<&'a str>> {
    let Some(former) = original.continuation.as_ref().map(|known| known.editor.as_deref()) else {
        return Ok(requester);
    };
    let editor = if input.is_empty() { former } else { requester };
    for task in tasks {
        let Some(Value::Object(edited)) = original.task_input.get(task) else { continue };
        let Value::Object(given) = input.entry(task).or_insert_with(|| Object::new().into()) else { continue };
        for (name, value) in edited {
            if editor != former && !given.contains_key(name) {
                return Err(DomainError::Invalid(format!(
                    "Another user edited \"{name}\" of task \"{task}\" in this run. Give it a value too, or re-run the \
                     task unchanged."
                )));
            }
            given.entry(name).or_insert_with(|| value.clone());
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
    reset: &[String],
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
        require_common_values(services, history, &task, reset, &input).await?;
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

/// Fails if an edit would give other items a text or list that only one item began with, such as its host. That happens
/// when a client sends back the whole input of the item that it has shown.
async fn require_common_values(
    services: &Services,
    history: &History,
    task: &str,
    reset: &[String],
    input: &Object,
) -> Result<()> {
    let (mut seen, mut owners, before) = (BTreeSet::new(), BTreeMap::<&String, Vec<&[u64]>>::new(), Budget::mark());
    for past in history.tasks.get(&TaskPath::without_items(task)).into_iter().flatten() {
        before.refund();
        if !past.items.is_empty()
            && seen.insert(&past.items)
            && let Some(execution) = services.store.read::<Execution>(past.id).await?
        {
            let changed = changed_names(&*secrets::parameters(services, &execution)?, input);
            for (name, _) in
                input.iter().filter(|(name, value)| !changed.contains(*name) && (value.is_string() || value.is_array()))
            {
                owners.entry(name).or_default().push(&past.items);
            }
        }
    }
    let repeated = history.repeated(task, reset);
    let reaches_others =
        |owners: &[&[u64]]| matches!(owners, [owner] if repeated.iter().any(|past| past.items != *owner));
    let Some((name, _)) = owners.iter().find(|(_, owners)| reaches_others(owners)) else { return Ok(()) };
    Err(DomainError::Invalid(format!(
        "The value of \"{name}\" belongs to one item of task \"{task}\", and the re-run would give it to others. Send only the \
         parameters that should change for all items."
    )))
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
