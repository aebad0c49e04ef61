//! Virtualenvs of packs, and the packages in them.

pub(crate) mod base_modules;
pub mod base_packages;
pub(crate) mod build_failure;
pub(crate) mod builder;
pub mod import_check;
pub(crate) mod requirement_filter;
pub mod requirements;
pub mod script_packages;
pub(crate) mod uv;
pub mod virtualenv;
