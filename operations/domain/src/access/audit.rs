//! Entries of the audit log in the node's own log.

use model::{AuditEntry, AuditedRequest};

/// Writes the line for log collectors (docs/operations/audit-log.md).
pub fn write_line(entry: &AuditEntry) {
    let AuditEntry { count, request_id, request, .. } = entry;
    let AuditedRequest {
        event,
        outcome,
        user,
        address,
        method,
        route,
        resource_type,
        resource,
        version,
        override_reason,
        via,
        status,
    } = request;
    tracing::info!(
        target: "audit",
        event = event.as_str(),
        outcome = outcome.as_str(),
        user = user.as_deref().unwrap_or_default(),
        address = address.as_deref().unwrap_or_default(),
        method,
        route,
        resource_type,
        resource = resource.as_deref().unwrap_or_default(),
        version = version.as_deref(),
        override_reason = override_reason.as_deref(),
        status,
        count,
        via = via.map(|model::access::audit::Via::Mcp| "mcp"),
        request_id = request_id.as_deref().unwrap_or_default(),
        "audited"
    );
}
