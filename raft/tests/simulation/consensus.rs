//! A model of the consensus: terms, votes that are rejected after a recent contact with a leader, elections by
//! transfer, the log, and rounds that confirm a leadership. It follows openraft's rules as far as leases depend on
//! them.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::{Duration, Instant};

use super::net::Rng;
use crate::state::{Command, Response};

pub const HEARTBEAT: Duration = Duration::from_millis(120);
pub const ELECTION_MIN: Duration = Duration::from_millis(300);
/// Also the time for which a voter rejects candidates after a contact with a leader.
pub const ELECTION_MAX: Duration = Duration::from_millis(500);

#[derive(Debug, Clone)]
pub struct Entry {
    pub term: u64,
    pub command: Option<Rc<Command>>,
}

/// Message between nodes. Nodes are numbered from 0; their ids are one higher.
#[derive(Debug, Clone)]
pub enum Message {
    Vote { pre: bool, term: u64, last: (u64, usize), transfer: bool },
    Voted { pre: bool, term: u64, granted: bool },
    Append { term: u64, len: usize, commit: usize, round: u64 },
    Appended { term: u64, len: usize, round: u64 },
    Transfer { term: u64 },
    // Calls to the leader, and replies.
    Propose { call: u64, command: Rc<Command> },
    Proposed { call: u64, answer: Option<Response> },
    Renew { call: u64, epoch: u64 },
    Renewed { call: u64, answer: Answer },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    Accepted(Option<u64>),
    Over,
    NotLeader,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Follower,
    Candidate,
    Leader,
}

/// A node's log: the first `len` entries of the log of the leader of `term`, which only grows.
#[derive(Debug, Clone, Copy, Default)]
pub struct Log {
    pub term: u64,
    pub len: usize,
}

/// State that survives a kill.
#[derive(Debug, Default)]
pub struct Disk {
    pub term: u64,
    pub voted: Option<usize>,
    pub log: Log,
}

/// State of a leader.
#[derive(Debug, Default)]
pub struct Lead {
    /// Number of entries that each other voter has.
    pub matched: BTreeMap<usize, usize>,
    /// Latest round that each voter has replied to.
    pub rounds: BTreeMap<usize, u64>,
    pub round: u64,
    /// Renewals that wait for the confirmation of a round: (round, from, call, epoch).
    pub reads: Vec<(u64, usize, u64, u64)>,
    /// Proposals that wait for an entry: index → (from, call).
    pub calls: BTreeMap<usize, (usize, u64)>,
}

/// State that is lost with a kill.
#[derive(Debug)]
pub struct Consensus {
    pub role: Role,
    pub leader: Option<usize>,
    pub commit: usize,
    /// Last contact with a leader, after which votes are rejected for a while.
    pub heard: Option<Instant>,
    /// Time at which the next election may begin.
    pub election: Instant,
    pub promised: BTreeSet<usize>,
    pub granted: BTreeSet<usize>,
    pub lead: Lead,
    pub beat: Option<Instant>,
}

pub fn quorum(count: usize, voters: usize) -> bool {
    count * 2 > voters
}

impl Consensus {
    pub fn new(now: Instant, rng: &mut Rng) -> Self {
        let mut new = Self {
            role: Role::Follower,
            leader: None,
            commit: 0,
            heard: None,
            election: now,
            promised: BTreeSet::new(),
            granted: BTreeSet::new(),
            lead: Lead::default(),
            beat: None,
        };
        new.wait(now, rng);
        new
    }

    pub fn wait(&mut self, now: Instant, rng: &mut Rng) {
        let (low, high) = (ELECTION_MIN.as_micros() as u64, ELECTION_MAX.as_micros() as u64);
        self.election = now + Duration::from_micros(rng.between(low, high));
        if self.heard.is_some() {
            self.election += ELECTION_MAX;
        }
    }

    pub fn follow(&mut self, leader: Option<usize>) {
        self.role = Role::Follower;
        self.leader = leader;
        self.lead = Lead::default();
        self.promised.clear();
        self.granted.clear();
    }

    /// Returns `true` if votes for other nodes are rejected now.
    pub fn refuses(&self, now: Instant, voters: usize, local: impl Fn(u64) -> Instant) -> bool {
        match self.role {
            Role::Leader => {
                let mut rounds: Vec<u64> = self.lead.rounds.values().copied().collect();
                rounds.sort_unstable_by(|one, two| two.cmp(one));
                // This node itself, and as many others as make a quorum.
                let needed = voters / 2;
                let acked = if needed == 0 { Some(self.lead.round) } else { rounds.get(needed - 1).copied() };
                acked.is_some_and(|round| round > 0 && now < local(round) + ELECTION_MAX)
            }
            _ => self.heard.is_some_and(|heard| now <= heard + ELECTION_MAX),
        }
    }

    /// Returns `true` if a quorum has replied to the round.
    pub fn confirmed(&self, round: u64, voters: usize) -> bool {
        quorum(1 + self.lead.rounds.values().filter(|&&answered| answered >= round).count(), voters)
    }
}
