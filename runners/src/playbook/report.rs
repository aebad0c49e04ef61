//! The live log and the result of a playbook, made from its events.

use std::collections::{BTreeMap, BTreeSet};

use domain::executions::show::host_results::MAY_BE_INCOMPLETE;
use model::execution::remote_work::{HOST_FLAG, HOSTS_FIELD};
use model::{Json, JsonMap, OutputType, Status};
use serde_json::json;

use super::events::{Event, TaskCounts, TaskEnd, TaskState};
use super::parameters::Parameters;
use crate::live_output::LiveOutput;
use crate::process::{Capture, CaptureBudget, Exit, ProcessOutcome};
use crate::remote::host_log::HostLog;
use crate::runner::{Attempt, AttemptError, AttemptOutcome};
use crate::shell::outcome::{exit_code, shell_result, timeout_text};

const MAX_HOSTS: usize = 10_000;
/// Ansible's exit codes.
const FAILED_CODE: i32 = 2;
const UNREACHABLE_CODE: i32 = 4;

pub struct Report<'a> {
    live: &'a LiveOutput,
    parameters: &'a Parameters,
    hosts: BTreeMap<String, HostReport>,
    addresses: BTreeMap<String, String>,
    stdout: CaptureBudget,
    stderr: CaptureBudget,
    diff: Capture,
    /// The start of a line whose end is in the next event.
    unfinished_line: String,
    max_line_bytes: usize,
    batch: Batch,
}

/// The hosts that go through a play together.
#[derive(Default)]
struct Batch {
    hosts: BTreeSet<String>,
    is_in_last_play: bool,
    is_aborted: bool,
}

struct HostReport {
    stdout: Capture,
    stderr: Capture,
    /// The task that started last.
    task: String,
    is_running: bool,
    is_task_in_diff: bool,
    has_changes: bool,
    failure: Option<TaskEnd>,
    counts: Option<TaskCounts>,
}

impl<'a> Report<'a> {
    pub fn new(run: &'a Attempt<'_>, parameters: &'a Parameters) -> Self {
        let limit = run.host.options.output_limit;
        Self {
            live: &run.live,
            parameters,
            hosts: BTreeMap::new(),
            addresses: BTreeMap::new(),
            stdout: CaptureBudget::shared(limit, MAX_HOSTS),
            stderr: CaptureBudget::shared(limit, MAX_HOSTS),
            diff: Capture::new(limit),
            unfinished_line: String::new(),
            max_line_bytes: limit,
            batch: Batch::default(),
        }
    }

    /// Returns `true` if Ansible has reached the end of the playbook.
    pub fn has_recap(&self) -> bool {
        self.hosts.values().any(|host| host.counts.is_some())
    }

    /// Records the address of a host's first task. Fails if the parameter `addresses` has another.
    pub fn check_address(&mut self, host: &str, address: Option<&str>) -> Result<(), AttemptError> {
        let Some(address) = address.filter(|_| !self.addresses.contains_key(host)) else { return Ok(()) };
        let expected = self.parameters.addresses.as_ref().and_then(|addresses| addresses.get(host));
        if let Some(expected) = expected.filter(|expected| *expected != address) {
            return Err(AttemptError(format!("{host}: Its address has changed from {expected} to {address}.")));
        }
        if self.addresses.len() < MAX_HOSTS {
            self.addresses.insert(host.to_owned(), address.to_owned());
        }
        Ok(())
    }

    pub fn on_event(&mut self, event: Event) -> Result<(), AttemptError> {
        match event {
            Event::Heading { text } => self.live.push(OutputType::Stdout, format!("{text}\n").as_bytes()),
            Event::Refused { reason } => return Err(AttemptError(reason)),
            Event::Batch { is_last_play } => self.batch = Batch { is_in_last_play: is_last_play, ..Batch::default() },
            Event::Aborted => self.batch.is_aborted = true,
            Event::Started { host, task, .. } => {
                self.batch.hosts.insert(host.clone());
                let host = self.host(&host)?;
                (host.task, host.is_running, host.is_task_in_diff) = (task, true, false);
            }
            Event::Stdout { host, text } => {
                self.host(&host)?.stdout.push(text.as_bytes());
                self.log(&host, OutputType::Stdout, &text);
            }
            Event::Stderr { host, text } => {
                self.host(&host)?.stderr.push(text.as_bytes());
                self.log(&host, OutputType::Stderr, &text);
            }
            Event::Diff { host, text } => {
                self.add_to_diff(&host, "changed", &text)?;
                self.log(&host, OutputType::Stdout, &text);
            }
            Event::Finished(end) => {
                let host = self.host(&end.host)?;
                host.is_running = false;
                host.has_changes |= end.state == TaskState::Changed;
                match end.state {
                    TaskState::Changed => self.add_to_diff(&end.host, "changed", "")?,
                    TaskState::Unchecked => self.add_to_diff(&end.host, "would run, but can't be checked", "")?,
                    TaskState::Failed | TaskState::Unreachable => host.failure = Some(end),
                    TaskState::Ok | TaskState::Skipped | TaskState::Ignored => {}
                }
            }
            Event::Recap { host, tasks } => {
                self.host(&host)?.counts = Some(tasks);
                let TaskCounts { ok, changed, unreachable, failed, skipped, .. } = tasks;
                let text =
                    format!("ok={ok} changed={changed} unreachable={unreachable} failed={failed} skipped={skipped}\n");
                self.on_event(Event::Stdout { host, text })?;
            }
        }
        Ok(())
    }

    fn host(&mut self, name: &str) -> Result<&mut HostReport, AttemptError> {
        if self.hosts.len() >= MAX_HOSTS && !self.hosts.contains_key(name) {
            return Err(AttemptError(format!("The playbook has more than {MAX_HOSTS} hosts. Use \"limit\".")));
        }
        Ok(self.hosts.entry(name.to_owned()).or_insert_with(|| HostReport {
            stdout: Capture::with_budget(self.stdout.clone()),
            stderr: Capture::with_budget(self.stderr.clone()),
            task: String::new(),
            is_running: false,
            is_task_in_diff: false,
            has_changes: false,
            failure: None,
            counts: None,
        }))
    }

    /// Passes on whole lines, so that no label splits a secret.
    fn log(&mut self, host: &str, kind: OutputType, text: &str) {
        let fits = self.unfinished_line.len() < self.max_line_bytes;
        let (lines, rest) = text.split_at(if fits { text.rfind('\n').map_or(0, |at| at + 1) } else { text.len() });
        if !lines.is_empty() {
            let mut log = HostLog::new(self.live, Some(host));
            log.push(kind, (std::mem::take(&mut self.unfinished_line) + lines).as_bytes());
            log.finish();
        }
        self.unfinished_line.push_str(rest);
    }

    /// Adds text below a line that names the host and its task.
    fn add_to_diff(&mut self, name: &str, effect: &str, text: &str) -> Result<(), AttemptError> {
        let host = self.host(name)?;
        if !std::mem::replace(&mut host.is_task_in_diff, true) {
            let heading = format!("[{name}] {effect}: {}\n", host.task);
            self.diff.push(heading.as_bytes());
        }
        self.diff.push(text.as_bytes());
        Ok(())
    }

    /// Explains the refused logins of hosts that the SSH runners would reach with a stored key.
    pub fn explain_stored_keys(&mut self, selected: &super::selected_hosts::SelectedHosts) {
        for (name, host) in &mut self.hosts {
            if let Some(end) = &mut host.failure
                && end.state == TaskState::Unreachable
                && end.reason.contains("Permission denied")
                && selected.has_stored_key(name)
            {
                end.reason.insert_str(
                    0,
                    "Playbooks can't use this host's stored key. Pass private_key, or authorize the node's key. ",
                );
            }
            // This is all that ssh says when its proxy has ended.
            if let Some(end) = &mut host.failure
                && selected.has_stored_key(name)
                && end.reason.contains("closed by UNKNOWN port")
            {
                end.reason
                    .insert_str(0, "The jump host failed. Give it an IdentityFile in the node's ssh configuration. ");
            }
        }
    }

    /// `error` is the reason for which the node has stopped following the playbook.
    pub fn into_outcome(
        self,
        finished: ProcessOutcome,
        error: Option<AttemptError>,
        unconfirmed: BTreeSet<String>,
    ) -> AttemptOutcome {
        let (code, _) = exit_code(&finished);
        let stderr = finished.stderr.into_text();
        let (status, error) = match (finished.stopped, error) {
            (Some(reason), _) => (reason.status(), None),
            (None, Some(AttemptError(error))) => (Status::Failed, Some(error)),
            _ if finished.timed_out => {
                let place =
                    self.summarize(HostReport::interruption).map(|text| format!(". {text}")).unwrap_or_default();
                (Status::Timeout, Some(timeout_text(self.parameters.timeout) + &place))
            }
            _ if finished.exit != Exit::Code(0) => {
                let of_hosts = self.summarize(HostReport::error).filter(|_| self.has_recap());
                (Status::Failed, Some(of_hosts.unwrap_or_else(|| ansible_error(&stderr, code))))
            }
            _ if self.hosts.is_empty() => {
                (Status::Failed, Some("No task ran on any host. Check the inventory, limit and tags.".to_owned()))
            }
            // Nobody should approve a part of a diff.
            _ if self.parameters.check && self.parameters.diff && self.diff.is_truncated() => (
                Status::Failed,
                Some("The diff exceeds runners.max_output_size. Raise it, or use \"limit\".".to_owned()),
            ),
            _ => (Status::Succeeded, None),
        };
        let succeeded = status == Status::Succeeded;
        let has_stopped_early = !succeeded && self.has_stopped_early();
        let mut result = Json::from(shell_result(succeeded, code, finished.stdout.into_text().into(), stderr.into()));
        if let Some(error) = error {
            result.insert("error", error);
        }
        let changed = self.hosts.iter().filter(|(_, host)| host.has_changes).map(|(name, _)| name);
        result.insert("changed", json!(Vec::from_iter(changed)));
        result.insert("addresses", json!(self.addresses));
        if self.parameters.diff {
            result.insert("diff", self.diff.into_text());
        }
        let entry = |(name, host): (String, HostReport)| {
            let may_have_more = !self.batch.is_in_last_play || self.batch.hosts.contains(&name);
            let may_be_incomplete =
                has_stopped_early && may_have_more && host.counts.is_some() && host.error().is_none();
            let mut value = host.into_value(status);
            if may_be_incomplete {
                value.insert(MAY_BE_INCOMPLETE, json!(true));
            }
            if unconfirmed.contains(&name) {
                value.insert(HOST_FLAG, json!(true));
            }
            (name, value)
        };
        result.insert("hosts", self.hosts.into_iter().map(entry).collect::<JsonMap>());
        if !unconfirmed.is_empty() {
            result.insert(HOSTS_FIELD, json!(unconfirmed));
        }
        AttemptOutcome::new(status, result)
    }

    /// Returns `true` if failures in the last batch have made Ansible leave out the rest of the playbook.
    fn has_stopped_early(&self) -> bool {
        let failures =
            Vec::from_iter(self.batch.hosts.iter().filter_map(|name| self.hosts.get(name)?.lasting_failure()));
        self.batch.is_aborted
            || failures.iter().any(|end| end.is_fatal)
            || (!failures.is_empty() && failures.len() == self.batch.hosts.len())
    }

    /// Returns the text of the first host that has one, and counts the others.
    fn summarize(&self, text_of: fn(&HostReport) -> Option<String>) -> Option<String> {
        let mut texts = self.hosts.iter().filter_map(|(name, host)| Some((name, text_of(host)?)));
        let (name, text) = texts.next()?;
        Some(match texts.count() {
            0 => format!("{name}: {text}"),
            others => format!("{name} and {others} more: {text}"),
        })
    }
}

impl HostReport {
    /// Returns the last failure, unless the playbook has rescued or ignored it.
    fn lasting_failure(&self) -> Option<&TaskEnd> {
        self.failure
            .as_ref()
            .filter(|_| !self.is_running && self.counts.is_none_or(|counts| counts.failed + counts.unreachable > 0))
    }

    fn error(&self) -> Option<String> {
        let TaskEnd { task, state, reason, .. } = self.lasting_failure()?;
        let verb = if *state == TaskState::Unreachable { "couldn't reach the host" } else { "failed" };
        Some(format!("Task \"{task}\" {verb}: {reason}"))
    }

    fn interruption(&self) -> Option<String> {
        self.is_running.then(|| format!("Task \"{}\" was interrupted.", self.task))
    }

    fn into_value(self, status: Status) -> Json {
        let is_cut_short = self.counts.is_none() && status != Status::Succeeded;
        let early_end =
            || self.interruption().unwrap_or_else(|| format!("The playbook ended after task \"{}\".", self.task));
        let error = self.error().or_else(|| is_cut_short.then(early_end));
        let failure = self.lasting_failure();
        let code = match failure {
            Some(end) if end.state == TaskState::Unreachable => UNREACHABLE_CODE,
            Some(end) => {
                end.code.and_then(|code| i32::try_from(code).ok()).filter(|code| *code != 0).unwrap_or(FAILED_CODE)
            }
            None if is_cut_short => -1,
            None => 0,
        };
        let task = failure.map_or(&self.task, |end| &end.task).clone();
        let timed_out = status == Status::Timeout && failure.is_none();
        let [stdout, stderr] = [self.stdout, self.stderr].map(|text| Json::from(text.into_text().trim_end()));
        let mut value = Json::from(shell_result(error.is_none(), code, stdout, stderr));
        value.insert("changed", json!(self.has_changes));
        value.insert("tasks", json!(self.counts));
        if let Some(error) = error {
            value.insert("error", error);
            value.insert("task", task);
            value.insert("timeout", json!(timed_out));
        }
        value
    }
}

/// Returns the line in which Ansible says why it couldn't run the playbook.
fn ansible_error(stderr: &str, code: i32) -> String {
    let marked =
        stderr.lines().find_map(|line| line.strip_prefix("ERROR! ").or_else(|| line.strip_prefix("[ERROR]: ")));
    let line = marked.or_else(|| stderr.trim_end().lines().next_back());
    line.map_or_else(|| format!("Ansible exited with code {code}."), str::to_owned)
}
