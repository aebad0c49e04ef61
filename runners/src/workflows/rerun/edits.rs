//! Decides which items get the edits of a re-run.
//!
//! An edit stays under the name of its task only if the parameter is known not to vary between items. Every other edit is
//! stored under the names of the items that it was written for, so no other item can get it, whenever that starts. The
//! decision never looks at the new value.

use std::collections::BTreeMap;

use domain::DomainError;
use domain::executions::record::secrets;
use domain::services::catalog::Plan;
use futures::future::BoxFuture;
use model::execution::TaskPath;
use model::{Execution, Id, Object};
use serde_json::Value;
use store::StoreExt;
use workflow::engine::view::edited_task::{Dependence, EditedTask, is_template};

use crate::workflows::Workflows;
use crate::workflows::handoff::HandoffError;

/// One workflow that has the edited task: the outermost one, or a child of one item.
struct Holder {
    /// Its path, with all items and a final dot.
    above: String,
    task: EditedTask,
    /// The runs of the task that the edit names, including items that haven't started.
    runs: Vec<Run>,
}

struct Run {
    item: Option<u32>,
    has_failed: bool,
    former: Option<Id>,
}

/// Everything that the name of an edit stands for.
#[derive(Default)]
struct Reach {
    holders: Vec<Holder>,
    /// Set if a task above the edited one has items, of which the name selects none.
    has_outer_items: bool,
}

impl Holder {
    fn has_failed(&self) -> bool {
        self.runs.iter().any(|run| run.has_failed)
    }
}

impl Workflows {
    /// See [`assign_edits`](domain::executions::admit::rerun_planner::RerunPlanner::assign_edits).
    pub(super) async fn assign(&self, original: Id, input: Object, given: &Object) -> Result<Object, HandoffError> {
        let mut assigned = BTreeMap::<String, Object>::new();
        // Inherited edits come first, so that new ones replace them.
        let mut edits = Vec::from_iter(input);
        edits.sort_by_key(|(path, _)| given.contains_key(path));
        let before = budget::Budget::mark();
        for (path, values) in edits {
            let Value::Object(values) = values else {
                return Err(HandoffError::refused(&format!("The input for \"{path}\" is not an object.")));
            };
            let mut reach = Reach::default();
            self.find_reach(original, &path, String::new(), &mut reach).await?;
            for (name, value) in values {
                let is_given = given.get(&path).is_some_and(|values| values.get(&name).is_some());
                if is_given {
                    Box::pin(self.require_effect(&path, &name, &value, &reach)).await?;
                }
                for owner in Box::pin(self.owners(&path, &name, &reach, is_given)).await? {
                    assigned.entry(owner).or_default().insert(name.clone(), value.clone());
                }
            }
            before.refund();
        }
        Ok(assigned.into_iter().map(|(path, values)| (path, values.into())).collect())
    }

    fn find_reach<'a>(
        &'a self,
        execution: Id,
        path: &'a str,
        above: String,
        reach: &'a mut Reach,
    ) -> BoxFuture<'a, Result<(), HandoffError>> {
        Box::pin(async move {
            let head = match self.head_behind(execution).await {
                // A child workflow that never began gets the edits too, when it starts from its beginning.
                Err(HandoffError::Refused(_)) if !above.is_empty() => {
                    reach.holders.push(Holder { above, task: EditedTask::default(), runs: Vec::new() });
                    return Ok(());
                }
                head => head?,
            };
            let level = TaskPath::parse(path);
            let Some(task) = EditedTask::load(&*self.state, &head, level.task).await? else { return Ok(()) };
            let children = self.children(head.execution).await?;
            let Some(rest) = level.rest else {
                let named = task.runs.iter().filter(|run| level.covers(level.task, run.item));
                let runs = named.map(|run| Run {
                    item: run.item,
                    has_failed: run.has_failed,
                    former: children.get(&(level.task.to_owned(), run.route, run.item)).map(|child| child.id),
                });
                reach.holders.push(Holder { above, runs: runs.collect(), task });
                return Ok(());
            };
            reach.has_outer_items |= task.has_items() && level.item.is_none();
            let before = budget::Budget::mark();
            for ((name, _, item), child) in children {
                if child.is_orquesta && level.covers(&name, item) {
                    self.find_reach(child.id, rest, format!("{above}{}.", TaskPath::spell(&name, item)), reach).await?;
                    before.refund();
                }
            }
            Ok(())
        })
    }

    /// Fails if a script or a nested list couldn't use the edit. Admission checks the edits of registered actions.
    async fn require_effect(&self, path: &str, name: &str, value: &Value, reach: &Reach) -> Result<(), HandoffError> {
        let none = Object::new();
        for step in reach.holders.iter().filter_map(|holder| holder.task.step.as_ref()) {
            let runner = match step.runner_type() {
                Some(runner) => self.services.catalog.runner_type(runner).await.map_err(DomainError::from)?,
                None => None,
            };
            let schemas = runner.as_ref().map_or(&none, |runner| &runner.runner_parameters);
            if let Some(reason) = step.refusal(name, value, schemas) {
                return Err(HandoffError::refused(&format!("Can't edit \"{name}\" of step \"{path}\". {reason}")));
            }
        }
        Ok(())
    }

    /// Returns the names under which the edit of one parameter is stored.
    async fn owners(&self, path: &str, name: &str, reach: &Reach, is_given: bool) -> Result<Vec<String>, HandoffError> {
        let Some(own) = TaskPath::levels(path).last() else { return Ok(Vec::new()) };
        let dependence = self.dependence(name, reach).await?;
        let ambiguous = |example: Option<String>| {
            let hint = example.map(|path| format!(", as in \"{path}\"")).unwrap_or_default();
            HandoffError::refused(&format!(
                "The value of \"{name}\" belongs to one item of task \"{path}\", and the re-run would give it to others. \
                 Name the item{hint}, or send only the parameters that are the same for all items."
            ))
        };
        if dependence == Dependence::Item && own.item.is_none() {
            let runs = reach.holders.iter().flat_map(|holder| holder.runs.iter().map(move |run| (holder, run)));
            let named = runs.map(|(holder, run)| (holder.above.clone() + &TaskPath::spell(own.task, run.item), run));
            let all = Vec::from_iter(named);
            let failed = Vec::from_iter(all.iter().filter(|(_, run)| run.has_failed || all.len() == 1));
            // Routes share the numbers of their items, so a path may name several runs. An inherited value is refused
            // too, because it was written for an earlier failure.
            return match failed[..] {
                [(only, _)] if is_given && all.iter().filter(|(other, _)| other == only).count() == 1 => {
                    Ok(vec![only.clone()])
                }
                _ => Err(ambiguous(failed.first().copied().or(all.first()).map(|(path, _)| path.clone()))),
            };
        }
        let all = Vec::from_iter(&reach.holders);
        if dependence == Dependence::Nothing
            || !reach.has_outer_items
            || (all.len() > 1 && self.have_same_value(&all, name).await?)
        {
            return Ok(vec![path.to_owned()]);
        }
        let failed = Vec::from_iter(all.iter().copied().filter(|holder| holder.has_failed() || all.len() == 1));
        let paths =
            Vec::from_iter(failed.iter().map(|holder| holder.above.clone() + &TaskPath::spell(own.task, own.item)));
        if failed.len() == 1 || self.have_same_value(&failed, name).await? {
            return Ok(paths);
        }
        Err(ambiguous(paths.into_iter().next()))
    }

    async fn dependence(&self, name: &str, reach: &Reach) -> Result<Dependence, DomainError> {
        let tasks = || reach.holders.iter().map(|holder| &holder.task);
        let written = tasks().filter_map(|task| task.dependence(name)).max();
        if let Some(written) = written {
            return Ok(written);
        }
        // The action's default may be computed from its other parameters.
        let mut has_constant_default = false;
        let any_former = reach.holders.iter().flat_map(|holder| &holder.runs).find_map(|run| run.former);
        if let Some(id) = any_former
            && let Some(former) = self.services.store.read::<Execution>(id).await?
        {
            let plan = Plan::of_execution(&self.services, &former).await?;
            let default = plan.parameters.get(name).and_then(|schema| schema.get("default"));
            has_constant_default = !default.is_some_and(|default| model::has_text(default, &is_template));
        }
        let derived = tasks().map(EditedTask::highest_dependence).max().filter(|_| !has_constant_default);
        Ok(derived.unwrap_or(Dependence::Nothing))
    }

    /// Returns `true` if the task has run in each of these workflows, and always had the same value for the parameter.
    async fn have_same_value(&self, holders: &[&Holder], name: &str) -> Result<bool, DomainError> {
        let mut first = None;
        let before = budget::Budget::mark();
        for holder in holders {
            let Some(id) = holder.runs.iter().find_map(|run| run.former) else { return Ok(false) };
            let Some(former) = self.services.store.read::<Execution>(id).await? else { return Ok(false) };
            // A default that is rendered at the start isn't stored.
            let Some(value) = secrets::parameters(&self.services, &former)?.get(name).cloned() else {
                return Ok(false);
            };
            if *first.get_or_insert_with(|| value.clone()) != value {
                return Ok(false);
            }
            before.refund();
        }
        Ok(first.is_some())
    }
}
