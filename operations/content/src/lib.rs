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
pub mod bootstrap;
pub mod builtin;
pub mod checks;
mod config_sync;
pub mod file_schemas;
pub mod former_actions;
pub mod install;
mod kind;
pub mod lint;
pub mod mentions;
pub mod mounted;
pub mod overrides;
pub mod pack_dir;
mod pack_registration;
mod pack_resource;
mod read;
pub mod register;
mod registration_plan;
mod removal;
pub mod resource_origins;
mod synced_file;
pub mod system_user;
pub mod unregister;
pub mod upgrade_review;
mod upsert;

pub use bootstrap::{BootstrapOptions, DEMO_PACK, bootstrap};
pub use config_sync::configure;
pub use install::{InstallContext, InstallError, InstallRequest, Installed};
pub use kind::Kind;
pub use pack_dir::PackDir;
pub use register::{RegisterOptions, RegisterRequest, RegistrationCounts, register};
pub use system_user::SystemUser;
