//! Runs the test files of a pack, and adds up what they cover.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use api::test_files::{RULE_TESTS, WorkflowTest};
use api::workflow_tests::{TestFailure, TestResult, TestStatus, WorkflowCoverage};
use budget::Budget;
use model::{Object, WorkflowLanguage};
use serde_json::Value;

use crate::compare::failure;
use crate::pack::{entry_file, normalize};
use crate::workflows::TestedWorkflow;
use crate::{Result, TestedPack, rules, test_file};

/// The tests of a pack. The methods block.
#[derive(Debug)]
pub struct Suite<'a> {
    pack: &'a TestedPack,
    /// The definitions that were read, by path.
    workflows: BTreeMap<String, Result<TestedWorkflow>>,
    /// Path of the only workflow whose tests run.
    only: Option<&'a str>,
}

impl<'a> Suite<'a> {
    pub const fn new(pack: &'a TestedPack) -> Self {
        Self { pack, workflows: BTreeMap::new(), only: None }
    }

    /// Creates a suite that runs only the tests of one workflow, with this text instead of its file.
    pub(crate) fn for_workflow(pack: &'a TestedPack, file: &'a str, definition: &str) -> Self {
        let workflows = BTreeMap::from([(file.to_owned(), TestedWorkflow::new(pack, file, definition))]);
        Self { pack, workflows, only: Some(file) }
    }

    /// Runs a test by its path in the pack. Returns `None` if the file is not a test of this suite.
    pub fn run(&mut self, file: &str) -> Option<TestResult> {
        let (began, mut description) = (Instant::now(), None);
        let attempt = || {
            let fields = test_file::load(&self.pack.read_text(file)?)?;
            description = fields.get("description").and_then(Value::as_str).map(str::to_owned);
            self.includes(&fields).then(|| self.check(file, fields)).transpose()
        };
        // A workflow that fails on a limit must not pass for one that fails as expected.
        let (status, failures) = match Budget::transient(|| Budget::observe(attempt)) {
            (_, Some(limit)) => (TestStatus::Error, vec![failure(limit.to_string())]),
            (Err(reason), _) => (TestStatus::Error, vec![failure(reason)]),
            (Ok(None), _) => return None,
            (Ok(Some(failures)), _) if failures.is_empty() => (TestStatus::Passed, failures),
            (Ok(Some(failures)), _) => (TestStatus::Failed, failures),
        };
        let elapsed_seconds = began.elapsed().as_secs_f64();
        Some(TestResult { file: file.to_owned(), description, status, failures, elapsed_seconds })
    }

    /// A test of a workflow that doesn't exist is in every suite, so that its error is seen.
    fn includes(&self, fields: &Object) -> bool {
        let named = fields.get("workflow").and_then(Value::as_str).map(normalize);
        let is_other = |(only, named): (&str, String)| only != named && self.pack.read_text(&named).is_ok();
        test_file::is_test(fields) && !self.only.zip(named).is_some_and(is_other)
    }

    fn check(&mut self, file: &str, fields: Object) -> Result<Vec<TestFailure>> {
        let pack = self.pack;
        if file.starts_with(RULE_TESTS) {
            return rules::check(pack, &test_file::parse(fields)?);
        }
        let test: WorkflowTest = test_file::parse(fields)?;
        self.workflow(&test.workflow).map_err(|error| format!("workflow: {error}"))?.check(pack, &test)
    }

    fn workflow(&mut self, file: &str) -> Result<&mut TestedWorkflow> {
        let read = match self.workflows.entry(normalize(file)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let read = TestedWorkflow::new(self.pack, new.key(), &self.pack.read_text(file)?);
                new.insert(read)
            }
        };
        read.as_mut().map_err(|error| error.clone())
    }

    /// Returns the paths of the pack's Orquesta workflows, including those that no test names.
    pub fn workflow_files(&self) -> BTreeSet<String> {
        let actions = self.pack.actions.values().map(|plan| &*plan.action);
        let runner = WorkflowLanguage::Orquesta.runner_type();
        let own = actions.filter(|action| action.pack == self.pack.name() && action.runner_type == runner);
        own.map(entry_file).chain(self.workflows.keys().cloned()).collect()
    }

    /// Returns what the tests so far have reached of a workflow; `None` if its definition is invalid.
    pub fn coverage(&mut self, file: &str) -> Option<WorkflowCoverage> {
        self.workflow(file).ok()?.coverage()
    }
}
