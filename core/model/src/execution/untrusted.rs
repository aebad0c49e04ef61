//! Marks of untrusted text, in executions and in the data of their workflows.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::is_default;
use crate::origin::WorkflowMarks;

/// Parts of an execution that may contain untrusted text, such as that of an event. Such text is never evaluated.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UntrustedText {
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub parameters: BTreeSet<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub in_context: bool,
    /// Set if the result is untrusted for another reason than parameters that the parent workflow has marked.
    #[serde(skip_serializing_if = "is_default")]
    pub in_result: bool,
}

/// The origins of a workflow's data. A name that may contain untrusted text stays listed until the workflow ends.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UntrustedData {
    pub variables: BTreeSet<String>,
    /// Tasks whose items or results are untrusted.
    pub tasks: BTreeSet<String>,
    /// Set if all data are untrusted.
    pub is_all: bool,
    #[serde(default = "WorkflowMarks::incomplete")]
    pub marks: WorkflowMarks,
}

impl UntrustedData {
    pub fn is_empty(&self) -> bool {
        !self.has_untrusted_text() && self.marks.is_empty()
    }

    pub fn has_untrusted_text(&self) -> bool {
        self.is_all || !self.variables.is_empty() || !self.tasks.is_empty()
    }
}

/// A template that an author wrote, inside a parameter that also has untrusted text. It is rendered by itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemplateFragment {
    /// Name of the parameter, then the keys and indexes that lead to a string.
    pub path: Vec<String>,
    /// Position in that string, in bytes.
    pub offset: usize,
    pub text: String,
}
