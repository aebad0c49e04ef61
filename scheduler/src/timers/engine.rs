//! The timers engine: loads and follows the triggers, and commits ticks.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use bus::{ContentChange, ContentChanges};
use domain::Services;
use domain::cluster::duty::{fence, run_while_leased};
use domain::rules::stopped_timers;
use domain::triggers::pending_instance;
use model::trigger::timer::{CatchUp, Schedule, TYPES, TimerCursor, tick_id};
use model::{Duty, Id, Lease, Object, Resource, Safeguard, Timestamp, Trigger, TriggerInstance, Versioned};
use store::{Batch, Condition, Fence, Query, StoreError, StoreExt, WriteOutcome};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::decider::{Decider, Definition, Effects, Tick, is_ahead};
use super::stats::TimerStats;
use crate::Role;
use crate::clock::sleep_until;
use crate::queue::{DEPENDENCY_RETRY_DELAY, pause};
use crate::settings::TimerSettings;

const PAGE_SIZE: u64 = 1_000;
const TICKS_PER_COMMIT: usize = 500;
/// Maximum number of commits under way.
const MAX_COMMITS: usize = 4;
/// A tick isn't missed if it is no later than this.
const MIN_CATCH_UP_WINDOW: Duration = Duration::from_secs(1);

/// Fires timers whenever this node holds [`Duty::Timers`], until `cancel`. Every node may run this role. `stats` is
/// told how late the ticks are.
pub fn run_timers(
    services: Arc<Services>,
    settings: TimerSettings,
    leases: watch::Receiver<Option<Lease>>,
    stats: Arc<TimerStats>,
    cancel: CancellationToken,
) -> Role {
    Box::pin(async move {
        run_while_leased(Duty::Timers, leases, &cancel, |lease, stop| {
            fire_while_held(services.clone(), settings.clone(), stats.clone(), lease, stop)
        })
        .await;
    })
}

/// Fires timers under one lease, until `stop`. The next holder fires the ticks that were not committed by then.
async fn fire_while_held(
    services: Arc<Services>,
    settings: TimerSettings,
    stats: Arc<TimerStats>,
    lease: Lease,
    stop: CancellationToken,
) {
    let changes = ContentChanges::new(&*services.bus, &[Trigger::COLLECTION.name]);
    let Some(cursor) = read_cursor(&services, &stop).await else { return };
    let mut engine = Engine {
        decider: Decider::new(settings.catch_up_window.max(MIN_CATCH_UP_WINDOW), cursor),
        fence: fence(Duty::Timers, lease),
        cursor,
        last_due: cursor,
        commits: JoinSet::new(),
        in_flight: Vec::new(),
        stopped: HashMap::new(),
        is_loaded: false,
        reload_at: Instant::now(),
        changes,
        services,
        settings,
        stats,
        stop,
    };
    while !engine.load().await {
        if !pause(DEPENDENCY_RETRY_DELAY, &engine.stop).await {
            return;
        }
    }
    tracing::info!(timers = engine.decider.ids().len(), from = %cursor, "timers loaded");
    engine.run().await;
}

/// Reads how far an earlier holder has fired; `None` if `stop` came first.
async fn read_cursor(services: &Services, stop: &CancellationToken) -> Option<Timestamp> {
    loop {
        match services.store.read::<TimerCursor>(TimerCursor::singleton_id()).await {
            Ok(found) => return Some(found.map(|cursor| cursor.at).unwrap_or_default()),
            Err(error) => tracing::warn!(%error, "can't read the timers' cursor; trying again"),
        }
        if !pause(DEPENDENCY_RETRY_DELAY, stop).await {
            return None;
        }
    }
}

#[derive(Debug)]
struct Engine {
    services: Arc<Services>,
    settings: TimerSettings,
    stats: Arc<TimerStats>,
    fence: Fence,
    decider: Decider,
    /// The stopped timers, and when they were last seen so. Nodes of earlier releases don't record a restart.
    stopped: HashMap<Id, Timestamp>,
    changes: ContentChanges,
    /// The cursor that was committed last, or is being committed.
    cursor: Timestamp,
    /// The time at which ticks were last due.
    last_due: Timestamp,
    /// Each returns its earliest scheduled time, or `None` if it was given up.
    commits: JoinSet<Option<Timestamp>>,
    /// Earliest scheduled times of the commits under way.
    in_flight: Vec<Timestamp>,
    /// `true` once all timers have been read. Until then the cursor stays, because other timers may have earlier ticks.
    is_loaded: bool,
    reload_at: Instant,
    stop: CancellationToken,
}

impl Engine {
    async fn run(&mut self) {
        loop {
            self.tick();
            tokio::select! {
                () = self.stop.cancelled() => break,
                () = tokio::time::sleep_until(self.reload_at) => {
                    self.load().await;
                    self.store_cursor();
                }
                () = sleep_until(self.decider.next(), &self.services) => {}
                Some(ended) = self.commits.join_next() => match ended {
                    Ok(Some(first)) => {
                        if let Some(index) = self.in_flight.iter().position(|earliest| *earliest == first) {
                            self.in_flight.swap_remove(index);
                        }
                    }
                    Ok(None) => break,
                    Err(error) => {
                        tracing::error!(%error, "a commit of ticks failed; the timers start over");
                        break;
                    }
                },
                change = self.changes.next() => self.changed(change).await,
            }
        }
        // Commits under way may still succeed. If they take longer than the lease, this future is dropped.
        while self.commits.join_next().await.is_some() {}
    }

    /// Decides which ticks are due and starts to commit them.
    fn tick(&mut self) {
        let now = self.services.now();
        while self.in_flight.len() < MAX_COMMITS && self.decider.next().is_some_and(|next| next <= now) {
            let Effects { ticks, missed } = self.decider.take_due(TICKS_PER_COMMIT, now);
            self.last_due = now;
            for missed in missed {
                self.stats.missed(missed.count);
                let (count, coalesced) = (missed.count, missed.coalesced);
                tracing::warn!(trigger = %missed.reference, count, coalesced, "timer ticks were missed");
            }
            let Some(first) = ticks.iter().map(|tick| tick.at).min() else { continue };
            self.in_flight.push(first);
            let cursor = self.next_cursor();
            self.start_commit(first, ticks, cursor);
        }
        self.decider.take_due(0, now);
    }

    /// Moves the stored cursor past the last tick if no later tick has done so. Otherwise the next holder would catch up
    /// on that tick again, once its trigger instance has been deleted.
    fn store_cursor(&mut self) {
        if self.in_flight.is_empty()
            && self.cursor < self.last_due
            && let Some(cursor) = self.next_cursor()
        {
            self.in_flight.push(cursor.at);
            self.start_commit(cursor.at, Vec::new(), Some(cursor));
        }
    }

    /// Starts a commit, whose entry in `in_flight` is `first`.
    fn start_commit(&mut self, first: Timestamp, ticks: Vec<Tick>, cursor: Option<TimerCursor>) {
        let mut batch = Batch::with_fence(self.fence.clone());
        if let Some(cursor) = cursor {
            // Replaces the former one, whatever its revision is.
            batch.delete::<TimerCursor>(cursor.id, None).insert(&cursor);
        }
        let (services, stats, stop) = (self.services.clone(), self.stats.clone(), self.stop.clone());
        self.commits.spawn(async move {
            let is_stored = commit(&services, &batch, &ticks, &stats, &stop).await;
            is_stored.then_some(first)
        });
    }

    /// Returns a new cursor for the next commit, if it has moved far enough. The distance counts, not the time since
    /// the last one: a holder that starts behind stores at once how far it has caught up, however soon the next holder
    /// takes over.
    fn next_cursor(&mut self) -> Option<TimerCursor> {
        if !self.is_loaded {
            return None;
        }
        let open = self.in_flight.iter().min().map(|first| first.saturating_sub(Duration::from_micros(1)));
        let decided = self.decider.decided();
        // A new timer may have ticks before now, and this holder may not know of it yet.
        let interval = self.settings.cursor_interval;
        let heard_of = self.services.now().saturating_sub(interval);
        let at = open.map_or(decided, |open| open.min(decided)).min(heard_of);
        if at < self.cursor.saturating_add(interval) && !is_ahead(self.cursor, at) {
            return None;
        }
        self.cursor = at;
        Some(TimerCursor::new(at))
    }

    /// Reads all timer triggers and removes timers that are gone. Returns `false` if the store could not be read;
    /// another attempt follows soon.
    async fn load(&mut self) -> bool {
        self.reload_at = Instant::now() + DEPENDENCY_RETRY_DELAY;
        let mut gone: HashSet<Id> = self.decider.ids().into_iter().chain(self.stopped.keys().copied()).collect();
        let types = TYPES.iter().map(|name| (*name).into()).collect();
        let query = Query::filter(Condition::In("type", types)).limit(PAGE_SIZE);
        let mut after = None;
        loop {
            let page = match self.services.store.next_page::<Trigger>(query.clone(), &mut after).await {
                Ok(Some(page)) => page,
                Ok(None) => break,
                Err(error) => {
                    tracing::warn!(%error, "can't read the timers; trying again");
                    return false;
                }
            };
            if let Err(error) = self.put_all(&page).await {
                tracing::warn!(%error, "can't read the timers' rules; trying again");
                return false;
            }
            for trigger in page {
                gone.remove(&trigger.id);
            }
            // Due ticks don't wait until all timers are read.
            self.tick();
        }
        for id in gone {
            self.remove(id);
        }
        self.is_loaded = true;
        self.reload_at = Instant::now() + self.settings.reload_interval;
        true
    }

    async fn changed(&mut self, change: ContentChange) {
        let ContentChange::Document(id) = change else {
            self.reload_at = Instant::now();
            return;
        };
        if let Err(error) = self.reload(id).await {
            tracing::warn!(trigger = %id, %error, "can't read a changed trigger; reading all");
            self.reload_at = Instant::now();
        }
    }

    async fn reload(&mut self, id: Id) -> Result<(), StoreError> {
        match self.services.store.read::<Trigger>(id).await?.filter(|trigger| trigger.is_timer()) {
            Some(timer) => self.put_all(&[timer]).await?,
            None => self.remove(id),
        }
        Ok(())
    }

    fn remove(&mut self, id: Id) {
        self.decider.remove(id);
        self.stopped.remove(&id);
    }

    /// Schedules timers, or stops them if all of their rules are disabled.
    async fn put_all(&mut self, timers: &[Versioned<Trigger>]) -> Result<(), StoreError> {
        let now = self.services.now();
        let references: Vec<&str> = timers.iter().map(|timer| timer.reference.as_str()).collect();
        let stopped = stopped_timers::select(&self.services, &references).await?;
        for timer in timers {
            if stopped.contains(&timer.reference) {
                self.decider.remove(timer.id);
                self.stopped.insert(timer.id, now);
            } else {
                self.put(timer);
            }
        }
        Ok(())
    }

    fn put(&mut self, trigger: &Trigger) {
        let parsed = Schedule::parse(&trigger.type_ref, &trigger.parameters, trigger.created_at)
            .and_then(|schedule| Ok((schedule, CatchUp::from_parameters(&trigger.parameters)?)));
        let (schedule, catch_up) = match parsed {
            Ok(parsed) => parsed,
            Err(error) => {
                tracing::warn!(trigger = trigger.reference, %error, "the timer can't fire");
                return;
            }
        };
        if !self.decider.contains(trigger.id)
            && let Some(warning) = model::trigger::timer::warning(&trigger.type_ref, &trigger.parameters)
        {
            tracing::warn!(trigger = trigger.reference, "{warning}");
        }
        let type_name = trigger.type_ref.split_once('.').map_or(trigger.type_ref.as_str(), |(_, name)| name);
        let definition = Definition {
            trigger: trigger.id,
            reference: trigger.reference.as_str().into(),
            trace_tag: format!("{type_name}-{}", trigger.name).into(),
            started_at: trigger.restarted_at.max(self.stopped.remove(&trigger.id)).unwrap_or(trigger.created_at),
            schedule,
            catch_up,
        };
        self.decider.upsert(definition, self.services.now());
    }
}

/// Commits the trigger instances of ticks with `batch`. Tries again while the store fails. Returns `false` if another node
/// has the duty, or after `stop`.
async fn commit(
    services: &Services,
    batch: &Batch,
    ticks: &[Tick],
    stats: &TimerStats,
    stop: &CancellationToken,
) -> bool {
    let mut has_warned = false;
    while let Err(error) = store_ticks(services, batch.clone(), ticks).await {
        if let StoreError::StaleFence { current, .. } = error {
            tracing::warn!(current, "another node holds the timers duty");
            return false;
        }
        if !std::mem::replace(&mut has_warned, true) {
            tracing::warn!(%error, ticks = ticks.len(), "can't store ticks; trying again");
        }
        if !pause(DEPENDENCY_RETRY_DELAY, stop).await {
            return false;
        }
    }
    let now = services.now();
    ticks.iter().for_each(|tick| stats.fired(now.saturating_duration_since(tick.at)));
    true
}

/// Commits the trigger instances of ticks and queues them for the rules engines. Instances that exist already had fired
/// before.
async fn store_ticks(services: &Services, mut batch: Batch, ticks: &[Tick]) -> Result<(), StoreError> {
    let now = services.now();
    let instances: Vec<_> = ticks.iter().map(|tick| instance(services, tick, now)).collect();
    let others = batch.writes.len();
    for instance in &instances {
        batch.insert_or_ignore(instance);
    }
    let applied = services.store.commit(batch).await?;
    for (instance, applied) in instances.into_iter().zip(applied.into_iter().skip(others)) {
        if applied == WriteOutcome::Inserted {
            services.enqueue_instance(Arc::new(Versioned { rev: 1, doc: instance })).await;
        }
    }
    Ok(())
}

/// Returns the trigger instance of a tick. Its id and time derive from the scheduled time, so repeating it changes
/// nothing, and a late one shows when it was due.
pub(super) fn instance(services: &Services, tick: &Tick, now: Timestamp) -> TriggerInstance {
    let id = if Safeguard::DerivedIds.is_on() { tick_id(tick.timer.trigger, tick.at) } else { Id::fresh(tick.at) };
    let mut trace = Object::new();
    trace.insert("trace_tag".to_owned(), tick.timer.trace_tag.as_ref().into());
    let payload = model::trigger::timer::payload(now);
    pending_instance(services, id, &tick.timer.reference, payload, tick.at, Some(trace))
}
