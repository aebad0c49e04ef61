//! Conditions of a node that need an operator, although the node still works.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::names::named_enum;
use crate::resource::resource;
use crate::{Id, Timestamp};

named_enum! {
    /// A node has at most one warning of each topic.
    pub enum WarningTopic {
        Disk = "disk",
        Certificates = "certificates",
        Restart = "restart",
    }
}

/// A condition of a node that needs an operator. Health checks show it without a login, so it names no content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeWarning {
    /// A few words, which change only when the condition does.
    pub title: String,
    /// The details, and what to do.
    pub text: String,
    /// Executions that cause the condition.
    pub executions: Vec<Id>,
    /// The condition is expected to end by itself, so routes don't report it.
    pub is_routine: bool,
}

impl NodeWarning {
    pub fn new(title: impl Into<String>, text: impl Into<String>) -> Self {
        Self { title: title.into(), text: text.into(), executions: Vec::new(), is_routine: false }
    }
}

/// A warning that routes have reported, and whose end they will report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportedWarning {
    pub id: Id,
    pub title: String,
    pub since: Timestamp,
    pub reported_at: Timestamp,
}

impl ReportedWarning {
    pub fn derive_id(node: &str, topic: WarningTopic) -> Id {
        Id::of_content(format!("warning {} {node}", topic.as_str()).as_bytes())
    }
}

resource!(ReportedWarning: "reported_warnings", |_warning| {}, []);
