//! The state of a workflow reads back, or the workflow fails when it would write something that doesn't.

use std::sync::Arc;

use async_trait::async_trait;
use expr::DecryptError;
use model::Id;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use test_support::workflows::postgres::Schema;
use test_support::workflows::sqlite::Database;
use test_support::workflows::{Factory, HOLD, at, id};
use workflow::engine::{
    Begin, ChildExecutionRequest, ControlRequest, DatastoreValues, Engine, HostError, LaunchOutcome, Options,
    StatusReport, WorkflowHost, message,
};
use workflow::orquesta::{Document, Status};

/// The result of `a` becomes part of the context, of a task, and of the output.
const DEFINITION: &str = "
tasks:
  a: {action: x.y, next: [{publish: [{kept: '{{ result() }}'}], do: b}]}
  b: {action: x.y}
output: [{kept: '{{ ctx().kept }}'}]
";

/// Host that records what the engine asks for, and has one result for all executions.
#[derive(Debug, Default)]
struct Recorder {
    result: Value,
    launched: parking_lot::Mutex<Vec<Id>>,
    end: parking_lot::Mutex<Option<StatusReport>>,
}

#[async_trait]
impl WorkflowHost for Recorder {
    async fn launch(&self, _: Id, order: &ChildExecutionRequest) -> Result<LaunchOutcome, HostError> {
        self.launched.lock().push(order.id);
        Ok(LaunchOutcome::Requested)
    }

    async fn report(&self, _: Id, report: &StatusReport) -> Result<(), HostError> {
        if report.status.is_completed() {
            *self.end.lock() = Some(report.clone());
        }
        Ok(())
    }

    async fn forward(&self, _: Id, _: &ControlRequest) -> Result<(), HostError> {
        Ok(())
    }

    async fn result(&self, _: Id) -> Result<model::Json, HostError> {
        Ok(self.result.clone().into())
    }

    async fn fetch_keys(&self, _: &model::Object, _: &[expr::KeyRequest]) -> Result<DatastoreValues, HostError> {
        Err(HostError("there is no datastore".to_owned()))
    }

    fn decrypt(&self, _: &str) -> Result<String, DecryptError> {
        Err(DecryptError::NoKey)
    }
}

/// Returns a value with `depth` levels, whose texts have characters that JSON or SQL treat specially.
fn value(random: &mut StdRng, depth: usize) -> Value {
    const PIECES: [&str; 10] = ["a", "\"", "\\", "[", "]", "\0", "\u{1}document:", "\n", "\u{1f600}", "'"];
    let text: String = PIECES.sample(random, 3).copied().collect();
    match (depth, random.random_range(0..3)) {
        (0, 0) => random.random::<i64>().into(),
        (0, _) => text.into(),
        (_, 0) => json!({ text: value(random, depth - 1) }),
        _ => Value::Array(vec![text.into(), value(random, depth - 1)]),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_sqlite() {
    values_read_back_or_fail_their_workflow(&Database::new()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_postgres() {
    let Some(schema) = Schema::shared().await else { return };
    values_read_back_or_fail_their_workflow(&schema).await;
    schema.clean().await;
}

async fn values_read_back_or_fail_their_workflow(factory: &impl Factory) {
    let seed = std::env::var("CONTRACT_SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or_else(rand::random);
    println!("CONTRACT_SEED={seed}");
    let (state, mut random) = (factory.open(0).await, StdRng::seed_from_u64(seed));
    for (number, depth) in (1..).zip((0..8).chain([60, 90]).chain(118..132)) {
        let result = value(&mut random, depth);
        let host = Arc::new(Recorder { result: result.clone(), ..Recorder::default() });
        // A new engine has no cache, so each step reads the state.
        let options = || Options { hold: HOLD, look_every: HOLD, cache_bytes: 1 << 20 };
        let engine = || Engine::new(state.clone(), host.clone(), Arc::new(model::SystemClock), options());
        let (document, context, inputs) = (Document::load(DEFINITION).unwrap(), Default::default(), Default::default());
        engine()
            .begin(Begin {
                has_secrets: false,
                untrusted: Default::default(),
                id: id(number),
                execution: id(number),
                document,
                context,
                inputs,
            })
            .await
            .unwrap();
        let next_launched = || host.launched.lock().pop();
        while let Some(execution) = next_launched() {
            let completion = message::status(execution, 1, Status::Succeeded, None, at(1));
            engine().deliver(id(number), &completion).await.unwrap();
        }
        let end = host.end.lock().take().ok_or_else(|| format!("stuck with {depth} levels")).unwrap();
        match end.status {
            Status::Succeeded => assert_eq!(end.result.unwrap().into_value()["output"], json!({"kept": result})),
            _ => assert!(depth > 100, "{end:?}"),
        }
    }
}
