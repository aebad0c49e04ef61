//! Tests of rules.

mod driver;
pub(crate) mod events;
mod matcher;
mod parameters;

use api::test_files::{ExpectedExecution, RuleTest};
use api::workflow_tests::TestFailure;
use model::Object;
use model::resource::to_object;
use serde_json::json;

use self::events::{duration, show_duration};
use self::matcher::Matcher;
use crate::compare::{compare, compare_listed, failure, keep_listed};
use crate::environment::TestKeys;
use crate::{Result, TestedPack};

/// Runs a test, and returns the expectations that it doesn't meet.
pub(crate) fn check(pack: &TestedPack, test: &RuleTest) -> Result<Vec<TestFailure>> {
    let matcher = Matcher::read(pack, &test.rule).map_err(|error| format!("rule: {error}"))?;
    let expected = test.expected_executions.iter().enumerate().map(listed_fields).collect::<Result<Vec<_>>>()?;
    let keys = TestKeys::new(pack, test.datastore.as_ref());
    let mut history = driver::run(pack, &matcher, test, &keys)?;
    let mut actual: Vec<_> = history.executions.iter().map(|execution| json!(execution)).collect();
    for (expected, actual) in test.expected_executions.iter().zip(&mut actual) {
        if let Some(parameters) = &expected.parameters {
            keep_listed(parameters, &mut actual["parameters"]);
        }
    }
    let mut failures = Vec::from_iter(compare_listed("expected_executions", &expected, actual));
    let parts = test.expected_errors.as_deref().unwrap_or_default();
    for (error, part) in history.errors.iter_mut().zip(parts).filter(|(error, part)| error.contains(part.as_str())) {
        error.clone_from(part);
    }
    failures.extend(compare("expected_errors", &parts.into(), history.errors.into()));
    if !failures.is_empty() {
        failures.push(failure(format!("The rule's decisions:{}", history.log)));
        failures.extend(keys.hint().map(failure));
    }
    Ok(failures)
}

fn listed_fields((index, expected): (usize, &ExpectedExecution)) -> Result<Object> {
    let ExpectedExecution { at, action, key, pool, parameters, canceled } = expected;
    let at = duration(&format!("expected_executions[{index}].at"), at.as_ref())?.map(show_duration);
    let mut fields = to_object(
        &json!({"at": at, "action": action, "key": key, "pool": pool, "parameters": parameters, "canceled": canceled}),
    );
    fields.retain(|_, value| !value.is_null());
    Ok(fields)
}
