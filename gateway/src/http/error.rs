//! Error type of all handlers, converted to StackStorm's error body in one place.

use std::io::ErrorKind;

use api::fault::Fault;
use auth::Permission;
use content::InstallError;
use domain::DomainError;
use http::StatusCode;
use model::{Id, PackDeployment, Resource};
use serde_json::json;
use store::StoreError;

/// Seconds that a client is asked to wait while a dependency is unavailable.
pub const RETRY_AFTER_SECONDS: u64 = 2;

const OVERTAKEN: &str = "The resource was changed by another request at the same time.";

pub type Result<T, E = ApiError> = std::result::Result<T, E>;

#[derive(Debug, Clone, Default, PartialEq, thiserror::Error)]
#[error("{status}: {fault}")]
pub struct ApiError {
    pub status: StatusCode,
    /// Text of `faultstring`.
    pub fault: String,
    /// `conflict-id` of a 409; null if the existing resource is unknown.
    pub conflict: Option<Option<Id>>,
    /// Name of the field of the request's body, or of the parameter, that is wrong.
    pub field: Option<String>,
    /// The missing permission that caused a 403.
    pub permission: Option<Permission>,
    /// Seconds for `Retry-After`.
    pub retry_after: Option<u64>,
    /// Text for the log, which the client doesn't get.
    pub detail: Option<String>,
    /// Another request changed the resource first and this one changed nothing, so it can be repeated.
    pub overtaken: bool,
    /// A stored document or blob can't be read, which the store has reported.
    pub is_unreadable: bool,
}

impl ApiError {
    pub fn new(status: StatusCode, fault: impl ToString) -> Self {
        Self { status, fault: fault.to_string(), ..Self::default() }
    }

    pub fn bad_request(fault: impl ToString) -> Self {
        Self::new(StatusCode::BAD_REQUEST, fault)
    }

    pub fn unauthorized(fault: impl ToString) -> Self {
        Self::new(StatusCode::UNAUTHORIZED, fault)
    }

    pub fn forbidden(fault: impl ToString) -> Self {
        Self::new(StatusCode::FORBIDDEN, fault)
    }

    pub fn not_found(fault: impl ToString) -> Self {
        Self::new(StatusCode::NOT_FOUND, fault)
    }

    /// 404 for an unknown path, or a method that the path doesn't have.
    pub fn no_route() -> Self {
        Self::not_found("The resource could not be found.")
    }

    /// 404 for an unknown ref or id.
    pub fn unknown_ref(reference: &str) -> Self {
        Self::not_found(format!("Resource with a reference or id \"{reference}\" not found"))
    }

    /// 404 for an unknown id.
    pub fn unknown_id(id: &str) -> Self {
        Self::not_found(format!("Unable to identify resource with id \"{id}\"."))
    }

    /// 500: the text is logged, but not sent to the client.
    pub fn internal(detail: impl ToString) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "Internal Server Error").detail(detail)
    }

    /// 429, with the seconds after which the client may ask again.
    pub fn too_many(fault: impl ToString, seconds: u64) -> Self {
        Self { retry_after: Some(seconds.max(1)), ..Self::new(StatusCode::TOO_MANY_REQUESTS, fault) }
    }

    /// 503 for an unavailable dependency: the client is asked to try again.
    pub fn unavailable(fault: impl ToString) -> Self {
        Self { retry_after: Some(RETRY_AFTER_SECONDS), ..Self::new(StatusCode::SERVICE_UNAVAILABLE, fault) }
    }

    /// 507 if the disk is full, 403 for other errors of writing to it.
    pub fn disk(fault: impl ToString, error: &std::io::Error) -> Self {
        let is_full = matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded);
        let status = if is_full { StatusCode::INSUFFICIENT_STORAGE } else { StatusCode::FORBIDDEN };
        Self::new(status, fault).detail(error)
    }

    #[must_use]
    pub fn detail(self, detail: impl ToString) -> Self {
        Self { detail: Some(detail.to_string()), ..self }
    }

    /// Names the field that is wrong, so that forms can show the error beside it.
    #[must_use]
    pub fn field(self, name: impl ToString) -> Self {
        Self { field: Some(name.to_string()), ..self }
    }

    /// Names the permission that the caller lacks.
    #[must_use]
    pub fn permission(self, permission: Permission) -> Self {
        Self { permission: Some(permission), ..self }
    }

    pub fn body(&self) -> String {
        let fault = Fault {
            conflict_id: self.conflict,
            faultstring: self.fault.clone(),
            field: self.field.clone(),
            permission: self.permission.map(|permission| permission.to_string()),
        };
        json!(fault).to_string()
    }
}

impl From<DomainError> for ApiError {
    fn from(error: DomainError) -> Self {
        match error {
            DomainError::Invalid(text) => Self::bad_request(text),
            DomainError::InvalidField { field, text } => Self::bad_request(text).field(field),
            DomainError::MistralNeedsUpgrade => Self::bad_request(error),
            DomainError::Forbidden(denial) => Self::forbidden(denial),
            DomainError::NotFound(missing) => Self::not_found(missing),
            DomainError::Conflict { text, existing } => {
                Self { conflict: Some(existing), ..Self::new(StatusCode::CONFLICT, text) }
            }
            DomainError::Superseded(text) => Self::new(StatusCode::CONFLICT, text),
            DomainError::Internal(text) => Self::internal(text),
            DomainError::Store(error) => error.into(),
        }
    }
}

impl From<InstallError> for ApiError {
    fn from(error: InstallError) -> Self {
        match error {
            InstallError::Refused(text) => Self::bad_request(text),
            // This happens only when the node stops.
            InstallError::Stopped => Self::unavailable(InstallError::Stopped.to_string()),
            InstallError::Domain(error) => error.into(),
            InstallError::Disk { what, error } => Self::disk(what, &error),
        }
    }
}

impl From<StoreError> for ApiError {
    fn from(error: StoreError) -> Self {
        match error {
            // Two requests were the first to edit a pack's files.
            StoreError::Duplicate { collection, .. } if collection == PackDeployment::COLLECTION.name => {
                Self { overtaken: true, ..Self::new(StatusCode::CONFLICT, OVERTAKEN) }
            }
            StoreError::Duplicate { .. } => DomainError::from(error).into(),
            StoreError::Stale { .. } => Self { overtaken: true, ..Self::new(StatusCode::CONFLICT, OVERTAKEN) },
            StoreError::StaleFence { .. } => Self::new(StatusCode::CONFLICT, OVERTAKEN),
            StoreError::TooLarge { .. } => Self::new(StatusCode::PAYLOAD_TOO_LARGE, error.to_string()),
            StoreError::Full(_) => Self {
                status: StatusCode::INSUFFICIENT_STORAGE,
                ..Self::unavailable(
                    "No storage space is left. Reads still work. Free some space on the node, or run squall purge.",
                )
                .detail(error)
            },
            StoreError::Unavailable(_) => {
                Self::unavailable("The database is unavailable. Try again later.").detail(error)
            }
            StoreError::Corrupt { .. } => Self { is_unreadable: true, ..Self::internal(error.to_string()) },
            StoreError::Misuse(_) => Self::internal(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_of_the_store_is_never_an_empty_answer() {
        let error = ApiError::from(StoreError::Unavailable("gone".to_owned()));
        assert_eq!((error.status.as_u16(), error.retry_after), (503, Some(RETRY_AFTER_SECONDS)));
        assert!(!error.body().contains("gone"));
        let error = ApiError::from(StoreError::Full("disk".to_owned()));
        assert_eq!(error.status.as_u16(), 507);
    }

    #[test]
    fn conflicts_name_the_existing_resource() {
        let id: Id = "6553f1000000000000000000".parse().unwrap();
        let error = DomainError::Conflict { text: "dup".to_owned(), existing: Some(id) };
        assert_eq!(ApiError::from(error).body(), r#"{"conflict-id":"6553f1000000000000000000","faultstring":"dup"}"#);
        let error = DomainError::Conflict { text: "dup".to_owned(), existing: None };
        assert_eq!(ApiError::from(error).body(), r#"{"conflict-id":null,"faultstring":"dup"}"#);
    }
}
