//! Tests of Orquesta workflows.

mod admission;
mod coverage;
mod driver;
mod expectations;
mod inquiries;
mod mocks;
mod parameters;
mod waits;

use std::collections::BTreeMap;
use std::sync::Arc;

use api::test_files::WorkflowTest;
use api::workflow_tests::{TestFailure, WorkflowCoverage};
use workflow::orquesta::{Document, InspectionFault, Program, Task, inspect};
use workflow::source::Source;

use self::coverage::Coverage;
pub(crate) use self::driver::Rehearsal;
use crate::compare::failure;
use crate::environment::TestKeys;
use crate::test_file::suggestion;
use crate::{Result, TestedPack};

/// Variables that every workflow gets.
const GIVEN_VARIABLES: [&str; 2] = ["st2", "parent"];

#[derive(Debug)]
pub(crate) struct TestedWorkflow {
    /// Path in the pack.
    file: String,
    program: Arc<Program>,
    /// Its nested lists of steps, by name.
    lists: BTreeMap<String, Arc<Program>>,
    faults: Vec<InspectionFault>,
    coverage: Coverage,
}

impl TestedWorkflow {
    pub fn new(pack: &TestedPack, file: &str, definition: &str) -> Result<Self> {
        let value = pycompat::yaml::load(definition).map_err(|error| format!("{file}: {error}"))?;
        if let Some(entry_point) = value["entry_point"].as_str() {
            return Err(format!("{file} is the metadata of an action. Did you mean \"actions/{entry_point}\"?"));
        }
        let (program, faults) = match Source::load(definition, None).map_err(|error| format!("{file}: {error}"))? {
            Source::Steps(steps) => {
                let document = steps.valid_steps(file, definition)?.translate(definition).with_file(file);
                (Program::from_document(&document), Vec::new())
            }
            Source::Orquesta(written) => {
                let document = Document::from_value(written).map_err(|error| format!("{file}: {error}"))?;
                (Program::from_document(&document.with_behavior(pack.behavior)), inspect(&document, &GIVEN_VARIABLES))
            }
            Source::Chain(_) | Source::Mistral(_) => return Err(format!("{file} is not an Orquesta workflow")),
        };
        let list = |(name, task): (&String, &Task)| {
            let document = task.step.as_ref()?.nested_list()?.with_file(file);
            Some((name.clone(), Program::from_document(&document)))
        };
        let lists = program.definition.tasks.iter().filter_map(list).collect();
        Ok(Self { file: file.to_owned(), program, lists, faults, coverage: Coverage::default() })
    }

    /// Runs a test, and returns the expectations that it doesn't meet.
    pub fn check(&mut self, pack: &TestedPack, test: &WorkflowTest) -> Result<Vec<TestFailure>> {
        if let Some(expected) = &test.expected_inspection_errors
            && expected.values().any(|errors| !errors.is_empty())
        {
            return Ok(expectations::check_inspection(expected, &self.faults));
        }
        let keys = TestKeys::for_workflow(pack, test.datastore.as_ref(), test);
        let rehearsal = self.rehearse(pack, test, &keys)?;
        rehearsal.lists.iter().chain([&rehearsal.conductor]).for_each(|conductor| self.coverage.add(conductor));
        for name in test.expected_task_inputs.iter().flat_map(|inputs| inputs.keys()) {
            self.task(name).map_err(|error| format!("expected_task_inputs: {error}"))?;
        }
        for name in test.expected_task_pools.iter().flat_map(|pools| pools.keys()) {
            self.task(name).map_err(|error| format!("expected_task_pools: {error}"))?;
        }
        let mut failures = expectations::check(test, &rehearsal);
        if !failures.is_empty() {
            failures.extend(keys.hint().map(failure));
        }
        Ok(failures)
    }

    /// Runs the workflow with a test's inputs and mocks until nothing can proceed.
    pub fn rehearse(&self, pack: &TestedPack, test: &WorkflowTest, keys: &TestKeys<'_>) -> Result<Rehearsal> {
        if self.faults.is_empty() {
            let rehearsal = driver::run(pack, self, test, keys);
            return keys.groups.require_complete().and(rehearsal);
        }
        let line = |fault: &InspectionFault| match &fault.spec_path {
            Some(place) => format!("\n  {place}: {}", fault.message),
            None => format!("\n  {}", fault.message),
        };
        Err(format!("{} is invalid:{}", self.file, self.faults.iter().map(line).collect::<String>()))
    }

    /// Returns a task, or a step of a nested list.
    pub fn task(&self, name: &str) -> Result<&Task> {
        let all = || std::iter::once(&self.program).chain(self.lists.values()).map(|program| &program.definition.tasks);
        let advice = || suggestion(name, all().flat_map(BTreeMap::keys).map(String::as_str));
        all()
            .find_map(|tasks| tasks.get(name))
            .ok_or_else(|| format!("the workflow has no task \"{name}\".{}", advice()))
    }

    /// Returns `true` if a task has items, or is a step of a nested list that has.
    fn has_items(&self, name: &str) -> Result<bool> {
        let around = self.lists.iter().find(|(_, list)| list.definition.tasks.contains_key(name));
        Ok(self.task(name)?.with.is_some()
            || around.is_some_and(|(list, _)| self.program.definition.tasks[list].with.is_some()))
    }

    /// Returns the nested lists that have a cleanup, and those of which a test names a step.
    fn detailed_lists(&self, test: &WorkflowTest) -> BTreeMap<&str, &Arc<Program>> {
        let mocked = test.mock_action_executions.iter().flatten().map(|mock| &mock.task_id);
        let inputs = test.expected_task_inputs.iter().flat_map(|inputs| inputs.keys());
        let pools = test.expected_task_pools.iter().flat_map(|pools| pools.keys());
        let named = Vec::from_iter(mocked.chain(inputs).chain(pools));
        let is_detailed = |list: &Program| {
            !list.definition.cleanup.is_empty() || named.iter().any(|name| list.definition.tasks.contains_key(*name))
        };
        self.lists.iter().filter(|(_, list)| is_detailed(list)).map(|(name, list)| (name.as_str(), list)).collect()
    }

    /// Returns `None` if the definition is invalid.
    pub fn coverage(&self) -> Option<WorkflowCoverage> {
        let lists = self.lists.values().filter(|list| !list.definition.cleanup.is_empty());
        let tasks = std::iter::once(&self.program).chain(lists).flat_map(|program| &program.definition.tasks);
        self.faults.is_empty().then(|| self.coverage.report(&tasks.collect()))
    }
}
