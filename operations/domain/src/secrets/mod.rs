//! Secrets: their encryption in the store, their masking, and references to those that other systems keep.

pub mod crypto;
pub mod declared;
pub mod encrypted_settings;
pub mod external_secrets;
pub mod former_secrets;
pub(crate) mod hidden_parts;
pub mod http_credentials;
pub mod masking;
pub(crate) mod token_family;
pub mod workflow_keys;
