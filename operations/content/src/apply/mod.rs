//! `st2 apply`: brings packs, their configurations and overrides, keys and roles to the state that a manifest describes.
//!
//! A request is stored as a run ([`enqueue`]), so it doesn't depend on its client. One node at a time holds the lease
//! on one run (`worker`). It compares the manifest with the installation (`plan`), and commits all of it as one change,
//! with a journal from which any node can complete the run (`transaction`).

mod legacy_runs;
mod plan;
mod settings;
mod transaction;
mod validation;
mod worker;

use std::time::Duration;

use api::apply::ApplyInput;
use domain::{DomainError, Feature, Result, Services};
use model::pack::apply::ApplyStatus;
use model::{ApplyRun, Id, Versioned, shorten};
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
    pub user: String,
    /// The team that the user maintains; `None` for an administrator.
    pub team: Option<String>,
    pub input: ApplyInput,
    pub dry_run: bool,
}

/// Checks a manifest as far as that needs no packs, and queues its run.
pub async fn enqueue(services: &Services, new: NewRun) -> Result<ApplyRun> {
    let NewRun { id, user, team, input, dry_run } = new;
    services.require(Feature::APPLY)?;
    if input.strict.is_some() {
        services.require(Feature::STRICT_APPLY)?;
    }
    if team.is_some() || !input.manifest.teams.is_empty() {
        services.require(Feature::TEAMS)?;
    }
    validation::check(&input)
        .map_err(|error| DomainError::Invalid(shorten::message(&error.to_string()).into_owned()))?;
    if services.store.count_all::<ApplyRun>(&with_status(ApplyStatus::Queued)).await? >= MAX_QUEUED_RUNS {
        let text = format!("{MAX_QUEUED_RUNS} runs are already queued. Try again later.");
        return Err(DomainError::Conflict { text, existing: None });
    }
    let run = ApplyRun {
        id,
        name: input.manifest.name().to_owned(),
        user,
        team,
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
