//! Comparison of expected with actual values.

use std::time::Duration;

use api::workflow_tests::TestFailure;
use model::Object;
use pycompat::yaml::Style;
use serde_json::Value;
use similar::TextDiff;

/// The expected value that matches every value.
pub(crate) const ANY: &str = "<any>";

/// Time after which a longer diff than necessary is accepted.
const DIFF_TIMEOUT: Duration = Duration::from_secs(1);
/// Number of equal lines around a difference.
const CONTEXT_LINES: usize = 8;
/// Maximum size of a message, and of a diff.
const MAX_TEXT_BYTES: usize = 16 << 10;

pub(crate) fn failure(message: String) -> TestFailure {
    TestFailure { message: truncate(message), diff: None }
}

/// Returns a failure with a diff, unless the values match.
pub(crate) fn compare(field: &str, expected: &Value, mut actual: Value) -> Option<TestFailure> {
    align(expected, &mut actual);
    (*expected != actual)
        .then(|| TestFailure { message: format!("{field} doesn't match"), diff: Some(diff(expected, &actual)) })
}

/// Removes the fields that an expectation doesn't list. If it lists one that is missing, all stay, to show their names.
pub(crate) fn keep_listed(expected: &Object, actual: &mut Value) {
    if let Value::Object(actual) = actual
        && expected.keys().all(|name| actual.contains_key(name))
    {
        actual.retain(|name, _| expected.contains_key(name));
    }
}

/// Like [`compare`], for a list of mappings of which only the listed fields count.
pub(crate) fn compare_listed(field: &str, expected: &[Object], mut actual: Vec<Value>) -> Option<TestFailure> {
    expected.iter().zip(&mut actual).for_each(|(expected, actual)| keep_listed(expected, actual));
    compare(field, &expected.into(), actual.into())
}

/// Replaces the parts of a value that match, but are written differently, by the expected ones.
fn align(expected: &Value, actual: &mut Value) {
    match (expected, actual) {
        (Value::String(text), actual) if text == ANY => *actual = ANY.into(),
        (Value::Number(expected), Value::Number(actual))
            if expected.is_f64() != actual.is_f64() && expected.as_f64() == actual.as_f64() =>
        {
            actual.clone_from(expected);
        }
        (Value::Array(expected), Value::Array(actual)) => {
            expected.iter().zip(actual).for_each(|(expected, actual)| align(expected, actual));
        }
        (Value::Object(expected), Value::Object(actual)) => {
            for (name, actual) in actual {
                align(expected.get(name).unwrap_or(&Value::Null), actual);
            }
        }
        _ => {}
    }
}

fn diff(expected: &Value, actual: &Value) -> String {
    // Values that look alike are told apart by their escapes.
    let allow_unicode = [expected, actual].into_iter().all(|value| pycompat::invisible::in_value(value).is_none());
    let style = Style { width: 120, allow_unicode, sort_keys: true, ..Style::default() };
    let [expected, actual] = [expected, actual].map(|value| style.write(value).replace("\n...\n", "\n"));
    let diff = TextDiff::configure().timeout(DIFF_TIMEOUT).diff_lines(&expected, &actual);
    let mut text = String::new();
    for group in diff.grouped_ops(CONTEXT_LINES) {
        if !text.is_empty() {
            text.push_str("  ...\n");
        }
        let changes = group.iter().flat_map(|operation| diff.iter_changes(operation));
        text.extend(changes.map(|change| format!("{} {}", change.tag(), change.value())));
    }
    truncate(text)
}

fn truncate(text: String) -> String {
    if text.len() <= MAX_TEXT_BYTES {
        return text;
    }
    format!("{}\n  ... (truncated)", &text[..text.floor_char_boundary(MAX_TEXT_BYTES)])
}
