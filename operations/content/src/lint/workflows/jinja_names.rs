//! Checks for names that a workflow's Jinja reads, and that nothing defines. The branch that has one may never run, and the
//! workflow starts all the same, so they are warnings.

use model::suggest;

use super::Workflow;
use crate::lint::code;
use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;
use crate::lint::templates::PARAMETER_VARIABLES;

/// Returns the variables of a template, without functions, and without those that the engines reserve.
fn variables(text: &str) -> Vec<String> {
    let is_called = |name: &str| text.split(name).skip(1).any(|rest| rest.trim_start().starts_with('('));
    let mut names = expr::template_names(text).map(|names| names.variables).unwrap_or_default();
    names.retain(|name| !name.starts_with("__") && !is_called(name));
    names
}

/// Checks a text of Orquesta or Mistral, which read all their variables through `context`: `ctx()` or `_`.
pub fn check(text: &str, context: &str, place: &Place, findings: &mut Findings) {
    if !expr::workflow::is_expression(text) || text.contains("<%") {
        return;
    }
    // Mistral leaves these to the action, which renders its parameters.
    let is_for_action = |name: &str| context == "_" && name == "st2kv" && text.contains("st2kv.");
    for name in variables(text).into_iter().filter(|name| name != context && !is_for_action(name)) {
        let advice = match name.as_str() {
            "config_context" | "config" => "Read the pack's configuration with config('KEY').".to_owned(),
            "action_context" => "Read it in the default of one of the action's parameters.".to_owned(),
            "st2kv" => "Read a key with st2kv('system.NAME').".to_owned(),
            "ctx" | "item" | "result" | "succeeded" | "failed" | "completed" if context != "_" => {
                format!("Write {name}().")
            }
            "_" => format!("Write {context}."),
            _ => format!("For a variable of the workflow, write {context}.{name}."),
        };
        let message = format!("The name \"{name}\" is not defined in a workflow. {advice}");
        findings.warning(Code::UnknownVariable, place.word(&name), message);
    }
}

/// Checks the parameters of a chain's tasks. `parameters` are those of its actions and its runner.
pub fn check_chain(chain: &Workflow, parameters: &[&String], findings: &mut Findings) {
    let own = chain.assignments.iter().map(|(name, _)| name).chain(parameters.iter().copied());
    let known: Vec<&str> = own.map(String::as_str).chain(PARAMETER_VARIABLES).chain(["system"]).collect();
    for call in &chain.calls {
        code::each_template(&call.input, &call.input_place, &mut |text, place| {
            for name in variables(text).iter().filter(|name| !known.contains(&name.as_str())) {
                let message = format!("The variable \"{name}\" is not defined here.{}", suggest::hint(name, &known));
                findings.warning(Code::UnknownVariable, place.word(name), message);
            }
        });
    }
}
