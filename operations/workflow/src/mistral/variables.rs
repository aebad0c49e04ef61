//! Variables that expressions read. Those of the branch take precedence over global ones, and these over the inputs and
//! `vars` of the workflow.

use std::sync::Arc;

use model::{JsonMap, Object};

use super::{Instance, Stage};
use crate::orquesta::{Context, ListId};

impl Instance {
    /// Returns the variables of a branch of an invocation.
    pub(super) fn variables(&self, invocation: u32, branch: ListId) -> Arc<Context> {
        self.variables_with(invocation, branch, &self.invocations[invocation as usize].globals)
    }

    /// Like [`Self::variables`], but with the given global variables.
    pub(super) fn variables_with(&self, invocation: u32, branch: ListId, globals: &Object) -> Arc<Context> {
        if globals.is_empty() {
            return self.contexts.merged(branch);
        }
        let mut variables = Context::clone(&self.contexts.merged(self.invocations[invocation as usize].ctx));
        variables.merge(&globals.clone().into());
        self.contexts.merge_rest(&mut variables, branch);
        Arc::new(variables)
    }

    /// Returns the variables of a task before it publishes.
    pub(super) fn variables_of_task(&self, seq: u32) -> Arc<Context> {
        let task = &self.tasks[seq as usize];
        self.variables(task.route, task.ctx_in)
    }

    /// Returns the variables that all branches of an invocation share.
    pub(super) fn global_variables(&self, invocation: u32) -> Arc<Context> {
        self.variables(invocation, self.invocations[invocation as usize].ctx)
    }

    /// Returns the merged variables of the completed tasks that no other task follows.
    pub(super) fn final_variables(&self, invocation: u32) -> Context {
        let tasks = &self.plans[invocation as usize].workflow.tasks;
        let mut merged = Arc::unwrap_or_clone(self.global_variables(invocation));
        for seq in self.index.members(invocation) {
            let task = &self.tasks[*seq as usize];
            if task.stage == Stage::Done && !task.next.iter().any(|next| tasks.contains_key(&next.name)) {
                self.contexts.merge_rest(&mut merged, task.ctx_out);
            }
        }
        merged
    }

    /// Returns all that the tasks of an invocation have published, even in branches that haven't ended. Later values
    /// replace earlier ones.
    pub(super) fn published_variables(&self, invocation: u32) -> JsonMap {
        let members = self.index.members(invocation).iter();
        let mut contexts: Vec<u32> = members.filter_map(|seq| self.tasks[*seq as usize].published).collect();
        contexts.sort_unstable();
        let mut published = Context::from(self.invocations[invocation as usize].globals.clone());
        for context in contexts {
            published.merge(&self.contexts.values()[context as usize]);
        }
        published.into_fields()
    }
}
