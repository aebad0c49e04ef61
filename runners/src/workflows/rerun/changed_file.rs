//! Keeps a re-run from mixing two versions of a file of steps.
//!
//! A re-run continues the stored definition, and takes only each script and its `sudo` from the current file. So the file
//! must be the same in everything else that decides what runs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use domain::DomainError;
use domain::executions::record::ancestors::generations;
use domain::services::catalog::Plan;
use futures::future::BoxFuture;
use model::execution::TaskPath;
use model::{Execution, Object, Status};
use serde_json::Value;
use store::StoreExt;
use workflow::engine::load_conductor;
use workflow::orquesta::{CleanupSection, Definition, Document, Task};
use workflow::steps::{StepAction, Steps};

use super::{GONE, Rerun};
use crate::workflows::handoff::HandoffError;
use crate::workflows::{Workflows, steps};

/// The current definitions that have been read, by action and file.
type CurrentFiles = BTreeMap<(String, String), Option<Definition>>;

/// A difference that a re-run wouldn't pick up.
#[derive(Debug)]
enum Change {
    Added(String),
    Removed(String),
    Edited(String),
    Moved(String),
    Parameter(String),
    /// A key at the top level of the file.
    Key(&'static str),
    Unreadable,
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Added(step) => write!(f, "step \"{step}\" was added"),
            Self::Removed(step) => write!(f, "step \"{step}\" was removed"),
            Self::Edited(step) => write!(f, "step \"{step}\" differs in more than its script"),
            Self::Moved(step) => write!(f, "the order of the steps differs after step \"{step}\""),
            Self::Parameter(name) => write!(f, "parameter \"{name}\" was added or removed, or has another default"),
            Self::Key(key) => write!(f, "\"{key}\" differs"),
            Self::Unreadable => f.write_str("one of its versions is missing or invalid"),
        }
    }
}

impl Workflows {
    /// Fails if the file of the workflow, or of a child workflow that `execution` continues, has such a change.
    pub(in crate::workflows) async fn require_same_files(
        &self,
        execution: &Execution,
        rerun: &Rerun,
    ) -> Result<(), HandoffError> {
        self.compare_files(execution, rerun, &mut CurrentFiles::new()).await
    }

    fn compare_files<'a>(
        &'a self,
        execution: &'a Execution,
        rerun: &'a Rerun,
        files: &'a mut CurrentFiles,
    ) -> BoxFuture<'a, Result<(), HandoffError>> {
        Box::pin(async move {
            let head = match self.head_behind(rerun.original).await {
                // A child workflow may never have begun.
                Err(HandoffError::Refused(_)) => return Ok(()),
                head => head?,
            };
            let Some(conductor) = load_conductor(&*self.state, &head).await? else { return Ok(()) };
            let program = conductor.program().clone();
            drop(conductor);
            // A nested list is compared as a part of its workflow, and a draft has no file.
            let origin = program.definition.steps.as_ref().filter(|origin| !origin.is_nested);
            if let Some(file) = origin.and_then(|origin| origin.file.as_deref()) {
                Box::pin(self.compare_file(execution, rerun, file, &program.definition, files)).await?;
            }
            for ((task, _, item), part) in Box::pin(self.parts(rerun)).await? {
                if part.tasks.is_empty() {
                    continue;
                }
                let before = budget::Budget::mark();
                let known = files.len();
                let child = self.services.store.read::<Execution>(part.original).await.map_err(DomainError::from)?;
                let has_succeeded = child.is_some_and(|child| child.status == Status::Succeeded);
                let is_named = |path: TaskPath<'_>| path.task == task && path.item == item;
                if !has_succeeded || rerun.reset.contains(&task) || rerun.paths().any(is_named) {
                    self.compare_files(execution, &part, files).await?;
                }
                if files.len() == known {
                    before.refund();
                }
            }
            Ok(())
        })
    }

    async fn compare_file(
        &self,
        execution: &Execution,
        rerun: &Rerun,
        file: &str,
        stored: &Definition,
        files: &mut CurrentFiles,
    ) -> Result<(), HandoffError> {
        let services = &self.services;
        let first = generations(services, rerun.original).await?.pop().ok_or_else(|| HandoffError::refused(GONE))?;
        let key = (first.action.clone(), file.to_owned());
        if !files.contains_key(&key) {
            let translate = |steps: &Steps, text: &str| read(steps.translate(text).as_json());
            let current = steps::read_current(services, execution, &first.action, file, translate).await?;
            files.insert(key.clone(), current);
        }
        let mut change = files[&key].as_ref().map_or(Some(Change::Unreadable), |current| compare(stored, current));
        if change.is_none()
            && let Some(current) = services.catalog.action(&first.action).await.map_err(DomainError::from)?
        {
            change = match Plan::of_execution(services, &first).await {
                Err(DomainError::Invalid(_)) => Some(Change::Unreadable),
                former => changed_default(&former?.action.parameters, &current.parameters),
            };
        }
        let Some(change) = change else { return Ok(()) };
        Err(HandoffError::refused(&format!(
            "The file {file} of \"{}\" has changed since the run began: {change}. A re-run of a part picks up only \
             changed scripts. Re-run the whole workflow.",
            first.action
        )))
    }
}

/// Reads a translated definition in the way in which a stored one is read.
fn read(json: &str) -> Option<Definition> {
    Some(Definition::read(&Document::from_value(serde_json::from_str(json).ok()?).ok()?))
}

fn compare(old: &Definition, new: &Definition) -> Option<Change> {
    let only_in =
        |one: &Definition, other: &Definition| one.tasks.keys().find(|name| !other.tasks.contains_key(*name)).cloned();
    // Where no step was added or removed, both have the same names in the same order.
    let pairs = || old.tasks.iter().zip(new.tasks.values());
    only_in(new, old)
        .map(Change::Added)
        .or_else(|| only_in(old, new).map(Change::Removed))
        .or_else(|| pairs().find_map(|((name, old), new)| compare_step(name, old, new)))
        .or_else(|| {
            pairs().find(|((_, old), new)| old.next != new.next).map(|((name, _), _)| Change::Moved(name.clone()))
        })
        .or_else(|| compare_top_level(old, new))
}

fn compare_step(name: &str, old: &Task, new: &Task) -> Option<Change> {
    if fixed_part(old) != fixed_part(new) {
        return Some(Change::Edited(name.to_owned()));
    }
    let (old, new) = nested_list(old).zip(nested_list(new))?;
    read(old).zip(read(new)).map_or(Some(Change::Unreadable), |(old, new)| compare(&old, &new))
}

fn compare_top_level(old: &Definition, new: &Definition) -> Option<Change> {
    fn parameters(definition: &Definition) -> BTreeSet<&String> {
        definition.inputs.iter().map(|input| &input.name).collect()
    }
    fn output(definition: &Definition) -> BTreeMap<&String, &Value> {
        definition.output.iter().map(|entry| (&entry.name, &entry.value)).collect()
    }
    if let Some(name) = parameters(old).symmetric_difference(&parameters(new)).next() {
        return Some(Change::Parameter((*name).clone()));
    }
    let section = CleanupSection::ALL.into_iter().find(|section| old.cleanup.get(section) != new.cleanup.get(section));
    section
        .map(CleanupSection::key)
        .or((old.timeout != new.timeout).then_some("timeout"))
        .or((output(old) != output(new)).then_some("output"))
        .map(Change::Key)
}

fn changed_default(old: &Object, new: &Object) -> Option<Change> {
    let differs = |name: &&String| new.get(*name).is_some_and(|schema| schema["default"] != old[*name]["default"]);
    old.keys().find(differs).cloned().map(Change::Parameter)
}

fn nested_list(task: &Task) -> Option<&str> {
    match task.step.as_ref()?.request.action.as_ref()? {
        StepAction::Nested { definition } => Some(definition),
        StepAction::Script { .. } => None,
    }
}

/// Returns the part of a task that must not change for a re-run. That excludes its position, its nested steps, and the
/// fields that a re-run takes from the current file. It also excludes the fields that the translation derives, because
/// they depend on the release.
fn fixed_part(task: &Task) -> Task {
    let mut task = Task { next: Vec::new(), ..task.clone() };
    if let Some(with) = &mut task.with {
        with.items.clear();
        with.names.clear();
        with.expression.clear();
    }
    if let Some(step) = &mut task.step {
        step.line = 0;
        step.has_item_as_host = false;
        step.request.groups.clear();
        match &mut step.request.action {
            Some(StepAction::Script { script, sudo, options, .. }) => {
                options.pack_files.clear();
                script.clear();
                *sudo = false;
            }
            Some(StepAction::Nested { definition }) => {
                definition.clear();
                task.input = Value::Null;
            }
            None => {}
        }
    }
    task
}
