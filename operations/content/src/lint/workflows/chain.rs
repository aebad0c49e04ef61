//! Checks of action chains.

use model::suggest;
use serde_json::Value;
use workflow::chain::{Definition, NODE_KEYS};

use super::Workflow;
use crate::lint::calls::Call;
use crate::lint::code::Notation;
use crate::lint::findings::{Findings, Place};
use crate::lint::pools;
use crate::lint::report::{Code, Severity};
use crate::lint::templates::Scope;

pub fn read(mut document: Value, file: &Place, findings: &mut Findings) -> Option<Workflow> {
    let nodes = document["chain"].as_array().into_iter().flatten();
    let names: Vec<String> = nodes.filter_map(|node| node["name"].as_str()).map(str::to_owned).collect();
    take_target(&mut document, "default", &names, file, findings);
    for (at, node) in document.get_mut("chain").and_then(Value::as_array_mut).into_iter().flatten().enumerate() {
        let place = file.at("chain").at(at);
        take_target(node, "on-success", &names, &place, findings);
        take_target(node, "on-failure", &names, &place, findings);
        // Unknown fields are rejected in the first node, and ignored in the others.
        let severity = if at == 0 { Severity::Error } else { Severity::Warning };
        let Some(fields) = node.as_object_mut() else { continue };
        fields.retain(|key, value| {
            let is_known = NODE_KEYS.contains(&key.as_str());
            if !is_known && !value.is_null() && (at == 0 || key != "description") {
                let message = format!("Unknown field \"{key}\".{}", suggest::hint(key, NODE_KEYS));
                findings.add(severity, Code::UnknownField, place.word(key), message);
            }
            is_known
        });
    }
    Scope::default().check(&document, file, findings);
    let definition = match Definition::read(document) {
        Ok(definition) => definition,
        Err(error) => {
            findings.error(Code::InvalidDefinition, file.at(error.path().unwrap_or_default()), error.to_string());
            return None;
        }
    };
    let (mut assignments, mut calls) = (Vec::from_iter(definition.vars), Vec::new());
    for (at, node) in definition.chain.into_iter().enumerate() {
        let keys = ["ref", if node.parameters.is_empty() { "params" } else { "parameters" }];
        calls.push(Call::new(&node.action, node.parameters().clone().into(), &file.at("chain").at(at), keys));
        pools::check_name(node.pool.as_deref(), &file.at("chain").at(at), findings);
        assignments.extend(node.publish);
    }
    // The result of a task is a variable with its name.
    assignments.extend(names.into_iter().map(|name| (name, Value::Null)));
    Some(Workflow {
        notation: Notation::Plain,
        inputs: Vec::new(),
        assignments,
        calls,
        config_reads: Vec::new(),
        steps: None,
        orquesta: None,
    })
}

/// Reports and removes a reference to a task that doesn't exist, at which the reading of the definition would stop.
fn take_target(mapping: &mut Value, key: &str, names: &[String], place: &Place, findings: &mut Findings) {
    if let Value::String(target) = &mapping[key]
        && !target.is_empty()
        && !names.contains(target)
    {
        let message = format!("The task \"{target}\" is not defined.{}", suggest::hint(target, names));
        findings.error(Code::UnknownTask, place.at(key), message);
        mapping[key] = Value::Null;
    }
}
