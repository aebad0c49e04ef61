//! The tables of executions, in a form that tests can compare.

use anyhow::Result;
use serde_json::Value;

use crate::Api;

pub async fn table(api: &Api, execution: &str) -> Result<Value> {
    api.get(&format!("/v1/executions/{execution}/table")).await
}

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns a line for each row, such as `web1 failed +x.`: its name, its state, and a sign for each cell.
pub fn lines(table: &Value) -> Vec<String> {
    let sign = |cell: &Value| match text(&cell["state"]) {
        "failed" => 'x',
        "unknown" => '?',
        "running" => '>',
        "waiting" => 'w',
        "not_started" => '.',
        "succeeded" => '+',
        "skipped" => '-',
        _ => '_',
    };
    let line = |row: &Value| {
        format!("{} {} {}", text(&row["name"]), text(&row["state"]), String::from_iter(each(&row["cells"]).map(sign)))
    };
    each(&table["rows"]).map(line).collect()
}

/// Returns the paths of the columns. A step that runs once has its state, as in `ask=waiting`.
pub fn columns(table: &Value) -> String {
    let describe = |column: &Value| match column["once"]["state"].as_str() {
        Some(state) => format!("{}={state}", text(&column["path"])),
        None => text(&column["path"]).to_owned(),
    };
    Vec::from_iter(each(&table["columns"]).map(describe)).join(" ")
}
