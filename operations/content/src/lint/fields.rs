//! Check for unknown fields, by the schemas that editors get.

use model::suggest;
use serde_json::Value;

use super::findings::{Findings, Place};
use super::report::Code;

/// Reports unknown fields. One that the schema forbids is corrected or removed, so that the other checks find the
/// remaining mistakes, and not its consequences. One that it tolerates is ignored, which is a warning.
pub fn correct(schema: &Value, value: &mut Value, place: &Place, findings: &mut Findings) {
    Walk { root: schema, findings }.visit(schema, value, place);
}

struct Walk<'a> {
    root: &'a Value,
    findings: &'a mut Findings,
}

impl Walk<'_> {
    fn visit(&mut self, schema: &Value, value: &mut Value, place: &Place) {
        if let Value::Array(items) = value {
            for (at, item) in items.iter_mut().enumerate().filter(|_| schema["items"].is_object()) {
                self.visit(&schema["items"], item, &place.at(at));
            }
        }
        let Value::Object(fields) = value else { return };
        let mut choices = schema["anyOf"].as_array().into_iter().flatten();
        let schema = choices.find(|choice| choice["properties"].is_object()).unwrap_or(schema);
        let by_pattern = schema["patternProperties"].as_object().and_then(|patterns| patterns.values().next());
        let of_others = by_pattern.unwrap_or(&schema["additionalProperties"]);
        if let Some(known) = schema["properties"].as_object().filter(|_| !of_others.is_object()) {
            let unknown: Vec<String> = fields.keys().filter(|name| !known.contains_key(*name)).cloned().collect();
            for name in unknown {
                let absent: Vec<&String> = known.keys().filter(|known| !fields.contains_key(*known)).collect();
                let advice = if schema["properties"]["next"]["items"]["properties"].get(&name).is_some() {
                    " It belongs in an entry of \"next\".".to_owned()
                } else {
                    self.advice(&name, &absent, place)
                };
                if *of_others == false {
                    self.findings.error(
                        Code::UnknownField,
                        place.word(&name),
                        format!("Unknown field \"{name}\".{advice}"),
                    );
                    let value = fields.swap_remove(&name);
                    fields.extend(suggest::closest(&name, &absent).zip(value));
                } else if name != "description" {
                    let message = format!("The field \"{name}\" is ignored.{advice}");
                    self.findings.warning(Code::UnknownField, place.word(&name), message);
                }
            }
        }
        for (name, field) in fields.iter_mut().filter(|(_, field)| field.is_object() || field.is_array()) {
            let inner = schema["properties"].get(name).unwrap_or(of_others);
            if inner.is_object() {
                self.visit(inner, field, &place.at(name));
            }
        }
    }

    fn advice(&self, name: &str, absent: &[&String], place: &Place) -> String {
        match suggest::hint(name, absent) {
            hint if !hint.is_empty() => hint,
            _ if self.root["properties"].get(name).is_some() => {
                " If it belongs at the top level, indent it less.".to_owned()
            }
            _ if place.path == "trigger" => " Settings of the trigger belong under \"parameters\".".to_owned(),
            none => none,
        }
    }
}
