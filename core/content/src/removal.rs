//! Removal of the resources that a pack has dropped.
//!
//! Resources that react to events are replaced by their successors in one commit, so that a renamed one is never there
//! twice, and never missing. Actions and trigger types go last, when no resource of the pack uses them any more.

use std::collections::BTreeMap;

use domain::rules::{self, RuleInput};
use domain::{DomainError, Result, Services};
use model::{Action, ConfigSchema, Id, Resource, SensorOutput, Trigger, TriggerType};
use store::{Batch, Query, StoreError};

use crate::former_actions;
use crate::kind::Kind;
use crate::pack_resource::PackResource;
use crate::registration_plan::RegistrationPlan;
use crate::unregister::{all, remove, remove_rule};

/// Removes the dropped resources of a kind, before that kind is registered.
pub async fn before(services: &Services, plan: &RegistrationPlan, kind: Kind) -> Result<()> {
    macro_rules! select {
        ($list:ident, $variant:ident) => {
            Vec::from_iter(plan.$list.iter().filter_map(|resource| match resource {
                PackResource::$variant(document) => Some(&**document),
                _ => None,
            }))
        };
    }
    match kind {
        Kind::Rule => exchange_rules(services, select!(dropped, Rule), select!(added, Rule)).await,
        Kind::Alias => exchange(services, select!(dropped, Alias), select!(added, Alias)).await,
        Kind::Policy => exchange(services, select!(dropped, Policy), select!(added, Policy)).await,
        Kind::Webhook => exchange(services, select!(dropped, Webhook), select!(added, Webhook)).await,
        // A new sensor needs its trigger types first.
        Kind::Sensor => exchange(services, select!(dropped, Sensor), Vec::new()).await,
        _ => Ok(()),
    }
}

/// Removes the other dropped resources, after all kinds are registered. `revision` has their files.
pub async fn after(services: &Services, plan: &RegistrationPlan, revision: Option<Id>) -> Result<()> {
    if !plan.dropped.is_empty() {
        former_actions::prune(services, &plan.pack).await?;
    }
    for resource in &plan.dropped {
        let reference = resource.reference();
        match resource {
            PackResource::Action(action) => {
                former_actions::keep(services, action, revision).await?;
                remove::<Action>(services, action.id).await?;
            }
            PackResource::Trigger(trigger_type) => {
                all::<Trigger>(services, &Query::eq("type", reference)).await?;
                remove::<TriggerType>(services, trigger_type.id).await?;
            }
            PackResource::Sensor(_) => all::<SensorOutput>(services, &Query::eq("ref", reference)).await?,
            _ => {}
        }
        tracing::info!(kind = resource.kind().as_str(), reference, "removed, because no file defines it any more");
    }
    match plan.dropped_schema {
        Some(schema) => remove::<ConfigSchema>(services, schema).await,
        None => Ok(()),
    }
}

async fn exchange<T: Resource>(services: &Services, old: Vec<&T>, new: Vec<&T>) -> Result<()> {
    if old.is_empty() {
        return Ok(());
    }
    let mut batch = Batch::new();
    for document in &old {
        batch.delete::<T>(document.id(), None);
    }
    for document in &new {
        batch.insert(*document);
    }
    match services.store.commit(batch).await {
        Ok(_) => old.iter().chain(&new).for_each(|document| services.publish_change::<T>(document.id())),
        // The registration adds the new ones one by one, and reports those that it can't.
        Err(StoreError::Duplicate { .. } | StoreError::TooLarge { .. }) => {
            for document in old {
                remove::<T>(services, document.id()).await?;
            }
        }
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

async fn exchange_rules(services: &Services, old: Vec<&RuleInput>, new: Vec<&RuleInput>) -> Result<()> {
    let mut by_trigger: BTreeMap<&str, (&RuleInput, Vec<Id>)> = BTreeMap::new();
    for input in old {
        by_trigger.entry(&input.rule.trigger).or_insert((input, Vec::new())).1.push(input.rule.id);
    }
    for (first, ids) in by_trigger.into_values() {
        let mut successors = new.clone();
        successors
            .retain(|new| new.trigger_type == first.trigger_type && new.trigger_parameters == first.trigger_parameters);
        match rules::exchange(services, &ids, &successors).await {
            // As above, the registration reports these.
            Ok(()) | Err(DomainError::Invalid(_) | DomainError::Store(StoreError::TooLarge { .. })) => {}
            Err(error) => return Err(error),
        }
        for id in ids {
            remove_rule(services, id).await?;
        }
    }
    Ok(())
}
