//! The executions of a workflow so far: in its first run and all re-runs from tasks, at every depth.

use std::collections::{BTreeMap, BTreeSet};

use budget::Budget;
use model::execution::coverage::Coverage;
use model::execution::{Purpose, TaskPath};
use model::{Execution, Id, Status, Timestamp};
use store::{Query, StoreExt};

use crate::executions::record::ancestors::generations;
use crate::executions::record::secrets::ExecutionSecrets;
use crate::executions::show::host_results::HostResults;
use crate::executions::wait::{approval, inquiry};
use crate::secrets::masking::SecretTexts;
use crate::{DomainError, Result, Services};

/// Maximum number of executions below a workflow that can be re-run from tasks.
const MAX_TASKS: usize = 1_000_000;

#[derive(Debug, Default)]
pub(super) struct History {
    /// The executions that have represented the workflow.
    pub runs: Vec<PastRun>,
    /// Executions by the name of their task, as a re-run spells it: `deploy.check`. Oldest first.
    pub tasks: BTreeMap<String, Vec<PastTask>>,
    /// Oldest first.
    pub approvals: Vec<PastApproval>,
    /// The latest time at which each definition was used.
    pub definitions: BTreeMap<Definition, Timestamp>,
    /// By the name of a registered host.
    visits: BTreeMap<String, LatestVisits>,
}

/// The starts of the latest main task and of the latest cleanup task on a host.
#[derive(Debug, Default)]
struct LatestVisits {
    main: Option<Timestamp>,
    cleanup: Option<Timestamp>,
}

#[derive(Debug)]
pub(super) struct PastRun {
    pub id: Id,
    pub coverage: Option<Box<Coverage>>,
    pub started_at: Timestamp,
    pub requesters: Vec<String>,
    pub secrets: SecretTexts,
    pub pool: String,
    pub has_succeeded: bool,
    /// `true` if it began with renewed approvals.
    pub is_reapproved: bool,
}

#[derive(Debug)]
pub(super) struct PastTask {
    pub id: Id,
    /// The items of its [`Place`].
    pub items: Vec<u64>,
    pub started_at: Timestamp,
    pub has_succeeded: bool,
    /// `true` if it has failed, but not on all of its hosts.
    pub has_healthy_hosts: bool,
    /// The registered hosts on which it hasn't succeeded.
    pub failed_hosts: BTreeSet<String>,
}

#[derive(Debug)]
pub(super) struct PastApproval {
    pub id: Id,
    pub place: Place,
    pub started_at: Timestamp,
    pub is_approved: bool,
    /// `None` if it ended before anyone was asked.
    pub deciders: Option<Deciders>,
}

/// A task, and the items that lead to it from the outermost workflow.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub task: String,
    pub items: Vec<u64>,
}

/// The settings that say who decides an approval. Its action may require a second factor.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Deciders {
    action: String,
    users: Vec<String>,
    roles: Vec<String>,
    allows_requester: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Definition {
    Pack { name: String, revision: Id },
    Action { reference: String, snapshot: Id },
}

impl Definition {
    pub fn pack(&self) -> &str {
        match self {
            Self::Pack { name, .. } => name,
            Self::Action { reference, .. } => reference.split('.').next().unwrap_or_default(),
        }
    }
}

impl History {
    /// Reads the history of the workflow that an execution represents or represented, including later re-runs.
    pub async fn read(services: &Services, execution: Id) -> Result<Self> {
        let mut history = Self::default();
        let Some(first) = generations(services, execution).await?.pop() else { return Ok(history) };
        let (mut runs, mut count) = (BTreeSet::from([first.id]), 0);
        let mut unread = vec![(first.workflow_id(), Place::default())];
        let before = Budget::mark();
        while let Some((workflow, above)) = unread.pop() {
            let (query, mut after) = (Query::eq("workflow_execution", workflow), None);
            while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
                count += page.len();
                if count > MAX_TASKS {
                    let text = format!("A workflow with over {MAX_TASKS} executions can only be re-run as a whole.");
                    return Err(DomainError::Invalid(text));
                }
                for task in page {
                    let place = above.join(&task);
                    runs.extend(task.parent.filter(|_| above.task.is_empty()));
                    if task.action_is_workflow && task.continued().is_none() {
                        unread.push((task.workflow_id(), place.clone()));
                    }
                    history.add_task(services, &task, place).await?;
                }
                before.refund();
            }
        }
        for id in runs {
            if let Some(run) = services.store.read::<Execution>(id).await? {
                history.add_run(services, &run)?;
            }
            before.refund();
        }
        history.tasks.values_mut().for_each(|executions| executions.sort_by_key(|task| (task.started_at, task.id)));
        // Of two at the same time, the one that wasn't approved counts.
        history.approvals.sort_by_key(|approval| (approval.started_at, !approval.is_approved, approval.id));
        Ok(history)
    }

    /// Returns the latest execution of each item of a task.
    pub fn latest(&self, task: &str) -> BTreeMap<&[u64], &PastTask> {
        self.tasks.get(task).into_iter().flatten().map(|past| (&past.items[..], past)).collect()
    }

    /// Returns those of [`Self::latest`] that a re-run from the task repeats. At each level, items that have succeeded are
    /// left out if one beside them hasn't, unless their task is in `reset`.
    pub fn repeated(&self, path: &str, reset: &[String]) -> Vec<&PastTask> {
        let task = &*TaskPath::without_items(path);
        let (mut repeated, mut depth) = (Vec::from_iter(self.latest(task).into_values()), 0);
        for (level, named) in
            task.match_indices('.').map(|(end, _)| &task[..end]).chain([task]).zip(TaskPath::levels(path))
        {
            let latest = self.latest(level);
            let above = std::mem::replace(&mut depth, latest.keys().map(|items| items.len()).max().unwrap_or_default());
            let unfinished = BTreeSet::from_iter(
                latest.values().filter(|past| !past.has_succeeded).map(|past| past.items.get(..above)),
            );
            let is_left_out = |past: &PastTask| {
                let own = past.items.get(..depth).and_then(|items| latest.get(items));
                own.is_some_and(|own| own.has_succeeded) && unfinished.contains(&past.items.get(..above))
            };
            if let Some(item) = named.item {
                repeated.retain(|past| past.items.get(above).is_none_or(|own| *own == u64::from(item)));
            } else if !reset.iter().any(|name| TaskPath::without_items(name) == level) {
                repeated.retain(|past| !is_left_out(past));
            }
        }
        repeated
    }

    /// Returns the registered hosts on which these tasks, or tasks within them, have failed when they last ran.
    pub fn failed_hosts(&self, paths: &[String]) -> BTreeSet<String> {
        let named = BTreeSet::from_iter(paths.iter().map(|path| TaskPath::without_items(path)));
        let tasks = self.tasks.keys().filter(|task| named.iter().any(|outer| is_within(task, outer)));
        tasks.flat_map(|task| self.latest(task).into_values()).flat_map(|past| past.failed_hosts.clone()).collect()
    }

    /// Returns the registered hosts on which a cleanup has run after their latest main task.
    pub fn rolled_back_hosts(&self) -> BTreeSet<String> {
        let undone = self.visits.iter().filter(|(_, latest)| latest.main.is_some() && latest.cleanup >= latest.main);
        undone.map(|(name, _)| name.clone()).collect()
    }

    fn add_visits(&mut self, task: &Execution) {
        for name in task.selection.iter().flat_map(|selection| selection.hosts.keys()) {
            let visits = self.visits.entry(name.clone()).or_default();
            let latest = if task.purpose == Some(Purpose::Cleanup) { &mut visits.cleanup } else { &mut visits.main };
            *latest = Some(task.start_timestamp).max(*latest);
        }
    }

    fn add_run(&mut self, services: &Services, run: &Execution) -> Result<()> {
        self.add_revisions(run);
        self.runs.push(PastRun {
            id: run.id,
            coverage: run.coverage.clone(),
            started_at: run.start_timestamp,
            requesters: approval::requesters(run).map(str::to_owned).collect(),
            secrets: ExecutionSecrets::open(services, run)?.texts,
            pool: run.pool.to_string(),
            has_succeeded: run.status == Status::Succeeded,
            is_reapproved: run.continuation.as_ref().is_some_and(|continuation| !continuation.approvals.is_empty()),
        });
        Ok(())
    }

    async fn add_task(&mut self, services: &Services, task: &Execution, place: Place) -> Result<()> {
        if task.action_is_workflow {
            self.add_revisions(task);
        } else if task.attempt > 0 {
            self.add_visits(task);
        }
        let (action, started_at) = (task.action.clone(), task.start_timestamp);
        let hosts = match task.status {
            Status::Succeeded => HostResults::default(),
            _ => Box::pin(HostResults::read(services, task)).await?,
        };
        let past = PastTask {
            id: task.id,
            items: place.items.clone(),
            started_at,
            has_succeeded: task.status == Status::Succeeded,
            has_healthy_hosts: !hosts.succeeded.is_empty(),
            failed_hosts: hosts.unfinished,
        };
        self.tasks.entry(place.task.clone()).or_default().push(past);
        if task.runner_type != approval::RUNNER {
            // A step's own action is a part of its workflow's definition.
            if task.registered_action() == action {
                self.add_definition(
                    Definition::Action { reference: action, snapshot: task.action_snapshot },
                    started_at,
                );
            }
            return Ok(());
        }
        let asked = inquiry::read(services, task).await?;
        let deciders = task.log.iter().any(|entry| entry.status == Status::Pending).then(|| Deciders {
            action,
            users: asked.users,
            roles: asked.roles,
            allows_requester: asked.approval.is_some_and(|approval| approval.allow_requester),
        });
        let is_approved = task.status == Status::Succeeded;
        self.approvals.push(PastApproval { id: task.id, place, started_at, is_approved, deciders });
        Ok(())
    }

    fn add_revisions(&mut self, execution: &Execution) {
        for (name, &revision) in execution.pinned.iter().flat_map(|pinned| &pinned.packs) {
            self.add_definition(Definition::Pack { name: name.clone(), revision }, execution.start_timestamp);
        }
    }

    fn add_definition(&mut self, definition: Definition, used_at: Timestamp) {
        let latest = self.definitions.entry(definition).or_insert(used_at);
        *latest = used_at.max(*latest);
    }
}

/// Returns `true` for a task itself, and for the tasks of its child workflows.
pub(super) fn is_within(task: &str, outer: &str) -> bool {
    task.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

impl Place {
    /// Returns the place of a task of the workflow that runs at this place.
    fn join(&self, task: &Execution) -> Self {
        let link = task.context.task();
        let name = link.and_then(|link| link.task_name.as_deref()).or(task.context.chain_task_name());
        let name = name.unwrap_or_default();
        Self {
            task: if self.task.is_empty() { name.to_owned() } else { format!("{}.{name}", self.task) },
            items: self.items.iter().chain(link.and_then(|link| link.item_id.get())).copied().collect(),
        }
    }
}
