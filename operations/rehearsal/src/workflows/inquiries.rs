//! Outcomes of inquiries and approvals, from the responses in a test.

use api::inquiries::Approval;
use api::test_files::MockExecution;
use domain::executions::wait::approval::{self, Decision};
use domain::services::catalog::Plan;
use model::resource::to_object;
use model::schema::validate;
use model::{Object, Status, Timestamp};
use serde_json::Value;

use crate::Result;

/// The user who decides an approval, unless the mock names one.
const APPROVER: &str = "approver";

/// Returns the status and result of an inquiry that has this input.
pub(super) fn outcome(plan: &Plan, input: &Value, mock: &MockExecution, now: Timestamp) -> Result<(Status, Value)> {
    // The result repeats the runner's parameters.
    let parameter = |name: &String| {
        let given = input.get(name).filter(|value| !value.is_null());
        Some((name.clone(), given.or_else(|| plan.parameters.get(name)?.get("default"))?.clone()))
    };
    let mut result: Object = plan.runner.runner_parameters.keys().filter_map(parameter).collect();
    if plan.runner.name == approval::RUNNER {
        return decide(result, mock, now);
    }
    if let Some(response) = &mock.response {
        let response = checked(result.get("schema").unwrap_or(&Value::Null), response)?;
        result.insert("response".to_owned(), response);
    }
    Ok((mock.status.unwrap_or(Status::Succeeded), result.into()))
}

fn decide(mut result: Object, mock: &MockExecution, now: Timestamp) -> Result<(Status, Value)> {
    let text = |name: &str| result.get(name).and_then(Value::as_str).unwrap_or_default().to_owned();
    let allow_requester = result.get("allow_requester") != Some(&Value::Bool(false));
    let asked = Approval { title: text("title"), details: text("details"), allow_requester, ..Approval::default() };
    let Decision { approved, comment } = match (&mock.response, mock.status.unwrap_or(Status::Succeeded)) {
        (Some(response), _) => {
            let response = checked(&approval::response_schema(&asked).into(), response)?;
            serde_json::from_value(response).map_err(|error| error.to_string())?
        }
        (None, Status::Succeeded) => Decision { approved: true, comment: None },
        (None, Status::Failed) => Decision { approved: false, comment: None },
        (None, status) => {
            result.extend(to_object(&asked));
            if status == Status::Timeout {
                result.insert("error".to_owned(), approval::EXPIRED.into());
            }
            return Ok((status, result.into()));
        }
    };
    let users = model::texts(result.get("users"));
    let user = mock.responded_by.as_ref().or(users.first()).map_or(APPROVER, String::as_str).to_owned();
    if !users.is_empty() && !users.contains(&user) {
        return Err(format!("{user} may not decide this approval, only {}", users.join(", ")));
    }
    let decided = Approval { approved, comment, decided_by: Some(user), decided_at: Some(now), ..asked };
    Ok(approval::outcome(result, &decided))
}

fn checked(schema: &Value, response: &Object) -> Result<Value> {
    let response = Value::Object(response.clone());
    validate(schema, &response).map_err(|error| format!("the inquiry would reject this response: {error}"))?;
    Ok(response)
}
