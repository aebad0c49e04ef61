//! Checks a rehearsal against the expectations of its test.

use std::collections::{BTreeMap, BTreeSet};

use api::test_files::{ExpectedInputs, WorkflowTest};
use api::workflow_tests::TestFailure;
use model::Object;
use serde_json::{Value, json};
use workflow::orquesta::{COMMANDS, Conductor, InspectionFault, Status, TaskState};

use super::Rehearsal;
use crate::compare::{compare, compare_listed, failure, keep_listed};

pub(super) fn check(test: &WorkflowTest, rehearsal: &Rehearsal) -> Vec<TestFailure> {
    let state = rehearsal.conductor.state();
    let status = test.expected_workflow_status.map_or(Status::Succeeded, Status::from);
    let mut failures = Vec::from_iter(compare("expected_workflow_status", &json!(status), json!(state.status)));
    if let Some(expected) = &test.expected_task_sequence {
        let [expected, actual] = task_names(expected, state.tasks.iter().filter(|task| !task.is_skipped));
        failures.extend(compare("expected_task_sequence", &expected.into(), actual.into()));
    }
    for (task, expected) in test.expected_task_inputs.iter().flatten() {
        failures.extend(check_inputs(task, expected, rehearsal));
    }
    for (task, expected) in test.expected_task_pools.iter().flatten() {
        let pools = rehearsal.calls.iter().filter(|call| *call.task == **task).map(|call| call.pool.clone());
        failures.extend(compare(&format!("expected_task_pools.{task}"), &json!(expected), pools.collect()));
    }
    if let Some(expected) = &test.expected_output {
        failures.extend(compare("expected_output", &json!(expected), rehearsal.output().unwrap_or_default().into()));
    }
    if let Some(expected) = &test.expected_errors {
        let errors = state.errors.iter().map(|error| json!(error)).collect();
        failures.extend(compare_listed("expected_errors", expected, errors));
    }
    if let Some(expected) = &test.expected_routes {
        failures.extend(compare("expected_routes", &json!(expected), json!(state.routes)));
    }
    if let Some(expected) = &test.expected_term_tasks {
        let [mut expected, mut actual] = task_names(expected, state.tasks.iter().filter(|task| task.term));
        expected.sort();
        actual.sort();
        failures.extend(compare("expected_term_tasks", &expected.into(), actual.into()));
    }
    // Orquesta accepts unused mocks. Its tests always have a sequence, which shows the tasks that ran.
    if test.expected_task_sequence.is_none() || !failures.is_empty() {
        let mocks = test.mock_action_executions.iter().flatten().enumerate();
        let unused = mocks.filter(|(index, _)| !rehearsal.used_mocks.contains(index));
        let unused: Vec<_> = unused.map(|(index, mock)| format!("[{index}] {}", mock.task_id)).collect();
        if !unused.is_empty() {
            failures.push(failure(format!("These mocks were never used: {}", unused.join(", "))));
        }
    }
    if !failures.is_empty() {
        failures.extend(explain(rehearsal).map(failure));
    }
    failures
}

/// Returns the expected and the actual names in one notation. Engine commands and routes count only if the expectation
/// has some.
fn task_names<'a>(expected: &[String], actual: impl Iterator<Item = &'a TaskState>) -> [Vec<String>; 2] {
    let routed = expected.iter().filter_map(|name| name.rsplit_once("__r"));
    let routed: Vec<&str> = routed.filter(|(_, route)| route.parse::<u32>().is_ok()).map(|(name, _)| name).collect();
    let listed: BTreeSet<&str> = expected.iter().map(String::as_str).chain(routed.iter().copied()).collect();
    let counted = actual.filter(|task| !COMMANDS.contains(&&*task.id) || listed.contains(&*task.id));
    let actual = counted.map(|task| match task.route {
        route @ 1.. if !routed.is_empty() => format!("{}__r{route}", task.id),
        _ => task.id.to_string(),
    });
    [expected.iter().map(|name| name.trim_end_matches("__r0").to_owned()).collect(), actual.collect()]
}

fn check_inputs(task: &str, expected: &ExpectedInputs, rehearsal: &Rehearsal) -> Option<TestFailure> {
    let field = format!("expected_task_inputs.{task}");
    let calls = rehearsal.calls.iter().filter(|call| *call.task == *task);
    let inputs: Vec<Value> = calls.map(|call| call.input.clone()).collect();
    match expected {
        ExpectedInputs::Each(expected) => compare_listed(&field, expected, inputs),
        ExpectedInputs::Every(_) if inputs.is_empty() => Some(failure(format!("{field}: the task ran no action"))),
        ExpectedInputs::Every(expected) => inputs.into_iter().find_map(|mut input| {
            keep_listed(expected, &mut input);
            compare(&field, &json!(expected), input)
        }),
    }
}

/// Returns the reasons why a workflow has failed or waits.
fn explain(rehearsal: &Rehearsal) -> Option<String> {
    let state = rehearsal.conductor.state();
    let all = || rehearsal.lists.iter().map(Conductor::state).chain([state]);
    if let Some(task) =
        all().flat_map(|state| &state.tasks).find(|task| task.status.is_held()).filter(|_| !state.status.is_abended())
    {
        return Some(format!("The task \"{}\" waits for a response. Add a mock with \"response\" for it.", task.id));
    }
    let mut text = state.status.is_abended().then(|| "The workflow's errors:".to_owned())?;
    for error in all().flat_map(|state| &state.errors) {
        let task = error.task_id.as_ref().map(|task| format!("{task}: ")).unwrap_or_default();
        text.push_str(&format!("\n  {task}{}", error.message));
        text.extend(json!(error)["result"]["error"].as_str().map(|reason| format!(" {reason}")));
    }
    let unmocked: BTreeSet<&str> =
        rehearsal.calls.iter().filter(|call| call.mock.is_none()).map(|call| &*call.task).collect();
    if !unmocked.is_empty() {
        text.push_str(&format!("\nThese tasks had no mock, and so no result: {}", Vec::from_iter(unmocked).join(", ")));
    }
    Some(text)
}

/// Compares the faults of a definition in Orquesta's own form: by category, and with the language as `type`.
pub(super) fn check_inspection(
    expected: &BTreeMap<String, Vec<Object>>,
    faults: &[InspectionFault],
) -> Vec<TestFailure> {
    let mut actual: BTreeMap<&str, Vec<Value>> = expected.keys().map(|name| (name.as_str(), Vec::new())).collect();
    for fault in faults {
        let category = match fault.kind {
            "expression" => "expressions",
            "semantic" => "semantics",
            other => other,
        };
        let mut shown = json!(fault);
        shown["type"] = fault.language.flatten().unwrap_or(fault.kind).into();
        actual.entry(category).or_default().push(shown);
    }
    let check = |(category, actual): (&str, Vec<Value>)| {
        let expected = expected.get(category).map(Vec::as_slice).unwrap_or_default();
        compare_listed(&format!("expected_inspection_errors.{category}"), expected, actual)
    };
    actual.into_iter().filter_map(check).collect()
}
