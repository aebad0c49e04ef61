//! A second, smaller model on the same [node](crate::node): no login to a protected host happens without consent.
//!
//! A [`scenario`] is three workflows and a list of steps. Its [`trial`] writes down a [`history`] of what administrators
//! and approvers did, and of the logins that the hosts saw. The [`oracle`] judges only that history.

mod files;
mod generate;
mod history;
mod oracle;
mod scenario;
mod steps;
mod trial;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use self::generate::generate;
use self::history::Event;
use self::scenario::{PolicyName, Protection, Scenario};
use self::trial::Report;
use crate::number;

/// Chosen to reach all situations with few scenarios.
const FIXED_SEEDS: [u64; 4] = [1, 13, 50, 0];
const SITUATIONS: [&str; 17] = [
    "approved login",
    "approved login in a re-run",
    "approved login in a retry",
    "approved login through an offer",
    "approved login to a host that joined the group during the run",
    "approved login after the loss of the node",
    "approved login under a policy that is newer than the run",
    "approved login to a computed host",
    "approved login to a plain address",
    "approved login of a draft",
    "approved login of an edited re-run",
    "exempt login",
    "login of a cleanup",
    "login after a window has opened",
    "question about further hosts",
    "question during the run",
    "rejection",
];

/// The number of times that each situation has occurred.
type Counts = BTreeMap<String, usize>;

/// Returns `false` if the scenario of a seed has failed. It is then shrunk and printed.
fn try_seed(seed: u64, counts: &mut Counts) -> bool {
    let mut scenario = generate(seed);
    let mut report = trial::run(&scenario);
    if std::env::var_os("SQUALL_TEST_TRACE").is_some() {
        println!("seed {seed}: {scenario}\n{}\nreached: {:?}", report.trace.join("\n"), report.situations);
    }
    for situation in &report.situations {
        *counts.entry(situation.clone()).or_default() += 1;
    }
    let Some(check) = report.violation.as_ref().map(|violation| violation.check) else { return true };
    if number("SQUALL_TEST_SHRINK") != Some(0) {
        scenario = scenario.shrunk(|candidate| {
            let tried = trial::run(candidate);
            let fails = tried.violation.as_ref().is_some_and(|violation| violation.check == check);
            if fails {
                report = tried;
            }
            fails
        });
    }
    println!("seed {seed} fails {check}: {scenario}\n{}\n", report.trace.join("\n"));
    false
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("protection")
}

fn replay(file: &Path) -> Report {
    let report = trial::run(&Scenario::read(file).unwrap_or_else(|error| panic!("{}: {error}", file.display())));
    println!("{}\n{}\n", file.display(), report.trace.join("\n"));
    report
}

#[test]
fn fixed_seeds() {
    let mut counts = Counts::new();
    for seed in FIXED_SEEDS {
        assert!(try_seed(seed, &mut counts), "seed {seed} has failed");
    }
    println!("{counts:#?}");
    for situation in SITUATIONS {
        assert!(counts.contains_key(situation), "no {situation}");
    }
}

/// Replays the files in `protection/`, or the one that `SQUALL_TEST_SCENARIO` names.
#[test]
fn written_scenarios() {
    let files: Vec<PathBuf> = match std::env::var_os("SQUALL_TEST_SCENARIO") {
        Some(file) => vec![file.into()],
        None => std::fs::read_dir(folder()).unwrap().map(|entry| entry.unwrap().path()).collect(),
    };
    assert!(!files.is_empty());
    let failure = |file: &PathBuf| Some(format!("{}: {}", file.display(), replay(file).violation?));
    let failures = Vec::from_iter(files.iter().filter_map(failure));
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Alters a real history in ways that a faulty node could have caused, and expects the oracle to reject each result.
#[test]
fn oracle_rejects_falsified_histories() {
    let Report { history, violation, .. } = replay(&folder().join("cleanup.yaml"));
    assert!(violation.is_none(), "{violation:?}");
    let find = |is_it: fn(&Event) -> bool| history.iter().position(is_it).unwrap();
    let asked = find(|event| matches!(event, Event::Asked(_)));
    let approved = find(|event| matches!(event, Event::Decided { .. }));
    let first = find(|event| matches!(event, Event::Login(login) if login.host == "p1"));
    let cleanup = find(|event| matches!(event, Event::Login(login) if login.is_cleanup));
    let failed_check = |falsify: &dyn Fn(&mut Vec<Event>)| {
        let mut falsified = history.clone();
        falsify(&mut falsified);
        let mut oracle = oracle::Oracle::default();
        let error = falsified.iter().try_for_each(|event| oracle.observe(event)).expect_err("a violation");
        crate::checks::Violation::from_error(error).check
    };
    let with_login = |at: usize, change: fn(&mut history::Login)| {
        failed_check(&|events| {
            let Event::Login(login) = &mut events[at] else { panic!("no login") };
            change(login);
        })
    };
    let with_decision = |change: fn(&mut history::Question, &mut bool)| {
        failed_check(&|events| {
            let Event::Decided { question, is_approved } = &mut events[approved] else { panic!("no decision") };
            change(question, is_approved);
        })
    };
    assert_eq!(failed_check(&|events| events.swap(approved, first)), "login-has-consent");
    assert_eq!(with_decision(|_, is_approved| *is_approved = false), "login-has-consent");
    assert_eq!(with_decision(|question, _| question.hosts.retain(|host| host != "p1")), "login-has-consent");
    assert_eq!(with_decision(|question, _| question.run += 1), "login-has-consent");
    assert_eq!(with_decision(|question, _| question.policy = PolicyName::Host), "login-has-consent");
    assert_eq!(with_login(cleanup, |login| login.host = "p2".to_owned()), "cleanup-returns-to-used-hosts");
    assert_eq!(failed_check(&|events| events.insert(first, events[asked].clone())), "asks-once");
    let closed =
        Event::Policy(PolicyName::Window, Some(Protection { policy: PolicyName::Window, ..Protection::default() }));
    assert_eq!(failed_check(&|events| events.insert(first, closed.clone())), "login-in-window");
}

/// Tries consecutive seeds for `SQUALL_TEST_MINUTES`, from `SQUALL_TEST_SEED` or a random one.
#[test]
#[ignore = "runs for minutes: make safeguards"]
fn new_seeds() {
    let end = Instant::now() + Duration::from_secs(60 * number("SQUALL_TEST_MINUTES").unwrap_or(1));
    let first = number("SQUALL_TEST_SEED").unwrap_or_else(|| rand::random::<u32>().into());
    println!("SQUALL_TEST_SEED={first}");
    let mut counts = Counts::new();
    let seeds = (first..).take_while(|seed| *seed == first || Instant::now() < end);
    let failed = Vec::from_iter(seeds.filter(|seed| !try_seed(*seed, &mut counts)));
    println!("{counts:#?}");
    assert!(failed.is_empty(), "these seeds have failed: {failed:?}");
}
