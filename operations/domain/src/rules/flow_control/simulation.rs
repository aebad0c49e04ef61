//! The state of a rule's flow control in memory, for dry runs and tests. Does no I/O, and reads no clock.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use expr::criteria::Selection;
use model::rule::flow_control::Throttle;
use model::rule::key::{ActiveExecution, EventRef, Firing, KeyState, Window};
use model::{Id, Rule, RuleBreaker, Timestamp};

use super::brakes::{Brake, Brakes, count_execution};
use super::decider::{Decider, Decision, Suppression, next_deadline, undo_start};
use super::lineage::Lineage;

/// Time that an execution is assumed to take if nothing else is known.
pub const DEFAULT_EXECUTION_DURATION: Duration = Duration::from_secs(60);

/// For each event and each due check, the caller calls [`Self::decide`], carries out the starts, and then calls
/// [`Self::schedule`]. Cancellations take no time.
#[derive(Debug)]
pub struct Simulation<'a> {
    rule: &'a Rule,
    brakes: &'a Brakes,
    breaker: RuleBreaker,
    states: HashMap<String, KeyState>,
    /// Times at which executions complete.
    ends: HashMap<Id, Timestamp>,
    /// Times at which keys have to be checked.
    checks: BTreeSet<(Timestamp, String)>,
}

impl<'a> Simulation<'a> {
    pub fn new(rule: &'a Rule, brakes: &'a Brakes) -> Self {
        let breaker = RuleBreaker::new(rule.id);
        Self { rule, brakes, breaker, states: HashMap::new(), ends: HashMap::new(), checks: BTreeSet::new() }
    }

    /// Starts the window of a rule with `missing_for` and without `key`, which waits from the time that it is enabled.
    pub fn enable(&mut self, now: Timestamp) {
        if matches!(self.rule.flow.throttle, Some(Throttle::MissingFor(_))) && self.rule.flow.key.is_none() {
            let last = EventRef { occurred_at: now, instance: Id::from_bytes([0; 12]), item: None };
            let firing = Firing { last, earlier: Vec::new(), count: 0 };
            self.states.entry(String::new()).or_default().window = Some(Window::Watching { firing, since: now });
            self.schedule("", now);
        }
    }

    /// Takes the next check of a key, unless it is due after `end`.
    pub fn next_check(&mut self, end: Option<Timestamp>) -> Option<(Timestamp, String)> {
        self.checks.first().filter(|(at, _)| end.is_none_or(|end| *at <= end))?;
        self.checks.pop_first()
    }

    pub fn decide(&mut self, key: &str, event: Option<(EventRef, &Selection)>, now: Timestamp) -> Vec<Decision> {
        let brake = self.brake(key, now);
        let state = self.states.entry(key.to_owned()).or_default();
        state.active.retain(|active| !active.is_canceled && self.ends.get(&active.id).is_some_and(|end| now < *end));
        Decider { rule: self.rule.id, flow: &self.rule.flow, key, state, brake: brake.as_ref(), now }.decide(event)
    }

    /// Counts a start towards `max_rate`. Returns the suppression if the rule is suspended.
    pub fn count_start(&mut self, key: &str, now: Timestamp) -> Option<Suppression> {
        count_execution(&mut self.breaker, self.rule, &Lineage::default(), now).map(|brake| brake.suppression(key))
    }

    /// Sets the time at which the execution for an event completes.
    pub fn set_end(&mut self, event: EventRef, end: Timestamp) {
        self.ends.insert(event.execution_id(self.rule.id), end);
    }

    /// Takes back a start that led to no execution.
    pub fn undo_start(&mut self, key: &str, event: EventRef) {
        if let Some(state) = self.states.get_mut(key) {
            undo_start(state, event);
        }
    }

    /// Returns the events whose executions the latest decision about a key has canceled.
    pub fn canceled(&self, key: &str) -> Vec<EventRef> {
        let active = self.states.get(key).into_iter().flat_map(|state| &state.active);
        active.filter(|active| active.is_canceled).map(|active| active.event).collect()
    }

    /// Plans the next check of a key.
    pub fn schedule(&mut self, key: &str, now: Timestamp) {
        let Some(state) = self.states.get(key) else { return };
        let end = |one: &ActiveExecution| if one.is_canceled { Some(now) } else { self.ends.get(&one.id).copied() };
        let next = match self.brake(key, now) {
            Some(brake) => brake.until(),
            None => state.active.iter().filter_map(end).chain(next_deadline(&self.rule.flow, state, now)).min(),
        };
        self.checks.extend(next.map(|at| (at.max(now), key.to_owned())));
    }

    fn brake(&self, key: &str, now: Timestamp) -> Option<Brake> {
        let stored = || self.brakes.find(self.rule, key, now).filter(|brake| brake.since() <= now);
        self.breaker.suspension.clone().map(Brake::Suspended).or_else(stored)
    }
}
