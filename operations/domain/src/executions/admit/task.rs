//! Work that a workflow starts: a task, one of its items, or one of its retries.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::execution::{TemplateFragment, UntrustedText};
use model::origin::MarksByName;
use model::{Action, Execution, ExecutionContext, Id, Object, OwnedPrincipal, PinnedRevisions};
use serde_json::Value;

use super::pool::PoolRequest;
use super::{ExecutionRequest, Origin, ParameterSource, Work, edits, marking, recursion, untrusted};
use crate::access::rights;
use crate::executions::basis::purpose;
use crate::executions::record::inherited_secrets::InheritedSecrets;
use crate::executions::wait::window;
use crate::secrets::external_secrets::check_rerun;
use crate::{Result, Services};

/// A workflow's request for an action. The workflow's authors wrote the parameters.
#[derive(Debug, Clone)]
pub struct Task<'a> {
    /// The execution of the workflow.
    pub parent: &'a Execution,
    /// Derived id of the new execution.
    pub id: Id,
    pub name: &'a str,
    /// Ref of the action.
    pub action: &'a str,
    pub parameters: Object,
    /// `true` in action chains: what looks like a template in the parameters isn't one.
    pub is_rendered: bool,
    /// Parameters that may contain untrusted text.
    pub untrusted: BTreeSet<String>,
    /// The marks of the parameters; `None` if a release before 0.6.0 has computed them.
    pub marks: Option<MarksByName>,
    /// The authors' templates in the untrusted parameters.
    pub fragments: Vec<TemplateFragment>,
    /// Parameters that the definition sets to a constant empty list or null.
    pub empty_literals: BTreeSet<String>,
    pub context: ExecutionContext,
    /// In milliseconds.
    pub delay: Option<u64>,
    pub pool: Option<&'a str>,
    pub notify: Option<Value>,
    /// `true` if the action's own `notify` takes precedence.
    pub notifies: bool,
    pub workflow_execution: Option<Id>,
    pub task_execution: Option<Id>,
    /// For a child workflow that a re-run continues: the edits of its tasks' inputs.
    pub task_input: Object,
    pub pinned: Option<Box<PinnedRevisions>>,
    /// The action of a former revision, which runs instead of the registered one.
    pub former_action: Option<Arc<Action>>,
    /// Snapshot of the settings that the workflow has read for the parameters.
    pub settings: Option<Id>,
}

impl<'a> Task<'a> {
    pub fn new(parent: &'a Execution, id: Id, action: &'a str, parameters: Object) -> Self {
        Self {
            parent,
            id,
            name: "",
            action,
            parameters,
            is_rendered: false,
            untrusted: BTreeSet::new(),
            marks: Some(MarksByName::new()),
            fragments: Vec::new(),
            empty_literals: BTreeSet::new(),
            context: ExecutionContext { user: parent.context.user.clone(), ..ExecutionContext::default() },
            delay: None,
            pool: None,
            notify: None,
            notifies: false,
            workflow_execution: None,
            task_execution: None,
            task_input: Object::new(),
            pinned: None,
            former_action: None,
            settings: None,
        }
    }

    pub(super) async fn into_request(mut self: Box<Self>, services: &Services) -> Result<ExecutionRequest> {
        let (parent, notifies) = (self.parent, self.notifies);
        let depth = parent.depth.saturating_add(1);
        if !self.is_own_step() {
            rights::require_authors(services, &parent.authors, self.action).await?;
            recursion::require_below_limit(services, parent, self.action, depth).await?;
        }
        let draft_authors = if self.is_own_step() { parent.authors.clone() } else { Vec::new() };
        let (mut authors, mut inherited) = (parent.authors.clone(), BTreeSet::new());
        if let Some(edited) = self.edits() {
            // The user of this re-run, or of an earlier one, wrote these.
            let editor = parent.continuation.as_ref().and_then(|continuation| continuation.editor.as_deref());
            authors.extend(editor.map(OwnedPrincipal::parse));
            authors.extend(parent.context.requester().map(OwnedPrincipal::from));
            inherited.extend(self.parameters.keys().filter(|name| !edited.contains_key(*name)).cloned());
            Box::pin(self.apply_edits(services, edited)).await?;
        }
        let registered = if self.is_own_step() { parent.registered_action() } else { self.action };
        if let Some(decision) = window::inherited_override(services, parent, registered).await? {
            self.context.set_window_override(decision.clone());
        }
        self.context.server.acting_team = parent.context.server.acting_team.clone();
        let notify_authors = parent.authors.iter().chain(&parent.notify_authors).filter(|_| self.notify.is_some());
        let notify_authors = BTreeSet::from_iter(notify_authors.cloned()).into_iter().collect();
        let InheritedSecrets { texts, placeholders } = InheritedSecrets::of(services, parent)?;
        let in_context = untrusted::text_of(services, parent).in_context;
        let purpose = purpose::of_task(services, parent, &self.context).await?;
        let in_result = parent.behavior.has_untrusted_results;
        Ok(ExecutionRequest {
            origin: if self.is_rendered { Origin::ChainNode { notifies } } else { Origin::Task { notifies } },
            id: Some(self.id),
            action: self.action.to_owned(),
            marks: marking::of_task(services, parent, &self.parameters, &self.untrusted, self.marks).await?,
            former_sources: parent.restricted.as_ref().map(|input| input.sources.clone()).unwrap_or_default(),
            parameters: self.parameters,
            source: ParameterSource::Authors(authors),
            draft_authors,
            caller_behavior: Some(parent.behavior),
            inherited,
            empty_literals: self.empty_literals,
            fragments: self.fragments,
            untrusted: UntrustedText { parameters: self.untrusted, in_context, in_result },
            context: self.context,
            delay: self.delay,
            pool: PoolRequest { named: self.pool.map(str::to_owned), inherited: parent.pool.clone() },
            notify: self.notify,
            notify_authors,
            parent: Some(parent.id),
            started_by: parent.started_by.clone(),
            purpose: Some(purpose),
            root_action: Some(parent.root_action.as_ref().unwrap_or(&parent.action).clone()),
            nested_runs: parent.nested_runs.clone(),
            root_key: parent.key_link(),
            depth,
            workflow_execution: self.workflow_execution,
            task_execution: self.task_execution,
            task_input: self.task_input,
            continuation: parent.continuation.as_ref().map(|continuation| continuation.inherit()),
            pinned: self.pinned,
            former_action: self.former_action,
            secrets: texts,
            placeholders,
            ..ExecutionRequest::default()
        })
    }

    /// Returns `true` for the script or nested list of a step, which whoever wrote the workflow may run.
    fn is_own_step(&self) -> bool {
        self.former_action.as_ref().is_some_and(|action| action.capabilities().program.is_step())
    }

    /// Returns the values that a re-run gives this item, or else its whole task.
    pub(super) fn edits(&self) -> Option<&'a Object> {
        let item = self.context.task().and_then(|link| u32::try_from(*link.item_id.get()?).ok());
        self.parent.edits_of(self.name, item)
    }

    /// Applies the edits of a re-run. They are checked again here, because an expression may name the task's action.
    async fn apply_edits(&mut self, services: &Services, edited: &Object) -> Result<()> {
        let parent = self.parent;
        let changed = edits::changed_names(&self.parameters, edited);
        if !changed.is_empty() {
            // An administrator's edits have no editor. A re-run of an earlier release has no continuation.
            let editor =
                parent.continuation.as_ref().map_or(parent.user(), |continuation| continuation.editor.as_deref());
            rights::require_editor(
                services,
                editor,
                parent.registered_action(),
                (!self.is_own_step()).then_some(self.action),
            )
            .await?;
            let registered = services.catalog.action(self.action).await?;
            if let Some(action) = self.former_action.as_ref().or(registered.as_ref()) {
                edits::require_same_deciders(self.name, &action.runner_type, &changed)?;
            }
        }
        check_rerun(services, parent.user(), &self.parameters, edited).await?;
        self.untrusted.retain(|name| !changed.contains(name));
        self.marks.iter_mut().for_each(|marks| marks.retain(|name, _| !changed.contains(name)));
        self.parameters.extend(edited.clone());
        Ok(())
    }
}

impl<'a> From<Task<'a>> for Work<'a> {
    fn from(task: Task<'a>) -> Self {
        Self::Task(Box::new(task))
    }
}
