//! A shell that kills the processes of running actions when the node dies.
//!
//! Without a service manager or a container, nothing else ends them, and they would run beside the cleanup or retry of
//! their abandoned executions. The shell sleeps on a pipe that only the node holds open. When that closes, it reads the
//! sessions from a file in memory, so starting an action doesn't wake it.

use std::fs::File;
use std::io::{self, PipeWriter};
use std::os::unix::fs::FileExt;

use parking_lot::Mutex;
use rustix::fs::{MemfdFlags, memfd_create};

use super::spawn::{Child, Command};

/// Kills the group of each session's leader, then the session's other groups, such as that of `timeout`. The second round
/// finds groups that were created during the first. In `stat`, the state, parent, group and session follow the name, which
/// may contain anything.
const SCRIPT: &str = r#"exec >&- 2>&-
read -r _
sessions=
while read -r id; do
    [ -z "$id" ] || { sessions="$sessions<$id>"; kill -s KILL -- "-$id"; }
done <&3
[ -n "$sessions" ] || exit
for round in 1 2; do
    for file in /proc/[0-9]*/stat; do
        last=
        while read -r line; do last=$line; done <"$file"
        set -- ${last##*) }
        case $sessions in *"<$4>"*) kill -s KILL -- "-$3" ;; esac
    done
done"#;
/// Number of characters for a process id in a line of the table.
const ID_WIDTH: usize = 15;

/// Started with the first action, so that an idle node has no child processes.
static WATCHDOG: Mutex<Option<Watchdog>> = Mutex::new(None);

struct Watchdog {
    /// Has a line for each of the most actions that ever ran at once. Free ones are blank.
    table: File,
    lines: usize,
    free_lines: Vec<usize>,
    _pipe: PipeWriter,
    _shell: Child,
}

impl Watchdog {
    fn start() -> io::Result<Self> {
        let table = File::from(memfd_create("squall-actions", MemfdFlags::CLOEXEC)?);
        let (reader, writer) = io::pipe()?;
        let command = Command {
            program: "/bin/sh".to_owned(),
            args: ["squall-watchdog", "-c", SCRIPT].map(str::to_owned).into(),
            descriptors: vec![(reader.into(), 0), (table.try_clone()?.into(), 3)],
            ..Command::default()
        };
        Ok(Self { table, lines: 0, free_lines: Vec::new(), _pipe: writer, _shell: command.spawn()? })
    }

    /// Leaves the file's position at the start, because the shell shares it.
    fn write(&self, line: usize, id: &str) -> io::Result<()> {
        self.table.write_all_at(format!("{id:ID_WIDTH$}\n").as_bytes(), (line * (ID_WIDTH + 1)) as u64)
    }
}

/// A session that is killed if the node dies before this is dropped.
pub(super) struct Watched {
    line: usize,
}

impl Watched {
    pub fn new(session: i32) -> io::Result<Self> {
        let mut guard = WATCHDOG.lock();
        let watchdog = match &mut *guard {
            Some(watchdog) => watchdog,
            absent => absent.insert(Watchdog::start()?),
        };
        let line = watchdog.free_lines.pop().unwrap_or(watchdog.lines);
        watchdog.write(line, &session.to_string())?;
        watchdog.lines = watchdog.lines.max(line + 1);
        Ok(Self { line })
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        if let Some(watchdog) = &mut *WATCHDOG.lock() {
            // Overwriting a line needs no further memory.
            let _ = watchdog.write(self.line, "");
            watchdog.free_lines.push(self.line);
        }
    }
}
