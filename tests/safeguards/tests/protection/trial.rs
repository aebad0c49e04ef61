//! Runs one scenario, and turns what the node does into a history for the oracle.

use std::collections::{BTreeSet, HashSet};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use model::{Execution, Id, Status};
use serde_json::Value;

use super::files::{self, DRAFT, EDITED};
use super::history::{Event, Login, Question, Run, RunNumber};
use super::oracle::{Oracle, machine};
use super::scenario::{Expected, PolicyName, STAND_INS, Scenario, Source, Task};
use crate::checks::{Violation, require};
use crate::node::{Answer, Entry, Input, Node};
use crate::scenario::{APPROVE, User};
use crate::simulation::{ONE_AT_A_TIME, RECOVERY_TIME, STEP_TIME};

#[derive(Default)]
pub struct Report {
    pub violation: Option<Violation>,
    pub history: Vec<Event>,
    /// Steps, requests and status changes, in order.
    pub trace: Vec<String>,
    pub situations: Vec<String>,
}

pub struct Trial<'a> {
    pub scenario: &'a Scenario,
    pub node: Node,
    pub oracle: Oracle,
    /// In the order of their requests, as of their latest status.
    pub executions: Vec<Execution>,
    /// The runs that have a reason not to succeed.
    pub disturbed: BTreeSet<RunNumber>,
    /// Number of writes after which the node crashes when it next works.
    pub crash_after: Option<u32>,
    /// The executions whose login or question is already in the history.
    recorded: HashSet<Id>,
    /// The request whose run isn't in the journal yet, with its action and its list of hosts.
    pub request: Option<(Id, String, String)>,
    pub report: &'a mut Report,
}

pub fn run(scenario: &Scenario) -> Report {
    let _turn = ONE_AT_A_TIME.lock();
    let mut report = Report::default();
    let outcome = Node::create(&crate::scenario::files::core(), files::rbac_definitions()).and_then(|node| {
        let mut trial = Trial {
            scenario,
            node,
            oracle: Oracle::default(),
            executions: Vec::new(),
            disturbed: BTreeSet::new(),
            crash_after: None,
            recorded: HashSet::new(),
            request: None,
            report: &mut report,
        };
        let outcome = trial.run();
        trial.report.situations = trial.oracle.situations;
        outcome
    });
    report.violation = outcome.err().map(Violation::from_error);
    report.trace.extend(report.violation.as_ref().map(Violation::to_string));
    report
}

fn task_name(execution: &Execution) -> Option<&str> {
    execution.context.server.orquesta.as_deref()?.task_name.as_deref()
}

impl Trial<'_> {
    fn run(&mut self) -> Result<()> {
        self.set_up()?;
        for step in &self.scenario.steps {
            self.report.trace.push(format!("{step:?}"));
            self.take(step)?;
        }
        self.scenario.expected.iter().try_for_each(|expected| self.compare(expected))?;
        self.report.trace.push("Wind down".to_owned());
        self.wind_down()?;
        for execution in &self.executions {
            require!(
                execution.status.is_completed(),
                "work-completes",
                "{} is {}",
                self.label(execution),
                execution.status
            );
        }
        for (number, run) in self.runs().enumerate().filter(|(number, _)| !self.disturbed.contains(number)) {
            require!(run.status == Status::Succeeded, "approved-work-succeeds", "run {number} is {}", run.status);
        }
        Ok(())
    }

    fn compare(&self, expected: &Expected) -> Result<()> {
        let mut questions = Vec::new();
        let mut logins = Vec::new();
        for event in &self.report.history {
            match event {
                Event::Asked(question) => questions.push(Vec::from_iter(question.hosts.clone()).join(" ")),
                Event::Login(login) => logins.push(login.host.as_str()),
                _ => {}
            }
        }
        logins.sort_unstable();
        let found = Expected { questions, logins: logins.join(" ") };
        require!(found == *expected, "as-expected", "{found:?}");
        Ok(())
    }

    pub fn send(&mut self, user: User, method: &str, path: &str, body: &Value) -> Result<Answer> {
        let answer = self.node.call(user, method, path, body)?;
        let fault = answer.body["faultstring"].as_str().unwrap_or_default();
        self.report.trace.push(format!("  {user}: {method} {path} -> {} {fault}", answer.status));
        require!(answer.status < 500, "no-server-error", "{}", answer.text);
        Ok(answer)
    }

    /// Sends a request that has to succeed.
    pub fn demand(&mut self, user: User, method: &str, path: &str, body: &Value) -> Result<Value> {
        let answer = self.send(user, method, path, body)?;
        ensure!(answer.is_accepted(), "{method} {path} has failed: {}", answer.text);
        Ok(answer.body)
    }

    pub fn note(&mut self, event: Event) -> Result<()> {
        self.report.trace.push(format!("    {event:?}"));
        self.report.history.push(event.clone());
        self.oracle.observe(&event)
    }

    pub fn settle(&mut self) -> Result<()> {
        self.pass(STEP_TIME)
    }

    /// Lets the node work for a simulated time, and records what it has done.
    pub fn pass(&mut self, time: Duration) -> Result<()> {
        if let Some(writes) = self.crash_after.take() {
            self.node.freeze_after(writes)?;
            self.node.pass(time)?;
            self.read_journal()?;
            self.note(Event::NodeLost)?;
            self.node.restart()?;
            self.node.pass(RECOVERY_TIME)?;
        } else {
            self.node.pass(time)?;
        }
        self.read_journal()?;
        let mut open = BTreeSet::new();
        for id in self.questions() {
            let question = self.read_question(id)?;
            require!(open.insert((question.run, question.policy)), "asks-once", "{question:?} is open twice");
            if self.recorded.insert(id) {
                self.note(Event::Asked(question))?;
            }
        }
        Ok(())
    }

    pub fn questions(&self) -> Vec<Id> {
        let is_open = |execution: &&Execution| execution.action == APPROVE && execution.status == Status::Pending;
        self.executions.iter().filter(is_open).map(|execution| execution.id).collect()
    }

    /// Returns what the API shows to an approver.
    pub fn read_question(&self, id: Id) -> Result<Question> {
        let shown = self.node.call(User::Admin, "GET", &format!("/inquiries/{id}"), &Value::Null)?;
        let policy = PolicyName::ALL.into_iter().find(|policy| shown.body["route"] == policy.name());
        let hosts = serde_json::from_value(shown.body["protection"]["hosts"].clone()).ok();
        let (policy, hosts) = policy.zip(hosts).with_context(|| format!("an unknown question: {}", shown.text))?;
        Ok(Question { run: self.run_of(id)?, policy, hosts })
    }

    pub fn runs(&self) -> impl DoubleEndedIterator<Item = &Execution> + Clone {
        self.executions.iter().filter(|execution| execution.parent.is_none())
    }

    fn find(&self, id: Id) -> Option<&Execution> {
        self.executions.iter().find(|execution| execution.id == id)
    }

    /// Returns an execution and the workflows above it, the nearest first.
    fn upwards(&self, id: Id) -> impl Iterator<Item = &Execution> {
        std::iter::successors(self.find(id), |execution| self.find(execution.parent?))
    }

    pub fn run_of(&self, id: Id) -> Result<RunNumber> {
        let root = self.upwards(id).last().context("an unknown execution")?;
        self.runs().position(|run| run.id == root.id).context("a task without a run")
    }

    fn task_of(&self, execution: &Execution) -> Option<&Task> {
        self.scenario.workflows.get(&self.find(execution.parent?)?.action)?.task(task_name(execution)?)
    }

    fn is_in_cleanup(&self, id: Id) -> bool {
        self.upwards(id).filter_map(task_name).any(|name| !name.starts_with("main"))
    }

    fn label(&self, execution: &Execution) -> String {
        let mut names = Vec::from_iter(self.upwards(execution.id).filter_map(task_name));
        names.reverse();
        format!("#{}/{} ({})", self.run_of(execution.id).unwrap_or_default(), names.join("/"), execution.action)
    }

    fn read_journal(&mut self) -> Result<()> {
        for (_, entry) in self.node.journal.take() {
            match &entry {
                Entry::Stored(execution) => {
                    self.store(execution)?;
                    self.report.trace.push(format!("      {}: {entry}", self.label(execution)));
                    let waits = execution.status == Status::Delayed && self.is_in_cleanup(execution.id);
                    let has_retry_delay = self.task_of(execution).is_some_and(|task| task.retried);
                    require!(!waits || has_retry_delay, "cleanup-never-waits", "{} waits", self.label(execution));
                }
                Entry::Ran { id, input } => {
                    self.recorded.insert(*id);
                    for (item, address) in &input.hosts {
                        let login = self.login(*id, input, item, address.is_empty())?;
                        self.note(Event::Login(login))?;
                    }
                }
            }
        }
        Ok(())
    }

    fn store(&mut self, execution: &Execution) -> Result<()> {
        let known = self.executions.iter_mut().find(|known| known.id == execution.id);
        let is_new_run = known.is_none() && execution.parent.is_none();
        match known {
            Some(known) => known.clone_from(execution),
            None => self.executions.push(execution.clone()),
        }
        let number = self.run_of(execution.id)?;
        let link =
            execution.context.server.rerun.get().filter(|link| link.tasks.get().is_some_and(|all| !all.is_empty()));
        let continued = link.and_then(|link| link.original.get().copied()).filter(|_| is_new_run);
        let has_failed = execution.status == Status::Failed && self.recorded.contains(&execution.id);
        // `finally` may name hosts that the run hasn't used.
        let has_finally = self.scenario.workflows.get(&execution.action).is_some_and(|it| !it.finally.is_empty());
        let is_unasked = execution.action == APPROVE && execution.status == Status::Abandoned;
        require!(!is_unasked, "question-outlives-its-node", "{} was abandoned", self.label(execution));
        if continued.is_some() || (has_failed && execution.action != APPROVE) || has_finally {
            self.disturbed.insert(number);
        }
        if is_new_run {
            let continues = continued.map(|id| self.run_of(id)).transpose()?;
            self.note(Event::Began(Run { number, continues }))?;
        }
        if execution.parent.is_none() && execution.status == Status::Succeeded {
            self.check_cleanup(number, execution)?;
        }
        if let Some((_, action, list)) = self.request.take_if(|(id, ..)| *id == execution.id) {
            self.note(Event::Named { run: number, action, list })?;
        }
        Ok(())
    }

    fn check_cleanup(&self, number: RunNumber, run: &Execution) -> Result<()> {
        let parameters = run.parameters.object();
        let given = |name: &str| parameters.get(name).and_then(Value::as_str).unwrap_or_default();
        let finally = self.scenario.workflows.get(&run.action).into_iter().flat_map(|workflow| &workflow.finally);
        for task in finally.filter(|task| STAND_INS.contains(&task.action())) {
            let list = match &task.hosts {
                Source::Parameter => given("hosts").to_owned(),
                Source::Computed => given("text").to_lowercase(),
                Source::Fixed(list) => list.clone(),
            };
            self.oracle.require_cleaned(number, &list)?;
        }
        Ok(())
    }

    fn login(&self, id: Id, input: &Input, item: &str, is_plain: bool) -> Result<Login> {
        let levels = Vec::from_iter(self.upwards(id));
        let root = levels.last().context("an action ran without an execution")?;
        let mut exemptible = Vec::from_iter(levels.iter().map(|level| level.action.clone()));
        if [DRAFT, EDITED].contains(&input.target.as_str()) {
            // A draft or an edit has caused this login, so the saved workflow's exemption doesn't apply.
            exemptible.pop();
        }
        let tasks = || levels.iter().filter_map(|level| self.task_of(level));
        let is_repetition = |level: &&Execution| {
            let is_same = |other: &Execution| {
                other.parent == level.parent && task_name(other) == task_name(level) && other.status == Status::Failed
            };
            self.task_of(level).is_some_and(|task| task.retried) && self.executions.iter().any(is_same)
        };
        let is_retry = |level: &&Execution| level.context.server.policies.get().is_some_and(|it| it.retry.is_present());
        let circumstances = [
            (root.context.server.rerun.is_present(), "in a re-run"),
            (levels.iter().any(|level| is_retry(level) || is_repetition(level)), "in a retry"),
            (levels.iter().any(|level| level.action.starts_with("db.")), "through an offer"),
            (tasks().any(|task| task.hosts == Source::Computed), "to a computed host"),
            (is_plain, "to a plain address"),
            (input.target == DRAFT, "of a draft"),
            (input.target == EDITED, "of an edited re-run"),
        ];
        Ok(Login {
            run: self.run_of(id)?,
            host: machine(item),
            exemptible,
            is_cleanup: self.is_in_cleanup(id),
            circumstances: circumstances.into_iter().filter_map(|(holds, text)| holds.then_some(text)).collect(),
        })
    }
}
