//! The origin of values: who chose which part of each.
//!
//! A value is its author's unless its [`Origin`] says otherwise. Rendering computes the origin of each result from those of
//! the data that it reads, and the checks of commands, hosts and tokens read nothing else.

mod composition;
mod marks;
mod pattern;
mod permission;
mod signs;
mod stored;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

pub use composition::Composition;
pub use marks::{Chooser, Form, Marks, Span};
pub use signs::Signs;
pub use stored::{ExecutionMarks, WorkflowMarks};

/// The name under which templates read the datastore. Its member `user` has keys that users set for themselves.
pub const DATASTORE: &str = "st2kv";

/// The marks of parameters or variables. Those without marks are left out.
pub type MarksByName = BTreeMap<String, Marks>;

/// The origin of one value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Origin {
    /// Set if it depends on an event, or on other text that is never evaluated.
    pub is_untrusted: bool,
    /// The parts that users whom roles limit have chosen.
    pub marks: Marks,
}

impl Origin {
    /// Adds the origin of one of the value's members.
    pub fn add_member(&mut self, key: &str, member: Self) {
        self.is_untrusted |= member.is_untrusted;
        self.marks.extend(member.marks.under(key));
    }
}

/// The origins of parameters or variables, by their names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Origins {
    pub untrusted: BTreeSet<String>,
    pub marks: MarksByName,
}

impl Origins {
    /// Creates origins in which these names are untrusted, and no user has chosen anything.
    pub fn of_untrusted(names: impl IntoIterator<Item = String>) -> Self {
        Self { untrusted: names.into_iter().collect(), marks: MarksByName::new() }
    }

    /// Returns the origins of a mapping's members.
    pub fn of_members<'a>(mapping: &Origin, names: impl IntoIterator<Item = &'a String>) -> Self {
        let mut origins = Self::default();
        for name in names {
            origins.insert(name, Origin { is_untrusted: mapping.is_untrusted, marks: mapping.marks.member(name) });
        }
        origins
    }

    pub fn get(&self, name: &str) -> Origin {
        Origin { is_untrusted: self.untrusted.contains(name), marks: self.marks.get(name).cloned().unwrap_or_default() }
    }

    /// Adds to the origin of a name.
    pub fn insert(&mut self, name: &str, origin: Origin) {
        if origin.is_untrusted {
            self.untrusted.insert(name.to_owned());
        }
        origin.marks.add_to(&mut self.marks, name);
    }

    pub fn extend(&mut self, other: Self) {
        self.untrusted.extend(other.untrusted);
        other.marks.into_iter().for_each(|(name, marks)| marks.add_to(&mut self.marks, &name));
    }

    /// Returns the origin of a mapping that has these members.
    pub fn into_mapping(self) -> Origin {
        let marks = self.marks.into_iter().map(|(name, marks)| marks.under(&name)).collect();
        Origin { is_untrusted: !self.untrusted.is_empty(), marks }
    }
}
