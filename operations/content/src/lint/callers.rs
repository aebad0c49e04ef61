//! Checks of the stored rules that run an action, after the action has changed.

use budget::Budget;
use domain::{Result, Services};
use model::{Action, Object, Rule};
use store::{Condition, Query, StoreExt};

use super::calls::{Signature, with_plain_durations};
use super::installed::known_runners;
use crate::error::blocking;

/// Returns a warning for each of the `visible` rules whose parameters the action rejects.
pub async fn caller_warnings(services: &Services, action: &Action, visible: Query) -> Result<Vec<String>> {
    let query = visible.and(Condition::Eq("action", action.reference.as_str().into()));
    let rules = services.store.find_all::<Rule>(&query).await?;
    if rules.is_empty() {
        return Ok(Vec::new());
    }
    let (action, known) = (action.clone(), known_runners(services)?);
    let check = move || {
        let signature = Signature { action: &action.reference, parameters: known.parameters(&action) };
        let warnings = rules.iter().filter_map(|rule| {
            let input = with_plain_durations(&rule.action.parameters, &action, &known);
            let reasons = Budget::within(|| mismatches(&signature, &input)).join("; ");
            let (rule, action) = (&rule.reference, &action.reference);
            (!reasons.is_empty()).then(|| format!("The rule {rule} can't run {action} until you edit it: {reasons}."))
        });
        Ok(Vec::from_iter(warnings))
    };
    Ok(blocking(check).await?)
}

/// Returns the reasons why an input is rejected. They have no values, which may have been secret before the change.
fn mismatches(signature: &Signature<'_>, input: &Object) -> Vec<String> {
    // An action without parameters accepts all.
    if signature.parameters.is_empty() {
        return Vec::new();
    }
    let rejected = input.iter().filter_map(|(name, value)| match signature.parameters.get(name) {
        None => Some(format!("there is no parameter {name}")),
        Some(schema) if schema["immutable"] == true => Some(format!("{name} is immutable")),
        Some(_) => signature.problem(name, value).map(|_| format!("the value of {name} is invalid")),
    });
    let given = Vec::from_iter(input.keys().cloned());
    rejected.chain(signature.missing(&given).into_iter().map(|name| format!("{name} is required"))).collect()
}
