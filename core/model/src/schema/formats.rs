//! The keyword `format`, which StackStorm ignores.

use chrono::{DateTime, NaiveDate};
use serde_json::Value;

use super::error::{SchemaError, ViolationKind};
use crate::resource::Object;

/// Checks parameters, or else their constant defaults, against their `format`. Errors don't quote the value.
pub fn check_formats(schemas: &Object, parameters: &Object) -> Result<(), SchemaError> {
    for (name, schema) in schemas {
        let default = || schema["default"].as_str().filter(|text| !text.contains('{'));
        let Some(text) = parameters.get(name).filter(|value| !value.is_null()).map_or_else(default, Value::as_str)
        else {
            continue;
        };
        let expected = match schema["format"].as_str() {
            Some("date") if !is_date(text) => "a date such as 2026-12-31",
            Some("date-time") if DateTime::parse_from_rfc3339(text).is_err() => {
                "a date and time with a time zone, such as 2026-12-31T22:00:00Z"
            }
            _ => continue,
        };
        return Err(SchemaError {
            kind: ViolationKind::Constraint(format!("is not {expected}").into()),
            field: Some(name.clone()),
            path: name.clone(),
            ..SchemaError::new(format!("The parameter \"{name}\" must be {expected}."))
        });
    }
    Ok(())
}

/// The parser alone would also accept `26-1-2`.
fn is_date(text: &str) -> bool {
    text.parse::<NaiveDate>().is_ok_and(|date| date.to_string() == text) && text.len() == "2026-12-31".len()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_complete_and_real_dates_pass() {
        for (format, text, is_valid) in [
            ("date", "2028-02-29", true),
            ("date", "2026-02-29", false),
            ("date", "26-1-2", false),
            ("date", "2026-12-31\n", false),
            ("date", "", false),
            ("date-time", "2026-12-31T22:00:00.5+01:00", true),
            ("date-time", "2026-12-31T22:00:00", false),
            ("textarea", "31/02/x", true),
        ] {
            for (schema, given) in
                [(json!({"format": format}), json!(text)), (json!({"format": format, "default": text}), json!(null))]
            {
                let [schemas, given] = [schema, given].map(|value| Object::from_iter([("p".to_owned(), value)]));
                assert_eq!(check_formats(&schemas, &given).is_ok(), is_valid, "{text}");
            }
        }
    }
}
