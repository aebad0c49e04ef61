//! Comparison of results with recordings.

use model::resource::Object;
use serde_json::{Value, json};
use workflow::orquesta::{Conductor, InspectionFault, TaskRequest};

/// Compares two values. Numbers are equal by value; a recorded set, tuple or view equals its list.
pub fn same(found: &Value, recorded: &Value) -> bool {
    match (found, recorded) {
        (Value::Number(a), Value::Number(b)) => a == b || a.as_f64() == b.as_f64(),
        (Value::Array(a), Value::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same(a, b)),
        (found, Value::Object(b)) if b.len() == 1 && b.keys().all(|key| key.starts_with('$')) => {
            b.iter().all(|(key, value)| match key.as_str() {
                "$opaque" => true,
                "$set" | "$tuple" | "$view" | "$datetime" => same(found, value),
                _ => found == recorded,
            })
        }
        (Value::Object(a), Value::Object(b)) => {
            a.len() == b.len() && a.iter().all(|(key, a)| b.get(key).is_some_and(|b| same(a, b)))
        }
        (a, b) => a == b,
    }
}

pub fn differ(what: &str, found: &Value, recorded: &Value, into: &mut Vec<String>) {
    if !same(found, recorded) {
        into.push(format!("{what}:\n      found    {found}\n      recorded {recorded}"));
    }
}

/// Compares faults with recorded ones, which are in a list for each type.
pub fn inspection(found: &[InspectionFault], recorded: Option<&Value>, differences: &mut Vec<String>) {
    let mut lists = json!({});
    for fault in found {
        let list = match fault.kind {
            "expression" => "expressions",
            "semantic" => "semantics",
            other => other,
        };
        let mut shown =
            json!({"message": fault.message, "spec_path": fault.spec_path, "schema_path": fault.schema_path});
        if let Some(language) = fault.language {
            shown["type"] = language.into();
            shown["expression"] = json!(fault.expression);
        }
        match &mut lists[list] {
            Value::Array(list) => list.push(shown),
            list => *list = json!([shown]),
        }
    }
    differ("inspection", &lists, recorded.unwrap_or(&json!({})), differences);
}

/// Compares what users see of the final state of a run.
pub fn last(conductor: &Conductor, recorded: Option<&Value>, differences: &mut Vec<String>) {
    let Some(recorded) = recorded else { return };
    let state = conductor.state();
    // Orquesta records no error for these tasks. docs/reference/compatibility.md lists this difference.
    let added = ["Execution was abandoned", "Execution timed out"];
    let errors =
        Vec::from_iter(state.errors.iter().filter(|error| !added.iter().any(|text| error.message.starts_with(text))));
    let found = json!({"workflow_status": state.status, "output": state.output, "errors": errors});
    for (key, found) in found.as_object().into_iter().flatten() {
        if let Some(recorded) = recorded.get(key) {
            differ(key, found, recorded, differences);
        }
    }
}

/// Returns a task request in the format of the recordings.
pub fn request(request: &TaskRequest) -> Object {
    let actions: Vec<Value> = request
        .actions
        .iter()
        .map(|action| {
            let mut shown = json!({"action": action.action, "input": action.input});
            if let Some(item) = action.item {
                shown["item_id"] = item.into();
            }
            shown
        })
        .collect();
    let mut shown = Object::new();
    shown.insert("id".to_owned(), json!(request.id));
    shown.insert("route".to_owned(), request.route.into());
    shown.insert("actions".to_owned(), actions.into());
    if let Some(delay) = request.delay {
        shown.insert("delay".to_owned(), delay.into());
    }
    if let Some(count) = request.items_count {
        shown.insert("items_count".to_owned(), count.into());
        shown.insert("concurrency".to_owned(), json!(request.concurrency));
    }
    shown
}
