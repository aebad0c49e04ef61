//! Evaluation of a path.

use std::borrow::Cow;
use std::cell::Cell;
use std::ops::ControlFlow::{self, Break, Continue};

use serde_json::Value;

/// Maximum number of steps that are evaluated for one value; further matches are left out.
const MAX_VISITS: usize = 10_000_000;

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Step {
    Root,
    This,
    Parent,
    /// Fields by name; `*` stands for all.
    Fields(Vec<String>),
    Index(i64),
    Slice(Option<i64>, Option<i64>),
    Child(Box<Step>, Box<Step>),
    Descendants(Box<Step>, Box<Step>),
    /// Matches of the left step for which the right one finds something.
    Where(Box<Step>, Box<Step>),
    Union(Box<Step>, Box<Step>),
}

/// One evaluation of a path.
#[derive(Debug)]
pub(super) struct Walk {
    /// `..` finds matches at its start and none below.
    pub is_frozen: bool,
    /// Number of steps that were evaluated.
    pub visits: Cell<usize>,
}

/// A value that a path has reached, and the one that contains it.
#[derive(Debug)]
pub(super) struct Place<'p, 'v> {
    pub value: Cow<'v, Value>,
    parent: Option<&'p Place<'p, 'v>>,
    walk: &'p Walk,
}

impl<'p, 'v> Place<'p, 'v> {
    pub(super) fn root(value: &'v Value, walk: &'p Walk) -> Self {
        Self { value: Cow::Borrowed(value), parent: None, walk }
    }

    fn below(&self, value: Cow<'v, Value>) -> Place<'_, 'v> {
        Place { value, parent: Some(self), walk: self.walk }
    }

    /// Returns the value for access to its parts. A character of a text has none.
    fn collection(&self) -> &'v Value {
        match self.value {
            Cow::Borrowed(value) => value,
            Cow::Owned(_) => &Value::Null,
        }
    }

    /// Returns an element of a list, or a character of a text.
    fn element(&self, index: i64) -> Option<Cow<'v, Value>> {
        let position = |length: usize| usize::try_from(if index < 0 { index + length as i64 } else { index }).ok();
        if let Value::String(text) = &*self.value {
            let character = text.chars().nth(position(text.chars().count())?)?;
            return Some(Cow::Owned(character.to_string().into()));
        }
        let items = self.collection().as_array()?;
        items.get(position(items.len())?).map(Cow::Borrowed)
    }

    /// Returns Python's `[start:end]` of a list. Any other value except null counts as a list of itself.
    fn slice(&self, start: Option<i64>, end: Option<i64>) -> &'v [Value] {
        let items: &[Value] = match self.collection() {
            Value::Array(items) => items,
            Value::Null => return &[],
            other => std::slice::from_ref(other),
        };
        let length = items.len() as i64;
        let position = |at: i64| (if at < 0 { at.saturating_add(length) } else { at }).clamp(0, length) as usize;
        items.get(position(start.unwrap_or(0))..position(end.unwrap_or(length))).unwrap_or_default()
    }
}

type Visitor<'c, 'v> = &'c mut dyn FnMut(&Place<'_, 'v>) -> ControlFlow<()>;

impl Step {
    /// Adds the steps of a path that has only single names and indexes. Returns `false` for any other path.
    pub(super) fn collect_plain<'s>(&'s self, steps: &mut Vec<&'s Self>) -> bool {
        match self {
            Self::Child(left, right) => return left.collect_plain(steps) && right.collect_plain(steps),
            Self::Fields(names) if names.len() == 1 && names[0] != "*" => steps.push(self),
            Self::Index(_) => steps.push(self),
            _ => return false,
        }
        true
    }

    /// Calls `found` for each match in order, until it breaks.
    pub(super) fn visit<'v>(&self, at: &Place<'_, 'v>, found: Visitor<'_, 'v>) -> ControlFlow<()> {
        at.walk.visits.set(at.walk.visits.get() + 1);
        if at.walk.visits.get() > MAX_VISITS {
            return Break(());
        }
        let visit_part = |part: &'v Value| found(&at.below(Cow::Borrowed(part)));
        match self {
            Self::Root => {
                let mut root = at;
                while let Some(parent) = root.parent {
                    root = parent;
                }
                found(root)
            }
            Self::This => found(at),
            Self::Parent => at.parent.map_or(Continue(()), found),
            Self::Fields(names) => match at.collection() {
                Value::Object(fields) if names.iter().any(|name| name == "*") => {
                    fields.values().try_for_each(visit_part)
                }
                Value::Object(fields) => names.iter().filter_map(|name| fields.get(name)).try_for_each(visit_part),
                _ => Continue(()),
            },
            Self::Index(index) => at.element(*index).map_or(Continue(()), |element| found(&at.below(element))),
            Self::Slice(start, end) => at.slice(*start, *end).iter().try_for_each(visit_part),
            Self::Child(left, right) => left.visit(at, &mut |place| right.visit(place, found)),
            Self::Descendants(left, right) => left.visit(at, &mut |place| right.visit_descendants(place, found)),
            Self::Where(left, right) => left.visit(at, &mut |place| {
                let mut exists = false;
                let _ = right.visit(place, &mut |_| {
                    exists = true;
                    Break(())
                });
                if exists { found(place) } else { Continue(()) }
            }),
            Self::Union(left, right) => {
                left.visit(at, found)?;
                right.visit(at, found)
            }
        }
    }

    /// Visits the matches in a value, then those in its parts.
    fn visit_descendants<'v>(&self, at: &Place<'_, 'v>, found: Visitor<'_, 'v>) -> ControlFlow<()> {
        self.visit(at, found)?;
        let visit_part = |part: &'v Value| self.visit_descendants(&at.below(Cow::Borrowed(part)), found);
        match at.collection() {
            _ if at.walk.is_frozen => Continue(()),
            Value::Array(items) => items.iter().try_for_each(visit_part),
            Value::Object(fields) => fields.values().try_for_each(visit_part),
            _ => Continue(()),
        }
    }
}
