//! Stores that don't respond: every execution must complete, and none may run twice.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use crate::common::Bed;
use async_trait::async_trait;
use domain::Settings;
use domain::datastore::{self, KeyValueInput};
use domain::executions::admit::{Call, Retry, admit, request};
use model::{Claim, Collection, Execution, Id, KeyValue, Resource, Scope, Status};
use runners::Registry;
use serde_json::json;
use store::{Batch, Document, Query, Store, StoreError, StoreExt, Write, WriteOutcome};
use test_services::intercept::{Intercept, Intercepted};

/// Store that drops the responses to the first `left` claims, after applying them.
#[derive(Debug)]
struct Silent {
    inner: Arc<dyn Store>,
    left: Arc<AtomicU32>,
}

fn claims(batch: &Batch) -> bool {
    batch.writes.iter().any(|write| match write {
        Write::Update { collection, body, .. } if collection.name == Execution::COLLECTION.name => {
            serde_json::from_str::<Execution>(body).is_ok_and(|execution| execution.status == Status::Running)
        }
        _ => false,
    })
}

#[async_trait]
impl Intercept for Silent {
    fn inner(&self) -> &dyn Store {
        self.inner.as_ref()
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>, StoreError> {
        let is_claim = claims(&batch);
        let applied = self.inner.commit(batch).await?;
        let take = |left: u32| left.checked_sub(1);
        if is_claim && self.left.try_update(Ordering::SeqCst, Ordering::SeqCst, take).is_ok() {
            return Err(StoreError::Unavailable("no answer in time".to_owned()));
        }
        Ok(applied)
    }
}

#[tokio::test]
async fn a_claim_whose_answer_is_lost_is_run_once() {
    let left = Arc::new(AtomicU32::new(1));
    let silent = left.clone();
    let wrap = |inner| Arc::new(Intercepted(Silent { inner, left: silent })) as Arc<dyn Store>;
    let bed = Bed::over(Settings::default(), |_| {}, Registry::default(), wrap).await;
    bed.add_core().await;
    let begun = bed.directory.path().join("begun");
    let (status, result) = bed.run("core.local", json!({"cmd": format!("echo x >> {}", begun.display())})).await;
    assert_eq!(left.load(Ordering::SeqCst), 0, "no answer was lost");
    assert_eq!(status, Status::Succeeded, "{result}");
    assert_eq!(std::fs::read_to_string(begun).unwrap(), "x\n");
}

/// Store that doesn't find datastore keys for the first `left` times after a claim.
#[derive(Debug)]
struct Away {
    inner: Arc<dyn Store>,
    has_claimed: AtomicBool,
    left: Arc<AtomicU32>,
}

#[async_trait]
impl Intercept for Away {
    fn inner(&self) -> &dyn Store {
        self.inner.as_ref()
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>, StoreError> {
        self.has_claimed.fetch_or(claims(&batch), Ordering::SeqCst);
        self.inner.commit(batch).await
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>, StoreError> {
        let is_key = collection.name == KeyValue::COLLECTION.name && self.has_claimed.load(Ordering::SeqCst);
        let take = |left: u32| left.checked_sub(1);
        if is_key && self.left.try_update(Ordering::SeqCst, Ordering::SeqCst, take).is_ok() {
            return Err(StoreError::Unavailable("away".to_owned()));
        }
        self.inner.find(collection, query).await
    }
}

#[tokio::test]
async fn a_claimed_execution_waits_for_the_store() {
    let left = Arc::new(AtomicU32::new(3));
    let away = left.clone();
    let wrap = |inner| {
        Arc::new(Intercepted(Away { inner, has_claimed: AtomicBool::new(false), left: away })) as Arc<dyn Store>
    };
    let bed = Bed::over(Settings::default(), |_| {}, Registry::default(), wrap).await;
    let word = KeyValueInput { value: "x".to_owned(), ..KeyValueInput::default() };
    datastore::set(&bed.services, Scope::System, "", "word", word).await.unwrap();
    let parameters = json!({"cmd": {"type": "string", "default": "echo {{ st2kv.system.word }}"}});
    bed.add_action("acme.echo", "local-shell-cmd", "", parameters).await;
    // The repeated attempt of a retry renders the default.
    let given = model::Object::from_iter([("cmd".to_owned(), json!("true"))]);
    let admitted = admit(&bed.services, Call::new("ana", "acme.echo", given).into()).await.unwrap();
    let original = model::Execution { parameters: model::Json::empty_object(), ..admitted.execution().clone() };
    let retry = Retry { original: &original, id: original.id, state: Default::default(), delay: 0 };
    let requested = request(&bed.services, retry).await.unwrap();
    let done = bed.completed(requested.id).await;
    let result = bed.result(&done).await;
    assert_eq!((done.status, &result["stdout"]), (Status::Succeeded, &json!("x")), "{result}");
    assert_eq!(left.load(Ordering::SeqCst), 0, "no key was read");
}

/// Simulates a claim that the store applied after its node had stopped waiting for it.
#[tokio::test]
async fn a_claim_of_which_its_node_knows_nothing_is_given_up() {
    let bed = Bed::with(Settings::default(), |options| options.housekeeping = Duration::from_millis(50)).await;
    bed.add_core().await;
    let real = bed.request("core.local", json!({"cmd": "sleep 1; echo done"})).await;
    let real = bed.wait(real.id, "runs", |execution| execution.status == Status::Running).await;
    let mut lost = real.doc.clone();
    (lost.id, lost.liveaction_id) = (Id::fresh(bed.services.now()), Id::fresh(bed.services.now()));
    bed.services.store.insert_fixture(&lost).await.unwrap();
    let nobodys = Some(Claim { node: "n1".to_owned(), session: 0 });
    bed.wait(lost.id, "is given up", |execution| execution.claim == nobodys).await;
    assert_eq!(bed.completed(real.id).await.status, Status::Succeeded, "what does run is left alone");
}
