//! The effects that the value of a parameter can have.

use serde_json::Value;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Control {
    /// Neither what runs nor where, such as a timeout. Every caller may set it.
    Setting,
    /// Nothing: it stays data.
    Value,
    /// One argument of a program, which would take a leading dash for an option.
    Argument,
    /// Several arguments, which are split and expanded as in a shell.
    Arguments,
    /// The dashes of all of a script's options.
    OptionPrefix,
    Command(Shell),
    /// The variables of a process. Some make it load other code.
    Environment,
    /// The code that runs or is installed.
    Code,
    /// A path on the node from which Ansible loads code. A relative one starts at a pack.
    AnsiblePath,
    /// A host pattern, in which `@` names a file of the node.
    AnsiblePattern,
    /// Variables, of which `ansible_…` are Ansible's own settings.
    AnsibleVariables,
    Directory,
    /// A directory that a shell expands, as in `~/app`.
    ShellDirectory,
    /// The path of a file that a copy reads on a host.
    CopySource,
    /// The path of a file that a copy writes on its hosts.
    CopyDestination,
    /// Paths on the node, separated by commas or line breaks.
    NodeFiles,
    /// The text of a private key, or its path on the node.
    PrivateKey,
    /// The hosts on which the action acts.
    Hosts,
    /// Another part of where the action connects, such as a port, a proxy or a URL.
    Address,
    /// The user that the action runs or logs in as.
    Account,
    /// A check, such as that of a certificate, or the people who may approve.
    Safeguard,
}

/// The language of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shell {
    Posix,
    /// `cmd.exe`.
    Cmd,
    PowerShell,
}

impl Control {
    /// Returns what a caller gains by choosing the value, as the end of "It lets them …". `None` if it gives nothing, or if
    /// admission rejects the values that would.
    pub const fn reach(self) -> Option<&'static str> {
        match self {
            Self::Command(_) | Self::Environment => Some("run any command"),
            Self::Code | Self::AnsiblePath => Some("choose the code that runs"),
            Self::OptionPrefix => Some("change the script's options"),
            Self::Directory | Self::ShellDirectory => Some("choose any directory"),
            Self::CopySource => Some("read any file on the source host, as root if the copy uses sudo"),
            Self::CopyDestination => Some("write any file on the hosts, as root if the copy uses sudo"),
            Self::Hosts => Some("choose any host"),
            Self::AnsiblePattern => Some("choose any host of the inventory"),
            Self::Address => Some("choose where it connects"),
            Self::Account => Some("choose the account that it uses"),
            Self::Safeguard => Some("weaken or skip its checks"),
            Self::Setting
            | Self::Value
            | Self::Argument
            | Self::Arguments
            | Self::AnsibleVariables
            | Self::NodeFiles
            | Self::PrivateKey => None,
        }
    }

    /// Returns `true` if the value decides who receives what a remote action sends, such as its token.
    pub const fn selects_receiver(self) -> bool {
        matches!(self, Self::Hosts | Self::Address | Self::Account)
    }
}

/// Returns `true` if a parameter accepts only values that its author has listed.
pub fn has_listed_values(schema: &Value) -> bool {
    let has_listed_items = schema["type"] == "array" && !schema["items"]["enum"].is_null();
    !schema["enum"].is_null() || !schema["choices"].is_null() || has_listed_items
}
