//! Selects the rules that a trigger instance fires.

use std::sync::Arc;

use budget::LimitExceeded;
use domain::DomainError;
use domain::rule_matching::with_payload;
use expr::FetchedKeys;
use expr::criteria::{MatchError, MatchInput, MatchOutcome};
use model::{RuleEnforcement, Timestamp, TriggerInstance, Versioned};

use super::RulesEngine;
use super::compiled::{CompiledRule, TriggerRules};
use super::enforce::record;
use crate::Result;

/// More rules than this are matched on a blocking thread.
const MAX_RULES_INLINE: usize = 128;

/// Returns all rules that fire: the standard rules that match or, if none does, the backstop rules that match.
/// Criteria that fail with an error add to `records`. If a stored rule has an unknown operator, this returns a
/// [`MatchError`], and then no rule of the instance is enforced.
pub(super) async fn select<'a>(
    engine: &RulesEngine,
    rules: &'a Arc<TriggerRules>,
    instance: &Arc<Versioned<TriggerInstance>>,
    records: &mut Vec<RuleEnforcement>,
) -> Result<Result<Vec<&'a CompiledRule>, MatchError>> {
    for backstops in [false, true] {
        let mut matched = Vec::new();
        for (index, decided) in decide_all(engine, rules, instance, backstops).await? {
            let rule = &rules.rules[index];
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
                matched.push(rule);
            }
        }
        if !matched.is_empty() {
            return Ok(Ok(matched));
        }
    }
    Ok(Ok(Vec::new()))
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
    let deciding = tokio::task::spawn_blocking(move || budget::within(|| decide(&rules, &instance, backstops, now)));
    deciding.await.map_err(|error| DomainError::Internal(format!("matching rules: {error}")))
}

/// Index of a rule, and the outcome of matching it. `None` if the rule reads the datastore, or has to wait for memory.
type Decided = (usize, Option<Result<MatchOutcome, MatchError>>);

/// Matches either the standard rules or the backstop rules. Leaves out those that don't match and have no errors.
fn decide(rules: &TriggerRules, instance: &TriggerInstance, backstops: bool, now: Timestamp) -> Vec<Decided> {
    let rules = rules.rules.iter().enumerate().filter(|(_, rule)| rule.is_backstop == backstops);
    let keys = FetchedKeys::default();
    let input = MatchInput::new(&instance.payload, &keys, now);
    let decided = rules.map(|(index, rule)| (index, budget::observe(|| rule.criteria.matches(&input))));
    let is_plain_no = |verdict: &MatchOutcome| !verdict.matched && verdict.failures.is_empty();
    let decided = decided.filter(|(_, (decided, _))| !decided.as_ref().is_ok_and(is_plain_no));
    // Most criteria read no datastore keys. Those that do have failed, because none is fetched yet.
    let is_final = |exceeded| keys.take_missing().is_empty() && exceeded != Some(LimitExceeded::Node);
    decided.map(|(index, (decided, exceeded))| (index, is_final(exceeded).then_some(decided))).collect()
}
