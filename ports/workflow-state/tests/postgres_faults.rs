//! Fault tests of the PostgreSQL adapter: killed sessions, a server that restarts, hangs or has no free connections,
//! tables of other versions, and nodes that start at the same time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::contract::{self, Factory as _, HOLD, begin, drain_of, id, message, using_all};
use servers::{PgBouncer, Postgres, Relay, pgbouncer};
use sqlx::{Connection as _, Row as _};
use test_support::workflows::postgres::Schema;
use test_support::{Deadline, eventually_within, until};
use workflow_state::postgres::{FORMAT, PostgresOptions, PostgresState};
use workflow_state::{OpenError, StateError, WorkflowState};

pub const TEST_TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_killed_session_loses_its_lock_and_commits_nothing() {
    let Some(schema) = Schema::shared().await else { return };
    let (here, there) = (schema.open(0).await, schema.open(1).await);
    begin(&*here, id(1)).await;
    here.deliver(id(1), &message(1)).await.unwrap();
    let drain = drain_of(&*here, Some(id(1))).await;
    eventually_within("a session is killed", TEST_TIMEOUT, || async { (schema.kill(1.0).await > 0).then_some(()) })
        .await;
    // Another node continues at once, and the one that lost its lock can't commit.
    let other = drain_of(&*there, Some(id(1))).await;
    let mut change = using_all(&*drain);
    change.event("lost", "1");
    let lost = drain.commit(change, HOLD).await;
    assert!(matches!(lost, Err(StateError::Unavailable(_))), "{lost:?}");
    let mut change = using_all(&*other);
    change.event("kept", "1");
    other.commit(change, HOLD).await.unwrap();
    let events = there.events(id(1), 0, 10).await.unwrap();
    assert_eq!(events.iter().map(|event| &*event.kind).collect::<Vec<_>>(), ["kept"]);
    assert_eq!(here.head(id(1)).await.unwrap().unwrap().rev, 2);
    schema.clean().await;
}

/// The server ends a drain that is idle for too long, so that a hanging node doesn't block a workflow.
#[tokio::test]
async fn an_idle_drain_is_ended() {
    let Some(schema) = Schema::shared().await else { return };
    let mut options = schema.options();
    options.drain_timeout = Duration::from_millis(200);
    let slow = PostgresState::open(options).await.unwrap();
    let other = schema.open(1).await;
    begin(&slow, id(1)).await;
    slow.deliver(id(1), &message(1)).await.unwrap();
    let drain = drain_of(&slow, Some(id(1))).await;
    let second = drain_of(&*other, Some(id(1))).await;
    let change = using_all(&*drain);
    assert!(drain.commit(change, HOLD).await.is_err_and(|error| error.is_retryable()));
    second.release().await;
    slow.close().await;
    schema.clean().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_start_together_make_the_tables_once() {
    let Some(schema) = Schema::shared().await else { return };
    let opened = futures::future::join_all((0..6).map(|_| PostgresState::open(schema.options()))).await;
    for state in &opened {
        let state = state.as_ref().unwrap();
        eventually_within("it answers", TEST_TIMEOUT, || async { state.health_check().await.ok() }).await;
    }
    let mut connection = schema.connect().await;
    let row = sqlx::query("SELECT format, (SELECT count(*) FROM workflow_format) FROM workflow_format");
    let row = row.fetch_one(&mut connection).await.unwrap();
    assert_eq!((row.get::<i64, _>(0), row.get::<i64, _>(1)), (FORMAT, 1));
    for state in opened {
        state.unwrap().close().await;
    }
    // Tables of a newer version are not changed, and the error says why.
    sqlx::query("UPDATE workflow_format SET format = 99").execute(&mut connection).await.unwrap();
    let error = PostgresState::open(schema.options()).await.unwrap_err();
    assert!(matches!(error, OpenError::Newer { found: 99, known: FORMAT }), "{error}");
    assert!(error.to_string().contains("format 99"), "{error}");
    schema.clean().await;
}

#[tokio::test]
async fn schemas_are_apart() {
    let (Some(one), Some(two)) = (Schema::shared().await, Schema::shared().await) else { return };
    let (first, second) = (one.open(0).await, two.open(0).await);
    begin(&*first, id(1)).await;
    assert_eq!(second.head(id(1)).await.unwrap(), None);
    assert_eq!(second.deliver(id(1), &message(1)).await, Ok(false));
    one.clean().await;
    two.clean().await;
}

/// Runs with `SQUALL_TEST_POSTGRES_VERSION=10` or `9.6` only.
#[tokio::test]
#[ignore = "requires the old server of `make test-versions`"]
async fn server_that_is_too_old_is_rejected() {
    let server = tokio::task::spawn_blocking(Postgres::private).await.unwrap().unwrap();
    let error = PostgresState::open(PostgresOptions::new(server.url())).await.unwrap_err();
    assert!(matches!(&error, OpenError::Server(text) if text.contains("11 or later")), "{error}");
}

/// PgBouncer works if each connection keeps its session, and is refused otherwise.
#[tokio::test]
async fn pgbouncer_must_pool_sessions() {
    let Some(schema) = Schema::shared().await else { return };
    if !pgbouncer::is_installed() {
        return;
    }
    let server = schema.url.split(['@', '/']).nth(3).unwrap().to_owned();
    let start = async |mode: &'static str| {
        let server = server.clone();
        tokio::task::spawn_blocking(move || PgBouncer::private(&server, mode)).await.unwrap().unwrap()
    };
    let shared_sessions = start("transaction").await;
    let mut options = PostgresOptions::new(shared_sessions.url());
    options.schema.clone_from(&schema.name);
    let error = PostgresState::open(options.clone()).await.unwrap_err();
    assert!(matches!(&error, OpenError::Server(text) if text.contains("pool_mode = session")), "{error}");
    let own_sessions = start("session").await;
    let through = Schema::on(&own_sessions.url());
    let state = through.open(0).await;
    begin(&*state, id(1)).await;
    assert_eq!(state.deliver(id(1), &message(1)).await, Ok(true));
    drain_of(&*state, Some(id(1))).await.release().await;
    through.clean().await;
}

/// Logging in takes several round trips, and here longer than a health check waits. A query takes at most two.
#[tokio::test]
async fn slow_login_is_completed_for_a_later_call() {
    let Some(schema) = Schema::shared().await else { return };
    let server = schema.url.split(['@', '/']).nth(3).unwrap();
    let relay = Relay::start(server.to_owned()).await.unwrap();
    let mut options = PostgresOptions::new(schema.url.replace(server, &relay.address.to_string()));
    options.schema.clone_from(&schema.name);
    let state = PostgresState::open(options).await.unwrap();
    relay.set_delay(Duration::from_millis(250));
    assert!(state.health_check().await.is_err());
    eventually_within("it answers", TEST_TIMEOUT, || async { state.health_check().await.ok() }).await;
    relay.set_delay(Duration::ZERO);
    state.close().await;
    schema.clean().await;
}

#[tokio::test]
async fn a_server_that_is_not_there_is_unavailable() {
    let mut options = PostgresOptions::new("postgres://me:geheim@127.0.0.1:1/none");
    options.timeout = Duration::from_millis(300);
    let error = PostgresState::open(options).await.unwrap_err();
    assert!(matches!(&error, OpenError::State(StateError::Unavailable(_))), "{error}");
    assert!(!format!("{error} {error:?}").contains("geheim"));
    // The error for an unknown database doesn't contain the password either.
    let Some(schema) = Schema::shared().await else { return };
    let url = schema.url.replace("squall@", "squall:geheim@").replace("/squall", "/no_such_database");
    let error = PostgresState::open(PostgresOptions::new(url)).await.unwrap_err();
    assert!(error.to_string().contains("no_such_database"), "{error}");
    assert!(!format!("{error} {error:?}").contains("geheim"));
}

/// Starts a private server. The shared one shows that PostgreSQL is installed.
pub fn private() -> Option<Postgres> {
    servers::shared::address(servers::shared::POSTGRES).map(|_| Postgres::private().unwrap())
}

/// Load that delivers and applies messages as fast as possible until it is stopped.
pub struct Load {
    stop: Arc<AtomicBool>,
    acknowledged: Arc<AtomicU64>,
    used: Arc<AtomicU64>,
    tasks: Vec<tokio::task::JoinHandle<()>>,
}

impl Load {
    pub fn start(state: &Arc<dyn WorkflowState>) -> Self {
        let (stop, acknowledged, used) =
            (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)), Arc::new(AtomicU64::new(0)));
        let mut tasks = Vec::new();
        for n in 0..3_u64 {
            let (state, stop, acknowledged) = (Arc::clone(state), Arc::clone(&stop), Arc::clone(&acknowledged));
            tasks.push(tokio::spawn(async move {
                let mut sent = 0;
                while !stop.load(Ordering::Relaxed) {
                    let one = message(n * 1_000_000 + sent);
                    match state.deliver(id(1), &one).await {
                        Ok(_) => {
                            sent += 1;
                            acknowledged.fetch_add(1, Ordering::Relaxed);
                        }
                        // The outcome is unknown, so the same message is sent again.
                        Err(error) => assert!(error.is_retryable(), "{error:?}"),
                    }
                }
            }));
        }
        for _ in 0..3 {
            let (state, stop, used) = (Arc::clone(state), Arc::clone(&stop), Arc::clone(&used));
            tasks.push(tokio::spawn(async move {
                while !stop.load(Ordering::Relaxed) {
                    match state.claim(None, 100).await {
                        Ok(Some(drain)) => {
                            let mut change = using_all(&*drain);
                            for received in drain.messages() {
                                change.event("used", received.message.source.to_string());
                            }
                            let count = change.used.len() as u64;
                            match drain.commit(change, HOLD).await {
                                Ok(_) => drop(used.fetch_add(count, Ordering::Relaxed)),
                                Err(error) => assert!(error.is_retryable(), "{error:?}"),
                            }
                        }
                        Ok(None) => tokio::time::sleep(Duration::from_millis(1)).await,
                        Err(error) => assert!(error.is_retryable(), "{error:?}"),
                    }
                }
            }));
        }
        Self { stop, acknowledged, used, tasks }
    }

    /// Waits until new messages have been delivered and applied.
    pub async fn goes_on(&self) {
        let (acknowledged, used) = (self.acknowledged.load(Ordering::Relaxed), self.used.load(Ordering::Relaxed));
        eventually_within("work goes on", TEST_TIMEOUT, || async {
            let more = self.acknowledged.load(Ordering::Relaxed) > acknowledged + 20;
            (more && self.used.load(Ordering::Relaxed) > used + 20).then_some(())
        })
        .await;
    }

    /// Stops the load and checks that every acknowledged message was applied exactly once or is still waiting.
    pub async fn finish(self, state: &dyn WorkflowState) {
        self.stop.store(true, Ordering::Relaxed);
        for task in self.tasks {
            task.await.unwrap();
        }
        let head = state.head(id(1)).await.unwrap().unwrap();
        let mut seen = std::collections::BTreeSet::new();
        let mut from = 0;
        while from < head.events {
            for event in state.events(id(1), from, 1_000).await.unwrap() {
                assert_eq!(event.seq, from);
                from += 1;
                assert!(seen.insert(event.body.clone()), "{} was used twice", event.body);
            }
        }
        let waiting = state.inbox(id(1), 10_000).await.unwrap().len() as u64;
        let acknowledged = self.acknowledged.load(Ordering::Relaxed);
        // A delivery may have taken effect although its acknowledgement was lost.
        let known = seen.len() as u64 + waiting;
        assert!((acknowledged..=acknowledged + 3).contains(&known), "{acknowledged} acknowledged, {known} there");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restarts_delay_and_lose_nothing() {
    let Some(mut server) = private() else { return };
    let schema = Schema::on(&server.url());
    // Its calls have a timeout of one minute; only checks end earlier.
    let patient = schema.open(0).await;
    begin(&*patient, id(1)).await;
    let mut options = schema.options();
    options.timeout = Duration::from_secs(2);
    let state: Arc<dyn WorkflowState> = Arc::new(PostgresState::open(options).await.unwrap());
    let load = Load::start(&state);
    load.goes_on().await;
    for kind in ["fast", "kill", "sessions", "pause"] {
        match kind {
            "fast" => server.stop_fast().unwrap(),
            "kill" => server.process.kill().unwrap(),
            "sessions" => drop(schema.kill(1.0).await),
            _ => server.process.pause().unwrap(),
        }
        if kind == "sessions" {
            load.goes_on().await;
            continue;
        }
        let began = Instant::now();
        // The server's processes may respond for another moment.
        let down =
            eventually_within("a check fails", TEST_TIMEOUT, || async { patient.health_check().await.err() }).await;
        assert!(down.is_retryable() && began.elapsed() < Duration::from_secs(15), "{kind}: {down:?}");
        if kind == "pause" {
            server.process.resume().unwrap();
        } else {
            // Calls fail after their timeout, with an error that gives the reason.
            let error = state.deliver(id(1), &message(77_777_777)).await.unwrap_err();
            assert!(matches!(error, StateError::Unavailable(_)), "{kind}: {error:?}");
            server.start().unwrap();
        }
        eventually_within(kind, TEST_TIMEOUT, || async { patient.health_check().await.ok() }).await;
        load.goes_on().await;
    }
    load.finish(&*patient).await;
    state.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_without_free_connections_is_waited_for() {
    let Some(server) = private() else { return };
    let schema = Schema::on(&server.url());
    let mut options = schema.options();
    options.timeout = Duration::from_secs(1);
    let state: Arc<dyn WorkflowState> = Arc::new(PostgresState::open(options).await.unwrap());
    begin(&*state, id(1)).await;
    let mut others = vec![schema.connect().await];
    let mut deadline = Deadline::after(TEST_TIMEOUT);
    let error = loop {
        // Uses up all connections, including those that the state had.
        let sql = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'squall %'";
        sqlx::query(sql).execute(&mut others[0]).await.unwrap();
        while let Ok(connection) = sqlx::PgConnection::connect(&server.url()).await {
            others.push(connection);
        }
        if let Err(error) = state.head(id(1)).await {
            break error;
        }
        deadline.pause("no connection is left").await;
    };
    assert!(others.len() > 50);
    assert!(matches!(&error, StateError::Unavailable(text) if text.contains("53300")), "{error:?}");
    assert!(state.health_check().await.is_err_and(|error| error.is_retryable()));
    drop(others);
    eventually_within("it recovers", TEST_TIMEOUT, || async { state.health_check().await.ok() }).await;
    assert_eq!(state.deliver(id(1), &message(1)).await, Ok(true));
    state.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_creations_leave_connections_to_other_calls() {
    let Some(schema) = Schema::shared().await else { return };
    let mut options = schema.options();
    options.max_connections = 4;
    options.lock_timeout = Duration::from_secs(40);
    let state: Arc<dyn WorkflowState> = Arc::new(PostgresState::open(options).await.unwrap());
    let mut beside = schema.connect().await;
    // Creations wait for this lock, reads don't.
    sqlx::raw_sql("BEGIN; LOCK TABLE workflows IN SHARE MODE").execute(&mut beside).await.unwrap();
    let creations: Vec<_> = (0..8)
        .map(|n| {
            let state = Arc::clone(&state);
            tokio::spawn(async move { begin(&*state, id(n)).await })
        })
        .collect();
    until("two creations wait", TEST_TIMEOUT, async || {
        let sql = "SELECT count(*) FROM pg_locks WHERE relation = 'workflows'::regclass AND NOT granted";
        let waiting: i64 = sqlx::query(sql).fetch_one(&mut beside).await.unwrap().get(0);
        waiting >= 2
    })
    .await;
    // Between the reads, the other creations could take more connections than they may.
    for _ in 0..100 {
        let read = tokio::time::timeout(Duration::from_secs(20), state.head(id(9))).await;
        assert_eq!(read.unwrap(), Ok(None));
    }
    sqlx::raw_sql("ROLLBACK").execute(&mut beside).await.unwrap();
    for creation in creations {
        creation.await.unwrap();
    }
    state.close().await;
    schema.clean().await;
}

/// The server's write-ahead log must grow linearly with the number of items.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_servers_log_grows_with_the_items() {
    let Some(server) = private() else { return };
    let schema = Schema::on(&server.url());
    let state = schema.open(0).await;
    let mut connection = schema.connect().await;
    let mut position = async || {
        let sql = "SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint";
        sqlx::query(sql).fetch_one(&mut connection).await.unwrap().get::<i64, _>(0)
    };
    let mut per_item = Vec::new();
    for (n, items) in [(1, 100_u32), (2, 600)] {
        let before = position().await;
        let mut launches = contract::test_engine::start(&*state, id(n), items, 10).await.unwrap();
        while !launches.is_empty() {
            let results: Vec<_> = launches.iter().map(|one| contract::test_engine::result_of(one, |_| false)).collect();
            state.ack_outbox(id(n), &launches.drain(..).map(|one| one.id).collect::<Vec<_>>()).await.unwrap();
            contract::deliver_all(&*state, id(n), &results).await;
            while let Some(drain) = state.claim(Some(id(n)), 5).await.unwrap() {
                let (_, more) = contract::test_engine::advance(drain, contract::at(1)).await.unwrap();
                launches.extend(more);
            }
        }
        per_item.push((position().await - before) / i64::from(items));
    }
    eprintln!("bytes of log per item, of 100 and of 600: {per_item:?}");
    // Without a checkpoint in between, full page images add more per item when there are few items.
    assert!(per_item[1] <= per_item[0] * 13 / 10 + 200, "{per_item:?}");
    schema.clean().await;
}
