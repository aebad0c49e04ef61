//! `approval`: dispatches the inquiry trigger and leaves the execution pending until a person approves or rejects it.

mod details;

use api::inquiries::Approval;
use async_trait::async_trait;
use domain::executions::admit::approval_policy::host_lines;
use domain::executions::record::{kinds, large};
use domain::executions::wait::approval::is_requester;
use domain::executions::wait::approval_events;
use domain::executions::wait::approval_settings::{Deciders, REMIND, check_title, reminder_delays};
use domain::secrets::masking::Masker;
use expr::params::has_template;
use model::Status;
use model::resource::to_object;
use serde::Deserialize;
use serde_json::json;

use crate::inquirer::{dispatch_trigger, ttl};
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::worker::until_store_answers;

pub struct ApprovalRunner;

#[derive(Debug, Deserialize)]
struct Parameters {
    title: String,
    details: Option<String>,
    users: Vec<String>,
    roles: Vec<String>,
    route: Option<String>,
    allow_requester: bool,
}

impl Parameters {
    /// Rejects an approval that people can't read, that nobody may decide, or whose restriction wouldn't apply.
    fn check(&self, run: &Attempt<'_>) -> Result<(), AttemptError> {
        // Admission has removed a list that its author left empty.
        let restricts = |name: &str, list: &[String]| {
            !list.is_empty()
                || run.execution.parameters.has_member(name)
                || run.action.parameters.get(name).is_some_and(|schema| has_template(&schema["default"]))
        };
        let deciders = Deciders {
            users: Some(self.users.as_slice()).filter(|users| restricts("users", users)),
            roles: Some(self.roles.as_slice()).filter(|roles| restricts("roles", roles)),
            allow_requester: self.allow_requester,
        };
        check_title(Some(&self.title))
            .and_then(|()| deciders.check(|user| is_requester(run.execution, user)))
            .map_err(|error| AttemptError(error.to_string()))?;
        if !self.roles.is_empty() && !run.services.rbac.is_on() {
            return Err(AttemptError::new(
                "\"roles\" needs role-based access control. Run `st2 rbac enable`, or use \"users\".",
            ));
        }
        Ok(())
    }
}

/// Names the selected hosts of the workflow whose task asks.
async fn hosts_of_workflow(run: &Attempt<'_>) -> Option<String> {
    // The question of a policy on hosts says which hosts it is about.
    let parent = run.execution.parent.filter(|_| kinds::protected_hosts(run.execution).is_none())?;
    let read = || async {
        match large::read(run.services, parent).await? {
            Some(workflow) => host_lines(run.services, &workflow).await,
            None => Ok(Vec::new()),
        }
    };
    let lines = Box::pin(until_store_answers(&run.stop, read)).await?.ok()?;
    Some(lines.join("\n")).filter(|lines| !lines.is_empty())
}

#[async_trait]
impl Runner for ApprovalRunner {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let parameters: Parameters = serde_json::from_value(run.parameters.runner.clone().into())
            .map_err(|error| AttemptError(format!("The approval's parameters are invalid: {error}.")))?;
        parameters.check(run)?;
        let reminders =
            reminder_delays(run.parameters.runner.get(REMIND)).map_err(|error| AttemptError(error.to_string()))?;
        let Parameters { mut title, details, users, roles, route, allow_requester } = parameters;
        let mut details = details.unwrap_or_default();
        // The question of a policy names the hosts itself.
        if let Some(hosts) = hosts_of_workflow(run).await
            && !(kinds::is_guard(run.execution) && details.contains(&hosts))
        {
            details = format!("{hosts}\n\n{details}").trim_end().to_owned();
        }
        if let Some(rerun) = run.execution.continuation.as_ref().filter(|rerun| !rerun.edits.is_empty()) {
            title = format!("Re-run with changes: {}", title.trim());
            details = format!("{}\n\n{details}", rerun.edits.join("\n")).trim_end().to_owned();
        }
        // These texts reach chats, and people who may not see the execution.
        let masker = Masker::new(&run.secrets.lock());
        let (details, file) = details::shorten(run, masker.mask_text(&details)).await?;
        let files = file.into_iter().map(|file| (details::FILE_NAME.to_owned(), file)).collect();
        let approval =
            Approval { title: masker.mask_text(title.trim()), details, files, allow_requester, ..Approval::default() };
        let route = route.unwrap_or_default();
        let mut result = to_object(&approval);
        result.extend(to_object(&json!({"users": users, "roles": roles, "route": route, "ttl": ttl(run)})));
        if !reminders.is_empty() {
            result.insert(REMIND.to_owned(), json!(reminders));
        }
        let mut request = approval_events::request(run.services, run.execution, &result.clone().into()).await?;
        for name in request.users.iter_mut().chain(&mut request.roles) {
            *name = masker.mask_text(name);
        }
        dispatch_trigger(run, json!(request)).await?;
        Ok(AttemptOutcome::new(Status::Pending, result))
    }
}
