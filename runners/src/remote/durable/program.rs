//! The programs for a host's shell. They arrive on standard input, so that no secret is on a command line or a disk.

use std::fmt::Write;
use std::time::Duration;

use bytes::Bytes;
use model::Safeguard;

use super::output::END_BYTES;
use super::started::StartedScript;
use crate::remote::command::Command;
use crate::remote::host_task::HostTask;
use crate::remote::line::Line;
use crate::remote::sweep::{self, Mode, Purpose};
use crate::remote::workspace::{IN_MEMORY, Workspace};
use crate::shell::args::quote;

/// Directories for a script's state, in the order in which they are tried. The first outlasts a reboot.
pub const PARENTS: [&str; 3] = ["/var/tmp", "/tmp", IN_MEMORY];

/// Size of the blocks of `ulimit -f`. Shells that count twice as much keep more than is needed.
const BLOCK_BYTES: u64 = 512;
/// The line of `launch.sh` that is [`Safeguard::StartRename`].
const START_RENAME: &str = r#"mv "$s_dir/ready" "$s_dir/running" || exit"#;

pub struct Program {
    /// Begins each [message](super::messages).
    pub mark: String,
    /// One line, from which `printf %b` restores the text.
    pub input: Bytes,
}

pub struct Launch<'a> {
    pub task: &'a HostTask,
    pub name: &'a str,
    pub workspace: &'a Workspace<'a>,
    /// Commands that create the workspace, unless it exists or isn't needed.
    pub files: &'a str,
    pub line: &'a Line,
    /// Size up to which the host keeps each stream.
    pub output_bytes: u64,
    pub grace: Duration,
    /// Also removes the old directories of other scripts. Once for each login is enough.
    pub tidies: bool,
}

impl Program {
    /// Returns the command line that reads and runs a program. `head` can't take the node's later words, because these
    /// only answer the program's messages.
    pub fn reader() -> Line {
        Line::script(r#"eval "$(printf %b "$(head -n 1)")""#)
    }

    pub fn launch(launch: &Launch<'_>) -> Self {
        let Launch { task, line, .. } = launch;
        let text_of = |bytes: Option<&Bytes>| String::from_utf8_lossy(bytes.map_or(&[], |bytes| bytes)).into_owned();
        let sweep = |mode| {
            sweep::arguments(Command::MARK, &task.command.execution.to_string(), Purpose::End(launch.grace), mode)
        };
        let variables = [
            ("s_name", launch.name.to_owned()),
            ("s_parents", PARENTS.join(" ")),
            ("s_tidies", launch.tidies.to_string()),
            ("s_files", launch.files.to_owned()),
            ("s_removal", launch.workspace.removal()),
            // The line of a step has nothing that a user wrote, so it needs no login shell.
            ("s_shell", if task.is_step() { "/bin/sh" } else { "" }.to_owned()),
            ("s_line", line.text.clone()),
            ("s_input", text_of(line.stdin.as_ref())),
            ("s_blocks", launch.output_bytes.div_ceil(BLOCK_BYTES).to_string()),
            ("s_end_bytes", END_BYTES.to_string()),
            ("s_limit", task.timeout.as_secs().min(i32::MAX as u64).to_string()),
            ("s_grace", (launch.grace.as_millis() / 10).to_string()),
            ("s_sweep", sweep::code()),
            ("s_sweep_first", if task.command.may_use_sudo() { String::new() } else { sweep(Mode::First) }),
            ("s_sweep_final", sweep(Mode::Final)),
            ("s_sweep_without_root", sweep(Mode::WithoutRoot)),
            ("s_as_root", task.command.root_shell(false)),
            ("s_password", text_of(task.command.password_line().as_ref())),
        ];
        Self::new(task, &variables, include_str!("launch.sh"))
    }

    /// `offsets` has the number of bytes of stdout and of stderr that the node doesn't need again.
    pub fn attach(task: &HostTask, script: &StartedScript, [stdout, stderr]: [u64; 2]) -> Self {
        let variables = [
            ("s_name", script.name.clone()),
            ("s_parent", script.parent.clone()),
            ("s_former_boot", script.boot.clone()),
            ("s_stdout_offset", stdout.to_string()),
            ("s_stderr_offset", stderr.to_string()),
        ];
        Self::new(task, &variables, include_str!("attach.sh"))
    }

    fn new(task: &HostTask, variables: &[(&str, String)], code: &str) -> Self {
        let mark = format!("{:016x}", rand::random::<u64>());
        let common = [("s_mark", mark.clone()), ("s_cleanup", task.removal())];
        let assignments = common.iter().chain(variables).map(|(name, value)| format!("{name}={}", quote(value)));
        let code = include_str!("common.sh").lines().chain(code.lines()).map(str::trim);
        let code = code.filter(|line| Safeguard::StartRename.is_on() || *line != START_RENAME);
        let code = code.filter(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_owned);
        let text = Vec::from_iter(assignments.chain(code)).join("\n");
        // In braces, a program that is cut off is a syntax error, and no part of it runs.
        Self { mark, input: as_line(&format!("{{\n{text}\n}}")).into() }
    }
}

/// Escapes all but printable ASCII, which passes unchanged through any shell in any locale.
fn as_line(text: &str) -> String {
    let mut line = String::with_capacity(text.len() + text.len() / 8);
    for byte in text.bytes() {
        match byte {
            b'\n' => line.push_str(r"\n"),
            b' '..=b'~' if byte != b'\\' => line.push(byte.into()),
            _ => drop(write!(line, r"\0{byte:03o}")),
        }
    }
    line + "\n"
}
