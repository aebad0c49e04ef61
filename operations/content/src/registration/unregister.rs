//! Removal of a pack's resources from the store. Its files, its configuration file and its datastore keys stay.

use domain::secrets::former_secrets;
use domain::{DomainError, Result, Services, rules};
use model::{
    Action, ActionAlias, Config, ConfigSchema, DroppedAction, Id, Pack, Policy, Resource, ResourceOrigin, Rule,
    SensorOutput, SensorType, Trigger, TriggerType, WebhookSettings,
};
use store::{Condition, Query, StoreExt};

use super::former_actions::keep_for_masking;
use super::resource_origins;
use crate::pack_dir::SYSTEM_PACKS;

/// Deletes the resources of packs. Fails for system packs; a pack that doesn't exist has no resources.
pub async fn unload(services: &Services, packs: &[String]) -> Result<()> {
    if let Some(system) = packs.iter().find(|pack| SYSTEM_PACKS.contains(&pack.as_str())) {
        return Err(DomainError::Invalid(format!("Unregister includes an unregisterable pack - {system}.")));
    }
    for pack in packs {
        let of_pack = Query::eq("pack", pack.as_str());
        // Sensors and rules come first, so that nothing starts actions that are being deleted.
        delete_all::<SensorType>(services, &of_pack).await?;
        delete_all::<SensorOutput>(services, &Query::filter(Condition::Prefix("ref", format!("{pack}.")))).await?;
        for rule in services.store.find_all::<Rule>(&of_pack).await? {
            remove_rule(services, rule.id).await?;
        }
        delete_all::<WebhookSettings>(services, &of_pack).await?;
        delete_all::<TriggerType>(services, &of_pack).await?;
        delete_all::<Trigger>(services, &of_pack).await?;
        delete_all::<Policy>(services, &of_pack).await?;
        delete_all::<ActionAlias>(services, &of_pack).await?;
        for dropped in services.store.find_all::<DroppedAction>(&of_pack).await? {
            keep_for_masking(services, &dropped.action).await?;
        }
        for action in services.store.find_all::<Action>(&of_pack).await? {
            keep_for_masking(services, &action).await?;
            remove::<Action>(services, action.id).await?;
        }
        let origins = services.store.ids(ResourceOrigin::COLLECTION, &of_pack).await?;
        resource_origins::write(services, &[], &origins).await?;
        delete_all::<ConfigSchema>(services, &of_pack).await?;
        delete_all::<Config>(services, &of_pack).await?;
        delete_all::<Pack>(services, &Query::eq("ref", pack.as_str())).await?;
    }
    Ok(())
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
