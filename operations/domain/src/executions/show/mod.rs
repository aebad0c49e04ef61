//! Executions as users see them.

pub mod fault;
pub mod mask;
pub mod view;
