//! Checks for tasks that run after `core.ask` or `core.approve` whatever the person answered.

use serde_json::Value;
use workflow::orquesta::{Definition, Transition};

use super::orquesta::named_tasks;
use crate::lint::code::{self, Notation};
use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;

/// Functions with which a condition can tell an approval from a rejection, or says that it means both.
const OUTCOME_FUNCTIONS: [&str; 6] = ["succeeded(", "failed(", "completed(", "result(", "task(", "task_status("];

pub fn check(written: &Value, definition: &Definition, file: &Place, findings: &mut Findings) {
    check_responses(written, definition, file, findings);
    check_rejections(definition, file, findings);
    check_deciders(definition, file, findings);
}

/// Commenting out the last name of a list leaves null.
fn check_deciders(definition: &Definition, file: &Place, findings: &mut Findings) {
    for (name, task) in definition.tasks.iter().filter(|(_, task)| task.action.as_deref() == Some("core.approve")) {
        for list in ["users", "roles"].into_iter().filter(|list| task.input.get(list).is_some_and(Value::is_null)) {
            let message = format!("\"{list}\" is empty, so it restricts nobody. Leave it out if that is intended.");
            findings.warning(Code::IgnoredValue, file.at(format_args!("tasks.{name}.input.{list}")), message);
        }
    }
}

/// A rejection fails the task, but a transition is taken after a failure too.
fn check_rejections(definition: &Definition, file: &Place, findings: &mut Findings) {
    let tests_outcome = |when: &str| OUTCOME_FUNCTIONS.iter().any(|function| when.contains(function));
    for (name, task) in definition.tasks.iter().filter(|(_, task)| task.action.as_deref() == Some("core.approve")) {
        for (at, next) in
            task.next.iter().enumerate().filter(|(_, next)| !next.when.as_deref().is_some_and(tests_outcome))
        {
            if let Some(target) = next.targets.iter().find(|target| definition.tasks.contains_key(*target)) {
                let message = format!(
                    "The task \"{target}\" also runs if \"{name}\" is rejected or expires. Test succeeded() in \"when\", \
                     or completed() if that is intended. Only in edition 2 does a missing \"when\" mean succeeded()."
                );
                findings.warning(Code::IgnoredResponse, file.at(format_args!("tasks.{name}.next[{at}]")), message);
            }
        }
    }
}

/// `core.ask` also succeeds after a "no".
fn check_responses(written: &Value, definition: &Definition, file: &Place, findings: &mut Findings) {
    let inquiries = definition.tasks.iter().filter(|(_, task)| task.action.as_deref() == Some("core.ask"));
    for (name, task) in inquiries.take_while(|_| budget::check_time().is_ok()) {
        // The default form asks whether to continue. Other forms may only collect data for the output.
        let readers = if task.input["schema"].is_null() { &written["tasks"] } else { written };
        if code::any_tag(readers, |tag| tag.contains("result") && named_tasks(tag).any(|named| named == name)) {
            continue;
        }
        for (at, transition) in task.next.iter().enumerate().filter(|(_, next)| ignores_response(next, readers)) {
            if let Some(target) = transition.targets.iter().find(|target| definition.tasks.contains_key(*target)) {
                let message = format!(
                    "The task \"{target}\" ignores the response to \"{name}\": core.ask also succeeds if the answer is no. \
                     Test result().response in \"when\", or use core.approve."
                );
                findings.warning(Code::IgnoredResponse, file.at(format_args!("tasks.{name}.next[{at}]")), message);
            }
        }
    }
}

/// `readers` is the part of the definition in which a published response counts as used.
fn ignores_response(transition: &Transition, readers: &Value) -> bool {
    let reads_result = |code: &str| code.contains("result(") || code.contains("task(");
    let when = transition.when.as_deref().unwrap_or_default();
    let (failure, success) = if when.contains("not ") { ("succeeded(", "failed(") } else { ("failed(", "succeeded(") };
    let is_read = |name: &String| code::any_tag(readers, |tag| code::variables(tag, Notation::Context).contains(name));
    let mut published = transition.publish.iter().filter(|variable| code::any_tag(&variable.value, reads_result));
    let follows_success = when.contains(success) || !when.contains(failure);
    follows_success && !reads_result(when) && !published.any(|variable| is_read(&variable.name))
}
