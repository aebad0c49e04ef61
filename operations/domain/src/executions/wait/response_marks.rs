//! The marks of a response to an inquiry. Whoever responds chooses values for the workflow, as its caller does.

use model::access::rbac::GrantOrigin;
use model::origin::{Chooser, Form, Marks, Signs};
use model::{Execution, OwnedPrincipal, Principal};
use serde_json::Value;

use super::approval;
use crate::executions::record::ancestors::ancestors;
use crate::{Result, Services};

/// Returns the marks of an inquiry's result with a user's response; `None` if it needs none.
pub(super) async fn of_result(
    services: &Services,
    inquiry: &Execution,
    result: &Value,
    user: &str,
) -> Result<Option<Marks>> {
    let mut response = Marks::default();
    for by in choosers(services, inquiry, Principal::parse(user)).await? {
        response.extend(Marks::whole(by, Form::Set));
    }
    if response.is_empty() && inquiry.marks.is_none() {
        return Ok(None);
    }
    let given = inquiry.marks.iter().flat_map(|marks| &marks.parameters);
    let is_schema_chosen = given.clone().any(|(name, _)| name == "schema");
    let is_approval = inquiry.runner_type == approval::RUNNER;
    let (own, schema) = match (is_approval, is_schema_chosen) {
        (true, _) => ("comment", &Value::Null),
        (false, true) => ("response", &Value::Null),
        (false, false) => ("response", &result["schema"]),
    };
    let response = response.permitted(schema, &result[own]);
    // The other members repeat the parameters. That includes the schema, in which an approval quotes them.
    let repeated: Marks = given.map(|(_, marks)| marks.processed()).collect();
    let members = result.as_object().into_iter().flatten().map(|(name, _)| match name.as_str() {
        _ if name == own => response.clone().under(name),
        // A rejection quotes the comment.
        "error" if is_approval => {
            response.clone().with_forms(|_| Form::Computed(Signs::of_value(&result[own]).decoded())).under(name)
        }
        _ => repeated.clone().under(name),
    });
    Ok(Some(members.collect::<Marks>().bounded(Some(result))))
}

/// Returns the choosers that a responding user counts as. A user who may not decide what the workflows do is
/// restricted. That includes a user who may not run them at all.
async fn choosers(services: &Services, inquiry: &Execution, user: Principal<'_>) -> Result<Vec<Chooser>> {
    let Some(rights) = services.rbac.rights().filter(|_| inquiry.parent.is_some()) else { return Ok(Vec::new()) };
    if rights.is_admin(user).await? {
        return Ok(Vec::new());
    }
    let teams = rights.teams().await?;
    let workflows = ancestors(services, inquiry.parent).await?;
    // A workflow from a team's `uses` acts as that team, but can also reach the hosts that its author has chosen.
    let needs_hosts =
        workflows.iter().any(|workflow| workflow.team().is_none() || teams.of_ref(&workflow.action).is_none());
    let mut is_restricted = false;
    for (level, workflow) in (1..).zip(&workflows) {
        is_restricted |= match teams.of_ref(&workflow.action) {
            Some(_) => !rights.can_modify(user, &workflow.action).await?,
            // Whoever may run the outermost workflow may run what its authors call.
            None if level < workflows.len() => false,
            None => matches!(rights.origin(user, &workflow.action).await?, None | Some(GrantOrigin::Share)),
        };
    }
    let user = OwnedPrincipal::from(user);
    let limited = needs_hosts.then(|| Chooser::Limited(user.clone()));
    Ok(limited.into_iter().chain(is_restricted.then_some(Chooser::Restricted(user))).collect())
}
