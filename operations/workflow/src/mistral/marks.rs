//! The marks of results. Variables and tasks of the same name share theirs, even in different workflows of a workbook.

use model::Id;
use model::origin::Marks;
use serde_json::Value;

use super::{Caller, Instance};
use crate::orquesta::{Env, Status};

/// The name under which the main workflow's output is among the results. No task has it.
const OUTPUT: &str = "";

impl Instance {
    /// Records the marks of an execution's result.
    pub(super) fn take_marks(&mut self, execution: Id, marks: Marks) {
        let Some(running) = self.running.get(&execution) else { return };
        // An action that stands for another one rearranges its result.
        let marks = if running.ad_hoc.is_empty() { marks } else { marks.computed(None) };
        self.mark_result(running.caller, marks);
    }

    pub(super) fn mark_result(&mut self, caller: Caller, marks: Marks) {
        let marks = if caller.item.is_some() { marks.computed(None) } else { marks };
        self.untrusted.marks.add_result(&self.tasks[caller.task as usize].id, marks);
    }

    /// Records the marks of the output of an invocation that ends.
    pub(super) fn mark_output(&mut self, invocation: u32, status: Status, env: Env<'_>) {
        let all = &self.untrusted.marks;
        if all.is_empty() {
            return;
        }
        let output = &self.plans[invocation as usize].workflow.output;
        let evaluate = || {
            let ctx = self.final_variables(invocation);
            self.scope_of_workflow(invocation).evaluate_shared(&Value::Object(output.clone()), &ctx, env)
        };
        let marks = match status {
            Status::Succeeded if output.is_empty() => {
                all.variable_names().map(|name| all.variable(name, None).under(name)).collect()
            }
            Status::Succeeded => evaluate().map_or_else(|_| all.of_anything(), |output| output.origin.marks),
            _ => all.of_anything(),
        };
        match self.invocations[invocation as usize].caller {
            Some(caller) => self.mark_result(caller, marks),
            None => self.untrusted.marks.add_result(OUTPUT, marks),
        }
    }

    /// Returns the marks of the execution's result, which has the records of the tasks beside the output.
    pub(super) fn marks_of_result(&self) -> Marks {
        let all = &self.untrusted.marks;
        let records = ["tasks", "extra"].map(|key| all.of_anything().under(key));
        records.into_iter().chain(all.results.get(OUTPUT).cloned()).collect()
    }
}
