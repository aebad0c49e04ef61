//! Stores the configurations and overrides that a node finds in read-only directories, such as mounted ConfigMaps.

use std::path::Path;

use domain::storage::conflict_retries::ConflictRetries;
use domain::storage::transaction::Transaction;
use domain::{DomainError, Feature, Result, Services};
use model::pack::apply::Switch;
use model::pack::overrides::{GLOBAL, OverrideValues};
use model::{Config, ConfigSchema, Id, Object, Pack, PackOverrides};
use store::{Query, StoreExt};

use crate::error::blocking;
use crate::pack_dir::{PackDir, is_pack_ref, read_object};
use crate::registration::config_sync::has_uncommitted_changes;
use crate::registration::overrides::{Overrides, stored};
use crate::registration::switches::{self, Declared};
use crate::registration::upsert::upsert;
use crate::revisions::activation;
use crate::{Kind, checks, configure};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileOutcome {
    Applied,
    /// The configuration is stored for a pack that isn't installed, and has to be checked once it is.
    AwaitingPack,
    /// The file has to be applied again, for this reason.
    Waiting(&'static str),
}

pub const NOT_INSTALLED: &str = "the pack isn't installed (use `st2 pack install` or `st2 pack register`)";

/// A rollback would undo what is stored meanwhile.
const DURING_APPLY: FileOutcome = FileOutcome::Waiting("`st2 apply` is running");

async fn read(pack: &str, file: &Path) -> Result<Object> {
    if pack != GLOBAL && !is_pack_ref(pack) {
        return Err(DomainError::Invalid(format!("\"{pack}\" is not a valid pack name")));
    }
    let file = file.to_owned();
    blocking(move || Ok(budget::wait::compute_blocking(|| read_object(&file)))).await?.map_err(DomainError::invalid)
}

pub async fn is_installed(services: &Services, pack: &str) -> Result<bool> {
    Ok(services.store.count_all::<Pack>(&Query::eq("ref", pack)).await? > 0)
}

/// Replaces a pack's configuration with the content of a file. It is stored even before the pack is installed, so that
/// the pack's first action or sensor has it, whichever node registers the pack.
pub async fn apply_config(services: &Services, pack: &str, file: &Path) -> Result<FileOutcome> {
    let values = read(pack, file).await?;
    if has_uncommitted_changes(services).await? {
        return Ok(DURING_APPLY);
    }
    if !is_installed(services, pack).await? {
        // Without the pack's schema, the API of older nodes would show the secrets.
        if !services.supports(Feature::CONFIGS_WITHOUT_PACK) {
            return Ok(FileOutcome::Waiting(NOT_INSTALLED));
        }
        configure(services, pack, values, None).await?;
        return Ok(FileOutcome::AwaitingPack);
    }
    let query = Query::eq("pack", pack);
    let schema = services.store.find_first::<ConfigSchema>(&query).await?.map(|schema| schema.doc.attributes);
    let complete = checks::complete_config(&schema.unwrap_or_default(), &values);
    let complete = complete.map_err(|error| error.without_value(pack, &format!("{pack}.yaml")))?;
    // Registering a pack adds the schema's defaults to its stored values, which isn't a change.
    let has_defaults = services.store.find_first::<Config>(&query).await?.is_some_and(|old| old.values == complete);
    configure(services, pack, if has_defaults { complete } else { values }, None).await?;
    Ok(FileOutcome::Applied)
}

/// Replaces the overrides of a pack, or the global ones, and enables or disables the resources that this affects.
/// Without a file, it removes them.
pub async fn apply_overrides(services: &Services, pack: &str, file: Option<&Path>) -> Result<FileOutcome> {
    let content = match file {
        Some(file) => read(pack, file).await?,
        None => Object::new(),
    };
    let values: OverrideValues =
        serde_json::from_value(content.into()).map_err(|error| DomainError::Invalid(error.to_string()))?;
    if pack == GLOBAL && Overrides::new(OverrideValues::default(), values.clone()).exceptions().next().is_some() {
        return Err(DomainError::Invalid("exceptions belong in the file of their pack".to_owned()));
    }
    if has_uncommitted_changes(services).await? {
        return Ok(DURING_APPLY);
    }
    let former = stored(services, pack).await?.unwrap_or_default();
    if former == values {
        return Ok(FileOutcome::Applied);
    }
    let affected = if pack == GLOBAL { Query::all() } else { Query::eq("ref", pack) };
    let mut changed = Vec::new();
    for installed in services.store.find_all::<Pack>(&affected).await? {
        let name = installed.reference.as_str();
        let unchanged = stored(services, if pack == GLOBAL { name } else { GLOBAL }).await?.unwrap_or_default();
        let [before, after] = [&former, &values].map(|changed| match pack {
            GLOBAL => Overrides::new(changed.clone(), unchanged.clone()),
            _ => Overrides::new(unchanged.clone(), changed.clone()),
        });
        changed.extend(plan_switches(services, name, &before, &after).await?);
    }
    let overrides = PackOverrides { id: Id::fresh(services.now()), pack: pack.to_owned(), values };
    let mut retries = ConflictRetries::default();
    loop {
        let transaction = Transaction::begin(services);
        for switch in &changed {
            switches::set(transaction.services(), switch).await?;
        }
        let outcome = upsert(transaction.services(), &Query::eq("pack", pack), overrides.clone()).await;
        if transaction.finish(outcome, &mut retries).await? {
            return Ok(FileOutcome::Applied);
        }
    }
}

/// Returns the new states of the resources whose override changes. The others keep the state that users gave them.
async fn plan_switches(services: &Services, pack: &str, before: &Overrides, after: &Overrides) -> Result<Vec<Switch>> {
    let Some(path) = activation::directory(services, pack).await? else {
        tracing::warn!(pack, "this node lacks the pack's files; its overrides apply from its next registration");
        return Ok(Vec::new());
    };
    let declared = Declared::read(PackDir { name: pack.to_owned(), path }).await?;
    for (kind, name) in after.exceptions().filter(|(kind, name)| declared.get(*kind, name).is_none()) {
        tracing::warn!(pack, kind = kind.name(), name, "an override names a resource that the pack doesn't define");
    }
    let states = switches::stored_states(services, pack).await?;
    let mut changed = switches::compare(pack, &states, (&declared, before), (&declared, after)).changed;
    changed.retain(|Switch { kind, name, .. }| {
        Kind::parse(kind).is_some_and(|kind| before.enabled(kind, name) != after.enabled(kind, name))
    });
    Ok(changed)
}
