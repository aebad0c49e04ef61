//! Lists and mappings among parameters that rendering would only copy: no template can read them, and they need no cast.

use expr::params::{GivenParameters, Schemas, needs_context, permitted};
use model::Object;
use model::origin::MarksByName;
use serde_json::Value;

/// Returns the names of such parameters. All of them belong to the action, not to its runner.
pub(crate) fn names([action, runner]: Schemas<'_>, given: GivenParameters<'_>) -> Vec<String> {
    let keeps_data = |schema: &Value| {
        matches!(schema["type"].as_str(), None | Some("array" | "object")) && schema["immutable"] != true
    };
    let plain = given.values.iter().filter(|(name, value)| {
        (value.is_array() || value.is_object())
            && !runner.contains_key(*name)
            && action.get(*name).is_some_and(keeps_data)
    });
    let names: Vec<String> = plain.map(|(name, _)| name.clone()).collect();
    if names.is_empty() || needs_context([action, runner], given) { Vec::new() } else { names }
}

/// Takes them out. Empty lists keep their places, so that they get no defaults and are marked as untrusted like other
/// parameters.
pub(crate) fn take(names: Vec<String>, parameters: &mut Object) -> Object {
    let take = |name: String| {
        let value = std::mem::replace(parameters.get_mut(&name)?, Value::Array(Vec::new()));
        Some((name, value))
    };
    names.into_iter().filter_map(take).collect()
}

/// Puts them back among the rendered parameters, with their `given` marks.
pub(crate) fn restore(
    plain: Object,
    schemas: Schemas<'_>,
    given: &MarksByName,
    values: &mut Object,
    marks: &mut MarksByName,
) {
    for (name, value) in plain {
        if let Some(own) = given.get(&name) {
            permitted(own.clone(), &name, &value, schemas).add_to(marks, &name);
        }
        values.insert(name, value);
    }
}
