//! The domain's error type, which the gateway maps to HTTP statuses.

use model::schema::SchemaError;
use model::{Id, InvalidId, Policy, PoolName, Resource as _};
use store::StoreError;

use crate::access::caller_values::Misuse;

pub type Result<T, E = DomainError> = std::result::Result<T, E>;

/// Reason why a request to the domain failed. The messages are those of StackStorm's API.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum DomainError {
    /// A check has rejected the input. The text is for the person who wrote it.
    #[error("{0}")]
    Invalid(String),
    /// A field of the input is invalid, missing or unknown.
    #[error("{text}")]
    InvalidField { field: String, text: String },
    /// A node of an earlier release would fail the workflow's executions.
    #[error("Mistral workflows can be registered once all nodes are upgraded")]
    MistralNeedsUpgrade,
    #[error(transparent)]
    Forbidden(#[from] Denial),
    #[error(transparent)]
    NotFound(#[from] Missing),
    /// Another resource has the same name or key.
    #[error("{text}")]
    Conflict { text: String, existing: Option<Id> },
    /// A concurrent change came first, and the step no longer applies. Nothing was written.
    #[error("{0}")]
    Superseded(String),
    /// A defect of the program, such as a panic in a blocking task.
    #[error("{0}")]
    Internal(String),
    #[error(transparent)]
    Store(StoreError),
}

const AUTHORS_PERMISSION: &str = "The author can also allow it with an enum, or with a pattern that leaves the caller only letters and digits to choose.";

/// An operation that a user isn't allowed to perform.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Denial {
    #[error("User \"{user}\" doesn't have required permission \"action_execute\" on action \"{action}\".")]
    Execute { user: String, action: String },
    #[error(
        "User \"{user}\" doesn't have required permission \"execution_stop\" on resource \"execution:{execution}\""
    )]
    Stop { user: String, execution: Id },
    #[error("User \"{user}\" can't signal this execution: it belongs to another team.")]
    Signal { user: String },
    #[error(
        "User \"{author}\", who wrote or changed the workflow, doesn't have required permission \"action_execute\" on \
         action \"{action}\"."
    )]
    Author { author: String, action: String },
    #[error(
        "Team \"{team}\" doesn't have required permission \"action_execute\" on action \"{action}\". The action must be \
         in the team's \"uses\", or be offered by the team that owns it."
    )]
    TeamTask { team: String, action: String },
    #[error(
        "To edit the input of this task, user \"{user}\" needs permission \"{permission}\" on action \"{action}\". \
         Re-run the task unchanged, or re-run the whole workflow."
    )]
    Edit { user: String, permission: &'static str, action: String },
    #[error("A re-run can't change who decides. Leave \"{parameter}\" of task \"{task}\" unchanged.")]
    ChangedDeciders { task: String, parameter: &'static str },
    #[error("User \"{user}\" doesn't have required permission \"pool_use\" on resource \"{}\"", .pool.uid())]
    Pool { user: String, pool: PoolName },
    #[error("User \"{user}\" doesn't have required permission \"host_use\" on resource \"host:{host}\"")]
    Host { user: String, host: String },
    #[error("Team \"{team}\" can't use host \"{host}\". An administrator can add it to the team's \"hosts\".")]
    TeamHost { team: String, host: String },
    #[error(
        "User \"{user}\" doesn't have required permission \"host_use\" on resource \"host:{host}\". The host was computed from \
         that user's input. The author can allow that by giving the input an enum or a pattern."
    )]
    ComputedHost { user: String, host: String },
    #[error("The action locks its hosts, and an address in \"{parameter}\" is that of a registered host. {denial}")]
    Lock { parameter: String, denial: Box<Denial> },
    #[error(
        "The action's defaults can't refer to secrets, because user \"{author}\", who wrote or changed it, isn't an \
         administrator."
    )]
    SecretInDefaults { author: String },
    /// Like [`Self::SecretInDefaults`], in a list that names the action.
    #[error("its author \"{0}\" isn't an administrator")]
    LimitedAuthor(String),
    #[error(
        "Only an administrator can change the parameters of a task that gets an external secret from its workflow. \
         Re-run it unchanged, or re-run the whole workflow."
    )]
    ChangedTaskWithSecret,
    #[error("Task \"{task}\" may return secrets, so only administrators can evaluate expressions (show_secrets=true).")]
    SecretResults { task: String },
    #[error(
        "Only the maintainers of team \"{team}\" can set \"{parameter}\" for action \"{action}\", because it \
         can change what runs, or where. Leave it out, or ask them to change the action."
    )]
    TeamParameter { team: String, action: String, parameter: String },
    #[error(
        "This execution acts as team \"{team}\". Its operators can re-run it unchanged, and its maintainers with other \
         parameters."
    )]
    TeamRerun { team: String },
    #[error(
        "Only team \"{team}\" can steer a run of \"{action}\" or its tasks. Its callers can cancel it, or re-run it from the \
         start."
    )]
    TeamSteering { team: String, action: String },
    #[error("To set \"{parameter}\" for action \"{action}\", a team needs that action in its \"uses\".")]
    RunnerParameter { action: String, parameter: String },
    #[error("You can't set \"{parameter}\": action \"{action}\" is shared with you, and doesn't offer that parameter.")]
    SharedParameter { action: String, parameter: String },
    #[error(
        "The caller's value can't be used in \"{parameter}\" of action \"{action}\": {misuse}. {AUTHORS_PERMISSION}"
    )]
    CallerValue { action: String, parameter: String, misuse: Misuse },
    #[error(
        "\"{parameter}\" of action \"{action}\" has text that was computed from the caller's input, and may be the caller's own: \
         {misuse}. {AUTHORS_PERMISSION}"
    )]
    ComputedValue { action: String, parameter: String, misuse: Misuse },
    #[error("You can't reuse the secrets of someone else's run. Enter your own value for {names}, or start a new run.")]
    SharedSecrets { names: String },
    #[error("You can't continue someone else's run, because it has secrets. Start a new run.")]
    SharedContinuation,
    #[error(
        "Only an administrator can create, change or remove the policy {policy}, because it protects \"{target}\". \
         Actions, rules and workflows can't do so."
    )]
    HostPolicy { policy: String, target: String },
}

impl Denial {
    pub fn host_policy(policy: &model::Policy) -> Self {
        Self::HostPolicy { policy: policy.reference.clone(), target: policy.resource_ref.clone() }
    }
}

/// A resource that doesn't exist.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Missing {
    #[error("Unable to identify resource with id \"{0}\".")]
    Resource(Id),
    #[error("Host \"{0}\" isn't registered.")]
    Host(String),
    #[error("There is no SSH key \"{0}\".")]
    SshKey(String),
    #[error("The execution has been deleted.")]
    Execution,
    #[error("Trigger \"{0}\" is not registered.")]
    Trigger(String),
    #[error("its trigger \"{0}\" doesn't exist")]
    TriggerOfRule(String),
    #[error("The configuration of pack \"{pack}\" was removed")]
    Config { pack: String },
    /// Something that a pack or one of its files needs.
    #[error("Failed to register {what}: {missing}")]
    ForRegistration { what: String, missing: Box<Self> },
}

impl DomainError {
    /// Rejects the input with the message of the error that a check has found in it.
    pub fn invalid(error: impl std::error::Error) -> Self {
        Self::Invalid(error.to_string())
    }

    pub(crate) fn unknown_id(id: Id) -> Self {
        Missing::Resource(id).into()
    }
}

impl From<StoreError> for DomainError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Duplicate { collection, fields, existing }
                if collection == Policy::COLLECTION.name && fields.contains("policy_type") =>
            {
                let id = existing.map(|id| format!(" ({id})")).unwrap_or_default();
                let text = format!(
                    "The action already has a policy of this type{id}, and can have only one. Change or delete that policy."
                );
                Self::Conflict { text, existing }
            }
            StoreError::Duplicate { collection, fields, existing } => Self::Conflict {
                text: format!("Tried to save duplicate unique keys ({collection}: {fields})"),
                existing,
            },
            other => Self::Store(other),
        }
    }
}

impl From<SchemaError> for DomainError {
    fn from(error: SchemaError) -> Self {
        let text = error.to_string();
        match error.field {
            Some(field) => Self::InvalidField { field, text },
            None => Self::Invalid(text),
        }
    }
}

impl From<model::host::InvalidSetting> for DomainError {
    fn from(error: model::host::InvalidSetting) -> Self {
        Self::InvalidField { field: error.field.to_owned(), text: error.to_string() }
    }
}

impl From<InvalidId> for DomainError {
    fn from(error: InvalidId) -> Self {
        Self::Invalid(error.to_string())
    }
}
