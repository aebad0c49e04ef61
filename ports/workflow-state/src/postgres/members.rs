//! The state of each host of the URL. Without `pg_monitor`, the primary doesn't say which standbys follow it, so each host
//! is asked about itself.

use futures::future::join_all;
use model::cluster::members::{Caveat, Member, MemberFault, MemberSet, PROBE_TIMEOUT};
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions as _, Connection as _, Executor as _, Row as _};
use tokio::time::timeout;

use super::PostgresOptions;
use super::hosts::is_function_withheld;
use crate::OpenError;

/// Maximum amount of the log that a healthy standby hasn't replayed: one segment.
const MAX_LAG_BYTES: i64 = 16 << 20;

/// Observer of a primary and its standbys. It needs no privileges, and keeps no connection.
pub struct PostgresMembers(Vec<PgConnectOptions>);

struct HostState {
    /// Shared by a server and its standbys.
    system: i64,
    /// `None` on a standby.
    timeline: Option<String>,
    position: i64,
    is_receiving: bool,
    has_patroni: bool,
    standby_names: String,
}

impl PostgresMembers {
    pub fn new(options: &PostgresOptions) -> Result<Self, OpenError> {
        options.connect_options().map(Self)
    }

    pub async fn observe(&self) -> MemberSet {
        if let [only] = &self.0[..] {
            let answer = in_time(async { only.connect().await?.close().await }).await;
            return MemberSet::from_addresses(vec![member(only, answer.err())]);
        }
        let answers = join_all(self.0.iter().map(|host| in_time(ask(host)))).await;
        if answers.iter().any(|answer| matches!(answer, Ok(None))) {
            let members = self.0.iter().zip(answers).map(|(host, answer)| member(host, answer.err())).collect();
            return MemberSet { members, needed: 1, caveat: Some(Caveat::Undisclosed) };
        }
        let answers = Vec::from_iter(answers.into_iter().filter_map(Result::transpose));
        let states = || answers.iter().flatten();
        // A host that was set up anew accepts writes too, but no standby shares its system.
        let followers = |state: &HostState| states().filter(|other| other.system == state.system).count();
        let writable = states().filter(|state| state.timeline.is_some());
        let primary = writable.max_by_key(|state| (followers(state), state.timeline.clone()));
        let uses_patroni = states().any(|state| state.has_patroni);
        let members = self.0.iter().zip(&answers).map(|(host, answer)| match answer {
            Ok(state) => member(host, state.fault(primary, uses_patroni)),
            Err(fault) => member(host, Some(fault.clone())),
        });
        let awaited = primary.map_or(1, |primary| awaited_standbys(&primary.standby_names));
        let caveat = (awaited == 0).then_some(Caveat::Asynchronous);
        MemberSet { members: members.collect(), needed: 1 + awaited, caveat }
    }
}

impl HostState {
    fn fault(&self, primary: Option<&Self>, uses_patroni: bool) -> Option<MemberFault> {
        let Some(primary) = primary else { return Some(MemberFault::NotReplicating) };
        let is_primary = std::ptr::eq(self, primary);
        if !is_primary && (self.timeline.is_some() || self.system != primary.system) {
            Some(MemberFault::Separate)
        } else if !is_primary && !self.is_receiving {
            Some(MemberFault::NotReplicating)
        } else if primary.position - self.position > MAX_LAG_BYTES {
            Some(MemberFault::Behind)
        } else {
            (uses_patroni && !self.has_patroni).then_some(MemberFault::Unmanaged)
        }
    }
}

fn member(host: &PgConnectOptions, fault: Option<MemberFault>) -> Member {
    Member::new(format!("{}:{}", host.get_host(), host.get_port()), fault)
}

async fn in_time<T>(call: impl Future<Output = sqlx::Result<T>>) -> Result<T, MemberFault> {
    let answer = timeout(PROBE_TIMEOUT, Box::pin(call)).await.map_err(|_| MemberFault::timed_out())?;
    answer.map_err(|error| match error {
        sqlx::Error::Io(error) => MemberFault::unavailable(error.kind()),
        sqlx::Error::Database(error) => MemberFault::unavailable(error.message()),
        error => MemberFault::unavailable(error),
    })
}

/// Returns `None` if the host withholds its state.
async fn ask(host: &PgConnectOptions) -> sqlx::Result<Option<HostState>> {
    // Every user sees the rows of these views and the names of applications, though not the other columns.
    const SQL: &str = "SELECT system_identifier,
            CASE WHEN NOT pg_is_in_recovery() THEN left(pg_walfile_name(pg_current_wal_lsn()), 8) END,
            (CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - '0/0')::int8,
            EXISTS (SELECT FROM pg_stat_wal_receiver),
            EXISTS (SELECT FROM pg_stat_activity WHERE application_name LIKE 'Patroni%'),
            current_setting('synchronous_standby_names')
        FROM pg_control_system()";
    let mut connection = host.connect().await?;
    let row = connection.fetch_one(sqlx::raw_sql(SQL)).await;
    connection.close().await?;
    let row = match row {
        Err(error) if is_function_withheld(&error) => return Ok(None),
        row => row?,
    };
    Ok(Some(HostState {
        system: row.try_get(0)?,
        timeline: row.try_get(1)?,
        position: row.try_get(2)?,
        is_receiving: row.try_get(3)?,
        has_patroni: row.try_get(4)?,
        standby_names: row.try_get(5)?,
    }))
}

/// Returns the number of standbys that a commit waits for, given `synchronous_standby_names`.
fn awaited_standbys(names: &str) -> usize {
    let count = names.split_once('(').and_then(|(method, _)| method.split_whitespace().next_back()?.parse().ok());
    count.unwrap_or_else(|| usize::from(!names.trim().is_empty()))
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_form_of_standby_names_gives_its_count() {
        let forms = ["", "*", "a, b", "2 (a, b)", "ANY 1 (*)", "first 3(a,b,c)"];
        assert_eq!(forms.map(super::awaited_standbys), [0, 1, 1, 2, 1, 3]);
    }
}
