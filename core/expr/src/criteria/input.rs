//! The values that criteria read.

use std::borrow::Cow;
use std::cell::OnceCell;

use model::{Json, JsonMap, Timestamp};
use serde_json::Value;

use crate::jinja::unparsed::data_to_jinja;
use crate::jsonpath::JsonPath;
use crate::keys::KeySource;

/// A trigger instance and what else matching needs. All rules of the trigger share it.
#[derive(Debug)]
pub struct MatchInput<'a> {
    /// Variable that criteria can read: `trigger`, or `item` inside `search` and `for_each`.
    pub(super) name: &'static str,
    pub(super) value: Json,
    /// A mapping with the variable's whole value, for paths.
    root: OnceCell<Value>,
    /// The value for templates.
    jinja: OnceCell<minijinja::Value>,
    /// Inside `for_each`: the input with `trigger`.
    outer: Option<&'a MatchInput<'a>>,
    pub(super) keys: &'a dyn KeySource,
    pub(super) now: Timestamp,
}

impl<'a> MatchInput<'a> {
    pub fn new(payload: impl Into<Json>, keys: &'a dyn KeySource, now: Timestamp) -> Self {
        Self::with_variable("trigger", payload, keys, now)
    }

    pub(super) fn with_variable(
        name: &'static str,
        value: impl Into<Json>,
        keys: &'a dyn KeySource,
        now: Timestamp,
    ) -> Self {
        Self { name, value: value.into(), root: OnceCell::new(), jinja: OnceCell::new(), outer: None, keys, now }
    }

    /// Returns an input that also has the variable `item`.
    pub fn with_item(&'a self, item: impl Into<Json>) -> Self {
        Self { outer: Some(self), ..Self::with_variable("item", item, self.keys, self.now) }
    }

    pub(super) fn has_payload(&self) -> bool {
        self.outer.is_some() || self.value.is_truthy()
    }

    pub(super) fn find(&self, path: &JsonPath) -> Option<Cow<'_, Value>> {
        self.find_own(path).or_else(|| self.outer?.find(path))
    }

    /// Parses all of a large value only if the path doesn't lead to a small part.
    fn find_own(&self, path: &JsonPath) -> Option<Cow<'_, Value>> {
        if self.root.get().is_none() && self.value.is_large() {
            let root = Json::from(JsonMap::from([(self.name.to_owned(), self.value.clone())]));
            let (part, rest) = path.descend(&root)?;
            if !part.is_large() {
                return rest.first(&part.value()).map(|found| Cow::Owned(found.into_owned()));
            }
        }
        path.first(self.root.get_or_init(|| Value::from_iter([(self.name, self.value.to_value())])))
    }

    /// Returns a variable for templates.
    pub(super) fn variable(&self, name: &str) -> Option<minijinja::Value> {
        if name != self.name {
            return self.outer?.variable(name);
        }
        Some(self.jinja.get_or_init(|| data_to_jinja((&self.value).into())).clone())
    }
}
