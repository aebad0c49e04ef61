//! Replay of stored events through a rule, which the API carries out.

use anyhow::Result;
use api::definitions::RuleDefinition;
use api::rules::{RuleTrial, RuleTrialInput, TrialResult, TryRules};
use api_client::IntoRequest;
use model::Object;
use serde_json::Value;

use super::MAX_VALUE_CHARS;
use crate::api_client::ApiClient;
use crate::args::RuleTestArguments;

/// Returns the text to print, with the oldest event first, and `true` if the rule matches some event.
pub(super) async fn run(api: &ApiClient, test: &RuleTestArguments, rule: &Object) -> Result<(String, bool)> {
    let input = RuleTrialInput {
        rule: test.rule_ref.is_none().then(|| RuleDefinition(rule.clone())),
        reference: test.rule_ref.clone(),
        trigger_instance: test.trigger_instance_id.clone(),
        limit: test.last,
        execution_duration: test.execution_duration,
    };
    let mut trials = api.call(TryRules.body(&input)).await?.trials;
    trials.sort_by_key(|trial| (trial.occurrence_time, trial.trigger_instance));
    let mut text: String = trials.iter().map(describe).collect();
    let results = || {
        let whole = trials.iter().filter(|trial| trial.decisions.is_empty()).map(|trial| trial.result);
        whole.chain(trials.iter().flat_map(|trial| &trial.decisions).map(|decision| decision.result))
    };
    let [fires, suppressed, deferred, fails] =
        [TrialResult::Fires, TrialResult::Suppressed, TrialResult::Deferred, TrialResult::Fails]
            .map(|wanted| results().filter(|result| *result == wanted).count());
    text.push_str(&format!(
        "Events: {}, executions: {fires}, suppressed: {suppressed}, failures: {fails}",
        trials.len()
    ));
    Ok((text, fires + suppressed + deferred > 0))
}

fn describe(trial: &RuleTrial) -> String {
    let mut text = format!("{}  {}\n", trial.occurrence_time, trial.trigger_instance);
    if trial.decisions.is_empty() {
        text.push_str(&format!("  {}\n", outcome(trial.result, trial.reason.as_deref(), trial.parameters.as_ref())));
        for criterion in trial.criteria.iter().flatten().filter(|criterion| !criterion.matched) {
            let value: String = criterion.value.to_string().chars().take(MAX_VALUE_CHARS).collect();
            text.push_str(&format!("    {} is {value}\n", criterion.field));
        }
    }
    for decision in &trial.decisions {
        let label = label(decision.item, decision.key.as_deref().unwrap_or_default());
        let time = if decision.at == trial.occurrence_time { String::new() } else { format!("at {}, ", decision.at) };
        let outcome = outcome(decision.result, decision.reason.as_deref(), decision.parameters.as_ref());
        text.push_str(&format!("  {label}{time}{outcome}\n"));
    }
    text
}

/// Returns the start of a line about an element.
pub(super) fn label(item: Option<usize>, key: &str) -> String {
    match (item, key) {
        (None, "") => String::new(),
        (None, key) => format!("[{key}] "),
        (Some(index), "") => format!("[item {index}] "),
        (Some(index), key) => format!("[item {index}, {key}] "),
    }
}

fn outcome(result: TrialResult, reason: Option<&str>, parameters: Option<&Object>) -> String {
    let reason = reason.unwrap_or_default();
    match result {
        TrialResult::Fires => {
            parameters.map_or_else(|| "fires".to_owned(), |given| format!("fires with {}", Value::from(given.clone())))
        }
        TrialResult::Fails => format!("fails: {reason}"),
        TrialResult::Refuses => "doesn't match".to_owned(),
        TrialResult::Yields => "yields to a standard rule".to_owned(),
        TrialResult::Suppressed | TrialResult::Deferred => reason.to_owned(),
    }
}
