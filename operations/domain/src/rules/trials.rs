//! Dry runs: what rules would do with a trigger instance. Nothing is stored, and no action runs.

use std::sync::Arc;

use api::rules::{TickFailure, TrialDecision, TrialResult, TriedCriterion};
use expr::criteria::{CompiledCriteria, CriterionVerdict, Element, MatchError, MatchInput, MatchOutcome, Selector};
use model::rule::key::EventRef;
use model::trigger::timer;
use model::{Id, Object, Rule, TriggerInstance};

use crate::executions::record::mask::ExecutionMask;
use crate::executions::{AdmittedExecution, RuleFiring, admit};
use crate::rules::matching::{Audience, execution_request, prepare_execution, with_payload};
use crate::triggers::{mask_credentials, pending_instance};
use crate::{DomainError, Result, Services};

/// A rule, stored or not, with its criteria compiled.
#[derive(Debug)]
pub struct TriedRule {
    pub rule: Arc<Rule>,
    criteria: CompiledCriteria,
    pub(crate) selector: Selector,
}

impl TriedRule {
    pub fn new(rule: Arc<Rule>) -> Self {
        Self { criteria: CompiledCriteria::from_stored(&rule.criteria), selector: Selector::new(&rule.flow), rule }
    }

    /// Matches an event. For a rule with flow control, also returns the elements that concern it.
    fn matches(&self, input: &MatchInput<'_>) -> (Result<MatchOutcome, MatchError>, Vec<Element>) {
        if self.rule.flow.is_empty() {
            return (self.criteria.matches(input), Vec::new());
        }
        let elements = self.selector.select(&self.rule.reference, &self.criteria, input);
        let matched = elements.iter().any(|element| element.selection.is_ok());
        (Ok(MatchOutcome { matched, failures: Vec::new() }), elements)
    }

    /// Returns `true` if the rule is considered only if no other rule matched.
    pub fn is_backstop(&self) -> bool {
        self.rule.rule_type.reference == "backstop"
    }
}

/// Dry run of a rule on one trigger instance.
#[derive(Debug, Clone, PartialEq)]
pub struct Trial {
    pub event: EventRef,
    pub result: TrialResult,
    /// Why the rule fails, or why it is suppressed or deferred.
    pub reason: Option<String>,
    pub criteria: Vec<TriedCriterion>,
    /// Parameters of the action, with secrets masked; `None` if there would be no execution.
    pub parameters: Option<Object>,
    /// For a rule with flow control: the elements that [`replay`](crate::rules::flow_control::replay) turns into `decisions`.
    pub elements: Vec<Element>,
    pub decisions: Vec<TrialDecision>,
}

/// Tries all rules of a trigger together, as the rules engine considers them. Returns a trial for each.
pub async fn try_rules(services: &Services, rules: &[TriedRule], instance: &TriggerInstance) -> Result<Vec<Trial>> {
    let (mut outcomes, mut selected) = (Vec::new(), Vec::new());
    let audience = Audience::of_event(services, instance).await?;
    for tried in rules {
        let (outcome, elements) = match audience.includes(&tried.rule) {
            true => with_payload(services, &tried.rule, &instance.payload, |input| tried.matches(input)).await?,
            false => (Ok(MatchOutcome { matched: false, failures: Vec::new() }), Vec::new()),
        };
        outcomes.push(outcome);
        selected.push(elements);
        // A trigger can have thousands of rules, and nobody waits for a dry run but its user.
        tokio::task::yield_now().await;
    }
    let decided = Decided::new(rules, &outcomes);
    // As the API shows it.
    let mut shown = instance.payload.clone();
    if services.settings.mask_secrets {
        mask_credentials(&mut shown);
    }
    let parsed = shown.value();
    let mut trials = Vec::with_capacity(rules.len());
    let (brakes, at) = (services.catalog.brakes().await?, instance.occurrence_time);
    for ((tried, outcome), mut elements) in rules.iter().zip(&outcomes).zip(selected) {
        let brake = brakes.find(&tried.rule, "", at).filter(|brake| brake.since() <= at);
        let (result, reason, parameters) = match (decided.without_action(tried, outcome), brake) {
            _ if !audience.includes(&tried.rule) => {
                (TrialResult::Refuses, Some("The event doesn't belong to the rule's team.".to_owned()), None)
            }
            (Some((result, reason)), _) => {
                // Elements with errors are recorded even if none matches.
                elements.retain(|_| result == TrialResult::Refuses && !decided.leaves_out(tried));
                (result, reason, None)
            }
            (None, _) if !elements.is_empty() => (TrialResult::Deferred, None, None),
            (None, Some(brake)) => (TrialResult::Suppressed, Some(brake.suppression("").to_string()), None),
            (None, None) => try_request(services, execution_request(services, &tried.rule, instance)).await?,
        };
        // Of a list, the first element that concerns the rule is explained, or else its first one.
        let item = tried.selector.item(&shown, elements.first().and_then(|element| element.item).unwrap_or(0));
        let explain = |input: &MatchInput<'_>| match &item {
            Some(item) => tried.criteria.explain(&input.with_item(item), &parsed),
            None => tried.criteria.explain(input, &parsed),
        };
        // Criteria with an unknown operator can't be explained: the reason names it.
        let criteria = with_payload(services, &tried.rule, &instance.payload, explain).await?.unwrap_or_default();
        trials.push(Trial {
            event: EventRef::new(instance, None),
            result,
            reason,
            criteria: criteria.into_iter().map(|verdict| tried_criterion(verdict, &tried.rule.reference)).collect(),
            parameters,
            elements,
            decisions: Vec::new(),
        });
    }
    Ok(trials)
}

/// Returns why a tick at this moment couldn't start the action of a timer's rule, whatever its criteria say. This checks
/// a new schedule, which has no events to be tried on.
pub async fn try_tick(services: &Services, rule: &Rule) -> Result<Option<TickFailure>> {
    let now = services.now();
    let tick = pending_instance(services, Id::fresh(now), &rule.trigger, timer::payload(now), now, None);
    let (reason, parameter) = match admit(services, execution_request(services, rule, &tick).into()).await {
        Ok(admitted) => (admitted.failure().map(str::to_owned), None),
        Err(error @ DomainError::Store(_)) => return Err(error),
        Err(DomainError::InvalidField { field, text }) => (Some(text), Some(field)),
        Err(error) => (Some(error.to_string()), None),
    };
    Ok(reason.map(|reason| TickFailure { reason, parameter }))
}

/// Prepares an execution. Returns whether the rule fires or fails, why it fails, and the parameters.
pub(crate) async fn try_request(
    services: &Services,
    request: RuleFiring,
) -> Result<(TrialResult, Option<String>, Option<Object>)> {
    let (reason, parameters) = match prepare_execution(services, request).await? {
        Ok(prepared) => (prepared.failure().map(str::to_owned), shown_parameters(services, &prepared)),
        Err(reason) => (Some(reason), None),
    };
    Ok((if reason.is_some() { TrialResult::Fails } else { TrialResult::Fires }, reason, parameters))
}

/// Facts about all rules of a trigger instance that decide about each of them.
struct Decided<'a> {
    /// A standard rule matches.
    has_standard: bool,
    /// An unknown operator, which keeps all rules of the trigger instance from being enforced.
    unmatchable: Option<&'a MatchError>,
}

impl<'a> Decided<'a> {
    fn new(rules: &[TriedRule], outcomes: &'a [Result<MatchOutcome, MatchError>]) -> Self {
        let of = |backstops: bool| {
            rules.iter().zip(outcomes).filter(move |(rule, _)| rule.is_backstop() == backstops).map(|(_, found)| found)
        };
        let has_standard = of(false).any(|outcome| outcome.as_ref().is_ok_and(|outcome| outcome.matched));
        let standard_error = of(false).find_map(|outcome| outcome.as_ref().err());
        // Backstop rules are matched only if no standard rule does.
        let backstop_error = || of(true).filter(|_| !has_standard).find_map(|outcome| outcome.as_ref().err());
        Self { has_standard, unmatchable: standard_error.or_else(backstop_error) }
    }

    fn leaves_out(&self, tried: &TriedRule) -> bool {
        tried.is_backstop() && self.has_standard
    }

    /// Returns the result of a rule that would not get as far as its action, and why it fails.
    fn without_action(
        &self,
        tried: &TriedRule,
        outcome: &Result<MatchOutcome, MatchError>,
    ) -> Option<(TrialResult, Option<String>)> {
        let is_left_out = self.leaves_out(tried);
        match outcome {
            Ok(outcome) if is_left_out && outcome.matched => Some((TrialResult::Yields, None)),
            _ if is_left_out => Some((TrialResult::Refuses, None)),
            Ok(outcome) if !outcome.matched && outcome.failures.is_empty() => Some((TrialResult::Refuses, None)),
            Ok(outcome) if !outcome.matched => {
                let reasons = outcome.failures.iter().map(|failure| failure.text(&tried.rule.reference));
                Some((TrialResult::Fails, Some(reasons.collect::<Vec<_>>().join("\n"))))
            }
            _ => self.unmatchable.map(|error| (TrialResult::Fails, Some(error.to_string()))),
        }
    }
}

fn tried_criterion(verdict: CriterionVerdict, rule: &str) -> TriedCriterion {
    let error = verdict.failures.first().map(|failure| failure.text(rule));
    TriedCriterion { field: verdict.key, matched: verdict.matched, value: verdict.value, error }
}

/// Returns the parameters as the execution would show them.
fn shown_parameters(services: &Services, prepared: &AdmittedExecution) -> Option<Object> {
    // The snapshots of action and runner come first.
    let [action, runner, ..] = prepared.snapshots() else { return None };
    Some(ExecutionMask::new(services, prepared.execution(), action.clone(), runner.clone(), true).parameters_by_name())
}
