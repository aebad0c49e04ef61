//! Finds the mentions that authors wrote for a chat message, as opposed to those in events and results.
//!
//! The search follows the message back through the task that posts it, the variables that this reads, and the
//! parameters of the workflows above, up to the rule, alias or person that started them.

use std::collections::BTreeSet;

use domain::services::catalog::Plan;
use domain::{Result, Services};
use futures::future::BoxFuture;
use model::chat::mentions;
use model::{ActionAlias, Execution, Id, Object, Resource};
use serde_json::Value;
use store::StoreExt;

use crate::lint::code::{self, Notation};
use crate::lint::workflows;

/// Parameters of an announcement that people see.
const SHOWN: [&str; 2] = ["message", "extra"];
/// Workflow that posts a result in the format of its alias.
const POST_RESULT: &str = "chatops.post_result";
/// Maximum number of executions that a message is followed through.
const MAX_LEVELS: usize = 16;

/// Returns the mentions in the `parameters` of an announcement that an author wrote for it.
pub fn written_for<'a>(
    services: &'a Services,
    announcement: &'a Execution,
    parameters: &'a Object,
) -> BoxFuture<'a, Result<BTreeSet<String>>> {
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(async move {
        let present = mentions::in_values(SHOWN.iter().filter_map(|name| parameters.get(*name)));
        let mut search = Search { services, names: SHOWN.map(str::to_owned).into(), found: BTreeSet::new() };
        let mut above = None;
        for _ in 0..MAX_LEVELS {
            if search.names.is_empty() || present.is_subset(&search.found) {
                break;
            }
            above = search.step(above.as_ref().unwrap_or(announcement)).await?;
        }
        Ok(&present & &search.found)
    })
}

struct Search<'a> {
    services: &'a Services,
    /// Parameters of the current execution that the message is made from.
    names: BTreeSet<String>,
    found: BTreeSet<String>,
}

impl Search<'_> {
    /// Searches what was written for an execution. Returns its workflow, if the search goes on there.
    async fn step(&mut self, execution: &Execution) -> Result<Option<Execution>> {
        let (services, names) = (self.services, std::mem::take(&mut self.names));
        let plan = Plan::of_execution(services, execution).await?;
        self.add(names.iter().filter_map(|name| plan.parameters.get(name)?.get("default")));
        if execution.action == POST_RESULT
            && let Some(shown) = self
                .read::<Execution>(execution.parameters.member("execution_id").as_deref().and_then(Value::as_str))
                .await?
            && let Some(alias) = self.alias_of(&shown).await?
        {
            self.add(alias.result.values());
        }
        let Some(parent) = execution.parent else {
            let written = self.written_at_start(execution).await?;
            self.add(names.iter().filter_map(|name| written.get(name)));
            return Ok(None);
        };
        let Some(parent) = services.store.read::<Execution>(parent).await? else { return Ok(None) };
        let plan = Plan::of_execution(services, &parent).await?;
        let Some(workflow) = workflows::of_action(services, &plan.action).await? else { return Ok(None) };
        for input in written_inputs(execution, &workflow) {
            // One expression may yield the whole input.
            let values = names.iter().filter_map(|name| input.get(name)).chain(input.is_string().then_some(&input));
            self.follow(values.collect(), &workflow.assignments, workflow.notation);
        }
        Ok(Some(parent.doc))
    }

    fn add<'v>(&mut self, values: impl IntoIterator<Item = &'v Value>) {
        self.found.extend(mentions::in_values(values));
    }

    /// Searches values, and whatever is assigned to the variables that they read.
    fn follow<'v>(&mut self, mut pending: Vec<&'v Value>, assignments: &'v [(String, Value)], notation: Notation) {
        while let Some(value) = pending.pop() {
            self.add([value]);
            expr::workflow::each_text(value, &mut |text| {
                for name in code::tags(text).flat_map(|tag| code::variables(tag.as_str(), notation)) {
                    if self.names.insert(name.clone()) {
                        pending.extend(assignments.iter().filter(|(known, _)| *known == name).map(|(_, value)| value));
                    }
                }
            });
        }
    }

    /// Returns the parameters that a rule, an alias or a caller wrote for an execution that is no task.
    async fn written_at_start(&self, execution: &Execution) -> Result<Object> {
        if let Some(cause) = &execution.cause {
            let rule = self.services.catalog.snapshot(cause.rule).await?;
            return Ok(rule
                .and_then(|rule| rule.body["action"]["parameters"].as_object().cloned())
                .unwrap_or_default());
        }
        let context = &execution.context;
        // A repetition has the rendered parameters of another execution, and the system user's requests come from
        // actions and sensors, which may pass on anything.
        let is_relayed = context.action_alias.is_present()
            || context.server.rerun.is_present()
            || context.server.policies.is_present()
            || execution.user() == Some(self.services.settings.system_user.as_str());
        let mut written = execution.parameters.object().into_owned();
        let is_command = context.action_alias.is_present() && execution.untrusted.in_context;
        written.retain(|name, _| !is_relayed || is_command && !execution.untrusted.parameters.contains(name));
        Ok(written)
    }

    async fn alias_of(&self, execution: &Execution) -> Result<Option<ActionAlias>> {
        self.read(execution.context.action_alias.get().and_then(|link| link.id.as_deref())).await
    }

    async fn read<T: Resource>(&self, id: Option<&str>) -> Result<Option<T>> {
        let Some(id) = id.and_then(|id| id.parse::<Id>().ok()) else { return Ok(None) };
        Ok(self.services.store.read::<T>(id).await?.map(|found| found.doc))
    }
}

/// Returns the input of a task as its definition has it. A Mistral workbook may have several tasks of one name.
fn written_inputs(task: &Execution, workflow: &workflows::Workflow) -> Vec<Value> {
    let links = &task.context.server;
    if let Some(node) = links.chain.to_value() {
        return vec![node["params"].clone()];
    }
    let name = links.orquesta.get().map(|link| &link.task_name).or_else(|| Some(&links.mistral.get()?.task_name));
    let place = format!("tasks.{}.input", name.and_then(|name| name.as_deref()).unwrap_or_default());
    let calls = workflow.calls.iter().filter(|call| call.input_place.path.ends_with(&place));
    calls.map(|call| call.input.clone()).collect()
}
