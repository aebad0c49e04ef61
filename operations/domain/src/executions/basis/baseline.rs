//! Records of the packs' revisions, settings and actions, with which approved work is compared.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::execution::coverage::{Consent, PackState};
use model::{Action, Execution, Id, Key, Resource as _, ResourceSnapshot};
use serde::Deserialize as _;
use store::Query;

use crate::rendering::fixed_settings::PackSettings;
use crate::rendering::pack_config::{masked_settings, without_secrets};
use crate::{DomainError, Result, Services};

const MAX_PACKS: u64 = 10_000;

pub(crate) fn pack_of(execution: &Execution) -> &str {
    execution.action.split('.').next().unwrap_or_default()
}

/// Returns the packs whose actions a workflow could call. An expression may name any of them.
pub(crate) async fn all_packs(services: &Services) -> Result<Vec<String>> {
    let packs = services.store.distinct(Action::COLLECTION, "pack", &Query::all(), MAX_PACKS).await?;
    Ok(packs.into_iter().filter_map(|pack| if let Key::Text(pack) = pack { Some(pack) } else { None }).collect())
}

/// Returns the current settings of a registered pack, without the secret ones.
pub(crate) async fn settings(services: &Services, pack: &str) -> Result<Option<Arc<ResourceSnapshot>>> {
    let Some(settings) = masked_settings(services, PackSettings::current(pack)).await? else { return Ok(None) };
    Ok(Some(Arc::new(ResourceSnapshot::new(without_secrets(services, pack, &settings).await?))))
}

pub(crate) async fn snapshot(services: &Services, id: Id) -> Result<Arc<ResourceSnapshot>> {
    let gone = || DomainError::Invalid("The record of what was approved no longer exists.".to_owned());
    services.catalog.snapshot(id).await?.ok_or_else(gone)
}

/// Returns `None` if the baseline lacks the pack.
pub(crate) async fn pack_state(services: &Services, baseline: Id, pack: &str) -> Result<Option<PackState>> {
    Ok(PackState::deserialize(&snapshot(services, baseline).await?.body[pack]).ok())
}

pub(crate) fn is_version_of(one: &Consent, other: &Consent) -> bool {
    (one.approval, one.holder) == (other.approval, other.holder)
}

/// Returns a consent and its renewals, in order.
pub(crate) fn versions(all: &[Consent], consent: &Consent) -> Vec<Consent> {
    all.iter().filter(|other| is_version_of(other, consent)).copied().collect()
}

/// Returns the consents without their renewals.
pub(crate) fn originals(all: &[Consent]) -> Vec<Consent> {
    let mut seen = BTreeSet::new();
    all.iter().filter(|consent| seen.insert((consent.approval, consent.holder))).copied().collect()
}

/// Returns the snapshot of a pack's settings at an execution's admission, if it has recorded them.
pub(crate) async fn admitted(services: &Services, execution: &Execution, pack: &str) -> Result<Option<Id>> {
    let Some(own) = execution.coverage.as_ref().and_then(|coverage| coverage.baseline) else { return Ok(None) };
    Ok(pack_state(services, own, pack).await?.and_then(|state| state.settings))
}

/// Returns the snapshots of a pack's settings that a consent and its renewals among `all` have approved, in order.
pub(crate) async fn history(services: &Services, all: &[Consent], consent: &Consent, pack: &str) -> Result<Vec<Id>> {
    let mut approved = Vec::new();
    for version in versions(all, consent) {
        approved.extend(pack_state(services, version.baseline, pack).await?.and_then(|state| state.settings));
    }
    Ok(approved)
}

/// Returns the latest settings that all approvals cover. An approval that shares none with those before it is left
/// out: no task has started under it.
pub(crate) async fn agreed(services: &Services, all: &[Consent], pack: &str) -> Result<Option<Id>> {
    let mut shared = Vec::new();
    for consent in originals(all) {
        let approved = history(services, all, &consent, pack).await?;
        if shared.is_empty() {
            shared = approved;
        } else if shared.iter().any(|id| approved.contains(id)) {
            shared.retain(|id| approved.contains(id));
        }
    }
    Ok(shared.pop())
}
