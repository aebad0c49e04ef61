//! The report of `--junit`, in the XML format that CI servers read.

use std::fs::File;
use std::path::Path;

use anyhow::{Context, Result};
use api::workflow_tests::{TestFailure, TestResult, TestStatus};

use super::python::PythonOutcome;
use super::yaml::details;

pub fn create(path: &Path) -> Result<File> {
    let created = path.parent().map_or(Ok(()), std::fs::create_dir_all).and_then(|()| File::create(path));
    created.with_context(|| format!("can't create {}", path.display()))
}

pub fn report(results: &[TestResult], python: Option<&Result<PythonOutcome>>) -> String {
    let suites = suite("workflows and rules", results) + &python.map(python_suite).unwrap_or_default();
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n{suites}</testsuites>\n")
}

/// Returns pytest's suite. Without one, all Python tests count as one.
fn python_suite(outcome: &Result<PythonOutcome>) -> String {
    if let Ok(PythonOutcome { report, .. }) = outcome
        && let Some(start) = report.find("<testsuite ")
    {
        return format!("{}\n", report[start..].trim_end().trim_end_matches("</testsuites>"));
    }
    let (status, message) = match outcome {
        Ok(PythonOutcome { code: 0, .. }) => (TestStatus::Passed, None),
        Ok(PythonOutcome { code, .. }) => (TestStatus::Failed, Some(format!("The tests exited with code {code}"))),
        Err(error) => (TestStatus::Error, Some(format!("{error:#}"))),
    };
    let failures = message.map(|message| TestFailure { message, diff: None }).into_iter().collect();
    let file = "tests/*.py".to_owned();
    suite("python", &[TestResult { file, description: None, status, failures, elapsed_seconds: 0.0 }])
}

fn suite(name: &str, results: &[TestResult]) -> String {
    let count = |status: TestStatus| results.iter().filter(|result| result.status == status).count();
    let (tests, failures, errors) = (results.len(), count(TestStatus::Failed), count(TestStatus::Error));
    let time = results.iter().fold(0.0_f64, |sum, result| sum + result.elapsed_seconds);
    let cases: String = results.iter().map(case).collect();
    let counts = format!(r#"tests="{tests}" failures="{failures}" errors="{errors}" skipped="0" time="{time:.3}""#);
    format!("<testsuite name=\"{name}\" {counts}>\n{cases}</testsuite>\n")
}

fn case(result: &TestResult) -> String {
    let file = escape(&result.file);
    let (folder, name) = file.rsplit_once('/').unwrap_or_default();
    let (class, time) = (folder.replace('/', "."), result.elapsed_seconds);
    let element = if result.status == TestStatus::Error { "error" } else { "failure" };
    let failure = result.failures.first().map(|first| {
        let message = escape(first.message.lines().next().unwrap_or_default());
        format!(r#"<{element} message="{message}">{}</{element}>"#, escape(&details(result)))
    });
    let attributes = format!(r#"classname="{class}" name="{name}" file="{file}" time="{time:.3}""#);
    format!("<testcase {attributes}>{}</testcase>\n", failure.unwrap_or_default())
}

/// Escapes markup, and replaces the characters that XML forbids.
fn escape(text: &str) -> String {
    let is_forbidden = |c: char| (c.is_control() && !matches!(c, '\n' | '\t')) || matches!(c, '\u{fffe}' | '\u{ffff}');
    let text = text.replace(is_forbidden, "\u{fffd}");
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
