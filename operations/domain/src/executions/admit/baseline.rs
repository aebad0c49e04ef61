//! Records of the packs' revisions, settings and actions, with which approved work is [compared](super::changes).

use std::sync::Arc;

use model::execution::coverage::{Baseline, PackState};
use model::{Action, Execution, Id, Key, Resource as _, ResourceSnapshot};
use serde::Deserialize as _;
use serde_json::json;
use store::Query;

use super::AdmittedExecution;
use crate::rendering::fixed_settings::FixedSettings;
use crate::rendering::pack_config::{masked_settings, without_secrets};
use crate::{DomainError, Feature, Result, Services};

const MAX_PACKS: u64 = 10_000;

pub(super) fn pack_of(execution: &Execution) -> &str {
    execution.action.split('.').next().unwrap_or_default()
}

/// Returns the packs whose actions a workflow could call. An expression may name any of them.
pub(super) async fn all_packs(services: &Services) -> Result<Vec<String>> {
    let packs = services.store.distinct(Action::COLLECTION, "pack", &Query::all(), MAX_PACKS).await?;
    Ok(packs.into_iter().filter_map(|pack| if let Key::Text(pack) = pack { Some(pack) } else { None }).collect())
}

/// Returns the current settings of a registered pack, without the secret ones.
pub(super) async fn settings(services: &Services, pack: &str) -> Result<Option<Arc<ResourceSnapshot>>> {
    if let Some(fixed) = FixedSettings::in_effect(pack) {
        return Ok(Some(fixed));
    }
    let Some(settings) = masked_settings(services, pack).await? else { return Ok(None) };
    Ok(Some(Arc::new(ResourceSnapshot::new(without_secrets(services, pack, &settings).await?))))
}

/// Records the current state of packs in an execution.
pub(super) async fn attach(services: &Services, admitted: &mut AdmittedExecution, packs: Vec<String>) -> Result<()> {
    if !services.supports(Feature::APPROVAL_BASELINES) {
        return Ok(());
    }
    let mut baseline = Baseline::new();
    for pack in packs {
        let revision = services.catalog.revision(&pack).await?;
        let Some(actions) = services.catalog.action_digests(&pack).await? else { continue };
        let settings = settings(services, &pack).await?;
        let state = PackState { revision, settings: settings.as_ref().map(|known| known.id), actions: actions.id };
        baseline.insert(pack, state);
        admitted.snapshots.extend(settings.into_iter().chain([actions]));
    }
    let snapshot = ResourceSnapshot::new(json!(baseline));
    admitted.execution.coverage.get_or_insert_default().baseline = Some(snapshot.id);
    admitted.snapshots.push(Arc::new(snapshot));
    Ok(())
}

pub(super) async fn snapshot(services: &Services, id: Id) -> Result<Arc<ResourceSnapshot>> {
    let gone = || DomainError::Invalid("The record of what was approved no longer exists.".to_owned());
    services.catalog.snapshot(id).await?.ok_or_else(gone)
}

/// Returns `None` if the baseline lacks the pack.
pub(super) async fn pack_state(services: &Services, baseline: Id, pack: &str) -> Result<Option<PackState>> {
    Ok(PackState::deserialize(&snapshot(services, baseline).await?.body[pack]).ok())
}
