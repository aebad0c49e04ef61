//! Command lines that run as another user, and signals to such processes.

use std::collections::BTreeSet;
use std::path::Path;

use super::args::quote;
use super::dialect::is_portable;
use crate::process::session_signals::Signal;
use crate::process::spawn::Environment;
use crate::process::{Child, SystemUser};
use crate::runner::AttemptError;

/// Prefix of commands after sudo with a password. sudo leaves the password in the input if it doesn't ask for it.
pub const NO_INPUT: &str = "exec </dev/null; ";

/// Variable that lists the variables which sudo-rs is to keep.
const KEPT_NAMES: &str = "SQUALL_KEPT_VARIABLES";

/// Shell that exists on every machine.
pub const SH: &str = "/bin/sh";

/// The node's user, and the user that actions run as.
#[derive(Debug, Clone)]
pub struct RunAs {
    is_root: bool,
    /// User to switch to, if actions don't run as the node's own.
    switch_to: Option<SystemUser>,
    /// Path of `sudo`, if there is one.
    sudo: Option<&'static str>,
    /// Set for sudo-rs, which ignores `-E`. The original sudo would log the values of variables that are named instead.
    names_variables: bool,
    /// Path of `bash`, unless the node runs as the system user.
    bash: Option<&'static str>,
    /// Actions must not run as the node's own user.
    is_required: bool,
    /// Error for actions without `sudo`, set if the system user is required but missing.
    missing: Option<String>,
}

/// Command line for a shell, with its standard input.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    pub shell: &'static str,
    pub command: String,
    pub stdin: Option<String>,
    /// User of the shell, if it isn't the node's own.
    pub user: Option<SystemUser>,
    pub uses_sudo: bool,
}

impl Line {
    const fn new(shell: &'static str, command: String) -> Self {
        Self { shell, command, stdin: None, user: None, uses_sudo: false }
    }
}

impl RunAs {
    /// Determines the user of actions: `system_user` if it exists on this machine, or else the node's own user. If
    /// `required` is set and the user is missing, actions fail instead. For `isolate`, see [`SystemUser::find`].
    pub fn find(system_user: &str, required: bool, isolate: bool) -> Self {
        let wanted = SystemUser::find(system_user, isolate).ok();
        let missing = (required && wanted.is_none()).then(|| {
            format!(
                "The system user \"{system_user}\" doesn't exist on this node, and the node's own user may not run \
                 actions (system.user, system.user_required)."
            )
        });
        if let Some(missing) = &missing {
            tracing::error!("shell actions will fail: {missing}");
        }
        let existing =
            |paths: &[&'static str]| paths.iter().copied().find(|path| Path::new(path).try_exists().unwrap_or(false));
        let is_own = wanted.as_ref().is_some_and(SystemUser::is_own);
        let is_root = nix::unistd::geteuid().is_root();
        let mut switch_to = wanted.filter(|_| !is_own);
        if switch_to.is_some() && !is_root && !required && rustix::thread::no_new_privs().unwrap_or(false) {
            tracing::warn!(system_user, "shell actions run as the node's own user: NoNewPrivileges rules out sudo");
            switch_to = None;
        }
        let sudo = existing(&["/usr/bin/sudo", "/bin/sudo", "/usr/local/bin/sudo"]);
        Self {
            is_root,
            switch_to,
            sudo,
            names_variables: sudo.is_some_and(is_sudo_rs),
            bash: existing(&["/bin/bash", "/usr/bin/bash"]).filter(|_| !is_own),
            is_required: required,
            missing,
        }
    }

    /// Returns the users for a team's actions. With `sudo`, they get only what `sudoers` grants that user.
    pub fn for_team(&self, user: SystemUser) -> Self {
        Self { switch_to: Some(user), is_required: true, missing: None, ..self.clone() }
    }

    /// Returns the same users, but actions with `sudo` get only what `sudoers` grants the system user.
    pub fn with_limited_sudo(&self) -> Self {
        Self { is_required: true, ..self.clone() }
    }

    /// Fails if the system user is required but missing.
    pub fn check(&self) -> Result<(), AttemptError> {
        self.missing.clone().map_or(Ok(()), |missing| Err(AttemptError(missing)))
    }

    /// Adds an action's variables to its command line's environment, without those that would act before `sudo`.
    pub fn add_variables(&self, given: Environment, sudo: bool, environment: &mut Environment) {
        if let Some(user) = self.switch_to.as_ref().filter(|_| !sudo) {
            environment.extend(user.variables());
        }
        let has_all = self.is_root || self.switch_to.is_none();
        environment.extend(given.into_iter().filter(|(name, _)| has_all || !is_early_variable(name)));
    }

    /// Completes the environment of a line that uses sudo. As with `-E`, sudo itself sets the search path and the user.
    pub fn list_kept_variables(&self, environment: &mut Environment) {
        if self.names_variables {
            let is_kept = |name: &&str| {
                !["LOGNAME", "PATH", "USER"].contains(name) && !name.starts_with("SUDO_") && !is_early_variable(name)
            };
            let names = Vec::from_iter(environment.keys().map(String::as_str).filter(is_kept)).join(",");
            environment.insert(KEPT_NAMES.to_owned(), names);
        }
    }

    /// Builds the command line that runs `command` as the system user, or as root with `sudo`.
    pub fn line(&self, command: &str, sudo: bool, password: Option<&str>) -> Line {
        // A node that runs as root needs no sudo to change the user. If the system user is required, an action with sudo
        // gets no more than that user's rights in sudoers.
        let user = self.switch_to.as_ref().filter(|_| self.is_root && (!sudo || self.is_required));
        let line = if !sudo && (user.is_some() || self.switch_to.is_none()) {
            Line::new(self.bash.filter(|_| !is_portable(command)).unwrap_or(SH), command.to_owned())
        } else if self.is_root && user.is_none() && self.sudo.is_none() {
            // Root doesn't need sudo, which small machines may lack.
            Line::new(SH, format!("bash -c {}", quote(command)))
        } else {
            self.sudo_line(command, sudo, password)
        };
        Line { user: user.map(SystemUser::for_run), ..line }
    }

    fn sudo_line(&self, command: &str, as_root: bool, password: Option<&str>) -> Line {
        let as_user = match &self.switch_to {
            Some(user) if !as_root => format!(" -H -u {}", quote(&user.name)),
            _ => String::new(),
        };
        let password = password.filter(|password| !password.is_empty());
        let (ask, before) = if password.is_some() { ("-S ", NO_INPUT) } else { ("", "") };
        let program = self.sudo.unwrap_or("sudo");
        let keep = if self.names_variables { format!("--preserve-env=\"${KEPT_NAMES}\"") } else { "-E".to_owned() };
        let command = format!("{program} {ask}{keep}{as_user} -- bash -c {}", quote(&format!("{before}{command}")));
        Line { stdin: password.map(|password| format!("{password}\n\n")), uses_sudo: true, ..Line::new(SH, command) }
    }
}

/// Reads the program, because `sudo -V` may wait for a name server.
fn is_sudo_rs(program: &str) -> bool {
    std::fs::read(program).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains("sudo-rs"))
}

/// Returns `true` for variables that change the shell or C library before `sudo`, which drops them as well.
fn is_early_variable(name: &str) -> bool {
    const NAMES: [&str; 7] = ["BASH_ENV", "BASHOPTS", "GCONV_PATH", "GLIBC_TUNABLES", "LOCPATH", "PS4", "SHELLOPTS"];
    NAMES.contains(&name) || name.starts_with("LD_") || name.starts_with("BASH_FUNC_")
}

/// Signals sessions with processes of other users, as far as sudo permits. If there are `parents`, only their children get
/// the signal. The caller waits for the process.
pub fn signal_as_root(signal: Signal, sessions: &BTreeSet<i32>, parents: &BTreeSet<i32>) -> std::io::Result<Child> {
    let name = signal.as_str().trim_start_matches("SIG");
    let list = |pids: &BTreeSet<i32>| Vec::from_iter(pids.iter().map(i32::to_string)).join(",");
    let children = if parents.is_empty() { String::new() } else { format!(" -P {}", list(parents)) };
    let command = format!("exec sudo -n pkill -{name} -s {}{children}", list(sessions));
    let helper = crate::process::Command {
        program: "/bin/sh".to_owned(),
        args: vec!["sh".to_owned(), "-c".to_owned(), command],
        environment: crate::process::spawn::own_environment(),
        ..Default::default()
    };
    helper.spawn()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(name: &str) -> SystemUser {
        SystemUser::find(name, false).unwrap()
    }

    /// Returns an ordinary node user on a machine with sudo.
    fn switching_to(user: Option<SystemUser>) -> RunAs {
        let sudo = Some("/usr/bin/sudo");
        RunAs {
            is_root: false,
            switch_to: user,
            sudo,
            names_variables: false,
            bash: None,
            is_required: false,
            missing: None,
        }
    }

    #[test]
    fn the_measured_command_lines() {
        let line = |users: &RunAs, sudo, password| {
            let line = users.line("echo 'a'", sudo, password);
            (line.command, line.stdin)
        };
        let same = switching_to(None);
        let other = switching_to(Some(user("nobody")));
        let inner = r#"'echo '"'"'a'"'"''"#;
        assert_eq!(line(&same, false, None).0, "echo 'a'");
        assert_eq!(line(&other, false, None).0, format!("/usr/bin/sudo -E -H -u nobody -- bash -c {inner}"));
        assert_eq!(line(&same, true, None).0, format!("/usr/bin/sudo -E -- bash -c {inner}"));
        let silent = r#"'exec </dev/null; echo '"'"'a'"'"''"#;
        let with_password = line(&other, true, Some("pw"));
        assert_eq!(with_password, (format!("/usr/bin/sudo -S -E -- bash -c {silent}"), Some("pw\n\n".to_owned())));
        let user_with_password = line(&other, false, Some("pw")).0;
        assert_eq!(user_with_password, format!("/usr/bin/sudo -S -E -H -u nobody -- bash -c {silent}"));
        let root = RunAs { is_root: true, sudo: None, ..other };
        let as_user = root.line("echo 'a'", false, None);
        assert_eq!((as_user.command.as_str(), &as_user.user), ("echo 'a'", &root.switch_to));
        assert_eq!(line(&root, true, Some("pw")), (format!("bash -c {inner}"), None));
        let strict = RunAs { is_required: true, ..root };
        let with_sudo = strict.line("id", true, None);
        assert_eq!((with_sudo.command.as_str(), &with_sudo.user), ("sudo -E -- bash -c id", &strict.switch_to));
    }

    #[test]
    fn without_the_system_user_commands_have_its_shell() {
        let users = RunAs { bash: Some("/bin/bash"), ..switching_to(None) };
        assert_eq!(users.line("echo {a,b}", false, None).shell, "/bin/bash");
        assert_eq!(users.line("uname -a", false, None).shell, SH);
        assert_eq!(switching_to(None).line("echo {a,b}", false, None).shell, SH);
    }

    #[test]
    fn variables_for_the_loader_stay_behind_where_sudo_changes_the_user() {
        let names = ["BASH_FUNC_cd%%", "LD_PRELOAD", "NAME", "PATH"];
        let given = || names.map(|name| (name.to_owned(), "x".to_owned())).into();
        let (mut same, mut other) = (Environment::new(), Environment::new());
        switching_to(None).add_variables(given(), false, &mut same);
        switching_to(Some(user("nobody"))).add_variables(given(), false, &mut other);
        assert_eq!(same.keys().collect::<Vec<_>>(), names.iter().collect::<Vec<_>>());
        assert_eq!(other.keys().collect::<Vec<_>>(), ["HOME", "LOGNAME", "NAME", "PATH", "USER"]);
    }
}
