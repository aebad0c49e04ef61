//! Identities and tokens of actions and sensors, the rights of users, and the audit log.

pub mod acting;
pub mod action_token;
pub mod audit;
pub mod caller_values;
pub mod rights;
pub mod token_permissions;
