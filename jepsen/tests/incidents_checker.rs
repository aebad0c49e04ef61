//! The checker of the workload `alerts` accepts correct histories, and rejects each kind of falsified one.

use std::collections::BTreeSet;

use jepsen::checker::Record;
use jepsen::checker::incidents::{Delivery, IncidentsRecord, JobRun, MessageKind, RunName, check};
use jepsen::history::{Operation, Outcome};
use model::Status;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

const OPEN: &str = "open-alerts-are-failing-jobs";
const ORDER: &str = "alerts-arrive-in-order";
const REPORTED: &str = "failures-are-reported";

fn add_run(record: &mut IncidentsRecord, job: &str, status: Status) {
    let number = record.runs.iter().filter(|run| run.name.job == job).count();
    let name = RunName { job: job.to_owned(), number };
    let started = 10 * record.runs.len() as i64;
    record.events.push(Operation { client: 0, call: name.clone(), started, ended: started, outcome: Outcome::Ok(202) });
    record.runs.push(JobRun { id: name.to_string(), name, status, started, ended: Some(started + 1) });
}

fn message(job: &str, kind: MessageKind, incident: usize) -> Delivery {
    let id = format!("{job} {kind:?} {incident}");
    Delivery { at: 0, id, kind, incident: Some(format!("{job} {incident}")), job: job.to_owned(), is_accepted: true }
}

/// Returns the history of one job. Its runs succeed (`s`), fail (`f`), are abandoned (`a`) or still running (`r`). `+1` opens
/// incident 1 and `-1` closes it. A further character gives the message another id, and `!` also has it refused.
fn history(runs: &str, messages: &str) -> IncidentsRecord {
    let mut record = IncidentsRecord::default();
    for run in runs.chars() {
        let status = match run {
            's' => Status::Succeeded,
            'f' => Status::Failed,
            'a' => Status::Abandoned,
            _ => Status::Running,
        };
        add_run(&mut record, "job", status);
    }
    for word in messages.split_whitespace() {
        let kind = if word.starts_with('+') { MessageKind::Failed } else { MessageKind::Recovered };
        let sent = message("job", kind, word[1..2].parse().unwrap());
        record.deliveries.push(Delivery { id: word.to_owned(), is_accepted: !word.ends_with('!'), ..sent });
    }
    record
}

fn violated(record: &IncidentsRecord) -> Vec<String> {
    check(record).into_iter().map(|violation| violation.guarantee).collect()
}

#[test]
fn open_alerts_are_compared_with_the_last_run() {
    for (runs, messages, expected) in [
        ("f", "+1! +1 +1", &[][..]),
        ("fas", "+1 -1 +1", &[]),
        ("fsa", "+1 +2 -1", &[]),
        // The second failure may overtake the success.
        ("fsf", "+1", &[]),
        ("f", "+1!", &[REPORTED, OPEN]),
        ("fs", "", &[REPORTED]),
        ("s", "+1 -1", &[REPORTED]),
        ("fs", "+1 -1!", &[OPEN]),
        ("fsf", "+1 -1", &[OPEN]),
        ("fsf", "+1 +2", &[OPEN]),
        ("fs", "-1 +1", &[ORDER, OPEN]),
        ("ff", "+1 +1b", &[ORDER]),
        ("fsf", "+1 -1 +1b", &[ORDER]),
        ("r", "", &["executions-complete"]),
    ] {
        assert_eq!(violated(&history(runs, messages)), expected, "{runs}: {messages}");
    }
}

#[test]
fn job_whose_runs_a_clock_has_reordered_needs_only_an_alert() {
    for (messages, expected) in [("+1", &[][..]), ("", &[REPORTED])] {
        let mut record = history("fs", messages);
        record.runs[0].ended = Some(100);
        assert_eq!(violated(&record), expected);
    }
}

#[test]
fn end_state_must_be_mixed() {
    for record in [history("f", "+1"), history("fs", "+1 -1")] {
        assert_eq!(Record::Alerts(record).check()[0].guarantee, "workloads-have-results");
    }
}

/// Returns a correct history, in which attempts are refused, and copies arrive at any later time.
fn correct_history(rng: &mut StdRng) -> IncidentsRecord {
    let mut record = IncidentsRecord::default();
    for number in 0..rng.random_range(2..6) {
        let job = number.to_string();
        let runs = rng.random_range(2..6);
        let mut incident = None;
        for run in 0..runs {
            let fails = if run + 1 == runs { number % 2 == 0 } else { run == 0 || rng.random_bool(0.5) };
            add_run(&mut record, &job, if fails { Status::Failed } else { Status::Succeeded });
            let sent = match (fails, incident) {
                (true, None) => message(&job, MessageKind::Failed, *incident.insert(run)),
                (false, Some(open)) => {
                    incident = None;
                    message(&job, MessageKind::Recovered, open)
                }
                _ => continue,
            };
            record.deliveries.extend(rng.random_bool(0.3).then(|| Delivery { is_accepted: false, ..sent.clone() }));
            record.deliveries.push(sent);
            let copy = record.deliveries[rng.random_range(0..record.deliveries.len())].clone();
            record.deliveries.extend(rng.random_bool(0.3).then_some(copy));
        }
    }
    record
}

#[test]
fn any_falsified_history_is_rejected() {
    for seed in 0..500 {
        let mut rng = StdRng::seed_from_u64(seed);
        let correct = correct_history(&mut rng);
        assert_eq!(Record::Alerts(correct.clone()).check(), [], "seed {seed}");
        let chosen = correct.deliveries[rng.random_range(0..correct.deliveries.len())].clone();
        let is_rejected = |falsify: &dyn Fn(&mut IncidentsRecord), guarantees: &[&str]| {
            let mut record = correct.clone();
            falsify(&mut record);
            let found = BTreeSet::from_iter(violated(&record));
            assert!(guarantees.iter().any(|name| found.contains(*name)), "seed {seed}: {found:?}, not {guarantees:?}");
        };
        is_rejected(&|record| record.deliveries.retain(|delivery| delivery.id != chosen.id), &[OPEN, ORDER]);
        is_rejected(&|record| record.deliveries.retain(|delivery| delivery.job != chosen.job), &[REPORTED]);
        let doubled = Delivery { id: "other".to_owned(), is_accepted: true, ..chosen.clone() };
        is_rejected(&|record| record.deliveries.push(doubled.clone()), &[ORDER]);
        is_rejected(&|record| record.deliveries.push(message(&chosen.job, MessageKind::Failed, 9)), &[OPEN]);
        is_rejected(&|record| record.deliveries.insert(0, message(&chosen.job, MessageKind::Recovered, 0)), &[ORDER]);
        is_rejected(&|record| add_run(record, "0", Status::Succeeded), &[OPEN]);
        is_rejected(&|record| add_run(record, "1", Status::Abandoned), &[OPEN]);
        is_rejected(&|record| record.runs.retain(|run| run.name.job != chosen.job), &["events-run-once"]);
        is_rejected(&|record| record.outbox.undelivered = 1, &["messages-are-delivered"]);
    }
}
