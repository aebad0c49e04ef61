//! Values that must not be shown.

pub(crate) mod former_secrets;
pub(crate) mod former_workflow_key;
pub mod secret;
pub mod url_mask;

/// Returns `true` if a parameter has the text of a private key, and not its path.
pub fn is_private_key(value: &str) -> bool {
    value.to_ascii_lowercase().contains("private key-----")
}
