//! The script that starts a job's command as cron does.
//!
//! Unlike the parameters `cmd` and `env`, a script is no template, and sets its variables after sudo has reset them.

use pycompat::shell::quote;

use super::jobs::Job;

/// Returns the script's file name. The suffix keeps a `backup.sh` from taking it for a running copy of itself.
pub fn file_name(job: &Job) -> String {
    format!("{}_job.sh", job.name)
}

pub fn text(job: &Job) -> String {
    let mut lines = vec!["#!/bin/sh".to_owned()];
    if let Some(user) = &job.user {
        // The script is passed as input, because that user may be unable to open it.
        lines.push(format!(r#"[ "$(id -u)" = "$(id -u {user})" ] || exec sudo -n -u {user} /bin/sh <"$0""#));
        lines.push(format!("HOME=~{user}"));
    }
    lines.push(r#"export HOME LOGNAME="$(id -un)""#.to_owned());
    lines.extend(job.variables.iter().map(|(name, value)| format!("export {name}={}", quote(value))));
    // Debian's cron runs the job in its spool directory if the home directory is missing.
    lines.push("cd \"$HOME\" 2>/dev/null || cd /var/spool || exit\n".to_owned());
    lines.push(format!("exec \"$SHELL\" -c {} {}\n", quote_legibly(&job.command), redirection(&job.input)));
    lines.join("\n")
}

fn quote_legibly(command: &str) -> String {
    if command.contains('\'') && !command.contains(['"', '$', '`', '\\']) {
        format!("\"{command}\"")
    } else {
        format!("'{}'", command.replace('\'', r"'\''"))
    }
}

fn redirection(input: &str) -> String {
    if input.is_empty() {
        return "</dev/null".to_owned();
    }
    let mut end = "INPUT".to_owned();
    while input.lines().any(|line| line == end) {
        end.push('_');
    }
    format!("<<'{end}'\n{input}{end}")
}
