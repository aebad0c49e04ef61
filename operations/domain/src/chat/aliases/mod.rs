//! Action aliases: finding the alias that matches a command, and the parameters for its action.

mod compiled;
mod pairs;
pub mod pattern;
mod secrets;

use model::{ActionAlias, Object};
use serde_json::Value;

pub use compiled::{CompiledAliases, Match, MatchError};
pub use pattern::{ChatCommand, Pattern, PatternError};
pub use secrets::{keep_secrets, masked};

/// Maximum length of a command in bytes: it is matched against every format of every alias.
pub const MAX_COMMAND_BYTES: usize = 16 * 1024;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Format {
    /// Text for the help; empty if the format has none.
    pub display: String,
    pub representation: String,
    pub matches_multiple: bool,
}

/// Returns all formats that a command can match.
pub fn formats(alias: &ActionAlias) -> Vec<Format> {
    let mut all = Vec::new();
    for format in &alias.formats {
        let matches_multiple = format.get("match_multiple").and_then(Value::as_bool).unwrap_or_default();
        let representations = match format.get("representation") {
            Some(Value::Array(many)) => many.as_slice(),
            Some(one) => std::slice::from_ref(one),
            // A format that is only a text represents itself.
            None => std::slice::from_ref(format),
        };
        for representation in representations.iter().filter_map(Value::as_str).map(str::to_owned) {
            all.push(Format { display: display(format).to_owned(), representation, matches_multiple });
        }
    }
    all
}

fn display(format: &Value) -> &str {
    format.as_str().or_else(|| format.get("display")?.as_str()).unwrap_or_default()
}

pub fn help_strings(alias: &ActionAlias) -> Vec<&str> {
    alias.formats.iter().map(display).filter(|text| !text.is_empty()).collect()
}

/// Converts texts from chat to the types that the parameters declare: arrays from JSON or comma-separated items,
/// objects from JSON or comma-separated `key=value` pairs. Other types are converted when the execution is requested.
pub fn cast_parameters(schema: &Object, mut parameters: Object) -> Object {
    for (name, value) in &mut parameters {
        let kind = schema.get(name).and_then(|schema| schema.get("type")).and_then(Value::as_str);
        let Some(text) = value.as_str().map(str::trim) else { continue };
        match kind {
            Some("array") if !text.starts_with('[') => {
                let parts = text.split(',').map(str::trim).filter(|part| !part.is_empty());
                *value = parts.map(Value::from).collect();
            }
            Some("object") if !text.starts_with('{') && text.contains('=') => {
                let pairs = text.split(',').filter_map(|pair| pair.split_once('='));
                let pairs: Object =
                    pairs.map(|(name, value)| (name.trim().to_owned(), Value::from(value.trim()))).collect();
                *value = Value::Object(pairs);
            }
            _ => {}
        }
    }
    parameters
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn displays_are_what_helps_show() {
        let alias: ActionAlias = serde_json::from_value(json!({
            "id": "6553f1000000000000000000", "uid": "", "ref": "p.a", "pack": "p", "name": "a",
            "action_ref": "core.noop", "formats": ["a (b", {"display": "only shown"}],
        }))
        .unwrap();
        assert_eq!(help_strings(&alias), ["a (b", "only shown"]);
    }

    #[test]
    fn chat_text_gets_its_type() {
        let schema = model::resource::to_object(&json!({"a": {"type": "array"}, "o": {"type": "object"}, "s": {}}));
        let given = model::resource::to_object(&json!({"a": "x, y", "o": "k=v, l = w", "s": "p,q"}));
        let wanted = json!({"a": ["x", "y"], "o": {"k": "v", "l": "w"}, "s": "p,q"});
        assert_eq!(Value::Object(cast_parameters(&schema, given)), wanted);
        let given = model::resource::to_object(&json!({"a": "[1]", "o": "{}"}));
        assert_eq!(Value::Object(cast_parameters(&schema, given)), json!({"a": "[1]", "o": "{}"}));
    }
}
