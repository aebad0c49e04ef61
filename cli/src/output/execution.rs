//! Executions as `run` and `execution get` show them.

use std::borrow::Cow;
use std::collections::HashMap;

use chrono::{DateTime, Utc};
use serde_json::{Value, json};

use super::{Style, control, layout, table, time, value};
use crate::error::{Error, Result};

/// Attributes that are shown of an execution that was just run.
pub const RUN: &[&str] =
    &["id", "action.ref", "context.user", "parameters", "status", "start_timestamp", "end_timestamp", "result"];
/// Attributes that `execution get` shows.
pub const GET: &[&str] =
    &["id", "action.ref", "context.user", "parameters", "status", "start_timestamp", "end_timestamp", "log", "result"];
/// Columns of the list of a host's executions.
pub const ON_HOST: &[&str] =
    &["id", "action.ref", "root_action", "context.user", "approved_by", "status", "start_timestamp"];
/// Attributes that are shown of a workflow.
pub const WORKFLOW: &[&str] =
    &["id", "action.ref", "parameters", "status", "start_timestamp", "end_timestamp", "log", "result"];
/// Parameters whose values are masked in output for people.
const MASKED: [&str; 2] = ["password", "private_key"];
const TASK_COLUMNS: [&str; 5] = ["id", "status", "task", "action", "start_timestamp"];

/// Returns `true` for completed statuses, which no other follows.
pub fn is_completed(status: &str) -> bool {
    ["succeeded", "failed", "timeout", "abandoned", "canceled"].contains(&status)
}

/// Returns `true` if an execution may have children to show.
pub fn is_workflow(execution: &Value) -> bool {
    let runner = value::at(execution, "action.runner_type").and_then(Value::as_str).unwrap_or_default();
    ["orquesta", "orchestra", "action-chain", "mistral-v2", "mistral-v1", "workflow"].contains(&runner)
        || execution.get("children").and_then(Value::as_array).is_some_and(|children| !children.is_empty())
}

pub fn status(execution: &Value) -> &str {
    execution.get("status").and_then(Value::as_str).unwrap_or_default()
}

/// Returns ` (5s elapsed)` for an execution that is running or has completed, and an empty text for others.
pub fn elapsed(execution: &Value, now: DateTime<Utc>) -> String {
    let text = |name: &str| execution.get(name).and_then(Value::as_str);
    let end = match status(execution) {
        "running" => None,
        status if is_completed(status) => match text("end_timestamp") {
            None => return String::new(),
            end => end,
        },
        _ => return String::new(),
    };
    let seconds = text("start_timestamp").and_then(|start| time::elapsed(start, end, now));
    seconds.map(|seconds| format!(" ({seconds}s elapsed)")).unwrap_or_default()
}

/// Returns the name of the workflow task that an execution belongs to.
pub fn task_name(execution: &Value) -> Option<&str> {
    let paths = ["context.orquesta.task_name", "context.chain.name", "context.mistral.task_name"];
    paths.into_iter().find_map(|path| value::at(execution, path)?.as_str())
}

/// Masks the values of some parameters, for output that others may see on the screen.
fn masked(execution: &Value) -> Cow<'_, Value> {
    let given = |name: &&str| execution.get("parameters").is_some_and(|parameters| parameters.get(name).is_some());
    let names: Vec<&str> = MASKED.into_iter().filter(given).collect();
    if names.is_empty() {
        return Cow::Borrowed(execution);
    }
    let mut shown = execution.clone();
    for name in names {
        shown["parameters"][name] = json!("********");
    }
    Cow::Owned(shown)
}

/// Prepares an execution for a list: adds the duration to its status.
pub fn for_list(execution: &Value, now: DateTime<Utc>) -> Value {
    let mut execution = masked(execution).into_owned();
    let shown = status(&execution).to_owned() + &elapsed(&execution, now);
    if let Some(status) = execution.get_mut("status") {
        *status = Value::String(shown);
    }
    execution
}

/// Colours the status with which a cell begins. The duration may follow it.
pub fn status_cell(cell: &str, style: &Style) -> String {
    let (status, rest) = cell.split_at(cell.find(' ').unwrap_or(cell.len()));
    if status.is_empty() { String::new() } else { style.status(status) + rest }
}

/// Formats one line per attribute; structures follow their name as YAML.
pub fn listing(execution: &Value, attributes: &[&str], style: &Style, elapsed: &str) -> String {
    let execution = &*masked(execution);
    let line = |name: &&str| {
        let text = attribute(execution, name, style);
        let extra = if *name == "status" { elapsed } else { "" };
        format!("{}: {text}{extra}", style.paint(94, name))
    };
    attributes.iter().map(line).collect::<Vec<_>>().join("\n")
}

fn attribute(execution: &Value, name: &str, style: &Style) -> String {
    let found = value::find(execution, name).ok().flatten().unwrap_or(Cow::Owned(Value::Null));
    let text = match (name, &*found) {
        ("start_timestamp" | "end_timestamp", Value::String(text)) => return time::display(text, style.zone),
        ("start_timestamp" | "end_timestamp", Value::Null) => return String::new(),
        ("status", Value::String(status)) => return style.paint(93, &style.status(&control::escape(status))),
        (_, Value::String(text)) => text,
        (_, value @ (Value::Array(_) | Value::Object(_))) => return block(value, style),
        (_, value) => return pycompat::to_str(value),
    };
    let looks = |open, close| text.starts_with(open) && text.ends_with(close);
    if (looks('{', '}') || looks('[', ']'))
        && let Ok(value @ (Value::Array(_) | Value::Object(_))) = pycompat::literal::parse_printed(text)
    {
        return block(&value, style);
    }
    control::escape(text).into_owned()
}

/// Formats a structure below its name. Line breaks and quotes within texts aren't escaped.
fn block(value: &Value, style: &Style) -> String {
    if matches!(value, Value::Object(map) if map.is_empty()) {
        return "\n{}".to_owned();
    }
    let yaml = pycompat::yaml::Style { allow_unicode: style.unicode, ..layout::EMBEDDED }.write(value);
    let text = control::escape_directions(&yaml).replace('\r', "").replace("\n\n", "\n");
    let show = |line: &str| match line {
        "" => String::new(),
        // Only text in double quotes has escapes.
        _ if control::has_quoted_value(line) => format!("  {}", control::unescape(line, "\r")),
        _ => format!("  {line}"),
    };
    format!("\n{}", Vec::from_iter(text.lines().map(show)).join("\n"))
}

/// Formats the table of `-d`.
pub fn detail(execution: &Value, attributes: &[&str], style: &Style, elapsed: &str) -> String {
    let execution = &*masked(execution);
    let cell = |name: &str| match value::at(execution, name) {
        Some(Value::String(text)) if name.ends_with("_timestamp") => time::display(text, style.zone),
        Some(Value::String(text)) if name == "status" => style.status(&control::escape(text)) + elapsed,
        _ => value::object_cell(execution, name),
    };
    table::properties(attributes.iter().map(|name| (*name, cell(name))))
}

/// Returns what to show of a workflow, and in which order: also the reason if it failed and, for an action chain, the
/// result of the last task.
fn workflow(execution: &Value) -> (Value, Vec<&'static str>) {
    let said = |from: Option<&Value>, key: &str| from?.get(key).filter(|value| pycompat::is_truthy(value)).cloned();
    let mut shown = execution.clone();
    let mut names = WORKFLOW.to_vec();
    let mut after_status: Vec<(&str, Option<Value>)> = Vec::new();
    let result = execution.get("result");
    let task = result.and_then(|result| result.get("tasks")?.as_array()?.last());
    let done = task.and_then(|task| task.get("result"));
    let name = || Some(said(task, "name").unwrap_or_else(|| json!("unknown")));
    if task.is_some() {
        names.retain(|name| *name != "result");
    }
    if let Some(result) = said(task, "result") {
        after_status = vec![("result_task", name()), ("result", Some(result))];
    }
    if status(execution) == "failed" {
        if let Some(error) = said(result, "error") {
            after_status.extend([("error", Some(error)), ("traceback", said(result, "traceback"))]);
            if task.is_none() {
                shown["result"] = json!("See error and traceback.");
            }
        } else if let Some(error) = said(done, "error").or_else(|| said(done, "stderr")) {
            after_status.extend([
                ("error", Some(error)),
                ("traceback", said(done, "traceback")),
                ("failed_on", name()),
            ]);
        }
    }
    let status = names.iter().position(|name| *name == "status").map_or(0, |at| at + 1);
    names.splice(status..status, after_status.iter().map(|(name, _)| *name));
    for (name, value) in after_status {
        // a missing value is shown to people as `None`, and left out of JSON and YAML
        if let Some(value) = value {
            shown[name] = value;
        }
    }
    (shown, names)
}

/// Formats a workflow without its tasks, in the requested format.
pub fn workflow_text(execution: &Value, asked: Option<&[&str]>, style: &Style, elapsed: &str) -> String {
    let (shown, names) = workflow(execution);
    let names = asked.unwrap_or(&names);
    style.format.data(&value::pick(&shown, names)).unwrap_or_else(|| listing(&shown, names, style, elapsed))
}

/// Formats the tasks of a workflow. Children come below their parents, in the order in which the server sends them.
pub fn tasks(children: &[Value], root: &str, widths: &[usize], style: &Style, now: DateTime<Utc>) -> String {
    let rows = Value::Array(task_rows(children, root, now));
    if let Some(data) = style.format.data(&rows) {
        return data;
    }
    let cells = |row| TASK_COLUMNS.map(|name| task_cell(row, name, style)).to_vec();
    let cells: Vec<Vec<String>> = rows.as_array().into_iter().flatten().map(cells).collect();
    let mut limits = table::limits(&TASK_COLUMNS, &cells, widths, style.columns);
    if widths.is_empty()
        && let Some(id) = limits.first_mut()
    {
        *id = None;
    }
    table::grid(&TASK_COLUMNS, &cells, &limits)
}

fn task_cell(row: &Value, name: &str, style: &Style) -> String {
    let text = pycompat::to_str(row.get(name).unwrap_or(&Value::Null));
    let text = control::escape(&text);
    match name {
        "start_timestamp" => time::display(&text, style.zone),
        "status" => status_cell(&text, style),
        _ => text.into_owned(),
    }
}

fn task_rows(children: &[Value], root: &str, now: DateTime<Utc>) -> Vec<Value> {
    let has_children = |child: &Value| child.get("children").and_then(Value::as_array).is_some_and(|c| !c.is_empty());
    let nested = children.iter().any(has_children);
    let row = |(child, depth): (&Value, usize)| {
        let (id, indent) = (value::text(child, "id"), " ".repeat(depth));
        let id = match (nested, has_children(child)) {
            (false, _) => id.to_owned(),
            (true, true) => format!("{indent}+ {id}"),
            (true, false) => format!("{indent}  {id}"),
        };
        let mut row = json!({
            "id": id,
            "status": format!("{}{}", status(child), elapsed(child, now)),
            "action": value::at(child, "action.ref"),
            "start_timestamp": child.get("start_timestamp"),
        });
        if let Some(task) = task_name(child) {
            row["task"] = json!(task);
        } else if row["action"] == "core.approve" {
            // An approval in front of an execution belongs to no task.
            row["task"] = json!("(approval)");
        }
        row
    };
    children.iter().zip(depths(children, root)).map(row).collect()
}

/// Returns the number of executions between each child and the workflow.
fn depths(children: &[Value], root: &str) -> Vec<usize> {
    let parents: HashMap<&str, &str> =
        children.iter().map(|child| (value::text(child, "id"), value::text(child, "parent"))).collect();
    children
        .iter()
        .map(|child| {
            let ancestors = std::iter::successors(Some(value::text(child, "parent")), |id| parents.get(id).copied());
            let ancestors = ancestors.take_while(|id| *id != root && parents.contains_key(id));
            // limited, because the data may contain a loop
            ancestors.take(children.len()).count()
        })
        .collect()
}

/// Returns `result.KEY` for `-k`.
pub fn result_key(execution: &Value, key: &str) -> Result<Value> {
    let result = execution.get("result").unwrap_or(&Value::Null);
    let found = value::find(result, key).map_err(|error| Error::failed(error.to_string()))?;
    Ok(found.map_or(Value::Null, Cow::into_owned))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::{Format, Zone};

    const PLAIN: Style = Style { format: Format::Human, colour: false, unicode: false, zone: Zone::UTC, columns: 150 };

    #[test]
    fn texts_in_structures_keep_their_line_feeds() {
        let execution = json!({"result": {"x": "a'b\nc", "l": [], "t": "say \"x\"\u{e9}\nend"}});
        let shown = attribute(&execution, "result", &PLAIN);
        assert_eq!(shown, "\n  l: []\n  t: \"say \"x\"\\xE9\nend\"\n  x: 'a''b\n    c'");
    }

    #[test]
    fn literals_in_texts_are_opened_up() {
        let execution = json!({"result": "{'a': [1]}", "parameters": "{bad}", "end_timestamp": null});
        assert_eq!(attribute(&execution, "result", &PLAIN), "\n  a:\n  - 1");
        assert_eq!(attribute(&json!({"result": "{'a': null}"}), "result", &PLAIN), "\n  a: null");
        assert_eq!(attribute(&execution, "parameters", &PLAIN), "{bad}");
        assert_eq!(attribute(&execution, "end_timestamp", &PLAIN), "");
        assert_eq!(attribute(&execution, "context.user", &PLAIN), "None");
    }

    #[test]
    fn why_a_chain_failed_is_said() {
        let print = |result: &Value, format| {
            let execution = json!({"id": "e", "status": "failed", "result": result});
            workflow_text(&execution, None, &Style { format, ..PLAIN }, "")
        };
        let task = json!({"name": "c1", "result": {"stderr": "no such host", "return_code": 1}});
        let own = json!({"error": "no task c9", "traceback": "line 1", "tasks": [task]});
        let printed = print(&own, Format::Human);
        assert!(printed.contains("\nstatus: failed\nresult_task: c1\n"), "{printed}");
        assert!(printed.contains("\nerror: no task c9\ntraceback: line 1\nstart_timestamp: "), "{printed}");
        let printed = print(&json!({"tasks": [task]}), Format::Human);
        assert!(printed.contains("\nerror: no such host\ntraceback: None\nfailed_on: c1\n"), "{printed}");
        let data: Value = serde_json::from_str(&print(&json!({"tasks": [task]}), Format::Json)).unwrap();
        assert_eq!(
            data,
            json!({"id": "e", "status": "failed", "error": "no such host", "failed_on": "c1", "result_task": "c1", "result": task["result"]})
        );
        let printed = print(&json!({"errors": [{"message": "m"}], "output": null}), Format::Json);
        assert!(!printed.contains("\"error\"") && printed.contains("\"errors\""), "{printed}");
    }

    #[test]
    fn secrets_by_name_are_for_programs_only() {
        let execution = json!({"parameters": {"password": "p4ss", "private_key": "k3y", "user": "u"}});
        let names = ["parameters"];
        for printed in [
            listing(&execution, &names, &PLAIN, ""),
            detail(&execution, &names, &PLAIN, ""),
            for_list(&execution, Utc::now()).to_string(),
        ] {
            assert!(printed.contains("********") && printed.contains("user"), "{printed}");
            assert!(!printed.contains("p4ss") && !printed.contains("k3y"), "{printed}");
        }
    }

    #[test]
    fn nested_tasks_are_indented() {
        let child = |id: &str, parent: &str, children: &[&str]| json!({"id": id, "parent": parent, "children": children, "status": "pending"});
        let children = [child("a", "r", &["b"]), child("b", "a", &["c"]), child("c", "b", &[]), child("d", "r", &[])];
        let ids: Vec<_> = task_rows(&children, "r", Utc::now()).iter().map(|row| row["id"].clone()).collect();
        assert_eq!(ids, ["+ a", " + b", "    c", "  d"]);
    }
}
