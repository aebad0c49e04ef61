//! Reads the outline of a workflow. The results of its tasks and items stay unparsed.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use api::workflows::{WorkflowEdge, WorkflowGraph, WorkflowNode, WorkflowNodeKind};
use expr::workflow::steps::is_template;
use expr::workflow::{calls, each_text};
use model::execution::outline::{CleanupKind, InstanceOutline, ItemOutline, Outline, StepBody, StepOutline};
use model::{Id, Timestamp};
use serde::Deserialize;
use serde_json::Value;
use workflow_state::limits::MAX_PAGE;
use workflow_state::{Reader, TaskQuery, WorkflowRow};

use super::item_lists::ItemLists;
use super::{chain_graph, graph, mistral_graph};
use crate::chain;
use crate::engine::orquesta_rows::{StoredStaged, load_definition};
use crate::engine::storage::Loader;
use crate::engine::{CHAIN, MISTRAL, Result};
use crate::orquesta::{Conductor, Contexts, Definition, Document, Identity, ListId, Program, State, Status, VERSION};
use crate::steps::StepAction;

/// Maximum number of task instances that are read, in pages of [`MAX_PAGE`].
const MAX_INSTANCES: usize = 10_000;

/// The fields of a task instance or a staged task that tell its items.
#[derive(Default, Deserialize)]
#[serde(default)]
struct TaskBody {
    id: String,
    route: u32,
    status: Status,
    ctx_in: ListId,
    is_skipped: bool,
    is_superseded: bool,
    item_values: Option<Vec<Value>>,
    items: Option<Vec<Status>>,
}

struct StoredInstance {
    id: Id,
    started: Timestamp,
    body: TaskBody,
}

/// The stored parts of an Orquesta workflow, from which its outline is computed.
struct OrquestaRows {
    conductor: Conductor,
    instances: Vec<StoredInstance>,
    staged: Vec<StoredStaged<TaskBody>>,
}

/// A workflow's outline, before its expressions are evaluated.
pub struct OutlineRows {
    outline: Outline,
    orquesta: Option<Box<OrquestaRows>>,
}

impl OutlineRows {
    /// Without `has_items`, reads only the definition. Mistral workflows and action chains always give only that.
    pub async fn read(state: &dyn Reader, head: &WorkflowRow, has_items: bool) -> Result<Self> {
        let loader = Loader::new(state, head.id);
        let of_graph = |graph: Option<WorkflowGraph>| Self {
            outline: Outline { steps: steps_of(&graph.unwrap_or_default()), ..Outline::default() },
            orquesta: None,
        };
        if head.engine == CHAIN {
            let begin: Option<chain::Begin> = loader.document("chain").await?;
            return Ok(of_graph(begin.map(|begin| chain_graph(&begin.definition))));
        }
        if head.engine == MISTRAL {
            return Ok(of_graph(mistral_graph(&loader.required_document("mistral").await?)));
        }
        let program = Program::from_document(&load_definition(&loader).await?);
        let outline = of_definition(&program.definition);
        if !has_items {
            return Ok(Self { outline, orquesta: None });
        }
        let instances = read_instances(&loader).await?;
        let staged = loader.list("staged").await?;
        let contexts = Contexts::restore(loader.list("ctx").await?, loader.list("link").await?);
        let state = State { version: VERSION, contexts, ..State::default() };
        let conductor = Conductor::load(program, Identity { id: head.id, created: head.created }, state);
        let conductor = conductor.map_err(|error| loader.corrupt(error.to_string()))?;
        let orquesta = Some(Box::new(OrquestaRows { conductor, instances, staged }));
        Ok(Self { outline: Outline { execution: Some(head.execution), ..outline }, orquesta })
    }

    /// Evaluates expressions, so it may take as long as an update of the workflow.
    pub fn into_outline(self) -> Outline {
        let Self { mut outline, orquesta } = self;
        if let Some(rows) = orquesta {
            let mut lists = ItemLists::new(&rows.conductor);
            outline.steps.iter_mut().for_each(|step| rows.add_items(step, &mut lists));
        }
        outline
    }
}

async fn read_instances(loader: &Loader<'_>) -> Result<Vec<StoredInstance>> {
    let mut instances = Vec::new();
    let mut query = TaskQuery { limit: MAX_PAGE, ..TaskQuery::default() };
    loop {
        let page = loader.state.tasks(loader.workflow, &query).await?;
        query.after = page.last().map(|task| task.seq);
        for task in &page {
            let body = loader.outline(&task.body).await?;
            instances.push(StoredInstance { id: task.id, started: task.created, body });
        }
        if page.len() < MAX_PAGE as usize || instances.len() >= MAX_INSTANCES {
            return Ok(instances);
        }
    }
}

impl OrquestaRows {
    fn add_items(&self, step: &mut StepOutline, lists: &mut ItemLists<'_>) {
        let own = Vec::from_iter(self.instances.iter().filter(|instance| instance.body.id == step.name));
        let latest = BTreeMap::from_iter(own.iter().map(|instance| (instance.body.route, instance.id)));
        let staged = Vec::from_iter(self.staged.iter().filter(|staged| staged.entry.id == step.name));
        for StoredInstance { id, started, body } in &own {
            // The items of a task are in its staged entry until it completes.
            let staged = staged.iter().find(|staged| staged.entry.route == body.route && latest[&body.route] == *id);
            let values = staged.and_then(|staged| staged.entry.item_values.as_ref()).or(body.item_values.as_ref());
            let count = staged.and_then(|staged| staged.items).or_else(|| body.items.as_ref().map(Vec::len));
            let mut items = match count.filter(|_| step.is_loop) {
                Some(count) => lists.of_instance(&step.name, body.ctx_in, values.map(Vec::as_slice), count),
                // A re-run has staged it again.
                None if step.is_loop && !body.is_skipped => {
                    lists.forecast(&step.name, Some(body.ctx_in)).unwrap_or_default()
                }
                None => Vec::new(),
            };
            let ends = body.items.iter().flatten().filter(|_| body.status.is_completed());
            for (ItemOutline { has_succeeded, .. }, end) in items.iter_mut().zip(ends) {
                *has_succeeded = (*end == Status::Succeeded || end.is_abended()).then_some(*end == Status::Succeeded);
            }
            let TaskBody { is_skipped, is_superseded, .. } = *body;
            step.instances.push(InstanceOutline { id: *id, started: *started, is_skipped, is_superseded, items });
        }
        if own.is_empty() && step.cleanup.is_none() {
            let entry = staged.first().map(|staged| &staged.entry);
            step.forecast = match entry.and_then(|entry| Some((entry.ctx_in, entry.item_values.as_deref()?))) {
                Some((context, values)) => Some(lists.of_instance(&step.name, context, Some(values), values.len())),
                None => lists.forecast(&step.name, entry.map(|entry| entry.ctx_in)),
            };
        }
    }
}

/// Returns the definition of a step's nested list.
pub(super) fn nested_definition(action: Option<&StepAction>) -> Option<Arc<Program>> {
    let Some(StepAction::Nested { definition }) = action else { return None };
    Some(Program::from_document(&Document::from_value(serde_json::from_str(definition).ok()?).ok()?))
}

fn of_definition(definition: &Definition) -> Outline {
    let mut steps = steps_of(&graph(definition));
    for step in &mut steps {
        let Some(own) = definition.tasks.get(&step.name).and_then(|task| task.step.as_ref()) else { continue };
        step.can_be_skipped = own.condition.is_some() || own.for_each.is_some();
        step.allows_failure = own.allows_failure;
        step.has_constant_items = own.for_each.is_some();
        each_text(own.for_each.as_ref().unwrap_or(&Value::Null), &mut |text| {
            step.has_constant_items &= !is_template(text);
        });
        if let Some(StepAction::Script { is_remote, .. }) = own.request.action {
            step.body = StepBody::Script { is_remote };
        } else if let Some(nested) = nested_definition(own.request.action.as_ref()) {
            step.body = StepBody::Nested(of_definition(&nested.definition));
        }
    }
    Outline { steps, is_sequence: definition.steps.is_some(), execution: None }
}

fn steps_of(graph: &WorkflowGraph) -> Vec<StepOutline> {
    let nodes = BTreeMap::from_iter(graph.nodes.iter().map(|node| (node.name.as_str(), node)));
    let mut edges = BTreeMap::<&str, Vec<&WorkflowEdge>>::new();
    for edge in &graph.edges {
        edges.entry(&edge.from).or_default().push(edge);
    }
    // A task that only failures lead to is a cleanup.
    let main = HashSet::<&str>::from_iter(in_order(&graph.starts, &edges, |edge| !is_for_failure(edge)));
    let section = |starts, cleanup| in_order(starts, &edges, |_| true).into_iter().map(move |name| (name, cleanup));
    let mut names = Vec::from_iter(section(&graph.starts, Some(CleanupKind::OnFailure)));
    names.iter_mut().filter(|(name, _)| main.contains(name)).for_each(|(_, cleanup)| *cleanup = None);
    names.extend(section(&graph.on_failure, Some(CleanupKind::OnFailure)));
    names.extend(section(&graph.finally, Some(CleanupKind::Finally)));
    names.sort_by_key(|(_, cleanup)| *cleanup);
    let step = |(name, cleanup): (&str, Option<CleanupKind>)| {
        let WorkflowNode { kind, action, with_items, .. } = nodes.get(name)?;
        (*kind == WorkflowNodeKind::Task).then(|| StepOutline {
            name: name.to_owned(),
            body: action.clone().map_or(StepBody::Nothing, StepBody::Action),
            cleanup,
            next: edges.get(name).into_iter().flatten().map(|edge| edge.to.clone()).collect(),
            is_loop: *with_items == Some(true),
            can_be_skipped: true,
            ..StepOutline::default()
        })
    };
    names.into_iter().filter_map(step).collect()
}

/// Returns `true` for a transition that fires only after a failure, in any of the languages.
fn is_for_failure(edge: &WorkflowEdge) -> bool {
    let when = edge.when.as_deref().unwrap_or_default();
    let words = Vec::from_iter(when.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty()));
    let is_negated = |function| words.windows(2).any(|pair| pair == ["not", function]);
    let needs_failure = (calls(when, "failed") && !is_negated("failed")) || is_negated("succeeded");
    matches!(when, "failed" | "on-error") || (needs_failure && !words.contains(&"or"))
}

/// Returns the tasks that the chosen transitions reach, each before those to which it leads.
fn in_order<'a>(
    starts: &'a [String],
    edges: &BTreeMap<&str, Vec<&'a WorkflowEdge>>,
    is_chosen: impl Fn(&WorkflowEdge) -> bool,
) -> Vec<&'a str> {
    let mut seen = HashSet::new();
    let mut finished = Vec::new();
    let mut open = Vec::from_iter(starts.iter().map(|name| (name.as_str(), false)));
    while let Some((name, is_expanded)) = open.pop() {
        if is_expanded {
            finished.push(name);
        } else if seen.insert(name) {
            open.push((name, true));
            let chosen = edges.get(name).into_iter().flatten().filter(|edge| is_chosen(edge));
            open.extend(chosen.map(|edge| (edge.to.as_str(), false)));
        }
    }
    finished.reverse();
    finished
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tasks_come_in_order_and_failure_branches_are_cleanups() {
        let text = "
version: 1.0
tasks:
  start: {action: a.a, next: [{do: [short, long]}]}
  short: {action: a.a, next: [{when: <% not failed() %>, do: end}, {when: '{{ failed() }}', do: undo}]}
  long: {action: a.a, next: [{when: <% succeeded() or failed() %>, do: longer}]}
  longer: {action: a.a, next: [{when: <% succeeded() %>, do: end}, {when: <% not succeeded() %>, do: page}]}
  end: {join: all, action: a.a}
  undo: {action: a.a, next: [{do: [verify, fail]}]}
  verify: {action: a.a}
  page: {action: a.a}
";
        let outline = of_definition(&Definition::read(&Document::load(text).unwrap()));
        let names = |cleanup| {
            Vec::from_iter(outline.steps.iter().filter(|step| step.cleanup == cleanup).map(|step| step.name.as_str()))
        };
        assert_eq!(names(None), ["start", "long", "longer", "short", "end"]);
        assert_eq!(names(Some(CleanupKind::OnFailure)), ["page", "undo", "verify"]);
    }
}
