//! Arguments and variables of a script, made from the action's parameters.

use model::Object;
use model::schema::{Passing, is_verbatim};
pub use pycompat::shell::quote;
use pycompat::{is_truthy, to_str};
use serde_json::Value;

/// Formats the quoted arguments: the named ones in the order of `parameters`, then the positional ones.
pub fn script_arguments(schemas: &Object, parameters: &Object, kwarg_op: &str) -> String {
    let mut words = Vec::new();
    for (name, value) in parameters {
        words.extend(match schemas.get(name).and_then(Passing::from_schema) {
            None => named(&format!("{kwarg_op}{name}"), '=', value),
            // `getopts` would take an equals sign for a part of the value.
            Some(Passing::Option(option)) => named(option, if option.starts_with("--") { '=' } else { ' ' }, value),
            Some(Passing::Variable(_) | Passing::Position(_)) => None,
        });
    }
    words.extend(positional_texts(schemas, parameters).iter().map(|text| quote(text)));
    words.join(" ")
}

/// Returns the variables of the parameters that have `env`. One without a value is empty, so that it can't be inherited.
pub fn script_variables(schemas: &Object, parameters: &Object) -> Object {
    let variable = |(name, schema): (&String, &Value)| {
        let Passing::Variable(variable) = Passing::from_schema(schema)? else { return None };
        let text = match parameters.get(name) {
            None | Some(Value::Null) => String::new(),
            Some(Value::String(text)) => text.clone(),
            Some(other) => other.to_string(),
        };
        Some((variable.to_owned(), Value::String(text)))
    };
    schemas.iter().filter_map(variable).collect()
}

fn position(schemas: &Object, name: &str) -> Option<i64> {
    schemas.get(name)?.get("position")?.as_i64()
}

/// Returns the values of positional parameters as strings, sorted by position.
pub fn positional_texts(schemas: &Object, parameters: &Object) -> Vec<String> {
    let mut positional: Vec<_> =
        parameters.iter().filter_map(|(name, value)| Some((position(schemas, name)?, name, value))).collect();
    positional.sort_by_key(|(at, ..)| *at);
    let text = |(_, name, value): (i64, &String, &Value)| {
        if value.is_number() && schemas.get(name).is_some_and(is_verbatim) {
            return to_str(value);
        }
        let kind = schemas.get(name).and_then(|schema| schema.get("type")).and_then(Value::as_str);
        positional_text(kind, value)
    };
    positional.into_iter().map(text).collect()
}

fn named(option: &str, separator: char, value: &Value) -> Option<String> {
    match value {
        Value::Null | Value::Bool(false) => None,
        Value::String(text) if text.is_empty() => None,
        Value::Bool(true) => Some(quote(option)),
        value => Some(format!("{}{separator}{}", quote(option), quote(&to_str(value)))),
    }
}

fn positional_text(kind: Option<&str>, value: &Value) -> String {
    match (kind, value) {
        (Some("null"), _) | (_, Value::Null) => String::new(),
        (Some("string" | "number" | "float"), value) => to_str(value),
        (Some("boolean"), value) => if is_truthy(value) { "1" } else { "0" }.to_owned(),
        (Some("array" | "list"), Value::Array(items)) => items.iter().map(to_str).collect::<Vec<_>>().join(","),
        // Values that are false in Python, such as 0, become an empty string.
        (_, value) if !is_truthy(value) => String::new(),
        (Some("object"), value @ Value::Object(_)) => value.to_string(),
        (_, value) => to_str(value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn object(value: Value) -> Object {
        value.as_object().unwrap().clone()
    }

    #[test]
    fn the_measured_command_line() {
        let schemas = object(json!({
            "p": {"type": "string", "position": 0}, "q": {"type": "string", "position": 1},
            "r": {"type": "boolean", "position": 2},
        }));
        let parameters = object(json!({
            "r": true, "a": "x y", "b": true, "c": false, "d": null, "e": "", "f": 5, "g": [1, "b c"],
            "h": {"k": "v"}, "i": 0, "j": 1.5, "p": "p q", "q": "",
        }));
        assert_eq!(
            script_arguments(&schemas, &parameters, "--"),
            r#"--a='x y' --b --f=5 --g='[1, '"'"'b c'"'"']' --h='{'"'"'k'"'"': '"'"'v'"'"'}' --i=0 --j=1.5 'p q' '' 1"#
        );
    }

    #[test]
    fn positional_values_by_type() {
        for (kind, value, text) in [
            (Some("integer"), json!(0), ""),
            (Some("integer"), json!(7), "7"),
            (Some("number"), json!(0), "0"),
            (Some("boolean"), json!(false), "0"),
            (Some("boolean"), json!(null), ""),
            (Some("array"), json!(["a", 1, null, true]), "a,1,None,True"),
            (Some("array"), json!([]), ""),
            (Some("object"), json!({"a": [1, 2]}), r#"{"a":[1,2]}"#),
            (Some("object"), json!({}), ""),
            (None, json!([1]), "[1]"),
            (None, json!(false), ""),
            (Some("null"), json!(5), ""),
        ] {
            assert_eq!(positional_text(kind, &value), text, "{kind:?} {value}");
        }
    }
}
