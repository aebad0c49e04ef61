//! Reads all rows in one transaction.

use std::sync::Arc;

use async_trait::async_trait;
use tokio::time::timeout_at;

use super::pool::Pool;
use super::session::PostgresSession;
use crate::sql::transfer::Cursor;
use crate::sql::{Session as _, SqlError};
use crate::{Export, Result, Rows};

/// Has a connection of its own. Dropping it ends the transaction.
#[derive(Debug)]
pub(super) struct PostgresExport {
    pool: Arc<Pool>,
    session: PostgresSession,
    cursor: Cursor,
}

impl PostgresExport {
    pub async fn begin(pool: &Arc<Pool>) -> Result<Self> {
        // The caller may take long for a page, and this transaction locks no workflow.
        const BEGIN: &str = "SET idle_in_transaction_session_timeout = '10min';
            BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT 1";
        let attempt = || async move {
            let mut session = pool.connect().await?;
            session.run(BEGIN).await?;
            Ok::<_, SqlError>(session)
        };
        let session = pool.retry(pool.deadline(), attempt).await?;
        Ok(Self { pool: Arc::clone(pool), session, cursor: Cursor::default() })
    }
}

#[async_trait]
impl Export for PostgresExport {
    async fn next(&mut self) -> Result<Option<Rows>> {
        while let Some(query) = self.cursor.query() {
            let page = timeout_at(self.pool.deadline(), self.session.fetch(&query)).await;
            if let Some(rows) = self.cursor.advance(page.map_err(|_| self.pool.time_out())??) {
                return Ok(Some(rows));
            }
        }
        Ok(None)
    }
}
