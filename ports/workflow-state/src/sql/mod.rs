//! SQL that PostgreSQL and SQLite share: the tables have the same names and columns in both.
//!
//! The table `timers` and the column `workflows.due` of the first migration are unused and always empty.
//!
//! Functions take a [`Session`], which is a connection to either database. Where the databases need different texts, a
//! [`Sql`](statement::Sql) has both.

mod boxes;
mod deletion;
mod error;
mod migrations;
pub mod reader;
mod row;
mod session;
mod statement;
pub mod transfer;

pub use boxes::{any_due_launch, deliver, head_for, lease};
pub use deletion::delete;
pub use error::{Cause, SqlError, closed};
pub use migrations::migrate;
pub use reader::Fetch;
pub use row::Columns;
pub use session::Session;
pub use statement::{Parameter, Select, Statement};
