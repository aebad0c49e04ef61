//! Waits and signals that race, their limits, and their refusal during an upgrade.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use domain::executions::wait::waits::signals::{self, NewSignal, SignalOutcome};
use domain::executions::wait::waits::{self, callbacks};
use domain::executions::{StoredExecution, request};
use domain::{Parts, Result};
use futures::future::join_all;
use model::execution::wait::KeptSignal;
use model::{Action, OwnedPrincipal, ResultValue, RunnerType};
use serde_json::{Value, json};
use store::{Query, StoreExt};

use crate::common::Bench;
use crate::secrets::Nodes;

async fn bench(is_upgraded: bool) -> Bench {
    let bench = Bench::with_parts(|parts| Parts { nodes: Some(Arc::new(Nodes(is_upgraded.into()))), ..parts }).await;
    let (store, declaration) = (&bench.services.store, include_str!("../../../runners/src/waits/wait.json"));
    store.insert(&RunnerType::from_declaration(declaration, bench.services.now()).unwrap()).await.unwrap();
    bench.add_action("wait", json!({})).await;
    let mut action = store.find_first::<Action>(&Query::eq("ref", "p.wait")).await.unwrap().unwrap();
    action.doc.runner_type = waits::RUNNER.to_owned();
    store.update(action).await.unwrap();
    bench
}

async fn wait(bench: &Bench) -> Result<StoredExecution> {
    let requested = request(&bench.services, Bench::asking("p.wait", json!({"signal": "go"}))).await?;
    waits::review(&bench.services, requested).await
}

async fn signal(bench: &Bench, data: Value) -> Result<SignalOutcome> {
    let signal = NewSignal {
        name: "go",
        data,
        query: None,
        execution: None,
        senders: Vec::new(),
        keep: Duration::from_secs(3600),
    };
    signals::send(&bench.services, signal).await
}

#[tokio::test]
async fn racing_signals_each_end_one_wait() {
    let bench = bench(true).await;
    let (begun, sent) =
        tokio::join!(join_all((0..12).map(|_| wait(&bench))), join_all((0..12).map(|n| signal(&bench, json!(n)))));
    assert!(sent.iter().all(Result::is_ok), "{sent:?}");
    let mut received = BTreeSet::new();
    for wait in begun {
        let stored = bench.reread(wait.unwrap().id).await.doc;
        received.extend(match stored.result {
            Some(ResultValue::Inline(result)) => result["data"].as_u64(),
            _ => stored.wait.unwrap().received.unwrap().data.as_u64(),
        });
    }
    assert_eq!(received, (0..12).collect());
    assert_eq!(bench.services.store.count_all::<KeptSignal>(&Query::all()).await.unwrap(), 0);
}

#[tokio::test]
async fn kept_signals_are_limited() {
    let bench = bench(true).await;
    assert!(signal(&bench, "x".repeat(65_537).into()).await.unwrap_err().to_string().contains("65536 bytes"));
    assert!(join_all((0..100).map(|n| signal(&bench, json!(n)))).await.iter().all(Result::is_ok));
    assert!(signal(&bench, Value::Null).await.unwrap_err().to_string().contains("100 of its name"));
}

#[tokio::test]
async fn waits_and_callbacks_need_upgraded_nodes() {
    let bench = bench(false).await;
    let url = callbacks::urls(&bench.services, bench.requested().await.id, &["go".to_owned()]).await;
    for error in [wait(&bench).await.unwrap_err(), url.unwrap_err()] {
        assert!(error.to_string().contains("until all nodes"), "{error}");
    }
}

#[tokio::test]
async fn signal_for_a_held_wait_that_has_timed_out_is_refused() {
    let bench = bench(true).await;
    let id = wait(&bench).await.unwrap().id;
    let mut held = bench.reread(id).await;
    held.doc.is_held = true;
    let state = held.doc.wait.as_mut().unwrap();
    (state.is_timeout, state.ends_at) = (true, model::Timestamp::default());
    bench.services.store.update(held).await.unwrap();
    let keep = Duration::from_secs(60);
    let late = NewSignal { name: "go", data: Value::Null, query: None, execution: Some(id), senders: Vec::new(), keep };
    assert!(signals::send(&bench.services, late).await.unwrap_err().to_string().contains("has timed out"));
}

#[tokio::test]
async fn kept_signals_are_limited_for_each_sender() {
    let bench = bench(true).await;
    let send = async |sender: &str| {
        let (senders, keep) = (vec![OwnedPrincipal::parse(sender)], Duration::from_secs(3600));
        let signal = NewSignal { name: "go", data: Value::Null, query: None, execution: None, senders, keep };
        signals::send(&bench.services, signal).await
    };
    for _ in 0..100 {
        send("team:web").await.unwrap();
    }
    assert!(matches!(send("team:db").await, Ok(SignalOutcome::KeptUntil(_))));
    assert!(send("team:web").await.unwrap_err().to_string().contains("already kept"));
}
