//! Leases in the store: the holder stops before another node may start, whatever their wall clocks say.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use domain::storage::lease::{Lease, LeaseTerms};
use domain::{Parts, Rbac, Services, Settings};
use model::{Clock, Id, PackUpload, SystemClock, Timestamp};
use store::{Batch, SqliteStore, Store, StoreError, StoreExt, WriteOutcome};
use test_services::intercept::{Intercept, Intercepted};

/// So long that the time which the test really takes doesn't matter.
const TTL: Duration = Duration::from_secs(3600);
const TERMS: LeaseTerms<PackUpload> = LeaseTerms { ttl: TTL, mark: |document, until| document.uploaded_at = until };

#[derive(Debug)]
struct Ahead;

impl Clock for Ahead {
    fn now(&self) -> Timestamp {
        SystemClock.now().saturating_add(TTL * 10)
    }
}

#[derive(Debug)]
struct Connection {
    store: Arc<SqliteStore>,
    is_cut: AtomicBool,
}

#[async_trait::async_trait]
impl Intercept for Connection {
    fn inner(&self) -> &dyn Store {
        &*self.store
    }

    async fn commit(&self, batch: Batch) -> store::Result<Vec<WriteOutcome>> {
        if self.is_cut.load(Ordering::SeqCst) {
            return Err(StoreError::Unavailable("cut off".to_owned()));
        }
        self.store.commit(batch).await
    }
}

async fn skip(time: Duration) {
    tokio::time::pause();
    tokio::time::advance(time).await;
    tokio::time::resume();
}

#[tokio::test]
async fn node_whose_clock_is_ahead_takes_a_lease_only_after_its_holder_has_stopped() {
    let store = Arc::new(SqliteStore::temporary().await.unwrap());
    let connection = Arc::new(Intercepted(Connection { store: store.clone(), is_cut: false.into() }));
    let parts = |store: Arc<dyn Store>| Parts::single_node(store, Settings::default(), Rbac::Off);
    let holder = Services::new(parts(connection.clone()));
    let rival = Services::new(Parts { clock: Arc::new(Ahead), ..parts(store.clone()) });
    let id = Id::of_content(b"leased");
    let document = PackUpload { id, content: id, commit: None, uploaded_at: holder.now() };
    let read = async || store.read::<PackUpload>(id).await.unwrap().unwrap();
    let lease = Lease::acquire(&holder, TERMS, None, document.clone()).await.unwrap().unwrap();
    assert!(Lease::acquire(&rival, TERMS, None, document.clone()).await.unwrap().is_none());

    let work = async {
        for _ in 0..4 {
            let stored = read().await;
            assert!(stored.uploaded_at < rival.now());
            assert!(!rival.leases.has_expired(&stored, TTL));
            skip(TTL / 2).await;
            while lease.document().await.uploaded_at == stored.uploaded_at {
                tokio::task::yield_now().await;
            }
        }
    };
    lease.hold(work).await.unwrap();

    connection.0.is_cut.store(true, Ordering::SeqCst);
    let stored = read().await;
    assert!(!rival.leases.has_expired(&stored, TTL));
    tokio::time::pause();
    lease.hold(tokio::time::sleep(TTL)).await.unwrap_err();
    tokio::time::resume();
    assert!(!rival.leases.has_expired(&stored, TTL), "the holder stops first");
    skip(TTL / 2).await;
    assert!(rival.leases.has_expired(&read().await, TTL));
    assert!(Lease::acquire(&rival, TERMS, Some(&stored), document).await.unwrap().is_some());
    connection.0.is_cut.store(false, Ordering::SeqCst);
    assert!(lease.commit(Batch::new(), |_| {}).await.unwrap_err().is_stale());
}
