//! Registration: the resources in the store follow the files of packs.

pub mod action_shares;
pub mod bootstrap;
pub(crate) mod config_sync;
pub mod former_actions;
pub mod host_policies;
pub mod overrides;
mod own_reboot;
pub(crate) mod pack_registration;
pub(crate) mod pack_resource;
pub mod register;
pub(crate) mod registration_plan;
pub(crate) mod removal;
mod renamed_routes;
mod request;
pub mod resource_origins;
mod route_files;
pub(crate) mod switches;
pub(crate) mod synced_file;
mod trigger_locks;
pub mod unregister;
pub(crate) mod upsert;
