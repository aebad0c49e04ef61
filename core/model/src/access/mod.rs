//! Users, their credentials and roles, and the audit log.

pub mod account;
pub mod audit;
pub mod credentials;
pub mod principal;
pub mod rbac;
pub mod team;
