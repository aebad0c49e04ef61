//! Dispatch of trigger instances, and registration of trigger types.

pub mod cause;
pub mod ownership;
pub mod redundancy_changes;
pub mod webhook_rejections;
pub mod webhooks;

use std::sync::Arc;

use model::resource::stored_json::{MAX_INPUT_DEPTH, is_deeper};
use model::schema::{MASK, validate};
use model::{Id, InstanceStatus, Json, Object, Timestamp, Trigger, TriggerInstance, TriggerType, Versioned};
use serde_json::{Value, json};
use store::{Batch, Condition, Fence, Query, StoreExt, WriteOutcome};

use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{DomainError, Feature, Missing, Result, Services};

/// Trigger that is dispatched for completed executions.
pub const ACTION_TRIGGER: &str = "core.st2.generic.actiontrigger";
/// Trigger that is dispatched for the notifications in an action's `notify`.
pub const NOTIFY_TRIGGER: &str = "core.st2.generic.notifytrigger";
/// Trigger that is dispatched once for each run that has failed for good.
pub const FAILURE_TRIGGER: &str = "core.st2.execution.failed";
/// Trigger that is dispatched when a rule matches an event, but can't start its action.
pub const RULE_FAILURE_TRIGGER: &str = "core.st2.rule.failed";
/// Trigger that is dispatched for a tick that has no successful run by the time that its rule expects.
pub const LATE_TRIGGER: &str = "core.st2.rule.late";
/// Trigger that is dispatched at the times in a waiting approval's `remind`.
pub const REMINDER_TRIGGER: &str = "core.st2.approval.reminder";
/// Trigger that is dispatched when the cluster can't lose another machine, and when that has ended.
pub const REDUNDANCY_TRIGGER: &str = "core.st2.cluster.redundancy";

/// Maximum depth of a payload: that of input, and one level for a webhook's `body`.
const MAX_PAYLOAD_DEPTH: usize = MAX_INPUT_DEPTH + 1;

#[derive(Debug, Clone, Default)]
pub struct NewTriggerInstance {
    /// Ref of the trigger.
    pub trigger: String,
    /// An object, or null.
    pub payload: Json,
    pub occurrence_time: Timestamp,
    /// Id derived from the cause; random if absent. If an instance with this id exists, nothing is dispatched.
    pub id: Option<Id>,
    /// `{id_?, trace_tag?}`.
    pub trace_context: Option<Object>,
    /// Validate the payload against the trigger type's schema (webhooks, sensors).
    pub validate: bool,
    /// Fence of the duty under which the event is dispatched (timers).
    pub fence: Option<Fence>,
    /// The only rule that receives the event.
    pub only_rule: Option<Id>,
}

/// Stores a trigger instance and enqueues it for the rules engine. Returns `None` if an instance with this id exists.
///
/// Fails with [`DomainError::NotFound`] for an unknown trigger, with [`DomainError::Invalid`] for an invalid payload.
pub async fn dispatch(
    services: &Services,
    event: NewTriggerInstance,
) -> Result<Option<Arc<Versioned<TriggerInstance>>>> {
    let mut stored = dispatch_all(services, vec![event]).await?;
    Ok(stored.pop().flatten())
}

/// Like [`dispatch`], for several events in one commit. The first event's fence applies to all.
pub async fn dispatch_all(
    services: &Services,
    events: Vec<NewTriggerInstance>,
) -> Result<Vec<Option<Arc<Versioned<TriggerInstance>>>>> {
    let mut batch = Batch { fence: events.first().and_then(|event| event.fence.clone()), ..Batch::new() };
    let mut instances = Vec::with_capacity(events.len());
    for event in events {
        let instance = instance_of(services, event).await?;
        batch.insert_or_ignore(&instance);
        instances.push(instance);
    }
    let applied = services.store.commit(batch).await?;
    let mut stored = Vec::with_capacity(instances.len());
    for (instance, applied) in instances.into_iter().zip(applied) {
        if applied == WriteOutcome::AlreadyExists {
            stored.push(None);
            continue;
        }
        let instance = Arc::new(Versioned { rev: 1, doc: instance });
        services.enqueue_instance(instance.clone()).await;
        stored.push(Some(instance));
    }
    Ok(stored)
}

pub(crate) async fn instance_of(services: &Services, event: NewTriggerInstance) -> Result<TriggerInstance> {
    let Some(trigger) = services.catalog.trigger(&event.trigger).await? else {
        return Err(Missing::Trigger(event.trigger).into());
    };
    let mut parts = event.trace_context.iter().flat_map(Object::values);
    if event.payload.is_deeper(MAX_PAYLOAD_DEPTH) || parts.any(|part| is_deeper(part, MAX_PAYLOAD_DEPTH)) {
        let text = format!("The event is nested more than {MAX_PAYLOAD_DEPTH} levels deep: send such a value as text.");
        return Err(DomainError::InvalidField { field: "payload".to_owned(), text });
    }
    if event.validate {
        check_payload(services, &trigger, &event.payload).await?;
    }
    let id = event.id.unwrap_or_else(|| Id::fresh(services.now()));
    let payload = if event.payload.is_null() { Json::from(json!({})) } else { event.payload };
    let instance = pending_instance(services, id, &event.trigger, payload, event.occurrence_time, event.trace_context);
    let team = ownership::team_of_subject(services, &instance).await?;
    Ok(TriggerInstance { team, only_rule: event.only_rule, ..instance })
}

/// Creates an instance of a trigger that is known to exist. The caller stores it, and then enqueues it with
/// [`Services::enqueue_instance`].
pub fn pending_instance(
    services: &Services,
    id: Id,
    trigger: &str,
    payload: impl Into<Json>,
    occurrence_time: Timestamp,
    trace_context: Option<Object>,
) -> TriggerInstance {
    TriggerInstance {
        id,
        trigger: trigger.to_owned(),
        payload: payload.into(),
        occurrence_time: occurrence_time.to_millis_precision(),
        status: InstanceStatus::Pending,
        trace_context,
        check_at: Some(services.now().saturating_add(services.settings.redrive_after)),
        failure_reason: None,
        caused_by: cause::current_cause(),
        only_rule: None,
        started_by: None,
        team: None,
    }
}

/// Reads the payload of a built-in trigger. Returns `None` for one of another form, which an administrator can dispatch.
pub(crate) fn payload<T: serde::de::DeserializeOwned>(instance: &TriggerInstance) -> Option<T> {
    serde_json::from_value(instance.payload.clone().into_value()).ok()
}

async fn check_payload(services: &Services, trigger: &Trigger, payload: &Json) -> Result<()> {
    // The trigger type has StackStorm's schema, which allows no text as the body.
    if trigger.type_ref == Trigger::WEBHOOK_TYPE
        && payload.get("body").is_some_and(|body| !body.is_large() && body.value().is_string())
    {
        return Ok(());
    }
    let trigger_type = services.catalog.trigger_type(&trigger.type_ref).await?;
    let schema = trigger_type.map(|found| found.payload_schema.clone()).filter(|schema| !schema.is_empty());
    let Some(Err(error)) = schema.map(|schema| validate(&Value::Object(schema), &payload.value())) else {
        return Ok(());
    };
    if !services.settings.validate_trigger_payload {
        tracing::warn!(trigger = trigger.reference, %error, "payload does not match the trigger type's schema");
        return Ok(());
    }
    Err(DomainError::Invalid(format!(
        "Trigger payload validation failed and validation is enabled, not dispatching a trigger \"{}\" ({}): \
         {error}",
        trigger.reference,
        pycompat::to_repr(&payload.value())
    )))
}

/// Creates or replaces a trigger type. If it has no parameters, its trigger, which has the same name, is created too.
///
/// An existing type keeps its id. If nothing has changed, nothing is written. Fails with [`DomainError::Superseded`] if
/// the type doesn't have the expected revision.
pub async fn register_type(
    services: &Services,
    expected: Option<u64>,
    mut trigger_type: TriggerType,
) -> Result<Versioned<TriggerType>> {
    let mut races = ConflictRetries::default();
    loop {
        let old = services.store.find_first::<TriggerType>(&Query::eq("ref", trigger_type.reference.as_str())).await?;
        if expected.is_some() && expected != old.as_ref().map(|old| old.rev) {
            let text = "The trigger type was changed by another request at the same time.";
            return Err(DomainError::Superseded(text.to_owned()));
        }
        if let Some(old) = &old {
            trigger_type.id = old.id;
        }
        let mut batch = Batch::new();
        let mut rev = old.as_ref().map_or(0, |old| old.rev);
        if old.as_ref().is_none_or(|old| old.doc != trigger_type) {
            batch.put(old.as_ref(), &trigger_type);
            rev += 1;
        }
        let mut shadow = None;
        if trigger_type.parameters_schema.is_empty()
            && find_trigger(services, &trigger_type.reference, &Object::new()).await?.is_none()
        {
            let trigger = Trigger::new(&trigger_type, trigger_type.name.clone(), Object::new(), services.now());
            batch.insert(&trigger);
            shadow = Some(trigger);
        }
        if batch.is_empty() {
            return Ok(Versioned { rev, doc: trigger_type });
        }
        if races.commit(&*services.store, batch, is_overtaken).await? {
            services.publish_change::<TriggerType>(trigger_type.id);
            if let Some(trigger) = shadow {
                services.publish_change::<Trigger>(trigger.id);
            }
            return Ok(Versioned { rev, doc: trigger_type });
        }
    }
}

/// Returns the existing trigger of this type with equal parameters, or `None` if a rule would have to create it.
pub async fn find_trigger(
    services: &Services,
    type_ref: &str,
    parameters: &Object,
) -> Result<Option<Versioned<Trigger>>> {
    let hash = model::trigger::parameters_hash(parameters);
    let query = Query::eq("type", type_ref).and(Condition::Eq("parameters_hash", hash.into()));
    Ok(services.store.find_first::<Trigger>(&query).await?)
}

/// Trigger types whose parameters are always validated, regardless of the settings.
const SYSTEM_TYPES: [&str; 4] =
    ["core.st2.webhook", "core.st2.IntervalTimer", "core.st2.DateTimer", "core.st2.CronTimer"];

/// Validates parameters against the trigger type's schema, and those of timers also as a schedule.
pub fn check_parameters(services: &Services, trigger_type: &TriggerType, parameters: &Object) -> Result<()> {
    let system = SYSTEM_TYPES.contains(&trigger_type.reference.as_str());
    if !system && !services.settings.validate_trigger_parameters {
        return Ok(());
    }
    check_parameter_values(trigger_type, parameters)?;
    if system && parameters.contains_key(model::trigger::timer::CatchUp::PARAMETER) {
        services.require(Feature::TIMER_CATCH_UP)?;
    }
    if system && parameters.contains_key(model::trigger::timer::DAYLIGHT_SAVING) {
        services.require(Feature::DAYLIGHT_SAVING)?;
    }
    if system && let Some(line) = parameters.get(model::trigger::timer::CRONTAB) {
        services.require(Feature::CRONTAB)?;
        if line.as_str().is_some_and(model::trigger::timer::has_long_step) {
            services.require(Feature::LONG_CRONTAB_STEPS)?;
        }
        if line.as_str().is_some_and(model::trigger::timer::has_reversed_range) {
            services.require(Feature::REVERSED_CRONTAB_RANGES)?;
        }
    }
    Ok(())
}

/// The part of [`check_parameters`] that needs no installation.
pub fn check_parameter_values(trigger_type: &TriggerType, parameters: &Object) -> Result<()> {
    if !trigger_type.parameters_schema.is_empty() {
        let schema = Value::Object(trigger_type.parameters_schema.clone());
        validate(&schema, &Value::Object(parameters.clone()))
            .map_err(|error| DomainError::Invalid(error.to_string()))?;
    }
    model::trigger::timer::check(&trigger_type.reference, parameters).map_err(DomainError::invalid)
}

/// Returns `true` if the lower-case name of a header suggests that its value is a credential.
pub fn is_credential_header(name: &str) -> bool {
    ["authorization", "cookie", "token", "secret", "api-key", "password"].iter().any(|part| name.contains(part))
}

/// Masks the credentials in the headers of a webhook's payload. Rules get them in clear: some compare them.
pub fn mask_credentials(payload: &mut Json) {
    for place in ["headers", "headers_lower"] {
        let Some(mut headers) = payload.get(place).and_then(Json::into_fields) else { continue };
        for (name, value) in &mut headers {
            if is_credential_header(&name.to_lowercase()) {
                *value = MASK.into();
            }
        }
        payload.insert(place, headers);
    }
}
