//! The changes that affect roles, and what users have created with them.

use auth::{Grants, Permission, Target};
use domain::Result;
use model::{Policy, Role};
use store::{Query, StoreExt};

use super::Review;
use super::changes::Change;

/// Maximum number of workflows that are named for one role. A grant on `core` concerns nearly all.
const MAX_NAMED_WORKFLOWS: usize = 10;

impl Review<'_> {
    /// All workflows must have been read.
    pub(super) async fn access(&mut self) -> Result<()> {
        if !self.services.rbac.is_on() {
            return Ok(());
        }
        for role in self.services.store.find_all::<Role>(&Query::all()).await? {
            self.role(&role);
            tokio::task::yield_now().await;
        }
        for policy in self.services.store.find_all::<Policy>(&Query::all()).await? {
            self.add("policy", &policy.reference, policy.metadata_file.is_empty().then_some(Change::PolicyAuthor));
        }
        Ok(())
    }

    /// Finds the workflows on which a role lacks a permission that it has on the action of a task.
    fn role(&mut self, role: &Role) {
        let (grants, mut workflows) = (Grants::from_roles([role]), Vec::new());
        for permission in [Permission::ExecutionView, Permission::ExecutionStop] {
            let is_granted = |action: &str| grants.can_on(permission, &Target::action(action));
            // A grant on a workflow also applies where it is nested.
            let is_lost = |action: &str| is_granted(action) && !self.graph.workflows.contains_key(action);
            workflows.extend(self.graph.callers_of(is_lost).into_iter().filter(|workflow| !is_granted(workflow)));
        }
        workflows.sort();
        workflows.dedup();
        let (named, others) = workflows.split_at(workflows.len().min(MAX_NAMED_WORKFLOWS));
        if !named.is_empty() {
            let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
            self.add(
                "role",
                &format!("{} (tasks of {}{more})", role.name, named.join(", ")),
                [Change::TaskPermissions],
            );
        }
    }
}
