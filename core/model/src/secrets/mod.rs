//! Values that must not be shown.

pub(crate) mod former_secrets;
pub mod secret;
pub mod url_mask;
