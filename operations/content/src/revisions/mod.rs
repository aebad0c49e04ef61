//! Revisions of packs on this node's disk: bundles, their unpacked directories, and the link to the active one.

pub mod activation;
pub(crate) mod blobs;
pub mod bundle;
pub mod differences;
pub mod draft;
pub(crate) mod expiry;
pub(crate) mod linked_tree;
pub mod listing;
pub(crate) mod managed_link;
pub(crate) mod ownership;
pub(crate) mod pack_path;
pub mod validation;
