//! Properties of recovery's deciders, on random histories with fixed seeds.

use std::collections::BTreeSet;
use std::time::Duration;

use bus::{Job, Queue, Route, Source};
use model::{Claim, Id, Session, Status, Timestamp};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use scheduler::RecoverySettings;
use scheduler::job_decider::{Cursor, Decision, JobDecider, Notice};
use scheduler::runner_decider::{self, LastCheck};
use tokio::time::Instant;

use crate::common::Bench;

const SEEDS: u64 = 300;

/// Stored work that nobody takes, much of it with the same `check_at`.
struct World {
    rng: StdRng,
    decider: JobDecider,
    work: BTreeSet<Cursor>,
    now: Instant,
    time: Timestamp,
}

impl World {
    /// Returns a world after some notices, and sweeps that met long queues, rejections and errors.
    fn disturbed(seed: u64, queue: Queue) -> Self {
        let (mut rng, now, time) = (StdRng::seed_from_u64(seed), Instant::now(), Timestamp::from_micros(1 << 50));
        let work = (0..rng.random_range(1..30_u8))
            .map(|number| {
                let wait = Duration::from_secs(*[0, 1, 800, 801].choose(&mut rng).unwrap());
                (time.saturating_add(wait), Id::of_content(&[number]))
            })
            .collect();
        let decider = JobDecider::new(&RecoverySettings::default(), queue, now);
        let mut world = Self { rng, decider, work, now, time };
        for _ in 0..world.rng.random_range(1..10) {
            if let Some(notice) = [Notice::Backlog, Notice::NodeLost].get(world.rng.random_range(0..4)) {
                world.decider.notify(*notice, world.now);
            }
            world.sweep(0.8, 0.05);
        }
        world
    }

    /// Sweeps a second later, with these chances of room in the queue and of a failure. Returns the enqueued work.
    fn sweep(&mut self, room: f64, failure: f64) -> Vec<Cursor> {
        self.now += Duration::from_secs(1);
        self.time = self.time.saturating_add(Duration::from_secs(1));
        let (Self { rng, decider, work, now, time }, mut enqueued) = (self, Vec::new());
        decider.begin_sweep(*now);
        'pages: while decider.is_sweeping() {
            let page = decider.next_page(rng.random_bool(room), *now, *time);
            let Some(page) = page.filter(|_| !rng.random_bool(failure)) else { break };
            let size = rng.random_range(1..5);
            let is_in_page = |one: &Cursor| page.from < one.0 && one.0 <= page.until && Some(*one) > page.after;
            let found = Vec::from_iter(work.iter().copied().filter(is_in_page).take(size));
            for &(at, id) in &found {
                let route = Route { source: Some(Source::new(id.as_bytes()[11] % 3)), ..Route::default() };
                if decider.decide(&Job::Execution { id, hint: None, route }, *now, *time) == Decision::Skip {
                    continue;
                }
                if !rng.random_bool(failure) {
                    enqueued.push((at, id));
                } else if !decider.reject(id) {
                    continue 'pages;
                }
            }
            decider.advance(page, found.get(size - 1).copied(), *now);
        }
        enqueued
    }

    fn sweeps(&mut self, count: usize, room: f64, failure: f64) -> Vec<Cursor> {
        (0..count).flat_map(|_| self.sweep(room, failure)).collect()
    }

    fn due(&self) -> Vec<Cursor> {
        self.work.iter().copied().filter(|(at, _)| *at <= self.time).collect()
    }
}

fn any_queue(seed: u64) -> Queue {
    *Queue::ALL.choose(&mut StdRng::seed_from_u64(seed)).unwrap()
}

#[test]
fn reported_backlog_is_enqueued_whole_despite_failures() {
    for seed in 0..SEEDS {
        let mut world = World::disturbed(seed, any_queue(seed));
        world.decider.notify(Notice::Backlog, world.now);
        let enqueued = [world.sweeps(5, 0.8, 0.1), world.sweeps(20, 1.0, 0.0)].concat();
        assert_eq!(BTreeSet::from_iter(enqueued), world.work, "seed {seed}");
        assert!(!world.decider.is_behind(), "seed {seed}");
    }
}

#[test]
fn without_notices_only_due_work_is_enqueued_with_backoff_and_never_into_a_long_queue() {
    for seed in 0..SEEDS {
        let mut world = World::disturbed(seed, any_queue(seed));
        world.sweeps(2, 1.0, 0.0);
        assert!(world.sweeps(3, 0.0, 0.0).is_empty(), "seed {seed}");
        assert!(world.decider.is_behind(), "seed {seed}");
        let enqueued = world.sweeps(35, 1.0, 0.0);
        for work in &world.work {
            let expected = if work.0 <= world.time { 1..=3 } else { 0..=0 };
            assert!(expected.contains(&enqueued.iter().filter(|one| *one == work).count()), "seed {seed}");
        }
    }
}

/// The crash guard drops a job that doesn't get its turn, however often that happens.
#[test]
fn postponed_work_is_enqueued_within_30_seconds_however_long_it_has_waited() {
    for seed in 0..SEEDS {
        let mut world = World::disturbed(seed, [Queue::Rules, Queue::PostRun][seed as usize % 2]);
        let waited = world.rng.random_range(2..200);
        world.sweeps(waited, 1.0, 0.0);
        let enqueued = BTreeSet::from_iter(world.sweeps(30, 1.0, 0.0));
        assert_eq!(Vec::from_iter(enqueued), world.due(), "seed {seed}");
    }
}

/// Each repeat adds a job to the queue in which the execution waits for a slot.
#[test]
fn waiting_executions_are_enqueued_ever_more_rarely() {
    for seed in 0..SEEDS / 10 {
        let mut world = World::disturbed(seed, [Queue::Schedule, Queue::Run][seed as usize % 2]);
        world.sweeps(200, 1.0, 0.0);
        assert!(world.sweeps(150, 1.0, 0.0).len() <= world.due().len(), "seed {seed}");
    }
}

#[test]
fn after_a_loss_due_work_passes_a_long_queue_once() {
    for seed in 0..SEEDS {
        let mut world = World::disturbed(seed, any_queue(seed));
        world.sweeps(2, 1.0, 0.0);
        world.decider.notify([Notice::NodeLost, Notice::NoMajority][seed as usize % 2], world.now);
        let mut enqueued = [world.sweeps(5, 0.0, 0.2), world.sweeps(200, 0.0, 0.0)].concat();
        enqueued.sort();
        assert_eq!(enqueued, world.due(), "seed {seed}");
    }
}

/// The group's list may be missing or old. Sessions of a node follow each other.
#[tokio::test]
async fn attempts_end_only_after_their_session_and_then_always() {
    let mut execution = crate::recovery::running(&Bench::new().await, 1).await.doc.clone();
    let (began, instant) = (execution.log.last().unwrap().timestamp, Instant::now());
    for seed in 0..SEEDS {
        let mut rng = StdRng::seed_from_u64(seed);
        let session = |node: &str, epoch| Session { node: node.to_owned(), epoch };
        let (epoch, other) = (rng.random_range(2..9), session("n2", rng.random_range(1..9)));
        execution.claim = Some(Claim { node: "n1".to_owned(), session: epoch });
        execution.action_is_workflow = rng.random();
        execution.status = *Status::ALL.choose(&mut rng).unwrap();
        let later = began.saturating_add(Duration::from_secs(rng.random_range(2..10_000)));
        let end = |live: Option<&[Session]>, now| match runner_decider::decide(&execution, live, now) {
            runner_decider::Decision::Complete(status) => Some(status),
            _ => None,
        };
        let [old, held, next] = [epoch - 1, epoch, epoch + 1].map(|epoch| vec![other.clone(), session("n1", epoch)]);
        let gone = vec![other];
        let kept = [end(None, later), end(Some(&old), later), end(Some(&held), later), end(Some(&gone), began)];
        assert_eq!(kept, [None; 4], "seed {seed}");
        let last = LastCheck(held.iter().rev().cloned().collect(), Some(instant));
        assert!(!last.is_outdated(&held, instant), "seed {seed}");
        let has_runner =
            [Status::Running, Status::Pausing, Status::Resuming, Status::Canceling].contains(&execution.status);
        for (live, now) in [(&next, began), (&gone, later)] {
            let is_legal = |status: Status| status.is_completed() && execution.status.can_transition_to(status);
            assert_eq!(end(Some(live), now).map(is_legal), has_runner.then_some(true), "seed {seed}");
            assert!(last.has_lost_node(live), "seed {seed}");
        }
    }
}
