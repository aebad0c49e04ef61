//! Decides which stored work of one queue is read and enqueued again. No I/O, and no clock.
//!
//! A sweep enqueues the due work from the oldest on, because a job may be lost twice. Then it continues with the backlog, if
//! one was reported. It stops at a long queue, whose jobs only have to wait; after the loss of a node, it then reads one
//! page of a rescue.

use std::time::Duration;

use bus::{Job, Queue};
use domain::executions::is_external;
use model::{Id, Timestamp};
use tokio::time::Instant;

use super::backoff::Backoff;
use super::rescue::Rescue;
use crate::settings::RecoverySettings;

/// A backlog is the work that is due within this time. That is all: work that waits for an event is due every ten minutes.
const BACKLOG_LOOK_AHEAD: Duration = Duration::from_secs(900);
/// Number of pages that one sweep reads of the due work, and of the backlog.
const PAGES_PER_SWEEP: u32 = 40;
/// Longest backoff of events and post-run work. The [crash guard](domain::cluster::crash_guard) drops such a job whenever it
/// postpones it, so the work waits this long although no fault is left.
const MAX_GUARDED_BACKOFF: Duration = Duration::from_secs(20);

/// The `check_at` of the last document read, and its id, which breaks ties.
pub type Cursor = (Timestamp, Id);

/// A page of the work that is due later than `from`, and by `until`.
#[derive(Debug, Clone, Copy, Default)]
pub struct Page {
    pub from: Timestamp,
    pub until: Timestamp,
    pub after: Option<Cursor>,
}

#[derive(Debug, Clone, Copy)]
pub enum Notice {
    /// Some work is in no queue, and should not wait until it is due.
    Backlog,
    /// Only that node may have known of its jobs, and of executions that wait for a policy.
    NodeLost,
    /// Nodes may be lost unnoticed. Backlogs are left to the duty.
    NoMajority,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    Skip,
    Enqueue,
    /// Its job is lost or late.
    Requeue,
}

#[derive(Debug, Clone, Copy)]
enum Phase {
    Due(Option<Cursor>),
    Backlog,
    Rescue,
    /// The sweep has ended, and left work for the next.
    Behind,
    Done,
}

#[derive(Debug)]
pub struct JobDecider {
    phase: Phase,
    pages: u32,
    /// A backlog was reported since the last walk over one began.
    is_reported: bool,
    /// The next page of that walk.
    backlog: Option<Page>,
    /// Present from the loss of a node until a sweep has covered all work.
    rescue: Option<Rescue>,
    backoff: Backoff,
}

impl JobDecider {
    /// Begins as after the loss of a node, because nothing is known of earlier jobs.
    pub fn new(settings: &RecoverySettings, queue: Queue, now: Instant) -> Self {
        let longest = match queue {
            Queue::Rules | Queue::PostRun => settings.max_backoff.min(MAX_GUARDED_BACKOFF),
            // Executions may wait for a slot for hours, and each repeat makes their queue longer.
            Queue::Schedule | Queue::Run => settings.max_backoff,
        };
        let backoff = Backoff::new(settings.backoff, longest);
        Self { phase: Phase::Done, pages: 0, is_reported: true, backlog: None, rescue: Some(Rescue::new(now)), backoff }
    }

    pub fn notify(&mut self, notice: Notice, now: Instant) {
        self.is_reported = !matches!(notice, Notice::NoMajority);
        if matches!((notice, &self.rescue), (Notice::NodeLost, _) | (Notice::NoMajority, None)) {
            self.rescue = Some(Rescue::new(now));
        }
    }

    pub fn begin_sweep(&mut self, now: Instant) {
        self.backoff.prune(now);
        (self.phase, self.pages) = (Phase::Due(None), 0);
    }

    pub const fn is_sweeping(&self) -> bool {
        !matches!(self.phase, Phase::Behind | Phase::Done)
    }

    pub const fn is_behind(&self) -> bool {
        matches!(self.phase, Phase::Behind)
    }

    /// Returns the page to read, or ends the sweep. `has_room` says that few jobs wait in the queue.
    pub fn next_page(&mut self, has_room: bool, now: Instant, time: Timestamp) -> Option<Page> {
        self.pages += 1;
        let may_read = has_room && self.pages <= PAGES_PER_SWEEP;
        let due = |after| Some(Page { until: time, after, ..Page::default() });
        let (phase, page) = match (self.phase, &self.rescue, self.backlog) {
            (Phase::Due(after), ..) if may_read => (self.phase, due(after)),
            (Phase::Due(_), Some(rescue), _) if rescue.is_due(now) => (Phase::Rescue, due(rescue.after)),
            (Phase::Backlog, _, Some(page)) if may_read => {
                (self.phase, Some(Page { until: time.saturating_add(BACKLOG_LOOK_AHEAD), ..page }))
            }
            _ => (Phase::Behind, None),
        };
        self.phase = phase;
        page
    }

    /// Decides about a job of that page.
    pub fn decide(&mut self, job: &Job, now: Instant, time: Timestamp) -> Decision {
        // Only recovery enqueues polls of outside systems and further tries to adopt an attempt. Each one counts as a
        // new job. A late one is the exception, because its earlier job may still be in the queue.
        let poll_at = match job {
            Job::Execution { hint: Some(execution), .. } if is_external(execution) || execution.awaits_adoption() => {
                execution.check_at
            }
            _ => None,
        };
        if poll_at.is_some_and(|at| at > time.saturating_sub(self.backoff.first)) {
            self.backoff.forget(job.id());
        }
        if matches!(self.phase, Phase::Rescue) && !self.rescue.as_mut().is_some_and(|rescue| rescue.select(job)) {
            return Decision::Skip;
        }
        match (self.phase, self.backoff.allows(job.id(), now)) {
            (Phase::Due(_), false) => Decision::Skip,
            (Phase::Due(_), true) if poll_at.is_none() => Decision::Requeue,
            _ => Decision::Enqueue,
        }
    }

    /// Notes that the queue has rejected a job. Returns `true` if the rest of the page is to be tried anyway.
    pub fn reject(&mut self, id: Id) -> bool {
        self.backoff.forget(id);
        self.rescue.iter_mut().for_each(|rescue| rescue.forget(id));
        self.pages = PAGES_PER_SWEEP;
        matches!(self.phase, Phase::Rescue)
    }

    /// Completes a page. `after` is `None` if it was the last.
    pub fn advance(&mut self, page: Page, after: Option<Cursor>, now: Instant) {
        match self.phase {
            Phase::Due(_) if after.is_some() => self.phase = Phase::Due(after),
            Phase::Due(_) if self.backlog.is_some() || self.is_reported => {
                self.is_reported &= self.backlog.is_some();
                self.backlog.get_or_insert(Page { from: page.until, ..Page::default() });
                (self.phase, self.pages) = (Phase::Backlog, 0);
            }
            Phase::Backlog if after.is_some() => self.backlog = Some(Page { after, ..page }),
            Phase::Backlog if self.is_reported => (self.phase, self.backlog) = (Phase::Behind, None),
            Phase::Rescue => {
                self.rescue.iter_mut().for_each(|rescue| rescue.advance(after, self.backoff.first, now));
                self.phase = Phase::Behind;
            }
            _ => (self.phase, self.backlog, self.rescue) = (Phase::Done, None, None),
        }
    }
}
