//! Content of packs: reading, checking, registering and installing it.
//!
//! Each part uses only those before it:
//!
//! 1. Files: [`pack_dir`] finds packs, and [`revisions`] keeps the installed ones on this node's disk.
//! 2. Checks: [`checks`] converts untrusted objects to resources, [`lint`] finds the mistakes in a pack, and
//!    [`file_schemas`] describes its files for editors.
//! 3. [`registration`] makes the resources in the store match the files.
//! 4. [`install`] changes the files on every node.
//! 5. [`apply`] brings packs, their settings and roles to the state that a manifest describes.
//!    [`script_actions`] writes the files of a script's action.
//!
//! The changes are made by functions of `domain`. The gateway and the node call this crate.

pub mod apply;
pub mod builtin;
pub mod checks;
pub mod error;
pub mod file_schemas;
pub mod install;
mod kind;
pub mod lint;
pub mod mentions;
pub mod pack_dir;
mod read;
pub mod registration;
pub mod revisions;
pub mod script_actions;
pub mod secret_names;
pub mod stackstorm_dir;
pub mod system_user;
pub mod upgrade_review;

pub use crate::registration::bootstrap::{BootstrapOptions, bootstrap};
pub use crate::registration::config_sync::configure;
pub use crate::registration::register::{RegisterOptions, RegisterRequest, RegistrationCounts, register};
pub use install::{InstallContext, InstallError, InstallRequest, Installed};
pub use kind::Kind;
pub use pack_dir::{DEMO_PACK, PackDir};
pub use system_user::SystemUser;
