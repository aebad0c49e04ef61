//! The search for the primary among the hosts of a URL.
//!
//! Each new connection asks all hosts at once, so a machine that is off costs no timeout. A former primary may still
//! accept writes. Every promotion starts a higher timeline, which tells the two apart.

use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions as _, Connection as _, PgConnection, Row as _};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use crate::StateError;
use crate::sql::{Cause, SqlError};

/// Most callers have an earlier deadline.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(30);
/// Time that the others have after a standby's answer, besides as long as that took: a busy node is slow with all hosts.
const STANDBY_GRACE_PERIOD: Duration = Duration::from_secs(4);
/// Time that the other hosts have to answer once one accepts writes.
const GRACE_PERIOD: Duration = Duration::from_millis(250);

/// A server that accepts writes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Primary {
    /// Position in the URL.
    pub host: usize,
    /// Shared by a server and its standbys.
    system: i64,
    /// Eight hexadecimal digits; empty if the server doesn't tell.
    timeline: String,
}

#[derive(Debug)]
pub(super) struct Hosts {
    pub all: Vec<PgConnectOptions>,
    /// Result of the last successful search.
    pub primary: watch::Sender<Primary>,
}

impl Hosts {
    pub fn new(all: Vec<PgConnectOptions>) -> Self {
        Self { all, primary: watch::Sender::default() }
    }

    /// Connects to the primary, and returns its position too. A single host is taken as it is.
    pub async fn connect(&self) -> Result<(usize, PgConnection), SqlError> {
        if let [only] = &self.all[..] {
            return Ok((0, only.connect().await.map_err(SqlError::of_postgres)?));
        }
        let mut probes: FuturesUnordered<_> = (0..self.all.len()).map(|host| self.probe(host)).collect();
        let mut problems = vec!["no answer".to_owned(); self.all.len()];
        let began = Instant::now();
        let (mut writable, mut deadline) = (Vec::new(), began + SEARCH_TIMEOUT);
        while let Ok(Some((host, answer))) = timeout_at(deadline, probes.next()).await {
            match answer {
                Ok(Some((found, _))) if self.is_superseded(&found) => {
                    problems[host] = "a former primary (restart the node to use it anyway)".to_owned();
                }
                Ok(Some(found)) => {
                    writable.push(found);
                    deadline = deadline.min(Instant::now() + GRACE_PERIOD);
                }
                Ok(None) => {
                    problems[host] = "a standby, or read-only".to_owned();
                    deadline = deadline.min(Instant::now() + began.elapsed() + STANDBY_GRACE_PERIOD);
                }
                Err(error) => problems[host] = error.to_string(),
            }
        }
        let newest = writable.into_iter().max_by(|(a, _), (b, _)| (&a.timeline, b.host).cmp(&(&b.timeline, a.host)));
        // Another search may have ended meanwhile.
        let Some((found, connection)) = newest.filter(|(found, _)| !self.is_superseded(found)) else {
            let lines = problems.iter().enumerate().map(|(host, problem)| format!("{}: {problem}", self.name(host)));
            let text = format!("PostgreSQL has no primary: {}", Vec::from_iter(lines).join("; "));
            return Err(SqlError { error: StateError::Unavailable(text), cause: Cause::ConnectionLost });
        };
        if self.primary.send_if_modified(|known| std::mem::replace(known, found.clone()) != found) {
            tracing::info!(host = self.name(found.host), "found the primary of PostgreSQL");
        }
        Ok((found.host, connection))
    }

    fn is_superseded(&self, found: &Primary) -> bool {
        let known = self.primary.borrow();
        known.system == found.system && known.timeline > found.timeline
    }

    fn name(&self, host: usize) -> String {
        format!("{}:{}", self.all[host].get_host(), self.all[host].get_port())
    }

    /// Returns the host, with a connection if it accepts writes.
    async fn probe(&self, host: usize) -> (usize, sqlx::Result<Option<(Primary, PgConnection)>>) {
        const SQL: &str = "SELECT system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8)
            FROM pg_control_system() WHERE current_setting('transaction_read_only') = 'off'";
        const WITHOUT_TIMELINE: &str =
            "SELECT 0::bigint, ''::text WHERE current_setting('transaction_read_only') = 'off'";
        let ask = async {
            let mut connection = self.all[host].connect().await?;
            let mut rows = sqlx::raw_sql(SQL).fetch_all(&mut connection).await;
            if rows.as_ref().is_err_and(is_function_withheld) {
                rows = sqlx::raw_sql(WITHOUT_TIMELINE).fetch_all(&mut connection).await;
            }
            let Some(row) = rows?.pop() else {
                return connection.close().await.map(|()| None);
            };
            Ok(Some((Primary { host, system: row.try_get(0)?, timeline: row.try_get(1)? }, connection)))
        };
        (host, ask.await)
    }
}

/// Returns `true` if a function is unsupported, forbidden, missing or turned off, as on some managed services.
pub(super) fn is_function_withheld(error: &sqlx::Error) -> bool {
    let code = error.as_database_error().and_then(|error| error.code());
    matches!(code.as_deref(), Some("0A000" | "42501" | "42883" | "55000"))
}
