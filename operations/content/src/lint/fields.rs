//! Check for unknown fields, by the schemas that editors get.

use serde_json::Value;

use super::findings::{Findings, Place};
use super::report::Code;
use super::suggest;

/// Reports unknown fields. One that the schema forbids is corrected or removed, so that the other checks find the
/// remaining mistakes, and not its consequences. One that would be ignored is only reported if it looks like a typo.
pub fn correct(schema: &Value, value: &mut Value, place: &Place, findings: &mut Findings) {
    match value {
        Value::Array(items) if schema["items"].is_object() => {
            for (at, item) in items.iter_mut().enumerate() {
                correct(&schema["items"], item, &place.at(at), findings);
            }
        }
        Value::Object(fields) => {
            if let Some(known) = schema["properties"].as_object() {
                let unknown: Vec<String> = fields.keys().filter(|name| !known.contains_key(*name)).cloned().collect();
                for name in unknown {
                    let absent: Vec<&String> = known.keys().filter(|known| !fields.contains_key(*known)).collect();
                    if schema["additionalProperties"] == false {
                        let message = format!("Unknown field \"{name}\".{}", suggest::hint(&name, &absent));
                        findings.error(Code::UnknownField, place.word(&name), message);
                        let value = fields.swap_remove(&name);
                        fields.extend(suggest::closest(&name, &absent).zip(value));
                    } else if let Some(meant) = suggest::typo_of(&name, &absent) {
                        let message = format!("The field \"{name}\" is ignored.{}", suggest::hint(&name, [meant]));
                        findings.warning(Code::UnknownField, place.word(&name), message);
                    }
                }
            }
            let by_pattern = schema["patternProperties"].as_object().and_then(|patterns| patterns.values().next());
            for (name, field) in fields.iter_mut().filter(|(_, field)| field.is_object() || field.is_array()) {
                let inner = schema["properties"].get(name).or(by_pattern).unwrap_or(&schema["additionalProperties"]);
                if inner.is_object() {
                    correct(inner, field, &place.at(name), findings);
                }
            }
        }
        _ => {}
    }
}
