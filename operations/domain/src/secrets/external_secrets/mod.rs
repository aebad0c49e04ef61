//! References to secrets in Vault or in files. Their values exist only in the memory of the node that uses them.
//!
//! References are searched in configurations and defaults as they are stored, never in what a template has rendered or a
//! caller has sent. A request leaves out the [`DeferredDefaults`], which need a secret. The runner fetches the
//! [`AttemptSecrets`] and renders these defaults. The state of a workflow is stored, so a workflow gets a [`Placeholder`]
//! in place of each value.

mod attempt;
mod deferred;
mod placeholder;
mod usage;
mod values;
mod wait;

pub(crate) use attempt::placeholders_for;
pub use attempt::{AttemptSecrets, FetchError, TestPlaceholder};
pub(crate) use deferred::DeferredDefaults;
pub(crate) use placeholder::contains_placeholder;
pub use placeholder::{Placeholder, check_rerun};
pub use secret_source::{SecretResolver, reference};
pub use usage::check_references;
pub use values::{References, SecretValues, has_reference, references_in};
pub use wait::{WaitOutcome, wait_for_source};
