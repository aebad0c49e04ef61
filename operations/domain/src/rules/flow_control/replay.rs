//! Dry run of flow control: past events pass the decider again, with empty state that is only in memory.

use std::collections::HashMap;
use std::time::Duration;

use api::rules::{TrialDecision, TrialResult};
use budget::Budget;
use budget::json::object_footprint;
use expr::criteria::Selection;
use model::rule::key::{EventRef, Firing};
use model::{Execution, Id, Object, Timestamp};
use store::StoreExt;

use super::decider::{Decision, Outcome};
use super::events::EventReader;
use super::shared_events::SharedEvents;
use super::simulation::{DEFAULT_EXECUTION_DURATION, Simulation};
use crate::rules::trials::{Trial, TriedRule, try_request};
use crate::{DomainError, Result, Services};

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
    let (brakes, shared) = (services.catalog.brakes().await?, SharedEvents::default());
    let mut replay = Replay {
        reader: EventReader { services, rule: &tried.rule, selector: &tried.selector, shared: &shared, known: None },
        duration,
        simulation: Simulation::new(&tried.rule, &brakes),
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
    simulation: Simulation<'a>,
    /// By trigger instance.
    decisions: HashMap<Id, Vec<TrialDecision>>,
    parameter_bytes: usize,
}

impl Replay<'_> {
    async fn run_until(&mut self, end: Option<Timestamp>) -> Result<()> {
        while let Some((at, key)) = self.simulation.next_check(end) {
            self.step(&key, None, at).await?;
        }
        Ok(())
    }

    async fn step(&mut self, key: &str, event: Option<(EventRef, &Selection)>, now: Timestamp) -> Result<()> {
        budget::check_time().map_err(|limit| DomainError::Invalid(format!("Try fewer events: {limit}")))?;
        for Decision { event, outcome } in self.simulation.decide(key, event, now) {
            let shown = match outcome {
                Outcome::Start(firing) => {
                    let before = Budget::mark();
                    let shown = Box::pin(self.start(key, &firing, now)).await?;
                    before.refund();
                    if shown.0 != TrialResult::Fires {
                        self.simulation.undo_start(key, event);
                    }
                    shown
                }
                Outcome::Suppressed(suppression) => (TrialResult::Suppressed, Some(suppression.to_string()), None),
                Outcome::Deferred(reason) => (TrialResult::Deferred, Some(reason), None),
                Outcome::Failed(reason) => (TrialResult::Fails, Some(reason), None),
            };
            self.record(event, key, now, shown);
        }
        self.simulation.schedule(key, now);
        Ok(())
    }

    async fn start(&mut self, key: &str, firing: &Firing, now: Timestamp) -> Result<Shown> {
        let EventReader { services, rule, .. } = self.reader;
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
            let duration = self.duration.or(actual).unwrap_or(DEFAULT_EXECUTION_DURATION);
            self.simulation.set_end(firing.last, now.saturating_add(duration));
        }
        let (result, reason, parameters) = try_request(services, fired.request).await?;
        if result == TrialResult::Fires
            && let Some(suppression) = self.simulation.count_start(key, now)
        {
            return Ok((TrialResult::Suppressed, Some(suppression.to_string()), None));
        }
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
