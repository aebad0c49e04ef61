//! Authentication backends, single sign-on and role-based access control.
//!
//! * [`backend`]: the [`AuthBackend`] trait, which checks passwords, with implementations for htpasswd files, LDAP and
//!   helper programs, and the hashing of stored passwords.
//! * [`sso`]: sign-on at an identity provider with OpenID Connect.
//! * [`rbac`]: roles and what they grant. [`rbac::Grants`] decides, without I/O; [`rbac::definitions`] reads the files
//!   that define roles and assignments, and [`rbac::apply()`] writes them to the store; [`rbac::stored_definitions`] reads
//!   them back.
//! * [`TtlCache`]: what was looked up, for a short time.
//!
//! Tokens, cookies and API keys are handled by the gateway.

pub mod backend;
pub mod rbac;
pub mod sso;
mod ttl_cache;

pub use backend::{AuthBackend, AuthenticatedUser, BackendError, HtpasswdBackend};
pub use rbac::{Grants, Permission, ResourceKind, Target, TeamScope};
pub use sso::{SsoError, SsoOptions};
pub use ttl_cache::TtlCache;
