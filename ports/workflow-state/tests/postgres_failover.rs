//! PostgreSQL with standbys: finding the primary, failovers, and commits that a failover can lose.

use std::sync::Arc;
use std::time::Duration;

use servers::{Postgres, private_dir};
use test_support::workflows::postgres::Schema;
use test_support::{eventually_within, until};
use workflow_state::postgres::{Durability, PostgresOptions, PostgresState};
use workflow_state::{NewWorkflow, Reader as _, StateError, WorkflowState};

use crate::contract::{Factory as _, HOLD, begin, changes, drain_of, id, message, using_all};
use crate::postgres_faults::{Load, TEST_TIMEOUT, private};

const STANDBY_NAMES: &str = "synchronous_standby_names";

fn pair() -> Option<(Postgres, Postgres)> {
    let primary = private()?;
    let standby = primary.start_standby(&private_dir("postgres").unwrap()).unwrap();
    Some((primary, standby))
}

fn make_synchronous(primary: &Postgres) {
    primary.set(STANDBY_NAMES, "*").unwrap();
    // The setting takes effect through the checkpointer.
    primary.execute("CHECKPOINT").unwrap();
}

async fn durability(schema: &Schema) -> Durability {
    eventually_within("there is a primary", TEST_TIMEOUT, || async { Durability::of(&schema.options()).await.ok() })
        .await
}

async fn open(schema: &Schema, timeout: Duration) -> Arc<dyn WorkflowState> {
    let mut options = schema.options();
    options.timeout = timeout;
    Arc::new(
        eventually_within("there is a primary", TEST_TIMEOUT, || async {
            PostgresState::open(options.clone()).await.ok()
        })
        .await,
    )
}

#[tokio::test]
async fn urls_name_hosts_as_in_libpq() {
    for (url, expected) in [
        ("me:ge,heim@127.0.0.1:1,127.0.0.1:2/db?target_session_attrs=read-write", "; 127.0.0.1:2: "),
        ("/db?host=127.0.0.1,127.0.0.2&port=1,2", "; 127.0.0.2:2: "),
        ("/db?host=127.0.0.1,127.0.0.2&port=1", "; 127.0.0.2:1: "),
        ("me:geheim@/db?host=127.0.0.1,127.0.0.2&port=1", "; 127.0.0.2:1: "),
        ("/db?host=127.0.0.1%2C127.0.0.2&port=1%2c2", "; 127.0.0.2:2: "),
        ("/db?host=127.0.0.1&port=1,2", "differ in length"),
        ("127.0.0.1:1,/db", "empty host"),
        ("me:geheim@127.0.0.1:1,127.0.0.1:x/db", "not of the form"),
        ("127.0.0.1:1/db?target_session_attrs=standby", "must allow the primary"),
    ] {
        let error = PostgresState::open(PostgresOptions::new(format!("postgres://{url}"))).await.unwrap_err();
        assert!(error.to_string().contains(expected), "{url}: {error}");
        assert!(!format!("{error:?}").contains("heim"), "{error:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn synchronous_failover_from_a_silent_primary_loses_nothing() {
    let Some((old, mut new)) = pair() else { return };
    make_synchronous(&old);
    let schema = Schema::on(&Postgres::url_of([&new, &old]));
    assert_eq!(durability(&schema).await, Durability::Synchronous);
    begin(&*open(&schema, HOLD).await, id(1)).await;
    let state = open(&schema, Duration::from_secs(2)).await;
    let load = Load::start(&state);
    load.goes_on().await;
    old.process.pause().unwrap();
    new.promote().unwrap();
    load.goes_on().await;
    let patient = open(&schema, HOLD).await;
    old.process.resume().unwrap();
    load.goes_on().await;
    load.finish(&*patient).await;

    // The former primary still takes itself for one.
    new.stop_fast().unwrap();
    let refusal = async || state.head(id(1)).await.unwrap_err().to_string().contains("a former primary");
    until("the former primary is named", TEST_TIMEOUT, refusal).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn asynchronous_failover_repeats_a_commit_and_is_reported() {
    let Some((old, new)) = pair() else { return };
    old.execute(r#"CREATE ROLE "plain&user" LOGIN; GRANT CREATE ON DATABASE squall TO "plain&user""#).unwrap();
    let schema = Schema::on(&Postgres::url_of([&old, &new]));
    let mut options = schema.options();
    options.username = Some("plain&user".to_owned());
    let state = eventually_within("there is a primary", TEST_TIMEOUT, || async {
        PostgresState::open(options.clone()).await.ok()
    })
    .await;
    let unprivileged = Schema::on(&format!("{}?user=plain%26user", old.url()));
    assert_eq!(durability(&unprivileged).await, Durability::Asynchronous);
    begin(&state, id(1)).await;
    state.deliver(id(1), &message(1)).await.unwrap();
    let commit = async |drain: Box<dyn workflow_state::WorkflowTransaction>| {
        assert_eq!(drain.state().rev, 1);
        let change = using_all(&*drain);
        drain.commit(change, HOLD).await.unwrap();
    };
    new.wait_until(&format!("EXISTS (SELECT FROM {}.inbox)", schema.name)).unwrap();
    let first = drain_of(&state, Some(id(1))).await;
    new.promote().unwrap();
    commit(first).await;
    // Demoted, but it keeps its connections.
    old.set("default_transaction_read_only", "on").unwrap();
    commit(drain_of(&state, Some(id(1))).await).await;
    assert_eq!(state.head(id(1)).await.unwrap().unwrap().rev, 2);
    new.wait_until("EXISTS (SELECT FROM pg_stat_activity WHERE query LIKE 'LISTEN%' AND usename = 'plain&user')")
        .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commit_that_is_canceled_while_it_waits_for_a_standby_fails() {
    const CANCEL: &str = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    let Some(server) = private() else { return };
    let schema = Schema::on(&server.url());
    assert_eq!(durability(&schema).await, Durability::SingleServer);
    let state = schema.open(0).await;
    begin(&*state, id(1)).await;
    make_synchronous(&server);
    assert_eq!(durability(&schema).await, Durability::Blocked);
    let writes = async {
        let workflow = NewWorkflow { id: id(2), engine: String::new(), changes: changes("running") };
        let created = state.create(workflow, HOLD).await;
        let delivered = state.deliver_quietly(id(1), &message(1)).await;
        // The message is visible by now, but still on no standby.
        let repeated = state.deliver_quietly(id(1), &message(1)).await;
        let drain = drain_of(&*state, Some(id(1))).await;
        let change = using_all(&*drain);
        [created, delivered, repeated, drain.commit(change, HOLD).await]
    };
    let mut operator = schema.connect().await;
    let cancel =
        until("the writes end", TEST_TIMEOUT, async || sqlx::query(CANCEL).execute(&mut operator).await.is_err());
    let outcomes = tokio::select! {
        outcomes = writes => outcomes,
        () = cancel => panic!("the operator has lost its connection"),
    };
    for outcome in &outcomes {
        assert!(matches!(outcome, Err(StateError::Unavailable(text)) if text.contains("canceling")), "{outcomes:?}");
    }
    server.set("fsync", "off").unwrap();
    assert_eq!(durability(&schema).await, Durability::Unsynced);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn running_nodes_create_the_tables_in_an_empty_database() {
    let Some(schema) = Schema::shared().await else { return };
    let (here, there) = (schema.open(0).await, schema.open(1).await);
    begin(&*here, id(1)).await;
    let drop = sqlx::AssertSqlSafe(format!("DROP SCHEMA {} CASCADE", schema.name));
    sqlx::raw_sql(drop).execute(&mut schema.connect().await).await.unwrap();
    assert_eq!(tokio::join!(here.head(id(1)), there.head(id(1))), (Ok(None), Ok(None)));
    begin(&*here, id(2)).await;
    assert_eq!(there.deliver(id(2), &message(1)).await, Ok(true));
    schema.clean().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn primary_is_found_although_it_withholds_its_timeline() {
    let Some((primary, standby)) = pair() else { return };
    let restrict = "CREATE ROLE tenant LOGIN; GRANT CREATE ON DATABASE squall TO tenant;
        REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn() FROM PUBLIC";
    primary.execute(restrict).unwrap();
    standby.wait_until("EXISTS (SELECT FROM pg_roles WHERE rolname = 'tenant')").unwrap();
    let url = format!("postgres://tenant@/squall?host=127.0.0.1,127.0.0.1&port={},{}", standby.port, primary.port);
    begin(&*open(&Schema::on(&url), HOLD).await, id(1)).await;
    primary.wait_until("EXISTS (SELECT FROM pg_tables WHERE tableowner = 'tenant')").unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn server_that_comes_late_is_used_only_after_its_checks() {
    let Some(mut server) = private() else { return };
    let schema = Schema::on(&server.url());
    schema.open(0).await.close().await;
    let change_format = |by: i32| format!("UPDATE {}.workflow_format SET format = format + {by}", schema.name);
    server.execute(&change_format(1)).unwrap();
    server.stop_fast().unwrap();

    let state = PostgresState::open_or_defer(schema.options()).await.unwrap();
    assert!(state.health_check().await.unwrap_err().is_retryable());
    server.start().unwrap();
    let is_rejected = async || state.health_check().await.unwrap_err().to_string().contains("use a newer one");
    until("the newer format is named", TEST_TIMEOUT, is_rejected).await;
    server.execute(&change_format(-1)).unwrap();
    until("the server is used", TEST_TIMEOUT, async || state.health_check().await.is_ok()).await;
    begin(&state, id(1)).await;
}
