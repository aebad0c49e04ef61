//! Answers to the keys and expressions that people bring from other tools.

use model::Object;
use serde_json::Value;

/// The kind of mapping that contains a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Level {
    File,
    Step,
    /// Below a step, as in `retry`.
    Inner,
}

pub const GITHUB_EXPRESSION_ADVICE: &str =
    "Write {{ name }} for a parameter, not ${{ name }}: the $ stays in the text. A script gets values in \"env\".";

/// Returns a key as it was probably written. YAML reads `on` as true.
pub(super) fn written(key: &str) -> &str {
    if key == "true" { "on" } else { key }
}

/// Says what replaces a key that other tools have.
pub(super) fn advice(key: &str, level: Level) -> Option<&'static str> {
    Some(match (key, level) {
        ("on" | "trigger" | "triggers" | "webhook", Level::File) => {
            "A rule starts a workflow: add a file to rules/ with a \"trigger\" and this action."
        }
        ("schedule" | "cron", _) => {
            "A rule starts a workflow on a schedule: add a file to rules/ with the trigger core.st2.CronTimer."
        }
        ("parallel" | "concurrency" | "max-parallel" | "serial" | "matrix" | "strategy", Level::Step)
        | ("parallel", _) => {
            "Steps run one after another. To run items together, give a step \"for_each\" and \"batch\"."
        }
        ("concurrency", Level::File) => "To limit runs, add a policy of the type action.concurrency.",
        ("sleep" | "wait" | "pause" | "delay", Level::Step) | ("sleep", Level::File) => {
            "To wait, add a step with action: core.wait and input: {duration: 30s}."
        }
        ("until" | "retries" | "repeat", _) => {
            "To repeat a step until it succeeds, write retry: {count: 10, delay: 5s}. Let it fail while it has to wait."
        }
        ("on-failure" | "rescue", Level::Step) => {
            "Write \"on_failure\" beside \"steps\", in the file or in a nested list."
        }
        ("always", Level::Step) => "Write \"finally\" beside \"steps\", in the file or in a nested list.",
        ("needs" | "depends" | "depends_on" | "next", Level::Step) => "Steps run in the order of their list.",
        ("register" | "id", Level::Step) => "Later steps read its output as steps.NAME.stdout.",
        ("uses", Level::Step) => "Did you mean \"action\"?",
        ("become", Level::Step) => "Did you mean \"sudo\"?",
        ("on" | "runs-on" | "delegate_to", Level::Step) => "Did you mean \"host\"?",
        ("env" | "host" | "sudo", Level::File) => "Set it in each step that needs it.",
        ("inputs" | "params" | "vars", Level::File) => "Did you mean \"parameters\"?",
        ("hosts", _) => "For several hosts, list them in for_each, and set host: \"{{ item }}\".",
        ("when", _) => "Did you mean \"if\"?",
        ("with" | "with_items" | "loop", _) => "Use \"for_each\" for a list, and \"input\" for an action's parameters.",
        ("cmd" | "command" | "script" | "shell", _) => "Did you mean \"run\"?",
        ("cwd" | "working-directory", _) => "Use cd in the script.",
        ("user" | "username" | "port", _) => "Write the host as USER@HOST:PORT.",
        ("ignore_errors" | "continue-on-error", _) => "Did you mean \"allow_failure\"?",
        ("runner_type" | "entry_point", _) => "A file with steps doesn't need it.",
        _ => return None,
    })
}

/// Returns the texts with `${{` among a file's steps and output, each after its path.
pub fn github_expressions(file: &Object) -> Vec<(String, &str)> {
    let mut found = Vec::new();
    for (key, value) in file.iter().filter(|(key, _)| super::FIELDS.contains(&key.as_str())) {
        find_expressions(value, &mut key.clone(), &mut found);
    }
    found
}

fn find_expressions<'v>(value: &'v Value, path: &mut String, found: &mut Vec<(String, &'v str)>) {
    let mut enter = |step: String, inner| {
        let length = path.len();
        path.push_str(&step);
        find_expressions(inner, path, found);
        path.truncate(length);
    };
    match value {
        Value::Array(items) => items.iter().enumerate().for_each(|(at, item)| enter(format!("[{at}]"), item)),
        Value::Object(fields) => fields.iter().for_each(|(key, field)| enter(format!(".{key}"), field)),
        Value::String(text) if text.contains("${{") && found.len() < super::MAX_FAULTS => {
            found.push((path.clone(), text))
        }
        _ => {}
    }
}
