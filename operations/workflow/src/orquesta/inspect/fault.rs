//! Faults of a workflow definition, and their locations.

use serde::Serialize;

/// Fault of a definition, serialised as in StackStorm's API.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize)]
pub struct InspectionFault {
    /// `context`, `expression`, `semantic` or `syntax`. Set by [`inspect`](super::inspect).
    #[serde(rename = "type")]
    pub kind: &'static str,
    pub message: String,
    /// Path in the definition; `None` for its root.
    pub spec_path: Option<String>,
    pub schema_path: Option<String>,
    /// `yaql`, `jinja` or null. Only present for faults of expressions and variables.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub language: Option<Option<&'static str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expression: Option<String>,
    /// Present for the faults that tools explain or repair.
    #[serde(skip)]
    pub cause: Option<FaultCause>,
}

/// Cause of an [`InspectionFault`].
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum FaultCause {
    /// The variable with this name is private, or not assigned yet.
    UnavailableVariable(String),
    /// No task has this name.
    UnknownTask(String),
    /// A value is null where the schema requires another.
    MissingValue,
}

impl InspectionFault {
    pub(crate) fn at(message: impl Into<String>, spec_path: impl Into<String>, schema_path: impl Into<String>) -> Self {
        let some = |text: String| (!text.is_empty()).then_some(text);
        Self {
            message: message.into(),
            spec_path: some(spec_path.into()),
            schema_path: some(schema_path.into()),
            ..Self::default()
        }
    }
}

const TASK: &str = r"properties.tasks.patternProperties.^\w+$";

/// Location, as a path in the definition and a path in its schema.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SpecLocation {
    pub spec: String,
    pub schema: String,
}

/// Returns the location of a top-level section, such as `vars`.
pub fn section(name: &str) -> SpecLocation {
    SpecLocation { spec: name.to_owned(), schema: format!("properties.{name}") }
}

pub fn task(name: &str) -> SpecLocation {
    SpecLocation { spec: format!("tasks.{name}"), schema: TASK.to_owned() }
}

/// Returns the location of a task's property, which may be a nested one such as `with.items`.
pub fn property(task: &str, path: &str) -> SpecLocation {
    let schema = path.replace('.', ".properties.");
    SpecLocation { spec: format!("tasks.{task}.{path}"), schema: format!("{TASK}.properties.{schema}") }
}

/// Returns the location of a transition's property.
pub fn transition(task: &str, at: usize, name: &str) -> SpecLocation {
    SpecLocation {
        spec: format!("tasks.{task}.next[{at}].{name}"),
        schema: format!("{TASK}.properties.next.items.properties.{name}"),
    }
}

impl SpecLocation {
    /// Returns the location of a list entry.
    pub fn entry(&self, at: usize) -> Self {
        Self { spec: format!("{}[{at}]", self.spec), schema: self.schema.clone() }
    }
}
