//! Decisions about the events of one key. Windows count from the time of a decision, not of the event.

use std::time::Duration;

use expr::criteria::{Effect, Selection};
use model::rule::flow_control::{Throttle, WhileRunning};
use model::rule::key::{ActiveExecution, EventRef, Firing, KeyState, SeenEvent, Window};
use model::{FlowControl, Id, Timestamp};

use super::brakes::Brake;

/// Maximum number of events that an execution gets as `events`.
const MAX_EVENTS: usize = 100;
/// Maximum number of events in the queue of a key.
const MAX_QUEUED_EVENTS: usize = 1000;
/// Maximum number of executions that a key tracks for `cancel_when`.
const MAX_ACTIVE: usize = 1000;
/// Time for which a cancellation also applies to earlier events that it has overtaken.
const CANCELLATION_RETENTION: Duration = Duration::from_secs(15 * 60);
/// Reason for events that are dropped because the [source](model::RuleKey::source_of) of their key has changed.
pub const CHANGED: &str = "the rule's trigger, for_each or key was changed";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    pub event: EventRef,
    pub outcome: Outcome,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The caller requests an execution. If it can't, it calls [`undo_start`].
    Start(Firing),
    Suppressed(Suppression),
    Deferred(String),
    Failed(String),
}

/// The reason why an event starts no execution.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suppression {
    /// One word, which is also the label of a metric.
    pub kind: &'static str,
    pub detail: String,
}

impl std::fmt::Display for Suppression {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.kind, self.detail)
    }
}

/// One key at one instant. The caller removes finished executions from the state beforehand, and cancels those that are
/// marked afterwards.
#[derive(Debug)]
pub struct Decider<'a> {
    pub rule: Id,
    pub flow: &'a FlowControl,
    pub key: &'a str,
    pub state: &'a mut KeyState,
    pub brake: Option<&'a Brake>,
    pub now: Timestamp,
}

impl Decider<'_> {
    /// Decides what is due, and then about the event, if there is one.
    pub fn decide(&mut self, event: Option<(EventRef, &Selection)>) -> Vec<Decision> {
        let mut decisions = Vec::new();
        self.expire(&mut decisions);
        match event {
            Some((event, Selection { effect: Effect::Cancels, .. })) => decisions.push(self.cancel(event)),
            Some((event, Selection { effect: Effect::Overruled, .. })) => {
                let detail = format!("ignored, because another element for {} matches the criteria", self.subject());
                decisions.push(Decision { event, outcome: suppressed("cancel_when", detail) });
            }
            _ => {}
        }
        if self.brake.is_none() {
            self.fire_due(&mut decisions);
        }
        if let Some((event, Selection { effect: Effect::Fires, .. })) = event {
            let outcome = self.admit(event, &mut decisions);
            decisions.extend(outcome.map(|outcome| Decision { event, outcome }));
        }
        decisions
    }

    /// Returns the key as messages name it.
    fn subject(&self) -> &str {
        if self.key.is_empty() { "this rule" } else { self.key }
    }

    /// Forgets what no longer counts.
    fn expire(&mut self, decisions: &mut Vec<Decision>) {
        let now = self.now;
        self.state.canceled_by.take_if(|seen| seen.at.saturating_add(CANCELLATION_RETENTION) <= now);
        let Some(mut window) = self.state.window.take() else { return };
        if let (Window::Counting(seen), Some(Throttle::Threshold { within, .. })) = (&mut window, self.flow.throttle) {
            seen.retain(|seen| now < seen.at.saturating_add(within.0));
        }
        match (window_end(self.flow, &window), &window) {
            (None, Window::Collecting { firing, .. }) => {
                decisions.push(dropped(firing, "the rule's throttle was changed"));
            }
            (None, _) => {}
            (Some(end), Window::Fired(_)) if end <= now => {}
            (Some(_), _) => self.state.window = Some(window),
        }
    }

    fn fire_due(&mut self, decisions: &mut Vec<Decision>) {
        if self.state.active.is_empty() && !self.state.queue.is_empty() {
            let firing = self.state.queue.remove(0);
            decisions.push(Decision { event: firing.last, outcome: self.start(firing) });
        }
        let due = self.state.window.take_if(|window| window_end(self.flow, window).is_some_and(|end| end <= self.now));
        if let Some(Window::Collecting { firing, .. } | Window::Watching { firing, .. }) = due {
            self.fire(firing, decisions);
        }
    }

    /// Ends everything that earlier events have caused. Later events may have been decided first, and stay in effect.
    fn cancel(&mut self, event: EventRef) -> Decision {
        let mut effects = Vec::new();
        match self.cancel_active(event)[..] {
            [] => {}
            [id] => effects.push(format!("canceled execution {id}")),
            ref several => effects.push(format!("canceled {} executions", several.len())),
        }
        let state = &mut *self.state;
        if state.queue.extract_if(.., |firing| firing.last < event).count() > 0 {
            effects.push("dropped the queued events".to_owned());
        }
        let ended = state.window.take_if(|window| match window {
            Window::Fired(seen) => seen.event < event,
            Window::Collecting { firing, .. } | Window::Watching { firing, .. } => firing.last < event,
            Window::Counting(seen) => {
                seen.retain(|seen| seen.event > event);
                seen.is_empty()
            }
        });
        effects.extend(ended.map(|_| "ended the window".to_owned()));
        state.canceled_by = state.canceled_by.max(Some(SeenEvent { event, at: self.now }));
        let effects = if effects.is_empty() { "nothing to cancel".to_owned() } else { effects.join(" and ") };
        Decision { event, outcome: suppressed("cancel_when", format!("{effects} for {}", self.subject())) }
    }

    /// Marks the executions of events before this one as canceled, and returns those that weren't yet.
    fn cancel_active(&mut self, event: EventRef) -> Vec<Id> {
        let earlier = self.state.active.iter_mut().filter(|active| active.event < event);
        earlier.filter_map(|active| (!std::mem::replace(&mut active.is_canceled, true)).then_some(active.id)).collect()
    }

    /// Applies the throttle to an event. Returns its outcome, unless it fires.
    fn admit(&mut self, event: EventRef, decisions: &mut Vec<Decision>) -> Option<Outcome> {
        let (now, subject) = (self.now, self.subject().to_owned());
        if self.state.canceled_by.is_some_and(|seen| event < seen.event) {
            return Some(suppressed("outdated", format!("a later event for {subject} matched cancel_when")));
        }
        let mut firing = Firing { last: event, earlier: Vec::new(), count: 1 };
        match (self.flow.throttle, self.brake) {
            // A sign of life counts even while the rule is muted.
            (Some(Throttle::MissingFor(window)), _) => {
                if let Some(Window::Watching { firing: known @ Firing { count: 1.., .. }, .. }) = &self.state.window {
                    firing.last = event.max(known.last);
                }
                self.state.window = Some(Window::Watching { firing, since: now });
                return Some(Outcome::Deferred(format!(
                    "waiting: fires if no event for {subject} follows within {window}"
                )));
            }
            (_, Some(brake)) => return Some(Outcome::Suppressed(brake.suppression(self.key))),
            (None, None) => {}
            (Some(Throttle::OnceWithin(window)), None) => {
                if let Some(skipped) = self.skipped() {
                    return Some(skipped);
                }
                if let Some(Window::Fired(seen)) = self.state.window {
                    let end = seen.at.saturating_add(window.0);
                    return Some(suppressed(
                        "throttled",
                        format!("already fired for {subject}; the window ends at {end}"),
                    ));
                }
                self.state.window = Some(Window::Fired(SeenEvent { event, at: now }));
            }
            (Some(Throttle::OnceAfter { quiet, .. }), None) => {
                let (firing, first_at) = match self.state.window.take() {
                    Some(Window::Collecting { firing, first_at, .. }) => (with_event(firing, event), first_at),
                    _ => (firing, now),
                };
                self.state.window = Some(Window::Collecting { firing, first_at, last_at: now });
                return Some(Outcome::Deferred(format!("waiting: fires once {subject} has been quiet for {quiet}")));
            }
            (Some(Throttle::Threshold { count, within }), None) => {
                let mut seen = match self.state.window.take() {
                    Some(Window::Counting(seen)) => seen,
                    _ => Vec::new(),
                };
                let nth = seen.len() + 1;
                if nth < count as usize {
                    seen.push(SeenEvent { event, at: now });
                    self.state.window = Some(Window::Counting(seen));
                    return Some(Outcome::Deferred(format!(
                        "waiting: event {nth} of {count} within {within} for {subject}"
                    )));
                }
                firing = seen.iter().map(|seen| seen.event).fold(firing, with_event);
            }
        }
        let last = firing.last;
        self.fire(firing, decisions);
        (last != event)
            .then(|| Outcome::Deferred(format!("counted: reached the threshold for {subject} with a later event")))
    }

    /// Returns the outcome of `while_running: skip`, if that applies. An execution that is being canceled only delays.
    fn skipped(&self) -> Option<Outcome> {
        if self.flow.while_running() != WhileRunning::Skip {
            return None;
        }
        let detail = match self.state.active.iter().find(|active| !active.is_canceled) {
            Some(active) => format!("execution {} is running for {}", active.id, self.subject()),
            None if self.state.queue.is_empty() => return None,
            None => format!("an execution is about to start for {}", self.subject()),
        };
        Some(suppressed("skipped", detail))
    }

    /// Applies `while_running` to events that have passed the throttle.
    fn fire(&mut self, firing: Firing, decisions: &mut Vec<Decision>) {
        let event = firing.last;
        let outcome = match (self.flow.while_running(), self.state.active.first().map(|active| active.id)) {
            (WhileRunning::Run, _) | (_, None) => self.start(firing),
            (WhileRunning::Replace, Some(active)) => self.replace(firing, active, decisions),
            (_, Some(active)) => self.skipped().unwrap_or_else(|| self.enqueue(firing, active)),
        };
        decisions.push(Decision { event, outcome });
    }

    fn replace(&mut self, firing: Firing, active: Id, decisions: &mut Vec<Decision>) -> Outcome {
        let replaced = suppressed("replaced", format!("there is a later event for {}", self.subject()));
        let KeyState { active: running, queue, .. } = &mut *self.state;
        if running.iter().any(|one| one.event > firing.last) || queue.iter().any(|one| one.last > firing.last) {
            return replaced;
        }
        decisions.extend(queue.drain(..).map(|queued| Decision { event: queued.last, outcome: replaced.clone() }));
        self.cancel_active(firing.last);
        self.state.queue.push(firing);
        Outcome::Deferred(format!(
            "replacing: canceled execution {active} for {}; fires when it has ended",
            self.subject()
        ))
    }

    fn enqueue(&mut self, firing: Firing, active: Id) -> Outcome {
        let queue = &mut self.state.queue;
        if queue.iter().chain([&firing]).map(|queued| queued.earlier.len() + 1).sum::<usize>() > MAX_QUEUED_EVENTS {
            return Outcome::Failed(format!(
                "The queue for {} is full: the limit is {MAX_QUEUED_EVENTS} events.",
                self.subject()
            ));
        }
        queue.insert(queue.partition_point(|queued| queued.last < firing.last), firing);
        Outcome::Deferred(format!("queued: waits for execution {active} to end for {}", self.subject()))
    }

    fn start(&mut self, firing: Firing) -> Outcome {
        if self.flow.tracks_executions() {
            if self.state.active.len() >= MAX_ACTIVE {
                let subject = self.subject();
                return Outcome::Failed(format!(
                    "{MAX_ACTIVE} executions are running for {subject}, which is the limit."
                ));
            }
            let id = firing.last.execution_id(self.rule);
            self.state.active.push(ActiveExecution { id, event: firing.last, is_canceled: false });
        }
        Outcome::Start(firing)
    }
}

/// Takes back a start that led to no execution, so that it doesn't suppress the next event.
pub fn undo_start(state: &mut KeyState, event: EventRef) {
    state.active.retain(|active| active.event != event);
    state.window.take_if(|window| matches!(window, Window::Fired(seen) if seen.event == event));
}

/// Drops all events that wait. Returns a decision for each firing.
pub fn discard(state: &mut KeyState, reason: &str) -> Vec<Decision> {
    let mut queue = std::mem::take(&mut state.queue);
    let window = state.window.take_if(|window| !matches!(window, Window::Fired(_)));
    if let Some(Window::Collecting { firing, .. } | Window::Watching { firing, .. }) = window {
        queue.push(firing);
    }
    queue.iter().filter(|firing| firing.count > 0).map(|firing| dropped(firing, reason)).collect()
}

/// Returns the next time at which the state changes even if no event arrives and no execution completes.
pub fn next_deadline(flow: &FlowControl, state: &KeyState, now: Timestamp) -> Option<Timestamp> {
    let deadlines = [
        state.window.as_ref().and_then(|window| window_end(flow, window)),
        state.canceled_by.map(|seen| seen.at.saturating_add(CANCELLATION_RETENTION)),
        (state.active.is_empty() && !state.queue.is_empty()).then_some(now),
    ];
    deadlines.into_iter().flatten().min()
}

/// Returns `None` if the window is empty, or belongs to another kind of throttle than the rule has now.
fn window_end(flow: &FlowControl, window: &Window) -> Option<Timestamp> {
    match (window, flow.throttle?) {
        (Window::Fired(seen), Throttle::OnceWithin(length)) => Some(seen.at.saturating_add(length.0)),
        (Window::Collecting { first_at, last_at, .. }, Throttle::OnceAfter { quiet, max_wait }) => {
            let latest = max_wait.map(|max_wait| first_at.saturating_add(max_wait.0));
            latest.into_iter().chain([last_at.saturating_add(quiet.0)]).min()
        }
        (Window::Counting(seen), Throttle::Threshold { within, .. }) => {
            seen.iter().map(|seen| seen.at.saturating_add(within.0)).max()
        }
        (Window::Watching { since, .. }, Throttle::MissingFor(length)) => Some(since.saturating_add(length.0)),
        _ => None,
    }
}

fn with_event(Firing { last, mut earlier, count }: Firing, event: EventRef) -> Firing {
    let older = event.min(last);
    earlier.insert(earlier.partition_point(|known| *known < older), older);
    if earlier.len() >= MAX_EVENTS {
        earlier.remove(0);
    }
    Firing { last: event.max(last), earlier, count: count + 1 }
}

const fn suppressed(kind: &'static str, detail: String) -> Outcome {
    Outcome::Suppressed(Suppression { kind, detail })
}

fn dropped(firing: &Firing, reason: &str) -> Decision {
    Decision { event: firing.last, outcome: suppressed("dropped", reason.to_owned()) }
}
