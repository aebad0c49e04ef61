//! Checks of the input of `core.wait` and `core.signal` that their schemas can't express.

use domain::executions::wait::waits::settings::{self, WaitSettings};
use model::Object;
use serde_json::Value;
use workflow::orquesta::Definition;

use crate::lint::code;
use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;

pub fn check(definition: &Definition, file: &Place, findings: &mut Findings) {
    for (name, task) in definition.tasks.iter().filter(|(_, task)| !task.input.is_string()) {
        let error = match task.action.as_deref() {
            Some("core.wait") => WaitSettings::read(&without_expressions(&task.input)).err(),
            Some("core.signal") => {
                without_expressions(&task.input).get("keep").and_then(|keep| settings::keep(keep).err())
            }
            _ => None,
        };
        if let Some(error) = error {
            findings.error(Code::InvalidParameter, file.at(format_args!("tasks.{name}")), error.to_string());
        }
    }
}

/// Returns the input as it may be at best: an expression gives null, or a valid value if one is needed.
fn without_expressions(input: &Value) -> Object {
    let mut constants = input.as_object().cloned().unwrap_or_default();
    let has_end = |input: &Object| ["duration", "until", "signal"].iter().any(|name| input.contains_key(*name));
    let had_end = has_end(&constants);
    constants.retain(|_, value| !code::any_tag(value, |_| true));
    if had_end && !has_end(&constants) {
        constants.insert("duration".to_owned(), 0.into());
    }
    constants
}
