//! Outcome of each host, and the result of all of them.

use std::collections::BTreeMap;

use domain::executions::show::fault::CONNECTION_ERROR;
use model::execution::remote_work::HOST_FLAG;
use model::{FileRef, Json, JsonMap, Object, Status};
use serde_json::{Value, json};

use crate::runner::AttemptOutcome;
use crate::shell::outcome::{OutputForm, STOPPED_CODE, STOPPED_TEXT, TIMEOUT_CODE, shell_result};

/// Exit code for a host that could not be reached, as with ssh.
const CONNECTION_CODE: i32 = 255;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CommandEnd {
    /// Exit code; -1 for a process that a signal ended.
    Exited(i32),
    /// Killed after this many seconds.
    TimedOut(u64),
    /// A reboot or a copy has exceeded its time limit, as this text says.
    Overdue(String),
    /// Killed because the execution was stopped.
    Stopped,
    /// The login shell is csh or fish, and has run no part of the line.
    RejectedByShell,
    /// The connection failed, or the host's key or the credentials were rejected.
    Unreachable(String),
    /// The connection was lost, the host refused to run the command, or files could not be written to it.
    Failed(String),
    /// The command was started, and its result can't be learned any more.
    Abandoned(String),
}

impl CommandEnd {
    /// Returns `true` if the command's output files are fetched.
    pub const fn has_files(&self) -> bool {
        matches!(self, Self::Exited(_) | Self::TimedOut(_))
    }
}

/// Describes why a host could not be reached.
pub fn unreachable(host: &str, cause: &str) -> String {
    format!("Failed connecting to host {host}. {cause}")
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostOutcome {
    pub end: CommandEnd,
    pub stdout: String,
    pub stderr: String,
    /// Set if the command was sent, and its end isn't confirmed.
    pub may_still_run: bool,
    pub files: HostFiles,
    /// The reason why a command that was to outlive its node has run in the plain way.
    pub not_durable: Option<&'static str>,
    /// Further members of the host's part of the result.
    pub facts: Object,
}

/// The entries of a host's output directory, by name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostFiles {
    pub stored: BTreeMap<String, FileRef>,
    /// The reason for each entry that is left out.
    pub skipped: BTreeMap<String, String>,
    /// Set if some couldn't be stored, which fails the host.
    pub error: Option<String>,
}

impl HostOutcome {
    pub fn without_output(end: CommandEnd) -> Self {
        Self {
            end,
            stdout: String::new(),
            stderr: String::new(),
            may_still_run: false,
            files: HostFiles::default(),
            not_durable: None,
            facts: Object::new(),
        }
    }

    /// Returns the outcome of a host that is missing from an adopted attempt's record, because the first node couldn't
    /// use it.
    pub fn unknown_to_first_node(host: &str) -> Self {
        let error = format!("Not started. The node that began this execution couldn't use host {host}.");
        Self::without_output(CommandEnd::Failed(error))
    }

    pub fn succeeded(&self) -> bool {
        self.end == CommandEnd::Exited(0) && self.files.error.is_none()
    }

    /// Converts the outcome to the host's part of the result.
    pub fn into_value(self, host: &str, form: OutputForm) -> Json {
        let succeeded = self.succeeded();
        let (code, timed_out, error) = match self.end {
            CommandEnd::Exited(code) => (code, false, self.files.error),
            CommandEnd::TimedOut(seconds) => (
                TIMEOUT_CODE,
                true,
                Some(format!("Failed executing command on host \"{host}\" Command didn't finish in {seconds} seconds")),
            ),
            CommandEnd::Overdue(error) => (TIMEOUT_CODE, true, Some(error)),
            CommandEnd::Stopped => (STOPPED_CODE, false, Some(STOPPED_TEXT.to_owned())),
            CommandEnd::RejectedByShell => {
                (CONNECTION_CODE, false, Some("The login shell rejected the command.".to_owned()))
            }
            CommandEnd::Unreachable(error) => (CONNECTION_CODE, false, Some(format!("{CONNECTION_ERROR}{error}"))),
            CommandEnd::Failed(error) | CommandEnd::Abandoned(error) => (CONNECTION_CODE, false, Some(error)),
        };
        let mut value = shell_result(succeeded, code, form.apply(self.stdout), form.apply(self.stderr));
        value.extend(self.facts.into_iter().map(|(name, fact)| (name, fact.into())));
        if !self.files.stored.is_empty() {
            value.insert("files".to_owned(), json!(self.files.stored).into());
        }
        if !self.files.skipped.is_empty() {
            value.insert("skipped_files".to_owned(), json!(self.files.skipped).into());
        }
        if let Some(reason) = self.not_durable {
            value.insert("not_durable".to_owned(), reason.into());
        }
        if let Some(mut error) = error {
            if self.may_still_run {
                value.insert(HOST_FLAG.to_owned(), Value::Bool(true).into());
                error = format!("{}. The command may still be running.", error.trim_end_matches('.'));
            }
            value.insert("timeout".to_owned(), Value::Bool(timed_out).into());
            value.insert("error".to_owned(), error.into());
            value.insert("traceback".to_owned(), "".into());
        }
        value.into()
    }
}

/// Combines the outcomes of all hosts, in the order of the parameter `hosts`. `hosts` must not be empty.
pub fn ending(hosts: Vec<(String, HostOutcome)>, allow_partial_failure: bool, form: OutputForm) -> AttemptOutcome {
    // A step reads the same fields, however its host has failed.
    if form != OutputForm::Text && hosts.iter().all(|(_, outcome)| matches!(outcome.end, CommandEnd::Unreachable(_))) {
        return all_unreachable(hosts);
    }
    let succeeded = hosts.iter().filter(|(_, outcome)| outcome.succeeded()).count();
    let status = if succeeded == hosts.len() || (allow_partial_failure && succeeded > 0) {
        Status::Succeeded
    } else if hosts.iter().any(|(_, outcome)| matches!(outcome.end, CommandEnd::Abandoned(_))) {
        Status::Abandoned
    } else {
        // As in StackStorm, only the hosts up to the first failure count, or all hosts if partial failure is allowed.
        // If each of these timed out, so did the execution.
        let failed = hosts.iter().position(|(_, outcome)| !outcome.succeeded());
        let looked_at = if allow_partial_failure { hosts.len() } else { failed.map_or(0, |at| at + 1) };
        let timed_out = |(_, outcome): &(String, HostOutcome)| {
            matches!(outcome.end, CommandEnd::TimedOut(_) | CommandEnd::Overdue(_))
        };
        if hosts.iter().take(looked_at).all(timed_out) { Status::Timeout } else { Status::Failed }
    };
    AttemptOutcome::new(status, values(hosts, form))
}

/// Builds the result if no host could be reached: a single error for all.
fn all_unreachable(hosts: Vec<(String, HostOutcome)>) -> AttemptOutcome {
    let names: Vec<String> = hosts.iter().map(|(host, _)| format!("'{host}'")).collect();
    let errors = Json::from(values(hosts, OutputForm::Parsed)).to_pretty_text();
    let text =
        format!("Unable to connect to any one of the hosts: [{}].\n\n connect_errors={errors}", names.join(", "));
    AttemptOutcome::failed(text)
}

fn values(hosts: Vec<(String, HostOutcome)>, form: OutputForm) -> JsonMap {
    let value = |(host, outcome): (String, HostOutcome)| {
        let value = outcome.into_value(&host, form);
        (host, value)
    };
    hosts.into_iter().map(value).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn host(name: &str, end: CommandEnd) -> (String, HostOutcome) {
        (
            name.to_owned(),
            HostOutcome {
                stdout: "{\"a\": 1}\n".to_owned(),
                stderr: "e\n".to_owned(),
                ..HostOutcome::without_output(end)
            },
        )
    }

    fn unreachable(name: &str) -> (String, HostOutcome) {
        let error = super::unreachable(name, "Connection refused");
        (name.to_owned(), HostOutcome::without_output(CommandEnd::Unreachable(error)))
    }

    #[test]
    fn the_status_of_all() {
        let ok = || host("a", CommandEnd::Exited(0));
        let status = |hosts, partial| ending(hosts, partial, OutputForm::Parsed).status;
        assert_eq!(status(vec![ok()], false), Status::Succeeded);
        assert_eq!(status(vec![ok(), host("b", CommandEnd::Exited(1))], false), Status::Failed);
        assert_eq!(status(vec![ok(), host("b", CommandEnd::Exited(1))], true), Status::Succeeded);
        assert_eq!(status(vec![ok(), host("b", CommandEnd::TimedOut(1))], false), Status::Failed);
        let timeout_first = vec![host("a", CommandEnd::TimedOut(1)), host("b", CommandEnd::Exited(1))];
        assert_eq!(status(timeout_first.clone(), false), Status::Timeout);
        assert_eq!(status(timeout_first, true), Status::Failed);
        assert_eq!(
            status(vec![host("a", CommandEnd::TimedOut(1)), host("b", CommandEnd::TimedOut(1))], true),
            Status::Timeout
        );
        let failure_first = vec![host("a", CommandEnd::Exited(1)), host("b", CommandEnd::TimedOut(1))];
        assert_eq!(status(failure_first, false), Status::Failed);
        assert_eq!(status(vec![ok(), unreachable("b")], false), Status::Failed);
    }

    #[test]
    fn each_host_has_its_part() {
        let result = ending(vec![host("a", CommandEnd::Exited(0)), unreachable("b")], false, OutputForm::Parsed)
            .result
            .into_value();
        assert_eq!(
            result["a"],
            json!({"failed": false, "succeeded": true, "return_code": 0, "stdout": {"a": 1}, "stderr": "e"})
        );
        assert_eq!(result["b"]["return_code"], json!(255));
        assert_eq!(result["b"]["timeout"], json!(false));
        assert!(result["b"]["error"].as_str().unwrap().starts_with("Connection error. Failed connecting to host b."));
    }

    #[test]
    fn unreachable_hosts_give_one_error() {
        let ending = ending(vec![unreachable("a"), unreachable("b")], true, OutputForm::Parsed);
        assert_eq!(ending.status, Status::Failed);
        let text = ending.result.as_parsed().unwrap()["error"].as_str().unwrap();
        assert!(text.starts_with("Unable to connect to any one of the hosts: ['a', 'b']."), "{text}");
        assert!(ending.result.as_parsed().unwrap()["traceback"].is_string());
    }
}
