//! `st2 apply`: brings packs, their configurations and overrides, keys and roles to the state that a manifest describes.
//!
//! A request is stored as a run ([`enqueue`]), so it doesn't depend on its client. One node at a time holds the `lease`
//! on one run (`worker`). It compares the manifest with the installation (`plan`), and stores a journal with its first
//! change. From the journal, any node can roll the run back or complete it (`transaction`).

mod lease;
mod plan;
mod rollback;
mod settings;
mod transaction;
mod validation;
mod worker;

use std::time::Duration;

use api::apply::ApplyInput;
use domain::{DomainError, Feature, Result, Services};
use model::pack::apply::{ApplyStatus, Switch};
use model::{ApplyRun, Id, Versioned};
use serde_json::json;
use store::{Query, StoreExt};
pub use worker::run_worker;

use crate::kind::Kind;

const MAX_QUEUED_RUNS: u64 = 32;
/// Time after which a queued run fails instead of starting, because nobody expects it any more.
const MAX_QUEUE_TIME: Duration = Duration::from_secs(3600);

#[derive(Debug)]
pub struct NewRun {
    pub id: Id,
    /// An administrator.
    pub user: String,
    pub input: ApplyInput,
    pub dry_run: bool,
}

/// Checks a manifest as far as that needs no packs, and queues its run.
pub async fn enqueue(services: &Services, new: NewRun) -> Result<ApplyRun> {
    let NewRun { id, user, input, dry_run } = new;
    services.require(Feature::APPLY)?;
    validation::check(&input).map_err(DomainError::invalid)?;
    if services.store.count_all::<ApplyRun>(&with_status(ApplyStatus::Queued)).await? >= MAX_QUEUED_RUNS {
        let text = format!("{MAX_QUEUED_RUNS} runs are already queued. Try again later.");
        return Err(DomainError::Conflict { text, existing: None });
    }
    let run = ApplyRun {
        id,
        name: input.manifest.name().to_owned(),
        user,
        created_at: services.now(),
        status: ApplyStatus::Queued,
        dry_run,
        request: Some(json!(input)),
        node: None,
        plan: None,
        journal: None,
        error: None,
    };
    services.store.insert_or_ignore(&run).await?;
    services.publish_change::<ApplyRun>(id);
    Ok(run)
}

/// Returns the kinds that a run registers. Configurations come from the manifest, not from the files of some node.
fn registered_kinds() -> Vec<Kind> {
    Kind::IN_PACKS.into_iter().filter(|kind| *kind != Kind::Config).collect()
}

fn with_status(status: ApplyStatus) -> Query {
    Query::eq("status", status.as_str())
}

/// Returns the run that a node has started and not completed.
async fn active_run(services: &Services) -> Result<Option<Versioned<ApplyRun>>> {
    Ok(services.store.find_first::<ApplyRun>(&Query::eq("active", true)).await?)
}

/// Returns `true` while the store has settings that may still be rolled back.
pub(crate) async fn has_uncommitted_changes(services: &Services) -> Result<bool> {
    Ok(services.store.count_all::<ApplyRun>(&with_status(ApplyStatus::Applying)).await? > 0)
}

/// Returns `true` while a run installs the pack or rolls it back. Nothing else may complete its registration then.
pub(crate) async fn is_changing(services: &Services, pack: &str) -> Result<bool> {
    Ok(pinned_switches(services, pack).await?.is_some())
}

/// Returns the states that a registration of the pack has to preserve, if a run is changing the pack.
pub(crate) async fn pinned_switches(services: &Services, pack: &str) -> Result<Option<Vec<Switch>>> {
    let Some(Versioned { doc: run, .. }) = active_run(services).await? else { return Ok(None) };
    let step = run.journal.and_then(|journal| journal.packs.into_iter().find(|step| step.pack == pack));
    Ok(step.map(|step| if run.status == ApplyStatus::RollingBack { step.switched } else { step.kept }))
}
