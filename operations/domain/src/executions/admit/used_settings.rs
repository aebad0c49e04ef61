//! The settings with which the main tasks of an approved workflow have run.
//!
//! After a renewal, some tasks may have reached other machines than the rest. A cleanup can use only one version of the
//! settings. It gets the first, and a workflow that doesn't succeed names the tasks that have used another.

use std::collections::{BTreeMap, BTreeSet};

use model::execution::coverage::{Baseline, Consent};
use model::{Execution, Id, Resource as _};
use serde::Deserialize as _;
use serde_json::{Value, json};
use store::{Order, Query, StoreExt};

use super::consents;
use crate::executions::basis::baseline::{self, pack_of};
use crate::executions::show::failure::MIXED_SETTINGS;
use crate::executions::wait::inquiry;
use crate::{DomainError, Result, Services};

const MAX_NAMED_TASKS: usize = 10;
const MAX_EARLIER_RUNS: usize = 100;

/// Returns the snapshots of the approved settings, for each pack that has several.
async fn versions(services: &Services, consents: &[Consent]) -> Result<BTreeMap<String, BTreeSet<Id>>> {
    let mut found = BTreeMap::<String, BTreeSet<Id>>::new();
    for consent in consents {
        let Some(snapshot) = services.catalog.snapshot(consent.baseline).await? else { continue };
        for (pack, state) in Baseline::deserialize(&snapshot.body).unwrap_or_default() {
            found.entry(pack).or_default().extend(state.settings);
        }
    }
    found.retain(|_, snapshots| snapshots.len() > 1);
    Ok(found)
}

/// The main tasks below a workflow that have started with approved settings of a pack, depth first.
struct Uses<'a> {
    services: &'a Services,
    pack: &'a str,
    approved: &'a BTreeSet<Id>,
    /// The next one is last.
    unvisited: Vec<Id>,
}

impl Uses<'_> {
    async fn enter(&mut self, workflow: Id) -> Result<()> {
        let tasks = Query::eq("parent", workflow).order(Order::Asc("start_timestamp"));
        let tasks = self.services.store.ids(Execution::COLLECTION, &tasks).await?;
        self.unvisited.extend(tasks.into_iter().rev());
        Ok(())
    }

    /// Returns the snapshot of the next task's settings, and the task's name.
    async fn next(&mut self) -> Result<Option<(Id, String)>> {
        let before = budget::Budget::mark();
        while let Some(id) = self.unvisited.pop() {
            let found = Box::pin(self.visit(id)).await?;
            before.refund();
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    async fn visit(&mut self, id: Id) -> Result<Option<(Id, String)>> {
        let Some(task) = self.services.store.read::<Execution>(id).await? else { return Ok(None) };
        if task.attempt == 0 || task.is_cleanup_task() || inquiry::is_inquiry(&task) {
            return Ok(None);
        }
        if task.action_is_workflow {
            self.enter(id).await?;
            // Its tasks read the settings anew.
            if pack_of(&task) == self.pack {
                return Ok(None);
            }
        }
        let used = match baseline::admitted(self.services, &task, self.pack).await {
            // The snapshot has been deleted.
            Err(DomainError::Invalid(_)) => None,
            read => read?,
        };
        let name = task.context.task().and_then(|link| link.task_name.as_deref()).unwrap_or(&task.action);
        Ok(used.filter(|id| self.approved.contains(id)).map(|id| (id, name.to_owned())))
    }
}

/// Returns the first of several approved versions of a pack's settings that a workflow has used. A re-run that has used
/// none cleans up after the run that it continues.
pub(super) async fn first(services: &Services, mut run: Id, consents: &[Consent], pack: &str) -> Result<Option<Id>> {
    let Some(approved) = versions(services, consents).await?.remove(pack) else { return Ok(None) };
    let mut uses = Uses { services, pack, approved: &approved, unvisited: Vec::new() };
    for _ in 0..MAX_EARLIER_RUNS {
        uses.enter(run).await?;
        if let Some((snapshot, _)) = uses.next().await? {
            return Ok(Some(snapshot));
        }
        let Some(earlier) = services.store.read::<Execution>(run).await?.and_then(|run| run.continued()) else { break };
        run = earlier;
    }
    Ok(None)
}

/// Returns an entry of a workflow's `errors` for each pack whose settings it has used in several versions.
pub async fn errors(services: &Services, workflow: &Execution) -> Result<Vec<Value>> {
    let (consents, mut errors) = (consents::renewed(services, workflow).await?, Vec::new());
    for (pack, approved) in versions(services, &consents).await? {
        let mut uses = Uses { services, pack: &pack, approved: &approved, unvisited: Vec::new() };
        uses.enter(workflow.id).await?;
        let (mut first, mut others) = (None, BTreeSet::new());
        while let Some((snapshot, task)) = uses.next().await? {
            if *first.get_or_insert(snapshot) != snapshot {
                others.insert(task);
            }
        }
        if !others.is_empty() {
            let more = if others.len() > MAX_NAMED_TASKS { " and others" } else { "" };
            let tasks = Vec::from_iter(others.into_iter().take(MAX_NAMED_TASKS)).join(", ");
            let message = format!(
                "The settings of pack \"{pack}\" changed midway, and a cleanup uses the original ones. Check the tasks \
                 that ran with the new ones: {tasks}{more}."
            );
            errors.push(json!({"type": "error", "message": message, "data": {MIXED_SETTINGS: pack}}));
        }
    }
    Ok(errors)
}
