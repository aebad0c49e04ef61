//! The values that criteria read.

use std::borrow::Cow;
use std::cell::OnceCell;

use model::Timestamp;
use serde_json::Value;

use crate::jinja::values;
use crate::jsonpath::JsonPath;
use crate::keys::KeySource;

/// A trigger instance and what else matching needs. All rules of the trigger share it.
#[derive(Debug)]
pub struct MatchInput<'a> {
    /// Variable that criteria can read: `trigger`, or `item` inside `search` and `for_each`.
    pub(super) name: &'static str,
    /// A mapping with the variable's value.
    pub(super) root: Value,
    /// The value for templates.
    jinja: OnceCell<minijinja::Value>,
    /// Inside `for_each`: the input with `trigger`.
    outer: Option<&'a MatchInput<'a>>,
    pub(super) keys: &'a dyn KeySource,
    pub(super) now: Timestamp,
}

impl<'a> MatchInput<'a> {
    pub fn new(payload: &Value, keys: &'a dyn KeySource, now: Timestamp) -> Self {
        Self::with_variable("trigger", payload, keys, now)
    }

    pub(super) fn with_variable(name: &'static str, value: &Value, keys: &'a dyn KeySource, now: Timestamp) -> Self {
        let root = Value::Object([(name.to_owned(), value.clone())].into_iter().collect());
        Self { name, root, jinja: OnceCell::new(), outer: None, keys, now }
    }

    /// Returns an input that also has the variable `item`.
    pub fn with_item(&'a self, item: &Value) -> Self {
        Self { outer: Some(self), ..Self::with_variable("item", item, self.keys, self.now) }
    }

    pub(super) fn has_payload(&self) -> bool {
        self.outer.is_some() || pycompat::is_truthy(&self.root[self.name])
    }

    pub(super) fn find(&self, path: &JsonPath) -> Option<Cow<'_, Value>> {
        path.first(&self.root).or_else(|| self.outer?.find(path))
    }

    /// Returns a variable for templates.
    pub(super) fn variable(&self, name: &str) -> Option<minijinja::Value> {
        if name != self.name {
            return self.outer?.variable(name);
        }
        Some(self.jinja.get_or_init(|| values::to_jinja(&self.root[self.name])).clone())
    }
}
