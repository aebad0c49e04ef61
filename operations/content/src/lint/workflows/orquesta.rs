//! Checks of Orquesta definitions.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use api::file_schemas::FileKind;
use model::{PackBehavior, suggest};
use regex::Regex;
use serde_json::Value;
use workflow::orquesta::spec::{Misread, delay_seconds, misread_pairs, split_pairs};
use workflow::orquesta::{Assignment, COMMANDS, Definition, Document, Graph, LoadError, Task, inspect};

use super::{Workflow, after_fail, inquiries, jinja_names, waits};
use crate::file_schemas;
use crate::lint::calls::Call;
use crate::lint::code::{self, Notation};
use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;
use crate::lint::{fields, pools};

/// Words of either language that a parenthesis may follow.
const KEYWORDS: [&str; 12] = ["and", "or", "not", "in", "mod", "if", "elif", "else", "for", "set", "do", "loop"];

pub fn read(mut written: Value, behavior: PackBehavior, place: &Place, findings: &mut Findings) -> Option<Workflow> {
    fields::correct(file_schemas::cached(FileKind::Workflow), &mut written, place, findings);
    let document = match Document::from_value(written.clone()) {
        Ok(document) => document,
        Err(error) => {
            let (task, word) = match &error {
                LoadError::TasksNotAMapping => ("", "tasks"),
                LoadError::TaskNotAMapping { task } => (task.as_str(), "task"),
                LoadError::WrongTypeInTask { task, part, .. } => (task.as_str(), *part),
                LoadError::Yaml(_) | LoadError::Nothing | LoadError::NotAMapping => ("", ""),
            };
            findings.error(Code::InvalidDefinition, place.at("tasks").at(task).word(word), error.to_string());
            return None;
        }
    };
    let definition = Definition::read(&document.with_behavior(behavior));
    let workflow = check(&written, &definition, place, findings);
    let tasks: Vec<&str> = definition.tasks.keys().map(String::as_str).chain(COMMANDS).collect();
    workflow.report(inspect(&document, &["st2", "parent"]), &tasks, place, findings);
    Some(workflow)
}

/// Like [`read`], but reports only what the inspection doesn't.
pub fn review(written: &Value, behavior: PackBehavior, findings: &mut Findings) -> Option<Workflow> {
    let document = Document::from_value(written.clone()).ok()?;
    Some(check(written, &Definition::read(&document.with_behavior(behavior)), &Place::default(), findings))
}

/// `written` is the definition with its short forms.
fn check(written: &Value, definition: &Definition, file: &Place, findings: &mut Findings) -> Workflow {
    let (graph, mut calls) = (Graph::compose(definition), Vec::new());
    for (name, task) in &definition.tasks {
        let place = file.at("tasks").at(name);
        if graph.node_of(name).is_none() && !graph.starts().is_empty() {
            let message =
                format!("The task \"{name}\" never runs: no path from the start of the workflow leads to it.");
            findings.warning(Code::UnreachableTask, place.clone(), message);
        }
        check_task(&written["tasks"][name], task, &place, findings);
        if graph.node_of(name).is_some_and(|id| graph.get(id).section.is_none()) {
            let advice = "Name this task, or one that leads to it, in on_failure or finally.";
            check_outcome(&written["tasks"][name], advice, &place, findings);
        }
        if let Some(action) = &task.action {
            let locals =
                task.with.iter().map(|with| (code::ITEM.to_owned(), with.expression.as_str().into())).collect();
            let is_cleanup = graph.node_of(name).is_some_and(|id| graph.get(id).section.is_some());
            calls.push(Call {
                locals,
                is_cleanup,
                ..Call::new(action, task.input.clone(), &place, ["action", "input"])
            });
        }
    }
    if definition.cleanup.is_empty() {
        let advice = "The output can use it only if the workflow has on_failure or finally.";
        check_outcome(&written["output"], advice, &file.at("output"), findings);
    }
    for section in ["input", "vars", "tasks", "output"] {
        let mut visit = |text: &str, place: &Place| check_names(text, definition, place, findings);
        code::each_template(&written[section], &file.at(section), &mut visit);
    }
    after_fail::check(definition, file, findings);
    inquiries::check(written, definition, file, findings);
    waits::check(definition, file, findings);
    let pair = |assignment: &Assignment| (assignment.name.clone(), assignment.value.clone());
    let published = definition.tasks.values().flat_map(|task| &task.next).flat_map(|next| &next.publish);
    let assignments = definition.inputs.iter().chain(&definition.vars).chain(published).map(pair).collect();
    let (inputs, config_reads) =
        (definition.inputs.iter().map(pair).collect(), super::config_keys::find(written, file));
    Workflow {
        notation: Notation::Context,
        inputs,
        assignments,
        calls,
        config_reads,
        steps: None,
        orquesta: Some(definition.clone()),
    }
}

fn check_task(written: &Value, task: &Task, place: &Place, findings: &mut Findings) {
    pools::check_name(written["pool"].as_str(), place, findings);
    check_numbers(task, place, findings);
    if let Some(action) = written["action"].as_str().filter(|action| !split_pairs(action).is_empty()) {
        check_inline(action, &place.at("action"), findings);
        if !written["input"].is_null() {
            let message = "The input is ignored, because the action has inline parameters. Use only one of the two.";
            findings.warning(Code::IgnoredValue, place.at("input"), message);
        }
    }
    for (at, transition) in task.next.iter().enumerate() {
        let place = place.at(format_args!("next[{at}]"));
        check_inline(written["next"][at]["publish"].as_str().unwrap_or_default(), &place.at("publish"), findings);
        let is_only_condition = written["next"][at]["when"].is_string()
            && written["next"][at].as_object().is_some_and(|keys| keys.len() == 1);
        if is_only_condition && written["next"].get(at + 1).is_some_and(|following| following["when"].is_null()) {
            let message = "The condition has no effect, and the next entry always applies. Remove that entry's dash.";
            findings.warning(Code::IgnoredValue, place.at("when"), message);
        }
        if transition.when.as_deref().is_some_and(is_always_text) {
            let message =
                "The condition is text, so it is always true. Write all of it in one <% %> or {{ }}, on one line.";
            findings.warning(Code::ConstantCondition, place.at("when"), message);
        }
    }
}

/// Reports texts that fail a task once it is reached. The inspection lets them pass, as StackStorm's does.
fn check_numbers(task: &Task, place: &Place, findings: &mut Findings) {
    let retry = task.retry.as_ref();
    // The inspection checks the delay of polling.
    let retry_delay = retry.filter(|retry| retry.until.is_none()).and_then(|retry| retry.delay.as_ref());
    let (duration, number) = ("a number of seconds or a duration such as 30s", "a whole number without quotes");
    for (field, value, expected) in [
        ("delay", task.delay.as_ref().filter(|delay| delay_seconds(delay).is_none()), duration),
        ("retry.delay", retry_delay.filter(|delay| delay_seconds(delay).is_none()), duration),
        ("retry.count", retry.map(|retry| &retry.count), number),
        ("with.concurrency", task.with.as_ref().and_then(|with| with.concurrency.as_ref()), number),
    ] {
        if let Some(text) = value.and_then(Value::as_str).filter(|text| !expr::workflow::is_expression(text)) {
            findings.error(
                Code::InvalidDefinition,
                place.at(field),
                format!("{field} must be {expected}, not '{text}'."),
            );
        }
    }
}

/// Reports `outcome()` in a part of the definition in which it has no value.
fn check_outcome(written: &Value, advice: &str, place: &Place, findings: &mut Findings) {
    static CALL: LazyLock<Regex> = LazyLock::new(|| code::pattern(r"[^.[:word:]]outcome\(\)"));
    code::each_template(written, place, &mut |text: &str, place: &Place| {
        if code::tags(text).any(|tag| CALL.is_match(&code::without_strings(tag.as_str()))) {
            let message = format!("outcome() has no value here. {advice}");
            findings.error(Code::InvalidExpression, place.word("outcome"), message);
        }
    });
}

/// Reports misspelled fields of `outcome()`, which would otherwise first show when a cleanup is needed.
fn check_outcome_fields(code: &str, definition: &Definition, place: &Place, findings: &mut Findings) {
    /// The last group is set for a method.
    static FIELD: LazyLock<Regex> =
        LazyLock::new(|| code::pattern(r"[^.[:word:]]outcome\(\)\.(tasks\.)?([[:word:]]+)(\()?"));
    const FIELDS: [&str; 4] = ["status", "errors", "tasks", "may_still_run_on"];
    for found in FIELD.captures_iter(code).filter(|found| found.get(3).is_none()) {
        let (name, is_task) = (&found[2], found.get(1).is_some());
        if is_task && !definition.tasks.contains_key(name) {
            let message =
                format!("The task \"{name}\" is not defined.{}", suggest::hint(name, definition.tasks.keys()));
            findings.error(Code::UnknownTask, place.word(name), message);
        } else if !is_task && !FIELDS.contains(&name) {
            let message = format!("outcome() has no field \"{name}\", only {}.", FIELDS.join(", "));
            findings.error(Code::InvalidExpression, place.word(name), message);
        }
    }
}

/// Returns `true` for conditions such as `succeeded()` and `<% a %> and <% b %>`.
fn is_always_text(condition: &str) -> bool {
    let condition = condition.trim();
    let in_tags: usize = code::tags(condition).map(|tag| tag.len()).sum();
    let has_text = in_tags < condition.len() || !expr::workflow::is_expression(condition);
    has_text && !condition.is_empty() && !condition.contains("{%")
}

fn check_inline(text: &str, place: &Place, findings: &mut Findings) {
    for misread in misread_pairs(text) {
        if let Misread::Truncated(name) = misread
            && let Some(message) = misread_timeout(text, name)
        {
            findings.error(Code::InvalidParameter, place.word(name), message);
            continue;
        }
        let (name, effect) = match misread {
            Misread::Dropped(name) => (name, "ignored"),
            Misread::Truncated(name) => (name, "cut short"),
        };
        let message = format!("The inline value of \"{name}\" is {effect}. Put all of it in one pair of quotes.");
        findings.warning(Code::IgnoredValue, place.word(name), message);
    }
}

/// Describes an inline timeout such as `1h30m`, of which only the first number is read, as in StackStorm.
fn misread_timeout(text: &str, name: &str) -> Option<String> {
    let written = text.split([' ', ',', ';', '\n']).find_map(|word| word.strip_prefix(name)?.strip_prefix('='))?;
    let (_, read) = split_pairs(text).into_iter().find(|(other, _)| other == name)?;
    (name.ends_with("timeout") && read != delay_seconds(&written.into())?)
        .then(|| format!("The inline value of \"{name}\" is read as {read}. Write {name}=\"{written}\"."))
}

/// Checks the functions and tasks that the expressions of a text name.
fn check_names(text: &str, definition: &Definition, place: &Place, findings: &mut Findings) {
    /// A call; the first group is set for a method, a filter or a test.
    static CALL: LazyLock<Regex> =
        LazyLock::new(|| code::pattern(r"([.|$]\s*|\b(?:is|is +not|filter) +)?([[:word:]]+)\("));
    static FUNCTIONS: LazyLock<BTreeSet<&str>> = LazyLock::new(|| expr::workflow::function_names().collect());
    jinja_names::check(text, "ctx()", place, findings);
    let may_define_functions = ["def(", "macro ", "set "].iter().any(|word| text.contains(word));
    for tag in code::tags(text).map(|tag| tag.as_str()).filter(|tag| !tag.contains('\n')) {
        for name in named_tasks(tag).filter(|name| !definition.tasks.contains_key(*name)) {
            let message =
                format!("The task \"{name}\" is not defined.{}", suggest::hint(name, definition.tasks.keys()));
            findings.error(Code::UnknownTask, place.word(name), message);
        }
        let bare = code::without_strings(tag);
        check_outcome_fields(&bare, definition, place, findings);
        for call in CALL.captures_iter(&bare).filter(|call| call.get(1).is_none() && !may_define_functions) {
            let name = &call[2];
            if !FUNCTIONS.contains(name.trim_end_matches('_')) && !KEYWORDS.contains(&name) {
                let message =
                    format!("The function \"{name}\" doesn't exist.{}", suggest::hint(name, FUNCTIONS.iter()));
                findings.error(Code::InvalidExpression, place.word(name), message);
            }
        }
    }
}

/// Returns the names in `task()` and `task_status()`. Only YAQL has strings without quotes.
pub fn named_tasks(tag: &str) -> impl Iterator<Item = &str> {
    static TASK: LazyLock<Regex> =
        LazyLock::new(|| code::pattern(r#"[^.'"[:word:]]task(?:_status)?\( *(['"])?([[:word:]]+)['"]? *[,)]"#));
    let literals = TASK.captures_iter(tag).filter(move |found| found.get(1).is_some() || tag.starts_with("<%"));
    literals.filter_map(|found| found.get(2)).map(|name| name.as_str())
}
