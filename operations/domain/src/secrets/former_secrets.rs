//! Keeps the secrets in configurations, rules and aliases masked when the schema that marks them changes.
//!
//! Their places are recorded before each change of the schema. A place is forgotten at the first change at which no stored
//! value uses it.

use model::{Action, ActionAlias, Config, ConfigSchema, FormerSecrets, Id, Object, Resource, Rule};
use store::{Batch, Query, StoreExt};

use crate::secrets::declared::{mask_config, mask_declared};
use crate::secrets::masking::SecretTexts;
use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{Result, Services};

/// Records which stored values a resource marks as secret. Call it before replacing or deleting the resource. Only
/// actions and configuration schemas mark any.
pub async fn keep<T: Resource>(services: &Services, id: Id) -> Result<()> {
    if T::COLLECTION.name == Action::COLLECTION.name {
        Box::pin(keep_parameters(services, id)).await
    } else if T::COLLECTION.name == ConfigSchema::COLLECTION.name {
        Box::pin(keep_settings(services, id)).await
    } else {
        Ok(())
    }
}

async fn keep_settings(services: &Services, schema: Id) -> Result<()> {
    let Some(schema) = services.store.read::<ConfigSchema>(schema).await? else { return Ok(()) };
    // Without a stored configuration nothing is forgotten: its file outlasts the removal of the pack.
    let of_pack = Query::eq("pack", schema.pack.as_str());
    let Some(config) = services.store.find_first::<Config>(&of_pack).await? else { return Ok(()) };
    let mask = |values: &Object| mask_config(Some(&schema.doc), None, values);
    record(services, FormerSecrets::id_of_config(&schema.pack), &[config.doc.values], mask).await
}

async fn keep_parameters(services: &Services, action: Id) -> Result<()> {
    let Some(action) = services.store.read::<Action>(action).await? else { return Ok(()) };
    let rules = services.store.find_all::<Rule>(&Query::eq("action", action.reference.as_str())).await?;
    let mut stored: Vec<Object> = rules.into_iter().map(|rule| rule.doc.action.parameters).collect();
    for alias in services.store.find_all::<ActionAlias>(&Query::all()).await? {
        if alias.action_ref == action.reference {
            stored.push(alias.doc.immutable_parameters);
        }
    }
    let runner = services.catalog.runner_type(&action.runner_type).await?;
    let schemas = [Some(&action.parameters), runner.as_ref().map(|runner| &runner.runner_parameters)];
    let mask = |values: &Object| mask_declared(schemas, values).unwrap_or_else(|| values.clone());
    record(services, FormerSecrets::id_of_action(&action.reference), &stored, mask).await
}

/// Replaces a record with the places of `stored` that it or the outgoing schema's `mask` hides.
async fn record(services: &Services, id: Id, stored: &[Object], mask: impl Fn(&Object) -> Object) -> Result<()> {
    let mut conflicts = ConflictRetries::default();
    loop {
        let (old, mut new) = (services.store.read::<FormerSecrets>(id).await?, FormerSecrets::new(id));
        for values in stored {
            let mut masked = mask(values);
            if let Some(old) = &old {
                old.mask(&mut masked);
            }
            new.add_hidden(&masked, values);
        }
        let mut batch = Batch::new();
        match &old {
            None if new.is_empty() => return Ok(()),
            Some(old) if old.doc == new => return Ok(()),
            Some(old) if new.is_empty() => _ = batch.delete::<FormerSecrets>(id, Some(old.rev)),
            _ => _ = batch.put(old.as_ref(), &new),
        }
        if conflicts.commit(&*services.store, batch, is_overtaken).await? {
            return Ok(());
        }
    }
}

/// Returns the texts of those parameters that an earlier definition of the action marked as secret.
pub(crate) async fn in_parameters(services: &Services, action: &str, parameters: &Object) -> Result<SecretTexts> {
    let mut texts = SecretTexts::default();
    if let Some(former) = services.catalog.former_secrets(FormerSecrets::id_of_action(action)).await? {
        let mut masked = parameters.clone();
        former.mask(&mut masked);
        texts.add_hidden(&masked.into(), &parameters.clone().into());
    }
    Ok(texts)
}
