//! Backup of a pack's resources while another revision of it is registered. If that fails they are restored, including
//! the changes that people had made.

use std::collections::HashMap;

use domain::rules::{self, RuleInput};
use domain::storage::conflict_retries::ConflictRetries;
use domain::storage::transaction::Transaction;
use domain::{Result, Services, triggers};
use model::{
    Action, ActionAlias, Config, ConfigSchema, Id, Pack, Policy, Resource, ResourceOrigin, Rule, SensorType, Trigger,
    TriggerType, WebhookSettings,
};
use store::{Condition, Query, StoreExt};

use crate::registration::config_sync;
use crate::registration::unregister;
use crate::registration::upsert::{Upsert, upsert};

#[derive(Debug)]
pub struct RegistrationBackup {
    pack: String,
    rows: Vec<Pack>,
    sensors: Vec<SensorType>,
    /// Rules, with what creates their triggers again, which may be gone by then.
    rules: Vec<RuleInput>,
    trigger_types: Vec<TriggerType>,
    triggers: Vec<Trigger>,
    origins: Vec<ResourceOrigin>,
    policies: Vec<Policy>,
    webhooks: Vec<WebhookSettings>,
    aliases: Vec<ActionAlias>,
    actions: Vec<Action>,
    schemas: Vec<ConfigSchema>,
    configs: Vec<Config>,
}

impl RegistrationBackup {
    /// Reads the current resources; a pack that isn't registered has none.
    pub async fn read(services: &Services, pack: &str) -> Result<Self> {
        let of_pack = Query::eq("pack", pack);
        let mut rules = Vec::new();
        for rule in all::<Rule>(services, &of_pack).await? {
            if let Some(trigger) = services.catalog.trigger(&rule.trigger).await? {
                let (trigger_type, trigger_parameters) = (trigger.type_ref.clone(), trigger.parameters.clone());
                rules.push(RuleInput { rule, trigger_type, trigger_parameters });
            }
        }
        Ok(Self {
            pack: pack.to_owned(),
            rows: all(services, &Query::eq("ref", pack)).await?,
            sensors: all(services, &of_pack).await?,
            rules,
            trigger_types: all(services, &of_pack).await?,
            triggers: all(services, &of_pack).await?,
            origins: all(services, &of_pack).await?,
            policies: all(services, &of_pack).await?,
            webhooks: all(services, &of_pack).await?,
            aliases: all(services, &of_pack).await?,
            actions: all(services, &of_pack).await?,
            schemas: all(services, &of_pack).await?,
            configs: all(services, &of_pack).await?,
        })
    }

    /// Restores the resources, and removes any others of the pack, in one transaction.
    pub async fn restore(&self, services: &Services) -> Result<()> {
        let mut retries = ConflictRetries::default();
        loop {
            let transaction = Transaction::begin(services);
            let outcome = Box::pin(self.write_back(transaction.services())).await;
            if transaction.finish(outcome, &mut retries).await? {
                return Ok(());
            }
        }
    }

    async fn write_back(&self, services: &Services) -> Result<()> {
        let of_pack = Query::eq("pack", self.pack.as_str());
        back(services, &of_pack, &self.sensors).await?;
        self.trigger_types_back(services, &of_pack).await?;
        back(services, &of_pack, &self.actions).await?;
        // The other rules go afterwards, so that the triggers that they share stay.
        self.rules_back(services).await?;
        for rule in all::<Rule>(services, &of_pack).await? {
            if self.rules.iter().all(|kept| kept.rule.reference != rule.reference) {
                unregister::remove_rule(services, rule.id).await?;
            }
        }
        back(services, &of_pack, &self.policies).await?;
        back(services, &of_pack, &self.webhooks).await?;
        back(services, &of_pack, &self.aliases).await?;
        back(services, &of_pack, &self.origins).await?;
        back(services, &of_pack, &self.schemas).await?;
        // The file that was registered may still be being edited, so it must not be replaced by what is restored.
        if all::<Config>(services, &of_pack).await? != self.configs {
            config_sync::mark_locally_edited(services, &self.pack).await;
        }
        back(services, &of_pack, &self.configs).await?;
        back(services, &Query::eq("ref", self.pack.as_str()), &self.rows).await
    }

    async fn trigger_types_back(&self, services: &Services, of_pack: &Query) -> Result<()> {
        for now in all::<TriggerType>(services, of_pack).await? {
            if self.trigger_types.iter().all(|kept| kept.id != now.id) {
                unregister::remove::<TriggerType>(services, now.id).await?;
            }
        }
        // Triggers with parameters are created and removed with the rules that use them.
        for trigger in all::<Trigger>(services, of_pack).await? {
            if trigger.parameters.is_empty() && self.triggers.iter().all(|kept| kept.id != trigger.id) {
                unregister::remove::<Trigger>(services, trigger.id).await?;
            }
        }
        for kept in &self.triggers {
            if kept.parameters.is_empty() && services.store.insert_or_ignore(kept).await? {
                services.publish_change::<Trigger>(kept.id);
            }
        }
        for kept in &self.trigger_types {
            triggers::register_type(services, None, kept.clone()).await?;
        }
        Ok(())
    }

    async fn rules_back(&self, services: &Services) -> Result<()> {
        for kept in &self.rules {
            match services.store.find_first::<Rule>(&Query::eq("ref", kept.rule.reference.as_str())).await? {
                None => drop(rules::create_with_id(services, kept.rule.id, kept.clone()).await?),
                Some(now) if now.doc == kept.rule => {}
                Some(now) => drop(rules::replace(services, now.id, None, kept.clone()).await?),
            }
        }
        Ok(())
    }
}

async fn all<T: Resource>(services: &Services, query: &Query) -> Result<Vec<T>> {
    Ok(services.store.find_all::<T>(query).await?.into_iter().map(|found| found.doc).collect())
}

/// Removes those resources that `query` finds but the backup lacks, and restores the others.
async fn back<T: Upsert>(services: &Services, query: &Query, kept: &[T]) -> Result<()> {
    let mut pending: HashMap<Id, &T> = kept.iter().map(|kept| (kept.id(), kept)).collect();
    for now in all::<T>(services, query).await? {
        match pending.get(&now.id()) {
            None => unregister::remove::<T>(services, now.id()).await?,
            Some(kept) if **kept == now => drop(pending.remove(&now.id())),
            Some(_) => {}
        }
    }
    for (id, kept) in pending {
        upsert(services, &Query::filter(Condition::IdIn(vec![id])), kept.clone()).await?;
    }
    Ok(())
}
