//! Dry run of flow control: past events pass the decider again, with empty state that is only in memory.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use api::rules::{TrialDecision, TrialResult};
use budget::json::object_footprint;
use expr::criteria::Selection;
use model::rule_key::{EventRef, Firing, KeyState};
use model::{Execution, Id, Object, RuleBreaker, Timestamp};
use store::StoreExt;

use super::brakes::{Brake, Brakes, count_execution};
use super::decider::{Decider, Decision, Outcome, next_deadline, undo_start};
use super::events::EventReader;
use super::lineage::Lineage;
use crate::rule_trials::{Trial, TriedRule, try_request};
use crate::{DomainError, Result, Services};

/// Time that an execution is assumed to take if nothing else is known.
const DEFAULT_EXECUTION_DURATION: Duration = Duration::from_secs(60);
/// Memory of rendered parameters from which further decisions come without them.
const MAX_PARAMETER_BYTES: usize = 16 << 20;

/// Completes the trials of a rule with the decisions about their elements. After the last event, time runs on until
/// nothing waits any more.
pub async fn replay(
    services: &Services,
    tried: &TriedRule,
    trials: &mut [Trial],
    duration: Option<Duration>,
) -> Result<()> {
    let mut elements = Vec::new();
    for trial in trials.iter_mut() {
        let event = trial.event;
        elements.extend(trial.elements.drain(..).map(|one| (EventRef { item: one.item, ..event }, one.selection)));
    }
    elements.sort_by_key(|(event, _)| *event);
    let mut replay = Replay {
        reader: EventReader { services, rule: &tried.rule, selector: &tried.selector, known: None },
        duration,
        brakes: services.catalog.brakes().await?,
        breaker: RuleBreaker::new(tried.rule.id),
        states: HashMap::new(),
        ends: HashMap::new(),
        checks: BTreeSet::new(),
        decisions: HashMap::new(),
        parameter_bytes: 0,
    };
    for (event, selection) in elements {
        replay.run_until(Some(event.occurred_at)).await?;
        match selection {
            Ok(selection) => replay.step(&selection.key, Some((event, &selection)), event.occurred_at).await?,
            Err(reason) => replay.record(event, "", event.occurred_at, (TrialResult::Fails, Some(reason), None)),
        }
    }
    replay.run_until(None).await?;
    for trial in trials {
        trial.decisions = replay.decisions.remove(&trial.event.instance).unwrap_or_default();
        let results = [TrialResult::Fails, TrialResult::Fires, TrialResult::Suppressed, TrialResult::Deferred];
        let made = || trial.decisions.iter().filter(|one| one.at <= services.now().max(trial.event.occurred_at));
        if let Some(main) = results.iter().find_map(|result| made().find(|one| one.result == *result)) {
            (trial.result, trial.reason, trial.parameters) =
                (main.result, main.reason.clone(), main.parameters.clone());
        }
    }
    Ok(())
}

/// A result, its reason, and the action's parameters.
type Shown = (TrialResult, Option<String>, Option<Object>);

struct Replay<'a> {
    reader: EventReader<'a>,
    duration: Option<Duration>,
    brakes: Arc<Brakes>,
    breaker: RuleBreaker,
    states: HashMap<String, KeyState>,
    /// Times at which executions complete.
    ends: HashMap<Id, Timestamp>,
    /// Times at which keys have to be checked.
    checks: BTreeSet<(Timestamp, String)>,
    /// By trigger instance.
    decisions: HashMap<Id, Vec<TrialDecision>>,
    parameter_bytes: usize,
}

impl Replay<'_> {
    async fn run_until(&mut self, end: Option<Timestamp>) -> Result<()> {
        while self.checks.first().is_some_and(|(at, _)| end.is_none_or(|end| *at <= end))
            && let Some((at, key)) = self.checks.pop_first()
        {
            self.step(&key, None, at).await?;
        }
        Ok(())
    }

    async fn step(&mut self, key: &str, event: Option<(EventRef, &Selection)>, now: Timestamp) -> Result<()> {
        budget::check_time().map_err(|limit| DomainError::Invalid(format!("Try fewer events: {limit}")))?;
        let rule = self.reader.rule;
        let mut state = self.states.remove(key).unwrap_or_default();
        state.active.retain(|active| !active.is_canceled && self.ends.get(&active.id).is_some_and(|end| now < *end));
        let stored = || self.brakes.find(rule, key, now).filter(|brake| brake.since() <= now);
        let brake = self.breaker.suspension.clone().map(Brake::Suspended).or_else(stored);
        let mut decider =
            Decider { rule: rule.id, flow: &rule.flow, key, state: &mut state, brake: brake.as_ref(), now };
        for Decision { event, outcome } in decider.decide(event) {
            let shown = match outcome {
                Outcome::Start(firing) => {
                    let before = budget::mark();
                    let shown = Box::pin(self.start(key, &firing, now)).await?;
                    before.refund();
                    if shown.0 != TrialResult::Fires {
                        undo_start(&mut state, event);
                    }
                    shown
                }
                Outcome::Suppressed(suppression) => (TrialResult::Suppressed, Some(suppression.to_string()), None),
                Outcome::Deferred(reason) => (TrialResult::Deferred, Some(reason), None),
                Outcome::Failed(reason) => (TrialResult::Fails, Some(reason), None),
            };
            self.record(event, key, now, shown);
        }
        let ends = state
            .active
            .iter()
            .filter_map(|one| if one.is_canceled { Some(now) } else { self.ends.get(&one.id).copied() });
        let next =
            brake.map_or_else(|| ends.chain(next_deadline(&rule.flow, &state, now)).min(), |brake| brake.until());
        self.checks.extend(next.map(|at| (at.max(now), key.to_owned())));
        self.states.insert(key.to_owned(), state);
        Ok(())
    }

    async fn start(&mut self, key: &str, firing: &Firing, now: Timestamp) -> Result<Shown> {
        let EventReader { services, rule, .. } = self.reader;
        if let Some(brake) = count_execution(&mut self.breaker, rule, &Lineage::default(), now) {
            return Ok((TrialResult::Suppressed, Some(brake.suppression(key).to_string()), None));
        }
        let fired = match self.reader.request(key, firing).await? {
            Ok(fired) => fired,
            Err(reason) => return Ok((TrialResult::Fails, Some(reason), None)),
        };
        self.reader.known = Some(fired.instance);
        if rule.flow.tracks_executions() {
            let id = firing.last.execution_id(rule.id);
            let actual = services.store.read::<Execution>(id).await?.map(|actual| {
                actual.end_timestamp.unwrap_or_else(|| services.now()).saturating_duration_since(actual.start_timestamp)
            });
            self.ends.insert(id, now.saturating_add(self.duration.or(actual).unwrap_or(DEFAULT_EXECUTION_DURATION)));
        }
        let (result, reason, parameters) = try_request(services, fired.request).await?;
        Ok((result, reason.or(fired.note), parameters))
    }

    fn record(&mut self, event: EventRef, key: &str, at: Timestamp, (result, reason, parameters): Shown) {
        self.parameter_bytes += parameters.as_ref().map_or(0, object_footprint);
        let parameters = parameters.filter(|_| self.parameter_bytes <= MAX_PARAMETER_BYTES);
        let key = (!key.is_empty()).then(|| key.to_owned());
        let decision = TrialDecision { result, at, item: event.item, key, reason, parameters };
        self.decisions.entry(event.instance).or_default().push(decision);
    }
}
