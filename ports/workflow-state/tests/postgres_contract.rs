//! Contract tests of the PostgreSQL adapter. Each test has its own schema on the shared server.

use test_support::workflows::postgres::Schema;

crate::workflow_contract!(async { Schema::shared().await });
