//! The audit log: who did what, from where, and with which outcome.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::names::named_enum;
use crate::resource::{index, resource};
use crate::time::Timestamp;

named_enum! {
    pub enum AuditEvent {
        /// Anything that may change a resource.
        Change = "change",
        SignIn = "sign_in",
        /// A read of secrets in clear text, or a refused read of anything.
        Read = "read",
    }
}

named_enum! {
    pub enum AuditOutcome {
        Succeeded = "succeeded",
        /// An execution was started, whose outcome gets an entry of its own.
        Accepted = "accepted",
        /// The caller was not allowed to do it.
        Refused = "refused",
        Failed = "failed",
    }
}

/// Description of an audited request. It never contains whole bodies, queries or credentials.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct AuditedRequest {
    pub event: AuditEvent,
    pub outcome: AuditOutcome,
    /// Caller; null if nobody was authenticated.
    pub user: Option<String>,
    /// Address of the client; null for actions and sensors on the node's own host.
    pub address: Option<String>,
    pub method: String,
    /// Pattern of the route, such as `/rules/{ref}`.
    pub route: String,
    /// Kind of the resource, as in permissions: `rule`.
    pub resource_type: String,
    /// Name, id or uid of the resource; null if the request names none.
    pub resource: Option<String>,
    /// Version of the pack that the entry is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The reason that the caller gave for overriding a window.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub override_reason: Option<String>,
    /// The intermediary that the caller has named.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub via: Option<Via>,
    /// HTTP status of the response.
    pub status: u16,
}

/// An intermediary that asks for an execution in a user's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Via {
    /// An AI assistant, through `st2 mcp`.
    Mcp,
}

/// An entry of the audit log: a request, or several equal ones that followed each other at once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditEntry {
    pub id: Id,
    /// Time at which the first of the requests was answered.
    pub timestamp: Timestamp,
    /// Number of requests.
    pub count: u64,
    /// `X-Request-ID` of the first request.
    pub request_id: Option<String>,
    #[serde(flatten)]
    pub request: AuditedRequest,
}

resource!(AuditEntry: "audit", |entry| {
    timestamp: Int,
    "event": Text = entry.request.event.as_str(),
    "outcome": Text = entry.request.outcome.as_str(),
    "user": Text = entry.request.user.as_deref(),
    "address": Text = entry.request.address.as_deref(),
    "resource_type": Text = entry.request.resource_type.as_str(),
    "resource": Text = entry.request.resource.as_deref(),
}, [index(&["timestamp"]).covering(&["event", "outcome", "user", "address", "resource_type", "resource"])]);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_of_the_stored_form() {
        for event in [AuditEvent::Change, AuditEvent::SignIn, AuditEvent::Read] {
            assert_eq!(serde_json::to_value(event).unwrap(), event.as_str());
        }
        for outcome in [AuditOutcome::Succeeded, AuditOutcome::Refused, AuditOutcome::Failed] {
            assert_eq!(serde_json::to_value(outcome).unwrap(), outcome.as_str());
        }
    }
}
