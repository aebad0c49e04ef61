//! Removal of a pack's resources from the store. Its files, its configuration file and its datastore keys stay.

use domain::executions::start::affected::Removal;
use domain::secrets::former_secrets;
use domain::storage::conflict_retries::ConflictRetries;
use domain::storage::transaction::Transaction;
use domain::{DomainError, Result, Services, rules};
use model::{
    Action, ActionAlias, Config, ConfigSchema, DroppedAction, Id, Pack, Policy, Resource, ResourceOrigin, Route, Rule,
    SensorOutput, SensorType, Trigger, TriggerType, WebhookSettings,
};
use store::{Condition, Query, StoreExt};

use super::{action_shares, former_actions, resource_origins};
use crate::pack_dir::SYSTEM_PACKS;

/// Deletes the resources of packs. Fails for system packs; a pack that doesn't exist has no resources.
pub async fn unload(services: &Services, packs: &[String]) -> Result<()> {
    if let Some(system) = packs.iter().find(|pack| SYSTEM_PACKS.contains(&pack.as_str())) {
        return Err(DomainError::Invalid(format!("Unregister includes an unregisterable pack - {system}.")));
    }
    for pack in packs {
        let mut retries = ConflictRetries::default();
        loop {
            let transaction = Transaction::begin(services);
            let changes = async {
                delete_resources(transaction.services(), pack).await?;
                delete_remains(transaction.services(), pack).await
            };
            if transaction.finish(Box::pin(changes).await, &mut retries).await? {
                break;
            }
        }
        after_commit(services, pack).await?;
    }
    Ok(())
}

/// Deletes a pack's resources in a transaction. Its actions, their policies and its configuration remain for cleanup tasks.
pub(crate) async fn delete_resources(services: &Services, pack: &str) -> Result<()> {
    let of_pack = Query::eq("pack", pack);
    let (policies, revision) =
        (former_actions::stored_policies(services).await?, services.catalog.revision(pack).await?);
    delete_all::<SensorType>(services, &of_pack).await?;
    for rule in services.store.find_all::<Rule>(&of_pack).await? {
        remove_rule(services, rule.id).await?;
    }
    delete_all::<Route>(services, &of_pack).await?;
    delete_all::<WebhookSettings>(services, &of_pack).await?;
    delete_all::<TriggerType>(services, &of_pack).await?;
    delete_all::<Trigger>(services, &of_pack).await?;
    delete_all::<Policy>(services, &of_pack).await?;
    delete_all::<ActionAlias>(services, &of_pack).await?;
    for action in services.store.find_all::<Action>(&of_pack).await? {
        former_actions::keep(services, &action, revision, None, &policies).await?;
        action_shares::delete(services, &action.reference).await?;
        remove::<Action>(services, action.id).await?;
    }
    former_actions::keep_for_cleanup(services, pack, &policies).await?;
    let origins = services.store.ids(ResourceOrigin::COLLECTION, &of_pack).await?;
    resource_origins::write(services, &[], &origins).await?;
    delete_all::<Pack>(services, &Query::eq("ref", pack)).await
}

/// Deletes what [`delete_resources`] leaves, in a transaction.
pub(crate) async fn delete_remains(services: &Services, pack: &str) -> Result<()> {
    let of_pack = Query::eq("pack", pack);
    for dropped in services.store.find_all::<DroppedAction>(&of_pack).await? {
        former_actions::keep_for_masking(services, &dropped.action).await?;
    }
    delete_all::<ConfigSchema>(services, &of_pack).await?;
    delete_all::<Config>(services, &of_pack).await
}

/// Ends the executions that wait for a pack that is gone, and deletes the output of its sensors.
pub(crate) async fn after_commit(services: &Services, pack: &str) -> Result<()> {
    Removal::Pack(pack).end_waiting(services).await?;
    delete_all::<SensorOutput>(services, &Query::filter(Condition::Prefix("ref", format!("{pack}.")))).await
}

pub(crate) async fn delete_all<T: Resource>(services: &Services, query: &Query) -> Result<()> {
    for found in services.store.find_all::<T>(query).await? {
        remove::<T>(services, found.doc.id()).await?;
    }
    Ok(())
}

/// Deletes a resource and publishes the change.
pub(crate) async fn remove<T: Resource>(services: &Services, id: Id) -> Result<()> {
    former_secrets::keep::<T>(services, id).await?;
    services.store.remove::<T>(id).await?;
    services.publish_change::<T>(id);
    Ok(())
}

/// Deletes a rule, if it still exists.
pub(crate) async fn remove_rule(services: &Services, id: Id) -> Result<()> {
    match rules::delete(services, id, None).await {
        Err(DomainError::NotFound(_)) => Ok(()),
        deleted => deleted,
    }
}
