//! Settings of inquiries that the usual rendering of parameters would turn into "no limit".

use model::Object;
use serde_json::Value;

use super::{ExecutionRequest, Origin};
use crate::executions::wait::{approval, inquiry};
use crate::services::catalog::Plan;

/// The lists of an approval that limit who decides.
pub(super) const LISTS: [&str; 2] = ["users", "roles"];
const TTL: &str = "ttl";

/// Removes the lists of deciders that an author has left empty on purpose. An empty list that reaches the runner then
/// comes from an expression, and fails the approval unless the other list names someone.
pub(super) fn remove_empty_literals(plan: &Plan, request: &mut ExecutionRequest) {
    if plan.runner.name != approval::RUNNER {
        return;
    }
    let is_empty = |value: &Value| value.is_null() || value.as_array().is_some_and(Vec::is_empty);
    for name in LISTS {
        let is_literal = match request.origin {
            Origin::Api | Origin::Rule | Origin::Rerun { .. } => !request.inherited.contains(name),
            Origin::Task { .. } | Origin::ChainNode { .. } | Origin::Retry => request.empty_literals.contains(name),
        };
        let is_default = plan.parameters.get(name).is_none_or(|schema| is_empty(&schema["default"]));
        if is_literal && is_default && request.parameters.get(name).is_some_and(is_empty) {
            request.parameters.shift_remove(name);
        }
    }
}

/// Returns the time to live, given or by default, if it isn't a whole number of minutes. The runners declare an integer,
/// which packs may repeat and so must stay, and the cast to it makes 0.5 mean "never".
pub fn fractional_ttl(schemas: &Object, parameters: &Object) -> Option<f64> {
    let given = parameters.get(TTL).filter(|ttl| !ttl.is_null());
    let minutes = given.or_else(|| schemas.get(TTL)?.get("default"))?.as_f64()?;
    (minutes > 0.0 && minutes.fract() > 0.0).then_some(minutes)
}

/// Returns the given parameter that an execution keeps without a cast.
pub(super) fn uncast_parameter(plan: &Plan, given: &Object) -> Option<(String, Value)> {
    let is_inquiry = inquiry::RUNNERS.contains(&plan.runner.name.as_str());
    let minutes = is_inquiry.then(|| fractional_ttl(&Object::new(), given))??;
    Some((TTL.to_owned(), minutes.into()))
}

/// Returns the message for a time to live that can't be read, whose unit nobody would guess.
pub(super) fn expected_form(plan: &Plan, parameter: &str) -> Option<String> {
    (parameter == TTL && inquiry::RUNNERS.contains(&plan.runner.name.as_str()))
        .then(|| format!("\"{TTL}\" must be a number of minutes, or a duration such as 2h."))
}
