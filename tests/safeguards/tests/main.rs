//! Model-based test of the safeguards: roles, approvals, limits, pauses, mutes and masked secrets.
//!
//! A [`scenario`] is two small packs and a list of steps. A [`simulation`] carries out the [`steps`] on a [`node`], follows
//! their effects in a model, the [`world`], and applies the [`checks`].

mod checks;
mod node;
mod protection;
mod scenario;
mod search;
mod simulation;
mod steps;
mod world;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use scenario::Scenario;
use search::Search;

/// Chosen to reach the situations within 30 seconds of CPU time. A quick run ends as soon as it has reached them all.
const FIXED_SEEDS: [u64; 10] = [41, 43, 73, 29, 11, 0, 8, 9, 21, 23];
const SITUATIONS: &[&str] = &[
    "ran after an approval",
    "ran in a re-run",
    "ran as an item",
    "ran for an event",
    "ran nested",
    "ran as cleanup",
    "ran as a team after an approval",
    "ran for a team's rule",
    "ran for another team's workflow",
    "ran as a later task of a cleanup",
    "ran with a file",
    "ran with choices",
    "ran on registered hosts",
    "ran after a callback",
    "ran after a change during its wait",
    "ran after a second approval",
    "ran as an internal action",
    "ran in edition 2",
];

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|text| text.parse().unwrap_or_else(|_| panic!("{variable} must be a number")))
}

#[test]
fn fixed_seeds() {
    let mut search = Search::default();
    let is_quick = number("SQUALL_TEST_FULL") != Some(1);
    for seed in FIXED_SEEDS {
        if is_quick && SITUATIONS.iter().all(|situation| search.has_reached(situation)) {
            break;
        }
        search.try_seed(seed);
        assert!(search.is_clean(), "{search}");
    }
    println!("{search}");
    for situation in SITUATIONS {
        assert!(search.has_reached(situation), "no action {situation}");
    }
}

/// Replays the files in `scenarios/`, or the one that `SQUALL_TEST_SCENARIO` names.
#[test]
fn saved_scenarios() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios");
    let files: Vec<PathBuf> = match std::env::var_os("SQUALL_TEST_SCENARIO") {
        Some(file) => vec![file.into()],
        None => std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect(),
    };
    assert!(!files.is_empty());
    let mut failures = Vec::new();
    for file in files {
        let report = simulation::run(&Scenario::read(&file).unwrap());
        println!("{}\n{}\n", file.display(), report.trace.join("\n"));
        failures.extend(report.violation.map(|violation| format!("{}: {violation}", file.display())));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Tries consecutive seeds for `SQUALL_TEST_MINUTES`, from `SQUALL_TEST_SEED` or a random one.
#[test]
#[ignore = "runs for minutes: make safeguards"]
fn new_seeds() {
    let end = Instant::now() + Duration::from_secs(60 * number("SQUALL_TEST_MINUTES").unwrap_or(1));
    let first = number("SQUALL_TEST_SEED").unwrap_or_else(|| rand::random::<u32>().into());
    println!("SQUALL_TEST_SEED={first}");
    let mut search = Search::default();
    for seed in first..=u64::MAX {
        search.try_seed(seed);
        if Instant::now() >= end {
            break;
        }
    }
    println!("{search}");
    assert!(search.is_clean(), "some seeds failed");
}
