//! Entries of the audit log for the outcomes of installations and removals, which are known only after their requests
//! were answered.

use api::Endpoint;
use domain::Services;
use model::{AuditEntry, AuditEvent, AuditOutcome, AuditedRequest, Id};
use store::StoreExt;

/// Maximum number of characters of a name or version.
const MAX_NAME_LENGTH: usize = 256;

/// The pack that an entry is about, as far as it is known.
#[derive(Debug, Clone, Default)]
pub struct AuditedPack {
    /// The ref, or the source if the pack couldn't be read.
    pub name: String,
    pub version: Option<String>,
}

/// Records the outcome of the operation that the endpoint `E` starts.
pub async fn record<E: Endpoint>(services: &Services, user: &str, pack: &AuditedPack, has_succeeded: bool) {
    let shorten = |text: &str| text.chars().take(MAX_NAME_LENGTH).collect::<String>();
    let (outcome, status) = if has_succeeded { (AuditOutcome::Succeeded, 200) } else { (AuditOutcome::Failed, 400) };
    let request = AuditedRequest {
        event: AuditEvent::Change,
        outcome,
        user: Some(user.to_owned()),
        address: None,
        method: E::METHOD.to_string(),
        route: E::PATH.to_owned(),
        resource_type: "pack".to_owned(),
        resource: Some(shorten(&pack.name)),
        version: pack.version.as_deref().map(shorten),
        override_reason: None,
        via: None,
        status,
    };
    let timestamp = services.now();
    let entry = AuditEntry { id: Id::fresh(timestamp), timestamp, count: 1, request_id: None, request };
    domain::access::audit::write_line(&entry);
    if let Err(error) = services.store.insert(&entry).await {
        tracing::error!(%error, pack = pack.name, "an audit entry is only in the node's log");
    }
}
