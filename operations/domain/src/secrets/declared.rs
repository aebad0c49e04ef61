//! Masks the values that schemas declare as secret.

use model::schema::mask;
use model::{ConfigSchema, FormerSecrets, Object, has_text};
use serde_json::{Value, json};

/// Returns `None` if the schemas mark no secret in the given parameters. Most executions have none, so that case has to
/// be cheap.
pub(crate) fn mask_declared([of_action, of_runner]: [Option<&Object>; 2], given: &Object) -> Option<Object> {
    let schema_of = |name: &str| of_runner.and_then(|all| all.get(name)).or_else(|| of_action?.get(name));
    let marked = given.keys().filter_map(|name| Some((name, schema_of(name).filter(|schema| can_mark(schema))?)));
    let schemas: Object = marked.map(|(name, schema)| (name.clone(), schema.clone())).collect();
    if schemas.is_empty() {
        return None;
    }
    match mask(&json!({"type": "object", "properties": schemas}), &Value::Object(given.clone())) {
        Value::Object(masked) => Some(masked),
        _ => Some(Object::new()),
    }
}

/// Returns `true` if a schema may mark something as secret, perhaps in a schema that it refers to.
pub(crate) fn can_mark(schema: &Value) -> bool {
    has_text(schema, &|text| matches!(text, "secret" | "$ref"))
}

/// Masks the values that a pack's schema marks as secret, and those that an earlier one marked.
pub fn mask_config(schema: Option<&ConfigSchema>, former: Option<&FormerSecrets>, values: &Object) -> Object {
    let schema = json!({"type": "object", "properties": schema.map(|schema| &schema.attributes)});
    let Value::Object(mut masked) = mask(&schema, &values.clone().into()) else { return Object::new() };
    if let Some(former) = former {
        former.mask(&mut masked);
    }
    masked
}
