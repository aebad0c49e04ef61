//! References to secrets in Vault or in files. Their values exist only in the memory of the node that uses them.
//!
//! References are searched in configurations and defaults as they are stored, never in what a template has rendered or a
//! caller has sent. A request leaves out the defaults that need a secret. The runner fetches the
//! secrets and renders these defaults. The state of a workflow is stored, so a workflow gets a [`Placeholder`]
//! in place of each value.

pub(crate) mod placeholder;
pub(crate) mod values;

pub(crate) use placeholder::contains_placeholder;
pub use placeholder::{Placeholder, check_rerun};
pub use secret_source::{SecretResolver, reference};
pub use values::{FetchError, References, SecretValues, has_reference, references_in};
