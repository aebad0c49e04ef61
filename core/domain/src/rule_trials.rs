//! Dry runs: what rules would do with a trigger instance. Nothing is stored, and no action runs.

use std::sync::Arc;

use api::rules::{TrialResult, TriedCriterion};
use expr::criteria::{CompiledCriteria, CriterionVerdict, MatchError, MatchInput, MatchOutcome};
use model::{Object, Rule, TriggerInstance};

use crate::execution_mask::ExecutionMask;
use crate::executions::PreparedExecution;
use crate::rule_matching::{execution_request, prepare_execution, with_payload};
use crate::triggers::mask_credentials;
use crate::{Result, Services};

/// A rule, stored or not, with its criteria compiled.
#[derive(Debug)]
pub struct TriedRule {
    pub rule: Arc<Rule>,
    criteria: CompiledCriteria,
}

impl TriedRule {
    pub fn new(rule: Arc<Rule>) -> Self {
        Self { criteria: CompiledCriteria::from_stored(&rule.criteria), rule }
    }

    /// Returns `true` if the rule is considered only if no other rule matched.
    pub fn is_backstop(&self) -> bool {
        self.rule.rule_type.reference == "backstop"
    }
}

/// Dry run of a rule on one trigger instance.
#[derive(Debug, Clone, PartialEq)]
pub struct Trial {
    pub result: TrialResult,
    /// Why the rule fails.
    pub reason: Option<String>,
    pub criteria: Vec<TriedCriterion>,
    /// Parameters of the action, with secrets masked; `None` if there would be no execution.
    pub parameters: Option<Object>,
}

/// Tries all rules of a trigger together, as the rules engine considers them. Returns a trial for each.
pub async fn try_rules(services: &Services, rules: &[TriedRule], instance: &TriggerInstance) -> Result<Vec<Trial>> {
    let mut outcomes = Vec::with_capacity(rules.len());
    for tried in rules {
        outcomes
            .push(with_payload(services, &tried.rule, &instance.payload, |input| tried.criteria.matches(input)).await?);
        // A trigger can have thousands of rules, and nobody waits for a dry run but its user.
        tokio::task::yield_now().await;
    }
    let decided = Decided::new(rules, &outcomes);
    // As the API shows it.
    let mut shown = instance.payload.clone();
    if services.settings.mask_secrets {
        mask_credentials(&mut shown);
    }
    let mut trials = Vec::with_capacity(rules.len());
    for (tried, outcome) in rules.iter().zip(&outcomes) {
        let (result, reason, prepared) = match decided.without_action(tried, outcome) {
            Some((result, reason)) => (result, reason, None),
            None => match prepare_execution(services, execution_request(services, &tried.rule, instance)).await? {
                Ok(prepared) if prepared.failure.is_none() => (TrialResult::Fires, None, Some(prepared)),
                Ok(prepared) => (TrialResult::Fails, prepared.failure.clone(), Some(prepared)),
                Err(reason) => (TrialResult::Fails, Some(reason), None),
            },
        };
        let explain = |input: &MatchInput<'_>| tried.criteria.explain(input, &shown);
        // Criteria with an unknown operator can't be explained: the reason names it.
        let criteria = with_payload(services, &tried.rule, &instance.payload, explain).await?.unwrap_or_default();
        trials.push(Trial {
            result,
            reason,
            criteria: criteria.into_iter().map(|verdict| tried_criterion(verdict, &tried.rule.reference)).collect(),
            parameters: prepared.and_then(|prepared| shown_parameters(services, &prepared)),
        });
    }
    Ok(trials)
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

    /// Returns the result of a rule that would not get as far as its action, and why it fails.
    fn without_action(
        &self,
        tried: &TriedRule,
        outcome: &Result<MatchOutcome, MatchError>,
    ) -> Option<(TrialResult, Option<String>)> {
        let is_left_out = tried.is_backstop() && self.has_standard;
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
fn shown_parameters(services: &Services, prepared: &PreparedExecution) -> Option<Object> {
    // The snapshots of action and runner come first.
    let [action, runner, ..] = &prepared.snapshots[..] else { return None };
    Some(ExecutionMask::new(services, &prepared.execution, action.clone(), runner.clone(), true).parameters_by_name())
}
