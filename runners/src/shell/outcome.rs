//! Conversion of a process's end into the status and result of the execution.

use model::{Json, JsonMap, Status};
use serde_json::{Value, json};

use crate::process::{Exit, ProcessOutcome};
use crate::runner::{Attempt, AttemptOutcome};
use crate::stop::StopReason;

/// Exit code for a process that was killed after its timeout, as in StackStorm.
pub const TIMEOUT_CODE: i32 = -9;
const TERMINATED_CODE: i32 = -15;

/// Exit code and error of a step's script, or of a command on a host, whose execution was stopped.
pub const STOPPED_CODE: i32 = -1;
pub const STOPPED_TEXT: &str = domain::executions::show::fault::STOPPED_TEXT;

/// Returns the error of an action that was stopped after its timeout, as in StackStorm.
pub fn timeout_text(seconds: u64) -> String {
    format!("Action failed to complete in {seconds} seconds")
}

/// Returns the exit code to report, and `true` if it counts as a timeout. Any death by SIGKILL does.
pub fn exit_code(finished: &ProcessOutcome) -> (i32, bool) {
    let code = finished.exit.code().unwrap_or(-1);
    let timed_out = finished.timed_out && finished.stopped.is_none();
    if timed_out || code == TIMEOUT_CODE { (TIMEOUT_CODE, true) } else { (code, false) }
}

pub fn ending(finished: ProcessOutcome, timeout: u64, form: OutputForm) -> AttemptOutcome {
    let (code, timed_out) = exit_code(&finished);
    let stopped = finished.stopped.map(StopReason::status);
    let ended_by_itself = finished.exit == Exit::Code(0);
    let mut status = match code {
        0 => Status::Succeeded,
        TIMEOUT_CODE => Status::Timeout,
        TERMINATED_CODE => Status::Abandoned,
        _ => Status::Failed,
    };
    let mut code = code;
    let mut error = timed_out.then(|| timeout_text(timeout));
    let stderr = finished.stderr.into_text();
    if !ended_by_itself && let Some(user) = wrong_password(&stderr) {
        code = -1;
        status = Status::Failed;
        error = Some(format!("Invalid sudo password provided or sudo is not configured for this user ({user})"));
    }
    if let Some(stopped) = stopped {
        status = stopped;
        error = None;
    }
    let succeeded = status == Status::Succeeded;
    let mut result = shell_result(succeeded, code, form.apply(finished.stdout.into_text()), form.apply(stderr));
    if let Some(error) = error {
        result.insert("error".to_owned(), error.into());
    }
    AttemptOutcome::new(status, result)
}

/// Builds the part of a result that all runners for shells have in common.
pub fn shell_result(succeeded: bool, code: i32, stdout: Json, stderr: Json) -> JsonMap {
    let end = [("failed", json!(!succeeded)), ("succeeded", json!(succeeded)), ("return_code", json!(code))];
    let fields =
        end.into_iter().map(|(name, value)| (name, Json::from(value))).chain([("stdout", stdout), ("stderr", stderr)]);
    fields.map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Makes a failed attempt show the error `why`, if the kernel killed one of its processes.
pub fn out_of_memory(ending: &mut AttemptOutcome, why: Option<String>) {
    let Some(why) = why else { return };
    if matches!(ending.status, Status::Failed | Status::Timeout | Status::Abandoned) {
        ending.status = Status::Failed;
        ending.result.insert("error", why);
    }
}

/// The form in which a result has a command's output. One line break is removed from its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OutputForm {
    /// Output that is valid JSON becomes its value, as in StackStorm.
    Parsed,
    Text,
    /// Only a list or a mapping becomes its value.
    Choices,
}

impl OutputForm {
    /// Steps and choices must keep `1.10` from becoming `1.1`.
    pub fn of(run: &Attempt<'_>) -> Self {
        if !run.action.capabilities().conventions().parses_output {
            Self::Text
        } else if run.execution.context.server.choices_for.is_present() {
            Self::Choices
        } else {
            Self::Parsed
        }
    }

    pub fn apply(self, mut text: String) -> Json {
        if text.ends_with('\n') {
            text.pop();
        }
        if text.ends_with('\r') {
            text.pop();
        }
        match self {
            Self::Parsed => as_value(text),
            Self::Text => text.into(),
            Self::Choices => {
                if text.trim_start().starts_with(['[', '{']) {
                    as_value(text)
                } else {
                    text.into()
                }
            }
        }
    }
}

/// Parses text as JSON. Invalid JSON stays a string, and so does JSON that is nested too deeply.
pub fn as_value(text: String) -> Json {
    model::resource::stored_json::parse_input(&text).unwrap_or_else(|| text.into())
}

/// Returns the user in sudo's prompt if sudo rejected the password.
fn wrong_password(stderr: &str) -> Option<&str> {
    let refused = stderr.lines().any(|line| {
        let attempts = line.strip_prefix("sudo: ").and_then(|rest| rest.split_once(" incorrect password attempt"));
        attempts.is_some_and(|(count, _)| count.parse::<u32>().is_ok())
    });
    let prompt = || stderr.split_once("[sudo] password for ")?.1.split_once(':').map(|(user, _)| user);
    refused.then(|| prompt().unwrap_or("unknown"))
}

/// Builds the result of an execution that failed without output.
pub fn failure(text: impl Into<String>) -> Value {
    json!({"error": text.into(), "traceback": ""})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_that_is_json_becomes_its_value() {
        for (text, value) in [
            ("5", json!(5)),
            (" 5 ", json!(5)),
            ("5.0", json!(5.0)),
            ("true", json!(true)),
            ("null", json!(null)),
            ("1e3", json!(1000.0)),
            ("\"x\"", json!("x")),
            ("{\"a\":1}\n", json!({"a": 1})),
            ("{\"a\":1,\"a\":2}", json!({"a": 2})),
            ("123456789012345678901234567890", json!(1.2345678901234568e29)),
            ("NaN", json!("NaN")),
            ("01", json!("01")),
            ("0x10", json!("0x10")),
            ("1 2", json!("1 2")),
            ("", json!("")),
            ("a\r\n", json!("a")),
            ("a\n\n", json!("a\n")),
        ] {
            assert_eq!(OutputForm::Parsed.apply(text.to_owned()), value, "{text:?}");
        }
    }

    #[test]
    fn output_that_is_nested_too_deeply_stays_text() {
        let nested = |depth: usize| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
        assert!(OutputForm::Parsed.apply(nested(64)).is_array());
        assert_eq!(OutputForm::Parsed.apply(nested(65)).into_value(), nested(65));
    }

    #[test]
    fn sudo_that_refuses_names_the_user() {
        let text = "[sudo] password for stanley: \nsudo: 2 incorrect password attempts\n";
        assert_eq!(wrong_password(text), Some("stanley"));
        assert_eq!(wrong_password("sudo: 1 incorrect password attempt\n"), Some("unknown"));
        assert_eq!(wrong_password("sudo: command not found"), None);
    }
}
