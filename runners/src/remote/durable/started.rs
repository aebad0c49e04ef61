//! The record of a script that may have been started, with which any node finds it again.

use model::Timestamp;
use serde::{Deserialize, Serialize};

use crate::remote::command::Command;
use crate::remote::line::Line;
use crate::remote::sudo_call::SudoCall;
use crate::remote::workspace::{Workspace, WorkspacePaths};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StartedScript {
    /// The directory that holds the one with the script's state.
    pub parent: String,
    /// Name of the directory with the script's state.
    pub name: String,
    /// Text that changes when the host reboots.
    pub boot: String,
    /// Time by which the host has ended the script.
    pub deadline: Timestamp,
    pub workspace: WorkspacePaths,
    pub form: Form,
    /// The refusals of earlier forms by sudo, with which the log begins.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub refusals: String,
    /// Set before a node signals the script. Its exit code then no longer says how it would have ended.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_stopping: bool,
}

/// The form in which a command is run. Another one follows only if the host has shown that the command hasn't begun.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Form {
    LoginShell,
    Sh,
    Sudo { resets_environment: bool },
}

impl Form {
    pub const fn first(command: &Command) -> Self {
        if command.sudo { Self::Sudo { resets_environment: false } } else { Self::LoginShell }
    }

    /// Returns the call of sudo, if there is one. It has no terminal, which would end with the connection.
    pub const fn sudo_call(self) -> Option<SudoCall> {
        match self {
            Self::Sudo { resets_environment } => Some(SudoCall { needs_terminal: false, resets_environment }),
            Self::LoginShell | Self::Sh => None,
        }
    }

    pub fn line(self, command: &Command, workspace: &Workspace<'_>) -> Line {
        match self.sudo_call() {
            Some(call) => command.for_sudo(workspace, call),
            None if self == Self::Sh => command.for_sh(workspace),
            None => command.for_login_shell(workspace),
        }
    }
}
