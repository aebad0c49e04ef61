//! Rules and their triggers, which change together.
//!
//! A rule, its trigger and the trigger's number of rules change in one commit. A trigger with parameters exists exactly
//! as long as a rule uses it, enabled or not. A change of only that number isn't published: it would restart timers.

pub mod flow_control;
pub mod jobs;
pub mod matching;
pub mod route_events;
pub mod stopped_timers;
pub mod trials;

use api::executions::ExecutionParameters;
use expr::criteria::CompiledCriteria;
use model::schema::{MASK, restore};
use model::{Action, DroppedAction, FormerSecrets, Id, Invocation, Object, Rule, RuleBreaker, Trigger, Versioned};
use serde_json::Value;
use store::{Batch, Query, StoreError, StoreExt};

use crate::executions::record::mask::masked_parameters;
use crate::rules::flow_control::keys::start_watching;
use crate::storage::conflict_retries::ConflictRetries;
use crate::triggers::{
    FAILURE_TRIGGER, LATE_TRIGGER, REDUNDANCY_TRIGGER, REMINDER_TRIGGER, RULE_FAILURE_TRIGGER, check_parameters,
    find_trigger,
};
use crate::{DomainError, Feature, Result, Services};

/// A rule as given by the API or a pack.
#[derive(Debug, Clone)]
pub struct RuleInput {
    /// Gets its id and its trigger when it is stored.
    pub rule: Rule,
    /// Ref of the trigger type; its parameters follow.
    pub trigger_type: String,
    pub trigger_parameters: Object,
}

/// Stores a new rule. The same commit creates its trigger or increments the trigger's number of rules.
pub async fn create(services: &Services, input: RuleInput) -> Result<Rule> {
    create_with_id(services, Id::fresh(services.now()), input).await
}

/// Like [`create`], but with a given id, such as the one that the rule had before it was deleted.
pub async fn create_with_id(services: &Services, id: Id, input: RuleInput) -> Result<Rule> {
    let mut races = ConflictRetries::default();
    loop {
        let (rule, mut trigger) = draft(services, &input, None).await?;
        let rule = Rule { id, ..rule };
        stopped_timers::restart(services, &rule, &mut trigger).await?;
        let mut batch = Batch::new();
        use_trigger(&mut batch, &trigger);
        batch.insert(&rule);
        start_watching(services, &mut batch, None, &rule).await?;
        if races.commit(&*services.store, batch, lost_race).await? {
            publish(services, rule.id, changed_id(&trigger));
            return Ok(rule);
        }
    }
}

/// Returns a rule as [`create`] would store it, or as [`replace`] would store it instead of `old`, with its trigger. A
/// trigger with revision 0 doesn't exist yet.
pub async fn draft(services: &Services, input: &RuleInput, old: Option<&Rule>) -> Result<(Rule, Versioned<Trigger>)> {
    check(services, input).await?;
    let trigger = trigger_for(services, input).await?;
    let id = old.map_or_else(|| Id::fresh(services.now()), |old| old.id);
    let mut rule = Rule { id, trigger: trigger.reference.clone(), ..input.rule.clone() };
    if let Some(old) = old {
        keep_secrets(services, old, &mut rule).await?;
    }
    if old.is_none_or(|old| rule.action != old.action) {
        refuse_masks(services, &rule.action).await?;
    }
    Ok((rule, trigger))
}

/// Replaces the rule with this id. The same commit moves it from its old trigger to its new one. Fails with
/// [`DomainError::Superseded`] if the rule doesn't have the expected revision.
pub async fn replace(services: &Services, id: Id, expected: Option<u64>, input: RuleInput) -> Result<Versioned<Rule>> {
    let mut races = ConflictRetries::default();
    loop {
        let old = read(services, id, expected).await?;
        let (rule, mut trigger) = draft(services, &input, Some(&old.doc)).await?;
        if rule == old.doc {
            return Ok(old);
        }
        let mut batch = Batch::new();
        let mut dropped = None;
        let is_restarted = stopped_timers::restart(services, &rule, &mut trigger).await?;
        if old.trigger != rule.trigger {
            use_trigger(&mut batch, &trigger);
            dropped = leave_trigger(services, &mut batch, &old.trigger).await?;
        } else if is_restarted {
            batch.update(&trigger);
        }
        batch.update(&Versioned { rev: old.rev, doc: rule.clone() });
        start_watching(services, &mut batch, Some(&old.doc), &rule).await?;
        if races.commit(&*services.store, batch, lost_race).await? {
            publish(services, rule.id, changed_id(&trigger).into_iter().chain(dropped));
            return Ok(Versioned { rev: old.rev + 1, doc: rule });
        }
    }
}

/// Deletes the rule, and its trigger if that has parameters and no other rule uses it. Fails with
/// [`DomainError::Superseded`] if the rule doesn't have the expected revision.
pub async fn delete(services: &Services, id: Id, expected: Option<u64>) -> Result<()> {
    let mut races = ConflictRetries::default();
    loop {
        let old = read(services, id, expected).await?;
        let mut batch = Batch::new();
        let dropped = leave_trigger(services, &mut batch, &old.trigger).await?;
        batch.delete::<Rule>(id, Some(old.rev)).delete::<RuleBreaker>(id, None);
        if races.commit(&*services.store, batch, lost_race).await? {
            publish(services, id, dropped);
            return Ok(());
        }
    }
}

/// Fails with [`StoreError::Stale`] if a cached rule was deleted or has another action now, and clears the cache then.
pub async fn require_current(services: &Services, cached: &Rule) -> Result<()> {
    let stored = services.store.read::<Rule>(cached.id).await?;
    if stored.is_some_and(|stored| stored.action == cached.action) {
        return Ok(());
    }
    services.catalog.forget::<Rule>();
    services.catalog.forget::<Action>();
    let collection = <Rule as model::Resource>::COLLECTION.name;
    Err(StoreError::Stale { collection, id: cached.id, expected: 0 }.into())
}

async fn read(services: &Services, id: Id, expected: Option<u64>) -> Result<Versioned<Rule>> {
    let found = services.store.read::<Rule>(id).await?;
    let rule = found.ok_or_else(|| DomainError::unknown_id(id))?;
    if expected.is_some_and(|expected| expected != rule.rev) {
        let text = "The rule was changed by another request at the same time.";
        return Err(DomainError::Superseded(text.to_owned()));
    }
    Ok(rule)
}

/// Returns `true` if the write can be repeated: the rule or a trigger has changed, or another rule has created the same
/// trigger. A duplicate rule is an error for the caller.
fn lost_race(error: &StoreError) -> bool {
    let trigger = <Trigger as model::Resource>::COLLECTION.name;
    error.is_stale() || matches!(error, StoreError::Duplicate { collection, .. } if *collection == trigger)
}

/// Checks operators and patterns of a rule's criteria.
pub fn check_criteria(rule: &Rule) -> Result<()> {
    CompiledCriteria::compile(&rule.criteria).map(drop).map_err(DomainError::invalid)
}

async fn check(services: &Services, input: &RuleInput) -> Result<()> {
    check_criteria(&input.rule)?;
    crate::executions::pools::require_support(services, input.rule.action.pool.is_some())?;
    match input.trigger_type.as_str() {
        FAILURE_TRIGGER => services.require(Feature::FAILURE_TRIGGER)?,
        RULE_FAILURE_TRIGGER | LATE_TRIGGER => services.require(Feature::RULE_REPORTS)?,
        REDUNDANCY_TRIGGER => services.require(Feature::REDUNDANCY_TRIGGER)?,
        REMINDER_TRIGGER => services.require(Feature::REMINDERS)?,
        _ => {}
    }
    if input.rule.expect.is_some() {
        services.require(Feature::EXPECTATIONS)?;
    }
    if !input.rule.flow.is_empty() {
        services.require(Feature::FLOW_CONTROL)?;
    }
    if let Some(trigger_type) = services.catalog.trigger_type(&input.trigger_type).await? {
        check_parameters(services, &trigger_type, &input.trigger_parameters)?;
    }
    Ok(())
}

/// Returns the trigger that the rule will use. One with revision 0 isn't stored: the commit of the rule has to create
/// it, in the pack of its type and with a UUID as its name.
async fn trigger_for(services: &Services, input: &RuleInput) -> Result<Versioned<Trigger>> {
    if let Some(trigger) = find_trigger(services, &input.trigger_type, &input.trigger_parameters).await? {
        return Ok(trigger);
    }
    match services.catalog.trigger_type(&input.trigger_type).await? {
        Some(trigger_type) if !input.trigger_parameters.is_empty() => {
            let name = uuid::Uuid::new_v4().to_string();
            let doc = Trigger::new(&trigger_type, name, input.trigger_parameters.clone(), services.now());
            Ok(Versioned { rev: 0, doc })
        }
        _ => Err(DomainError::Invalid(format!(
            "Trigger \"{}\" defined in the rule does not exist in system or it's missing required \"parameters\" \
             attribute",
            input.trigger_type
        ))),
    }
}

/// Adds a rule to a trigger: creates the trigger if it is new, or increments its number of rules.
fn use_trigger(batch: &mut Batch, trigger: &Versioned<Trigger>) {
    let mut trigger = trigger.clone();
    trigger.doc.ref_count += 1;
    if trigger.rev == 0 {
        batch.insert(&trigger.doc);
    } else if !trigger.parameters.is_empty() {
        batch.update(&trigger);
    }
}

/// Removes a rule from its trigger: decrements the number of rules, or deletes the trigger if this was the last one.
/// Returns the id of a deleted trigger, or of a timer, which may have stopped.
async fn leave_trigger(services: &Services, batch: &mut Batch, trigger_ref: &str) -> Result<Option<Id>> {
    let Some(mut trigger) = services.store.find_first::<Trigger>(&Query::eq("ref", trigger_ref)).await? else {
        return Ok(None);
    };
    if trigger.parameters.is_empty() {
        return Ok(None);
    }
    trigger.doc.ref_count -= 1;
    if trigger.ref_count > 0 {
        batch.update(&trigger);
        return Ok(trigger.is_timer().then_some(trigger.id));
    }
    batch.delete::<Trigger>(trigger.id, Some(trigger.rev));
    Ok(Some(trigger.id))
}

/// Returns the id of a trigger that is created with its rule, or of a timer, which its rule may stop or restart.
fn changed_id(trigger: &Versioned<Trigger>) -> Option<Id> {
    (trigger.rev == 0 || trigger.is_timer()).then_some(trigger.id)
}

/// Publishes the change of a rule, and of the triggers that changed with it.
fn publish(services: &Services, rule: Id, triggers: impl IntoIterator<Item = Id>) {
    triggers.into_iter().for_each(|trigger| services.publish_change::<Trigger>(trigger));
    services.publish_change::<Rule>(rule);
}

/// Returns the rule as the API shows it: with its trigger, and with the action's secrets masked.
pub async fn to_api(services: &Services, rule: Rule, show_secrets: bool) -> Result<api::rules::Rule> {
    let trigger = services.catalog.trigger(&rule.trigger).await?;
    let masked = if show_secrets { None } else { masked(services, &rule.action).await? };
    let mut shown = api::rules::Rule::new(rule, trigger.as_deref());
    match masked {
        Some(Value::Object(parameters)) => shown.action.parameters = ExecutionParameters::ByName(parameters.into()),
        Some(_) => shown.action.parameters = ExecutionParameters::Masked(MASK.to_owned()),
        None => {}
    }
    Ok(shown)
}

/// Returns the action's parameters with secrets masked, or `None` if masking is off or the action doesn't exist.
async fn masked(services: &Services, invocation: &Invocation) -> Result<Option<Value>> {
    match services.settings.mask_secrets {
        true => without_secrets(services, &invocation.reference, &invocation.parameters).await,
        false => Ok(None),
    }
}

/// Returns the action's parameters with secrets masked, including those that an earlier definition marked. Returns `None`
/// if nothing is known about the action.
pub(crate) async fn without_secrets(
    services: &Services,
    reference: &str,
    parameters: &Object,
) -> Result<Option<Value>> {
    let mut masked = without_declared_secrets(services, reference, parameters).await?;
    if let Some(former) = services.catalog.former_secrets(FormerSecrets::id_of_action(reference)).await?
        && let Value::Object(masked) = masked.get_or_insert_with(|| parameters.clone().into())
    {
        former.mask(masked);
    }
    Ok(masked)
}

/// Masks the parameters that the action's definition marks, or its last one if it was removed.
async fn without_declared_secrets(services: &Services, reference: &str, parameters: &Object) -> Result<Option<Value>> {
    let action = match services.catalog.action(reference).await? {
        Some(action) => action,
        None => match services.store.find_first::<DroppedAction>(&Query::eq("ref", reference)).await? {
            Some(dropped) => dropped.doc.action.into(),
            None => return Ok(None),
        },
    };
    let runner = services.catalog.runner_type(&action.runner_type).await?;
    let of_runner = runner.as_ref().map(|runner| &runner.runner_parameters);
    Ok(Some(masked_parameters(Some(&action.parameters), of_runner, parameters)))
}

/// Rejects a new rule that has masks in place of its action's secrets, because it was copied from an API response. In
/// other parameters the mask is an ordinary text.
async fn refuse_masks(services: &Services, invocation: &Invocation) -> Result<()> {
    let given = &invocation.parameters;
    let blank: Object = given.iter().map(|(name, value)| (name.clone(), unmasked(value))).collect();
    if blank == *given {
        return Ok(());
    }
    let shown = without_secrets(services, &invocation.reference, &blank).await?.unwrap_or_default();
    let restored = restore(&shown, &blank.into(), given.clone().into());
    match given.iter().find(|(name, value)| restored.get(*name) != Some(*value)) {
        Some((name, _)) => Err(DomainError::Invalid(format!(
            "The action's parameter \"{name}\" has a masked secret: provide the actual value."
        ))),
        None => Ok(()),
    }
}

/// Replaces masks with nulls.
fn unmasked(value: &Value) -> Value {
    match value {
        Value::String(text) if text == MASK => Value::Null,
        Value::Array(items) => items.iter().map(unmasked).collect(),
        Value::Object(fields) => fields.iter().map(|(name, field)| (name.clone(), unmasked(field))).collect(),
        other => other.clone(),
    }
}

/// Keeps the old secrets of a rule that a client sends back with masks in their place. The rest of the action must be
/// unchanged: otherwise a user who may edit the rule could have its password sent elsewhere.
async fn keep_secrets(services: &Services, old: &Rule, rule: &mut Rule) -> Result<()> {
    let Some(Value::Object(shown)) = masked(services, &old.action).await? else { return Ok(()) };
    let (known, given) = (&old.action.parameters, &rule.action.parameters);
    let is_masked = |name: &&String| shown.get(*name) == given.get(*name) && known.get(*name) != given.get(*name);
    let Some(name) = given.keys().find(is_masked) else { return Ok(()) };
    if rule.action.reference != old.action.reference || rule.action.pool != old.action.pool || *given != shown {
        return Err(DomainError::Invalid(format!(
            "The action's parameter \"{name}\" is masked: provide its value, or leave the rest of the action \
             unchanged."
        )));
    }
    rule.action.parameters = known.clone();
    Ok(())
}
