//! Check for invalid expressions.

use expr::workflow::{Language, validate};
use serde_json::Value;

use super::fault::{self, InspectionFault, SpecLocation};
use crate::orquesta::{Assignment, Definition, Task};

pub fn faults(definition: &Definition) -> Vec<InspectionFault> {
    let mut found = Vec::new();
    let mut look = |place: &SpecLocation, value: &Value| {
        found.extend(validate(value).into_iter().map(|invalid| InspectionFault {
            language: Some(invalid.language.map(Language::as_str)),
            expression: Some(invalid.expression),
            ..InspectionFault::at(invalid.message, &place.spec, &place.schema)
        }));
    };
    let sections: [(&str, &[Assignment]); 3] =
        [("input", &definition.inputs), ("vars", &definition.vars), ("output", &definition.output)];
    for (name, entries) in sections {
        for entry in entries {
            look(&fault::section(name), &entry.value);
        }
    }
    if let Some(timeout) = &definition.timeout {
        look(&fault::section("timeout"), timeout);
    }
    for (name, task) in &definition.tasks {
        each_property(name, task, &mut look);
        for (at, transition) in task.next.iter().enumerate() {
            if let Some(when) = &transition.when {
                look(&fault::transition(name, at, "when"), &Value::String(when.clone()));
            }
            for publication in &transition.publish {
                look(&fault::transition(name, at, "publish"), &publication.value);
            }
        }
        if let Some(retry) = &task.retry {
            if let Some(when) = &retry.when {
                look(&fault::property(name, "retry.when"), &Value::String(when.clone()));
            }
            look(&fault::property(name, "retry.count"), &retry.count);
            if let Some(delay) = &retry.delay {
                look(&fault::property(name, "retry.delay"), delay);
            }
        }
    }
    found
}

/// Calls `look` for each value that is evaluated with the variables that a task starts with.
pub fn each_property(name: &str, task: &Task, look: &mut impl FnMut(&SpecLocation, &Value)) {
    if let Some(delay) = &task.delay {
        look(&fault::property(name, "delay"), delay);
    }
    if let Some(timeout) = &task.timeout {
        look(&fault::property(name, "timeout"), timeout);
    }
    if let Some(until) = task.retry.as_ref().and_then(|retry| retry.until.as_deref()) {
        look(&fault::property(name, "retry.until"), &until.into());
    }
    if let Some(with) = &task.with {
        look(&fault::property(name, "with.items"), &Value::String(with.items.clone()));
        let limits = [
            ("with.concurrency", &with.concurrency),
            ("with.batch", &with.batch),
            ("with.max_failures", &with.max_failures),
        ];
        for (path, value) in limits {
            if let Some(value) = value {
                look(&fault::property(name, path), value);
            }
        }
    }
    if let Some(pool) = &task.pool {
        look(&fault::property(name, "pool"), pool);
    }
    if let Some(action) = &task.action {
        look(&fault::property(name, "action"), &Value::String(action.clone()));
    }
    look(&fault::property(name, "input"), &task.input);
}
