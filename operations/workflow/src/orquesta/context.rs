//! A context: the variables that expressions read.

use std::sync::Arc;

use budget::json::footprint;
use expr::workflow::Variables;
use indexmap::IndexMap;
use model::Object;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Variables in the order in which they were first set. Copies of a context share its values.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Context(IndexMap<String, Arc<Value>>);

impl Context {
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.0.get(name).map(Arc::as_ref)
    }

    /// Replaces a variable.
    pub fn insert(&mut self, name: String, value: Arc<Value>) {
        self.0.insert(name, value);
    }

    /// Replaces variables.
    pub fn extend(&mut self, variables: Object) {
        self.0.extend(variables.into_iter().map(|(name, value)| (name, Arc::new(value))));
    }

    /// Merges another context into this one, like [`merge`]. Returns the size in bytes of the values that had to be copied.
    pub fn merge(&mut self, from: &Self) -> usize {
        let mut copied = 0;
        for (name, value) in &from.0 {
            match (self.0.get_mut(name), value.as_object()) {
                (Some(known), Some(fields)) if has_fields(known) && !Arc::ptr_eq(known, value) => {
                    copied += footprint(value) + if Arc::strong_count(known) > 1 { footprint(known) } else { 0 };
                    if let Value::Object(known) = Arc::make_mut(known) {
                        merge(known, fields);
                    }
                }
                (Some(known), _) => *known = Arc::clone(value),
                (None, _) => self.insert(name.clone(), Arc::clone(value)),
            }
        }
        copied
    }

    /// Copies the values that are shared.
    pub fn into_object(self) -> Object {
        self.0.into_iter().map(|(name, value)| (name, Arc::unwrap_or_clone(value))).collect()
    }

    pub fn to_object(&self) -> Object {
        self.clone().into_object()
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
    fn get(&self, name: &str) -> Option<&Value> {
        Self::get(self, name)
    }

    fn iter(&self) -> Box<dyn Iterator<Item = (&String, &Value)> + '_> {
        Box::new(self.0.iter().map(|(name, value)| (name, &**value)))
    }
}

fn has_fields(value: &Value) -> bool {
    value.as_object().is_some_and(|fields| !fields.is_empty())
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
