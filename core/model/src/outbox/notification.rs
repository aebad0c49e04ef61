//! The content of a route's message, independent of its format.

use serde::{Deserialize, Serialize};

use crate::execution::file::FileRef;
use crate::resource::names::named_enum;

named_enum! {
    pub enum NotificationKind {
        Failed = "failed",
        Recovered = "recovered",
        Late = "late",
        Approval = "approval",
        /// A run has ended because a person rejected its approval.
        Rejected = "rejected",
        /// The cluster can't lose another machine.
        Redundancy = "redundancy",
        /// A node needs an operator.
        Node = "node",
        /// A message of `core.notify`.
        Message = "message",
        Test = "test",
    }
}

/// All texts are plain and untrusted. Each format escapes and shortens them.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notification {
    pub kind: NotificationKind,
    pub subject: String,
    pub text: String,
    /// The page of the web UI that has the details.
    pub link: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub facts: Vec<Fact>,
    /// Key that a failure shares with its reminders and its recovery.
    pub incident: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<FileRef>,
    /// The state of a run's items, as webhooks get it. `text` says the same.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub items: Option<Box<serde_json::Value>>,
}

impl Notification {
    pub fn new(kind: NotificationKind, subject: impl Into<String>, text: impl Into<String>) -> Self {
        let (subject, text) = (subject.into(), text.into());
        Self { kind, subject, text, link: None, facts: Vec::new(), incident: None, files: Vec::new(), items: None }
    }
}

/// A labelled detail, such as the action that failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fact {
    pub name: String,
    pub value: String,
}

impl Fact {
    pub fn new(name: impl Into<String>, value: impl Into<String>) -> Self {
        Self { name: name.into(), value: value.into() }
    }
}
