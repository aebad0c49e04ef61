//! The way in which sudo is called. If it refuses the default, the host gets the command again in another way.

use super::outcome::HostOutcome;
use super::ssh::Connection;
use super::step;
use super::workspace::Workspace;

#[derive(Debug, Clone, Copy, Default)]
pub struct SudoCall {
    /// Set without a password, as in StackStorm, and if `sudoers` has `requiretty`.
    pub needs_terminal: bool,
    /// `sudoers` lacks `SETENV`. The action's own variables arrive anyway.
    pub resets_environment: bool,
}

impl SudoCall {
    /// Returns the option that keeps the login's variables. sudo-rs would answer `-E` with a warning.
    /// The program is searched for that name, because `sudo -V` may wait for a name server.
    pub const fn environment_option(self) -> &'static str {
        if self.resets_environment { "" } else { "$(grep -qs sudo-rs \"$(command -v sudo)\" || echo -E)" }
    }

    /// Finds out why a command has exited with 1. Returns sudo's answer to this call, or `None` if the command had
    /// begun.
    pub async fn check(self, connection: &Connection, workspace: &Workspace<'_>) -> Option<String> {
        // A command that has begun has removed the file. The first message may have been in any language.
        let (file, option) = (workspace.environment(), self.environment_option());
        let check = format!("test -f {file} || exit; LC_ALL=C sudo -n {option} -- bash -c :; true");
        step::run(connection, &check).await.filter(|answer| answer.code == Some(0)).map(|answer| answer.stderr)
    }

    /// Returns the call to try after sudo has refused this one; `None` if no other would fare better.
    pub fn next(self, refusal: &str, outcome: &HostOutcome) -> Option<Self> {
        let says = |text| [refusal, &outcome.stdout, &outcome.stderr].iter().any(|output| output.contains(text));
        if !self.resets_environment && says("preserve the environment") {
            return Some(Self { resets_environment: true, ..self });
        }
        (!self.needs_terminal && says("must have a tty")).then_some(Self { needs_terminal: true, ..self })
    }
}
