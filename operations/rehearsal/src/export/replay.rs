//! Finds the simplest test that repeats a recording.

use std::collections::{BTreeMap, BTreeSet};

use api::test_files::{ExpectedInputs, MockExecution, TestDatastore, WorkflowTest};
use budget::Budget;
use expr::KeyRequest;
use model::resource::to_object;
use model::schema::MASK;
use model::{Object, Status};
use pycompat::yaml::Style;
use serde_json::{Value, json};
use workflow::orquesta::COMMANDS;

use super::recording::{RecordedChild, Recording};
use crate::compare::ANY;
use crate::environment::TestKeys;
use crate::pack::MAX_FILE_BYTES;
use crate::workflows::{Rehearsal, TestedWorkflow};
use crate::{InstalledWorkflow, Result, test_file};

pub(super) enum ReplayOutcome {
    /// The workflow reads keys that the datastore of the test lacks.
    MissingKeys(Vec<KeyRequest>),
    Test {
        text: String,
        warnings: Vec<String>,
    },
}

/// A test, and the ways in which it differs from the recording.
struct Candidate {
    test: WorkflowTest,
    /// Other actions run, or the workflow ends with another status.
    has_diverged: bool,
    /// Paths of the values that differ.
    unchecked: BTreeSet<String>,
}

/// `keys` has null for those that don't exist.
pub(super) fn replay(
    installed: &InstalledWorkflow,
    recording: &Recording,
    keys: &TestDatastore,
) -> Result<ReplayOutcome> {
    let mut workflow = TestedWorkflow::new(&installed.pack, &installed.file, &installed.definition)?;
    let fits = |mock: &MockExecution| {
        workflow.task(&mock.task_id).is_ok_and(|task| task.with.is_some() == mock.item_id.is_some())
    };
    let children: Vec<&RecordedChild> = recording.children.iter().filter(|child| fits(&child.mock)).collect();
    let mut candidates = Vec::new();
    for (is_ordered, is_untrusted) in [(false, false), (false, true), (true, false), (true, true)] {
        let mocks = children.iter().map(|child| match is_ordered {
            true => child.mock.clone(),
            false => MockExecution { order: None, route: None, ..child.mock.clone() },
        });
        let test = WorkflowTest {
            datastore: (keys.system.is_some() || keys.user.is_some()).then(|| keys.clone()),
            untrusted: is_untrusted.then_some(true),
            mock_action_executions: Some(mocks.collect()),
            ..recording.test.clone()
        };
        let keys = TestKeys::for_workflow(&installed.pack, Some(keys), &test);
        let rehearsal = Budget::transient(|| workflow.rehearse(&installed.pack, &test, &keys));
        let missing = keys.missing();
        if !missing.is_empty() {
            return Ok(ReplayOutcome::MissingKeys(missing));
        }
        let candidate = rehearsal.map(|rehearsal| Candidate::new(test, &rehearsal, recording, &children));
        let is_exact = candidate.as_ref().is_ok_and(|candidate| candidate.distance() == (false, 0));
        candidates.push(candidate);
        if is_exact {
            break;
        }
    }
    candidates.sort_by_key(|candidate| candidate.as_ref().map(Candidate::distance).map_err(drop));
    let best = candidates.swap_remove(0).map_err(|error| format!("The execution can't be replayed: {error}"))?;
    let text = Style { width: 120, allow_unicode: true, ..Style::default() }.write(&json!(best.test));
    if text.len() > MAX_FILE_BYTES {
        return Err(format!("The test would be larger than the limit of {} MiB.", MAX_FILE_BYTES >> 20));
    }
    let mut warnings = best.warnings();
    if !workflow.check(&installed.pack, &test_file::parse(test_file::load(&text)?)?)?.is_empty() {
        warnings.push("The test doesn't always pass, because the workflow uses random values.".to_owned());
    }
    Ok(ReplayOutcome::Test { text, warnings })
}

impl Candidate {
    /// Adds the expectations to a test, whose mocks are those of `children`.
    fn new(test: WorkflowTest, rehearsal: &Rehearsal, recording: &Recording, children: &[&RecordedChild]) -> Self {
        let state = rehearsal.conductor.state();
        let status = Status::parse(&state.status.to_string());
        let has_diverged = status != Some(recording.status)
            || rehearsal.used_mocks.len() != recording.children.len()
            || rehearsal.calls.iter().any(|call| call.mock.is_none());
        let mut candidate = Self { test, has_diverged, unchecked: BTreeSet::new() };
        let mut inputs: BTreeMap<String, Vec<Object>> = BTreeMap::new();
        for call in &rehearsal.calls {
            let recorded = call.mock.map(|mock| &children[mock].parameters);
            let common = recorded.map(|recorded| to_object(&candidate.common(&call.task, &call.input, recorded)));
            inputs.entry(call.task.to_string()).or_default().push(common.unwrap_or_default());
        }
        inputs.retain(|_, each| each.iter().any(|input| !input.is_empty()));
        let inputs = inputs.into_iter().map(|(task, each)| match <[Object; 1]>::try_from(each) {
            Ok([only]) => (task, ExpectedInputs::Every(only)),
            Err(each) => (task, ExpectedInputs::Each(each)),
        });
        let output = rehearsal.output().map(|output| candidate.common("output", &json!(output), &recording.output));
        let tasks = state.tasks.iter().filter(|task| !COMMANDS.contains(&&*task.id));
        let test = &mut candidate.test;
        test.expected_task_sequence = Some(tasks.map(|task| task.id.to_string()).collect());
        test.expected_task_inputs = Some(inputs.collect());
        test.expected_workflow_status = status;
        test.expected_output = output.as_ref().map(to_object);
        let failed_tasks = state.errors.iter().map(|error| match &error.task_id {
            Some(task) => to_object(&json!({ "task_id": task })),
            None => to_object(&json!({ "message": ANY })),
        });
        test.expected_errors = state.status.is_abended().then(|| failed_tasks.collect());
        candidate
    }

    /// Returns a value of the replay, with a wildcard wherever the recording has another one.
    fn common(&mut self, path: &str, replayed: &Value, recorded: &Value) -> Value {
        match (replayed, recorded) {
            (Value::Object(fields), Value::Object(_)) => fields
                .iter()
                .map(|(name, field)| (name.clone(), self.common(&format!("{path}.{name}"), field, &recorded[name])))
                .collect(),
            (Value::Array(items), Value::Array(others)) if items.len() == others.len() => {
                items.iter().zip(others).map(|(item, other)| self.common(path, item, other)).collect()
            }
            // The parameters of an execution are cast to their types.
            _ if pycompat::to_str(replayed) == pycompat::to_str(recorded) => replayed.clone(),
            (_, Value::String(text)) if text.contains(MASK) => ANY.into(),
            _ => {
                self.unchecked.insert(path.to_owned());
                ANY.into()
            }
        }
    }

    fn distance(&self) -> (bool, usize) {
        (self.has_diverged, self.unchecked.len())
    }

    fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.has_diverged {
            let text = "The test takes a different path than the execution, so review its expectations. The workflow or \
                        a datastore key may have changed, a condition may depend on a secret, or the execution was \
                        interrupted.";
            warnings.push(text.to_owned());
        }
        if !self.unchecked.is_empty() {
            let paths = Vec::from_iter(self.unchecked.iter().map(String::as_str)).join(", ");
            warnings.push(format!("These values differ from the execution's, so the test accepts any: {paths}."));
        }
        warnings
    }
}
