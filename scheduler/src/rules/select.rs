//! Selects the rules that a trigger instance fires.

use std::sync::Arc;

use budget::{Budget, LimitExceeded};
use domain::DomainError;
use domain::rules::matching::{Audience, with_payload};
use expr::FetchedKeys;
use expr::criteria::{Element, MatchError, MatchInput, MatchOutcome};
use model::{RuleEnforcement, Timestamp, TriggerInstance, Versioned};

use super::RulesEngine;
use super::compiled::{CompiledRule, TriggerRules};
use super::enforce::record;
use crate::Result;

/// More rules than this are matched on a blocking thread.
const MAX_RULES_INLINE: usize = 128;

/// A rule that an event concerns.
pub(super) struct Match<'a> {
    pub rule: &'a CompiledRule,
    /// `None` if the rule has no flow control.
    pub elements: Option<Vec<Element>>,
}

/// Returns all rules that fire: the standard rules that match or, if none does, the backstop rules that match.
/// Criteria that fail with an error add to `records`. If a stored rule has an unknown operator, this returns a
/// [`MatchError`], and then no rule of the instance is enforced.
pub(super) async fn select<'a>(
    engine: &RulesEngine,
    rules: &'a Arc<TriggerRules>,
    instance: &Arc<Versioned<TriggerInstance>>,
    records: &mut Vec<RuleEnforcement>,
) -> Result<Result<Vec<Match<'a>>, MatchError>> {
    let (mut matched, mut has_match) = (Vec::new(), false);
    let audience = Audience::of_event(&engine.services, instance).await?;
    for backstops in [false, true] {
        for (index, decided) in decide_all(engine, rules, instance, backstops).await? {
            let rule = &rules.rules[index];
            if !audience.includes(&rule.rule) {
                continue;
            }
            if !rule.rule.flow.is_empty() {
                let select = |input: &MatchInput<'_>| rule.selector.select(&rule.rule.reference, &rule.criteria, input);
                let elements = with_payload(&engine.services, &rule.rule, &instance.payload, select).await?;
                has_match |= elements.iter().any(|element| element.selection.is_ok());
                matched.extend((!elements.is_empty()).then_some(Match { rule, elements: Some(elements) }));
                continue;
            }
            let decided = match decided {
                Some(decided) => decided,
                None => {
                    with_payload(&engine.services, &rule.rule, &instance.payload, |input| rule.criteria.matches(input))
                        .await?
                }
            };
            let verdict = match decided {
                Ok(verdict) => verdict,
                Err(error) => return Ok(Err(error)),
            };
            for (nth, failed) in verdict.failures.iter().enumerate() {
                let reason = failed.reason(&rule.rule.reference, &instance.id.to_string());
                records.push(record(&engine.services, &rule.rule, instance, Some(nth), Err(reason)));
            }
            if verdict.matched {
                has_match = true;
                matched.push(Match { rule, elements: None });
            }
        }
        if has_match {
            break;
        }
    }
    Ok(Ok(matched))
}

async fn decide_all(
    engine: &RulesEngine,
    rules: &Arc<TriggerRules>,
    instance: &Arc<Versioned<TriggerInstance>>,
    backstops: bool,
) -> Result<Vec<Decided>> {
    let now = engine.services.now();
    if rules.rules.len() <= MAX_RULES_INLINE {
        return Ok(decide(rules, instance, backstops, now));
    }
    let _permit = engine.blocking_matches.acquire().await;
    let (rules, instance) = (rules.clone(), instance.clone());
    let deciding = tokio::task::spawn_blocking(move || Budget::within(|| decide(&rules, &instance, backstops, now)));
    deciding.await.map_err(|error| DomainError::Internal(format!("matching rules: {error}")))
}

/// Index of a rule, and the outcome of matching it. `None` if the rule has flow control, reads the datastore, or has to
/// wait for memory.
type Decided = (usize, Option<Result<MatchOutcome, MatchError>>);

/// Matches either the standard rules or the backstop rules. Leaves out those that don't match and have no errors.
fn decide(rules: &TriggerRules, instance: &TriggerInstance, backstops: bool, now: Timestamp) -> Vec<Decided> {
    let keys = FetchedKeys::default();
    let input = MatchInput::new(&instance.payload, &keys, now);
    let event = rules.index.look_up(&input);
    let candidates =
        rules.rules.iter().enumerate().filter(|(index, rule)| rule.is_backstop == backstops && !event.excludes(*index));
    let decide_one = |(index, rule): (usize, &CompiledRule)| {
        if !rule.rule.flow.is_empty() {
            return Some((index, None));
        }
        let (decided, exceeded) = Budget::observe(|| rule.criteria.matches(&input));
        if decided.as_ref().is_ok_and(|verdict| !verdict.matched && verdict.failures.is_empty()) {
            return None;
        }
        // Most criteria read no datastore keys. Those that do have failed, because none is fetched yet.
        let is_final = keys.take_missing().is_empty() && exceeded != Some(LimitExceeded::Node);
        Some((index, is_final.then_some(decided)))
    };
    let mut decided: Vec<Decided> = candidates.filter_map(decide_one).collect();
    // Rules with flow control come last, so that a long list can't use up the time of the others.
    decided.retain(|(index, _)| {
        let CompiledRule { rule, criteria, selector, .. } = &rules.rules[*index];
        if rule.flow.is_empty() {
            return true;
        }
        let (may_concern, exceeded) = Budget::observe(|| event.may_concern(*index, criteria, selector));
        !keys.take_missing().is_empty() || may_concern || exceeded.is_some()
    });
    decided
}
