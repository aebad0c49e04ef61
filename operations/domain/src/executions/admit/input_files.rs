//! Decides which files work may receive. Knowing a file's id is never enough.

use std::collections::BTreeSet;

use model::execution::file::{FileLimitError, MAX_FILES, check_limits, file_values, safe_name, takes_files};
use model::{Execution, FileKind, FileLink, FileRef, Id, Object, Principal, StoredFile};
use serde_json::{Value, json};
use store::{Order, Query, StoreExt};

use super::{AdmittedExecution, Work};
use crate::executions::record::files::{UNUSED_LIFETIME, links};
use crate::executions::record::secrets;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

/// Number of a file's latest executions among which a user must be able to view one.
const MAX_CHECKED_LINKS: u64 = 100;

/// The files that a kind of work may name.
#[derive(Debug, Default)]
pub(super) struct FileScope {
    /// The files of this execution.
    execution: Option<Id>,
    /// The user's uploads, and the files of executions that the user may view.
    has_user: bool,
    /// Parameters that somebody other than the user wrote, such as the sender of a chat message.
    untrusted: BTreeSet<String>,
    /// Parameters whose values the user of a re-run has chosen. They can't name a secret file of the original.
    edited: BTreeSet<String>,
}

impl FileScope {
    pub fn of(work: &Work<'_>) -> Self {
        match work {
            Work::Call(call) => {
                Self { has_user: true, untrusted: call.untrusted.parameters.clone(), ..Self::default() }
            }
            // The sender of an event could name any file.
            Work::Rule(_) => Self::default(),
            Work::Task(task) => Self { execution: Some(task.parent.id), ..Self::default() },
            Work::Rerun(rerun) => {
                let former = |name: &str| rerun.original.parameters.member(name);
                let given = rerun.options.parameters.iter();
                let edited = given.filter(|(name, value)| former(name).as_deref() != Some(value));
                let edited = edited.map(|(name, _)| name.clone()).collect();
                Self { execution: Some(rerun.original.id), has_user: true, edited, ..Self::default() }
            }
            Work::Retry(retry) => Self { execution: Some(retry.original.id), ..Self::default() },
        }
    }

    /// Adds the links to the files in an execution's parameters. Fails if one is out of scope.
    pub async fn admit(&self, services: &Services, admitted: &mut AdmittedExecution) -> Result<()> {
        if admitted.failure.is_some() {
            return Ok(());
        }
        check_command(&admitted.execution)?;
        let schemas = admitted.snapshots.first().and_then(|action| action.body["parameters"].as_object());
        if let Some(schemas) = schemas.filter(|schemas| schemas.values().any(takes_files)) {
            admitted.files = Box::pin(self.link(services, &admitted.execution, schemas)).await?;
        }
        Ok(())
    }

    async fn link(&self, services: &Services, execution: &Execution, schemas: &Object) -> Result<Vec<FileLink>> {
        let mut parameters = secrets::parameters(services, execution)?.into_owned();
        let (values, mut links) = (file_values(schemas, &mut parameters), Vec::new());
        if values.len() > MAX_FILES {
            return Err(DomainError::invalid(FileLimitError::Count));
        }
        for (name, value) in values {
            let user = execution.user().filter(|_| self.has_user && !self.untrusted.contains(name));
            if value["secret"] == true && (self.execution.is_none() || self.edited.contains(name)) {
                let text = format!("The file for \"{name}\" is secret. Only its own run can pass it on.");
                return Err(DomainError::InvalidField { field: name.to_owned(), text });
            }
            // Approvers and expressions rely on the name and the size in the value.
            let file = self.find(services, user, value).await?.filter(|file| json!(file) == *value);
            let file = file.ok_or_else(|| self.refusal(name, user))?;
            links.push(FileLink::new(execution.id, file, FileKind::Input, execution.id));
        }
        check_limits(links.iter().map(|link| (link.file.name.as_str(), link.file.size)))
            .map_err(DomainError::invalid)?;
        Ok(links)
    }

    async fn find(&self, services: &Services, user: Option<&str>, value: &Value) -> Result<Option<FileRef>> {
        let Some(id) = FileRef::id_in(value) else { return Ok(None) };
        if let Some(execution) = self.execution
            && let Some(file) = links::find(services, execution, id).await?
        {
            return Ok(Some(file));
        }
        match user {
            Some(user) => find_for_user(services, user, id).await,
            None => Ok(None),
        }
    }

    fn refusal(&self, parameter: &str, user: Option<&str>) -> DomainError {
        let reason = match (user, self.execution) {
            (Some(_), _) => "It has expired, isn't yours, or its value was changed. Upload it again.",
            (None, Some(_)) => "A workflow can pass on only its own parameters of type file, and what its tasks wrote.",
            (None, None) => "Rules and chat commands can't pass files.",
        };
        let text = format!("The file for \"{parameter}\" isn't available. {reason}");
        DomainError::InvalidField { field: parameter.to_owned(), text }
    }
}

async fn find_for_user(services: &Services, user: &str, id: Id) -> Result<Option<FileRef>> {
    let Some(file) = services.store.read::<StoredFile>(id).await?.filter(|file| !file.is_secret) else {
        return Ok(None);
    };
    if file.uploader.as_deref() == Some(user) && services.now() < id.time().saturating_add(UNUSED_LIFETIME) {
        return Ok(Some(file.to_ref()));
    }
    let latest = Query::eq("file", id).order(Order::Desc("execution")).limit(MAX_CHECKED_LINKS);
    for link in services.store.find_all::<FileLink>(&latest).await? {
        let Some(rights) = services.rbac.rights() else { return Ok(Some(file.to_ref())) };
        if let Some(execution) = services.store.read::<Execution>(link.execution).await?
            && rights.can_view_execution(services, Principal::parse(user), &execution).await?
        {
            return Ok(Some(file.to_ref()));
        }
    }
    Ok(None)
}

/// Replaces files with their names, and returns the parameters as they were. Admission checks an action's templates,
/// which expect paths.
pub(super) fn set_aside(plan: &Plan, parameters: &mut Object) -> Object {
    let schemas = &plan.action.parameters;
    if !schemas.values().any(takes_files) || plan.is_workflow() {
        return Object::new();
    }
    let has_files = |value: &Value| {
        let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        items.iter().all(|item| FileRef::id_in(item).is_some())
    };
    let given =
        parameters.iter().filter(|(name, value)| schemas.get(*name).is_some_and(takes_files) && has_files(value));
    let given: Object = given.map(|(name, value)| (name.clone(), value.clone())).collect();
    for (_, file) in file_values(schemas, parameters).into_iter().filter(|(name, _)| given.contains_key(*name)) {
        *file = safe_name(file["name"].as_str().unwrap_or_default()).into();
    }
    given
}

/// Fails if a task has printed a file's value into a command line, where its author expects a path.
fn check_command(execution: &Execution) -> Result<()> {
    let command = execution.parent.and_then(|_| execution.parameters.member("cmd"));
    let id = command.as_deref().and_then(|command| command.as_str()?.split_once("'$file': '")?.1.split_once('\''));
    if id.is_none_or(|(id, _)| id.parse::<Id>().is_err()) {
        return Ok(());
    }
    let text = "A file has no path in a workflow, so it can't be part of \"cmd\". Pass it to an action that has a \
                parameter of type file.";
    Err(DomainError::InvalidField { field: "cmd".to_owned(), text: text.to_owned() })
}
