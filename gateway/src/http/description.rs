//! Descriptions of routes: the bodies that they take, and everything else that OpenAPI shows of them.

use std::collections::HashMap;
use std::sync::LazyLock;

use model::AuditEvent;
use serde::Deserialize;
use serde_json::Value;

/// Descriptions by method and path.
#[expect(clippy::expect_used, reason = "the text is part of the binary")]
static OPERATIONS: LazyLock<HashMap<&str, Description>> =
    LazyLock::new(|| serde_json::from_str(include_str!("operations.json")).expect("the descriptions are valid"));

/// Content of a successful response. Resources are named like their components in the document.
#[derive(Debug, Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Answer {
    One(&'static str),
    Many(&'static str),
    /// Like `Many`, with short entries if `view=row` asks for them.
    Rows(&'static str),
    Object,
    Array,
    Json,
    /// Any content type: files, output.
    Text,
    Events,
    #[default]
    Nothing,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Description {
    pub summary: &'static str,
    /// Kind of request for the audit log; by default the method decides.
    pub event: Option<AuditEvent>,
    /// The resource has versions. Elsewhere a condition on them fails, as nothing would check it.
    pub versioned: bool,
    /// Names of query parameters besides those of lists, divided by blanks.
    pub query: &'static str,
    /// Schema of the body in the dialect of [`model::schema`], or `model` with the name of a schema of
    /// [`content::checks`]; null if there is no body.
    pub body: Value,
    /// Status of a successful response; 200 by default.
    pub status: Option<u16>,
    pub answer: Answer,
    /// Name of the [`ListSpec`](super::list::ListSpec) that applies.
    pub list: &'static str,
}

impl Description {
    /// Returns the description of an operation such as `GET /api/actions`. Panics if there is none, which keeps the
    /// gateway from starting: the route would accept any body.
    pub fn of(operation: &str) -> Self {
        OPERATIONS.get(operation).cloned().unwrap_or_else(|| panic!("operations.json doesn't describe {operation}"))
    }
}
