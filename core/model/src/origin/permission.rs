//! The values that an author permits in a schema: with `enum`, `choices` or `pattern`.

use serde_json::Value;

use super::{Form, Marks};
use crate::runner::has_listed_values;
use crate::schema::item_schema;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Permission {
    /// The user has only picked among the author's values, or the value has no text.
    Listed,
    /// The user has chosen it, but only from characters that the author has named.
    Limited,
    None,
}

impl Marks {
    /// Applies what a schema permits to the marks of its value.
    pub fn permitted(self, schema: &Value, value: &Value) -> Self {
        if self.is_empty() {
            return self;
        }
        match (permission(schema, value), value) {
            (Permission::Listed, _) => Self::default(),
            (Permission::Limited, _) => self.with_forms(|_| Form::Permitted),
            (Permission::None, Value::Object(fields)) if schema["properties"].is_object() => {
                let of_field = |(name, field): (&String, &Value)| match schema["properties"].get(name) {
                    Some(property) => self.member(name).permitted(property, field).under(name),
                    None => self.entry(name),
                };
                fields.iter().map(of_field).collect::<Self>().bounded(Some(value))
            }
            (Permission::None, _) => self,
        }
    }
}

fn permission(schema: &Value, value: &Value) -> Permission {
    let strictest = match value {
        _ if has_listed_values(schema) => None,
        Value::Null | Value::Bool(_) => None,
        Value::Number(_) => Some(Permission::Limited),
        Value::String(text) if text.is_empty() => None,
        Value::String(text) if schema["pattern"].as_str().is_some_and(|pattern| spells_out(pattern, text)) => {
            Some(Permission::Limited)
        }
        Value::String(_) => Some(Permission::None),
        Value::Array(items) => {
            let of_item = |(index, item)| permission(item_schema(schema, index).unwrap_or(&Value::Null), item);
            items.iter().enumerate().map(of_item).max()
        }
        Value::Object(fields) => {
            let of_field = |(name, field): (&String, &Value)| {
                schema["properties"].get(name).map_or(Permission::None, |property| permission(property, field))
            };
            fields.iter().map(of_field).max()
        }
    };
    strictest.unwrap_or(Permission::Listed)
}

/// Returns `true` if a pattern matches all of a text, and names the characters that it accepts. One such as `^/.*` was
/// written to catch mistakes, and says nothing about code.
fn spells_out(pattern: &str, text: &str) -> bool {
    !has_wildcard(pattern) && pycompat::regex::search(&format!(r"\A(?:{pattern})\Z"), text).unwrap_or(false)
}

fn has_wildcard(pattern: &str) -> bool {
    let mut signs = pattern.chars().peekable();
    let mut is_in_class = false;
    while let Some(sign) = signs.next() {
        match sign {
            '\\' if matches!(signs.next(), Some('S' | 'W' | 'D')) => return true,
            '[' if !is_in_class && signs.peek() == Some(&'^') => return true,
            '.' if !is_in_class => return true,
            '[' | ']' => is_in_class = sign == '[',
            _ => {}
        }
    }
    false
}
