//! A deterministic simulation of leases, duties and sensors: many nodes with drifting clocks, a modelled consensus, an
//! unreliable network, pauses, kills, restarts, planned stops and upgrades, with thousands of seeds.
//!
//! The simulation runs the real code that makes decisions: the replicated state, the leader's session deadlines, the
//! holder's lease view, the log of leader contacts, the limit on heartbeat rounds, and the commands that the session
//! tasks propose. openraft, the transport and the tasks are modelled.
//!
//! At each step, [`oracle`] checks that no two nodes hold a duty or sensor at the same instant, that epochs grow, and
//! that all nodes have the same log. At the end, replicas must be equal, every duty and sensor must have a holder, and
//! sensors must be spread evenly.
//!
//! `SQUALL_SIM_SEEDS=5000` sets the number of seeds; `SQUALL_SIM_SEED=17` runs one seed and prints the events.

mod consensus;
mod keep;
mod net;
mod node;
mod oracle;
mod world;

use std::collections::BTreeMap;

use model::Duty;
use test_support::quick_or_full;

use self::consensus::{Message, Role};
use self::net::{MS, Rng, SECOND, Time};
use self::world::World;
use crate::state::{COMMAND_VERSION, Command, known_since};

const SENSORS: [&str; 5] = ["p.a", "p.b", "p.c", "p.d", "p.e"];

/// Returns `default` seeds in a full run, and an eighth of them otherwise.
fn seeds(default: u64) -> Vec<u64> {
    let number = |name| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    match number("SQUALL_SIM_SEED") {
        Some(seed) => vec![seed],
        None => (1..=number("SQUALL_SIM_SEEDS").unwrap_or(quick_or_full(default.div_ceil(8), default))).collect(),
    }
}

/// Runs a scenario with every seed, on two threads; the panic message names the seed of a failure.
fn each_seed<T: Send>(default: u64, scenario: impl Fn(u64) -> T + Sync) -> Vec<T> {
    let seeds = seeds(default);
    let half = |part: usize| -> Vec<T> {
        let mine = seeds.iter().skip(part).step_by(2);
        let run = |&seed: &u64| {
            let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| scenario(seed)));
            outcome.unwrap_or_else(|_| panic!("failed; repeat it with SQUALL_SIM_SEED={seed}"))
        };
        mine.map(run).collect()
    };
    let (mut one, two) = std::thread::scope(|scope| {
        let other = scope.spawn(|| half(1));
        (half(0), other.join())
    });
    one.extend(two.unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
    one
}

impl World {
    fn leader(&self) -> Option<usize> {
        let leads = |&node: &usize| self.is_running(node) && self.nodes[node].memory.leading.is_some();
        (0..self.nodes.len()).filter(leads).max_by_key(|&node| self.nodes[node].disk.term)
    }

    fn request_sensors(&mut self, node: usize, count: usize) {
        let revision = self.nodes[node].memory.state.sensor_revision;
        let refs = SENSORS[..count].iter().map(|name| (*name).to_owned()).collect();
        self.send_proposal(node, Command::WantSensors { revision, refs, pins: BTreeMap::new() });
    }

    /// Duties and sensors without a holder. During an upgrade, nobody holds the duties that some member doesn't know.
    fn without_holder(&self) -> Vec<&'static str> {
        let agreed = self.leader().map(|leader| self.nodes[leader].memory.state.agreed_version());
        let is_known = |duty: &Duty| agreed.is_none_or(|agreed| known_since(*duty) <= agreed);
        let rights = Duty::ALL.into_iter().filter(is_known).map(Duty::as_str).chain(SENSORS);
        rights.filter(|right| self.oracle.holder(right, self.now).is_none()).collect()
    }

    /// Runs the simulation until everything has a holder; returns how long that took.
    fn run_until_held(&mut self, within: Time) -> Time {
        let began = self.now;
        while !self.without_holder().is_empty() || self.leader().is_none() {
            assert!(self.now < began + within, "still free: {:?}, {}", self.without_holder(), self.describe());
            if let Some(leader) = self.leader()
                && self.nodes[leader].memory.state.wanted_sensors().count() < SENSORS.len()
            {
                self.request_sensors(leader, SENSORS.len());
            }
            self.run(self.now + 20 * MS);
        }
        self.now - began
    }

    /// Describes the state for the message of a failed assertion.
    fn describe(&self) -> String {
        let mut text = format!("at {} ms, leader {:?}", self.now / MS, self.leader());
        for (number, node) in self.nodes.iter().enumerate() {
            let memory = &node.memory;
            text += &format!(
                "\n{number}: up {} paused {} term {} applied {}/{} renewed {:?} running {:?} released {:?} has {:?}",
                node.up,
                node.paused > self.now,
                node.disk.term,
                memory.applied,
                node.disk.log.len,
                memory.own.renewed,
                memory.running,
                memory.relinquished,
                memory.view.sensors.keys()
            );
        }
        if let Some(leader) = self.leader() {
            let state = &self.nodes[leader].memory.state;
            text += &format!("\n{:?}\n{:?}\n{:?}", state.sessions, state.duties, state.sensors);
        }
        text
    }

    fn assert_replicas_are_equal(&self) {
        let mut states = BTreeMap::new();
        for (number, node) in self.nodes.iter().enumerate().filter(|(_, node)| node.up) {
            let (first, state) = *states.entry(node.memory.applied).or_insert((number, &node.memory.state));
            let differ = || format!("nodes {first} and {number} differ at {}", node.memory.applied);
            assert_eq!(state.hash(), node.memory.state.hash(), "{}: {state:?} {:?}", differ(), node.memory.state);
        }
    }
}

/// Scenario with random faults, after which the cluster must recover.
struct FaultScenario {
    world: World,
    /// Nodes to restart, with the times.
    restarts: Vec<(Time, usize)>,
}

impl FaultScenario {
    fn new(seed: u64) -> Self {
        let mut rng = Rng::new(seed ^ 0x5eed);
        let voters = if rng.one_in(5) { 5 } else { 3 };
        let learners = rng.below(3) as usize;
        let mut world = World::new(seed, voters, learners);
        world.trace = std::env::var_os("SQUALL_SIM_SEED").is_some();
        if rng.one_in(6) {
            let old = rng.between(1, 1 + voters as u64) as usize;
            world.nodes.iter_mut().take(old).for_each(|node| node.version = 2);
        }
        if rng.one_in(2) {
            (world.net.lost, world.net.late, world.net.twice) = (rng.below(60), rng.below(40), rng.below(20));
        }
        (0..voters).for_each(|node| world.start(node));
        Self { world, restarts: Vec::new() }
    }

    fn random_node(&mut self) -> usize {
        let count = self.world.nodes.len() as u64;
        self.world.rng.below(count) as usize
    }

    /// Returns the leader, the node with the timers duty, or a random node.
    fn pick_node(&mut self) -> usize {
        let known = match self.world.rng.below(3) {
            0 => self.world.leader(),
            1 => self.world.oracle.holder("timers", self.world.now).map(|(node, _)| node),
            _ => None,
        };
        known.unwrap_or_else(|| self.random_node())
    }

    fn inject_fault(&mut self) {
        let node = self.pick_node();
        let world = &mut self.world;
        let now = world.now;
        match world.rng.below(12) {
            // Kill a node and restart it later, possibly with a newer release.
            0 | 1 if world.nodes[node].up => {
                world.kill(node);
                world.nodes[node].version = COMMAND_VERSION;
                let back = now + world.rng.between(50 * MS, 4 * SECOND);
                self.restarts.push((back, node));
            }
            // Planned stop: the node drains first.
            2 if world.nodes[node].up => {
                world.nodes[node].memory.is_draining = true;
                let away = now + world.rng.between(100 * MS, 600 * MS);
                self.restarts.push((away, node));
            }
            // Change which sensors are wanted.
            3 => {
                let wanted = world.rng.between(1, SENSORS.len() as u64 + 1) as usize;
                world.request_sensors(node, wanted);
            }
            // Transfer the leadership.
            4 => {
                if let Some(leader) = world.leader() {
                    let term = world.nodes[leader].disk.term;
                    world.send(leader, node, Message::Transfer { term });
                }
            }
            5 => {
                let request = format!("r{}", world.rng.below(6));
                let ask = world.rng.one_in(2);
                world.send_proposal(
                    node,
                    match ask {
                        true => Command::AcquirePermit { key: "k".into(), limit: 2, request, wait: true },
                        false => Command::ReleasePermit { key: "k".into(), request },
                    },
                );
            }
            // Pause a running node; one that is down is started below.
            6 | 7 if world.nodes[node].up => {
                world.nodes[node].paused = now + world.rng.between(50 * MS, 5 * SECOND);
                world.note(|| format!("node {node} is paused until {}", world.nodes[node].paused));
            }
            8 | 9 => {
                let both = !world.rng.one_in(3);
                for other in (0..world.nodes.len()).filter(|&other| other != node) {
                    world.net.cut[node][other] = true;
                    world.net.cut[other][node] = both;
                }
            }
            10 => world.net.cut.iter_mut().flatten().for_each(|cut| *cut = false),
            11 => {
                let other = world.rng.below(world.nodes.len() as u64) as usize;
                world.net.cut[node][other] = true;
            }
            _ => {
                if !world.nodes[node].up && !self.restarts.iter().any(|(_, other)| *other == node) {
                    world.start(node);
                }
            }
        }
    }

    fn restart_due_nodes(&mut self) {
        let now = self.world.now;
        let due: Vec<usize> = self.restarts.iter().filter(|(at, _)| *at <= now).map(|(_, node)| *node).collect();
        self.restarts.retain(|(at, _)| *at > now);
        for node in due {
            if self.world.nodes[node].up {
                self.world.kill(node);
                self.world.nodes[node].version = COMMAND_VERSION;
            }
            self.world.start(node);
        }
    }

    fn run(&mut self) {
        self.world.run_until_held(6 * SECOND);
        let end = self.world.now + 6 * SECOND;
        while self.world.now < end {
            let pause = self.world.rng.between(50 * MS, 900 * MS);
            self.world.run(self.world.now + pause);
            self.restart_due_nodes();
            self.inject_fault();
        }
        self.recover();
    }

    fn recover(&mut self) {
        let world = &mut self.world;
        world.net.heal();
        for node in 0..world.nodes.len() {
            world.nodes[node].version = COMMAND_VERSION;
            if !world.nodes[node].up || world.nodes[node].memory.is_draining {
                world.kill(node);
                world.start(node);
            }
        }
        let healed = world.nodes.iter().map(|node| node.paused).max().unwrap_or(0).max(world.now);
        world.run(healed + 3 * SECOND);
        if let Some(leader) = world.leader() {
            world.request_sensors(leader, SENSORS.len());
        }
        world.run_until_held(5 * SECOND);
        world.run(world.now + 2 * SECOND);
        world.run_until_held(SECOND);
        world.assert_replicas_are_equal();
        let leader = world.leader().expect("no leader after healing");
        let state = &world.nodes[leader].memory.state;
        assert_eq!(state.agreed_version(), COMMAND_VERSION, "all run the newer release");
        let eligible = state.sessions.values().filter(|session| session.is_eligible()).count();
        for &node in state.sessions.keys() {
            let owned = state.sensors.values().filter(|held| held.holder.is_some_and(|holder| holder.node == node));
            assert!(owned.count() <= SENSORS.len().div_ceil(eligible), "the sensors aren't spread: {state:?}");
        }
        let timers = state.duties[&Duty::Timers].holder.unwrap().node;
        assert!(eligible == 1 || timers != world::id(leader), "the leader holds the timers: {}", world.describe());
    }
}

#[test]
fn leases_never_overlap_under_random_faults() {
    each_seed(1_000, |seed| FaultScenario::new(seed).run());
}

#[test]
fn group_of_200_has_linear_traffic_and_survives_faults() {
    const NODES: usize = 200;
    /// In a second: 20 rounds for renewals, at most 10 periodic ones and 7 renewals, each with its reply.
    const MAX_IDLE_MESSAGES_PER_NODE: u64 = 74;
    let eligible = |world: &World| {
        let state = &world.nodes[world.leader().unwrap()].memory.state;
        state.sessions.values().filter(|session| session.is_eligible()).count()
    };
    each_seed(2, |seed| {
        let mut world = World::new(seed, 5, NODES - 5);
        (0..NODES).for_each(|node| world.start(node));
        world.run_until_held(6 * SECOND);
        world.run(world.now + 2 * SECOND);
        let before = world.messages;
        world.run(world.now + SECOND);
        let per_node = (world.messages - before) / NODES as u64;
        println!("seed {seed}: {per_node} messages per idle node and second");
        assert!(per_node <= MAX_IDLE_MESSAGES_PER_NODE, "{per_node} messages");
        assert_eq!(eligible(&world), NODES);

        let leader = world.leader().unwrap();
        world.kill(leader);
        println!("seed {seed}: all held again {} ms after the leader's death", world.run_until_held(5 * SECOND) / MS);
        world.start(leader);
        let mut scenario = FaultScenario { world, restarts: Vec::new() };
        scenario.run();
        assert_eq!(eligible(&scenario.world), NODES);
    });
}

fn percentile(sorted: &[Time], percent: usize) -> Time {
    sorted[(sorted.len() - 1) * percent / 100]
}

/// Measures how long the timers duty, and everything together, is without a holder after a node was killed.
fn takeover(seed: u64, choose: impl Fn(&mut World) -> usize) -> (Time, Time) {
    let mut world = World::new(seed, 3, 0);
    (0..3).for_each(|node| world.start(node));
    world.run_until_held(6 * SECOND);
    let calm = world.now + 3 * SECOND + world.rng.below(SECOND);
    world.run(calm);
    let victim = choose(&mut world);
    let killed = world.now;
    world.trace = std::env::var_os("SQUALL_SIM_SEED").is_some();
    world.kill(victim);
    let (mut timers, mut all) = (None, None);
    while all.is_none() {
        world.run(world.now + 10 * MS);
        let since = world.now - killed;
        assert!(since < 10 * SECOND, "{:?} without a holder", world.without_holder());
        if timers.is_none() && world.oracle.holder("timers", world.now).is_some() {
            timers = Some(since);
        }
        if world.without_holder().is_empty() && world.leader().is_some() {
            all = Some(since);
        }
    }
    if all > Some(2_500 * MS) {
        println!("seed {seed}: {all:?}");
    }
    (timers.unwrap_or(0), all.unwrap_or(0))
}

#[test]
fn leases_of_killed_node_are_taken_over_in_time() {
    let holder = |world: &mut World| world.oracle.holder("timers", world.now).unwrap().0;
    let leader = |world: &mut World| world.leader().unwrap();
    let mut bounds = Vec::new();
    for (name, who) in
        [("the timers' holder", &holder as &(dyn Fn(&mut World) -> usize + Sync)), ("the leader", &leader)]
    {
        let times = each_seed(150, |seed| takeover(seed, who));
        let (mut timers, mut all): (Vec<Time>, Vec<Time>) = times.into_iter().unzip();
        timers.sort_unstable();
        all.sort_unstable();
        let show = |times: &[Time]| [50, 99, 100].map(|percent| percentile(times, percent) / MS);
        println!(
            "{name} killed: timers held again after p50/p99/max {:?} ms, everything {:?} ms",
            show(&timers),
            show(&all)
        );
        bounds.push((percentile(&timers, 99), percentile(&all, 99)));
    }
    assert!(bounds[0].0 <= 1_050 * MS && bounds[1].0 <= 1_500 * MS, "{bounds:?}");
    assert!(bounds[0].1 <= 2_000 * MS && bounds[1].1 <= 2_500 * MS, "{bounds:?}");
}

/// Disks that need 200 ms for each write delay renewals by about twice that.
#[test]
fn slow_renewals_keep_the_leases() {
    each_seed(50, |seed| {
        let mut world = World::new(seed, 3, 0);
        (0..3).for_each(|node| world.start(node));
        world.run_until_held(6 * SECOND);
        world.run(world.now + 3 * SECOND);
        // A renewal and its confirmation by a quorum are four messages.
        world.net.delay = 95 * MS;
        // The first slow ones may come too late. Then sensors have to be assigned again.
        world.run(world.now + 10 * SECOND);
        let end = world.now + 20 * SECOND;
        while world.now < end {
            world.run(world.now + 10 * MS);
            assert!(world.without_holder().is_empty(), "{:?} at {} ms", world.without_holder(), world.now / MS);
        }
    });
}

#[test]
fn planned_stop_leaves_no_gap() {
    let gaps = each_seed(150, |seed| {
        let mut world = World::new(seed, 3, 0);
        (0..3).for_each(|node| world.start(node));
        world.run_until_held(6 * SECOND);
        world.run(world.now + 3 * SECOND);
        let victim = world.oracle.holder("timers", world.now).unwrap().0;
        world.nodes[victim].memory.is_draining = true;
        let (mut gap, until) = (0, world.now + 2 * SECOND);
        while world.now < until {
            world.run(world.now + 2 * MS);
            if world.oracle.holder("timers", world.now).is_none() {
                gap += 2 * MS;
            }
        }
        let (holder, _) = world.oracle.holder("timers", world.now).unwrap();
        assert_ne!(holder, victim);
        let held = |sensor: &&str| world.oracle.holder(sensor, world.now).is_some_and(|(node, _)| node != victim);
        assert!(SENSORS.iter().all(held), "sensors are handed over, too");
        assert_ne!(world.nodes[victim].memory.consensus.role, Role::Candidate);
        gap
    });
    let longest = gaps.into_iter().max().unwrap_or(0);
    println!("longest time without timers at a planned stop: {} ms", longest / MS);
    assert!(longest <= 100 * MS);
}
