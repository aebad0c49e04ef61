//! The YAML files of an imported pack.

use content::pack_dir::LEAST_PERMISSIONS;
use pycompat::yaml::Style;

use super::jobs::Job;
use super::mail::{MailRoute, Selection, password_key};
use super::timing::Timing;
use super::{CrontabArguments, script};

pub fn manifest(pack: &str, author: &str) -> String {
    let (pack, author) = (scalar(pack), scalar(author));
    format!(
        "# yaml-language-server: $schema=./.schemas/pack.json
ref: {pack}
name: {pack}
description: Scheduled jobs, imported from a crontab.
version: 0.1.0
author: {author}
edition: 2
{LEAST_PERMISSIONS}"
    )
}

pub fn action(job: &Job, arguments: &CrontabArguments) -> String {
    let fixed = |name: &str, value: &str| format!("  {name}: {{default: {value}, immutable: true}}\n");
    let (runner, target) = match &arguments.host {
        Some(target) => {
            let login = target.login.as_deref().map(|login| fixed("username", &quoted(login)));
            ("remote", fixed("hosts", &quoted(&target.hosts)) + &login.unwrap_or_default())
        }
        None => ("local", String::new()),
    };
    // On a remote host, `sudo` would give the job a terminal. The script changes the user without one.
    let sudo = job.user.is_some() && arguments.host.is_none();
    format!(
        "{heading}runner_type: {runner}-shell-script
entry_point: {script}
parameters:
  timeout: {{default: 365d}}  # cron has no limit; lower this to stop a job that hangs
{target}{sudo}{env}",
        heading = heading("action", &job.name, &job.description),
        script = script::file_name(job),
        sudo = fixed("sudo", &sudo.to_string()),
        env = fixed("env", "{}"),
    )
}

pub fn rule(pack: &str, job: &Job, timing: &Timing) -> String {
    format!(
        "{heading}enabled: true
trigger:
  type: core.st2.CronTimer
  parameters:
    crontab: {crontab}
    timezone: {zone}
    daylight_saving: cron
    catch_up: none  # as in cron; `latest` makes up for a run that was missed during downtime
expect: {{success_within: {within}}}  # a slower run is reported as late, but continues
action:
  ref: {action}
",
        heading = heading("rule", &job.name, &job.description),
        crontab = quoted(&timing.crontab),
        zone = scalar(&timing.zone),
        within = timing.success_within,
        action = scalar(&format!("{pack}.{}", job.name)),
    )
}

pub fn route(pack: &str, route: &MailRoute<'_>, arguments: &CrontabArguments) -> String {
    let login = arguments.smtp_user.as_deref().map(|user| {
        let (user, key) = (scalar(user), password_key(pack));
        format!("  username: {user}\n  password: \"{{{{ st2kv.system['{key}'] | decrypt_kv }}}}\"\n")
    });
    let (comment, field, jobs) = match &route.jobs {
        Selection::Only(jobs) => ("Only these jobs are reported.", "actions", jobs),
        Selection::AllExcept(jobs) => {
            ("All other jobs are reported, including those that you add.", "exclude_actions", jobs)
        }
    };
    let actions = Vec::from_iter(jobs.iter().map(|job| format!("{pack}.{job}")));
    format!(
        "{heading}mail:
  url: {url}
{login}  from: {from}
  to: {to}
events: [failed, recovered, late]
{actions}",
        heading = heading("route", &route.name, "Reports jobs that fail, are late or recover."),
        url = scalar(arguments.mail_server()),
        login = login.unwrap_or_default(),
        from = scalar(&route.envelope.from),
        to = list(&route.envelope.to),
        actions =
            if actions.is_empty() { String::new() } else { format!("# {comment}\n{field}: {}\n", list(&actions)) },
    )
}

fn heading(schema: &str, name: &str, description: &str) -> String {
    let (name, description) = (scalar(name), scalar(description));
    format!("# yaml-language-server: $schema=../.schemas/{schema}.json\nname: {name}\ndescription: {description}\n")
}

/// Writes a line of text as the value of a block mapping, with quotes only where YAML needs them.
fn scalar(text: &str) -> String {
    let document = Style { width: usize::MAX, allow_unicode: true, ..Style::default() }.write(&text.into());
    document.strip_suffix("\n...\n").unwrap_or(&document).trim_end_matches('\n').to_owned()
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

fn list(items: &[String]) -> String {
    format!("[{}]", Vec::from_iter(items.iter().map(|item| quoted(item))).join(", "))
}
