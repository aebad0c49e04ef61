//! Actions as running workflows see them.
//!
//! A workflow runs the actions of its own pack as the revision that it started with defines them. Actions of other packs
//! are the registered ones, and those that were dropped since it started.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use domain::executions::admit::is_dropped_enabled;
use domain::executions::record::unfinished;
use domain::{DomainError, Result, Services};
use model::{Action, ActionAlias, DroppedAction, Execution, Id, PinnedRevisions, Policy, Resource, Rule, Timestamp};
use quick_cache::sync::Cache;
use store::{Condition, Query, StoreExt};

use super::pack_registration::PackRegistration;
use super::pack_resource::PackResource;
use super::upsert::upsert;
use crate::kind::Kind;
use crate::pack_dir::PackDir;
use crate::revisions::activation;

const MAX_CACHED_REVISIONS: usize = 32;
const PAGE_SIZE: u64 = 500;

/// Minimum time for which a dropped action is kept, for executions of it that haven't started yet.
const MIN_RETENTION: Duration = Duration::from_secs(24 * 3600);

type ActionsByRef = Arc<HashMap<String, Action>>;

/// Actions of former revisions. A revision's id is the hash of its files, so entries never become stale.
static DEFINED: LazyLock<Cache<Id, ActionsByRef>> = LazyLock::new(|| Cache::new(MAX_CACHED_REVISIONS));

/// The action of a task, and the revisions with which its execution runs.
#[derive(Debug)]
pub struct TaskAction {
    /// `None` if there is no such action.
    pub former: Option<Arc<Action>>,
    pub pinned: Box<PinnedRevisions>,
    /// Its pack was removed, so only a cleanup may run it.
    pub is_removed: bool,
}

impl TaskAction {
    /// Has the revisions of the workflow, and no action yet.
    pub fn of_workflow(workflow: &Execution) -> Self {
        let unpinned = || Box::new(PinnedRevisions { since: workflow.start_timestamp, packs: BTreeMap::new() });
        Self { former: None, pinned: workflow.pinned.clone().unwrap_or_else(unpinned), is_removed: false }
    }
}

/// Resolves the ref of an action for a task of `workflow`. An action that a user has deleted or disabled is so for
/// running workflows too. `approved` is the revision of the action's pack to use, unless the workflow has one.
pub async fn resolve(
    services: &Services,
    workflow: &Execution,
    reference: &str,
    approved: Option<Id>,
) -> Result<TaskAction> {
    let mut task = TaskAction::of_workflow(workflow);
    let pack = reference.split('.').next().unwrap_or_default();
    if let Some(revision) = approved {
        task.pinned.packs.entry(pack.to_owned()).or_insert(revision);
    }
    let (latest, dropped) = match services.catalog.action(reference).await? {
        Some(action) => (action, None),
        None => {
            let dropped = services.store.find_first::<DroppedAction>(&Query::eq("ref", reference)).await?;
            let Some((cutoff, dropped)) = dropped.and_then(|dropped| Some((dropped.cutoff()?, dropped.doc))) else {
                return Ok(task);
            };
            task.is_removed = dropped.removed_at.is_some();
            let enabled = Box::pin(is_dropped_enabled(services, &dropped)).await?;
            (Arc::new(Action { enabled, ..dropped.action }), Some((cutoff, dropped.revision)))
        }
    };
    if let Some(&revision) = task.pinned.packs.get(pack)
        && (dropped.is_some() || services.catalog.revision_of(&latest).await? != Some(revision))
    {
        if let Some(action) = Box::pin(defined(services, pack, revision)).await?.get(reference) {
            task.former = Some(Arc::new(Action { id: latest.id, enabled: latest.enabled, ..action.clone() }));
            return Ok(task);
        }
        // It was created through the API, or by another revision.
        task.pinned.packs.remove(pack);
    }
    if let Some((dropped_at, revision)) = dropped {
        if dropped_at < task.pinned.since {
            return Ok(task);
        }
        task.pinned.packs.extend(revision.map(|revision| (pack.to_owned(), revision)));
    }
    task.former = Some(latest);
    Ok(task)
}

/// Returns the last revision with the files of an action that was dropped after an execution of it was requested.
pub async fn last_revision(services: &Services, action: &Action) -> Result<Option<Id>> {
    let dropped = services.store.find_first::<DroppedAction>(&Query::eq("ref", action.reference.as_str())).await?;
    Ok(dropped.filter(|dropped| dropped.action.id == action.id).and_then(|dropped| dropped.revision))
}

/// Returns the actions that the files of a revision define; none if it is no longer stored.
async fn defined(services: &Services, pack: &str, revision: Id) -> Result<ActionsByRef> {
    let Some(path) = activation::unpacked(services, pack, revision).await? else {
        tracing::warn!(pack, %revision, "a workflow continues with the current revision, because its own is gone");
        return Ok(Arc::default());
    };
    let read = async {
        let run = PackRegistration::read(services, PackDir { name: pack.to_owned(), path }, None).await?;
        let mut actions = HashMap::new();
        for file in run.files.resources.get(&Kind::Action).into_iter().flatten() {
            tokio::task::consume_budget().await;
            if let Some(PackResource::Action(action)) = run.define(Kind::Action, file).unwrap_or_default().pop() {
                actions.insert(action.reference.clone(), *action);
            }
        }
        Ok::<_, DomainError>(Arc::new(actions))
    };
    DEFINED.get_or_insert_async(&revision, read).await
}

pub(super) async fn stored_policies(services: &Services) -> Result<Vec<Policy>> {
    Ok(services.store.find_all::<Policy>(&Query::all()).await?.into_iter().map(|policy| policy.doc).collect())
}

/// Keeps an action that is about to be removed for the workflows that are running, with those of the `former` policies
/// that no longer cover it.
pub(crate) async fn keep(
    services: &Services,
    action: &Action,
    revision: Option<Id>,
    renamed_to: Option<String>,
    former: &[Policy],
) -> Result<()> {
    let (id, dropped_at) = (Id::fresh(services.now()), services.now());
    let policies = lost_policies(services, action, former).await?;
    let dropped =
        DroppedAction { id, action: action.clone(), revision, dropped_at, removed_at: None, renamed_to, policies };
    upsert(services, &Query::eq("ref", action.reference.as_str()), dropped).await
}

async fn lost_policies(services: &Services, action: &Action, former: &[Policy]) -> Result<Vec<Policy>> {
    let mut lost = Vec::new();
    for policy in former {
        if policy.covers(&action.reference)
            && services.store.read::<Policy>(policy.id).await?.is_none_or(|now| !now.covers(&action.reference))
        {
            lost.push(policy.clone());
        }
    }
    Ok(lost)
}

/// Leaves the dropped actions of a removed pack to cleanup tasks.
pub(super) async fn keep_for_cleanup(services: &Services, pack: &str, former: &[Policy]) -> Result<()> {
    for mut stored in services.store.find_all::<DroppedAction>(&Query::eq("pack", pack)).await? {
        let dropped = &mut stored.doc;
        (dropped.removed_at, dropped.dropped_at) = (dropped.cutoff(), Timestamp::from_micros(0));
        let lost = lost_policies(services, &dropped.action, former).await?;
        dropped.policies.retain(|kept| lost.iter().all(|policy| policy.id != kept.id));
        dropped.policies.extend(lost);
        services.store.update(stored).await?;
    }
    Ok(())
}

/// Keeps the definition of an action that a user deletes, if rules or aliases use it: it tells which of their parameters
/// are secret. No workflow can call it.
pub async fn keep_for_masking(services: &Services, action: &Action) -> Result<()> {
    let query = Query::eq("ref", action.reference.as_str());
    if !is_referenced(services, action).await? {
        return super::unregister::delete_all::<DroppedAction>(services, &query).await;
    }
    let (id, dropped_at) = (Id::fresh(services.now()), Timestamp::from_micros(0));
    upsert(
        services,
        &query,
        DroppedAction {
            id,
            action: action.clone(),
            revision: None,
            dropped_at,
            removed_at: None,
            renamed_to: None,
            policies: Vec::new(),
        },
    )
    .await
}

async fn is_referenced(services: &Services, action: &Action) -> Result<bool> {
    let rules = Query::eq("action", action.reference.as_str());
    Ok(services.store.count_up_to(Rule::COLLECTION, &rules, 1).await? > 0
        || services
            .store
            .find_all::<ActionAlias>(&Query::all())
            .await?
            .iter()
            .any(|alias| alias.action_ref == action.reference))
}

pub(crate) fn running_workflows_of(pack: &str) -> Query {
    unfinished::workflows().and(Condition::Prefix("action", format!("{pack}.")))
}

/// Returns `true` while the cleanup of a workflow may call an action of a removed pack.
pub(crate) async fn may_serve_cleanup(services: &Services, pack: &str) -> Result<bool> {
    if services.store.count_up_to(Execution::COLLECTION, &running_workflows_of(pack), 1).await? > 0 {
        return Ok(true);
    }
    let dropped = services.store.find_all::<DroppedAction>(&Query::eq("pack", pack)).await?;
    let Some(removed_at) = dropped.iter().filter_map(|dropped| dropped.removed_at).max() else { return Ok(false) };
    let older = unfinished::able_to_clean_up().and(Condition::Le("start_timestamp", removed_at.into()));
    Ok(services.store.count_up_to(Execution::COLLECTION, &older, 1).await? > 0)
}

/// Deletes the dropped actions of a pack that no running workflow, rule or alias needs. Returns the revisions of those
/// that workflows can call.
pub(crate) async fn prune(services: &Services, pack: &str) -> Result<BTreeSet<Id>> {
    let mut revisions = BTreeSet::new();
    for dropped in services.store.find_all::<DroppedAction>(&Query::eq("pack", pack)).await? {
        let cutoff = dropped.cutoff().unwrap_or(dropped.dropped_at);
        let older = unfinished::workflows().and(Condition::Le("start_timestamp", cutoff.into()));
        if services.store.count_up_to(Execution::COLLECTION, &older, 1).await? > 0 {
            revisions.extend(dropped.revision);
        } else if cutoff.saturating_add(MIN_RETENTION) < services.now()
            && !is_referenced(services, &dropped.action).await?
        {
            services.store.remove::<DroppedAction>(dropped.id).await?;
        }
    }
    Ok(revisions)
}

/// Returns the revisions of a pack that unfinished executions may need.
pub(crate) async fn revisions_in_use(services: &Services, pack: &str) -> Result<BTreeSet<Id>> {
    let mut revisions = prune(services, pack).await?;
    let of_pack = Condition::Prefix("action", format!("{pack}."));
    let query = unfinished::with_status(unfinished::statuses()).and(of_pack).limit(PAGE_SIZE);
    let (mut after, before) = (None, budget::Budget::mark());
    while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
        revisions.extend(page.iter().filter_map(|execution| execution.pinned.as_ref()?.packs.get(pack)));
        before.refund();
    }
    Ok(revisions)
}
