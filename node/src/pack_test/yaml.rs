//! Selects and runs the YAML tests of a pack, and prints their results.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Error, Result, ensure};
use api::test_files::{RULE_TESTS, WORKFLOW_TESTS};
use api::workflow_tests::{MissedTransition, TestResult, TestStatus, WorkflowCoverage};
use model::{RunnerType, Timestamp};
use rehearsal::{Suite, TestedPack};

use crate::args::PackTestArguments;
use crate::command::print;
use crate::system_packs;

/// Returns the test files, or those that `only` names: a file or a folder, by the end of its path.
pub fn select(pack: &Path, only: Option<&str>) -> Result<Vec<String>> {
    let [workflows, rules] = [WORKFLOW_TESTS, RULE_TESTS].map(|folder| TestedPack::test_files(pack, folder));
    let mut files = [workflows.map_err(Error::msg)?, rules.map_err(Error::msg)?].concat();
    let Some(only) = only else { return warn_of_misplaced_tests(pack).map(|()| files) };
    let named = Path::new(only.trim_start_matches("./"));
    let is_named = |part: &Path| part.components().count() > 1 && pack.join(part).ends_with(named);
    files.retain(|file| Path::new(file).ancestors().any(is_named));
    let is_yaml = named.extension().is_some_and(|extension| extension == "yaml" || extension == "yml");
    ensure!(!is_yaml || !files.is_empty(), "there is no test {only} in {WORKFLOW_TESTS} or {RULE_TESTS}");
    Ok(files)
}

/// Names the files that look like tests, but don't run because they are in another folder.
fn warn_of_misplaced_tests(pack: &Path) -> Result<()> {
    let files = TestedPack::test_files(pack, "tests").unwrap_or_default();
    let is_placed = |file: &str| [WORKFLOW_TESTS, RULE_TESTS].iter().any(|folder| Path::new(file).starts_with(folder));
    for file in files.iter().filter(|file| !is_placed(file)) {
        let fields = content::pack_dir::read_object(&pack.join(file)).unwrap_or_default();
        for (field, folder) in [("workflow", WORKFLOW_TESTS), ("rule", RULE_TESTS)] {
            if fields.get(field).is_some_and(|path| path.is_string()) {
                print(&format!("Warning: {file} is skipped, because it is not in {folder}"))?;
            }
        }
    }
    Ok(())
}

pub fn run(path: &Path, files: &[String], arguments: &PackTestArguments) -> Result<Vec<TestResult>> {
    let pack = open(path)?;
    let (mut suite, mut results) = (Suite::new(&pack), Vec::new());
    for file in files {
        let Some(result) = suite.run(file) else {
            print(&format!("Warning: {file} is skipped, because it names no workflow or rule"))?;
            continue;
        };
        let label = match result.status {
            TestStatus::Passed => "PASS",
            TestStatus::Failed => "FAIL",
            TestStatus::Error => "ERROR",
        };
        let time = if arguments.timing { format!(" ({:.1} ms)", result.elapsed_seconds * 1e3) } else { String::new() };
        print(&format!("{label:<5} {file}{time}"))?;
        details(&result).lines().try_for_each(|line| print(&format!("      {line}")))?;
        results.push(result);
    }
    if arguments.coverage {
        for file in suite.workflow_files() {
            let text = suite.coverage(&file).map_or_else(|| "the definition is invalid".to_owned(), describe_coverage);
            print(&format!("\nCoverage of {file}: {text}"))?;
        }
    }
    Ok(results)
}

/// Reads a pack with its own actions and the bundled ones.
fn open(path: &Path) -> Result<TestedPack> {
    let mut pack = TestedPack::open(path).map_err(Error::msg)?;
    let runner = |declaration| RunnerType::from_declaration(declaration, Timestamp::default()).map(Arc::new);
    let runners = crate::run::runner_types().into_iter().map(runner).collect::<Result<Vec<_>, _>>()?;
    for (bundled, metadata) in system_packs::action_metadata() {
        if bundled != pack.name() {
            // Fails for an action whose runner this build lacks. Its parameters then aren't checked.
            let _ = pack.add_action(bundled, metadata, &runners);
        }
    }
    for error in pack.add_own_actions(&runners) {
        print(&format!("Warning: {error}"))?;
    }
    Ok(pack)
}

/// Returns the failures of a test, after its description.
pub fn details(result: &TestResult) -> String {
    let description = result.description.iter().filter(|_| !result.failures.is_empty());
    let failures = result.failures.iter().map(|failure| match &failure.diff {
        Some(diff) => format!("{} (- expected, + actual):\n{}\n", failure.message, diff.trim_end()),
        None => format!("{}\n", failure.message),
    });
    description.map(|text| format!("# {}\n", text.trim_end())).chain(failures).collect()
}

fn describe_coverage(coverage: WorkflowCoverage) -> String {
    let WorkflowCoverage { tasks, transitions, missed_tasks, missed_transitions } = coverage;
    let (run, taken) = (tasks - missed_tasks.len(), transitions - missed_transitions.len());
    let mut text = format!("{run} of {tasks} tasks, {taken} of {transitions} transitions");
    text.extend(missed_tasks.iter().map(|task| format!("\n  task not run: {task}")));
    for MissedTransition { task, when, targets, .. } in missed_transitions {
        let condition = when.map(|when| format!(" when {}", when.trim())).unwrap_or_default();
        text.push_str(&format!("\n  transition not taken: {task} -> {}{condition}", targets.join(", ")));
    }
    text
}

pub fn summary(results: &[TestResult]) -> String {
    let passed = results.iter().filter(|result| result.status == TestStatus::Passed).count();
    format!("\nWorkflow and rule tests: {passed} passed, {} failed", results.len() - passed)
}
