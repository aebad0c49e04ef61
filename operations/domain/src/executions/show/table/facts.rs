//! Reads what a table is computed from. The number of queries grows with the number of steps, and by one for each few
//! hundred executions.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use model::execution::outline::{Outline, StepBody};
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::execution::{AfterRollback, Execution};
use model::runner::{Capabilities, Place};
use model::{Id, Key, Resource as _, Timestamp};
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use store::{Condition, Query, StoreExt};

use super::Reader;
use super::items::{ItemMask, MaskedOutline};
use super::work::Work;
use crate::executions::record::large;
use crate::hosts::lists::{self, Groups};
use crate::{Result, Services, hosts};

const MAX_EXECUTIONS: usize = 100_000;
/// Maximum number of levels of workflows.
const MAX_DEPTH: usize = 10;
/// Maximum number of executions that continue one another.
const MAX_RUNS: usize = 100;
/// Maximum number of workflows whose state is read, and of groups whose present members are.
const MAX_OUTLINES: usize = 50;
const MAX_GROUPS: usize = 20;
/// Number of ids in one query.
const MAX_QUERIED_IDS: usize = 250;
/// The cache's size is `limits.node_memory` divided by this.
const MEMORY_DIVISOR: usize = 16;
const ESTIMATED_ENTRIES: usize = 10_000;

#[derive(Default)]
pub(super) struct Facts {
    /// The execution after those that it continues, oldest first. Never empty.
    pub runs: Vec<Arc<Work>>,
    /// The tasks of each workflow, oldest first. A workflow without an entry wasn't read.
    pub tasks: HashMap<Id, Vec<Arc<Work>>>,
    /// The outlines with items, by execution. Workflows that run for an item have none.
    pub outlines: HashMap<Id, Arc<MaskedOutline>>,
    /// The outlines of the workflows that run for items, by action.
    pub definitions: HashMap<String, Outline>,
    /// The actions of steps that are known to run on no host.
    pub local_actions: HashSet<String>,
    pub groups: Groups,
    /// The time of the latest re-run whose requester has kept the successes from before a rollback.
    pub kept_at: Option<Timestamp>,
    /// The executions of the earlier runs that the reader may not view.
    pub hidden: HashSet<Id>,
    pub omissions: BTreeSet<String>,
}

impl Facts {
    pub async fn read(services: &Services, execution: &Execution, reader: &Reader<'_>) -> Result<Self> {
        let mut facts = Self::default();
        Box::pin(facts.read_runs(services, execution, reader)).await?;
        let mut level = Vec::from_iter(facts.runs.iter().filter(|run| run.is_workflow).cloned());
        // Each outline is read before the tasks of its workflow, so it names no execution that they lack.
        if let Some(own) = level.last()
            && let Some(outline) = Box::pin(facts.read_outline(services, own.id)).await?
        {
            facts.outlines.extend(level.iter().map(|run| (run.id, outline.clone())));
        }
        let mut shared = HashSet::from_iter(level.iter().map(|run| run.id));
        let mut room = MAX_EXECUTIONS;
        let mut outlines = 1;
        for _ in 0..MAX_DEPTH {
            level = Box::pin(facts.read_tasks(services, &level, &mut room)).await?;
            Box::pin(facts.read_outlines(services, &level, &mut shared, &mut outlines)).await?;
        }
        if !level.is_empty() {
            facts.omissions.insert(format!("Workflows below level {MAX_DEPTH} are shown without their steps."));
        }
        Box::pin(facts.read_actions(services)).await?;
        Box::pin(facts.read_groups(services, reader)).await?;
        Ok(facts)
    }

    async fn read_runs(&mut self, services: &Services, execution: &Execution, reader: &Reader<'_>) -> Result<()> {
        let mut earlier = None;
        loop {
            let run = earlier.as_deref().map_or(execution, |stored: &model::Versioned<Execution>| &stored.doc);
            let query = Query::filter(Condition::IdIn(vec![run.id]));
            let listed = services.store.revisions(Execution::COLLECTION, &query).await?;
            let work = match read_works(services, listed).await?.pop() {
                Some(work) => work,
                None => Arc::new(Work::read(services, run).await?),
            };
            let choice = run.context.server.rerun.get().and_then(|link| link.after_rollback.get());
            if choice.is_some_and(|choice| choice == AfterRollback::Keep.as_str()) {
                self.kept_at.get_or_insert(run.start_timestamp);
            }
            if earlier.is_some() && !(reader.can_view)(run) {
                self.hidden.insert(run.id);
            }
            let continues = work.continues;
            self.runs.insert(0, work);
            let Some(id) = continues else { return Ok(()) };
            earlier = if self.runs.len() < MAX_RUNS { large::read(services, id).await? } else { None };
            if earlier.is_none() {
                self.omissions.insert(format!(
                    "The work of execution {id} is left out. It has been deleted, or more than {MAX_RUNS} re-runs follow it."
                ));
                return Ok(());
            }
        }
    }

    /// Reads the tasks of workflows, and returns those that are workflows.
    async fn read_tasks(
        &mut self,
        services: &Services,
        level: &[Arc<Work>],
        room: &mut usize,
    ) -> Result<Vec<Arc<Work>>> {
        let mut below = Vec::new();
        for workflows in level.chunks(MAX_QUERIED_IDS) {
            let parents = Condition::In("parent", workflows.iter().map(|workflow| Key::from(workflow.id)).collect());
            let query = Query::filter(parents).limit(*room as u64 + 1);
            let listed = services.store.revisions(Execution::COLLECTION, &query).await?;
            if listed.len() > *room {
                self.omissions.insert(format!(
                    "There are more than {MAX_EXECUTIONS} executions, so some workflows are shown without their steps."
                ));
                break;
            }
            *room -= listed.len();
            self.tasks.extend(workflows.iter().map(|workflow| (workflow.id, Vec::new())));
            let mut tasks = read_works(services, listed).await?;
            tasks.sort_by_key(|task| (task.requested, task.id));
            for task in tasks {
                let Some(parent) = task.task.as_ref().map(|place| place.parent) else { continue };
                if self.hidden.contains(&parent) {
                    self.hidden.insert(task.id);
                }
                below.extend(task.is_workflow.then(|| task.clone()));
                self.tasks.entry(parent).or_default().push(task);
            }
        }
        Ok(below)
    }

    /// `shared` has the workflows that run for no item, and `count` the number of outlines that were read.
    async fn read_outlines(
        &mut self,
        services: &Services,
        workflows: &[Arc<Work>],
        shared: &mut HashSet<Id>,
        count: &mut usize,
    ) -> Result<()> {
        for workflow in workflows.iter().rev().filter(|workflow| workflow.started.is_some()) {
            let Some(place) = &workflow.task else { continue };
            let is_shared = place.item.is_none() && shared.contains(&place.parent);
            // The outline of a nested list is a part of that of its file.
            let is_nested = workflow.action.ends_with(&format!("{}{}", model::Action::STEP_SEPARATOR, place.name));
            if is_shared {
                shared.insert(workflow.id);
            } else if is_nested || self.definitions.contains_key(&workflow.action) {
                continue;
            }
            *count += 1;
            if *count > MAX_OUTLINES {
                self.omissions.insert(format!(
                    "Of more than {MAX_OUTLINES} child workflows, the items and steps that haven't started are left out."
                ));
            } else if is_shared {
                let outline = self.read_outline(services, workflow.id).await?;
                self.outlines.extend(outline.map(|outline| (workflow.id, outline)));
            } else {
                let outline = self.ask_engine(services, workflow.id, false).await;
                self.definitions.extend(outline.map(|outline| (workflow.action.clone(), outline)));
            }
        }
        Ok(())
    }

    async fn read_outline(&mut self, services: &Services, id: Id) -> Result<Option<Arc<MaskedOutline>>> {
        let Some(outline) = self.ask_engine(services, id, true).await else { return Ok(None) };
        // A workflow's execution gets each secret before its state does, so it is read afterwards.
        let Some(execution) = large::read(services, outline.execution.unwrap_or(id)).await? else { return Ok(None) };
        Ok(Some(Arc::new(MaskedOutline { outline, mask: ItemMask::read(services, &execution).await? })))
    }

    async fn ask_engine(&mut self, services: &Services, id: Id, has_items: bool) -> Option<Outline> {
        let before = budget::Budget::mark();
        let outline = services.workflows()?.outline(id, has_items).await;
        before.refund();
        outline.unwrap_or_else(|error| {
            tracing::debug!(%error, execution = %id, "can't read the outline of a workflow");
            let text =
                "The state of a workflow can't be read, so the items and steps that haven't started are left out.";
            self.omissions.insert(text.to_owned());
            None
        })
    }

    async fn read_actions(&mut self, services: &Services) -> Result<()> {
        let mut open = Vec::from_iter(self.outlines.values().map(|masked| &masked.outline));
        while let Some(outline) = open.pop() {
            for step in outline.steps.iter().filter(|step| step.instances.is_empty()) {
                match &step.body {
                    StepBody::Nested(nested) => open.push(nested),
                    StepBody::Action(reference) if reference != PLAYBOOK_ACTION => {
                        let Some(action) = services.catalog.action(reference).await? else { continue };
                        let is_workflow = model::WorkflowLanguage::from_runner_type(&action.runner_type).is_some();
                        let place = Capabilities::of_runner(&action.runner_type).place;
                        let has_hosts = action.parameters.values().any(|schema| schema["format"] == "host");
                        if !is_workflow && !has_hosts && matches!(place, Place::Node | Place::Process) {
                            self.local_actions.insert(reference.clone());
                        }
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    /// A group has the members with which the run has named it, or else its present ones.
    async fn read_groups(&mut self, services: &Services, reader: &Reader<'_>) -> Result<()> {
        for work in self.runs.iter().rev().chain(self.tasks.values().flatten()) {
            for (group, members) in &work.groups {
                self.groups.entry(group.clone()).or_insert_with(|| members.clone());
            }
        }
        if !reader.can_view_hosts {
            return Ok(());
        }
        let steps = self.outlines.values().flat_map(|masked| &masked.outline.steps);
        let items = steps.flat_map(|step| step.instances.iter().map(|it| &it.items).chain(&step.forecast)).flatten();
        let named = items.filter_map(|item| lists::groups_in(item.hosts.as_ref()?).ok()).flatten();
        let missing = BTreeSet::from_iter(named.filter(|group| !self.groups.contains_key(*group)).map(str::to_owned));
        for group in missing.into_iter().take(MAX_GROUPS) {
            let members = hosts::in_group(services, &group).await?.into_keys().collect();
            self.groups.insert(group, members);
        }
        Ok(())
    }
}

/// Returns the work of executions, given their revisions. Only those that have changed since they were cached are read.
async fn read_works(services: &Services, listed: Vec<(Id, u64)>) -> Result<Vec<Arc<Work>>> {
    let cache = &services.table_works.0;
    let mut works = Vec::with_capacity(listed.len());
    let mut missing = Vec::new();
    for (id, revision) in listed {
        match cache.get(&id).filter(|(known, _)| *known == revision) {
            Some((_, work)) => works.push(work),
            None => missing.push(id),
        }
    }
    for ids in missing.chunks(MAX_QUERIED_IDS) {
        let query = Query::filter(Condition::IdIn(ids.to_vec()));
        let mut after = None;
        let before = budget::Budget::mark();
        while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            for execution in page {
                let work = Arc::new(Box::pin(Work::read(services, &execution)).await?);
                cache.insert(work.id, (execution.rev, work.clone()));
                works.push(work);
            }
            before.refund();
        }
    }
    Ok(works)
}

/// The work of executions with their revisions. A page that follows a run asks for its table again and again.
#[derive(Debug)]
pub(crate) struct WorkCache(Cache<Id, (u64, Arc<Work>), ByMemory>);

#[derive(Debug, Clone)]
struct ByMemory;

impl Weighter<Id, (u64, Arc<Work>)> for ByMemory {
    fn weight(&self, _: &Id, (_, work): &(u64, Arc<Work>)) -> u64 {
        work.footprint() as u64
    }
}

impl Default for WorkCache {
    fn default() -> Self {
        Self(Cache::with_weighter(ESTIMATED_ENTRIES, (budget::limits().node_memory / MEMORY_DIVISOR) as u64, ByMemory))
    }
}
