//! Runs the scenarios of seeds, saves those that fail, and shrinks the first ones for each check.

use std::collections::BTreeMap;
use std::fmt;

use crate::scenario::{Scenario, generate, shrink};
use crate::simulation::{self, Report};

/// Shrinking takes about as long as 100 scenarios.
const SHRUNK_PER_CHECK: u64 = 2;

#[derive(Default)]
pub struct Search {
    scenarios: u64,
    reached: BTreeMap<String, u64>,
    /// By check.
    failed_seeds: BTreeMap<&'static str, Vec<u64>>,
}

impl Search {
    pub fn try_seed(&mut self, seed: u64) {
        let scenario = generate(seed);
        let report = simulation::run(&scenario);
        if std::env::var_os("SQUALL_TEST_TRACE").is_some() {
            println!("{scenario}{}", report.trace.join("\n"));
        }
        self.scenarios += 1;
        for situation in &report.reached {
            *self.reached.entry(situation.clone()).or_default() += 1;
        }
        let Some(violation) = &report.violation else { return };
        println!("seed {seed}: {violation}");
        let check = violation.check;
        let seeds = self.failed_seeds.entry(check).or_default();
        seeds.push(seed);
        let shrinks = seeds.len() as u64 <= crate::number("SQUALL_TEST_SHRINK").unwrap_or(SHRUNK_PER_CHECK);
        save(seed, check, scenario, report, shrinks);
    }

    pub fn is_clean(&self) -> bool {
        self.failed_seeds.is_empty()
    }

    pub fn has_reached(&self, situation: &str) -> bool {
        self.reached.contains_key(situation)
    }
}

fn save(seed: u64, check: &str, mut scenario: Scenario, mut report: Report, shrinks: bool) {
    scenario.steps = report.effective_steps.clone();
    if shrinks {
        scenario = shrink(scenario, |candidate| {
            let tried = simulation::run(candidate);
            let fails = tried.violation.as_ref().is_some_and(|violation| violation.check == check);
            if fails {
                report = tried;
            }
            fails
        });
    }
    println!("{scenario}{}", report.trace.join("\n"));
    let file = format!("{}/{check}-{seed}.yaml", env!("CARGO_TARGET_TMPDIR"));
    match std::fs::write(&file, scenario.to_string()) {
        Ok(()) => println!("To replay it, run the test saved_scenarios with SQUALL_TEST_SCENARIO={file}\n"),
        Err(error) => println!("can't write {file}: {error}\n"),
    }
}

impl fmt::Display for Search {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:>7} scenarios", self.scenarios)?;
        self.reached.iter().try_for_each(|(situation, count)| writeln!(f, "{count:>7} {situation}"))?;
        self.failed_seeds.iter().try_for_each(|(check, seeds)| writeln!(f, "{check} failed for the seeds {seeds:?}"))
    }
}
