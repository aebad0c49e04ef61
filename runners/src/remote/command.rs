//! Command lines for a remote host's shell.
//!
//! All users of a host can read command lines in its process list. The environment, with the token and the secrets in
//! `env`, is therefore passed in another way: the shell reads it from standard input. With sudo, whose input may be a
//! terminal or a password, it comes from a file that only the login user can read, and that the command removes first.
//!
//! A shell's own variables don't show in `/proc`. Its command line therefore begins with a label, `: NAME=ID;`, by which
//! a [sweep](super::sweep) finds it.

use bytes::Bytes;
use model::Id;
use serde::{Deserialize, Serialize};

use super::fish;
use super::greeting::{GREET, LEAVE_CSH, LEAVE_FISH};
use super::line::{ARGUMENT, Line};
use super::sudo_call::SudoCall;
use super::workspace::Workspace;
use crate::attempt_files::OUTPUT_VARIABLE;
use crate::process::spawn::Environment;
use crate::shell::args::quote;
use crate::shell::step_variables::EXECUTION_VARIABLE;
use crate::shell::sudo::NO_INPUT;

/// Keeps the labeled shell from replacing itself with sudo, and from ending with the connection. Children don't inherit it.
const KEEP_SHELL: &str = "trap : PIPE; ";
/// Lets the command outlive its terminal. A hangup reaches only the session's leader, as long as the leader is alive. A
/// sweep recognizes this shell by its label, [`KEEP_SHELL`] and this text, and ends it last.
const KEEP_SESSION: &str = "trap : HUP; ";
/// Lets a shell that waits for a step outlive the signals which the script sends to its own group, as with `kill 0`.
const OUTLIVE_STEP: &str = "trap : HUP INT QUIT TERM USR1 USR2; ";
/// Undoes the login shell's `exec`. At level 0, root's bash would take itself for sshd's shell, and read `.bashrc` again.
const KEEP_LEVEL: &str = r#"[ "$SHLVL" != 0 ] || SHLVL=1; "#;
/// Begins root's command. With `use_pty`, it has another terminal than sudo, which signals all its processes at a hangup.
const IGNORE_HANGUP: &str = r#""{ [ \"\$(tty <&2)\$(tty <&3)\" = '$terminals' ] || trap '' HUP; } 3>&1; ""#;
/// Names the terminals of both streams for [`IGNORE_HANGUP`], because a wrapper on the host may redirect one. A line break
/// between the names would shift the line numbers of root's command.
const FIND_TERMINALS: &str = "{ terminals=$(tty <&2)$(tty <&3); } 3>&1; ";
/// Runs after root's command. The end of a session hangs up the terminal's foreground group, which includes the
/// command's background jobs. To spare them, another group takes over the terminal. It then kills the shell that would
/// give the terminal back.
const SPARE_BACKGROUND_JOBS: &str =
    "; code=$?; [ -t 0 ] && (/bin/sh -c 'exec 2>&0; set -m; (kill -9 $$); :'; :) 2>/dev/null; exit $code";

/// Command to run on each host.
#[derive(Clone)]
pub struct Command {
    pub execution: Id,
    /// Text for the remote shell. For a script, these are the arguments that follow its path.
    pub text: String,
    /// Sends the text exactly as written, and nothing else.
    pub is_raw: bool,
    /// Set if a template may have inserted a value that [`fish`] would change.
    pub may_have_inserted_escapes: bool,
    pub cwd: String,
    /// Quotes the directory, as for scripts. In commands the shell may expand it (`~`, `$HOME`).
    pub quote_cwd: bool,
    pub environment: Environment,
    pub sudo: bool,
    /// Set if sudo gets a terminal, which mixes stderr into stdout, only when it demands one.
    pub keeps_stderr: bool,
    pub sudo_password: Option<String>,
    pub mentions: Mentions,
}

/// The words in a command or script that call for extra steps on the host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Mentions {
    pub sudo: bool,
    pub output_directory: bool,
    /// SIGHUP, which a shell can't trap if it was ignored at its start.
    pub hangup: bool,
}

impl Mentions {
    pub fn find<'a>(texts: impl IntoIterator<Item = &'a [u8]>) -> Self {
        let mut found = Self::default();
        for word in texts.into_iter().flat_map(|text| text.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_'))
        {
            found.sudo |= word == b"sudo";
            found.hangup |= word.eq_ignore_ascii_case(b"HUP") || word.eq_ignore_ascii_case(b"SIGHUP");
            found.output_directory |= word == OUTPUT_VARIABLE.as_bytes();
        }
        found
    }
}

impl Command {
    /// The variable by which a [sweep](super::sweep) finds the processes of an execution.
    pub const MARK: &str = EXECUTION_VARIABLE;

    pub const fn may_use_sudo(&self) -> bool {
        self.sudo || self.mentions.sudo
    }

    /// Builds the line for the login shell. csh rejects it, and so does fish unless it can run it.
    pub fn for_login_shell(&self, workspace: &Workspace<'_>) -> Line {
        let text = self.in_directory(workspace);
        let leave_fish = if fish::has_escapes(&text) { LEAVE_FISH } else { "" };
        let keep = if self.may_use_sudo() { KEEP_SHELL } else { "" };
        // The line greets on both streams, because a wrapper on the host may drop one. Its parts are joined with `;`,
        // because in `a && b &` the shell would run the whole list in the background, without input.
        let text =
            format!("{}{LEAVE_CSH}{leave_fish}{keep}{GREET} >&2; {GREET}; eval \"$(cat)\"; {text}", self.label());
        Line { stdin: Some(self.assignments(workspace)), ..Line::verbatim(text) }
    }

    /// Builds the line for a host whose login shell has rejected [`Self::for_login_shell`].
    pub fn for_sh(&self, workspace: &Workspace<'_>) -> Line {
        let Line { text, stdin, .. } = self.for_login_shell(workspace);
        let command = self.in_directory(workspace);
        let has_escapes = fish::has_escapes(&command);
        let text = if has_escapes { text.replacen(LEAVE_FISH, "", 1) } else { text };
        let divert = if has_escapes { fish::divert(&command, self.may_have_inserted_escapes) } else { String::new() };
        let script = format!("{divert}exec /bin/sh -c {ARGUMENT}");
        Line { stdin, ..Line::in_sh(&script, &text) }
    }

    pub fn for_sudo(&self, workspace: &Workspace<'_>, call: SudoCall) -> Line {
        let mut text = self.in_directory(workspace);
        if self.mentions.output_directory {
            // The login user fetches and removes the files. A hard link would give away the file that it leads to.
            let command = format!("eval {}", quote(&text));
            text = format!(
                "{}; code=$?; find {} \\( -type d -o -type f -links 1 \\) -exec chown -h \"$SUDO_UID\" {{}} + \
                 2>/dev/null; exit $code",
                if workspace.has_step() { waiting_for_step(&command) } else { format!("({command})") },
                workspace.output()
            );
        }
        // The command must not read the password, which stays in the input if sudo doesn't ask for it.
        let input = if self.sudo_password.is_some() { NO_INPUT } else { "" };
        let (label, file) = (self.label(), workspace.environment());
        let text = format!("{label}{input}. {file}; command -p rm -f {file}; {text}");
        let wants_terminal = call.needs_terminal;
        let (before, hangup) =
            if wants_terminal && !self.mentions.hangup { (FIND_TERMINALS, IGNORE_HANGUP) } else { ("", "") };
        let after = if wants_terminal { SPARE_BACKGROUND_JOBS } else { "" };
        let (sudo, environment) = (self.sudo_program(wants_terminal), call.environment_option());
        let command = format!("{sudo} {environment} -- bash -c {hangup}{ARGUMENT}");
        let command = match (workspace.has_step(), wants_terminal) {
            (false, _) => command,
            (true, false) => waiting_for_step(&format!("exec {command}")),
            (true, true) => format!("{OUTLIVE_STEP}{command}"),
        };
        let script = format!("{label}{KEEP_SHELL}{KEEP_SESSION}{KEEP_LEVEL}{before}{command}{after}");
        Line { wants_terminal, stdin: self.password_line(), ..Line::in_sh(&script, &text) }
    }

    /// Runs one of Squall's own scripts as root, on a terminal.
    pub fn script_as_root(&self, text: &str) -> Line {
        let script = format!("{GREET}; {} -c {ARGUMENT}", self.root_shell(true));
        Line { wants_terminal: true, stdin: self.password_line(), ..Line::in_sh(&script, text) }
    }

    /// Returns the words that start a shell as root. They read [`Self::password_line`].
    pub fn root_shell(&self, has_terminal: bool) -> String {
        format!("{} -- {}", self.sudo_program(has_terminal), if self.sudo { "bash" } else { "sh" })
    }

    fn in_directory(&self, workspace: &Workspace<'_>) -> String {
        let directory = if self.quote_cwd { quote(&self.cwd) } else { self.cwd.clone() };
        let script = workspace.script_call().unwrap_or_default();
        let mut command = format!("{script}{}", self.text);
        if workspace.has_step() {
            command = format!("exec {command}");
            // If the script replaced itself with sudo, the login user couldn't see its mark any more.
            if self.mentions.sudo && !self.sudo {
                command = format!("exec /bin/sh -c {}", quote(&waiting_for_step(&command)));
            }
        }
        // After `&&`, an empty command is an error.
        workspace.localize(&format!("cd {directory} || exit; : && {command}"))
    }

    fn label(&self) -> String {
        format!(": {}={}; ", Self::MARK, self.execution)
    }

    /// Calls sudo so that it never waits for input from a terminal.
    const fn sudo_program(&self, has_terminal: bool) -> &'static str {
        match self.sudo_password {
            None => "sudo -n",
            Some(_) if has_terminal => "head -n 1 | sudo -S -p ''",
            Some(_) => "sudo -S -p ''",
        }
    }

    pub fn password_line(&self) -> Option<Bytes> {
        self.sudo_password.as_ref().map(|password| format!("{password}\n").into())
    }

    /// Returns the environment as shell assignments, sorted by name.
    pub fn assignments(&self, workspace: &Workspace<'_>) -> Bytes {
        let mut environment = self.environment.clone();
        environment.values_mut().for_each(|value| *value = workspace.localize(value));
        if self.mentions.output_directory {
            environment.insert(OUTPUT_VARIABLE.to_owned(), workspace.output());
        }
        if self.sudo && self.sudo_password.is_some() {
            environment.insert("HISTFILE".to_owned(), "/dev/null".to_owned());
            environment.insert("HISTSIZE".to_owned(), "0".to_owned());
        }
        let pairs: Vec<_> =
            environment.iter().map(|(name, value)| format!("{}={}", quote(name), quote(value))).collect();
        // fish reads a backslash as other shells do only outside of quotes.
        format!("export {}\n", pairs.join(" ").replace('\\', r"'\\'")).into()
    }
}

/// Runs a command that replaces its shell with a step, in a subshell. The shell that stays passes on the script's exit code,
/// and doesn't add a message such as "Terminated" to its output.
fn waiting_for_step(command: &str) -> String {
    format!("{OUTLIVE_STEP}exec 9>&2 2>/dev/null; (exec 2>&9 9>&-; {command})")
}

#[cfg(test)]
mod tests {
    use model::Timestamp;

    use super::*;

    fn command() -> Command {
        Command {
            execution: Id::fresh(Timestamp::default()),
            text: "echo 'a b'".to_owned(),
            cwd: "/tmp/x y".to_owned(),
            is_raw: false,
            may_have_inserted_escapes: false,
            quote_cwd: false,
            keeps_stderr: false,
            environment: [("B", "2 3"), ("A", "1")].map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
            sudo: false,
            sudo_password: None,
            mentions: Mentions::default(),
        }
    }

    #[test]
    fn plain_commands() {
        let (command, workspace) = (command(), Workspace::new("/tmp", command().execution, None, None));
        let line = command.for_login_shell(&workspace);
        assert!(
            line.text.starts_with(&command.label()) && line.text.ends_with("; cd /tmp/x y || exit; : && echo 'a b'")
        );
        assert_eq!(line.stdin.as_deref(), Some(b"export A=1 B='2 3'\n".as_slice()));
        assert!(!line.wants_terminal);
        let line = Command { quote_cwd: true, ..command }.for_login_shell(&workspace);
        assert!(line.text.ends_with("; cd '/tmp/x y' || exit; : && echo 'a b'"));
    }

    #[test]
    fn sudo_reads_its_password_from_the_input() {
        let command = Command { sudo: true, sudo_password: Some("pw".to_owned()), ..command() };
        let workspace = Workspace::new("/tmp", command.execution, None, None);
        assert_eq!(&command.assignments(&workspace)[..], b"export A=1 B='2 3' HISTFILE=/dev/null HISTSIZE=0\n");
        for needs_terminal in [false, true] {
            let line = command.for_sudo(&workspace, SudoCall { needs_terminal, ..SudoCall::default() });
            assert!(!line.text.contains("pw") && !line.text.contains("2 3"), "{}", line.text);
            assert_eq!((line.stdin.as_deref(), line.wants_terminal), (Some(b"pw\n".as_slice()), needs_terminal));
        }
    }
}
