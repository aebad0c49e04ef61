//! The first phase of an installation: packs are fetched, checked and compared with what is installed.

pub mod drift;
pub mod omissions;
pub mod plan;
pub mod staging;
