//! `approval`: dispatches the inquiry trigger and leaves the execution pending until a person approves or rejects it.

use api::inquiries::Approval;
use async_trait::async_trait;
use domain::executions::approval::is_requester;
use domain::secrets::masking::Masker;
use expr::params::has_template;
use model::Status;
use model::resource::to_object;
use serde::Deserialize;
use serde_json::json;

use crate::inquirer::{dispatch_trigger, ttl};
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};

const MAX_TITLE_CHARS: usize = 300;
const MAX_DETAILS_CHARS: usize = 10_000;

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
        if self.title.trim().is_empty() {
            return Err(AttemptError::new("\"title\" is empty."));
        }
        let details = self.details.as_deref().unwrap_or_default();
        for (name, text, limit) in [("title", &*self.title, MAX_TITLE_CHARS), ("details", details, MAX_DETAILS_CHARS)] {
            if text.chars().count() > limit {
                return Err(AttemptError(format!("\"{name}\" is longer than the limit of {limit} characters.")));
            }
        }
        for (name, list) in [("users", &self.users), ("roles", &self.roles)] {
            // Admission has removed a list that its author left empty.
            let is_computed = run.execution.parameters.contains_key(name)
                || run.action.parameters.get(name).is_some_and(|schema| has_template(&schema["default"]));
            if is_computed && list.iter().all(|entry| entry.trim().is_empty()) {
                return Err(AttemptError(format!(
                    "Nobody can decide: \"{name}\" is empty. Check its expression, or leave \"{name}\" out to let anyone \
                     decide."
                )));
            }
        }
        if !self.roles.is_empty() && !run.services.rbac.is_on() {
            return Err(AttemptError::new(
                "\"roles\" needs role-based access control. Set rbac.enable, or use \"users\".",
            ));
        }
        let lists_only_requester =
            !self.users.is_empty() && self.users.iter().all(|user| is_requester(run.execution, user));
        if lists_only_requester && !self.allow_requester {
            return Err(AttemptError::new(
                "Nobody can decide: \"users\" lists only the requester, and \"allow_requester\" is false.",
            ));
        }
        Ok(())
    }
}

#[async_trait]
impl Runner for ApprovalRunner {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let parameters: Parameters = serde_json::from_value(run.parameters.runner.clone().into())
            .map_err(|error| AttemptError(format!("The approval's parameters are invalid: {error}.")))?;
        parameters.check(run)?;
        let Parameters { mut title, details, users, roles, route, allow_requester } = parameters;
        let mut details = details.unwrap_or_default();
        if let Some(rerun) = run.execution.continuation.as_ref().filter(|rerun| !rerun.edits.is_empty()) {
            title = format!("Re-run with changes: {}", title.trim());
            details = format!("{}\n\n{details}", rerun.edits.join("\n")).trim_end().to_owned();
        }
        // These texts reach chats, and people who may not see the execution.
        let masker = Masker::new(&run.secrets.lock());
        let approval = Approval {
            title: masker.mask_text(title.trim()),
            details: masker.mask_text(&details),
            allow_requester,
            ..Approval::default()
        };
        let (id, route) = (run.execution.id, route.unwrap_or_default());
        let web_url = format!("{}/inquiries/{id}", run.services.settings.webui_base_url);
        dispatch_trigger(run, json!({"id": id, "route": route, "title": approval.title, "web_url": web_url})).await?;
        let mut result = to_object(&approval);
        result.extend(to_object(&json!({"users": users, "roles": roles, "route": route, "ttl": ttl(run)})));
        Ok(AttemptOutcome::new(Status::Pending, result.into()))
    }
}
