//! Reading the claims of running executions again and again.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::common::Bench;
use async_trait::async_trait;
use domain::Settings;
use domain::executions::{Outcome, RunningClaims, claim, detach_from_runner, finish, invalidate_claim};
use model::{Claim, Collection, Execution, Object, Resource, RunnerInfo, Status, Versioned};
use serde_json::json;
use store::{Batch, Document, Query, Store, StoreError, Write};
use test_services::intercept::{Intercept, Intercepted};

/// Store that counts the executions that are read from it.
#[derive(Debug)]
struct Counting {
    inner: Arc<dyn Store>,
    read: Arc<AtomicUsize>,
}

#[async_trait]
impl Intercept for Counting {
    fn inner(&self) -> &dyn Store {
        self.inner.as_ref()
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>, StoreError> {
        let found = self.inner.find(collection, query).await?;
        if collection.name == Execution::COLLECTION.name {
            self.read.fetch_add(found.len(), Ordering::SeqCst);
        }
        Ok(found)
    }
}

async fn running(bench: &Bench, session: u64) -> Arc<Versioned<Execution>> {
    let holder = Claim { node: "n1".to_owned(), session };
    let info = RunnerInfo { hostname: "h".to_owned(), pid: 1 };
    claim(&bench.services, &*bench.requested().await, holder, info).await.unwrap()
}

#[tokio::test]
async fn only_changed_executions_are_read_again() {
    let read = Arc::new(AtomicUsize::new(0));
    let counted = read.clone();
    let wrap = |inner| Arc::new(Intercepted(Counting { inner, read: counted })) as Arc<dyn Store>;
    let bench = Bench::over(Settings::default(), wrap).await;
    let executions = [running(&bench, 1).await, running(&bench, 1).await, running(&bench, 2).await];
    let [lost, completed, other] = &executions;
    bench.requested().await;

    let mut claims = RunningClaims::default();
    let mut refresh = async || {
        read.store(0, Ordering::SeqCst);
        claims.refresh(&bench.services).await.unwrap();
        let of_session = |session| claims.select(|_, claim| claim.session == session).len();
        (read.load(Ordering::SeqCst), [0, 1, 2].map(of_session))
    };
    assert_eq!(refresh().await, (3, [0, 2, 1]));
    assert_eq!(refresh().await, (0, [0, 2, 1]));
    invalidate_claim(&bench.services, lost).await.unwrap();
    let outcome = Outcome { status: Status::Succeeded, result: json!({}).into(), context: Object::new() };
    finish(&bench.services, completed, outcome).await.unwrap();
    assert_eq!(refresh().await, (1, [1, 0, 1]));
    assert_eq!(claims.select(|id, _| id == other.id), [other.id]);
}

#[tokio::test]
async fn waiting_workflows_are_not_read_and_claims_of_earlier_releases_stay_known() {
    let read = Arc::new(AtomicUsize::new(0));
    let wrap = |inner| Arc::new(Intercepted(Counting { inner, read: read.clone() })) as Arc<dyn Store>;
    let bench = Bench::over(Settings::default(), wrap).await;
    let (old, mut batch) = (running(&bench, 1).await, Batch::new());
    batch.update(&old);
    if let Write::Update { keys, .. } = &mut batch.writes[0] {
        keys.retain(|(name, _)| *name != "claimed");
    }
    bench.services.store.commit(batch).await.unwrap();
    let mut claims = RunningClaims::default();
    claims.refresh(&bench.services).await.unwrap();

    detach_from_runner(&bench.services, &*running(&bench, 1).await).await.unwrap();
    read.store(0, Ordering::SeqCst);
    claims.refresh(&bench.services).await.unwrap();
    assert_eq!((read.load(Ordering::SeqCst), claims.select(|_, _| true)), (0, vec![old.id]));
}
