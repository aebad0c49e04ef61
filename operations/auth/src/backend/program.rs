//! Password checks by an external program: PAM's `unix_chkpwd`, `pwauth` or a custom one.
//!
//! The program reads the password from its standard input, never from its arguments, and exits with 0 if it is right.
//! This way PAM and other libraries need neither linking nor root privileges in this process.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::process::Stdio;

use async_trait::async_trait;
use model::ConfigDuration;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use tokio::sync::Semaphore;

use super::{AuthBackend, AuthenticatedUser, BackendError, Result};

/// Maximum number of programs that run concurrently.
const MAX_CONCURRENT_PROGRAMS: usize = 8;
/// Lowest exit code that means a failure of the program, not a wrong password (`pwauth` and shells use these codes).
const FIRST_FAILURE_EXIT_CODE: i32 = 50;
/// Bit of a file's mode with which it runs as its owner.
const SETUID: u32 = 0o4000;

/// Format in which the program receives user and password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    /// `unix_chkpwd`: the password and a zero byte; the user is an argument.
    #[default]
    Chkpwd,
    /// `pwauth`: a line with the user's name, then one with the password.
    Lines,
}

/// The section `[auth.pam]` of the configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HelperOptions {
    pub program: PathBuf,
    /// `{user}` stands for the user's name.
    pub arguments: Vec<String>,
    pub protocol: Protocol,
    /// The program is killed when it takes longer.
    pub timeout: ConfigDuration,
}

impl Default for HelperOptions {
    fn default() -> Self {
        Self {
            program: PathBuf::from("/usr/sbin/unix_chkpwd"),
            arguments: vec!["{user}".to_owned(), "nonull".to_owned()],
            protocol: Protocol::Chkpwd,
            timeout: ConfigDuration::secs(10),
        }
    }
}

impl HelperOptions {
    /// Returns `true` if the program is setuid, but this process can't gain the privileges of its owner. Such a program
    /// usually rejects every password.
    fn is_setuid_ignored(&self) -> bool {
        let (Ok(program), Ok(status)) = (fs::metadata(&self.program), fs::read_to_string("/proc/self/status")) else {
            return false;
        };
        program.mode() & SETUID != 0 && cannot_become(program.uid(), &status)
    }
}

/// Returns `true` if a process with this `/proc/PID/status` isn't the user, and setuid programs don't change that.
fn cannot_become(user: u32, status: &str) -> bool {
    let field = |name: &str, column: usize| {
        status.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().nth(column)?.parse::<u32>().ok())
    };
    field("NoNewPrivs:", 0) == Some(1) && field("Uid:", 1) != Some(user)
}

/// Authentication backend that runs a program for each login.
#[derive(Debug)]
pub struct HelperBackend {
    options: HelperOptions,
    running: Semaphore,
    is_setuid_ignored: bool,
}

impl HelperBackend {
    pub fn new(options: HelperOptions) -> Self {
        let is_setuid_ignored = options.is_setuid_ignored();
        let backend = Self { options, running: Semaphore::new(MAX_CONCURRENT_PROGRAMS), is_setuid_ignored };
        backend.warn_if_setuid_is_ignored();
        backend
    }

    fn warn_if_setuid_is_ignored(&self) {
        if self.is_setuid_ignored {
            tracing::warn!(
                program = %self.options.program.display(),
                "auth.pam.program is setuid, but the node runs with NoNewPrivileges, so the program may reject correct \
                 passwords; enable the systemd drop-in setuid-programs.conf (docs/guides/authentication.md)"
            );
        }
    }

    fn fail(&self, reason: impl std::fmt::Display) -> BackendError {
        BackendError(format!("{}: {reason}", self.options.program.display()))
    }

    async fn ask(&self, user: &str, password: &str) -> Result<bool> {
        let arguments = self.options.arguments.iter().map(|argument| argument.replace("{user}", user));
        let mut child = Command::new(&self.options.program)
            .args(arguments)
            .env_clear()
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .map_err(|error| self.fail(error))?;
        let input = match self.options.protocol {
            Protocol::Chkpwd => format!("{password}\0"),
            Protocol::Lines => format!("{user}\n{password}\n"),
        };
        if let Some(mut stdin) = child.stdin.take() {
            // The program may exit before it has read everything; its exit code counts anyway.
            drop(stdin.write_all(input.as_bytes()).await);
        }
        let status = child.wait().await.map_err(|error| self.fail(error))?;
        match status.code() {
            Some(0) => Ok(true),
            Some(code) if code < FIRST_FAILURE_EXIT_CODE => Ok(false),
            _ => Err(self.fail(status)),
        }
    }
}

#[async_trait]
impl AuthBackend for HelperBackend {
    async fn authenticate(&self, user: &str, password: &str) -> Result<Option<AuthenticatedUser>> {
        // Text that the program would take for an option, another line or the end of its input.
        let is_odd = |text: &str| text.is_empty() || text.contains(['\0', '\n', '\r']);
        if is_odd(user) || is_odd(password) || user.starts_with('-') {
            return Ok(None);
        }
        let _running = self.running.acquire().await.map_err(|error| self.fail(error))?;
        let timeout = self.options.timeout.0;
        let answer = tokio::time::timeout(timeout, self.ask(user, password)).await;
        let is_right = answer.map_err(|_| self.fail(format!("no answer within {timeout:?}")))??;
        if !is_right {
            self.warn_if_setuid_is_ignored();
        }
        Ok(is_right.then(|| AuthenticatedUser::without_groups(user)))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn helper(script: &str, protocol: Protocol) -> (tempfile::TempDir, HelperBackend) {
        let dir = tempfile::tempdir().unwrap();
        let program = dir.path().join("check");
        std::fs::write(&program, format!("#!/bin/bash\n{script}\n")).unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
        let timeout = ConfigDuration::secs(5);
        let options = HelperOptions { program, arguments: vec!["{user}".to_owned()], protocol, timeout };
        (dir, HelperBackend::new(options))
    }

    #[tokio::test]
    async fn protocols() {
        let (_dir, lines) = helper("read -r u; read -r p; [ \"$u:$p\" = 'ana:se cret' ] || exit 1", Protocol::Lines);
        assert!(lines.authenticate("ana", "se cret").await.unwrap().is_some());
        assert!(lines.authenticate("ana", "other").await.unwrap().is_none());
        let (_dir, zero) = helper("IFS= read -r -d '' p; [ \"$1:$p\" = 'ana:secret' ] || exit 7", Protocol::Chkpwd);
        assert!(zero.authenticate("ana", "secret").await.unwrap().is_some());
        assert!(zero.authenticate("bob", "secret").await.unwrap().is_none());
    }

    #[tokio::test]
    async fn trouble_is_no_answer_and_odd_input_is_refused() {
        let (_dir, broken) = helper("exit 61", Protocol::Lines);
        assert!(broken.authenticate("ana", "secret").await.is_err());
        let (_dir, yes) = helper("exit 0", Protocol::Lines);
        assert!(yes.authenticate("ana", "secret").await.unwrap().is_some());
        for (user, password) in [("", "x"), ("ana", ""), ("-h", "x"), ("ana\nroot", "x"), ("ana", "x\ny"), ("a\0", "x")]
        {
            assert!(yes.authenticate(user, password).await.unwrap().is_none());
        }
        let missing = HelperBackend::new(HelperOptions { program: "/nowhere".into(), ..HelperOptions::default() });
        assert!(missing.authenticate("ana", "secret").await.is_err());
    }

    #[test]
    fn no_new_privileges_matters_only_for_other_users() {
        let status = |user: u32, flag: u8| format!("Name:\tsquall\nUid:\t7\t{user}\t7\t7\nNoNewPrivs:\t{flag}\n");
        assert!(cannot_become(0, &status(996, 1)));
        assert!(!cannot_become(0, &status(996, 0)));
        assert!(!cannot_become(0, &status(0, 1)));
    }

    #[tokio::test]
    async fn a_program_that_hangs_is_killed() {
        let (dir, _) = helper("exec sleep 60", Protocol::Lines);
        let options = HelperOptions {
            program: dir.path().join("check"),
            timeout: ConfigDuration::millis(200),
            ..HelperOptions::default()
        };
        assert!(HelperBackend::new(options).authenticate("ana", "secret").await.is_err());
    }
}
