//! Errors with which the role doesn't start.

/// Reason why the role or its adapter can't be created.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    #[error("`{0}` is missing")]
    MissingOption(&'static str),
    #[error("`chatops.url` is not a server URL")]
    InvalidUrl,
    #[error("`{option}` isn't the security token of an outgoing webhook")]
    InvalidTeamsToken { option: String },
    #[error(transparent)]
    ServiceClient(#[from] reqwest::Error),
    #[error(transparent)]
    Tls(#[from] std::io::Error),
    #[error(transparent)]
    ApiClient(#[from] api_client::SetupError),
}
