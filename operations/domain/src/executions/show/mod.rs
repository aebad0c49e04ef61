//! Executions as users see them.

pub mod abridged;
mod error_line;
pub mod failure;
pub mod fault;
pub mod file_names;
pub mod host_results;
pub mod request;
pub mod stored_text;
pub mod summary;
pub mod table;
pub mod view;
