//! The jobs of a crontab, each with the settings that precede its line.

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};

use super::mail::{self, Envelope};
use super::syntax::{self, Entry, Line};
use super::timing::{Timing, check_zone};
use super::{CrontabArguments, names, suspects};

const MAX_JOBS: usize = 1000;
/// A longer comment is more likely about the file than about the job below it.
const MAX_DESCRIPTION_LINES: usize = 3;
const DEFAULT_VARIABLES: [(&str, &str); 2] = [("PATH", "/usr/bin:/bin"), ("SHELL", "/bin/sh")];

pub struct Job {
    pub name: String,
    pub description: String,
    /// `None` for `@reboot`.
    pub timing: Option<Timing>,
    pub user: Option<String>,
    pub variables: BTreeMap<String, String>,
    pub command: String,
    pub input: String,
    pub envelope: Option<Envelope>,
}

/// A message about a line of the crontab.
pub struct Remark {
    pub number: usize,
    pub message: String,
}

#[derive(Default)]
pub struct Translation {
    pub jobs: Vec<Job>,
    /// Lines that the pack doesn't replace, with their text.
    pub omissions: Vec<(Remark, String)>,
    /// Lines that are translated, but may not do what their author expects.
    pub warnings: Vec<Remark>,
}

/// Translates a crontab. Fails only if it has too many jobs.
pub fn translate(text: &str, arguments: &CrontabArguments) -> Result<Translation> {
    let mut reader = Reader {
        arguments,
        number: 0,
        variables: DEFAULT_VARIABLES.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        comments: Vec::new(),
        translation: Translation::default(),
    };
    for line in text.lines().flat_map(|line| line.trim_end_matches('\r').split('\r')) {
        reader.number += 1;
        if let Err(error) = reader.read(line) {
            let remark = Remark { number: reader.number, message: error.to_string() };
            reader.translation.omissions.push((remark, line.trim().replace(char::is_control, " ")));
        }
        ensure!(reader.translation.jobs.len() <= MAX_JOBS, "the crontab has more than {MAX_JOBS} jobs: split it");
    }
    let mut translation = reader.translation;
    let names = names::assign(&Vec::from_iter(translation.jobs.iter().map(|job| job.command.as_str())));
    for (job, name) in translation.jobs.iter_mut().zip(names) {
        job.name = name;
    }
    Ok(translation)
}

struct Reader<'a> {
    arguments: &'a CrontabArguments,
    /// Number of the current line.
    number: usize,
    variables: BTreeMap<String, String>,
    /// The comments directly above the current line.
    comments: Vec<&'a str>,
    translation: Translation,
}

impl<'a> Reader<'a> {
    fn read(&mut self, line: &'a str) -> Result<()> {
        let comments = std::mem::take(&mut self.comments);
        match syntax::parse(line, self.arguments.has_user_column())? {
            Line::Comment(comment) if is_prose(comment) => {
                self.comments = comments;
                self.comments.push(comment);
                Ok(())
            }
            Line::Blank | Line::Comment(_) => Ok(()),
            Line::Variable { name, value } => self.set_variable(name, value),
            Line::Entry(entry) => {
                if line.contains(r"\\") {
                    self.warn(r"as in Debian's cron, \\ in the command becomes one backslash; if the crontab is cronie's, restore both");
                }
                self.add_job(entry, &comments)
            }
        }
    }

    fn set_variable(&mut self, name: &str, value: &str) -> Result<()> {
        match name {
            "MAILTO" | "MAILFROM" => drop(mail::addresses(value)?),
            "RANDOM_DELAY" => bail!("timers have no random delay, so the jobs start on time"),
            "LOGNAME" => {
                self.warn("as in cron, LOGNAME is always the job's user");
                return Ok(());
            }
            "TZ" => self.warn("as in cron, TZ applies to the commands but not to their schedules; see --timezone"),
            _ if content::secret_names::may_be_secret(name) => {
                self.warn(&format!("{name} looks like a secret, and everyone who may view the pack can read it"));
            }
            _ if value.contains('$') || value.starts_with('~') => {
                self.warn(&format!("as in cron, $ and ~ aren't expanded in the value of {name}"));
            }
            _ => {}
        }
        // An unknown time zone is kept, so that the jobs below it are refused instead of running at other times.
        self.variables.insert(name.to_owned(), value.to_owned());
        if name == "CRON_TZ" {
            check_zone(self.zone())?;
        }
        Ok(())
    }

    fn add_job(&mut self, entry: Entry<'_>, comments: &[&str]) -> Result<()> {
        let Entry { schedule, user, command, input } = entry;
        let is_reboot = schedule == "@reboot";
        let timing = if is_reboot { None } else { Some(Timing::new(&schedule, self.zone())?) };
        for warning in timing.iter().flat_map(Timing::warnings) {
            self.warn(&warning);
        }
        let column =
            suspects::user_column(&command, self.setting("PATH").unwrap_or_default()).filter(|_| user.is_none());
        if let Some(warning) = suspects::guard(&command).or(column.as_deref()) {
            self.warn(warning);
        }
        if let Some(warning) = suspects::api_call(&command) {
            self.warn(&warning);
        }
        if !input.is_empty() {
            self.warn("as in cron, the text after % is the command's standard input; \\% is a percent sign");
        }
        let description = match comments.len() {
            1..=MAX_DESCRIPTION_LINES => comments.join(" "),
            _ => "Imported from a crontab.".to_owned(),
        };
        let user = user.or(self.arguments.user.as_deref()).map(str::to_owned);
        let (envelope, variables) = (self.envelope(user.as_deref())?, self.variables.clone());
        let job = Job { name: String::new(), description, timing, user, variables, command, input, envelope };
        self.translation.jobs.push(job);
        ensure!(!is_reboot, "no timer fires at boot, so this job has an action but no rule; leave the line in cron");
        Ok(())
    }

    /// Without `MAILTO`, cron writes to the job's user.
    fn envelope(&self, user: Option<&str>) -> Result<Option<Envelope>> {
        let to = match (self.variables.get("MAILTO"), &self.arguments.mail_to) {
            (Some(list), _) if list.is_empty() => Vec::new(),
            (_, Some(list)) | (Some(list), None) => mail::addresses(list)?,
            (None, None) => vec![user.map_or_else(|| self.arguments.owner(), str::to_owned)],
        };
        Ok(Envelope::new(to, self.setting("MAILFROM"), self.arguments))
    }

    fn zone(&self) -> &str {
        let named = self.setting("CRON_TZ").or(self.arguments.timezone.as_deref());
        named.unwrap_or_else(|| model::trigger::timer::local_zone().name())
    }

    fn setting(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    fn warn(&mut self, message: &str) {
        self.translation.warnings.push(Remark { number: self.number, message: message.to_owned() });
    }
}

/// Returns `false` for a comment that is a separator, a heading of the columns, or a disabled line.
fn is_prose(comment: &str) -> bool {
    comment.starts_with(char::is_alphabetic)
        && !comment.split_whitespace().any(|word| word == "dow" || word.contains('='))
}
