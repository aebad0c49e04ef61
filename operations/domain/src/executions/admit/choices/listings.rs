//! Runs of the actions that list choices, and the cache of their lists.
//!
//! The id of a run derives from a second of the clock, so all nodes together start at most one in each.

use std::sync::Arc;
use std::time::Duration;

use model::schema::ChoiceList;
use model::{Execution, Id, Object, Status, Timestamp};
use quick_cache::sync::Cache;
use store::{Batch, StoreExt};
use tokio::time::{Instant, sleep};

use super::source::Source;
use crate::access::rights;
use crate::executions::show::view;
use crate::executions::{Call, Change, Control, Requester, admit, control, submit};
use crate::services::catalog::Plan;
use crate::{DomainError, Result};

const CACHE_TTL: Duration = Duration::from_secs(30);
const MAX_CACHED_LISTS: usize = 32;
/// Time for which a user's request waits for a run.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Time after which a run is canceled. It includes the wait for a runner.
const RUN_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const MAX_RESULT_BYTES: u64 = 4 << 20;

/// A second of the clock. Its run doesn't start before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Second(i64);

impl Second {
    const MICROS: i64 = 1_000_000;

    const fn containing(time: Timestamp) -> Self {
        Self(time.as_micros() / Self::MICROS)
    }

    pub(super) const fn after(time: Timestamp) -> Self {
        Self(Self::containing(time).0 + 1)
    }

    pub(super) const fn start(self) -> Timestamp {
        Timestamp::from_micros(self.0.saturating_mul(Self::MICROS))
    }
}

#[derive(Debug, Clone)]
struct Listed {
    second: Second,
    ended_at: Timestamp,
    list: Arc<ChoiceList>,
}

/// A node's knowledge of the latest runs, by [`Listing::digest`].
#[derive(Debug)]
pub struct Listings {
    listed: Cache<Id, Listed>,
    /// Runs that users' requests wait for, or have given up on.
    running: Cache<Id, Second>,
}

impl Default for Listings {
    fn default() -> Self {
        Self { listed: Cache::new(MAX_CACHED_LISTS), running: Cache::new(MAX_CACHED_LISTS) }
    }
}

/// An action that a source may run.
pub(super) struct Listing<'a> {
    source: &'a Source<'a>,
    plan: Arc<Plan>,
    /// Hash of the action's definition and of the user who runs it.
    digest: Id,
}

impl<'a> Listing<'a> {
    pub(super) async fn new(source: &'a Source<'a>, reference: &str) -> Result<Self> {
        match rights::require_authors(source.services, &source.readers, reference).await {
            Err(DomainError::Forbidden(_)) => {
                return Err(source.failure("may not be run by the action's team or author"));
            }
            checked => checked?,
        }
        let plan = source.services.catalog.plan(reference).await?.ok_or_else(|| source.failure("doesn't exist"))?;
        let digest = Id::of_content(format!("{} {}", plan.action_snapshot.id, source.user()).as_bytes());
        Ok(Self { source, plan, digest })
    }

    pub(super) fn cached(&self) -> Option<Arc<ChoiceList>> {
        let services = self.source.services;
        let listed = services.listings.listed.get(&self.digest)?;
        (services.now() < listed.ended_at.saturating_add(CACHE_TTL)).then_some(listed.list)
    }

    /// Returns the list of a run that is in progress, or else of a new one; `None` if it doesn't end in time.
    pub(super) async fn wait(&self) -> Result<Option<Arc<ChoiceList>>> {
        let (services, deadline) = (self.source.services, Instant::now() + REQUEST_TIMEOUT);
        let running = &services.listings.running;
        let mut second = Second::containing(services.now());
        if let Some(earlier) = running.get(&self.digest)
            && let Some(run) = services.store.read::<Execution>(self.run_id(earlier)).await?
            && run.end_timestamp.is_none_or(|end| services.now() < end.saturating_add(CACHE_TTL))
        {
            second = earlier;
        }
        running.insert(self.digest, second);
        loop {
            match self.poll(second).await {
                Ok(None) if Instant::now() < deadline => sleep(POLL_INTERVAL).await,
                Ok(None) => return Ok(None),
                ended => {
                    running.remove(&self.digest);
                    return ended;
                }
            }
        }
    }

    /// Returns the list of the run of a second, or of a later one; `None` until that has ended. Starts the run when due.
    pub(super) async fn poll(&self, second: Second) -> Result<Option<Arc<ChoiceList>>> {
        let (source, services, id) = (self.source, self.source.services, self.run_id(second));
        if let Some(listed) = services.listings.listed.get(&self.digest).filter(|listed| listed.second >= second) {
            return Ok(Some(listed.list));
        }
        if services.now() < second.start() {
            return Ok(None);
        }
        let Some(run) = services.store.read::<Execution>(id).await? else {
            return self.start(id).await.map(|()| None);
        };
        match run.status {
            Status::Succeeded => {
                let list = Arc::new(self.read_result(&run).await?);
                let ended_at = run.end_timestamp.unwrap_or(run.start_timestamp);
                services.listings.listed.insert(self.digest, Listed { second, ended_at, list: list.clone() });
                Ok(Some(list))
            }
            status if status.is_completed() => {
                Err(source.failure(format!("ended with status {status} (execution {id})")))
            }
            _ if services.now() < run.start_timestamp.saturating_add(RUN_TIMEOUT) => Ok(None),
            _ => {
                Box::pin(control(services, Control::by_system(source.user(), id, Change::Cancel))).await?;
                Err(source.failure(format!("didn't end within {} seconds (execution {id})", RUN_TIMEOUT.as_secs())))
            }
        }
    }

    fn run_id(&self, second: Second) -> Id {
        Id::derive("choices", second.start(), &[&self.digest.to_string(), &second.0.to_string()])
    }

    async fn start(&self, id: Id) -> Result<()> {
        let (source, services) = (self.source, self.source.services);
        let mut call = Call { id: Some(id), ..Call::new(source.user(), &self.plan.action.reference, Object::new()) };
        if source.readers.is_empty() {
            call.requester = Requester::Administrator;
        }
        call.context.server.choices_for.set(source.action.reference.as_str());
        let admitted = match admit(services, call.into()).await {
            Ok(admitted) => admitted,
            Err(error @ DomainError::Store(_)) => return Err(error),
            Err(error) => return Err(source.failure(format!("can't start ({error})"))),
        };
        // Otherwise each look at a form would leave another approval open.
        if admitted.execution().status == Status::Delayed {
            return Err(source.failure("would have to wait for an approval or a window"));
        }
        submit(services, vec![admitted], Batch::new()).await.map(drop)
    }

    async fn read_result(&self, run: &Execution) -> Result<ChoiceList> {
        if run.result_size > MAX_RESULT_BYTES {
            return Err(self.source.failure(format!("has a result of more than {} MiB", MAX_RESULT_BYTES >> 20)));
        }
        let masked = view::shown_result(self.source.services, run, false).await?.into_value();
        let output = masked.get(self.plan.runner.output_key.as_deref().unwrap_or("stdout")).unwrap_or(&masked);
        ChoiceList::parse(output).map_err(|error| self.source.failure(error))
    }
}
