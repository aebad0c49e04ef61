//! Comparison of our output with that of StackStorm's client. Where a resource was recorded both as JSON and in another
//! format, the JSON is printed in that format and must give the recorded bytes.

use serde_json::Value;

use super::{Format, Style, Zone, execution, layout, schema, table, value};

const STYLE: Style = Style { format: Format::Human, colour: true, unicode: false, zone: Zone::UTC, columns: 150 };

/// Returns the standard output of a recording, or `None` if there are no recordings.
fn recorded(name: &str) -> Option<String> {
    let folder = reference::folder()?.join("data/golden/cli");
    let file = std::fs::read_dir(folder)
        .expect("the recordings")
        .flatten()
        .find(|entry| entry.file_name().to_string_lossy().starts_with(name));
    let text = std::fs::read_to_string(file.expect("a recording of that number").path()).expect("a text");
    let (_, output) = text.split_once('\n').expect("the command line");
    let end = output.find("--- rc=").expect("the exit code");
    let output = &output[..end];
    Some(output.split("--- stderr ---").next().unwrap_or_default().to_owned())
}

/// Returns the JSON of a recording.
fn document(name: &str) -> Option<Value> {
    recorded(name).map(|text| serde_json::from_str(&text).expect("JSON"))
}

#[test]
fn an_action_in_every_form() {
    let Some(action) = document("014") else { return };
    let resource = crate::resources::find("action").expect("actions");
    let names = value::ordered(&action, resource.order);
    let rows = names.into_iter().map(|name| (name, value::object_cell(&action, name)));
    assert_eq!(Some(table::properties(rows) + "\n"), recorded("013"));
    assert_eq!(Some(layout::DOCUMENT.write(&action) + "\n"), recorded("015"));
    assert_eq!(Some(layout::json(&action, true) + "\n"), recorded("014"));
}

#[test]
fn an_execution_in_every_form() {
    let Some(run) = document("047") else { return };
    let elapsed = execution::elapsed(&run, chrono::Utc::now());
    assert_eq!(Some(layout::DOCUMENT.write(&run) + "\n"), recorded("048"));
    assert_eq!(Some(layout::json(&run, true) + "\n"), recorded("047"));
    let chosen = execution::listing(&run, &["status", "result"], &STYLE, &elapsed);
    assert_eq!(Some(chosen + "\n"), recorded("051"));
    let listing = execution::listing(&run, execution::GET, &STYLE, &elapsed);
    let suggestion = schema::suggestion(&run["result"]);
    assert_eq!(Some(format!("{listing}\n\n{suggestion}\n")), recorded("054"));
}

#[test]
fn a_workflow_and_its_tasks() {
    let Some(text) = recorded("036") else { return };
    let (parent, tasks) = text.split_once("\n}\n[").expect("an object and a list");
    let parent: Value = serde_json::from_str(&format!("{parent}\n}}")).expect("JSON");
    let rows: Vec<Value> = serde_json::from_str(&format!("[{tasks}")).expect("JSON");
    let style = Style { format: Format::Json, ..STYLE };
    let printed = execution::workflow_text(&parent, None, &style, "");
    let children = layout::json(&Value::Array(rows), true);
    assert_eq!(format!("\n{printed}\n{children}\n"), text);
}
