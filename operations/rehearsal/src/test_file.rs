//! Parsing of test files, with errors that name the field.

use model::Object;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::Result;

/// Similarity, from 0 to 1, from which a name is suggested.
const MIN_SIMILARITY: f64 = 0.6;
/// Length from which nothing is suggested for a name, because comparisons take quadratic time.
const MAX_NAME_BYTES: usize = 200;

pub(crate) fn load(text: &str) -> Result<Object> {
    match pycompat::yaml::load_rejecting_duplicates(text).map_err(|error| error.to_string())? {
        Value::Object(fields) => Ok(fields),
        Value::Null => Err("the file is empty".to_owned()),
        other => {
            let hint = pycompat::invisible::in_value(&other).map(|hint| format!(" ({hint})")).unwrap_or_default();
            Err(format!("the file must contain one test, as a mapping{hint}"))
        }
    }
}

/// Returns `true` if a file is meant as a test. Packs may keep samples for their Python tests in the same folders.
pub(crate) fn is_test(fields: &Object) -> bool {
    let words = ["workflow", "rule", "expect", "mock"];
    fields.keys().any(|key| words.iter().any(|word| key.to_lowercase().contains(word)))
}

pub(crate) fn parse<T: DeserializeOwned>(mut fields: Object) -> Result<T> {
    if fields.contains_key("workflow_state") {
        return Err("workflow_state: tests that re-run a serialized workflow aren't supported".to_owned());
    }
    // An expectation without a value would check nothing.
    for (name, value) in fields.iter_mut().filter(|(name, value)| name.starts_with("expected_") && value.is_null()) {
        if name != "expected_output" {
            return Err(format!("{name} has no value. For an empty list, write []"));
        }
        *value = Object::new().into();
    }
    let hint = pycompat::invisible::in_keys(&fields).map(|hint| format!(" ({hint})")).unwrap_or_default();
    model::input::read(&Value::Object(fields)).map_err(|mut error| {
        error.message = with_suggestion(&error.message);
        format!("{error}{hint}")
    })
}

/// Replaces the list of choices in a message with the most similar one.
fn with_suggestion(message: &str) -> String {
    let mut names = message.split('`').skip(1).step_by(2);
    let advice = names.next().map(|unknown| suggestion(unknown, names)).unwrap_or_default();
    match message.split_once(", expected") {
        Some((start, _)) if !advice.is_empty() => format!("{start}.{advice}"),
        _ => message.to_owned(),
    }
    .replace('`', "\"")
}

/// Returns a sentence with the most similar name, after a space; nothing if none is similar.
pub(crate) fn suggestion<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> String {
    let known = known.filter(|known| name.len().max(known.len()) < MAX_NAME_BYTES);
    let rated = known.map(|known| (strsim::normalized_damerau_levenshtein(&name.to_lowercase(), known), known));
    let best = rated.filter(|(similarity, _)| *similarity >= MIN_SIMILARITY).max_by(|a, b| a.0.total_cmp(&b.0));
    best.map(|(_, known)| format!(" Did you mean \"{known}\"?")).unwrap_or_default()
}
