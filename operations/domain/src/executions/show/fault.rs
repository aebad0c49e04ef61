//! Reason for a failure, read from the result of an execution.

use model::Status;
use model::execution::failure::FailureOrigin;
use serde_json::Value;

use super::error_line;

/// The message of an execution that a timeout of its workflow has canceled.
pub const TIMEOUT_NOTE: &str = "Action canceled, because a task or workflow above it timed out.";
/// The error of a command that was killed for a cancellation.
pub const STOPPED_TEXT: &str = "the execution was stopped";
/// Start of the error of a host to which a command was never sent.
pub const CONNECTION_ERROR: &str = "Connection error. ";

const MAX_DEPTH: usize = 10;

/// Message of workflows for tasks whose own result says more.
const SEE_RESULT: &str = "Execution failed. See result for details";
const TIMED_OUT: &str = "Execution timed out. See result for details";
const ABANDONED: &str = "Execution was abandoned";
/// Part of the message for an expression that can't be evaluated.
const EVALUATION: &str = "EvaluationException: ";
/// Part of the message for a task that has run out of attempts.
const POLLING: &str = "retry.until was still false";

/// Start of an error of the remote runners. Its first line names the hosts, and the rest is JSON.
const NO_HOST_REACHED: &str = "Unable to connect to any one of the hosts";

/// Length of what a cause keeps of the lines before the last one of a message.
const MAX_LEAD_CHARS: usize = 150;

/// Returns the line of a failed execution's result that says best what went wrong; `None` if the result doesn't tell.
pub fn line(result: &Value) -> Option<String> {
    line_below(result, 0)
}

fn line_below(result: &Value, depth: usize) -> Option<String> {
    if depth > MAX_DEPTH {
        return None;
    }
    if let Some(text) = result.as_str() {
        return last_line(text);
    }
    // The results of a task's items.
    if let Some(items) = result.as_array() {
        let mut unsuccessful = items.iter().filter(|item| item["succeeded"] != true && item["exit_code"] != 0);
        return unsuccessful.find_map(|item| line_below(item, depth + 1));
    }
    of_workflow(result, depth).or_else(|| of_action(result)).or_else(|| of_hosts(result, depth))
}

/// Returns the end of an output.
fn last_line(text: &str) -> Option<String> {
    text.lines().rev().map(str::trim).find(|line| !line.is_empty()).map(str::to_owned)
}

/// Returns an error message as one line. Its start says what has failed and its last line says why, so only the middle is
/// left out.
fn message_line(text: &str) -> Option<String> {
    if text.starts_with(NO_HOST_REACHED) {
        let hosts = text.lines().next()?;
        return Some(connection_error(text).map_or_else(|| hosts.to_owned(), |reason| format!("{hosts} {reason}")));
    }
    if text.lines().any(|line| line == error_line::TRACEBACK) {
        return last_line(text);
    }
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let last = lines.next_back()?;
    let mut lead: String = lines.flat_map(|line| line.chars().chain([' '])).take(MAX_LEAD_CHARS + 1).collect();
    if lead.chars().count() > MAX_LEAD_CHARS {
        lead = format!("{} … ", format!("{lead:.MAX_LEAD_CHARS$}").trim_end());
    }
    Some(lead + last)
}

/// Returns the message of a workflow's error as one line, after its file and line.
fn located_message(error: &Value) -> Option<String> {
    let message = message_line(error["message"].as_str()?)?;
    let place = error["file"].as_str().zip(error["line"].as_u64()).map(|(file, line)| format!("{file}:{line}: "));
    Some(place.filter(|place| !message.starts_with(place)).unwrap_or_default() + &message)
}

/// Returns the first host's reason in an error that begins with [`NO_HOST_REACHED`].
fn connection_error(text: &str) -> Option<String> {
    let quoted = text.split_once("\"error\": ")?.1;
    let error = serde_json::Deserializer::from_str(quoted).into_iter::<String>().next()?.ok()?;
    error.trim_start_matches(CONNECTION_ERROR).lines().next().map(str::to_owned)
}

/// Returns the errors of a workflow, except those of attempts from which a retry has recovered. The first one is its cause.
pub(crate) fn lasting_errors(result: &Value) -> impl Iterator<Item = &Value> {
    let all = result["errors"].as_array().into_iter().flatten().filter(|error| error["recovered"] != true);
    // A transition may have handled the failure of a task, whereas an error in an expression always ends the workflow.
    let action = all.clone().next().filter(|first| !is_in_expression(first));
    let is_later = |error: &&Value| action.is_some_and(|first| first["task_id"] != error["task_id"]);
    let ending = all.clone().filter(is_later).find(|error| is_in_expression(error) && error["cleanup"].is_null());
    ending.into_iter().chain(all.filter(move |error| ending.is_none_or(|ending| !std::ptr::eq(ending, *error))))
}

/// Returns `true` for an error in an expression of a task or of its transitions.
fn is_in_expression(error: &Value) -> bool {
    let is_evaluation = error["message"].as_str().is_some_and(|message| message.contains(EVALUATION));
    error["task_id"].is_string() && (is_evaluation || error["task_transition_id"].is_string())
}

/// Returns the part of a workflow that one of its errors is about; `None` for a task.
pub(super) fn origin(error: &Value) -> Option<FailureOrigin> {
    if error["task_transition_id"].is_string() {
        return Some(FailureOrigin::Transition);
    }
    (error["task_id"] == "fail").then_some(FailureOrigin::FailCommand)
}

/// Workflows have a list of errors, action chains a list of tasks.
fn of_workflow(result: &Value, depth: usize) -> Option<String> {
    let items = |name: &str| result.get(name).and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    let below = |item: &Value| item.get("result").and_then(|inner| line_below(inner, depth + 1));
    // A task that polls logs the attempts that failed on the way, before it runs out of attempts.
    let errors = Vec::from_iter(lasting_errors(result));
    let ends_polling = |error: &&Value| {
        error["task_id"] == errors[0]["task_id"] && error["message"].as_str().is_some_and(|text| text.contains(POLLING))
    };
    let error = lasting_errors(result).find(ends_polling).into_iter().chain(lasting_errors(result)).find_map(|error| {
        let message = located_message(error);
        match message {
            Some(message) if message.starts_with(TIMED_OUT) => of_timeout(error).or(Some(message)),
            Some(message) if message.starts_with(ABANDONED) => of_abandoned(error).or(Some(message)),
            Some(message) if !message.starts_with(SEE_RESULT) => Some(message),
            _ if error["task_id"] == "fail" => Some("A transition ran the command fail.".to_owned()),
            message => below(error).or(message),
        }
    });
    let has_failed = |task: &&Value| {
        task.get("state").and_then(Value::as_str).and_then(Status::parse).is_some_and(Status::is_failed)
    };
    error.or_else(|| items("tasks").iter().rev().find(has_failed).and_then(below))
}

/// Names the task. The output and exit code of a process that was killed say nothing about the cause.
fn of_timeout(error: &Value) -> Option<String> {
    let task = error["task_id"].as_str()?;
    let result = &error["result"];
    let mut hosts =
        result.as_object().into_iter().flat_map(|hosts| hosts.values()).filter(|host| host["timeout"] == true);
    let reason = result["error"].as_str().or_else(|| hosts.next()?["error"].as_str()).and_then(message_line);
    Some(format!("Task {task}: {}", reason.as_deref().unwrap_or("Execution timed out.")))
}

/// Names the task, and the node or host that its result blames.
fn of_abandoned(error: &Value) -> Option<String> {
    let result = &error["result"];
    let reason = result["error"].as_str().and_then(message_line).or_else(|| of_hosts(result, MAX_DEPTH - 1))?;
    Some(format!("Task {} was abandoned: {reason}", error["task_id"].as_str()?))
}

fn of_action(result: &Value) -> Option<String> {
    let code =
        ["return_code", "exit_code"].iter().find_map(|name| result.get(*name)?.as_i64()).filter(|code| *code != 0);
    let of_output = || {
        // The output of a secret script is only a mask.
        let stream = |name: &str| result[name].as_str().filter(|text| text.trim() != model::schema::MASK);
        let stdout = code.and(stream("stdout")).unwrap_or_default();
        error_line::find(stream("stderr").unwrap_or_default(), stdout).map(str::to_owned)
    };
    let of_code = || code.map(|code| format!("Exit code {code}"));
    let of_http = || {
        let status = result.get("status_code")?.as_u64().filter(|status| *status >= 400)?;
        Some(format!("HTTP status {status}"))
    };
    let returned = || result["result"].as_str().and_then(last_line).filter(|text| text != "None");
    ["error", "message"]
        .iter()
        .find_map(|name| result[*name].as_str().and_then(message_line))
        .or_else(of_output)
        .or_else(of_code)
        .or_else(of_http)
        .or_else(returned)
}

/// Remote actions have a result for each host.
fn of_hosts(result: &Value, depth: usize) -> Option<String> {
    let mut failed = result.as_object()?.iter().filter(|(_, outcome)| outcome["failed"] == true);
    let (host, outcome) = failed.next()?;
    let line = line_below(outcome, depth + 1)?;
    let others = Vec::from_iter(failed.map(|(_, outcome)| line_below(outcome, depth + 1)));
    Some(hosts_line(host, &line, &others))
}

/// Returns a host's cause, and counts the other failed hosts by whether they share it.
fn hosts_line(host: &str, cause: &str, others: &[Option<String>]) -> String {
    let alike = others.iter().filter(|other| other.as_deref() == Some(cause)).count();
    let line = if alike == 0 { format!("{host}: {cause}") } else { format!("{host} and {alike} more: {cause}") };
    match others.len() - alike {
        0 => line,
        1 => format!("{line} (another host failed too)"),
        count => format!("{line} ({count} other hosts failed too)"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn message_of_several_lines_keeps_its_place_its_start_and_its_reason() {
        let of_error = |error: Value| line(&json!({"errors": [error]})).unwrap();
        let message = "Unable to evaluate '{% for r in rs %}\n  {{ r.item }}\n{% endfor %}'. No attribute 'item'";
        assert_eq!(
            of_error(json!({"message": message, "file": "actions/a.yaml", "line": 7})),
            "actions/a.yaml:7: Unable to evaluate '{% for r in rs %} {{ r.item }} {% endfor %}'. No attribute 'item'"
        );
        assert_eq!(of_error(json!({"message": "a.yaml:7: No.", "file": "a.yaml", "line": 7})), "a.yaml:7: No.");
        let long = of_error(json!({"message": format!("a.yaml:3: Can't\n{}end: reason", "größe\n".repeat(500))}));
        assert!(long.starts_with("a.yaml:3: Can't größe") && long.ends_with(" … end: reason"), "{long}");
        assert!(long.chars().count() < 200, "{long}");
        assert_eq!(line(&json!({"error": "Failed to render 'a\nb': no x"})).unwrap(), "Failed to render 'a b': no x");
        let traceback = "Traceback (most recent call last):\n  File \"a.py\"\nKeyError: 'x'";
        assert_eq!(line(&json!({"error": traceback})).unwrap(), "KeyError: 'x'");
    }

    #[test]
    fn fault_line_is_found_in_each_kind_of_result() {
        let nested = json!({"errors": [{
            "task_id": "deploy",
            "message": "Execution failed. See result for details.",
            "result": {"errors": [{"message": "Execution failed. See result for details.", "result": {"stderr": "no\n"}}]},
        }]});
        let chain = json!({"tasks": [
            {"state": "succeeded", "result": {"stderr": "warning"}},
            {"state": "failed", "result": {"web1": {"failed": true, "return_code": 2, "stdout": "full"}}},
        ]});
        for (result, expected) in [
            (nested, Some("no")),
            (
                json!({"a": {"failed": true, "stderr": "full"}, "b": {"failed": true, "stderr": "down"}}),
                Some("a: full (another host failed too)"),
            ),
            (
                json!({"errors": [{"task_id": "fail", "message": SEE_RESULT}]}),
                Some("A transition ran the command fail."),
            ),
            (
                json!({"errors": [
                    {"task_id": "poll", "message": SEE_RESULT, "result": {"status_code": 503}},
                    {"task_id": "poll", "message": "retry.until was still false after attempt 3."},
                ]}),
                Some("retry.until was still false after attempt 3."),
            ),
            (json!({"errors": [{"message": "busy", "recovered": true}, {"message": "denied"}]}), Some("denied")),
            (
                json!({"errors": [{"task_id": "patch", "message": TIMED_OUT, "result": {
                    "db1": {"timeout": true, "error": "db1 is late"},
                }}]}),
                Some("Task patch: db1 is late"),
            ),
            (
                json!({"errors": [{"task_id": "patch", "message": ABANDONED, "result": {"error": "n1 was lost."}}]}),
                Some("Task patch was abandoned: n1 was lost."),
            ),
            (
                json!({"errors": [
                    {"task_id": "probe", "message": SEE_RESULT, "result": {"stderr": "handled"}},
                    {"task_id": "look", "task_transition_id": "next__t0", "message": "Unable to resolve key 'x'"},
                ]}),
                Some("Unable to resolve key 'x'"),
            ),
            (
                json!({"errors": [
                    {"task_id": "deploy", "message": SEE_RESULT, "result": {"stderr": "full"}},
                    {"task_id": "deploy", "task_transition_id": "next__t0", "message": "Unable to resolve key 'x'"},
                    {"task_id": "undo", "cleanup": "on_failure", "message": "YaqlEvaluationException: no key"},
                    {"message": "YaqlEvaluationException: no output"},
                ]}),
                Some("full"),
            ),
            (chain, Some("web1: full")),
            (
                json!({"errors": [{"message": "Unable to resolve key 'x'", "result": {"stderr": "y"}}]}),
                Some("Unable to resolve key 'x'"),
            ),
            (json!({"stderr": "Traceback:\n  File\nValueError: bad\n\n", "exit_code": 1}), Some("ValueError: bad")),
            (json!({"return_code": 3, "stdout": "", "stderr": ""}), Some("Exit code 3")),
            (json!({"status_code": 502, "body": "x"}), Some("HTTP status 502")),
            (json!({"result": "None", "exit_code": 0}), None),
        ] {
            assert_eq!(line(&result).as_deref(), expected, "{result}");
        }
    }
}
