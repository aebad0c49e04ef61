//! Random workflows with random outcomes, pauses, cancellations and re-runs.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use test_support::quick_or_full;
use workflow::engine::ControlOperation;
use workflow::orquesta::Status;

use super::graphs::{Kind, Language, Task};
use super::world::World;

/// Steps after which nothing goes wrong any more, and after which the workflow must have succeeded.
const TROUBLED_STEPS: usize = 80;
const MAX_STEPS: usize = 2_000;

fn random_task(random: &mut StdRng, at: usize) -> Task {
    Task {
        kind: [Kind::Plain, Kind::Approval, Kind::Workflow][random.random_range(0..3)],
        after: (0..at).filter(|_| random.random_bool(0.4)).collect(),
        items: random.random_bool(0.5).then(|| (random.random_range(1..5), random.random_range(1..4))),
        has_retry: random.random_bool(0.2),
        is_fatal: random.random_bool(0.3),
    }
}

fn play(language: Language, seed: u64) {
    let mut random = StdRng::seed_from_u64(seed);
    let count = random.random_range(1..6);
    let mut world = World::start(language, (0..count).map(|at| random_task(&mut random, at)).collect());
    world.note(format!("seed {seed}"));
    let mut is_canceled = false;
    for step in 0..MAX_STEPS {
        if world.shown == Status::Succeeded {
            return assert!((0..count).all(|task| world.has_succeeded(task)), "a task was left out");
        }
        let is_troubled = step < TROUBLED_STEPS;
        if world.shown.is_completed() {
            assert!(is_canceled || world.shown == Status::Failed, "canceled without a request");
            let mut chosen = world.failed_tasks();
            if is_canceled && (language == Language::Mistral || chosen.is_empty()) {
                return;
            }
            // Mistral re-runs only tasks that have failed.
            if language == Language::Orquesta && is_troubled {
                chosen.extend((0..count).filter(|task| world.has_succeeded(*task) && random.random_bool(0.3)));
            }
            is_canceled = false;
            world.rerun(&chosen);
            continue;
        }
        let child = (!world.children.is_empty()).then(|| random.random_range(0..world.children.len()));
        match (random.random_range(0..100), child) {
            (0, _) if is_troubled => {
                is_canceled = true;
                world.request(ControlOperation::Cancel);
            }
            (1..8, _) if is_troubled && !is_canceled && !world.is_paused => world.request(ControlOperation::Pause),
            (8..25, _) if world.is_paused && world.shown == Status::Paused => world.request(ControlOperation::Resume),
            (25..35, Some(child)) => world.hold(child),
            (35..45, Some(child)) if is_troubled => world.advance(child, Status::Failed),
            (55.., Some(child)) => world.advance(child, Status::Succeeded),
            _ => world.fire_timer(),
        }
    }
    panic!("the workflow stays {}", world.shown);
}

fn seeds() -> std::ops::Range<u64> {
    0..quick_or_full(400, 2_000)
}

#[test]
fn orquesta_keeps_limits_and_pauses_and_completes() {
    seeds().for_each(|seed| play(Language::Orquesta, seed));
}

#[test]
fn mistral_keeps_limits_and_pauses_and_completes() {
    seeds().for_each(|seed| play(Language::Mistral, seed));
}
