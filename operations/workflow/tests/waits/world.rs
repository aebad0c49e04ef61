//! The executions of a workflow. Each launch is checked against the limits, the pause and the order of the tasks.

use std::collections::{BTreeMap, BTreeSet};

use model::Id;
use workflow::engine::message::{MessageBody, Rerun, TaskRerun};
use workflow::engine::{ChildExecutionRequest, ControlOperation, Effect, WorkflowInstance};
use workflow::orquesta::{Document, Status};
use workflow_state::{WorkflowChanges, WorkflowRowUpdate};

use super::graphs::{Kind, Language, Task, definition, name};
use crate::mistral::runs::{ENV, start_mistral, start_orquesta};

#[derive(Debug, Clone, Copy)]
pub struct Child {
    id: Id,
    pub task: usize,
    pub item: u32,
    /// `delayed` while it is held, and `resuming` from the decision in a child workflow until its end.
    pub status: Status,
    is_canceled: bool,
}

pub struct World {
    instance: Box<dyn WorkflowInstance>,
    tasks: Vec<Task>,
    pub children: Vec<Child>,
    pub timers: Vec<MessageBody>,
    pub is_paused: bool,
    /// Status of the workflow's execution.
    pub shown: Status,
    /// Tasks and items whose latest execution has succeeded.
    succeeded: BTreeSet<(usize, u32)>,
    /// Stored status of the latest instance of each task.
    statuses: BTreeMap<String, (u32, String)>,
    history: Vec<String>,
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.history.join("\n"));
        }
    }
}

impl World {
    pub fn start(language: Language, tasks: Vec<Task>) -> Self {
        let definition = definition(language, &tasks);
        let history = vec![definition.to_string()];
        let instance: Box<dyn WorkflowInstance> = match language {
            Language::Orquesta => Box::new(start_orquesta(Document::from_value(definition).unwrap())),
            Language::Mistral => Box::new(start_mistral(&definition)),
        };
        let (children, timers, succeeded, statuses) = Default::default();
        let mut world = Self {
            instance,
            tasks,
            children,
            timers,
            is_paused: false,
            shown: Status::Running,
            succeeded,
            statuses,
            history,
        };
        world.take_effects();
        world
    }

    pub fn note(&mut self, text: String) {
        self.history.push(text);
    }

    pub fn has_succeeded(&self, task: usize) -> bool {
        (0..self.tasks[task].items.map_or(1, |(count, _)| count)).all(|item| self.succeeded.contains(&(task, item)))
    }

    /// Returns the tasks that a user would see as failed.
    pub fn failed_tasks(&mut self) -> Vec<usize> {
        let execution = self.instance.effects().execution;
        let head = WorkflowRowUpdate { execution, status: String::new(), finished: None, body: String::new() };
        let mut rows = WorkflowChanges::new(head, ENV.now);
        self.instance.write(&mut rows, 1).unwrap();
        for row in rows.tasks {
            if self.statuses.get(&row.task).is_none_or(|(seq, _)| *seq <= row.seq) {
                self.statuses.insert(row.task, (row.seq, row.status));
            }
        }
        let has_failed = |task: &usize| self.statuses.get(&name(*task)).is_some_and(|(_, status)| status == "failed");
        (0..self.tasks.len()).filter(has_failed).collect()
    }

    fn send(&mut self, source: Id, body: MessageBody) {
        self.instance.handle_message(source, body, ENV);
        self.take_effects();
    }

    fn take_effects(&mut self) {
        for effect in self.instance.effects().take() {
            match effect {
                Effect::Launch(order) => self.launch(&order),
                Effect::Timer(timer) => self.timers.push(MessageBody::Timer { task: timer.task, number: timer.number }),
                Effect::Report(report) => {
                    self.note(format!("  workflow {}", report.status));
                    assert!(
                        !self.is_paused || !matches!(report.status, Status::Running | Status::Succeeded),
                        "resumed"
                    );
                    self.shown = report.status;
                }
                Effect::Control(request) => {
                    for child in self.children.iter_mut().filter(|child| request.executions.contains(&child.id)) {
                        match (request.operation, child.status) {
                            (ControlOperation::Cancel, _) => child.is_canceled = true,
                            (ControlOperation::Resume, Status::Delayed | Status::Paused) => {
                                child.status = Status::Running
                            }
                            _ => {}
                        }
                    }
                }
                Effect::Note(..) => {}
            }
        }
    }

    fn launch(&mut self, order: &ChildExecutionRequest) {
        let (task, item) = (order.task[1..].parse::<usize>().unwrap(), order.item.unwrap_or_default());
        self.note(format!("  launch t{task}#{item}"));
        let Task { after, items, has_retry, .. } = &self.tasks[task];
        assert!(!self.is_paused, "launched under a pause");
        assert!(after.iter().all(|before| self.has_succeeded(*before)), "launched too early");
        let taken = self.children.iter().filter(|child| child.task == task).count();
        assert!(taken < items.map_or(1, |(_, concurrency)| concurrency), "the concurrency is exceeded");
        assert!(!self.succeeded.remove(&(task, item)) || *has_retry, "launched again after its success");
        self.children.push(Child { id: order.id, task, item, status: Status::Running, is_canceled: false });
    }

    /// Takes an execution one step further. If that is its last, it ends with `outcome`.
    pub fn advance(&mut self, at: usize, outcome: Status) {
        let child = self.children[at];
        let status = match (self.tasks[child.task].kind, child.status) {
            (Kind::Plain, Status::Running) => outcome,
            _ if child.is_canceled => Status::Canceled,
            (_, Status::Delayed) => return,
            (Kind::Approval, Status::Running) => Status::Pending,
            (Kind::Workflow, Status::Running) => Status::Paused,
            (Kind::Workflow, Status::Paused) if outcome == Status::Succeeded => Status::Resuming,
            _ => outcome,
        };
        self.note(format!("t{}#{} {status}", child.task, child.item));
        self.children[at].status = status;
        self.children.retain(|child| !child.status.is_completed());
        if status == Status::Succeeded {
            self.succeeded.insert((child.task, child.item));
        }
        let status = if status == Status::Resuming { Status::Running } else { status };
        self.send(child.id, MessageBody::Status { status, result: None, has_waited: false, obstacle: None });
    }

    /// Holds an execution if the workflow is paused, as if it hadn't started yet.
    pub fn hold(&mut self, at: usize) {
        let child = self.children[at];
        if self.is_paused && child.status == Status::Running {
            self.note(format!("t{}#{} held", child.task, child.item));
            self.children[at].status = Status::Delayed;
            self.send(child.id, MessageBody::Held);
        }
    }

    pub fn fire_timer(&mut self) {
        if let Some(timer) = self.timers.pop() {
            self.note("timer".to_owned());
            self.send(Id::of_content(b"timer"), timer);
        }
    }

    pub fn request(&mut self, operation: ControlOperation) {
        self.note(format!("{operation:?}"));
        self.is_paused = operation == ControlOperation::Pause;
        self.shown = match operation {
            ControlOperation::Pause => Status::Pausing,
            ControlOperation::Resume => Status::Resuming,
            ControlOperation::Cancel => Status::Canceling,
        };
        self.send(
            Id::of_content(b"request"),
            MessageBody::Control {
                operation,
                is_explicit: true,
                is_forced: false,
                is_timeout: false,
                is_by_policy: false,
            },
        );
    }

    /// Re-runs tasks, without the items that have succeeded in a task that hasn't.
    pub fn rerun(&mut self, chosen: &[usize]) {
        self.note(format!("re-run {chosen:?}"));
        let mut void: BTreeSet<usize> = chosen.iter().copied().filter(|task| self.has_succeeded(*task)).collect();
        for (at, task) in self.tasks.iter().enumerate() {
            if task.after.iter().any(|before| void.contains(before)) {
                void.insert(at);
            }
        }
        self.succeeded.retain(|(task, _)| !void.contains(task));
        (self.is_paused, self.shown) = (false, Status::Running);
        let tasks = chosen
            .iter()
            .map(|task| TaskRerun { task: name(*task), route: 0, reset_items: false, ..Default::default() })
            .collect();
        let execution = Id::of_content(b"re-run");
        self.send(execution, MessageBody::Rerun { execution, rerun: Rerun { tasks: Some(tasks), ..Rerun::default() } });
    }
}
