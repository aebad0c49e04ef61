//! Conversion of a process's end and response into the status and result of the execution.

use model::{Json, Object, Status};
use serde_json::{Value, json};

use super::control::Answer;
use crate::process::{Exit, ProcessOutcome};
use crate::runner::{AttemptError, AttemptOutcome};
use crate::shell::outcome::{exit_code, timeout_text};
use crate::stop::StopReason;

/// Exit code of the child for a returned status that is neither a boolean nor `None`.
const INVALID_STATUS_CODE: i32 = 220;

/// Value of `result` where the action returned none, as in StackStorm.
const NO_RESULT: &str = "None";

/// Builds the result of an action that the node runs without Python, although its metadata declares this runner.
pub fn native_result(outcome: Result<Value, String>, stdout: &str) -> Value {
    let (result, exit_code, stderr) = match outcome {
        Ok(result) => (result, 0, String::new()),
        Err(error) => (NO_RESULT.into(), 1, error),
    };
    json!({"result": result, "exit_code": exit_code, "stdout": stdout, "stderr": stderr})
}

pub fn ending(
    mut finished: ProcessOutcome,
    answer: Result<Option<Answer>, AttemptError>,
    timeout: u64,
) -> Result<AttemptOutcome, AttemptError> {
    let answer = match answer {
        Ok(answer) => answer,
        Err(error) if finished.stopped.is_none() => return Err(error),
        Err(_) => None,
    };
    if finished.exit == Exit::Unknown {
        // The warm interpreter crashed. A response shows that the action had finished.
        finished.exit = Exit::Code(i32::from(answer.is_none()));
    }
    let (code, timed_out) = exit_code(&finished);
    let stopped = finished.stopped.map(StopReason::status);
    if code == INVALID_STATUS_CODE && answer.is_none() && stopped.is_none() {
        return Err(AttemptError::new(finished.stderr.into_text()));
    }
    let refused = answer.as_ref().is_some_and(|answer| answer.status == Some(false));
    let status = match (stopped, timed_out, code) {
        (Some(stopped), ..) => stopped,
        (None, true, _) => Status::Timeout,
        (None, false, 0) if !refused => Status::Succeeded,
        _ => Status::Failed,
    };
    // The response is used only if the process exited with code 0.
    let value = answer.filter(|_| code == 0).map_or_else(|| NO_RESULT.into(), |answer| answer.result);
    let mut result = Object::new();
    result.insert("stdout".to_owned(), finished.stdout.into_text().into());
    result.insert("stderr".to_owned(), finished.stderr.into_text().into());
    result.insert("exit_code".to_owned(), code.into());
    let mut result = Json::from(result);
    result.insert("result", value);
    if status == Status::Timeout {
        result.insert("error", timeout_text(timeout));
    }
    Ok(AttemptOutcome::new(status, result))
}
