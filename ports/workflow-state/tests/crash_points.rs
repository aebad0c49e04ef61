//! Kills the process at each crash point, on both databases. Acknowledged writes must survive, each result must be
//! applied once, and no launch may be lost.

use std::collections::HashMap;
use std::process::Command;
use std::time::{Duration, Instant};

use crate::contract::test_engine::{self, Whole};
use crate::contract::{Factory as _, at, id};
use model::Id;
use test_support::workflows::open;
use test_support::workflows::postgres::Schema;
use workflow_state::failpoint::{BEFORE_COMMIT, COMMITTED, DRAIN_LOADED, INBOX_INSERTED, LAUNCHED};
use workflow_state::{OutboxEntry, WorkflowState};

/// Makes the test binary run as the engine that is killed. The value is `sqlite PATH` or `postgres URL SCHEMA`.
const CHILD: &str = "WORKFLOW_TEST_CHILD";
const ITEMS: u32 = 16;
/// Points in the adapters of the workflow state.
const POINTS: [&str; 5] = [INBOX_INSERTED, DRAIN_LOADED, BEFORE_COMMIT, COMMITTED, LAUNCHED];

/// Runs an engine until the workflow has finished.
async fn run(state: &dyn WorkflowState, launched: &mut HashMap<Id, u32>) {
    let deadline = Instant::now() + Duration::from_secs(60);
    let mut now = at(1);
    test_engine::start(state, id(1), ITEMS, 3).await.unwrap();
    while state.head(id(1)).await.unwrap().unwrap().finished.is_none() {
        assert!(Instant::now() < deadline, "stuck");
        let launches: Vec<(Id, OutboxEntry)> = match state.claim(None, 2).await.unwrap() {
            Some(drain) => {
                let launches = test_engine::advance(drain, now).await.unwrap().1;
                launches.into_iter().map(|launch| (id(1), launch)).collect()
            }
            // Advances the time, so that reservations of the killed process expire.
            _ => {
                now = now.saturating_add(Duration::from_secs(61));
                test_engine::launches_of(state.lease_outbox(now, Duration::from_secs(60), 10).await.unwrap())
            }
        };
        for (workflow, launch) in launches {
            *launched.entry(launch.id).or_default() += 1;
            state.deliver(workflow, &test_engine::result_of(&launch, |item| item % 4 == 0)).await.unwrap();
            state.ack_outbox(workflow, &[launch.id]).await.unwrap();
        }
    }
}

/// Runs only as a child process of the other tests.
#[tokio::test]
async fn child_that_dies_at_a_point() {
    let Ok(place) = std::env::var(CHILD) else { return };
    run(&*open(&place).await, &mut HashMap::new()).await;
}

async fn dies_everywhere(place: &str) {
    for point in POINTS {
        for count in [1, 4, 9] {
            let status = Command::new(std::env::current_exe().unwrap())
                .args(["crash_points::child_that_dies_at_a_point", "--exact"])
                .env(CHILD, place)
                .env("SQUALL_FAILPOINT", format!("{point}:{count}"))
                .output()
                .unwrap()
                .status;
            assert!(!status.success(), "{point}:{count} was never reached");
            let state = open(place).await;
            run(&*state, &mut HashMap::new()).await;
            let stored = Whole::stored(&*state, id(1)).await.unwrap();
            assert_eq!(stored, Whole::replayed(&*state, id(1)).await.unwrap(), "{point}:{count}");
            assert_eq!(stored.counts.sum, (0..ITEMS).map(test_engine::value_of).sum::<u64>(), "{point}:{count}");
            while state.delete(id(1), 1_000).await.unwrap() != workflow_state::Deletion::Done {}
            state.close().await;
        }
    }
}

#[tokio::test]
async fn sqlite_survives_every_crash_point() {
    let folder = tempfile::tempdir().unwrap();
    dies_everywhere(&format!("sqlite {}", folder.path().join("workflow.db").display())).await;
}

#[tokio::test]
async fn postgres_survives_every_crash_point() {
    let Some(schema) = Schema::shared().await else { return };
    dies_everywhere(&format!("postgres {} {}", schema.url, schema.name)).await;
    schema.clean().await;
}
