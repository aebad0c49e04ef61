//! Computes the items and hosts of tasks from a workflow's variables. Whatever depends on results, on the datastore or on
//! chance stays unknown.

use std::collections::BTreeSet;
use std::sync::Arc;

use expr::workflow::steps::{is_template, names};
use expr::workflow::{Scope, calls, each_text, evaluate, evaluate_list};
use model::execution::outline::ItemOutline;
use model::host::selector::{Selector, has_selector, list_in};
use serde_json::Value;

use super::outline::nested_definition;
use crate::orquesta::conductor::PastKeys;
use crate::orquesta::{Conductor, Context, ListId, Task};

/// Maximum number of items in all lists of an outline. Further lists are left out.
const MAX_ITEMS: usize = 200_000;
/// Templates that are an item and nothing else, without their spaces.
const BARE_ITEMS: [&str; 3] = ["{{item}}", "{{item()}}", "<%item()%>"];

pub(super) struct ItemLists<'a> {
    /// Has only the definition and the contexts.
    conductor: &'a Conductor,
    /// Names of the variables that transitions change.
    published: BTreeSet<&'a str>,
    room: usize,
}

impl<'a> ItemLists<'a> {
    pub fn new(conductor: &'a Conductor) -> Self {
        let transitions = conductor.program().definition.tasks.values().flat_map(|task| &task.next);
        let published = transitions.flat_map(|next| &next.publish).map(|variable| variable.name.as_str()).collect();
        Self { conductor, published, room: MAX_ITEMS }
    }

    /// Returns the `count` items of a task that has begun.
    pub fn of_instance(
        &mut self,
        task: &str,
        context: ListId,
        stored: Option<&[Value]>,
        count: usize,
    ) -> Vec<ItemOutline> {
        let Some(task) = self.task(task).filter(|_| self.reserve(count)) else { return Vec::new() };
        let values = stored.map(<[Value]>::to_vec).or_else(|| self.list(task, Some(context)));
        match values.filter(|values| values.len() == count) {
            Some(values) => self.items(task, Some(context), values),
            None => vec![ItemOutline::default(); count],
        }
    }

    /// Returns the items that a task will have, or for a task without a loop one item with its hosts. `context` is known once
    /// the task is staged.
    pub fn forecast(&mut self, task: &str, context: Option<ListId>) -> Option<Vec<ItemOutline>> {
        let task = self.task(task)?;
        if task.with.is_none() {
            let template = host_template(task)?;
            let variables = self.variables(template, context)?;
            let hosts = list_in(&evaluate(template, &self.scope(&variables, None)).ok()?)?;
            return Some(vec![ItemOutline { hosts: Some(hosts), ..ItemOutline::default() }]);
        }
        let values = self.list(task, context).filter(|values| self.reserve(values.len()))?;
        let selectors = list_in(&Value::from(values.clone())).filter(|list| task.step.is_some() && has_selector(list));
        let has_hosts = task.step.as_ref().is_some_and(|step| step.has_item_as_host) || values.len() == 1;
        Some(match selectors.filter(|_| has_hosts) {
            Some(list) => {
                vec![ItemOutline { value: Some(list.as_str().into()), hosts: Some(list), has_succeeded: None }]
            }
            None => self.items(task, context, values),
        })
    }

    fn task(&self, name: &str) -> Option<&'a Task> {
        self.conductor.program().definition.tasks.get(name)
    }

    const fn reserve(&mut self, count: usize) -> bool {
        let fits = count <= self.room;
        if fits {
            self.room -= count;
        }
        fits
    }

    fn list(&self, task: &Task, context: Option<ListId>) -> Option<Vec<Value>> {
        let of_step = task.step.as_ref().and_then(|step| step.for_each.clone());
        let written = of_step.or_else(|| Some(task.with.as_ref()?.expression.as_str().into()))?;
        let variables = self.variables(&written, context)?;
        let compute = || Some(evaluate_list(&written, &self.scope(&variables, None)).ok()??.value);
        // A second evaluation shows whether the list is random.
        compute().filter(|values| compute().as_ref() == Some(values))
    }

    fn items(&self, task: &Task, context: Option<ListId>, values: Vec<Value>) -> Vec<ItemOutline> {
        let template = item_host_template(task);
        let is_bare = template.as_ref().is_some_and(is_bare_item);
        let variables = template.as_ref().and_then(|template| self.variables(template, context));
        let item = |value: Value| {
            let is_registered = value.as_str().and_then(Selector::host_in).is_some();
            let hosts = match (&template, &variables, &task.with) {
                _ if is_registered || is_bare => list_in(&value),
                (Some(template), Some(variables), Some(with)) => {
                    let item = if task.step.is_some() { value.clone() } else { with.item_of(&value) };
                    evaluate(template, &self.scope(variables, Some(&item))).ok().as_ref().and_then(list_in)
                }
                _ => None,
            };
            ItemOutline { value: Some(value), hosts, has_succeeded: None }
        };
        values.into_iter().map(item).collect()
    }

    /// Returns the variables for a template, unless it reads something that isn't known here or may still change.
    fn variables(&self, written: &Value, context: Option<ListId>) -> Option<Arc<Context>> {
        let definition = &self.conductor.program().definition;
        let is_given = |name: &String| name == "item" || definition.inputs.iter().any(|input| input.name == *name);
        let mut is_known = true;
        each_text(written, &mut |text| {
            is_known &= if definition.steps.is_some() {
                !is_template(text) || names(text).is_ok_and(|read| read.variables.iter().all(is_given))
            } else {
                let may_change = context.is_none() && self.published.iter().any(|name| text.contains(name));
                !may_change && !["task", "task_status", "outcome"].iter().any(|function| calls(text, function))
            };
        });
        is_known.then(|| self.conductor.state().contexts.merged(context.unwrap_or_default()))
    }

    fn scope<'s>(&'s self, variables: &'s Context, item: Option<&'s Value>) -> Scope<'s> {
        Scope { ctx: variables, task: None, item, tasks: self.conductor, keys: &PastKeys }
    }
}

fn host_template(task: &Task) -> Option<&Value> {
    ["hosts", "host"].iter().find_map(|name| task.input.get(name))
}

/// Returns the template that makes a host of an item. Those of a nested list must agree, unless one is the item itself.
fn item_host_template(task: &Task) -> Option<Value> {
    let nested = nested_definition(task.step.as_ref().and_then(|step| step.request.action.as_ref()));
    let inner = nested.iter().flat_map(|nested| nested.definition.tasks.values()).filter(|inner| inner.with.is_none());
    let reads_item = |template: &&Value| model::has_text(template, &|text| calls(text, "item"));
    let templates = Vec::from_iter(inner.chain([task]).filter_map(host_template).filter(reads_item));
    let agreed = templates.first().filter(|first| templates.iter().all(|template| template == *first));
    templates.iter().find(|template| is_bare_item(template)).or(agreed).map(|template| Value::clone(template))
}

fn is_bare_item(template: &Value) -> bool {
    template.as_str().is_some_and(|text| BARE_ITEMS.contains(&String::from_iter(text.split_whitespace()).as_str()))
}
