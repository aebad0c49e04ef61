//! Inputs, assignments and declarations of variables.

use std::collections::{BTreeSet, VecDeque};

use expr::workflow::{each_text, is_expression, variables};
use model::Object;
use serde_json::{Value, json};

use super::{Converter, GIVEN};
use crate::mistral::Task;
use crate::mistral::translation::{Code, Translator};
use crate::orquesta::{FaultCause, InspectionFault};

/// Returns Orquesta's list of assignments.
pub fn list(values: &Object) -> Vec<Value> {
    values.iter().map(|(name, value)| json!({name: value})).collect()
}

impl<'a> Converter<'a> {
    pub(super) fn inputs(&mut self) -> Vec<Value> {
        let mut inputs = Vec::new();
        for (name, default) in &self.workflow.inputs {
            self.check_names("input", [name.as_str()]);
            let Some(default) = default else {
                inputs.push(json!(name));
                continue;
            };
            let mut has_expression = false;
            each_text(default, &mut |text| has_expression |= is_expression(text));
            if has_expression {
                self.note("input", format!("Orquesta evaluates the default of \"{name}\", and Mistral doesn't."));
            }
            inputs.push(json!({name: default}));
        }
        inputs
    }

    /// Translates values that Mistral assigns all at once. Orquesta assigns one after the other, so each comes after the
    /// values that read its variable.
    pub(super) fn assignments(&mut self, path: &str, translator: &Translator<'a>, values: &Object) -> Object {
        self.check_names(path, values.keys().map(String::as_str));
        let mut open = VecDeque::new();
        for (name, value) in values {
            let (value, findings) = self.translate(path, translator, |translator| translator.value(value));
            open.push_back((name, value, findings.variables));
        }
        let mut ordered = Object::new();
        loop {
            let is_read = |name: &String| open.iter().any(|(other, _, reads)| *other != name && reads.contains(name));
            let unread = open.iter().position(|(name, ..)| !is_read(name));
            let Some((name, value, _)) = open.remove(unread.unwrap_or(0)) else { return ordered };
            if unread.is_none() {
                let text = "before the values that read it: keep its old value in another variable.";
                self.note(path, format!("Orquesta assigns \"{name}\" {text}"));
            }
            ordered.insert(name.clone(), value);
        }
    }

    /// Notes variables whose names Orquesta uses itself.
    pub(super) fn check_names<'n>(&mut self, path: &str, names: impl IntoIterator<Item = &'n str>) {
        for name in names.into_iter().filter(|name| GIVEN.contains(name)) {
            self.note(path, format!("Orquesta has a variable \"{name}\" of its own: choose another name."));
        }
    }

    /// Declares the variables that Orquesta's inspection misses because only some paths publish them, as for an error
    /// handler.
    pub(super) fn declarations(&mut self, faults: &[InspectionFault]) -> Vec<Value> {
        let published = self.workflow.tasks.values().flat_map(Task::published_values);
        let published: BTreeSet<&String> = published.map(|(name, _)| name).collect();
        let mut missing = BTreeSet::new();
        for fault in faults {
            let Some(FaultCause::UnavailableVariable(unavailable)) = &fault.cause else { continue };
            let read = variables(&json!(fault.expression)).into_iter().map(|variable| variable.name);
            missing.extend(read.filter(|name| name == unavailable && published.contains(name)));
        }
        for name in &missing {
            let text = "is null until a task publishes it. In Mistral it is undefined, and reading it fails.";
            self.note("vars", format!("The added variable \"{name}\" {text}"));
        }
        missing.into_iter().map(|name| json!({name: null})).collect()
    }

    /// Returns all values that a variable can get. `None` stands for an input.
    pub(super) fn values_of(&self, variable: &str) -> Vec<Option<&'a Value>> {
        let workflow = self.workflow;
        let inputs = workflow.inputs.iter().filter(|(name, _)| name == variable).map(|_| None);
        let assigned = workflow.vars.iter().chain(workflow.tasks.values().flat_map(Task::published_values));
        inputs.chain(assigned.filter(|(name, _)| *name == variable).map(|(_, value)| Some(value))).collect()
    }
}

/// Returns `false` if the form of a value shows that it isn't a mapping.
pub fn may_be_mapping(value: &Value) -> bool {
    let Some(code) = value.as_str().and_then(Code::parse) else { return value.is_object() };
    let words: Vec<&str> = code.text.split_whitespace().collect();
    !matches!(words[..], [_, "+" | "-" | "*" | "/", operand] if operand.parse::<f64>().is_ok())
}
