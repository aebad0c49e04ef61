//! Decides what to print about an execution and its tasks, and prints nothing twice.

use std::collections::HashSet;

use api::executions::OutputChunk;
use api_client::Event;
use serde_json::{Value, json};

use super::OUTPUT;
use crate::output::{execution, value};
use crate::terminal::print_now;
use crate::waiting::UPDATED;

const UNKNOWN_TASK: &str = "unknown";

/// Followed execution with its children, and what has been printed about them.
pub struct Follower {
    root: String,
    /// Type of output to print, `stdout` or `stderr`; `None` means both.
    kind: Option<String>,
    /// Prints the time and the type before each piece of output.
    metadata: bool,
    tree: HashSet<String>,
    announced: HashSet<String>,
    /// Executions whose end has been printed.
    ended: HashSet<String>,
    /// Tasks that had ended when the following began.
    earlier: HashSet<String>,
    /// Ids of the printed pieces of output: a reopened stream starts from the beginning.
    printed: HashSet<String>,
}

impl Follower {
    pub fn new(root: &str, kind: Option<&str>, metadata: bool) -> Follower {
        Follower {
            root: root.to_owned(),
            kind: kind.map(str::to_owned),
            metadata,
            tree: HashSet::from([root.to_owned()]),
            announced: HashSet::new(),
            ended: HashSet::new(),
            earlier: HashSet::new(),
            printed: HashSet::new(),
        }
    }

    /// Prints what an event reports. If the followed execution has completed, returns it instead.
    pub fn print(&mut self, event: &Event) -> Option<Value> {
        let text = match event.name.as_str() {
            OUTPUT => self.output(&event.body()),
            UPDATED => {
                let body = event.body();
                if value::text(&body, "id") == self.root && execution::is_completed(execution::status(&body)) {
                    return Some(body);
                }
                self.update(&body)
            }
            _ => return None,
        };
        print_now(&text);
        None
    }

    /// Makes [`Self::include`] leave out those of these tasks that have ended.
    pub fn skip_ended(&mut self, tasks: &[Value]) {
        let ended = tasks.iter().filter(|task| execution::is_completed(execution::status(task)));
        self.earlier.extend(ended.map(|task| value::text(task, "id").to_owned()));
    }

    /// Follows these tasks from now on. Returns the text to print for those that have started or ended unnoticed.
    pub fn include(&mut self, tasks: &[Value]) -> String {
        self.tree.extend(tasks.iter().map(|task| value::text(task, "id").to_owned()));
        let recent = Vec::from_iter(tasks.iter().filter(|task| !self.earlier.contains(value::text(task, "id"))));
        recent.into_iter().map(|task| self.update(task)).collect()
    }

    /// Returns `true` if the start of a task has been printed, but not its end.
    pub fn has_open_tasks(&self) -> bool {
        self.announced.iter().any(|id| *id != self.root && !self.ended.contains(id))
    }

    /// Returns the text to print for stored output of the execution, or of a task at any depth.
    pub fn stored(&mut self, chunk: &OutputChunk) -> String {
        let execution = chunk.execution.to_string();
        let started = self.announce(&execution, chunk.task.as_deref().unwrap_or(UNKNOWN_TASK));
        self.tree.insert(execution.clone());
        let OutputChunk { id, output_type, timestamp, data, .. } = chunk;
        let body = json!({
            "id": id, "execution_id": execution, "output_type": output_type, "timestamp": timestamp, "data": data,
        });
        started + &self.output(&body)
    }

    fn announce(&mut self, id: &str, task: &str) -> String {
        if !self.announced.insert(id.to_owned()) {
            return String::new();
        }
        if id == self.root {
            return format!("Execution {id} has started.\n\n");
        }
        let root = self.announce(&self.root.clone(), UNKNOWN_TASK);
        format!("{root}Child execution (task={task}) {id} has started.\n\n")
    }

    /// Returns the text to print for an update.
    pub fn update(&mut self, body: &Value) -> String {
        let id = value::text(body, "id");
        if id != self.root {
            let parents = ["parent", "context.parent.execution_id"].map(|path| value::text(body, path));
            if !parents.iter().any(|parent| self.tree.contains(*parent)) {
                return String::new();
            }
            self.tree.insert(id.to_owned());
        }
        let status = execution::status(body);
        let task = execution::task_name(body).unwrap_or(UNKNOWN_TASK);
        if status == "running" {
            return self.announce(id, task);
        }
        if !execution::is_completed(status) || !self.ended.insert(id.to_owned()) {
            return String::new();
        }
        // the update to `running` may have been missed
        let started = self.announce(id, task);
        if id == self.root {
            return format!("{started}\nExecution {id} has completed (status={status}).\n");
        }
        format!("{started}\nChild execution (task={task}) {id} has finished (status={status}).\n")
    }

    fn output(&mut self, body: &Value) -> String {
        let (execution, written_to) = (value::text(body, "execution_id"), value::text(body, "output_type"));
        // output shows that the execution runs
        let started = if execution == self.root { self.announce(execution, UNKNOWN_TASK) } else { String::new() };
        let id = value::text(body, "id");
        if !self.tree.contains(execution)
            || self.kind.as_ref().is_some_and(|kind| kind != written_to)
            || (!id.is_empty() && !self.printed.insert(id.to_owned()))
        {
            return started;
        }
        let data = value::text(body, "data");
        match self.metadata {
            true => format!("{started}[{}][{written_to}] {data}", value::text(body, "timestamp")),
            false => format!("{started}{data}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_followed_tree_is_told_about() {
        let mut follower = Follower::new("r", Some("stdout"), true);
        let child = |id: &str, parent: &str, status: &str| json!({"id": id, "parent": parent, "status": status, "context": {"orquesta": {"task_name": "t"}}});
        assert_eq!(follower.update(&json!({"id": "r", "status": "running"})), "Execution r has started.\n\n");
        assert_eq!(follower.update(&child("x", "other", "running")), "");
        assert_eq!(follower.update(&child("a", "r", "scheduled")), "");
        assert_eq!(follower.update(&child("a", "r", "running")), "Child execution (task=t) a has started.\n\n");
        assert_eq!(follower.update(&child("a", "r", "running")), "");
        let piece = json!({"id": "p", "execution_id": "a", "output_type": "stdout", "data": "hi\n", "timestamp": "T"});
        assert_eq!(follower.output(&piece), "[T][stdout] hi\n");
        assert_eq!(follower.output(&piece), "", "each piece is printed once");
        let other = json!({"id": "q", "execution_id": "a", "output_type": "stderr", "data": "ho\n"});
        assert_eq!(follower.output(&other), "");
        let end = follower.update(&child("a", "r", "failed"));
        assert_eq!(end, "\nChild execution (task=t) a has finished (status=failed).\n");
        assert_eq!(follower.include(&[child("a", "r", "failed")]), "", "each end is printed once");
        let end = follower.update(&json!({"id": "r", "status": "succeeded"}));
        assert_eq!(end, "\nExecution r has completed (status=succeeded).\n");
    }
}
