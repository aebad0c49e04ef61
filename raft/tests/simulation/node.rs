//! A simulated node: its clock, its memory and disk, and the real code that makes decisions: [`State`], the leader's
//! [`SessionDeadlines`], the holder's [`LeaseView`] and [`LeaderContactLog`].

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::{Duration, Instant};

use super::consensus::{Consensus, Disk, ELECTION_MAX};
use super::net::{MS, Rng, Time};
use crate::group::deadlines::{Leadership, SessionDeadlines};
use crate::group::leader_contact::LeaderContactLog;
use crate::group::leases::{LeaseView, RelinquishedLeases};
use crate::group::own_session::OwnSession;
use crate::group::round_limiter::RoundLimiter;
use crate::options::Options;
use crate::state::{COMMAND_VERSION, State};

/// A monotonic clock that runs a little too fast or too slow.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    base: Instant,
    offset: u64,
    per_million: i64,
}

impl Clock {
    pub fn new(base: Instant, rng: &mut Rng) -> Self {
        // Within one percent of the true rate.
        let per_million = i64::try_from(rng.below(20_000)).unwrap() - 10_000;
        Self { base, offset: rng.between(20_000_000, 900_000_000), per_million }
    }

    pub fn micros(&self, now: Time) -> u64 {
        let drift = i64::try_from(now).unwrap() * self.per_million / 1_000_000;
        self.offset + now.checked_add_signed(drift).unwrap()
    }

    pub fn at(&self, micros: u64) -> Instant {
        self.base + Duration::from_micros(micros)
    }

    pub fn now(&self, now: Time) -> Instant {
        self.at(self.micros(now))
    }

    /// Converts a time of this clock to simulated time, rounded up.
    pub fn truth(&self, at: Instant) -> Time {
        let local = at.saturating_duration_since(self.base).as_micros() as u64;
        let elapsed = i64::try_from(local.saturating_sub(self.offset)).unwrap();
        u64::try_from(elapsed * 1_000_000 / (1_000_000 + self.per_million)).unwrap() + 1
    }
}

/// A call to the leader that has no reply yet.
#[derive(Debug, Clone)]
pub struct Call {
    pub number: u64,
    pub renewal: bool,
    pub sent: Instant,
    pub until: Instant,
}

/// State that a process loses when it is killed.
pub struct Memory {
    pub consensus: Consensus,
    pub state: Rc<State>,
    pub applied: usize,
    /// Term in which this node leads, once it has applied an entry of that term.
    pub leading: Option<u64>,
    /// The latest applied term, and the highest session epoch before it.
    pub term: (u64, u64),
    pub deadlines: SessionDeadlines,
    pub contact_log: LeaderContactLog,
    pub rounds: RoundLimiter,
    // State of the session task:
    pub own: OwnSession,
    pub call: Option<Call>,
    pub view: LeaseView,
    /// Epoch of the session that is shown, and all epochs that ever were.
    pub session: Option<u64>,
    pub sessions: BTreeSet<u64>,
    /// Sensor processes: epoch, and the time at which stopping began.
    pub running: BTreeMap<String, (u64, Option<Time>)>,
    pub relinquished: RelinquishedLeases,
    /// Recently proposed commands, with their times.
    pub proposed_at: BTreeMap<String, Instant>,
    pub is_draining: bool,
}

impl Memory {
    pub fn new(options: &Options, now: Instant, rng: &mut Rng) -> Self {
        Self {
            consensus: Consensus::new(now, rng),
            state: Rc::default(),
            applied: 0,
            leading: None,
            term: (0, 0),
            deadlines: SessionDeadlines::default(),
            contact_log: LeaderContactLog::new(now, ELECTION_MAX),
            rounds: RoundLimiter::new(options, now),
            own: OwnSession::new(options),
            call: None,
            view: LeaseView::default(),
            session: None,
            sessions: BTreeSet::new(),
            running: BTreeMap::new(),
            relinquished: RelinquishedLeases::default(),
            proposed_at: BTreeMap::new(),
            is_draining: false,
        }
    }
}

pub struct Node {
    pub options: Options,
    pub clock: Clock,
    pub disk: Disk,
    /// A snapshot: number of entries that it covers, term of the last one, and its bytes.
    pub snapshot: Option<(usize, u64, Vec<u8>)>,
    pub memory: Memory,
    pub up: bool,
    /// Counts the starts of the node. Events for an earlier one are dropped.
    pub incarnation: u32,
    /// The node is paused until then; its clock continues.
    pub paused: Time,
    /// Highest version of commands that the node's release can read.
    pub version: u16,
    pub voter: bool,
}

impl Node {
    pub fn new(name: String, base: Instant, voter: bool, rng: &mut Rng) -> Self {
        let session_ttl = Duration::from_secs(4);
        let options = Options { roles: ["sensors".to_owned()].into(), session_ttl, ..Options::new("", name) };
        let clock = Clock::new(base, rng);
        let memory = Memory::new(&options, clock.now(0), rng);
        let disk = Disk::default();
        Self {
            options,
            clock,
            disk,
            snapshot: None,
            memory,
            up: false,
            incarnation: 0,
            paused: 0,
            version: COMMAND_VERSION,
            voter,
        }
    }

    /// Starts the node again with the data on its disk.
    pub fn start(&mut self, now: Time, rng: &mut Rng) {
        self.incarnation += 1;
        self.up = true;
        self.paused = 0;
        self.memory = Memory::new(&self.options, self.clock.now(now), rng);
        if let Some((upto, term, bytes)) = &self.snapshot {
            self.memory.state = Rc::new(State::from_snapshot(bytes).unwrap());
            self.memory.applied = *upto;
            self.memory.consensus.commit = *upto;
            self.memory.term.0 = *term;
        }
    }

    pub fn leadership(&self, now: Instant, voters: usize) -> Option<Leadership> {
        let term = self.memory.leading?;
        let time_without_other_leader = self.memory.contact_log.time_without_other_leader(now, term, voters);
        let earlier = if self.memory.term.0 == term { self.memory.term.1 } else { 0 };
        Some(Leadership { term, time_without_other_leader, earlier })
    }

    /// Time that stopping a sensor's process takes.
    pub fn stop_time(rng: &mut Rng) -> Time {
        rng.between(1, 300) * MS
    }
}
