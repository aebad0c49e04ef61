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

use super::workspace::Workspace;
use crate::attempt_files::OUTPUT_VARIABLE;
use crate::process::spawn::Environment;
use crate::shell::args::quote;
use crate::shell::sudo::NO_INPUT;

/// Keeps the labeled shell from replacing itself with sudo, and from ending with the connection. Children don't inherit it.
const KEEP_SHELL: &str = "trap : PIPE; ";
/// Lets the command outlive its terminal, as `nohup` does. With `use_pty`, sudo signals all its processes at a hangup.
const IGNORE_HANGUP: &str = "trap '' HUP; ";

/// Command to run on each host.
#[derive(Clone)]
pub struct Command {
    pub execution: Id,
    /// Text for the remote shell. For scripts, this is the quoted path with the arguments.
    pub text: String,
    pub cwd: String,
    /// Quotes the directory, as for scripts. In commands the shell may expand it (`~`, `$HOME`).
    pub quote_cwd: bool,
    pub environment: Environment,
    pub sudo: bool,
    pub sudo_password: Option<String>,
    pub mentions: Mentions,
}

/// The words in a command or script that call for extra steps on the host.
#[derive(Debug, Clone, Copy, Default)]
pub struct Mentions {
    pub sudo: bool,
    pub output_directory: bool,
}

impl Mentions {
    pub fn find<'a>(texts: impl IntoIterator<Item = &'a [u8]>) -> Self {
        let mut found = Self::default();
        for word in texts.into_iter().flat_map(|text| text.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_'))
        {
            found.sudo |= word == b"sudo";
            found.output_directory |= word == OUTPUT_VARIABLE.as_bytes();
        }
        found
    }
}

/// Command in the form that is sent to a host.
pub struct Line {
    pub text: String,
    /// Requests a terminal, on which stderr becomes part of stdout.
    pub wants_terminal: bool,
    /// Shell assignments of the environment, or the password for sudo. StackStorm writes both into the command line.
    pub stdin: Option<Bytes>,
}

impl Line {
    /// Runs a script in `sh`, whatever the login shell is.
    pub fn script(text: &str) -> Self {
        Self { text: format!("exec /bin/sh -c {}", quote(text)), wants_terminal: false, stdin: None }
    }
}

impl Command {
    pub const fn may_use_sudo(&self) -> bool {
        self.sudo || self.mentions.sudo
    }

    /// Builds the command line. sudo with a password gets a terminal only if it `needs_terminal`.
    pub fn line(&self, workspace: &Workspace<'_>, needs_terminal: bool) -> Line {
        let directory = if self.quote_cwd { quote(&self.cwd) } else { self.cwd.clone() };
        // After `&&`, an empty command is an error.
        let text = workspace.localize(&format!("cd {directory} || exit; : && {}", self.text));
        let line = if self.sudo {
            self.as_root(text, workspace, needs_terminal)
        } else {
            // By `;`, because in `a && b &` the shell would put the whole list into the background, without input.
            let text = format!("eval \"$(cat)\"; {text}");
            Line { text, wants_terminal: false, stdin: Some(self.assignments(workspace)) }
        };
        let keep = if self.may_use_sudo() { KEEP_SHELL } else { "" };
        let hangup = if line.wants_terminal { IGNORE_HANGUP } else { "" };
        Line { text: format!("{}{keep}{hangup}{}", self.label(), line.text), ..line }
    }

    fn label(&self) -> String {
        format!(": ST2_ACTION_EXECUTION_ID={}; ", self.execution)
    }

    fn as_root(&self, mut text: String, workspace: &Workspace<'_>, needs_terminal: bool) -> Line {
        if self.mentions.output_directory {
            // The login user fetches and removes the files. A hard link would give away the file that it leads to.
            text = format!(
                "(eval {}); code=$?; find {} \\( -type d -o -type f -links 1 \\) -exec chown -h \"$SUDO_UID\" {{}} + \
                 2>/dev/null; exit $code",
                quote(&text),
                workspace.output()
            );
        }
        // The command must not read the password, which stays in the input if sudo doesn't ask for it.
        let input = if self.sudo_password.is_some() { NO_INPUT } else { "" };
        let file = workspace.environment();
        let text = format!("{}{input}. {file}; rm -f {file}; {text}", self.label());
        let arguments = format!("-E -- bash -c {}", quote(&text));
        match self.password_line().filter(|_| !needs_terminal) {
            None => self.sudo_on_terminal(&arguments),
            stdin => Line { text: format!("sudo -S -p '' {arguments}"), wants_terminal: false, stdin },
        }
    }

    /// Calls sudo so that it has a terminal, but never waits for input from it.
    pub fn sudo_on_terminal(&self, arguments: &str) -> Line {
        let stdin = self.password_line();
        let sudo = if stdin.is_some() { "head -n 1 | sudo -S -p ''" } else { "sudo -n" };
        Line { text: format!("{sudo} {arguments}"), wants_terminal: true, stdin }
    }

    fn password_line(&self) -> Option<Bytes> {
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
        format!("export {}\n", pairs.join(" ")).into()
    }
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
            quote_cwd: false,
            environment: [("B", "2 3"), ("A", "1")].map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
            sudo: false,
            sudo_password: None,
            mentions: Mentions::default(),
        }
    }

    #[test]
    fn plain_commands() {
        let (command, workspace) = (command(), Workspace::new(command().execution, None, None));
        let line = command.line(&workspace, false);
        assert_eq!(line.text, command.label() + "eval \"$(cat)\"; cd /tmp/x y || exit; : && echo 'a b'");
        assert_eq!(line.stdin.as_deref(), Some(b"export A=1 B='2 3'\n".as_slice()));
        assert!(!line.wants_terminal);
        let line = Command { quote_cwd: true, ..command }.line(&workspace, false);
        assert!(line.text.ends_with("; cd '/tmp/x y' || exit; : && echo 'a b'"));
    }

    #[test]
    fn sudo_reads_its_password_from_the_input() {
        let command = Command { sudo: true, sudo_password: Some("pw".to_owned()), ..command() };
        let workspace = Workspace::new(command.execution, None, None);
        assert_eq!(&command.assignments(&workspace)[..], b"export A=1 B='2 3' HISTFILE=/dev/null HISTSIZE=0\n");
        for needs_terminal in [false, true] {
            let line = command.line(&workspace, needs_terminal);
            assert!(!line.text.contains("pw") && !line.text.contains("2 3"), "{}", line.text);
            assert_eq!((line.stdin.as_deref(), line.wants_terminal), (Some(b"pw\n".as_slice()), needs_terminal));
        }
    }
}
