//! The simulated world: nodes, the network, and the queue of events.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Instant;

use super::consensus::{Answer, Consensus, ELECTION_MAX, Entry, HEARTBEAT, Log, Message, Role, quorum};
use super::net::{MS, Net, Queue, Rng, Time};
use super::node::Node;
use super::oracle::Oracle;
use crate::group::deadlines::RenewalOutcome;
use crate::group::session_expiry;
use crate::state::{Command, NodeId, Response, State};

/// Number of nodes that apply the log themselves, which include all voters. To keep large groups quick, each further
/// node takes the state that the first node had after the same entry.
const MAX_REPLICAS: usize = 7;

pub enum Event {
    Arrives {
        from: usize,
        to: usize,
        incarnation: u32,
        message: Message,
    },
    Tick {
        node: usize,
        incarnation: u32,
    },
    /// The leader may start another round for renewals.
    RoundAllowed {
        node: usize,
        incarnation: u32,
    },
    /// A sensor's process has stopped.
    Stopped {
        node: usize,
        incarnation: u32,
        sensor: String,
        epoch: u64,
    },
}

pub struct World {
    pub now: Time,
    pub rng: Rng,
    pub net: Net,
    pub nodes: Vec<Node>,
    /// Log of each term's leader.
    logs: BTreeMap<u64, Vec<Entry>>,
    /// State after each committed entry, in groups of more than [`MAX_REPLICAS`].
    states: Vec<Rc<State>>,
    pub oracle: Oracle,
    pub queue: Queue<Event>,
    pub calls: u64,
    /// Number of messages that nodes have sent to each other.
    pub messages: u64,
    /// Print the events.
    pub trace: bool,
}

pub fn id(node: usize) -> NodeId {
    node as NodeId + 1
}

impl World {
    pub fn new(seed: u64, voters: usize, learners: usize) -> Self {
        let mut rng = Rng::new(seed);
        let base = Instant::now();
        let nodes = (0..voters + learners)
            .map(|node| Node::new(format!("n{node}"), base, node < voters, &mut rng))
            .collect::<Vec<_>>();
        let net = Net::new(nodes.len());
        let (oracle, queue) = (Oracle::default(), Queue::new());
        let logs = BTreeMap::from([(0, Vec::new())]);
        Self { now: 0, rng, net, nodes, logs, states: Vec::new(), oracle, queue, calls: 0, messages: 0, trace: false }
    }

    pub fn voters(&self) -> usize {
        self.nodes.iter().take_while(|node| node.voter).count()
    }

    pub fn local(&self, node: usize) -> Instant {
        self.nodes[node].clock.now(self.now)
    }

    pub fn note(&self, what: impl FnOnce() -> String) {
        if self.trace {
            println!("{:>9} {}", self.now, what());
        }
    }

    pub fn start(&mut self, node: usize) {
        self.note(|| format!("node {node} starts"));
        self.nodes[node].start(self.now, &mut self.rng);
        self.tick_later(node);
    }

    pub fn kill(&mut self, node: usize) {
        self.note(|| format!("node {node} is killed"));
        self.nodes[node].up = false;
        self.oracle.on_node_killed(node);
    }

    pub fn is_running(&self, node: usize) -> bool {
        self.nodes[node].up && self.nodes[node].paused <= self.now
    }

    /// Runs the simulation until the given time.
    pub fn run(&mut self, until: Time) {
        while let Some((at, event)) = self.queue.pop_due(until) {
            self.now = at;
            self.handle_event(event);
        }
        self.now = until;
    }

    fn tick_later(&mut self, node: usize) {
        let at = self.now + self.rng.between(30, 50) * MS;
        self.queue.push(at, Event::Tick { node, incarnation: self.nodes[node].incarnation });
    }

    fn handle_event(&mut self, event: Event) {
        let (node, incarnation) = match &event {
            Event::Arrives { to, incarnation, .. } => (*to, *incarnation),
            Event::Tick { node, incarnation }
            | Event::RoundAllowed { node, incarnation }
            | Event::Stopped { node, incarnation, .. } => (*node, *incarnation),
        };
        if !self.nodes[node].up || self.nodes[node].incarnation != incarnation {
            return;
        }
        if self.nodes[node].paused > self.now {
            let at = self.nodes[node].paused;
            self.queue.push(at, event);
            return;
        }
        match event {
            Event::Arrives { from, to, message, .. } => self.receive(from, to, message),
            Event::Tick { node, .. } => {
                self.tick(node);
                self.tick_later(node);
            }
            Event::RoundAllowed { node, .. } => self.start_round(node),
            Event::Stopped { node, sensor, epoch, .. } => self.stopped(node, sensor, epoch),
        }
    }

    pub fn send(&mut self, from: usize, to: usize, message: Message) {
        if from == to {
            // Calls of a node to itself take some time too.
            let incarnation = self.nodes[to].incarnation;
            self.queue.push(self.now + 50, Event::Arrives { from, to, incarnation, message });
            return;
        }
        self.messages += 1;
        if !self.nodes[to].up {
            return;
        }
        let incarnation = self.nodes[to].incarnation;
        let [first, second] = self.net.arrivals(from, to, self.now, &mut self.rng);
        if let Some(at) = second {
            self.queue.push(at, Event::Arrives { from, to, incarnation, message: message.clone() });
        }
        if let Some(at) = first {
            self.queue.push(at, Event::Arrives { from, to, incarnation, message });
        }
    }

    fn receive(&mut self, from: usize, me: usize, message: Message) {
        match message {
            Message::Vote { pre, term, last, transfer } => self.vote(me, from, pre, term, last, transfer),
            Message::Voted { pre, term, granted } => self.voted(me, from, pre, term, granted),
            Message::Append { term, len, commit, round } => self.append(me, from, term, len, commit, round),
            Message::Appended { term, len, round } => self.appended(me, from, term, len, round),
            Message::Transfer { term } => {
                let node = &mut self.nodes[me];
                if node.voter && node.disk.term == term && node.memory.consensus.role != Role::Leader {
                    node.memory.contact_log.record_transfer(node.disk.term);
                    self.elect(me, true);
                }
            }
            Message::Propose { call, command } => {
                if !self.propose(me, from, call, command) {
                    self.send(me, from, Message::Proposed { call, answer: None });
                }
            }
            Message::Renew { call, epoch } => self.on_renew(me, from, call, epoch),
            Message::Proposed { call, answer } => self.proposed(me, call, answer),
            Message::Renewed { call, answer } => self.renewed(me, call, answer),
        }
    }

    fn tick(&mut self, me: usize) {
        let now = self.local(me);
        let node = &self.nodes[me];
        let consensus = &node.memory.consensus;
        if consensus.role == Role::Leader {
            if consensus.beat.is_none_or(|beat| now >= beat + HEARTBEAT) {
                self.broadcast(me);
            }
            self.expire_sessions(me);
        } else if node.voter && now >= consensus.election {
            self.probe(me);
        }
        self.drive_session(me);
        self.show(me);
    }

    /// The leader's check of session deadlines, as in [`session_expiry`].
    fn expire_sessions(&mut self, me: usize) {
        let now = self.local(me);
        let readable = self.nodes.iter().map(|node| node.version).min().unwrap_or(1);
        let voters = self.voters();
        let node = &mut self.nodes[me];
        let lead = node.leadership(now, voters);
        let (mut due, _) = node.memory.deadlines.expire_overdue(lead, &node.memory.state, now);
        let (trace, micros) = (self.trace, self.now);
        if trace && !due.is_empty() {
            println!("{micros:>9} node {me} finds due as {lead:?}: {due:?}");
        }
        if lead.is_some() {
            due.extend(session_expiry::pending_commands(&node.memory.state, id(me), readable));
        }
        for command in due {
            // Sometimes a command is proposed again before it is applied.
            let waiting = &self.log(me)[self.nodes[me].memory.applied..];
            let again = waiting.iter().any(|entry| entry.command.as_deref() == Some(&command));
            if self.rng.one_in(20) {
                // Sometimes it arrives very late, at any node; that must do no harm.
                let other = self.rng.below(self.nodes.len() as u64) as usize;
                let incarnation = self.nodes[other].incarnation;
                let message = Message::Propose { call: 0, command: Rc::new(command.clone()) };
                let at = self.now + self.rng.between(0, 2_000 * MS);
                self.queue.push(at, Event::Arrives { from: me, to: other, incarnation, message });
            }
            if !again || self.rng.one_in(8) {
                self.propose(me, me, 0, Rc::new(command));
            }
        }
    }

    fn log(&self, node: usize) -> &[Entry] {
        let Log { term, len } = self.nodes[node].disk.log;
        &self.logs[&term][..len]
    }

    /// Term of a node's last entry, and number of its entries.
    fn last(&self, node: usize) -> (u64, usize) {
        let log = self.log(node);
        (log.last().map_or(0, |entry| entry.term), log.len())
    }

    // Elections

    fn probe(&mut self, me: usize) {
        let now = self.local(me);
        let (voters, last) = (self.voters(), self.last(me));
        let node = &mut self.nodes[me];
        let clock = node.clock;
        node.memory.consensus.wait(now, &mut self.rng);
        if node.memory.consensus.refuses(now, voters, |round| clock.at(round)) {
            return;
        }
        node.memory.consensus.promised = [me].into();
        let vote = Message::Vote { pre: true, term: node.disk.term + 1, last, transfer: false };
        self.send_to_voters(me, &vote);
        if quorum(1, voters) {
            self.elect(me, false);
        }
    }

    fn elect(&mut self, me: usize, transfer: bool) {
        let (voters, last) = (self.voters(), self.last(me));
        let node = &mut self.nodes[me];
        node.disk.term += 1;
        if self.trace {
            println!("{:>9} node {me} stands for term {}, transfer {transfer}", self.now, node.disk.term);
        }
        node.disk.voted = Some(me);
        node.memory.consensus.follow(None);
        node.memory.leading = None;
        node.memory.consensus.heard = None;
        node.memory.consensus.role = Role::Candidate;
        node.memory.consensus.granted = [me].into();
        let now = node.clock.now(self.now);
        node.memory.consensus.wait(now, &mut self.rng);
        let vote = Message::Vote { pre: false, term: node.disk.term, last, transfer };
        self.send_to_voters(me, &vote);
        if quorum(1, voters) {
            self.win(me);
        }
    }

    fn send_to_voters(&mut self, me: usize, message: &Message) {
        for to in 0..self.nodes.len() {
            if to != me && self.nodes[to].voter {
                self.send(me, to, message.clone());
            }
        }
    }

    fn vote(&mut self, me: usize, from: usize, pre: bool, term: u64, last: (u64, usize), transfer: bool) {
        let now = self.local(me);
        let (voters, own) = (self.voters(), self.last(me));
        let node = &mut self.nodes[me];
        let clock = node.clock;
        let refused = !transfer && node.memory.consensus.refuses(now, voters, |round| clock.at(round));
        let may = node.memory.contact_log.can_vote(now, transfer);
        let mut granted = may && !refused && last >= own;
        if pre {
            granted &= term > node.disk.term;
        } else if granted {
            granted = term > node.disk.term || (term == node.disk.term && node.disk.voted.is_none_or(|to| to == from));
            if granted {
                if term > node.disk.term {
                    node.memory.consensus.follow(None);
                    node.memory.leading = None;
                    node.memory.consensus.heard = None;
                }
                (node.disk.term, node.disk.voted) = (term, Some(from));
                node.memory.consensus.wait(now, &mut self.rng);
            }
        }
        self.note(|| format!("node {me} votes for node {from} in {term}: pre {pre}, transfer {transfer}, {granted}"));
        self.send(me, from, Message::Voted { pre, term, granted });
    }

    fn voted(&mut self, me: usize, from: usize, pre: bool, term: u64, granted: bool) {
        let voters = self.voters();
        let node = &mut self.nodes[me];
        if !granted || node.memory.consensus.role == Role::Leader {
            return;
        }
        if pre && term == node.disk.term + 1 && !node.memory.consensus.promised.is_empty() {
            node.memory.consensus.promised.insert(from);
            if quorum(node.memory.consensus.promised.len(), voters) {
                self.elect(me, false);
            }
        } else if !pre && term == node.disk.term && node.memory.consensus.role == Role::Candidate {
            node.memory.consensus.granted.insert(from);
            if quorum(node.memory.consensus.granted.len(), voters) {
                self.win(me);
            }
        }
    }

    fn win(&mut self, me: usize) {
        self.note(|| format!("node {me} leads"));
        let mut log = self.log(me).to_vec();
        let node = &mut self.nodes[me];
        let term = node.disk.term;
        log.push(Entry { term, command: None });
        node.disk.log = Log { term, len: log.len() };
        self.logs.insert(term, log);
        node.memory.consensus.follow(Some(me));
        node.memory.consensus.role = Role::Leader;
        self.broadcast(me);
        self.commit(me);
    }

    // The log

    /// Appends a command if this node leads and all members can read it. With `call` 0, no reply is expected.
    fn propose(&mut self, me: usize, from: usize, call: u64, command: Rc<Command>) -> bool {
        let node = &mut self.nodes[me];
        let memory = &mut node.memory;
        if memory.consensus.role != Role::Leader || command.needs() > memory.state.agreed_version() {
            return false;
        }
        if call > 0 {
            memory.consensus.lead.calls.insert(node.disk.log.len, (from, call));
        }
        let term = node.disk.term;
        self.logs.entry(term).or_default().push(Entry { term, command: Some(command) });
        node.disk.log.len += 1;
        self.broadcast(me);
        self.commit(me);
        true
    }

    fn broadcast(&mut self, me: usize) {
        let node = &mut self.nodes[me];
        let micros = node.clock.micros(self.now);
        let consensus = &mut node.memory.consensus;
        consensus.lead.round = micros.max(consensus.lead.round + 1);
        consensus.beat = Some(node.clock.at(micros));
        let (round, commit) = (consensus.lead.round, consensus.commit);
        let append = Message::Append { term: node.disk.term, len: node.disk.log.len, commit, round };
        for to in (0..self.nodes.len()).filter(|&to| to != me) {
            self.send(me, to, append.clone());
        }
    }

    fn append(&mut self, me: usize, from: usize, term: u64, len: usize, commit: usize, round: u64) {
        let now = self.local(me);
        let node = &mut self.nodes[me];
        if term < node.disk.term {
            return;
        }
        node.memory.contact_log.record(term, now);
        let consensus = &mut node.memory.consensus;
        if term > node.disk.term || consensus.leader != Some(from) {
            consensus.follow(Some(from));
            node.memory.leading = None;
            (node.disk.term, node.disk.voted) = (term, Some(from));
        }
        consensus.heard = Some(now);
        consensus.promised.clear();
        consensus.wait(now, &mut self.rng);
        // Messages may arrive in another order.
        let len = if node.disk.log.term == term { len.max(node.disk.log.len) } else { len };
        assert!(len >= consensus.commit, "a committed entry is removed");
        node.disk.log = Log { term, len };
        consensus.commit = consensus.commit.max(commit);
        self.send(me, from, Message::Appended { term, len, round });
        self.apply(me);
    }

    fn appended(&mut self, me: usize, from: usize, term: u64, len: usize, round: u64) {
        let is_voter = self.nodes[from].voter;
        let node = &mut self.nodes[me];
        let consensus = &mut node.memory.consensus;
        if !is_voter || consensus.role != Role::Leader || node.disk.term != term {
            return;
        }
        let answered = consensus.lead.rounds.entry(from).or_default();
        *answered = round.max(*answered);
        let matched = consensus.lead.matched.entry(from).or_default();
        *matched = len.max(*matched);
        self.commit(me);
        self.confirm(me);
    }

    fn commit(&mut self, me: usize) {
        let voters = self.voters();
        let node = &self.nodes[me];
        let mut matched: Vec<usize> = node.memory.consensus.lead.matched.values().copied().collect();
        matched.resize(voters - 1, 0);
        matched.push(node.disk.log.len);
        matched.sort_unstable_by(|one, two| two.cmp(one));
        let upto = matched[voters / 2];
        let own = upto.checked_sub(1).is_some_and(|at| self.log(me)[at].term == node.disk.term);
        if upto > node.memory.consensus.commit && own {
            self.nodes[me].memory.consensus.commit = upto;
            self.apply(me);
            self.broadcast(me);
        }
    }

    fn apply(&mut self, me: usize) {
        let mut answers = Vec::new();
        let shares_states = self.nodes.len() > MAX_REPLICAS;
        let node = &mut self.nodes[me];
        let log = &self.logs[&node.disk.log.term];
        let memory = &mut node.memory;
        if memory.applied >= memory.consensus.commit {
            return;
        }
        while memory.applied < memory.consensus.commit {
            let index = memory.applied;
            let entry = &log[index];
            // Only the first node that applies an entry needs the state before it.
            let before = self.oracle.is_new(index).then(|| memory.state.clone());
            if memory.term.0 < entry.term {
                memory.term = (entry.term, memory.state.last_session_epoch);
            }
            let mut response = Response::Done;
            if me >= MAX_REPLICAS {
                memory.state = self.states[index].clone();
            } else if let Some(command) = &entry.command {
                assert!(command.version() <= node.version, "an old release is to read {command}");
                response = Rc::make_mut(&mut memory.state).apply_in(entry.term, command).0;
            }
            if shares_states && before.is_some() {
                self.states.push(memory.state.clone());
            }
            if self.trace {
                let what = entry.command.as_ref().map_or_else(|| "-".to_owned(), |command| command.to_string());
                println!("{:>9} node {me} applies {index} of term {}: {what}", self.now, entry.term);
            }
            self.oracle.applied(index, entry, before.as_deref(), &memory.state);
            memory.applied += 1;
            let leads = memory.consensus.role == Role::Leader;
            if leads && entry.term == node.disk.term {
                memory.leading = Some(node.disk.term);
            }
            if let Some((from, call)) = memory.consensus.lead.calls.remove(&index) {
                answers.push((from, Message::Proposed { call, answer: Some(response) }));
            }
        }
        if me < MAX_REPLICAS && self.rng.one_in(60) {
            node.snapshot = Some((memory.applied, memory.term.0, memory.state.to_snapshot().unwrap()));
        }
        for (to, message) in answers {
            self.send(me, to, message);
        }
        self.drive_session(me);
        self.show(me);
    }

    // Renewals at the leader

    fn on_renew(&mut self, me: usize, from: usize, call: u64, epoch: u64) {
        if self.nodes[me].memory.leading.is_none() {
            self.send(me, from, Message::Renewed { call, answer: Answer::NotLeader });
            return;
        }
        let lead = &mut self.nodes[me].memory.consensus.lead;
        lead.reads.push((lead.round + 1, from, call, epoch));
        self.start_round(me);
    }

    /// Starts a round if a renewal waits for one, now or when the limit allows it.
    fn start_round(&mut self, me: usize) {
        let (now, node) = (self.local(me), &self.nodes[me]);
        let lead = &node.memory.consensus.lead;
        if lead.reads.last().is_none_or(|(round, ..)| *round <= lead.round) {
            return;
        }
        match node.memory.rounds.try_start(now) {
            Ok(()) => self.broadcast(me),
            Err(delay) => {
                let at = node.clock.truth(now + delay).max(self.now + 1);
                self.queue.push(at, Event::RoundAllowed { node: me, incarnation: node.incarnation });
            }
        }
    }

    fn confirm(&mut self, me: usize) {
        let voters = self.voters();
        let now = self.local(me);
        let node = &mut self.nodes[me];
        let consensus: &mut Consensus = &mut node.memory.consensus;
        let reads = std::mem::take(&mut consensus.lead.reads);
        let (done, waiting): (Vec<_>, Vec<_>) =
            reads.into_iter().partition(|(round, ..)| consensus.confirmed(*round, voters));
        // The sender of an old call has given up waiting.
        let recent = |(round, ..): &(u64, usize, u64, u64)| node.clock.at(*round) + ELECTION_MAX * 4 > now;
        consensus.lead.reads = waiting.into_iter().filter(recent).collect();
        if !done.is_empty() {
            node.memory.contact_log.record(node.disk.term, now);
        }
        for (_, from, call, epoch) in done {
            let answer = self.enter(me, from, epoch);
            self.note(|| format!("node {me} answers node {from} epoch {epoch} {answer:?}"));
            self.send(me, from, Message::Renewed { call, answer });
        }
    }

    fn enter(&mut self, me: usize, from: usize, epoch: u64) -> Answer {
        let now = self.local(me);
        let Some(lead) = self.nodes[me].leadership(now, self.voters()) else {
            return Answer::NotLeader;
        };
        let memory = &mut self.nodes[me].memory;
        let Some(session) = memory.state.sessions.get(&id(from)).filter(|session| session.epoch == epoch) else {
            // A leader has applied everything that was committed before its term.
            return Answer::Over;
        };
        match memory.deadlines.renew(lead, id(from), session, now) {
            RenewalOutcome::SessionAndLease { lease_generation } => Answer::Accepted(Some(lease_generation)),
            RenewalOutcome::Session => Answer::Accepted(None),
            RenewalOutcome::Suspended { lease_generation } => {
                let command = Command::ResumeSession { node: id(from), epoch, lease_generation };
                self.propose(me, me, 0, Rc::new(command));
                Answer::Accepted(None)
            }
            RenewalOutcome::SessionEnded => Answer::Over,
        }
    }
}
