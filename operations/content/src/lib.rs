//! Content of packs: reading, checking, registering and installing it.
//!
//! * [`register()`] reads pack directories and updates the store from them; [`bootstrap()`] does so for the system
//!   packs when a node starts, and is quick if nothing has changed.
//! * [`checks`] converts untrusted objects, from files or from the API, to resources; errors name the field.
//! * [`lint`] finds the mistakes in a pack; [`file_schemas`] describes its files for editors.
//! * [`install`] installs packs on every node; [`unregister::unload`] deletes the resources of a pack.
//! * [`apply`] brings packs, their settings and roles to the state that a manifest describes.
//! * [`configure()`] changes a pack's configuration.
//! * [`system_user`] is the user that the code of packs runs as.
//! * [`builtin`] contains the rows that no pack defines: trigger types, policy types, rule types.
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
pub mod system_user;
pub mod upgrade_review;

pub use crate::registration::bootstrap::{BootstrapOptions, DEMO_PACK, bootstrap};
pub use crate::registration::config_sync::configure;
pub use crate::registration::register::{RegisterOptions, RegisterRequest, RegistrationCounts, register};
pub use install::{InstallContext, InstallError, InstallRequest, Installed};
pub use kind::Kind;
pub use pack_dir::PackDir;
pub use system_user::SystemUser;
