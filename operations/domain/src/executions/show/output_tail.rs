//! The exit code and the last lines of a failed process, with secrets masked.

use model::Execution;
use serde_json::Value;

use super::failure::MAX_PARSED_BYTES;
use super::{fault, view};
use crate::{Result, Services};

/// Maximum number of lines from each stream.
const MAX_LINES: usize = 10;
const MAX_LINE_CHARS: usize = 200;

#[derive(Debug, Default)]
pub(crate) struct OutputTail {
    pub exit_code: Option<i64>,
    /// The failed task as `outer.inner`, if it is in a nested workflow.
    pub nested_task: Option<String>,
    /// The name and the end of each stream.
    streams: Vec<(&'static str, String)>,
}

impl OutputTail {
    /// Reads the output of an action, of its first failed host, or of a workflow's first failed task, even a nested one.
    pub async fn read(services: &Services, execution: &Execution) -> Result<Self> {
        if execution.result_size > MAX_PARSED_BYTES {
            return Ok(Self::default());
        }
        let result = view::shown_result(services, execution, false).await?.into_value();
        let (tasks, action) =
            if execution.action_is_workflow { innermost_failure(&result) } else { (Vec::new(), &result) };
        let host = action.as_object().and_then(|hosts| hosts.values().find(|host| host["failed"] == true));
        let process = host.filter(|_| action.get("stdout").is_none()).unwrap_or(action);
        Ok(Self {
            exit_code: process["return_code"].as_i64().or_else(|| process["exit_code"].as_i64()),
            nested_task: (tasks.len() > 1).then(|| tasks.join(".")),
            streams: ["stderr", "stdout"].map(|name| (name, last_lines(&process[name]))).into(),
        })
    }

    /// Returns the cause of a failure, followed by the streams that say more.
    pub fn append_to(&self, cause: &str) -> String {
        let streams = self.streams.iter().filter(|(_, lines)| !cause.contains(lines.as_str()));
        streams.fold(cause.to_owned(), |text, (name, lines)| format!("{text}\n\nLast lines of {name}:\n{lines}"))
    }
}

/// Follows the first failed task of a workflow's result through nested workflows. Returns the names of the tasks on the
/// way, and the result of the last one's action.
fn innermost_failure(mut result: &Value) -> (Vec<&str>, &Value) {
    let mut tasks = Vec::new();
    while let Some(error) = fault::lasting_errors(result).next() {
        // `fail` is a transition's command, not a task.
        tasks.extend(error["task_id"].as_str().filter(|task| *task != "fail"));
        result = &error["result"];
    }
    (tasks, result)
}

fn last_lines(stream: &Value) -> String {
    let lines = stream.as_str().unwrap_or_default().trim().lines().rev().take(MAX_LINES);
    let mut lines = Vec::from_iter(lines.map(|line| format!("{line:.MAX_LINE_CHARS$}")));
    lines.reverse();
    lines.join("\n")
}
