//! A context: the variables that expressions read.

use std::sync::Arc;

use budget::json::footprint;
use expr::{Data, Variables};
use model::{Json, JsonMap, Object};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Memory of a parsed variable from which it is kept as text.
const MAX_PARSED_BYTES: usize = 1 << 20;

/// Variables in the order in which they were first set. Copies of a context share its values.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Context(JsonMap);

impl Context {
    /// Returns a new value in the form in which contexts keep it.
    pub fn compact(value: Json) -> Json {
        value.packed(MAX_PARSED_BYTES)
    }

    pub fn get(&self, name: &str) -> Option<&Json> {
        self.0.get(name)
    }

    /// Replaces a variable.
    pub fn insert(&mut self, name: String, value: Json) {
        self.0.insert(name, value);
    }

    /// Replaces variables.
    pub fn extend(&mut self, variables: Object) {
        self.0.extend(Json::fields_of(variables));
    }

    /// Merges another context into this one, like [`merge`]. Returns the size in bytes of the values that had to be copied.
    pub fn merge(&mut self, from: &Self) -> usize {
        merge_shared(&mut self.0, &from.0)
    }

    pub fn into_fields(self) -> JsonMap {
        self.0
    }

    /// Parses and copies all values.
    pub fn to_object(&self) -> Object {
        self.0.iter().map(|(name, value)| (name.clone(), value.to_value())).collect()
    }
}

impl From<JsonMap> for Context {
    fn from(variables: JsonMap) -> Self {
        Self(variables)
    }
}

impl From<Object> for Context {
    fn from(variables: Object) -> Self {
        let mut context = Self::default();
        context.extend(variables);
        context
    }
}

impl Variables for Context {
    fn get(&self, name: &str) -> Option<Data<'_>> {
        Variables::get(&self.0, name)
    }

    fn iter(&self) -> Box<dyn Iterator<Item = (&String, Data<'_>)> + '_> {
        Variables::iter(&self.0)
    }
}

fn merge_shared(into: &mut JsonMap, from: &JsonMap) -> usize {
    let mut copied = 0;
    for (name, value) in from {
        match into.get_mut(name) {
            Some(known) if value.is_object() && known.is_object() && known.is_truthy() => {
                copied += merge_mappings(known, value)
            }
            Some(known) => *known = value.clone(),
            None => drop(into.insert(name.clone(), value.clone())),
        }
    }
    copied
}

fn merge_mappings(known: &mut Json, value: &Json) -> usize {
    match (known, value) {
        (Json::Parsed(known), Json::Parsed(value)) if Arc::ptr_eq(known, value) => 0,
        (Json::Object(known), Json::Object(value)) if Arc::ptr_eq(known, value) => 0,
        (Json::Parsed(known), Json::Parsed(value)) => {
            let copied = footprint(value) + if Arc::strong_count(known) > 1 { footprint(known) } else { 0 };
            if let (Value::Object(known), Value::Object(fields)) = (Arc::make_mut(known), &**value) {
                merge(known, fields);
            }
            copied
        }
        (known, value) => {
            let mut fields = std::mem::take(known).into_fields().unwrap_or_default();
            merge_shared(&mut fields, &value.clone().into_fields().unwrap_or_default());
            *known = fields.into();
            known.footprint()
        }
    }
}

/// Merges `from` into `into`. Nested maps are merged recursively; any other value replaces the old one.
pub fn merge(into: &mut Object, from: &Object) {
    for (key, value) in from {
        match (into.get_mut(key), value) {
            (Some(Value::Object(known)), Value::Object(value)) => merge(known, value),
            (Some(known), _) => *known = value.clone(),
            (None, _) => {
                into.insert(key.clone(), value.clone());
            }
        }
    }
}
