//! Rendering of templates in action chains.

use std::collections::BTreeSet;

use expr::params::reads_variable;
use expr::{Context, KeySource, RenderError, Variables, render_text};
use model::Object;
use serde_json::Value;

/// Returns a value's template for error messages.
pub fn source(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns the names of the values whose templates read one of `variables`.
pub fn readers(values: &Object, variables: &BTreeSet<String>) -> BTreeSet<String> {
    let reads = |value| !variables.is_empty() && reads_variable(&source(value), |name| variables.contains(name));
    values.iter().filter(|(_, value)| reads(value)).map(|(name, _)| name.clone()).collect()
}

/// Renders a value. A string always gives a string. Mappings and lists are rendered as one JSON text, which is then
/// parsed again. Other values stay unchanged.
pub fn render(value: &Value, vars: &dyn Variables, keys: &dyn KeySource) -> Result<Value, RenderError> {
    let text = match value {
        Value::String(text) => text.clone(),
        Value::Array(_) | Value::Object(_) => value.to_string(),
        Value::Null | Value::Bool(_) | Value::Number(_) => return Ok(value.clone()),
    };
    let rendered = render_text(&text, &Context { vars, keys })?;
    // Jinja removes one final newline, even from texts without expressions.
    let rendered = if rendered == text { text.strip_suffix('\n').unwrap_or(&text).to_owned() } else { rendered };
    if rendered == text {
        return Ok(value.clone());
    }
    match value {
        Value::String(_) => Ok(Value::String(rendered)),
        _ => serde_json::from_str(&rendered).map_err(|error| RenderError::Template(error.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use expr::EmptyKeySource;
    use serde_json::json;

    use super::*;

    #[test]
    fn values_by_kind() {
        let vars = json!({"n": 3, "q": "say \"x\"", "l": [1, "b"]});
        let render = |value: Value| render(&value, vars.as_object().unwrap(), &EmptyKeySource);
        assert_eq!(render(json!("{{ n }}")), Ok(json!("3")), "a text stays a text");
        assert_eq!(render(json!(["{{ n }}", 1, {"k": "{{n}}-{{n}}"}])), Ok(json!(["3", 1, {"k": "3-3"}])));
        assert_eq!(render(json!({"a": [true, null, 1.5]})), Ok(json!({"a": [true, null, 1.5]})));
        assert_eq!(render(json!("echo 1\n")), Ok(json!("echo 1")), "as a block of YAML ends");
        assert_eq!(render(json!("It's {{ q[:3] }}")), Ok(json!("It's say")));
        assert_eq!(render(json!("{{ l | to_json_string }}")), Ok(json!("[1,\"b\"]")));
        assert!(matches!(render(json!(["{{ q }}"])), Err(RenderError::Template(_))), "quotes break the text of JSON");
        assert!(matches!(render(json!("{{ missing }}")), Err(error) if error.to_string().contains("undefined")));
    }
}
