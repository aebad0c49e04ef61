//! State that all requests share.

use std::sync::Arc;

use axum::body::Body;
use model::{Id, Resource};
use tokio::sync::Notify;
use tokio::time::timeout;
use tokio_util::task::TaskTracker;

use crate::api::webhooks::rejections::RejectionLog;
use crate::audit::AuditLog;
use crate::auth::authenticator::Authenticator;
use crate::auth::host::KnownHosts;
use crate::auth::passwords::StoredPasswords;
use crate::auth::rate::Admission;
use crate::auth::throttle::LoginThrottle;
use crate::http::cors::Cors;
use crate::http::large_lists::LargeLists;
use crate::http::list_cache::{ListCache, RowCache, list_cache, row_cache};
use crate::http::{ApiError, Result, body};
use crate::options::GatewayOptions;
use crate::stream::hub::StreamHub;

#[derive(Debug)]
pub struct Shared {
    pub options: Arc<GatewayOptions>,
    pub(crate) authenticator: Authenticator,
    pub(crate) audit: AuditLog,
    pub(crate) rejections: RejectionLog,
    pub(crate) throttle: LoginThrottle,
    pub(crate) passwords: StoredPasswords,
    pub(crate) admission: Admission,
    pub(crate) hub: StreamHub,
    pub(crate) lists: ListCache,
    pub(crate) rows: RowCache,
    pub(crate) large_lists: LargeLists,
    pub(crate) cors: Cors,
    pub(crate) hosts: KnownHosts,
    /// Notified when somebody asks for a change of many executions.
    pub(crate) bulk_operations: Notify,
    /// Changes in progress. Each is finished even if its client disconnects.
    pub(crate) changes: TaskTracker,
}

impl Shared {
    pub(crate) fn new(options: GatewayOptions) -> Self {
        let options = Arc::new(options);
        Self {
            authenticator: Authenticator::new(options.clone()),
            audit: AuditLog::new(options.services.clone()),
            rejections: RejectionLog::default(),
            throttle: LoginThrottle::default(),
            passwords: StoredPasswords::default(),
            admission: Admission::new(options.limits.clone()),
            hub: StreamHub::new(options.clone()),
            lists: list_cache(),
            large_lists: LargeLists::default(),
            rows: row_cache(),
            cors: Cors::new(&options.allow_origin),
            hosts: KnownHosts::new(&options.allow_host),
            bulk_operations: Notify::new(),
            changes: TaskTracker::new(),
            options,
        }
    }

    /// Drops what is cached of a collection, here and on other nodes. Called after a change was committed.
    pub(crate) fn publish_change<T: Resource>(&self, id: Id) {
        self.authenticator.forget_collection(T::COLLECTION.name);
        self.options.services.publish_change::<T>(id);
    }

    /// Returns 503 if the node can't serve now.
    pub(crate) fn check_readiness(&self) -> Result<()> {
        match self.options.readiness.refusal() {
            Some(missing) => Err(ApiError::unavailable(format!("The {missing} is unavailable. Try again later."))),
            None => Ok(()),
        }
    }

    /// Reads and discards the body of a rejected request, so that the client can read the response.
    pub(crate) async fn discard(&self, body: Body) {
        let limits = &self.options.limits;
        // A client that is too slow to send its body may miss the answer.
        drop(timeout(limits.body_timeout, body::discard(body, limits.max_body_size)).await);
    }
}
