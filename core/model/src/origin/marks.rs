//! The parts of a value that users have chosen.
//!
//! A mark may cover more than its user chose, but never less. One that doesn't fit its value covers all of it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{MarksByName, Signs};
use crate::OwnedPrincipal;

/// Maximum number of marks that a value keeps. Beyond that, each user's marks become one.
const MAX_MARKS: usize = 256;

/// The user who chose a part, with the check that follows from their rights. One user can be both kinds.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Chooser {
    /// A caller who may run an action, but not decide what it does. The part must stay a value.
    Restricted(OwnedPrincipal),
    /// A user whom roles limit. They need the right to each registered host that the part names.
    Limited(OwnedPrincipal),
    /// The writer of the request that is being admitted, as opposed to the author of its action. It is never stored.
    Request,
    /// One of the callers of a workflow that a release before 0.6.0 may have run.
    Unrecorded,
}

/// The way in which a user's text has reached a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Form {
    /// The user has set the parameter itself.
    Set,
    /// A template has passed the user's text on, without adding text of its author.
    Passed,
    /// The part is computed from the text. Only these signs in it can be the user's.
    Computed(Signs),
    /// The part is a number, or the author has limited it with a pattern. The user was still free to place these signs.
    Permitted(Signs),
}

impl Form {
    /// Returns the signs in the part that count as the user's.
    pub const fn signs(self) -> Signs {
        match self {
            Self::Set | Self::Passed => Signs::ALL,
            Self::Computed(signs) | Self::Permitted(signs) => signs,
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Extent {
    #[default]
    Value,
    /// The value, and the key under which it is.
    Entry,
    /// A range of bytes in a string of this length.
    Text { start: usize, end: usize, length: usize },
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Mark {
    pub by: Chooser,
    pub form: Form,
    /// The keys and indexes that lead to the part.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub path: Vec<String>,
    #[serde(default, skip_serializing_if = "crate::execution::is_default")]
    pub extent: Extent,
}

impl Mark {
    fn whole(by: Chooser, form: Form) -> Self {
        Self { by, form, path: Vec::new(), extent: Extent::Value }
    }

    pub fn is_whole(&self) -> bool {
        self.path.is_empty() && self.extent == Extent::Value
    }

    /// Returns the form that the mark takes when its position in the value is lost. If `value` is `None`, the marked
    /// part may have had any sign.
    pub fn computed_form(&self, value: Option<&Value>) -> Form {
        let (Form::Set | Form::Passed) = self.form else { return self.form };
        let part = value.and_then(|value| self.path.iter().try_fold(value, |value, key| member_of(value, key)));
        let signs = match (&self.extent, part) {
            (Extent::Value, Some(part)) => Some(Signs::of_value(part)),
            (Extent::Entry, Some(part)) => self.path.last().map(|key| Signs::of_text(key) | Signs::of_value(part)),
            (Extent::Text { start, end, length }, Some(Value::String(text))) if text.len() == *length => {
                text.get(*start..*end).map(Signs::of_text)
            }
            _ => None,
        };
        Form::Computed(signs.map_or(Signs::ALL, Signs::decoded))
    }
}

fn member_of<'v>(value: &'v Value, key: &str) -> Option<&'v Value> {
    match value {
        Value::Array(items) => items.get(key.parse::<usize>().ok()?),
        other => other.get(key),
    }
}

fn is_index(key: &str) -> bool {
    key.parse::<usize>().is_ok()
}

/// A range of a string that a user has chosen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Span<'a> {
    pub by: &'a Chooser,
    pub form: Form,
    pub range: Range<usize>,
}

/// The marks of one value. Without any, all of it is its author's.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marks(pub(super) BTreeSet<Mark>);

impl Marks {
    /// Marks all of a value.
    pub fn whole(by: Chooser, form: Form) -> Self {
        Self([Mark::whole(by, form)].into())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    pub fn add_to(self, all: &mut MarksByName, name: &str) {
        if !self.is_empty() {
            all.entry(name.to_owned()).or_default().extend(self);
        }
    }

    pub fn choosers(&self) -> impl Iterator<Item = (&Chooser, Form)> {
        self.0.iter().map(|mark| (&mark.by, mark.form))
    }

    /// Replaces the chooser and the form of each mark with any number of others.
    pub fn replace_choosers(self, replace: impl Fn(&Chooser, Form) -> Vec<(Chooser, Form)>) -> Self {
        let replaced = self.0.iter().flat_map(|mark| {
            replace(&mark.by, mark.form).into_iter().map(|(by, form)| Mark { by, form, ..mark.clone() })
        });
        Self(replaced.collect())
    }

    pub fn filter(mut self, keeps: impl Fn(&Chooser, Form) -> bool) -> Self {
        self.0.retain(|mark| keeps(&mark.by, mark.form));
        self
    }

    pub fn with_forms(self, change: impl Fn(Form) -> Form) -> Self {
        Self(self.0.into_iter().map(|mark| Mark { form: change(mark.form), ..mark }).collect())
    }

    /// Returns the marks of a list or mapping that has this value under a key.
    pub fn under(self, key: &str) -> Self {
        let nest = |mut mark: Mark| {
            mark.path.insert(0, key.to_owned());
            mark
        };
        Self(self.0.into_iter().map(nest).collect())
    }

    /// Returns the marks of a mapping whose key is this value.
    pub fn as_key(&self, key: &str) -> Self {
        let computed = self.computed(Some(&key.into())).under(key);
        Self(computed.0.into_iter().map(|mark| Mark { extent: Extent::Entry, ..mark }).collect())
    }

    /// Returns the marks of one member of a list or mapping.
    pub fn member(&self, key: &str) -> Self {
        let project = |mark: &Mark| match mark.path.as_slice() {
            [] if mark.is_whole() => Some(mark.clone()),
            [] => Some(Mark::whole(mark.by.clone(), mark.computed_form(None))),
            [only] if only == key && mark.extent == Extent::Entry => Some(Mark::whole(mark.by.clone(), mark.form)),
            [first, rest @ ..] if first == key => Some(Mark { path: rest.to_vec(), ..mark.clone() }),
            // YAQL reads a name of each item of a list.
            path @ [first, ..] if is_index(first) && !is_index(key) => {
                match path.iter().position(|key| !is_index(key)) {
                    Some(at) => (path[at] == key)
                        .then(|| Mark { path: [&path[..at], &path[at + 1..]].concat(), ..mark.clone() }),
                    None => Some(mark.clone()),
                }
            }
            _ => None,
        };
        Self(self.0.iter().filter_map(project).collect())
    }

    pub fn at(self, path: &[String]) -> Self {
        path.iter().fold(self, |marks, key| marks.member(key))
    }

    /// Returns the marks of a mapping that has only one of this one's entries.
    pub fn entry(&self, key: &str) -> Self {
        let keep = |mark: &Mark| match mark.path.first() {
            None => Some(Mark { path: vec![key.to_owned()], extent: Extent::Entry, ..mark.clone() }),
            Some(first) => (first == key).then(|| mark.clone()),
        };
        Self(self.0.iter().filter_map(keep).collect())
    }

    /// Returns `true` if a user may have chosen a key of a mapping.
    pub fn covers_key(&self, key: &str) -> bool {
        self.0.iter().any(|mark| mark.path.is_empty() || (mark.path == [key] && mark.extent == Extent::Entry))
    }

    /// Returns the marks of anything that is computed from the value. `value` is `None` if it isn't known.
    pub fn computed(&self, value: Option<&Value>) -> Self {
        let mut forms = BTreeMap::<&Chooser, Form>::new();
        for mark in &self.0 {
            let form = forms.entry(&mark.by).or_insert(Form::Permitted(Signs::default()));
            *form = match (*form, mark.computed_form(value)) {
                (Form::Permitted(known), Form::Permitted(signs)) => Form::Permitted(known | signs),
                (known, other) => Form::Computed(known.signs() | other.signs()),
            };
        }
        Self(forms.into_iter().map(|(by, form)| Mark::whole(by.clone(), form)).collect())
    }

    /// Like [`Self::computed`], for a change that adds no text of its own, such as a cast or the filter `lower`.
    pub fn changed(self, value: Option<&Value>) -> Self {
        let (whole, parts) = self.0.into_iter().partition(Mark::is_whole);
        let mut marks = Self(whole);
        marks.extend(Self(parts).computed(value));
        marks
    }

    /// Returns the marks of the output of a program that gets the value. The output may contain any sign, unless the
    /// author has permitted the value. Even for a permitted value, it may repeat an option, a selector or an address.
    pub fn processed(&self) -> Self {
        let form = |mark: &Mark| match (&mark.by, mark.form) {
            (Chooser::Limited(_), Form::Permitted(signs)) => signs.contains(':').then_some(mark.form),
            (_, Form::Permitted(signs)) => Some(Form::Permitted(signs.among("-"))),
            _ => Some(Form::Computed(Signs::ALL)),
        };
        Self(self.0.iter().filter_map(|mark| Some(Mark::whole(mark.by.clone(), form(mark)?))).collect())
    }

    /// Returns marks that are few enough to be stored.
    pub fn bounded(self, value: Option<&Value>) -> Self {
        if self.0.len() > MAX_MARKS { self.computed(value) } else { self }
    }

    /// Returns the marked ranges of the value, which is this string.
    pub fn spans<'a>(&'a self, text: &str) -> Vec<Span<'a>> {
        let span = |mark: &'a Mark| match mark.extent {
            _ if mark.is_whole() => Span { by: &mark.by, form: mark.form, range: 0..text.len() },
            Extent::Text { start, end, length }
                if mark.path.is_empty() && length == text.len() && text.get(start..end).is_some() =>
            {
                Span { by: &mark.by, form: mark.form, range: start..end }
            }
            _ => Span { by: &mark.by, form: mark.computed_form(None), range: 0..text.len() },
        };
        self.0.iter().map(span).collect()
    }
}

impl FromIterator<Self> for Marks {
    fn from_iter<I: IntoIterator<Item = Self>>(all: I) -> Self {
        Self(all.into_iter().flat_map(|marks| marks.0).collect())
    }
}
