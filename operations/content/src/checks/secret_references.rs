//! References to external secrets in configurations.

use domain::Result;
use domain::secrets::encrypted_settings;
use domain::secrets::external_secrets::{has_reference, reference, references_in};
use expr::params::has_template;
use model::Object;
use serde_json::{Value, json};

use super::invalid;

fn is_opaque(value: &Value) -> bool {
    has_reference(value) || encrypted_settings::occurs_in(value)
}

/// Checks the references in a value, and changes its schema so that it accepts them, and encrypted values, in place of any
/// type.
pub(super) fn accept_references(schema: &mut Value, value: &Value) -> Result<()> {
    if !is_opaque(value) {
        return Ok(());
    }
    references_in([value])?;
    if value.as_str().is_some_and(reference::occurs_in) && has_template(value) {
        return Err(invalid("A value can't contain both a template and a secret reference.".to_owned()));
    }
    match value {
        Value::Object(members) if schema.is_object() => {
            for (name, member) in members.iter().filter(|(_, member)| is_opaque(member)) {
                if let Some(property) = schema.get_mut("properties").and_then(|known| known.get_mut(name)) {
                    accept_references(property, member)?;
                    continue;
                }
                // Other members share these schemas, and so their checks are relaxed too.
                let patterns = schema.get_mut("patternProperties").and_then(Value::as_object_mut);
                patterns
                    .into_iter()
                    .flat_map(Object::values_mut)
                    .try_for_each(|shared| accept_references(shared, member))?;
                accept_references(schema.get_mut("additionalProperties").unwrap_or(&mut json!({})), member)?;
            }
        }
        Value::Array(items) if schema.is_object() => {
            for (index, item) in items.iter().enumerate() {
                let shared = match schema.get_mut("items") {
                    Some(Value::Array(positional)) => positional.get_mut(index),
                    shared => shared,
                };
                accept_references(shared.unwrap_or(&mut json!({})), item)?;
            }
        }
        _ => {
            if let Value::Object(schema) = schema {
                schema.retain(|keyword, _| matches!(keyword.as_str(), "default" | "required"));
            }
        }
    }
    Ok(())
}
