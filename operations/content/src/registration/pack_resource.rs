//! Resources of any kind that packs define, as a file or the store has them.

use api::packs::ChangedResource;
use domain::rules::RuleInput;
use domain::{Result, Services};
use model::resource::to_object;
use model::{
    Action, ActionAlias, Id, Key, Object, PackResourceKind, Policy, Resource, Route, Rule, SensorType, TriggerType,
    WebhookSettings,
};
use serde_json::{Value, json};
use store::{Condition, Query, StoreExt};

use crate::checks::TeamLimits;

/// Number of names above which all resources of a pack are read.
const MAX_QUERIED_NAMES: usize = 200;

/// Kind and name, which identify a resource in its pack.
pub type ResourceKey = (PackResourceKind, String);

#[derive(Debug, Clone)]
pub enum PackResource {
    Trigger(Box<TriggerType>),
    Sensor(Box<SensorType>),
    Action(Box<Action>),
    Rule(Box<RuleInput>),
    Alias(Box<ActionAlias>),
    Policy(Box<Policy>),
    Webhook(Box<WebhookSettings>),
    Route(Box<Route>),
}

/// Evaluates an expression with the document of a resource, whatever its kind is.
macro_rules! with_document {
    ($resource:expr, $document:ident => $value:expr) => {
        match $resource {
            PackResource::Trigger($document) => $value,
            PackResource::Sensor($document) => $value,
            PackResource::Action($document) => $value,
            PackResource::Alias($document) => $value,
            PackResource::Policy($document) => $value,
            PackResource::Webhook($document) => $value,
            PackResource::Route($document) => $value,
            PackResource::Rule(input) => {
                let $document = &input.rule;
                $value
            }
        }
    };
}

impl PackResource {
    pub const fn kind(&self) -> PackResourceKind {
        match self {
            Self::Trigger(_) => PackResourceKind::Trigger,
            Self::Sensor(_) => PackResourceKind::Sensor,
            Self::Action(_) => PackResourceKind::Action,
            Self::Rule(_) => PackResourceKind::Rule,
            Self::Alias(_) => PackResourceKind::Alias,
            Self::Policy(_) => PackResourceKind::Policy,
            Self::Webhook(_) => PackResourceKind::Webhook,
            Self::Route(_) => PackResourceKind::Route,
        }
    }

    pub fn id(&self) -> Id {
        with_document!(self, document => document.id)
    }

    pub fn name(&self) -> &str {
        with_document!(self, document => &document.name)
    }

    pub fn reference(&self) -> &str {
        with_document!(self, document => &document.reference)
    }

    pub fn file(&self) -> &str {
        with_document!(self, document => &document.metadata_file)
    }

    pub fn key(&self) -> ResourceKey {
        (self.kind(), self.name().to_owned())
    }

    pub fn to_changed(&self) -> ChangedResource {
        ChangedResource { kind: self.kind(), reference: self.reference().to_owned() }
    }

    pub fn is_enabled(&self) -> bool {
        match self {
            Self::Trigger(_) => true,
            Self::Sensor(sensor) => sensor.enabled,
            Self::Action(action) => action.enabled,
            Self::Rule(input) => input.rule.enabled,
            Self::Alias(alias) => alias.enabled,
            Self::Policy(policy) => policy.enabled,
            Self::Webhook(settings) => settings.enabled,
            Self::Route(route) => route.enabled,
        }
    }

    pub fn set_enabled(&mut self, enabled: bool) {
        match self {
            Self::Trigger(_) => {}
            Self::Sensor(sensor) => sensor.enabled = enabled,
            Self::Action(action) => action.enabled = enabled,
            Self::Rule(input) => input.rule.enabled = enabled,
            Self::Alias(alias) => alias.enabled = enabled,
            Self::Policy(policy) => policy.enabled = enabled,
            Self::Webhook(settings) => settings.enabled = enabled,
            Self::Route(route) => route.enabled = enabled,
        }
    }

    pub fn check_limits(&self, limits: &TeamLimits<'_>) -> Result<()> {
        match self {
            Self::Trigger(_) => Ok(()),
            Self::Sensor(sensor) => limits.check_pool(sensor.pool.as_deref()),
            Self::Action(action) => limits.check_pool(action.pool.as_deref()),
            Self::Rule(input) => limits.check_rule(input),
            Self::Alias(alias) => limits.check_alias(alias),
            Self::Policy(policy) => limits.check_policy(policy),
            Self::Webhook(settings) => limits.check_webhook(settings),
            Self::Route(route) => limits.check_route(route),
        }
    }

    /// Returns the path in the pack of the script or workflow that the resource runs.
    pub fn code_file(&self) -> Option<String> {
        match self {
            Self::Action(action) => Some(format!("actions/{}", action.entry_point)),
            Self::Sensor(sensor) => Some(format!("sensors/{}", sensor.artifact_uri.rsplit_once("/sensors/")?.1)),
            _ => None,
        }
    }

    /// Returns the fields by which a definition is compared with a stored resource: all but `enabled` and those that
    /// depend on where, when and by whom it was registered.
    pub fn definition(&self) -> Object {
        let mut fields = with_document!(self, document => to_object(document));
        for field in ["id", "enabled", "metadata_file", "artifact_uri", "restarted_at"] {
            fields.swap_remove(field);
        }
        if let Self::Rule(input) = self {
            fields.insert("trigger".to_owned(), json!([input.trigger_type, input.trigger_parameters]));
            if let Some(Value::Object(context)) = fields.get_mut("context") {
                context.swap_remove("user");
            }
        }
        fields
    }

    /// Returns the stored resources of a pack: at least those with these names, or all.
    pub async fn stored(services: &Services, pack: &str, names: Option<Vec<Key>>) -> Result<Vec<Self>> {
        let query = match names.filter(|names| names.len() <= MAX_QUERIED_NAMES) {
            Some(names) if names.is_empty() => return Ok(Vec::new()),
            Some(names) => Query::eq("pack", pack).and(Condition::In("name", names)),
            None => Query::eq("pack", pack),
        };
        let mut stored = find(services, &query, Self::Trigger).await?;
        stored.extend(find(services, &query, Self::Sensor).await?);
        stored.extend(find(services, &query, Self::Action).await?);
        for rule in services.store.find_all::<Rule>(&query).await? {
            let trigger = services.catalog.trigger(&rule.trigger).await?;
            let (trigger_type, trigger_parameters) =
                trigger.map(|trigger| (trigger.type_ref.clone(), trigger.parameters.clone())).unwrap_or_default();
            stored.push(Self::Rule(Box::new(RuleInput { rule: rule.doc, trigger_type, trigger_parameters })));
        }
        stored.extend(find(services, &query, Self::Alias).await?);
        stored.extend(find(services, &query, Self::Policy).await?);
        stored.extend(find(services, &query, Self::Webhook).await?);
        stored.extend(find(services, &query, Self::Route).await?);
        Ok(stored)
    }
}

async fn find<T: Resource>(
    services: &Services,
    query: &Query,
    wrap: fn(Box<T>) -> PackResource,
) -> Result<Vec<PackResource>> {
    Ok(services.store.find_all::<T>(query).await?.into_iter().map(|found| wrap(Box::new(found.doc))).collect())
}
