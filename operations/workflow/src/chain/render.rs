//! Rendering of templates in action chains.

use std::collections::BTreeSet;

use expr::params::reads_variable;
use expr::{Context, KeySource, RenderError, Variables, render_nested, render_text};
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

/// Renders a value. A string always gives a string, also inside a mapping or list. Other values stay unchanged.
pub fn render(value: &Value, vars: &dyn Variables, keys: &dyn KeySource) -> Result<Value, RenderError> {
    let context = Context { vars, keys };
    let Value::String(text) = value else { return render_nested(value, &context) };
    let rendered = render_text(text, &context)?;
    // Jinja removes one final newline, even from texts without expressions.
    Ok(if rendered == *text { text.strip_suffix('\n').unwrap_or(text).into() } else { rendered.into() })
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
        assert_eq!(render(json!(["{{ q }}"])), Ok(json!(["say \"x\""])));
        assert!(matches!(render(json!("{{ missing }}")), Err(error) if error.to_string().contains("undefined")));
    }
}
