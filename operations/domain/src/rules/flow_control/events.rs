//! The request for the execution of a firing. Keys only refer to events, so these are read when the rule fires.

use std::sync::Arc;

use budget::Budget;
use expr::criteria::Selector;
use model::rule::flow_control::Throttle;
use model::rule::key::{EventRef, Firing};
use model::{Json, JsonMap, Object, Rule, TriggerInstance, Versioned, has_text};
use store::StoreError;

use super::shared_events::SharedEvents;
use crate::cluster::jobs;
use crate::executions::RuleFiring;
use crate::triggers::pending_instance;
use crate::{Result, Services};

/// Memory of `events` from which earlier ones are left out.
const MAX_EVENTS_BYTES: usize = 4 << 20;

pub type StoredInstance = Arc<Versioned<TriggerInstance>>;

#[derive(Debug)]
pub struct FiringRequest {
    pub request: RuleFiring,
    /// The trigger instance of the last event.
    pub instance: StoredInstance,
    /// Explanation of a firing that doesn't follow from just one event.
    pub note: Option<String>,
}

/// Reads the events of one rule.
#[derive(Debug)]
pub struct EventReader<'a> {
    pub services: &'a Services,
    pub rule: &'a Rule,
    pub selector: &'a Selector,
    pub shared: &'a SharedEvents,
    /// A trigger instance that doesn't have to be read.
    pub known: Option<StoredInstance>,
}

impl EventReader<'_> {
    /// Returns the request without id and cause, or the reason why there is none.
    pub async fn request(&self, key: &str, firing: &Firing) -> Result<Result<FiringRequest, String>> {
        let (last, rule) = (firing.last, self.rule);
        let found = if firing.count == 0 { Some(self.placeholder(last)) } else { self.read(last).await? };
        let Some(instance) = found else {
            return Ok(Err(format!("The trigger instance {} was deleted before the rule fired.", last.instance)));
        };
        let mut vars = JsonMap::new();
        vars.insert("trigger".to_owned(), instance.payload.clone());
        if last.item.is_some() {
            vars.insert("item".to_owned(), self.value(&instance, last));
        }
        if rule.flow.key.is_some() {
            vars.insert("rule_key".to_owned(), key.into());
        }
        let mut note = match rule.flow.throttle {
            Some(Throttle::MissingFor(window)) => Some(format!("no event arrived for {window}")),
            _ => (firing.count > 1).then(|| format!("fired for {} events", firing.count)),
        };
        if !rule.flow.is_empty() && self.wants_events() {
            let events = self.events(firing, &instance).await?;
            if (events.len() as u64) < firing.count {
                note = Some(format!("fired for {} events, of which `events` has {}", firing.count, events.len()));
            }
            vars.insert("events".to_owned(), events.into());
        }
        let mut request = RuleFiring::new(self.services, rule, &instance, vars);
        if firing.count == 0 {
            request.start_trace();
        }
        Ok(Ok(FiringRequest { request, instance, note }))
    }

    /// Returns the element that an event refers to, or else its payload.
    pub fn value(&self, instance: &TriggerInstance, event: EventRef) -> Json {
        let item = |index| self.selector.item(&instance.payload, index).unwrap_or_default();
        event.item.map_or_else(|| instance.payload.clone(), item)
    }

    /// Returns `false` if the earlier events needn't be read from the store.
    fn wants_events(&self) -> bool {
        self.rule.action.parameters.values().any(|value| has_text(value, &|text| expr::may_read(text, "events")))
    }

    fn placeholder(&self, event: EventRef) -> StoredInstance {
        let payload = Object::new();
        let doc = pending_instance(self.services, event.instance, &self.rule.trigger, payload, event.occurred_at, None);
        Arc::new(Versioned { rev: 0, doc })
    }

    async fn read(&self, event: EventRef) -> Result<Option<StoredInstance>> {
        let known = self.known.as_ref().filter(|known| known.id == event.instance);
        let found = if known.is_none() && event.item.is_some() {
            self.shared.read(self.services, event.instance).await
        } else {
            jobs::load(self.services, event.instance, known).await
        };
        match found {
            Err(StoreError::Corrupt { .. }) => Ok(None),
            found => Ok(found?),
        }
    }

    /// Returns the values of the events, oldest first.
    async fn events(&self, firing: &Firing, last: &StoredInstance) -> Result<Vec<Json>> {
        let (mut values, mut bytes, mut instance, before) = (Vec::new(), 0, last.clone(), Budget::mark());
        for event in firing.earlier.iter().chain((firing.count > 0).then_some(&firing.last)).rev() {
            if instance.id != event.instance {
                before.refund();
                let Some(found) = self.read(*event).await? else { continue };
                instance = found;
            }
            let value = self.value(&instance, *event);
            bytes += value.parsed_footprint();
            if bytes > MAX_EVENTS_BYTES && !values.is_empty() {
                break;
            }
            values.push(value);
        }
        before.refund();
        values.reverse();
        Ok(values)
    }
}
