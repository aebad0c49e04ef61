//! The form that all kinds of work take inside admission.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::access::rbac::GrantOrigin;
use model::execution::{Continuation, KeyLink, Purpose, TemplateFragment, UntrustedText};
use model::origin::ExecutionMarks;
use model::{
    Action, ExecutionContext, Id, JsonMap, Object, OwnedPrincipal, PackBehavior, PinnedRevisions, Principal,
    ResourceSnapshot, TriggeredBy,
};
use serde_json::Value;

use super::pool::PoolRequest;
use super::{ParameterSource, Work};
use crate::access::token_permissions;
use crate::rendering::fixed_settings::FixedSettings;
use crate::secrets::external_secrets::Placeholder;
use crate::secrets::masking::SecretTexts;
use crate::{Result, Services};

/// Cause of a request. It decides how the parameters are rendered and validated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Origin {
    #[default]
    Api,
    /// If the parameters can't be rendered, they must match the schema as they are, or no execution is created.
    Rule,
    /// A task of an Orquesta or Mistral workflow. If it `notifies`, the action's own `notify` takes precedence over the
    /// request's.
    Task { notifies: bool },
    /// Like [`Origin::Task`], but the parameters are already rendered: what looks like a template in them isn't one.
    ChainNode { notifies: bool },
    /// The parameters are rendered. Unless they are validated, errors show when the execution runs.
    Rerun { is_validated: bool },
    /// The parameters are used as they are, without rendering or validation.
    Retry,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct ExecutionRequest {
    pub origin: Origin,
    /// Ref of the action.
    pub action: String,
    pub parameters: Object,
    pub source: ParameterSource,
    /// The settings with which it is rendered.
    pub settings: FixedSettings,
    pub purpose: Option<Purpose>,
    /// Behavior of the rule's pack, of the workflow, or of the execution that is repeated.
    pub caller_behavior: Option<PackBehavior>,
    /// Behavior of the new execution. Admission sets it.
    pub behavior: PackBehavior,
    /// Parameters that come from another execution. Templates of users whom roles limit can't read their secrets.
    pub inherited: BTreeSet<String>,
    /// For a re-run: parameters that have the original's values.
    pub unchanged: BTreeSet<String>,
    /// Set for a re-run by the user whose choices the original has recorded.
    pub is_own_rerun: bool,
    /// Set for a request with the token of `squall env`, which no roles limit.
    pub is_from_node_host: bool,
    /// Name of the team whose rule or workflow asks for the work.
    pub requesting_team: Option<String>,
    /// For a task: parameters that its definition sets to a constant empty list or null.
    pub empty_literals: BTreeSet<String>,
    /// A likely mistake that the rendering has found.
    pub warning: Option<String>,
    /// Must contain `user`; `pack` is added.
    pub context: ExecutionContext,
    /// In milliseconds.
    pub delay: Option<u64>,
    pub pool: PoolRequest,
    /// That of the execution that is repeated.
    pub selection: Option<Arc<model::host::selection::HostSelection>>,
    pub notify: Option<Value>,
    /// Users who wrote `notify`, if the user of the request didn't.
    pub notify_authors: Vec<OwnedPrincipal>,
    pub callback: Option<Object>,
    pub parent: Option<Id>,
    /// For a task: the ref of the outermost workflow.
    pub root_action: Option<String>,
    pub nested_runs: Vec<String>,
    pub root_key: Option<KeyLink>,
    /// Number of workflows above the execution.
    pub depth: usize,
    pub cause: Option<Arc<TriggeredBy>>,
    pub workflow_execution: Option<Id>,
    pub task_execution: Option<Id>,
    /// For the re-run of a workflow: values that replace those of the tasks' inputs, by task.
    pub task_input: Object,
    pub continuation: Option<Box<Continuation>>,
    /// Derived id; random if absent. If an execution with this id exists, it is returned, and no other is created.
    pub id: Option<Id>,
    /// Variables for templates in addition to the usual ones (`trigger` in rules). They are untrusted.
    pub vars: JsonMap,
    /// Parts of the request that may contain untrusted text. Such parameters aren't rendered.
    pub untrusted: UntrustedText,
    /// The parts that users whom roles limit have chosen.
    pub marks: ExecutionMarks,
    /// The executions in which nodes of release 0.5.0 find these users' values.
    pub former_sources: BTreeSet<Id>,
    pub started_by: Option<String>,
    pub job_key: Option<String>,
    /// For a rule: its owner's former right to the action, whose limits outlast it.
    pub former_grant: Option<GrantOrigin>,
    /// The authors' templates in the untrusted parameters.
    pub fragments: Vec<TemplateFragment>,
    /// Snapshots that `cause` refers to.
    pub snapshots: Vec<Arc<ResourceSnapshot>>,
    /// For a workflow: the definition that runs instead of the saved one.
    pub draft: Option<String>,
    /// Set if the parameters come from an intermediary. They count as a restricted caller's, whatever the user's rights are.
    pub gives_only_values: bool,
    /// Users who wrote the draft; by default the user of the request.
    pub draft_authors: Vec<OwnedPrincipal>,
    /// Texts that are masked in the execution besides its own secrets, such as those of its workflow.
    pub secrets: SecretTexts,
    /// Placeholders of external secrets, from its workflow or from the execution that it repeats.
    pub placeholders: Vec<Placeholder>,
    /// For a task: the revisions of its workflow.
    pub pinned: Option<Box<PinnedRevisions>>,
    /// For a task: the action of a former revision, which runs instead of the registered one.
    pub former_action: Option<Arc<Action>>,
}

impl ExecutionRequest {
    /// Returns the user or team that asks for the work.
    pub fn requester<'a>(&'a self, services: &'a Services) -> Principal<'a> {
        self.requesting_team().or(self.context.requester()).unwrap_or(services.system_user())
    }

    /// Returns the principals who wrote the parameters. Their roles limit which values are allowed.
    pub fn writers(&self, services: &Services) -> Vec<OwnedPrincipal> {
        match &self.source {
            ParameterSource::Caller if self.is_from_node_host => Vec::new(),
            ParameterSource::Caller => vec![self.requester(services).into()],
            ParameterSource::Authors(authors) => authors.clone(),
        }
    }

    /// Returns `true` if a token with limited permissions has written the parameters.
    pub fn is_from_limited_token(&self) -> bool {
        matches!(self.source, ParameterSource::Caller) && self.context.permissions.is_present()
    }

    /// Returns `false` if a token that may not read keys has written the request's templates.
    pub fn can_view_keys(&self) -> bool {
        !self.is_from_limited_token() || token_permissions::can_view_keys(&self.context)
    }

    pub fn requesting_team(&self) -> Option<Principal<'_>> {
        self.requesting_team.as_deref().map(Principal::Team)
    }
}

/// Returns the users for an execution's `admitted_for`. Teams are looked up by their packs instead.
pub(crate) async fn entitled_users(services: &Services, work: &Work<'_>) -> Result<Vec<OwnedPrincipal>> {
    let Some(rights) = services.rbac.rights() else { return Ok(Vec::new()) };
    let (action, users): (&str, Vec<Principal<'_>>) = match work {
        Work::Call(call) => {
            (&call.action, Vec::from_iter(call.requester.user().or(call.context.user.as_deref()).map(Principal::parse)))
        }
        Work::Rerun(rerun) => (
            &rerun.original.action,
            Vec::from_iter(rerun.requester.user().or(rerun.context.user.as_deref()).map(Principal::parse)),
        ),
        Work::Task(task) => {
            let edit = task.parent.continuation.as_ref().filter(|_| task.edits().is_some());
            let editor = edit.and_then(|continuation| continuation.editor.as_deref());
            let authors =
                task.parent.authors.iter().map(OwnedPrincipal::as_principal).filter(|author| !author.is_team());
            (task.action, authors.chain(editor.map(Principal::parse)).collect())
        }
        Work::Retry(retry) => return Ok(retry.original.admitted_for.clone()),
        Work::Rule(_) => return Ok(Vec::new()),
    };
    let mut entitled = Vec::new();
    for user in users {
        // An administrator or a route may ask in the name of a user who lacks the right.
        if rights.can_execute(user, action).await? {
            entitled.push(user.into());
        }
    }
    Ok(entitled)
}
