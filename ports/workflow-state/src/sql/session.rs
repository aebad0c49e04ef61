//! The operations of a connection that the shared SQL needs.

use super::error::SqlError;
use super::statement::{Select, Statement};

/// Connection to either database, which counts its work.
pub trait Session: Send {
    /// Runs a statement and returns the number of affected rows.
    fn execute(&mut self, statement: &Statement) -> impl Future<Output = Result<u64, SqlError>> + Send;

    fn fetch<T: Send>(&mut self, select: &Select<T>) -> impl Future<Output = Result<Vec<T>, SqlError>> + Send;

    /// Runs any number of statements without parameters.
    fn run(&mut self, sql: &str) -> impl Future<Output = Result<(), SqlError>> + Send;
}
