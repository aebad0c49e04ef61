//! Runs one scenario: takes a step, lets the node come to rest, and checks what has happened.

use std::time::Duration;

use anyhow::{Result, ensure};
use parking_lot::Mutex;
use serde_json::Value;

use crate::checks::{self, Violation};
use crate::node::{Answer, Node};
use crate::scenario::{Scenario, Step, User, files};
use crate::steps;
use crate::world::World;

/// Simulated time after each request, which covers the short delays by which the roles batch their work.
pub const STEP_TIME: Duration = Duration::from_millis(250);
/// Simulated time in which recovery takes over the work that a crash has interrupted.
pub const RECOVERY_TIME: Duration = Duration::from_secs(20);

/// Lets only one simulated node run at a time. Nodes in one process share some locks, so a node's clock would advance
/// while it waits for another node.
pub static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());

#[derive(Default)]
pub struct Report {
    pub violation: Option<Violation>,
    /// Requests and status changes, in order.
    pub trace: Vec<String>,
    /// The steps that were taken and found something to act on.
    pub effective_steps: Vec<Step>,
    /// Situations that occurred, which show what the scenarios cover.
    pub reached: Vec<String>,
}

pub struct Simulation<'a> {
    pub node: Node,
    pub world: World<'a>,
    /// Number of writes after which the node crashes when it next works.
    pub crash_after: Option<u32>,
    /// Number of turns that the node gets after the next step that can race.
    pub race_turns: Option<u32>,
    report: &'a mut Report,
}

pub fn run(scenario: &Scenario) -> Report {
    let _turn = ONE_AT_A_TIME.lock();
    let mut report = Report::default();
    let world = World::new(scenario);
    let outcome = Node::create(&files::core(), User::rbac_definitions(scenario, world.setup())).and_then(|node| {
        Simulation { node, world, crash_after: None, race_turns: None, report: &mut report }.run(&scenario.steps)
    });
    report.violation = outcome.err().map(Violation::from_error);
    report.trace.extend(report.violation.as_ref().map(Violation::to_string));
    report
}

impl Simulation<'_> {
    fn run(mut self, steps: &[Step]) -> Result<()> {
        steps::set_up(&mut self)?;
        self.settle()?;
        for step in steps {
            self.report.effective_steps.push(step.clone());
            self.report.trace.push(format!("{step:?}"));
            let is_work_waiting = self.world.all().any(|work| !work.has_started && work.is_unfinished());
            if steps::take(&mut self, step)? {
                if is_work_waiting && matches!(step, Step::Flip(_) | Step::Update { .. }) {
                    self.report.reached.push(format!("while work waits: {step:?}"));
                }
                if !self.world.is_racing {
                    checks::after_step(&mut self)?;
                }
            } else {
                self.report.effective_steps.pop();
                self.report.trace.pop();
            }
        }
        self.report.trace.push("Wind down".to_owned());
        self.settle()?;
        steps::wind_down(&mut self)?;
        checks::after_step(&mut self)?;
        checks::at_end(&self)
    }

    /// Makes a change that has to succeed.
    pub fn administer(&self, method: &str, path: &str, body: &Value) -> Result<()> {
        let answer = self.call(User::Admin, method, path, body)?;
        ensure!(answer.is_accepted(), "{method} {path} has failed: {}", answer.text);
        Ok(())
    }

    pub fn get(&self, user: User, path: &str) -> Result<Answer> {
        self.call(user, "GET", path, &Value::Null)
    }

    /// Requests a change, and adds it to the trace.
    pub fn send(&mut self, user: User, method: &str, path: &str, body: &Value) -> Result<Answer> {
        let answer = self.call(user, method, path, body)?;
        let resource = path.split('/').filter(|part| !part.contains(|c: char| c == '.' || c.is_ascii_digit()));
        self.report.reached.push(format!("{method} {}: {}", resource.collect::<Vec<_>>().join("/"), answer.status));
        let fault = answer.body["faultstring"].as_str().unwrap_or_default();
        let line = format!("  {user}: {method} {path} {:.200} -> {} {fault}", body.to_string(), answer.status);
        self.report.trace.push(self.world.with_labels(line));
        Ok(answer)
    }

    pub fn call(&self, user: User, method: &str, path: &str, body: &Value) -> Result<Answer> {
        let answer = self.node.call(user, method, path, body)?;
        checks::on_response(&self.world, user, path, &answer)?;
        Ok(answer)
    }

    pub fn settle(&mut self) -> Result<()> {
        self.pass(STEP_TIME)
    }

    /// Lets the node work for a simulated time, and checks each thing that it has done.
    pub fn pass(&mut self, time: Duration) -> Result<()> {
        if let Some(writes) = self.crash_after.take() {
            self.node.freeze_after(writes)?;
            self.node.pass(time)?;
            self.node.restart()?;
            self.node.pass(RECOVERY_TIME)?;
        } else {
            self.node.pass(time)?;
        }
        self.check_journal()?;
        self.world.is_racing = false;
        Ok(())
    }

    /// Lets the node begin its work, so that the next request meets it halfway.
    pub fn race(&mut self, turns: u32) -> Result<()> {
        self.node.take_turns(turns)?;
        self.check_journal()?;
        self.world.is_racing = true;
        Ok(())
    }

    fn check_journal(&mut self) -> Result<()> {
        for (at, entry) in self.node.journal.take() {
            let (index, changes) = self.world.record(at, &entry)?;
            let work = &self.world.executions[index];
            self.report.trace.push(format!("    {} {work}: {entry}", at.to_datetime().format("%M:%S%.3f")));
            for change in changes {
                self.report.reached.extend(self.world.situations(work, change).map(str::to_owned));
                checks::on_change(&self.world, work, change)?;
            }
        }
        self.world.advance(self.node.now()?);
        Ok(())
    }
}
