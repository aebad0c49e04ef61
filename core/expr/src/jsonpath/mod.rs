//! JSONPath as Python's `jsonpath-rw` 1.4 reads it, for rule criteria and the `jsonpath_query` filter.

mod lexer;
mod parser;
mod step;

use std::borrow::Cow;
use std::cell::Cell;
use std::ops::ControlFlow;

use model::Json;
use serde_json::Value;

use step::{Place, Step, Walk};

pub use lexer::PathError;

/// Maximum number of matches; others are left out.
const MAX_MATCHES: usize = 100_000;

#[derive(Debug, Clone, PartialEq)]
pub struct JsonPath(Step);

impl JsonPath {
    pub fn parse(path: &str) -> Result<Self, PathError> {
        parser::parse(path).map(JsonPath)
    }

    /// Returns all matches in order.
    pub fn find<'v>(&self, root: &'v Value) -> Vec<Cow<'v, Value>> {
        self.collect(root, MAX_MATCHES, false)
    }

    /// Returns all matches in an immutable value, such as YAQL's data. `jsonpath-rw` descends only into Python's own
    /// lists and mappings, so here `..` finds matches at its start and none below.
    pub fn find_frozen<'v>(&self, root: &'v Value) -> Vec<Cow<'v, Value>> {
        self.collect(root, MAX_MATCHES, true)
    }

    pub fn first<'v>(&self, root: &'v Value) -> Option<Cow<'v, Value>> {
        self.collect(root, 1, false).pop()
    }

    /// Follows the path through a large value as far as that needs no parsing. Returns the part that it has reached, and the
    /// rest of the path; `None` if nothing matches.
    pub(crate) fn descend<'v>(&self, root: &'v Json) -> Option<(&'v Json, Cow<'_, Self>)> {
        let mut steps = Vec::new();
        if root.is_parsed() || !self.0.collect_plain(&mut steps) {
            return Some((root, Cow::Borrowed(self)));
        }
        let (mut part, mut steps) = (root, steps.as_slice());
        while let [step, rest @ ..] = steps {
            part = match (*step, part) {
                (Step::Fields(names), Json::Object(fields)) => fields.get(names.first()?)?,
                (Step::Index(at), Json::List(items)) => {
                    items.get(usize::try_from(if *at < 0 { at + items.len() as i64 } else { *at }).ok()?)?
                }
                (_, Json::List(_) | Json::Object(_)) => return None,
                _ => break,
            };
            steps = rest;
        }
        let rest = steps.iter().fold(Step::This, |path, step| Step::Child(Box::new(path), Box::new(Step::clone(step))));
        Some((part, Cow::Owned(Self(rest))))
    }

    /// Returns `true` if it matches just the value at which it starts.
    pub(crate) fn is_empty(&self) -> bool {
        self.0 == Step::This
    }

    fn collect<'v>(&self, root: &'v Value, most: usize, is_frozen: bool) -> Vec<Cow<'v, Value>> {
        let walk = Walk { is_frozen, visits: Cell::default() };
        let mut all = Vec::new();
        let _ = self.0.visit(&Place::root(root, &walk), &mut |place| {
            all.push(place.value.clone());
            if all.len() < most { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        all
    }
}

#[cfg(test)]
mod tests;
