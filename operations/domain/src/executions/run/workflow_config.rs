//! The configuration of a pack, as its workflows and action chains read it.

use model::{Execution, Id, Object, OwnedPrincipal};
use store::StoreExt;

use super::attempt_secrets::placeholders_for;
use crate::executions::admit::settings;
use crate::executions::record::secrets::store_texts;
use crate::rendering::fixed_settings::FixedSettings;
use crate::rendering::pack_config::{
    config_references, config_secrets, limited_config_context, pack_config_with, reads_secrets, without_unset,
};
use crate::{Result, Services};

/// Returns the configuration for a workflow, and masks its secrets in the execution from now on. `authors` are those whom
/// roles limit.
pub async fn workflow_config(
    services: &Services,
    workflow: &Execution,
    fixed: &FixedSettings,
    authors: &[OwnedPrincipal],
) -> Result<Object> {
    let pack = workflow.action.split('.').next().unwrap_or_default();
    let user = workflow.context.principal().unwrap_or(services.system_user());
    if !reads_secrets(services, pack, authors).await? {
        return limited_config_context(services, fixed.of(pack), user, authors).await;
    }
    let external =
        placeholders_for(services, workflow.id, pack, &config_references(services, fixed.of(pack)).await?).await?;
    let config = pack_config_with(services, fixed.of(pack), user, &external).await?;
    store_texts(services, workflow.id, &config_secrets(services, pack, &config).await?).await?;
    Ok(without_unset(config, workflow.behavior))
}

/// Returns `true` if the configuration of a workflow has secrets.
pub async fn has_secrets(services: &Services, workflow: &Execution, config: &Object) -> Result<bool> {
    let pack = workflow.action.split('.').next().unwrap_or_default();
    Ok(!config_secrets(services, pack, config).await?.is_empty())
}

/// Like [`workflow_config`], for the input of the next tasks. Also returns the snapshot of the settings, with which these
/// tasks have to be admitted.
pub async fn config_for_tasks(
    services: &Services,
    workflow: &Execution,
    authors: &[OwnedPrincipal],
    is_cleanup: bool,
) -> Result<(Object, Option<Id>)> {
    let pack = workflow.action.split('.').next().unwrap_or_default();
    let fixed = Box::pin(settings::for_tasks(services, Some(workflow), pack, is_cleanup)).await?;
    let snapshot = fixed.0.get(pack).cloned();
    if let Some(new) = snapshot.as_ref().filter(|snapshot| !services.catalog.has_snapshot(snapshot.id)) {
        services.store.insert_or_ignore(&**new).await?;
        services.catalog.snapshot_stored(new);
    }
    Ok((Box::pin(workflow_config(services, workflow, &fixed, authors)).await?, snapshot.map(|snapshot| snapshot.id)))
}
