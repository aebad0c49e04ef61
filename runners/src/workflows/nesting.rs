//! Bounds for what grows with the nesting of workflows: each context contains those of the workflows above, and each
//! result those of the workflows below. Without bounds, both would become too deep to be read.

use std::sync::Arc;

use model::{ExecutionContext, Json};
use serde_json::{Value, json};

/// Maximum number of workflows whose contexts are in that of an execution.
const MAX_CONTEXT_PARENTS: usize = 32;
/// Maximum number of levels of task results in the result of a workflow.
const MAX_RESULT_LEVELS: usize = 8;

/// Members of a workflow's result that list tasks or items, each with its `result`.
const TASK_LISTS: [&str; 3] = ["errors", "tasks", "items"];
/// Only member of the object that replaces deeper results.
const INNERMOST: &str = "innermost_result";

/// Removes the most distant workflows from the context of an execution.
pub(super) fn trim_context(mut context: &mut ExecutionContext) {
    if context.levels().count() <= MAX_CONTEXT_PARENTS {
        return;
    }
    for _ in 0..MAX_CONTEXT_PARENTS {
        let Some(parent) = context.parent.get_mut() else { return };
        context = Arc::make_mut(parent);
    }
    context.parent.take();
}

/// Applies [`trim_result`]. A result that is too large to be parsed stays as it is.
pub(super) fn trimmed(result: Json) -> Json {
    // Each level has a result, a list and a task.
    if !result.is_deeper(3 * MAX_RESULT_LEVELS) {
        return result;
    }
    let Ok(mut value) = result.bounded_value().map(std::borrow::Cow::into_owned) else { return result };
    trim_result(&mut value);
    value.into()
}

/// Replaces the results of deeply nested workflows by the innermost result of their last task, which has the cause of a
/// failure. Their own executions keep their results.
pub(super) fn trim_result(result: &mut Value) {
    let mut level = vec![result];
    for _ in 0..MAX_RESULT_LEVELS {
        level = level.into_iter().flat_map(task_results).collect();
    }
    for deep in level {
        let mut is_nested = false;
        while let Some(inner) = task_results(deep).pop().map(Value::take) {
            (*deep, is_nested) = (inner, true);
        }
        if is_nested && deep.get(INNERMOST).is_none() {
            *deep = json!({ INNERMOST: deep.take() });
        }
    }
}

/// Returns the results of the tasks and items that a result lists.
fn task_results(result: &mut Value) -> Vec<&mut Value> {
    let members = result.as_object_mut().into_iter().flatten();
    let lists = members.filter(|(name, _)| TASK_LISTS.contains(&name.as_str()));
    let tasks = lists.filter_map(|(_, list)| list.as_array_mut()).flatten();
    let mut results = Vec::new();
    for result in tasks.filter_map(|task| task.get_mut("result")) {
        match result {
            Value::Array(items) => results.extend(items),
            result => results.push(result),
        }
    }
    results
}

#[cfg(test)]
mod tests {
    use super::*;

    fn depth(value: &Value) -> usize {
        match value {
            Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
            Value::Object(members) => 1 + members.values().map(depth).max().unwrap_or(0),
            _ => 0,
        }
    }

    #[test]
    fn results_of_any_nesting_keep_their_cause() {
        let mut result = json!({"error": "cause"});
        for level in 1..1000 {
            result = json!({"errors": [{"result": if level % 2 == 0 { json!([result]) } else { result }}]});
            let whole = result.clone();
            trim_result(&mut result);
            assert_eq!(result == whole, level <= MAX_RESULT_LEVELS, "{level}");
            assert!(depth(&result) < 40 && result.to_string().contains("cause"), "{result}");
        }
    }
}
