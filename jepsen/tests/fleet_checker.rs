//! The checker of the workload `fleet` accepts correct histories, with and without reboots, and rejects falsified ones.

use std::collections::{BTreeMap, BTreeSet};

use api::executions::{CellState, RowState};
use jepsen::checker::executions::FinalExecution;
use jepsen::checker::fleet::{
    Cell, FAILED, FleetRecord, HOST_DOWN, HOST_UP, Output, Rollout, Row, STARTED, SUCCEEDED, ScriptExecution, Step,
    check,
};
use jepsen::history::{Operation, Outcome};
use jepsen::ledger::Entry;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, IteratorRandom};
use rand::{RngExt, SeedableRng};
use serde_json::json;

const HOSTS: [&str; 4] = ["web1", "web2", "web3", "web4"];
const SEEDS: u64 = 50;

/// Writes the history of a Squall without defects, one rollout after the other.
struct Simulation {
    record: FleetRecord,
    rng: StdRng,
    now: i64,
    /// Probability that a script's host reboots.
    reboots: f64,
}

impl Simulation {
    fn run(seed: u64, reboots: f64) -> FleetRecord {
        let mut simulation = Self { record: FleetRecord::default(), rng: StdRng::seed_from_u64(seed), now: 0, reboots };
        (0..12).for_each(|number| simulation.roll_out(number));
        simulation.record
    }

    /// Lets ten seconds pass.
    const fn tick(&mut self) -> i64 {
        self.now += 1_000;
        self.now
    }

    fn write(&mut self, host: &str, event: &str, subject: &str) {
        let entry = Entry { event: event.to_owned(), subject: subject.to_owned(), at: self.tick() };
        self.record.ledgers.entry(host.to_owned()).or_default().push(entry);
    }

    /// Of three rollouts, the first is meant to succeed, the second to roll back, and the third is rejected.
    fn roll_out(&mut self, number: usize) {
        let hosts = Vec::from_iter(HOSTS.sample(&mut self.rng, 3).map(|host| (*host).to_owned()));
        let mut rollout = Rollout {
            key: number.to_string(),
            id: Some(number.to_string()),
            fails_on: hosts.choose(&mut self.rng).filter(|_| number % 3 == 1).cloned(),
            hosts,
            lines: 3,
            requested: self.tick(),
            ..Rollout::default()
        };
        let mut table = BTreeMap::new();
        for host in &rollout.hosts {
            table.insert(host.clone(), Row { state: RowState::NotStarted, cells: BTreeMap::new() });
        }
        let has_succeeded = if number % 3 == 2 {
            rollout.rejected = Some(self.tick());
            false
        } else {
            rollout.approved = Some(self.tick());
            self.change_hosts(&rollout, &mut table)
        };
        rollout.completed = Some(self.tick());
        rollout.table = Some(table);
        let status = if has_succeeded { "succeeded" } else { "failed" };
        let log = ["requested", "scheduled", "running", status].map(|status| json!({"status": status}));
        let execution = FinalExecution::from_api(&json!({"status": status, "log": log}));
        let outcome = Outcome::Ok(rollout.key.clone());
        let requested = &mut self.record.requested;
        requested.requests.push(Operation { client: 0, call: rollout.key.clone(), started: 0, ended: 0, outcome });
        requested.executions.insert(rollout.key.clone(), execution);
        self.record.rollouts.push(rollout);
    }

    fn change_hosts(&mut self, rollout: &Rollout, table: &mut BTreeMap<String, Row>) -> bool {
        let mut has_succeeded = true;
        for batch in [&rollout.hosts[..1], &rollout.hosts[1..]] {
            for host in batch {
                let row = table.get_mut(host).unwrap();
                has_succeeded &=
                    [Step::Install, Step::Check].into_iter().all(|step| self.step(rollout, host, step, row));
            }
            if !has_succeeded {
                break;
            }
        }
        for (host, row) in table.iter_mut().filter(|(_, row)| !has_succeeded && !row.cells.is_empty()) {
            self.step(rollout, host, Step::RollBack, row);
        }
        has_succeeded
    }

    /// Runs a script, and returns `true` if it has succeeded.
    fn step(&mut self, rollout: &Rollout, host: &str, step: Step, row: &mut Row) -> bool {
        let subject = rollout.subject(step);
        let mut log = rollout.output(step);
        let state = if self.rng.random_bool(self.reboots) {
            let has_started = self.rng.random_bool(0.5);
            if has_started {
                self.write(host, STARTED, &subject);
            }
            self.write(host, HOST_DOWN, host);
            self.write(host, HOST_UP, host);
            log = Output { stdout: if has_started { "out 1" } else { "" }.to_owned(), ..Output::default() };
            if has_started { CellState::Unknown } else { CellState::Failed }
        } else {
            let fails = step == Step::Check && rollout.fails_on.as_deref() == Some(host);
            self.write(host, STARTED, &subject);
            self.write(host, if fails { FAILED } else { SUCCEEDED }, &subject);
            if fails { CellState::Failed } else { CellState::Succeeded }
        };
        let result = Output { stdout: log.stdout.trim_end().to_owned(), stderr: log.stderr.trim_end().to_owned() };
        let execution = ScriptExecution { id: subject, status: state.label().to_owned(), result, log };
        row.cells.insert(step, Cell { state, cause: None, execution: Some(execution) });
        let row_state = match state {
            CellState::Failed => RowState::Failed,
            CellState::Unknown => RowState::Unknown,
            _ if step == Step::RollBack => RowState::RolledBack,
            _ => RowState::Succeeded,
        };
        row.state = row.state.min(row_state);
        state == CellState::Succeeded
    }
}

fn violated(record: &FleetRecord) -> BTreeSet<String> {
    check(record).into_iter().map(|violation| violation.guarantee).collect()
}

/// Fails unless each falsified history violates the guarantee.
fn is_rejected(guarantee: &str, reboots: f64, falsify: impl Fn(&mut FleetRecord, &mut StdRng)) {
    for seed in 0..SEEDS {
        let mut record = Simulation::run(seed, reboots);
        falsify(&mut record, &mut StdRng::seed_from_u64(seed));
        assert!(violated(&record).contains(guarantee), "seed {seed}: {:#?}", check(&record));
    }
}

fn rows(record: &mut FleetRecord) -> impl Iterator<Item = &mut Row> {
    record.rollouts.iter_mut().flat_map(|rollout| rollout.table.as_mut().unwrap().values_mut())
}

fn any_cell<'a>(record: &'a mut FleetRecord, state: CellState, rng: &mut StdRng) -> &'a mut Cell {
    rows(record).flat_map(|row| row.cells.values_mut()).filter(|cell| cell.state == state).choose(rng).unwrap()
}

fn set_state(cell: &mut Cell, state: CellState) {
    cell.state = state;
    state.label().clone_into(&mut cell.execution.as_mut().unwrap().status);
}

/// Returns the host and the place of any entry with this event.
fn any_entry(record: &FleetRecord, event: &str, rng: &mut StdRng) -> (String, usize) {
    let mut found = Vec::new();
    for (host, ledger) in &record.ledgers {
        found
            .extend((0..ledger.len()).filter(|place| ledger[*place].event == event).map(|place| (host.clone(), place)));
    }
    found.choose(rng).unwrap().clone()
}

#[test]
fn correct_histories_are_accepted() {
    for seed in 0..SEEDS {
        for reboots in [0.0, 0.3] {
            let record = Simulation::run(seed, reboots);
            assert_eq!(check(&record), [], "seed {seed}");
        }
    }
}

#[test]
fn repeated_missing_and_stray_scripts_are_found() {
    is_rejected("scripts-run-once", 0.3, |record, rng| {
        let (host, place) = any_entry(record, STARTED, rng);
        let ledger = record.ledgers.get_mut(&host).unwrap();
        ledger.insert(place, ledger[place].clone());
    });
    is_rejected("scripts-run-once", 0.0, |record, rng| {
        let (host, place) = any_entry(record, SUCCEEDED, rng);
        record.ledgers.get_mut(&host).unwrap().drain(place - 1..=place);
    });
    // The first rollout succeeds, so it must not roll back anywhere.
    is_rejected("scripts-run-once", 0.0, |record, rng| {
        let first = &record.rollouts[0];
        let subject = first.subject(Step::RollBack);
        let entry = Entry { event: STARTED.to_owned(), subject, at: first.completed.unwrap() };
        record.ledgers.entry((*HOSTS.choose(rng).unwrap()).to_owned()).or_default().push(entry);
    });
}

#[test]
fn script_before_or_without_its_approval_is_found() {
    is_rejected("approvals-hold", 0.0, |record, _| record.rollouts[0].approved = None);
    is_rejected("approvals-hold", 0.0, |record, _| record.rollouts[0].approved = record.rollouts[0].completed);
}

#[test]
fn lost_and_repeated_output_is_found() {
    is_rejected("output-is-whole", 0.0, |record, rng| {
        let ScriptExecution { result, log, .. } =
            any_cell(record, CellState::Succeeded, rng).execution.as_mut().unwrap();
        let streams = [&mut result.stdout, &mut result.stderr, &mut log.stdout, &mut log.stderr];
        let stream = streams.into_iter().choose(rng).unwrap();
        let first_line = stream.split_inclusive('\n').next().unwrap().to_owned();
        *stream = stream.replacen(&first_line, &first_line.repeat(*[0, 2].choose(rng).unwrap()), 1);
    });
    is_rejected("output-is-whole", 0.6, |record, rng| {
        any_cell(record, CellState::Unknown, rng).execution.as_mut().unwrap().log.stdout.push_str("out 1");
    });
}

#[test]
fn overlapping_scripts_and_rollouts_are_found() {
    is_rejected("hosts-change-one-at-a-time", 0.0, |record, rng| {
        let ledger = record.ledgers.get_mut(record.rollouts[0].hosts.choose(rng).unwrap()).unwrap();
        ledger.swap(1, 2);
    });
    // The second rollout begins on a host while the first, which also has that host, still works on another one.
    is_rejected("hosts-change-one-at-a-time", 0.0, |record, _| {
        let second = &record.rollouts[1];
        let ledger = record.ledgers.get_mut(&second.hosts[0]).unwrap();
        let start = ledger.iter_mut().find(|entry| entry.subject == second.subject(Step::Install)).unwrap();
        start.at = record.rollouts[0].completed.unwrap() - 1_500;
    });
}

#[test]
fn rollout_that_no_node_accepted_is_found() {
    is_rejected("healthy-rollouts-succeed", 0.0, |record, _| {
        record.rollouts.push(Rollout { key: "refused".to_owned(), ..Rollout::default() });
    });
}

#[test]
fn failures_without_a_cause_on_the_host_are_found() {
    for state in [CellState::Failed, CellState::Unknown] {
        is_rejected("healthy-rollouts-succeed", 0.0, |record, rng| {
            set_state(any_cell(record, CellState::Succeeded, rng), state);
        });
    }
    is_rejected("healthy-rollouts-succeed", 0.0, |record, _| {
        "failed".clone_into(&mut record.requested.executions.get_mut("0").unwrap().status);
    });
    is_rejected("healthy-rollouts-succeed", 0.0, |record, _| record.rollouts[2].rejected = None);
}

#[test]
fn reboot_excuses_only_its_own_host_and_time() {
    let is_reboot = |entry: &Entry| [HOST_DOWN, HOST_UP].contains(&entry.event.as_str());
    is_rejected("healthy-rollouts-succeed", 0.6, |record, _| {
        let reboots = record.ledgers.values_mut().flat_map(|ledger| ledger.extract_if(.., |entry| is_reboot(entry)));
        let reboots = Vec::from_iter(reboots);
        record.ledgers.insert("web5".to_owned(), reboots);
    });
    is_rejected("healthy-rollouts-succeed", 0.6, |record, _| {
        record.ledgers.values_mut().flatten().filter(|entry| is_reboot(entry)).for_each(|entry| entry.at = 0);
    });
}

#[test]
fn script_that_a_reboot_has_cut_off_never_succeeds() {
    is_rejected("tables-agree-with-hosts", 0.6, |record, rng| {
        set_state(any_cell(record, CellState::Unknown, rng), CellState::Succeeded);
    });
}

#[test]
fn wrong_cells_rows_and_statuses_are_found() {
    is_rejected("tables-agree-with-hosts", 0.0, |record, rng| {
        set_state(any_cell(record, CellState::Failed, rng), CellState::Succeeded);
    });
    is_rejected("tables-agree-with-hosts", 0.0, |record, rng| {
        "abandoned".clone_into(&mut any_cell(record, CellState::Succeeded, rng).execution.as_mut().unwrap().status);
    });
    is_rejected("tables-agree-with-hosts", 0.3, |record, rng| {
        rows(record).filter(|row| row.state != RowState::Succeeded).choose(rng).unwrap().state = RowState::Succeeded;
    });
    is_rejected("tables-agree-with-hosts", 0.3, |record, rng| {
        record.rollouts.iter_mut().choose(rng).unwrap().table.as_mut().unwrap().pop_first();
    });
    is_rejected("tables-agree-with-hosts", 0.0, |record, _| {
        "succeeded".clone_into(&mut record.requested.executions.get_mut("1").unwrap().status);
    });
}
