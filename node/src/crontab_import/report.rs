//! The summary of an import, for the terminal and the pack's README.

use super::CrontabArguments;
use super::jobs::{Job, Remark, Translation};
use super::mail::{MailRoute, Selection};

pub fn summary(translation: &Translation, routes: &[MailRoute<'_>], arguments: &CrontabArguments) -> String {
    let mut notes = mail_notes(&translation.jobs, routes, arguments);
    notes.extend(target_notes(arguments).into_iter().map(str::to_owned));
    notes.extend(translation.warnings.iter().map(remark));
    [section("Jobs", &job_rows(&translation.jobs)), section("Notes", &notes), omissions(translation)].concat()
}

pub fn omissions(translation: &Translation) -> String {
    let lines = translation.omissions.iter().flat_map(|(reason, line)| [remark(reason), format!("  {line}")]);
    section("Not translated", &Vec::from_iter(lines))
}

fn job_rows(jobs: &[Job]) -> Vec<String> {
    let width = jobs.iter().map(|job| job.name.len()).max().unwrap_or_default();
    let row = |job: &Job| {
        let schedule = job.timing.as_ref().map(|timing| format!("{} ({})", timing.crontab, timing.zone));
        let user = job.user.as_ref().map(|user| format!(", as {user}")).unwrap_or_default();
        format!("{:width$}  {}{user}", job.name, schedule.as_deref().unwrap_or("no schedule"))
    };
    jobs.iter().map(row).collect()
}

fn mail_notes(jobs: &[Job], routes: &[MailRoute<'_>], arguments: &CrontabArguments) -> Vec<String> {
    let server = arguments.mail_server();
    let describe = |route: &MailRoute<'_>| {
        format!("Failed and late runs are mailed to {} through {server}.", route.envelope.to.join(", "))
    };
    let mut notes = Vec::from_iter(routes.iter().map(describe));
    if routes.len() > 1
        && let Some(route) = routes.iter().find(|route| matches!(route.jobs, Selection::AllExcept(_)))
    {
        let to = route.envelope.to.join(", ");
        notes.push(format!("Jobs that you add later are reported to {to}, by routes/{}.yaml.", route.name));
    }
    if !routes.is_empty() {
        notes.push("The output of successful runs is kept in the history. Unlike cron, Squall doesn't mail it.".into());
    }
    if routes.iter().flat_map(|route| &route.envelope.to).any(|address| !address.contains('@')) {
        notes.push("A recipient without a domain is a user on the node's machine; --mail-to names another.".into());
    }
    let silent = Vec::from_iter(jobs.iter().filter(|job| job.envelope.is_none()).map(|job| job.name.as_str()));
    if !silent.is_empty() {
        notes.push(format!("MAILTO is empty for these jobs, so their failures aren't mailed: {}.", silent.join(", ")));
    }
    notes
}

fn target_notes(arguments: &CrontabArguments) -> Vec<&'static str> {
    let user = match &arguments.host {
        _ if arguments.has_user_column() || arguments.user.is_some() => {
            "The jobs change their user with sudo, which must not ask for a password."
        }
        Some(_) => "The jobs run as the SSH user, in that user's home directory; --user names another.",
        None => "The jobs run as the node's system user, in that user's home directory; --user names another.",
    };
    let mut notes = vec![user];
    if arguments.host.is_some() && arguments.timezone.is_none() {
        notes.push("Schedules without CRON_TZ use this machine's time zone; if the host's differs, add --timezone.");
    }
    notes
}

fn remark(remark: &Remark) -> String {
    format!("Line {}: {}", remark.number, remark.message)
}

/// Indents the lines by four spaces, which makes them a code block in Markdown.
fn section(title: &str, lines: &[String]) -> String {
    if lines.is_empty() { String::new() } else { format!("\n{title}:\n\n    {}\n", lines.join("\n    ")) }
}
