//! Runs recorded workflows and expressions: those in `tests/cases`, and those of the reference engine. A workflow's
//! case is a JSON file with a definition, the requests to the workflow, and the recorded results.

mod autopilot;
mod case;
mod compare;
mod datastore;
mod trace;

use std::path::Path;

use case::Case;
use datastore::Datastore;
use model::{Id, Timestamp};
use test_support::expressions;
use workflow::orquesta::{Document, Identity, inspect};

/// Recordings contain no ids, so any identity will do.
const IDENTITY: Identity = Identity { id: Id::from_bytes([0; 12]), created: Timestamp::from_micros(0) };

/// Cases whose order of events differs on purpose. Their final state doesn't.
const REORDERED: [&str; 1] = [
    // The reference starts a task at once, although it follows another task of the re-run.
    "rerun_two_named_one_downstream",
];

/// Runs a case and returns its differences from the recording.
fn run(case: &Case) -> Vec<String> {
    let mut differences = Vec::new();
    let document = match (Document::load(&case.definition), &case.expected.load_error) {
        (Ok(document), None) => document,
        (Err(_), Some(_)) => return differences,
        (Err(error), None) => return vec![format!("it can't be loaded: {error}")],
        (Ok(_), Some(error)) => return vec![format!("it was loaded; recorded: {error}")],
    };
    if case.kind != "trace" {
        let given: Vec<&str> =
            case.app_ctx.iter().map(String::as_str).chain(case.context.keys().map(String::as_str)).collect();
        let found = inspect(&document, &given);
        compare::inspection(&found, case.expected.inspection_errors.as_ref(), &mut differences);
        if case.kind == "inspect" || (!found.is_empty() && !case.run_despite_inspection) {
            return differences;
        }
    }
    let datastore = Datastore::new(&case.kv);
    if case.kind == "trace" {
        trace::run(case, &document, &datastore, &mut differences);
    } else {
        autopilot::run(case, &document, &datastore, &mut differences);
    }
    if REORDERED.contains(&case.name.as_str()) {
        differences.retain(|difference| !difference.starts_with("event "));
    }
    differences
}

/// Runs a directory of cases and returns their number.
fn all_pass(folder: &Path) -> usize {
    let mut files: Vec<_> =
        std::fs::read_dir(folder.join("workflows")).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == "json"));
    files.sort();
    let mut wrong: Vec<String> = Vec::new();
    for file in &files {
        let case: Case = serde_json::from_slice(&std::fs::read(file).unwrap())
            .unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        wrong.extend(run(&case).iter().map(|difference| format!("{}: {difference}", case.name)));
    }
    let (right, failed) = expressions::run(&folder.join("expressions"));
    let count = files.len() + right + failed.len();
    wrong.extend(failed);
    assert!(wrong.is_empty(), "{} differences:\n{}", wrong.len(), wrong.join("\n"));
    count
}

#[test]
fn own_cases() {
    assert!(all_pass(Path::new("tests/cases")) > 20);
}

#[test]
fn cases_of_the_reference() {
    let Some(shared) = reference::folder() else { return };
    assert!(all_pass(&shared.join("data/orquesta")) > 1_900);
}
