//! Identities and tokens of actions and sensors, and the audit log.

pub mod acting;
pub mod action_token;
pub mod audit;
pub mod token_permissions;
