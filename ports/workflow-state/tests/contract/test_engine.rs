//! Small example engine for one with-items task with a concurrency limit and one retry per item.
//!
//! Messages become events, and the state results from applying the events in order. A step writes the head
//! and the rows of its own items only, regardless of the number of items.

use std::collections::BTreeMap;

use model::{Id, Timestamp};
use serde::{Deserialize, Serialize};
use workflow_state::changes::{NewWorkflow, WorkflowChanges};
use workflow_state::error::StateError;
use workflow_state::port::{WorkflowState, WorkflowTransaction};
use workflow_state::rows::{Item, LeasedOutboxEntry, Message, OutboxEntry, WorkflowRowUpdate};

use super::{HOLD, at, id};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    pub items: u32,
    pub concurrency: u32,
    pub next: u32,
    pub active: u32,
    pub done: u32,
    pub sum: u64,
}

/// Entry of the event log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    Started { items: u32, concurrency: u32 },
    Launched { item: u32, attempt: u32 },
    Finished { item: u32, attempt: u32, value: u64 },
}

/// Complete state of a workflow.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Whole {
    pub counts: Counts,
    /// Status and body of each item.
    pub items: BTreeMap<u32, (String, String)>,
}

impl Whole {
    /// Applies one event.
    pub fn apply(&mut self, event: &Event) {
        let counts = &mut self.counts;
        match *event {
            Event::Started { items, concurrency } => {
                *counts = Counts { items, concurrency, ..Counts::default() };
            }
            Event::Launched { item, attempt } => {
                if attempt == 1 {
                    counts.next += 1;
                    counts.active += 1;
                }
                self.items.insert(item, ("running".to_owned(), format!("{attempt}")));
            }
            Event::Finished { item, value, .. } => {
                counts.active -= 1;
                counts.done += 1;
                counts.sum += value;
                self.items.insert(item, ("succeeded".to_owned(), format!("{value}")));
            }
        }
    }

    /// Reads the stored state.
    pub async fn stored(state: &dyn WorkflowState, workflow: Id) -> Result<Self, StateError> {
        let head = state.head(workflow).await?;
        let mut whole = Self::default();
        if let Some(head) = head {
            whole.counts = serde_json::from_str(&head.body).unwrap_or_default();
        }
        let mut after = None;
        loop {
            let page = state.items(workflow, 0, after, 1_000).await?;
            let Some(last) = page.last() else { break };
            after = Some(last.item);
            whole.items.extend(page.into_iter().map(|item| (item.item, (item.status, item.body))));
        }
        Ok(whole)
    }

    /// Computes the state from the event log.
    pub async fn replayed(state: &dyn WorkflowState, workflow: Id) -> Result<Self, StateError> {
        let mut whole = Self::default();
        let mut from = 0;
        loop {
            let page = state.events(workflow, from, 777).await?;
            if page.is_empty() {
                return Ok(whole);
            }
            for event in page {
                assert_eq!(event.seq, from, "the log has a gap");
                from += 1;
                whole.apply(&serde_json::from_str(&event.body).unwrap());
            }
        }
    }
}

/// Returns the id of the execution that runs an item, which is also the id of its launch.
pub fn execution_of(workflow: Id, item: u32, attempt: u32) -> Id {
    Id::derive("toy", at(0), &[&workflow.to_string(), &item.to_string(), &attempt.to_string()])
}

/// State of the affected items, and the changes so far.
struct Step {
    whole: Whole,
    changes: WorkflowChanges,
    workflow: Id,
}

impl Step {
    fn emit(&mut self, event: &Event) {
        self.whole.apply(event);
        self.changes.event("toy", serde_json::to_string(event).unwrap());
        if let Event::Launched { item, attempt } = *event {
            let id = execution_of(self.workflow, item, attempt);
            let body = serde_json::to_string(&(item, attempt)).unwrap();
            self.changes.launches.push(OutboxEntry { id, kind: "toy".to_owned(), body });
        }
        if let Event::Launched { item, .. } | Event::Finished { item, .. } = *event {
            let (status, body) = self.whole.items[&item].clone();
            self.changes.items.push(Item { task: 0, item, status, body });
        }
    }

    fn fill(&mut self) {
        while self.whole.counts.active < self.whole.counts.concurrency
            && self.whole.counts.next < self.whole.counts.items
        {
            let item = self.whole.counts.next;
            self.emit(&Event::Launched { item, attempt: 1 });
        }
    }

    fn done(mut self) -> WorkflowChanges {
        let counts = &self.whole.counts;
        let finished = counts.done == counts.items;
        self.changes.head.status = if finished { "succeeded" } else { "running" }.to_owned();
        self.changes.head.finished = finished.then_some(self.changes.at);
        self.changes.head.body = serde_json::to_string(counts).unwrap();
        self.changes
    }
}

/// Creates a workflow and returns its first launches, which the caller carries out.
pub async fn start(
    state: &dyn WorkflowState,
    workflow: Id,
    items: u32,
    concurrency: u32,
) -> Result<Vec<OutboxEntry>, StateError> {
    let head =
        WorkflowRowUpdate { execution: id(7), status: "running".to_owned(), finished: None, body: String::new() };
    let mut step = Step { whole: Whole::default(), changes: WorkflowChanges::new(head, at(0)), workflow };
    step.emit(&Event::Started { items, concurrency });
    step.fill();
    let changes = step.done();
    let launches = changes.launches.clone();
    state.create(NewWorkflow { id: workflow, engine: "toy".to_owned(), changes }, HOLD).await?;
    Ok(launches)
}

/// Returns the changes that result from the messages of a drain.
pub async fn decide(drain: &dyn WorkflowTransaction, now: Timestamp) -> Result<WorkflowChanges, StateError> {
    let workflow = drain.state().id;
    let mut step = Step { whole: Whole::default(), changes: WorkflowChanges::new(drain.state().into(), now), workflow };
    step.whole.counts = serde_json::from_str(&drain.state().body).unwrap();
    for received in drain.messages() {
        let (item, value): (u32, Option<u64>) = serde_json::from_str(&received.message.body).unwrap();
        let attempt = received.message.attempt;
        let stored = drain.items(workflow, 0, item.checked_sub(1), 1).await?.pop();
        let stored = stored.filter(|stored| stored.item == item).map(|stored| (stored.status, stored.body));
        let known = step.whole.items.get(&item).cloned().or(stored);
        let running = known.is_some_and(|(status, of)| status == "running" && of == attempt.to_string());
        assert!(running, "item {item} attempt {attempt} was used before");
        match value {
            Some(value) => step.emit(&Event::Finished { item, attempt, value }),
            None if attempt == 1 => step.emit(&Event::Launched { item, attempt: 2 }),
            None => step.emit(&Event::Finished { item, attempt, value: 0 }),
        }
        step.changes.used.push(received.seq);
    }
    step.fill();
    Ok(step.done())
}

/// Commits one step. Returns `true` if more messages are waiting, and the launches, which the caller carries out.
pub async fn advance(
    drain: Box<dyn WorkflowTransaction>,
    now: Timestamp,
) -> Result<(bool, Vec<OutboxEntry>), StateError> {
    let changes = decide(&*drain, now).await?;
    let launches = changes.launches.clone();
    let has_more = drain.commit(changes, HOLD).await?;
    Ok((has_more, launches))
}

/// Returns the result of a launch. Items selected by `fails` fail at the first attempt.
pub fn result_of(launch: &OutboxEntry, fails: impl Fn(u32) -> bool) -> Message {
    let (item, attempt): (u32, u32) = serde_json::from_str(&launch.body).unwrap();
    let failed = attempt == 1 && fails(item);
    let value = (!failed).then(|| value_of(item));
    Message {
        source: launch.id,
        attempt,
        kind: "completed".to_owned(),
        at: at(1),
        body: serde_json::to_string(&(item, value)).unwrap(),
    }
}

/// Returns the final result of an item.
pub fn value_of(item: u32) -> u64 {
    u64::from(item) * 3 + 1
}

/// Converts outbox entries that a relay has taken.
pub fn launches_of(taken: Vec<LeasedOutboxEntry>) -> Vec<(Id, OutboxEntry)> {
    taken.into_iter().map(|taken| (taken.workflow, taken.launch)).collect()
}
