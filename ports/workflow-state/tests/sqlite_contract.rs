//! Contract tests of the SQLite adapter. Each test has its own database.

use test_support::workflows::sqlite::Database;

crate::workflow_contract!(async { Some(Database::new()) });
