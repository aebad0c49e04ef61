//! Selection and rendering of the tasks to run next.

use std::sync::Arc;

use budget::Budget;
use expr::workflow::{
    CurrentTask, EvalError, Scope, TaskInput, TemplateFragment, evaluate, evaluate_input, evaluate_list,
};
use model::Json;
use model::origin::Origins;
use pycompat::type_name;
use serde_json::Value;

use super::base::{Conductor, Env};
use super::batches;
use super::data::quantity;
use super::index::RenderedItems;
use super::item_marks::ItemMarks;
use crate::orquesta::spec::quantities::{self, Batches, ItemCount};
use crate::orquesta::{Context, Items, StagedTask, Status, Task, WithItems};

type Result<T, E = EvalError> = std::result::Result<T, E>;

/// Request to run a task, or more items of it.
#[derive(Debug, Clone, PartialEq)]
pub struct TaskRequest {
    pub id: Arc<str>,
    pub route: u32,
    /// Merged context of the task.
    pub ctx: Arc<Context>,
    /// One action, or for a with-items task the items that may run now. Empty if its list is empty.
    pub actions: Vec<ActionRequest>,
    /// Delay in seconds.
    pub delay: Option<i64>,
    /// Number of items in the list. `None` for tasks without `with`.
    pub items_count: Option<u32>,
    pub concurrency: Option<i64>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct ActionRequest {
    /// Null if the task has no action and succeeds at once.
    pub action: Value,
    pub input: Json,
    pub origins: Origins,
    /// The authors' templates in the untrusted parameters.
    pub fragments: Vec<TemplateFragment>,
    pub item: Option<u32>,
    pub pool: Option<String>,
}

impl Conductor {
    /// Returns the tasks that may run now, by name and route. They stay staged until an event reports that they run. If
    /// a task can't be rendered, all such errors are logged, the workflow fails, and no main task is returned.
    pub fn next_tasks(&mut self, env: Env<'_>) -> Vec<TaskRequest> {
        let schedulable = self.state.status.is_schedulable();
        if !schedulable && self.state.status != Status::Failed {
            return Vec::new();
        }
        if schedulable && let Err(failure) = self.set_workflow_deadline(env) {
            self.fail_with(self.error_entry(&failure, None));
            return Vec::new();
        }
        let mut requests = Vec::new();
        let mut faulty = false;
        let ready = self.state.current_staged().filter(|(_, staged)| staged.is_schedulable());
        let ready = ready.filter(|(_, staged)| schedulable || staged.run_on_fail);
        let mut ready: Vec<_> = ready.map(|(number, staged)| (staged.id.clone(), staged.route, *number)).collect();
        ready.sort();
        for (id, route, number) in ready {
            match self.request(number, env) {
                Ok(request) => requests.extend(request),
                Err(failure) => {
                    faulty = true;
                    self.log(self.error_entry(&failure, Some(&id)).of_task(&id, Some(route)));
                }
            }
        }
        if faulty {
            self.fail();
            // One cleanup task doesn't keep the others from starting.
            if self.section().is_none() {
                requests.clear();
            }
        }
        requests
    }

    /// Returns `true` if a task that has begun could start another item.
    pub fn has_free_slot(&mut self, env: Env<'_>) -> bool {
        let begun = self.state.current_staged().filter(|(_, staged)| staged.is_schedulable() && staged.items.is_some());
        let begun: Vec<u64> = begun.map(|(number, _)| *number).collect();
        // An error is reported when the item is scheduled.
        begun.into_iter().any(|number| !matches!(self.render(number, env), Ok(None)))
    }

    /// Returns the requests of all items of the loops that have begun. A loop that can't be evaluated is left out.
    pub fn items_under_way(&mut self, env: Env<'_>) -> Vec<(Arc<str>, ActionRequest)> {
        let program = self.program.clone();
        let begun = self.state.current_staged().filter(|(_, staged)| staged.items.is_some());
        let begun = Vec::from_iter(begun.map(|(number, staged)| (*number, staged.id.clone())));
        let items = |(number, id): (u64, Arc<str>)| {
            let task = program.definition.tasks.get(&*id)?;
            let rendered = self.evaluate_items(number, task, task.with.as_ref()?, env).ok()?;
            Some(rendered.actions.into_iter().map(move |request| (id.clone(), request)))
        };
        begun.into_iter().filter_map(items).flatten().collect()
    }

    fn request(&mut self, number: u64, env: Env<'_>) -> Result<Option<TaskRequest>> {
        if self.skips(number, env)? {
            let StagedTask { id, route, ctx_in, .. } = self.state.staged[&number].clone();
            let ctx = self.state.contexts.merged(ctx_in);
            return Ok(Some(TaskRequest {
                id,
                route,
                ctx,
                actions: Vec::new(),
                delay: None,
                items_count: Some(0),
                concurrency: None,
            }));
        }
        let Some(mut request) = self.render(number, env)? else { return Ok(None) };
        if let Some(outer) = self.index.rendered.get(&number).and_then(|rendered| rendered.outer_values.as_ref()) {
            let scope = self.scope(&request.ctx, None, env);
            // The inputs leave with their launches, so they are no part of the workflow's memory.
            Budget::transient(|| request.actions.iter_mut().try_for_each(|action| outer.add_to(action, &scope)))?;
        }
        self.prepare_task_deadline(&request, env)?;
        Ok(Some(request))
    }

    fn render(&mut self, number: u64, env: Env<'_>) -> Result<Option<TaskRequest>> {
        let program = self.program.clone();
        let staged = &self.state.staged[&number];
        let Some(task) = program.definition.tasks.get(&*staged.id) else { return Ok(None) };
        if let Some(with) = &task.with {
            let has_timed_out =
                program.graph.node_of(&staged.id).is_some_and(|node| self.has_timed_out((node, staged.route)));
            if has_timed_out || (batches::has_too_many_failures(staged) && staged.named_items.is_empty()) {
                return Ok(None);
            }
            return self.render_with(number, task, with, env);
        }
        let ctx = self.state.contexts.merged(staged.ctx_in);
        let scope = self.scope(&ctx, Some(CurrentTask { id: &staged.id, route: staged.route, result: None }), env);
        let delay = delay_of(task, staged, &scope)?;
        let action = action_of(task, &scope)?;
        let outer_values = self.outer_values(task);
        let written = outer_values.as_ref().map_or(&task.input, |outer| &outer.own_input);
        let TaskInput { value: input, origins, fragments } = evaluate_input(written, &scope, None)?;
        let mut action = ActionRequest { action, input, origins, fragments, item: None, pool: pool_of(task, &scope)? };
        if let Some(outer) = &outer_values {
            outer.add_to(&mut action, &scope)?;
        }
        Ok(Some(TaskRequest {
            id: staged.id.clone(),
            route: staged.route,
            actions: vec![action],
            delay,
            items_count: None,
            concurrency: None,
            ctx,
        }))
    }

    fn render_with(&mut self, number: u64, task: &Task, with: &WithItems, env: Env<'_>) -> Result<Option<TaskRequest>> {
        let rendered = match self.index.rendered.get(&number) {
            Some(rendered) => rendered.clone(),
            None => {
                let rendered = Arc::new(self.evaluate_items(number, task, with, env)?);
                self.index.rendered.insert(number, rendered.clone());
                rendered
            }
        };
        let Some(staged) = self.state.staged.get_mut(&number) else { return Ok(None) };
        if staged.items.is_none() || staged.max_failures != rendered.max_failures {
            staged.max_failures = rendered.max_failures;
            self.index.unstored.staged.insert(number);
        }
        staged.is_skipped = task.step.is_some() && rendered.actions.is_empty();
        let items = staged.items.get_or_insert_with(|| Items::new(rendered.actions.len()));
        let limit = match rendered.concurrency {
            None => usize::MAX,
            Some(concurrency) => {
                let taken = items.tally().count_where(Status::takes_slot);
                usize::try_from(concurrency).unwrap_or(usize::MAX).saturating_sub(taken as usize)
            }
        };
        let chosen = if staged.named_items.is_empty() {
            let limit = rendered.batches.as_ref().map_or(limit, |sizes| batches::startable_items(sizes, items, limit));
            items.pending_items(limit)
        } else {
            // One at a time is within the size of any batch.
            let limit =
                if rendered.batches.is_some() { usize::from(!items.tally().any(Status::takes_slot)) } else { limit };
            staged.named_items.iter().take(limit).map(|item| *item as usize).collect()
        };
        if chosen.is_empty() && !items.is_empty() {
            return Ok(None);
        }
        let (now, before) = (rendered.actions.len(), items.len());
        if chosen.last().is_some_and(|item| *item >= now) {
            // The list was evaluated again after the workflow was loaded, and it may depend on the datastore.
            let message = format!("The list of items has {now} entries, but had {before} when the task started.");
            return Err(EvalError::new("ValueError", message));
        }
        let actions = chosen.into_iter().filter_map(|item| rendered.actions.get(item).cloned());
        Ok(Some(TaskRequest {
            id: staged.id.clone(),
            route: staged.route,
            ctx: rendered.ctx.clone(),
            actions: actions.collect(),
            delay: rendered.delay,
            items_count: u32::try_from(items.len()).ok(),
            concurrency: rendered.concurrency,
        }))
    }

    /// Evaluates the list of items, and the action and input of each.
    fn evaluate_items(&mut self, number: u64, task: &Task, with: &WithItems, env: Env<'_>) -> Result<RenderedItems> {
        let staged = &self.state.staged[&number];
        let (ctx, id) = (self.state.contexts.merged(staged.ctx_in), staged.id.clone());
        let current = Some(CurrentTask { id: &id, route: staged.route, result: None });
        let scope = self.scope(&ctx, current, env);
        let delay = delay_of(task, staged, &scope)?;
        let written = task
            .step
            .as_ref()
            .and_then(|step| step.for_each.clone())
            .unwrap_or_else(|| with.expression.as_str().into());
        let list = evaluate_list(&written, &scope)?
            .ok_or_else(|| type_error(format!("The value of \"{}\" is not type of list.", with.expression)))?;
        let selectors = self.selectors(number, &list.value, &scope)?;
        if let Some(selectors) = selectors.as_ref().filter(|_| staged.item_values.is_none()) {
            let hosts = self.select_hosts(selectors, env)?;
            self.state.staged.entry(number).and_modify(|staged| staged.item_values = Some(hosts));
            self.index.unstored.staged.insert(number);
        }
        if list.origin.is_untrusted {
            self.distrust_task(&id);
        }
        let item_marks = ItemMarks::new(&list.value, &list.origin.marks);
        item_marks.of_any().clone().add_to(&mut self.state.untrusted.marks.items, &id);
        let graph = &self.program.graph;
        let may_keep_items =
            with.retries_only_failed && graph.node_of(&id).is_some_and(|node| graph.get(node).retry.is_some());
        let keeps_items = may_keep_items || self.is_cleanup_pending() || selectors.is_some();
        if task.step.is_some() && !keeps_items {
            self.record_items(number, &list.value);
        }
        if keeps_items
            && let Some(staged) = self.state.staged.get_mut(&number).filter(|staged| staged.item_values.is_none())
        {
            staged.item_values = Some(list.value.as_slice().into());
            self.index.unstored.staged.insert(number);
        }
        // The items that run must be those that `outcome()` names or a retry keeps, even if the list has changed since.
        let values = self.state.staged[&number].item_values.as_deref().unwrap_or(&list.value);
        let with_records = self.with_records(&ctx, task);
        let scope = self.scope(&ctx, current, env);
        let concurrency = concurrency_of(with, &scope)?;
        let batches = quantity("batch", with.batch.as_ref(), &scope, Batches::read)?;
        if task.step.is_some() && batches.is_none() {
            return Err(type_error("batch has no value."));
        }
        let max_failures = quantity("max_failures", with.max_failures.as_ref(), &scope, ItemCount::read)?;
        let max_failures = max_failures.map(|count| count.of(values.len())).or(batches.is_some().then_some(0));
        let mut actions = Vec::with_capacity(values.len());
        let names = if task.step.is_some() { &[] } else { with.names.as_slice() };
        let outer_values = self.outer_values(task);
        let written = outer_values.as_ref().map_or(&task.input, |outer| &outer.own_input);
        for (number, element) in (0_u32..).zip(values) {
            let item = if task.step.is_some() { element.clone() } else { with.item_of(element) };
            let scope = Scope { ctx: &*with_records, item: Some(&item), ..scope };
            let action = action_of(task, &scope)?;
            let marks = item_marks.of_item(number as usize, element, names);
            let TaskInput { value: input, origins, fragments } = evaluate_input(written, &scope, Some(&marks))?;
            actions.push(ActionRequest {
                action,
                input,
                origins,
                fragments,
                item: Some(number),
                pool: pool_of(task, &scope)?,
            });
        }
        let ctx = if outer_values.is_some() { with_records } else { ctx.clone() };
        budget::charge(ctx.get(Scope::RECORDS).map_or(0, Json::footprint))?;
        Ok(RenderedItems { ctx, delay, actions, outer_values, concurrency, batches, max_failures })
    }
}

fn action_of(task: &Task, scope: &Scope<'_>) -> Result<Value> {
    task.action.as_ref().map_or(Ok(Value::Null), |action| evaluate(&Value::String(action.clone()), scope))
}

fn pool_of(task: &Task, scope: &Scope<'_>) -> Result<Option<String>> {
    let Some(pool) = &task.pool else { return Ok(None) };
    match evaluate(pool, scope)? {
        Value::String(name) => Ok(Some(name)),
        other => Err(type_error(format!("The pool of the task must be a string, not {}.", type_name(&other)))),
    }
}

/// Returns the delay before a run, in seconds. The delay of a retry replaces that of the task.
fn delay_of(task: &Task, staged: &StagedTask, scope: &Scope<'_>) -> Result<Option<i64>> {
    if staged.retry_delay.is_some() {
        return Ok(staged.retry_delay);
    }
    let Some(delay) = &task.delay else { return Ok(None) };
    let delay = evaluate(delay, scope)?;
    match quantities::delay(&delay) {
        Some(0) => Ok(None),
        Some(delay) => Ok(Some(delay)),
        None => Err(type_error("The value of task delay is not type of integer.")),
    }
}

/// Returns the maximum number of items that run at the same time, at least 1. `None` means that there is no limit.
fn concurrency_of(with: &WithItems, scope: &Scope<'_>) -> Result<Option<i64>> {
    let Some(concurrency) = &with.concurrency else { return Ok(None) };
    let value = evaluate(concurrency, scope)?;
    if value.is_null() {
        return Ok(None);
    }
    if let Some(concurrency) = value.as_i64() {
        return Ok(Some(concurrency.max(1)));
    }
    let kind = type_name(&value);
    Err(type_error(format!("'<=' not supported between instances of '{kind}' and 'int'")))
}

fn type_error(message: impl Into<String>) -> EvalError {
    EvalError::new("TypeError", message)
}
