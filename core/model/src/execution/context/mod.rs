//! The context of an execution: its origin, its place in a workflow, and who changed its status.
//!
//! Contexts are JSON objects that clients, StackStorm and earlier releases wrote too. So each struct here keeps the
//! members that it doesn't know, and each [`Field`] a value of another type. Only the order of members changes.

mod field;
mod members;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use serde::{Deserialize, Deserializer};

use self::members::{Members, json_struct};
use crate::Principal;
use crate::resource::Object;
use crate::resource::id::Id;

pub use field::{Field, FieldValue};
pub use members::OtherMembers;

json_struct! {
    /// The context of an execution. Clients may set everything but [`server`](Self::server).
    pub struct ExecutionContext {
        /// The user for whom the execution runs.
        user: String = "user",
        /// The action's pack.
        pack: String = "pack",
        /// The author of the chat command that started the execution.
        api_user: String = "api_user",
        /// The channel of that command.
        source_channel: String = "source_channel",
        /// The action alias of that command.
        action_alias: Box<ResourceLink> = "action_alias_ref",
        trigger_instance: Box<ResourceLink> = "trigger_instance",
        rule: Box<ResourceLink> = "rule",
        /// See [`crate::execution::trace`].
        trace_context: Object = "trace_context",
        /// Limits the action's token: the permissions of the rule, or of the token that requested the execution.
        permissions: Vec<String> = "permissions",
        rbac: Box<CheckedUser> = "rbac",
        /// The context of the parent workflow.
        parent: Arc<ExecutionContext> = "parent",
        /// In the context of a parent: its execution.
        execution_id: Id = "execution_id",
        paused_by: String = "paused_by",
        /// The user who resumed the workflow, or responded to its inquiry.
        resumed_by: String = "resumed_by",
        cancelled_by: String = "cancelled_by",
        ..server: ServerContext,
        ..rest: OtherMembers,
    }
}

json_struct! {
    /// The members of a context that only the server sets, and that it trusts. Re-runs have an endpoint of their own, which
    /// checks the permission on the original execution.
    pub struct ServerContext {
        /// The user whose datastore keys templates read, where that isn't `api_user`: a chat bot may name the author of a
        /// command without being permitted to read the author's keys.
        key_user: String = "key_user",
        /// The team whose rights apply instead of the user's: that of the action, else of the workflow or rule above it.
        acting_team: String = "acting_team",
        /// The execution's task in an Orquesta workflow.
        orquesta: Arc<TaskLink> = "orquesta",
        /// The execution's task in a Mistral workflow, and the Mistral workflow that it runs.
        mistral: Box<TaskLink> = "mistral",
        /// The execution's task in an action chain.
        chain: Box<ChainTask> = "chain",
        /// The workflow that the execution has started or continued.
        workflow_execution: Id = "workflow_execution",
        /// The action for whose parameter the execution lists the choices.
        choices_for: String = "choices_for",
        /// Set if an administrator has requested an action of the pack `packs` in person, not with an action's token.
        /// Only set with RBAC.
        by_administrator: bool = "by_administrator",
        rerun: Box<RerunLink> = "re-run",
        policies: Box<PolicyStates> = "policies",
    }
}

json_struct! {
    /// A resource that led to an execution.
    pub struct ResourceLink {
        id: String = "id",
        name: String = "name",
        ..rest: OtherMembers,
    }
}

json_struct! {
    /// The user whose permissions were checked, and that user's roles.
    pub struct CheckedUser {
        user: String = "user",
        roles: Vec<String> = "roles",
        ..rest: OtherMembers,
    }
}

json_struct! {
    /// The place of an execution in a workflow. Ids are strings, because those of a Mistral server are UUIDs.
    pub struct TaskLink {
        workflow_execution_id: String = "workflow_execution_id",
        /// The same for all items and retries of one task instance.
        task_execution_id: String = "task_execution_id",
        task_name: String = "task_name",
        task_id: String = "task_id",
        task_route: u64 = "task_route",
        item_id: u64 = "item_id",
        /// Orquesta: `on_failure` or `finally` for a cleanup task.
        cleanup: String = "cleanup",
        /// Mistral: the name of the workflow that the execution runs, or else of the one that it belongs to.
        workflow_name: String = "workflow_name",
        /// Mistral: the workflow that the execution runs.
        execution_id: String = "execution_id",
        /// Mistral: the workflow that the execution belongs to, if it runs one itself.
        parent: Box<TaskLink> = "parent",
        ..rest: OtherMembers,
    }
}

json_struct! {
    /// A task of an action chain, as the chain defines it.
    pub struct ChainTask {
        name: String = "name",
        ..rest: OtherMembers,
    }
}

json_struct! {
    /// The execution that was re-run.
    pub struct RerunLink {
        original: Id = "ref",
        /// Tasks from which its workflow continues.
        tasks: Vec<String> = "tasks",
        /// Those of `tasks` for which all items run again.
        reset: Vec<String> = "reset",
        /// Set if hosts, items and tasks that have succeeded are left out.
        failed_only: bool = "failed_only",
        /// The requester's [choice](crate::execution::AfterRollback).
        after_rollback: String = "after_rollback",
        /// Steps of child workflows from which these start again after their rollbacks, such as `deploy[2].patch`.
        restarts: Vec<String> = "restarts",
        /// Ref of the rule whose unsuccessful run this repeats without changes.
        rule: String = "rule",
        ..rest: OtherMembers,
    }
}

json_struct! {
    /// The state of the policies that apply to an execution.
    pub struct PolicyStates {
        retry: Box<RetryState> = "retry",
        window_override: Box<WindowOverride> = "window_override",
        ..rest: OtherMembers,
    }
}

json_struct! {
    /// A user's decision to start an execution although its window may be closed.
    pub struct WindowOverride {
        user: String = "user",
        reason: String = "reason",
        ..rest: OtherMembers,
    }
}

json_struct! {
    /// The retry that an execution is.
    pub struct RetryState {
        /// Ref of the policy.
        applied_policy: String = "applied_policy",
        /// Number of this retry, from 1.
        retry_count: u64 = "retry_count",
        retried_liveaction_id: Id = "retried_liveaction_id",
        ..rest: OtherMembers,
    }
}

impl ExecutionContext {
    pub fn of_user(user: &str) -> Self {
        Self { user: Field::new(user), ..Self::default() }
    }

    /// Returns the context that a client has sent, without the members that only the server may set.
    pub fn from_client(object: Object) -> Self {
        Self { server: ServerContext::default(), ..Self::from_trusted(object) }
    }

    /// Returns the context with all members of an object that no client has written.
    pub fn from_trusted(object: Object) -> Self {
        let mut context = Self::default();
        context.extend(object);
        context
    }

    /// Adds or replaces members, including those of [`server`](Self::server).
    pub fn extend(&mut self, object: Object) {
        members::extend(self, object);
    }

    pub fn to_object(&self) -> Object {
        members::to_object(self)
    }

    pub fn is_empty(&self) -> bool {
        !self.has_members()
    }

    /// Returns at least the bytes that the context takes in memory, as it is or as JSON.
    pub fn footprint(&self) -> usize {
        members::struct_footprint(self)
    }

    /// Returns this context, then those of the workflows above it.
    pub fn levels(&self) -> impl Iterator<Item = &Self> {
        std::iter::successors(Some(self), |context| context.parent.as_deref())
    }

    /// Returns the user or team for whom the execution runs.
    pub fn requester(&self) -> Option<Principal<'_>> {
        self.user.as_deref().map(Principal::parse)
    }

    /// Returns the team that the execution acts as.
    pub fn acting_team(&self) -> Option<Principal<'_>> {
        self.server.acting_team.as_deref().map(Principal::Team)
    }

    /// Returns the holder of the rights with which the execution runs: its team, or else its requester.
    pub fn principal(&self) -> Option<Principal<'_>> {
        self.acting_team().or_else(|| self.requester())
    }

    /// Returns the team or user as whom its templates read datastore keys.
    pub fn key_reader(&self) -> Option<Principal<'_>> {
        self.acting_team().or_else(|| self.datastore_user().map(Principal::parse))
    }

    /// Returns the user whose datastore keys templates read: `key_user`, else `api_user`, else `user`.
    pub fn datastore_user(&self) -> Option<&str> {
        [&self.server.key_user, &self.api_user, &self.user].into_iter().find_map(|user| user.as_deref())
    }

    pub fn is_cleanup_task(&self) -> bool {
        self.server.orquesta.get().is_some_and(|task| task.cleanup.is_present())
    }

    pub fn window_override(&self) -> Option<&WindowOverride> {
        self.server.policies.get()?.window_override.as_deref()
    }

    pub fn set_window_override(&mut self, decision: WindowOverride) {
        let others = self.server.policies.as_deref().cloned().unwrap_or_default();
        self.server.policies.set(PolicyStates { window_override: Field::new(decision), ..others });
    }

    /// Makes the execution a part of a trace.
    pub fn join_trace(&mut self, trace: Id) {
        self.trace_context.set(Object::from_iter([("id_".to_owned(), trace.to_json())]));
    }

    /// Returns the task of an Orquesta or Mistral workflow that the execution belongs to.
    pub fn task(&self) -> Option<&TaskLink> {
        self.server.orquesta.as_deref().or_else(|| self.mistral_task())
    }

    /// Like [`task`](Self::task), but only for Mistral. A workflow that isn't a task has a link too, with its own id.
    pub fn mistral_task(&self) -> Option<&TaskLink> {
        self.server.mistral.as_deref().filter(|link| link.task_name.is_present())
    }

    /// Returns the name of the execution's task in an action chain.
    pub fn chain_task_name(&self) -> Option<&str> {
        self.server.chain.get()?.name.as_deref()
    }
}

impl<'de> Deserialize<'de> for ExecutionContext {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        members::deserialize(deserializer)
    }
}

impl ResourceLink {
    /// Returns a link to a resource. Without a name, that member is `null`.
    pub fn new(id: Id, name: Option<&str>) -> Self {
        let name = name.map_or_else(Field::null, Field::new);
        Self { id: Field::new(id.to_string()), name, rest: OtherMembers::default() }
    }
}
