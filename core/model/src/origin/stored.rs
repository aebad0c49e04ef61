//! The marks that executions and workflows store.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Chooser, DATASTORE, Marks, MarksByName};
use crate::Id;
use crate::execution::is_default;

/// Maximum number of values of one variable whose marks are kept apart.
const MAX_ASSIGNMENTS: usize = 16;

/// The parts of an execution that users whom roles limit have chosen, directly or through the workflows above it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ExecutionMarks {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub parameters: MarksByName,
    /// The members of the context that a client has set.
    #[serde(skip_serializing_if = "Marks::is_empty")]
    pub context: Marks,
    /// The datastore keys that the execution's templates read and that a user can set for themselves.
    #[serde(skip_serializing_if = "Marks::is_empty")]
    pub datastore: Marks,
    /// For a completed workflow or inquiry: the parts of its result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<Marks>,
}

impl ExecutionMarks {
    /// Returns `true` if a user needs the right to the hosts that some part names.
    pub fn has_limited_chooser(&self) -> bool {
        let all = self.parameters.values().chain([&self.context, &self.datastore]);
        all.flat_map(Marks::choosers).any(|(by, _)| matches!(by, Chooser::Limited(_)))
    }

    /// Returns the marks of everything that the templates of its parameters can read.
    pub fn of_variables(&self) -> MarksByName {
        let mut all = self.parameters.clone();
        self.context.clone().add_to(&mut all, "action_context");
        self.datastore.clone().add_to(&mut all, DATASTORE);
        all
    }
}

/// The marks of one of the values that a variable has had.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Assignment {
    /// The hash of a string. Without it, the marks count for every value of the variable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    text: Option<Id>,
    marks: Marks,
}

/// The marks of a workflow's data. Its branches can have different values under one name, so the marks of all are kept.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WorkflowMarks {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    variables: BTreeMap<String, Vec<Assignment>>,
    /// The results of tasks.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub results: MarksByName,
    /// Any item of a task.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub items: MarksByName,
    /// Set if a release before 0.6.0 may have run a part of the workflow. Any untrusted data may then be a caller's.
    #[serde(skip_serializing_if = "is_default")]
    pub is_incomplete: bool,
}

impl WorkflowMarks {
    /// Creates the marks of a workflow that was stored without any.
    pub fn incomplete() -> Self {
        Self { is_incomplete: true, ..Self::default() }
    }

    pub fn is_empty(&self) -> bool {
        self.variables.is_empty() && self.results.is_empty() && self.items.is_empty() && !self.is_incomplete
    }

    /// Adds a value of a variable. `text` is that value, if it is a string.
    pub fn assign(&mut self, name: &str, text: Option<&str>, marks: Marks) {
        if marks.is_empty() {
            return;
        }
        let text = text.map(hash);
        let known = self.variables.entry(name.to_owned()).or_default();
        match known.iter_mut().find(|assignment| assignment.text == text) {
            Some(same) => same.marks = Marks::from_iter([std::mem::take(&mut same.marks), marks]).bounded(None),
            None => known.push(Assignment { text, marks }),
        }
        if known.len() > MAX_ASSIGNMENTS {
            let oldest = known.iter().position(|assignment| assignment.text.is_some()).unwrap_or_default();
            let marks = known.remove(oldest).marks.changed(None);
            self.assign(name, None, marks);
        }
    }

    /// Removes the marks of a variable whose earlier values can't be read any more.
    pub fn forget(&mut self, name: &str) -> Marks {
        self.variables.remove(name).into_iter().flatten().map(|assignment| assignment.marks).collect()
    }

    /// Returns the marks of a variable. `text` is its value, if that is a string.
    pub fn variable(&self, name: &str, text: Option<&str>) -> Marks {
        let Some(known) = self.variables.get(name) else { return Marks::default() };
        let text = text.map(hash);
        let may_apply =
            |assignment: &&Assignment| text.is_none() || assignment.text.is_none() || assignment.text == text;
        known.iter().filter(may_apply).map(|assignment| assignment.marks.clone()).collect()
    }

    pub fn variable_names(&self) -> impl Iterator<Item = &String> {
        self.variables.keys()
    }

    /// Adds to the marks of a task's results.
    pub fn add_result(&mut self, task: &str, marks: Marks) {
        let known = self.results.remove(task).unwrap_or_default();
        Marks::from_iter([known, marks]).bounded(None).add_to(&mut self.results, task);
    }

    /// Returns the marks of what may quote any of the data, such as an error.
    pub fn of_anything(&self) -> Marks {
        let variables = self.variables.values().flatten().map(|assignment| &assignment.marks);
        variables.chain(self.results.values()).chain(self.items.values()).map(Marks::processed).collect()
    }
}

fn hash(text: &str) -> Id {
    Id::of_content(text.as_bytes())
}
