//! Sends the events of a test through a rule's flow control.

use std::time::Duration;

use api::test_files::RuleTest;
use budget::Budget;
use budget::json::object_footprint;
use domain::rules::flow_control::brakes::Brakes;
use domain::rules::flow_control::decider::{Decision, Outcome};
use domain::rules::flow_control::simulation::{DEFAULT_EXECUTION_DURATION, Simulation};
use expr::KeySource;
use expr::criteria::{MatchInput, Selection};
use model::rule::key::{EventRef, Firing};
use model::{Object, PoolName, Timestamp};
use serde::Serialize;

use super::events::{self, Event, duration, show_duration};
use super::matcher::Matcher;
use super::parameters::Renderer;
use crate::environment::start_time;
use crate::{Result, TestedPack};

#[derive(Debug, Default)]
pub(super) struct History {
    pub executions: Vec<RequestedExecution>,
    /// Reasons of the enforcements that failed.
    pub errors: Vec<String>,
    /// A line for each decision.
    pub log: String,
}

/// Has the fields of [`api::test_files::ExpectedExecution`].
#[derive(Debug, Serialize)]
pub(super) struct RequestedExecution {
    #[serde(skip)]
    event: EventRef,
    at: String,
    action: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pool: Option<PoolName>,
    parameters: Object,
    canceled: bool,
}

pub(super) fn run(pack: &TestedPack, matcher: &Matcher, test: &RuleTest, keys: &dyn KeySource) -> Result<History> {
    let start = start_time(test.now.as_deref())?;
    let end = duration("until", test.until.as_ref())?.map(|until| start.saturating_add(until));
    let events = events::read(pack, test, start, matcher.is_webhook())?;
    if end.zip(events.last()).is_some_and(|(end, last)| end < last.reference.occurred_at) {
        return Err("until: the test would end before its last event".to_owned());
    }
    if !test.enabled.unwrap_or(matcher.rule.enabled) {
        return Err("the rule is disabled, so it never fires. Add \"enabled: true\" to the rule or the test".to_owned());
    }
    let execution_duration = duration("execution_duration", test.execution_duration.as_ref())?;
    let brakes = Brakes::default();
    let mut driver = Driver {
        renderer: Renderer { pack, matcher, test, events: &events, keys },
        simulation: Simulation::new(&matcher.rule, &brakes),
        execution_duration: execution_duration.unwrap_or(DEFAULT_EXECUTION_DURATION),
        start,
        now: start,
        history: History::default(),
    };
    driver.simulation.enable(start);
    events.iter().try_for_each(|event| driver.receive(event))?;
    driver.run_until(end)?;
    Ok(driver.history)
}

struct Driver<'a> {
    renderer: Renderer<'a>,
    simulation: Simulation<'a>,
    execution_duration: Duration,
    start: Timestamp,
    now: Timestamp,
    history: History,
}

impl Driver<'_> {
    fn receive(&mut self, event: &Event) -> Result<()> {
        let (matcher, at) = (self.renderer.matcher, event.reference.occurred_at);
        self.run_until(Some(at))?;
        self.now = at;
        let input = MatchInput::new(&event.payload, self.renderer.keys, at);
        let elements = matcher.select(&input);
        if elements.is_empty() {
            self.log("", &matcher.explain(&input, &event.payload));
        }
        for element in elements {
            let event = EventRef { item: element.item, ..event.reference };
            match element.selection {
                Ok(selection) => self.step(&selection.key, Some((event, &selection)))?,
                Err(reason) => self.fail("", reason),
            }
        }
        Ok(())
    }

    fn run_until(&mut self, end: Option<Timestamp>) -> Result<()> {
        while let Some((at, key)) = self.simulation.next_check(end) {
            self.now = at;
            self.step(&key, None)?;
        }
        Ok(())
    }

    fn step(&mut self, key: &str, event: Option<(EventRef, &Selection)>) -> Result<()> {
        budget::check_time().map_err(|limit| limit.to_string())?;
        for Decision { event, outcome } in self.simulation.decide(key, event, self.now) {
            match outcome {
                Outcome::Start(firing) => match self.request(key, &firing)? {
                    true => self.simulation.set_end(event, self.now.saturating_add(self.execution_duration)),
                    false => self.simulation.undo_start(key, event),
                },
                Outcome::Suppressed(suppression) => self.log(key, &suppression.to_string()),
                Outcome::Deferred(reason) => self.log(key, &reason),
                Outcome::Failed(reason) => self.fail(key, reason),
            }
        }
        for event in self.simulation.canceled(key) {
            if let Some(execution) = self.history.executions.iter_mut().rfind(|execution| execution.event == event) {
                execution.canceled = true;
            }
        }
        self.simulation.schedule(key, self.now);
        Ok(())
    }

    /// Records the execution of a firing. Returns `false` if there is none.
    fn request(&mut self, key: &str, firing: &Firing) -> Result<bool> {
        let (parameters, pool) = match Budget::transient(|| self.renderer.render(key, firing)) {
            Ok(rendered) => rendered,
            Err(reason) => {
                self.fail(key, reason);
                return Ok(false);
            }
        };
        if let Some(suppression) = self.simulation.count_start(key, self.now) {
            self.log(key, &suppression.to_string());
            return Ok(false);
        }
        budget::charge(object_footprint(&parameters)).map_err(|limit| limit.to_string())?;
        let (at, action) = (self.elapsed(), self.renderer.matcher.rule.action.reference.clone());
        self.log(key, &format!("runs {action}"));
        let (event, key) = (firing.last, key.to_owned());
        self.history.executions.push(RequestedExecution { event, at, action, key, pool, parameters, canceled: false });
        Ok(true)
    }

    fn elapsed(&self) -> String {
        show_duration(self.now.saturating_duration_since(self.start))
    }

    fn fail(&mut self, key: &str, reason: String) {
        self.log(key, &format!("fails: {reason}"));
        self.history.errors.push(reason);
    }

    fn log(&mut self, key: &str, text: &str) {
        let label = if key.is_empty() { String::new() } else { format!("[{key}] ") };
        let line = format!("\n  {:>6}  {label}{text}", self.elapsed());
        self.history.log.push_str(&line);
    }
}
