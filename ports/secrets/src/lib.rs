//! Secrets that are kept outside of Squall, which only reads them.
//!
//! A [`SecretReference`] names a secret in a [`SecretSource`]: [`FileSource`], or Vault in the crate `vault/`. The
//! [`SecretResolver`] is the only caller of sources. It checks the [`AllowList`], and caches what they return.

mod allow_list;
mod cache;
#[cfg(feature = "contract")]
pub mod contract;
mod files;
mod port;
pub mod reference;
mod resolver;

pub use allow_list::AllowList;
pub use files::FileSource;
pub use port::{MAX_SECRET_BYTES, SecretDocument, SecretSource, SourceError};
pub use reference::{SecretPath, SecretReference, SourceKind, SyntaxError};
pub use resolver::{ResolveError, ResolverOptions, SecretResolver};
