//! Result of a workflow that hasn't completed. It is always part of the execution's document: the next result would delete
//! a blob while clients still read it.

use model::resource::stored_json;
use model::{Execution, Json, ResultValue};
use serde_json::Value;

use super::nesting::trim_result;

#[derive(Debug)]
pub(super) struct InterimResult {
    value: Value,
    /// Size as JSON, in bytes.
    size: usize,
}

impl InterimResult {
    /// Fits a result into `max_bytes`. Its tasks lose their results and variables first, then the earliest are left out.
    pub(super) fn new(mut result: Json, max_bytes: usize) -> Self {
        // An unparsed value takes a few times its length.
        if result.is_large()
            && result.footprint() / 4 > max_bytes
            && let Some(tasks) = result.get("tasks").and_then(Json::into_items)
        {
            result.insert("tasks", tasks.into_iter().map(without_data).collect::<Json>());
        }
        let mut value = result.bounded_value().unwrap_or_default().into_owned();
        trim_result(&mut value);
        stored_json::flatten_result(&mut value);
        if json_size(&value) > max_bytes
            && let Some(Value::Array(mut tasks)) = value.get_mut("tasks").map(Value::take)
        {
            tasks = tasks.into_iter().map(|task| without_data(task.into()).into_value()).collect();
            let mut size = json_size(&value);
            let fitting = tasks.iter().rev().take_while(|task| {
                size += json_size(task) + 1;
                size <= max_bytes
            });
            let first = tasks.len() - fitting.count();
            value["tasks"] = tasks.split_off(first).into();
        }
        Self { size: json_size(&value), value }
    }

    pub(super) fn assign_to(&self, execution: &mut Execution) {
        execution.result = Some(ResultValue::Inline(self.value.clone()));
        execution.result_size = self.size as u64;
    }
}

fn json_size(value: &Value) -> usize {
    value.to_string().len()
}

fn without_data(task: Json) -> Json {
    let mut fields = task.into_fields().unwrap_or_default();
    fields.retain(|name, _| !matches!(name.as_str(), "result" | "published"));
    fields.into()
}
