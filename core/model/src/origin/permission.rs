//! The values that an author permits in a schema: with `enum`, `choices` or `pattern`.

use serde_json::Value;

use super::{Form, Marks, Signs, pattern};
use crate::runner::has_listed_values;
use crate::schema::item_schema;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Permission {
    /// The user has only picked among the author's values, or the value has no text.
    Listed,
    /// The user has chosen it, but only from characters that the author has named. These signs are theirs.
    Limited(Signs),
    None,
}

impl Permission {
    /// Returns the permission of a value with two parts.
    fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::None, _) | (_, Self::None) => Self::None,
            (Self::Limited(first), Self::Limited(second)) => Self::Limited(first | second),
            (Self::Listed, only) | (only, Self::Listed) => only,
        }
    }
}

impl Marks {
    /// Applies what the schema of a parameter permits to the marks of its value.
    pub fn permitted(self, schema: &Value, value: &Value) -> Self {
        // Admission compares a parameter with its list after the cast.
        if has_listed_values(schema) { Self::default() } else { self.narrowed(schema, value) }
    }

    fn narrowed(self, schema: &Value, value: &Value) -> Self {
        if self.is_empty() {
            return self;
        }
        match (permission(schema, value), value) {
            (Permission::Listed, _) => Self::default(),
            (Permission::Limited(signs), _) => self.with_forms(|_| Form::Permitted(signs)),
            (Permission::None, Value::Object(fields)) if schema["properties"].is_object() => {
                let of_field = |(name, field): (&String, &Value)| match schema["properties"].get(name) {
                    Some(property) => self.member(name).narrowed(property, field).under(name),
                    None => self.entry(name),
                };
                fields.iter().map(of_field).collect::<Self>().bounded(Some(value))
            }
            (Permission::None, _) => self,
        }
    }
}

fn permission(schema: &Value, value: &Value) -> Permission {
    match value {
        _ if schema["enum"].as_array().is_some_and(|listed| listed.contains(value)) => Permission::Listed,
        Value::Null | Value::Bool(_) => Permission::Listed,
        Value::Number(_) => Permission::Limited(Signs::default()),
        Value::String(text) if text.is_empty() => Permission::Listed,
        Value::String(text) => {
            let signs = schema["pattern"].as_str().and_then(|written| pattern::free_signs(written, text));
            signs.map_or(Permission::None, Permission::Limited)
        }
        Value::Array(items) => {
            let of_item = |(index, item)| permission(item_schema(schema, index).unwrap_or(&Value::Null), item);
            items.iter().enumerate().map(of_item).fold(Permission::Listed, Permission::and)
        }
        Value::Object(fields) => {
            let of_field = |(name, field): (&String, &Value)| {
                schema["properties"].get(name).map_or(Permission::None, |property| permission(property, field))
            };
            fields.iter().map(of_field).fold(Permission::Listed, Permission::and)
        }
    }
}
