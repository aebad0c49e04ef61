//! Unquoted values that YAML probably reads differently than their author intended.

use std::sync::LazyLock;

use pycompat::yaml::{Conversion, Outline};
use regex::Regex;
use serde_json::Value;

use crate::lint::code;
use crate::lint::findings::{Findings, Place};
use crate::lint::report::{Code, Severity};

/// `document` is what the text was loaded as.
pub fn check(text: &str, document: &Value, file: &Place, findings: &mut Findings) {
    /// Spares most files a second parse.
    static TIME: LazyLock<Regex> = LazyLock::new(|| code::pattern(r"[\s\[{,][1-9][0-9]*:[0-5]?[0-9](?:[\s\]},:]|$)"));
    let may_have_steps = document["steps"].is_array();
    if !may_have_steps && !TIME.is_match(text) {
        return;
    }
    for conversion in Outline::new(text).conversions() {
        let Conversion { path, written, value, .. } = &conversion;
        let severity = match value {
            // A number in base 60, such as `22:30`.
            Value::Number(_) if written.contains(':') => Some(Severity::Warning),
            Value::Number(_) | Value::Bool(_) if may_have_steps => severity_in_steps(&conversion, document),
            _ => None,
        };
        if let Some(severity) = severity {
            let kind = if value.is_number() { "number" } else { "boolean" };
            let message = format!("YAML reads {written} as the {kind} {value}. Put it in quotes to keep it as text.");
            findings.add(severity, Code::IgnoredValue, file.at(path.join(".")), message);
        }
    }
}

/// Judges a conversion in the `env` or `for_each` of a step. It is only a hint if the result may mean the same.
fn severity_in_steps(conversion: &Conversion, document: &Value) -> Option<Severity> {
    let Conversion { path, written, value, .. } = conversion;
    let path = Vec::from_iter(path.iter().map(String::as_str));
    let (step, below) = find_step(document, &path)?;
    let is_another_word = match (below, value) {
        // The name of a variable, such as `NO` or `ON`.
        (["env", name] | ["input", "env", name], _) if name.parse() == Ok(value == true) => true,
        (["env", ..] | ["input", "env", ..] | ["for_each", ..], Value::Number(_)) => loses_zeros(written),
        (["env" | "for_each", ..] | ["input", "env", ..], _) if written.to_lowercase().parse() == Ok(value == true) => {
            false
        }
        (["env", name], _) => step["run"].as_str().is_some_and(|script| reads_as_text(script, name)),
        (["for_each", _], _) => step["for_each"].as_array().is_some_and(|items| items.iter().any(Value::is_string)),
        (["env" | "for_each", ..] | ["input", "env", ..], _) => false,
        _ => return None,
    };
    Some(if is_another_word { Severity::Warning } else { Severity::Hint })
}

/// Returns the innermost step on a path, and the rest of the path.
fn find_step<'a, 'p>(around: &'a Value, path: &'p [&'p str]) -> Option<(&'a Value, &'p [&'p str])> {
    let [list @ ("steps" | "on_failure" | "finally"), index, below @ ..] = path else { return None };
    let step = around.get(list)?.get(index.parse::<usize>().ok()?)?;
    find_step(step, below).or(Some((step, below)))
}

/// Returns `true` for a mode such as `0644` and a version such as `3.10`, but not for `1_000` or `0xff`.
fn loses_zeros(written: &str) -> bool {
    let is_plain = written.chars().all(|c| c.is_ascii_digit() || c == '.');
    is_plain && (written.starts_with('0') || written.ends_with('0'))
}

/// Returns `true` if a script reads a variable itself, and shows no sign of expecting a boolean. Programs that read their
/// own variables usually take `false` for `no`.
fn reads_as_text(script: &str, variable: &str) -> bool {
    let reads = [format!("${variable}"), format!("${{{variable}")].iter().any(|read| script.contains(read));
    reads && !script.contains("true") && !script.contains("false")
}
