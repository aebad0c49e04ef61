//! The notes of `st2 inquiry get`: who asks, and for which execution.

use api::executions::GetExecution;
use serde_json::Value;

use crate::context::Context;
use crate::output::{Format, control, value};
use crate::terminal::{print_line_to_stderr, shows_advice};
use crate::{choices, execution_files};

/// Maximum number of files that the notes name.
const MAX_FILES: usize = 20;

/// Adds the policy and the hosts to an approval that a policy on hosts has requested. Human-readable output omits the
/// schema, which only repeats the notes.
pub fn add_protection(context: &Context, inquiry: &mut Value, order: &mut Vec<&str>) {
    let Some(protection) = inquiry.get("protection").cloned() else { return };
    if context.style.format != Format::Human {
        order.push("protection");
        return;
    }
    inquiry["policy"] = protection["policy"].clone();
    inquiry["protected_hosts"] = model::texts(protection.get("hosts")).join(", ").into();
    order.retain(|name| *name != "schema");
    order.extend(["policy", "protected_hosts"]);
}

/// Prints the notes to standard error, without what the user may not view. For the inquiries that StackStorm has too, only
/// people at a terminal get them.
pub async fn explain(context: &Context, inquiry: &Value) {
    let approval = inquiry.get("approval");
    if context.style.format != Format::Human
        || context.attributes().is_some()
        || !(approval.is_some() || shows_advice())
    {
        return;
    }
    let mut lines = Vec::new();
    if let Some(approval) = approval {
        lines.extend(["title", "details"].map(|field| value::text(approval, field).to_owned()));
        lines.retain(|line| !line.is_empty());
        // The indentation keeps the asker's text from passing for the lines below.
        lines = vec![format!("Question: {}", lines.join("\n").replace('\n', "\n    "))];
    }
    let mut subject_id = inquiry["subject"].clone();
    let asking = execution(context, &inquiry["id"]).await;
    let requester = inquiry["requested_by"].as_str().or_else(|| asking.as_ref()?["context"]["user"].as_str());
    lines.extend(requester.map(|user| format!("Requested by: {user}")));
    if let Some(asking) = asking {
        let parent = asking.get("parent").unwrap_or(&asking["context"]["parent"]["execution_id"]);
        if let Some(subject) = execution(context, parent).await {
            lines.extend(describe(context, &subject).await);
            subject_id = parent.clone();
        }
    }
    if let Some(id) = subject_id.as_str() {
        lines.extend(list_files(context, id).await);
    }
    for line in lines {
        print_line_to_stderr(&control::escape(&line));
    }
}

async fn execution(context: &Context, id: &Value) -> Option<Value> {
    context.client.document(GetExecution { id: id.as_str()?.to_owned() }).await.ok()
}

/// Returns lines with an execution's ID and the labels of its chosen values.
async fn describe(context: &Context, execution: &Value) -> Vec<String> {
    let (id, action) = (value::text(execution, "id"), &execution["action"]);
    let mut lines = vec![format!("Execution of {}: st2 execution get {id}", value::text(action, "ref"))];
    for name in choices::parameters(action) {
        let Some(given) = execution["parameters"].get(name) else { continue };
        let given = given.as_array().map_or(std::slice::from_ref(given), Vec::as_slice);
        let mut chosen = choices::list(context, action, name).await.unwrap_or_default();
        chosen.retain(|choice| given.contains(&choice.value));
        // A part of the values would mislead.
        if chosen.len() == given.len() {
            lines.push(format!("Parameter {name}: {}", choices::describe(&chosen)));
        }
    }
    lines
}

async fn list_files(context: &Context, id: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let files = execution_files::read_list(context, id).await.unwrap_or_default();
    for file in files.iter().take(MAX_FILES).map(|entry| &entry.file) {
        lines.push(format!("File {} ({} bytes): st2 execution download {id} {}", file.name, file.size, file.id));
    }
    if files.len() > MAX_FILES {
        lines.push(format!("All files: st2 execution files {id}"));
    }
    lines
}
