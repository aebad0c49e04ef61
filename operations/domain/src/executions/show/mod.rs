//! Executions as users see them.

mod error_line;
pub mod failure;
pub mod fault;
pub mod file_names;
pub mod host_results;
pub(crate) mod output_tail;
pub mod stored_text;
pub mod view;
