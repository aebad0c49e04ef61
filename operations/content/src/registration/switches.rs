//! The enabled state of resources: by their files and overrides, and in the store, where operators switch them.

use std::collections::HashMap;

use domain::rules::{self, RuleInput};
use domain::storage::conflict_retries::ConflictRetries;
use domain::{DomainError, Missing, Result, Services};
use model::pack::apply::Switch;
use model::{Action, ActionAlias, Policy, Resource, Rule, SensorType, WebhookSettings};
use serde::Deserialize;
use serde_json::Value;
use store::{Batch, Condition, Order, Query, StoreError, StoreExt};

use super::overrides::Overrides;
use crate::error::blocking;
use crate::kind::Kind;
use crate::pack_dir::{PackDir, read_object};

const SWITCHABLE: [(Kind, &model::Collection); 6] = [
    (Kind::Action, Action::COLLECTION),
    (Kind::Alias, ActionAlias::COLLECTION),
    (Kind::Policy, Policy::COLLECTION),
    (Kind::Rule, Rule::COLLECTION),
    (Kind::Sensor, SensorType::COLLECTION),
    (Kind::Webhook, WebhookSettings::COLLECTION),
];

/// The values of `enabled` in a pack's files, by kind and name.
#[derive(Debug, Default)]
pub struct Declared(HashMap<(Kind, String), bool>);

impl Declared {
    /// Reads the files. Invalid ones define nothing; registration reports them.
    pub async fn read(dir: PackDir) -> Result<Self> {
        let reading = blocking(move || {
            let mut declared = HashMap::new();
            for (kind, _) in SWITCHABLE {
                for path in dir.metadata_files(kind.plural()) {
                    let Ok(file) = budget::wait::compute_blocking(|| read_object(&path)) else { continue };
                    let name = file.get(if kind == Kind::Sensor { "class_name" } else { "name" });
                    let enabled = file.get("enabled").and_then(Value::as_bool).unwrap_or(kind != Kind::Rule);
                    declared.extend(name.and_then(Value::as_str).map(|name| ((kind, name.to_owned()), enabled)));
                }
            }
            Ok(Self(declared))
        });
        Ok(reading.await?)
    }

    pub fn get(&self, kind: Kind, name: &str) -> Option<bool> {
        self.0.get(&(kind, name.to_owned())).copied()
    }
}

/// The fields that all of these kinds of resources have.
#[derive(Debug, Deserialize)]
pub struct StoredState {
    pub name: String,
    enabled: bool,
}

pub async fn stored_states(services: &Services, pack: &str) -> Result<Vec<(Kind, StoredState)>> {
    let mut states = Vec::new();
    for (kind, collection) in SWITCHABLE {
        let documents = services.store.find(collection, &Query::eq("pack", pack).order(Order::Asc("name"))).await?;
        states.extend(documents.iter().filter_map(|row| Some((kind, serde_json::from_str(&row.body).ok()?))));
    }
    Ok(states)
}

/// The files of a pack with its overrides, before or after a run.
pub type Side<'a> = (&'a Declared, &'a Overrides);

#[derive(Debug, Default)]
pub struct Comparison {
    /// Current states that differ from what the files and overrides have said so far.
    pub switched: Vec<Switch>,
    /// Those that are disabled, and whose value the run doesn't change.
    pub kept: Vec<Switch>,
    /// States to which the run sets the others that differ.
    pub changed: Vec<Switch>,
}

/// Returns `true` if only an operator has disabled a resource: its files and overrides enable it before and after a change.
pub const fn is_switched_off(is_enabled: bool, declared_before: bool, declared_after: bool) -> bool {
    !is_enabled && declared_before && declared_after
}

pub fn compare(pack: &str, stored: &[(Kind, StoredState)], before: Side<'_>, after: Side<'_>) -> Comparison {
    let mut comparison = Comparison::default();
    for &(kind, StoredState { ref name, enabled }) in stored {
        let switch =
            |enabled| Switch { pack: pack.to_owned(), kind: kind.name().to_owned(), name: name.clone(), enabled };
        let value = |(files, overrides): Side<'_>| {
            let overridden = overrides.enabled(kind, name);
            Some((overridden.unwrap_or(files.get(kind, name)?), overridden.is_some()))
        };
        let Some((old, was_overridden)) = value(before) else { continue };
        if enabled != old {
            comparison.switched.push(switch(enabled));
        }
        let Some((new, is_overridden)) = value(after).filter(|(new, _)| *new != enabled) else { continue };
        // A new override counts as a change even if it repeats the file: it is the way to enable a resource from Git.
        if !is_switched_off(enabled, old, new) || (is_overridden && !was_overridden) {
            comparison.changed.push(switch(new));
        } else {
            comparison.kept.push(switch(false));
        }
    }
    comparison
}

/// Enables or disables a resource of a kind that can be overridden, if it still exists.
pub async fn set(services: &Services, switch: &Switch) -> Result<()> {
    let query = Query::eq("pack", switch.pack.as_str()).and(Condition::Eq("name", switch.name.as_str().into()));
    let enabled = switch.enabled;
    match Kind::parse(&switch.kind) {
        Some(Kind::Action) => update(services, &query, |action: &mut Action| action.enabled = enabled).await,
        Some(Kind::Alias) => update(services, &query, |alias: &mut ActionAlias| alias.enabled = enabled).await,
        Some(Kind::Sensor) => update(services, &query, |sensor: &mut SensorType| sensor.enabled = enabled).await,
        Some(Kind::Rule) => set_rule(services, &query, enabled).await,
        _ => Err(DomainError::Internal(format!("a {} can't be overridden", switch.kind))),
    }
}

async fn update<T: Resource>(services: &Services, query: &Query, change: impl Fn(&mut T) + Send) -> Result<()> {
    let mut retries = ConflictRetries::default();
    while let Some(mut stored) = services.store.find_first::<T>(query).await? {
        change(&mut stored.doc);
        let mut batch = Batch::new();
        batch.update(&stored);
        if retries.commit(&*services.store, batch, StoreError::is_stale).await? {
            services.publish_change::<T>(stored.id());
            break;
        }
    }
    Ok(())
}

async fn set_rule(services: &Services, query: &Query, enabled: bool) -> Result<()> {
    let mut retries = ConflictRetries::default();
    while let Some(stored) = services.store.find_first::<Rule>(query).await? {
        let missing = || Missing::TriggerOfRule(stored.trigger.clone());
        let trigger = services.catalog.trigger(&stored.trigger).await?.ok_or_else(missing)?;
        let input = RuleInput {
            rule: Rule { enabled, ..stored.doc.clone() },
            trigger_type: trigger.type_ref.clone(),
            trigger_parameters: trigger.parameters.clone(),
        };
        match rules::replace(services, stored.id, Some(stored.rev), input).await {
            Err(error @ DomainError::Superseded(_)) => retries.on_conflict(error)?,
            outcome => return outcome.map(drop),
        }
    }
    Ok(())
}

/// Names the resource, as in `rule shop.order`.
pub fn describe(switch: &Switch) -> String {
    format!("{} {}.{}", switch.kind, switch.pack, switch.name)
}
