//! The tree of commands, and the global options.

use crate::args::{self, flag, option};
use crate::command::Command;
use crate::resources::{Resource, find};
use crate::{
    actions, aliases, api_keys, apply, executions, inquiries, keys, outbox, packs, pools, rbac, resource_commands,
    routes, rules, run_action, schedules, sensors, service_registry, session, shares, teams, trace, triggers, users,
    webhooks, workflows,
};

/// The commands of the first level, in the order in which help lists them.
const NAMES: &str = "run action action-alias auth login logout whoami apikey audit execution inquiry key pack policy \
                     policy-type rule route webhook timer schedule runner sensor trace trigger trigger-instance rule-enforcement \
                     workflow service-registry user rbac role role-assignment team host ssh-key pool outbox apply mcp";

/// Returns a command of the first level. Only this one is created, because creating all of them would slow each call
/// down.
pub fn command(name: &str) -> Option<Command> {
    Some(match name {
        "run" => run_action::run_command(),
        "apply" => apply::command(),
        "mcp" => crate::mcp::command(),
        "auth" => session::auth_command(),
        "login" => session::login_command(),
        "logout" => session::logout_command(),
        "whoami" => session::whoami_command(),
        "workflow" => Command::group("workflow", "Check workflow definitions", workflows::commands()),
        "rbac" => Command::group("rbac", "Turn on role-based access control, and assign roles", rbac::commands()),
        "user" => Command::group("user", "Manage users and passwords", users::commands()),
        "team" => Command::group("team", "Manage teams", teams::commands()),
        "host" => Command::group("host", "Manage and test registered hosts", crate::hosts::commands()),
        "ssh-key" => Command::group("ssh-key", "Manage the SSH keys of registered hosts", crate::ssh_keys::commands()),
        "outbox" => Command::group("outbox", "Manage messages that haven't arrived", outbox::commands()),
        "schedule" => Command::group("schedule", "Show and run scheduled jobs", schedules::commands()),
        "pool" => Command::group("pool", "Show pools of nodes", pools::commands()),
        "service-registry" => Command::group("service-registry", "Show running services", service_registry::commands()),
        _ => resource_group(find(name)?),
    })
}

fn resource_group(resource: &'static Resource) -> Command {
    let mut commands = resource_commands::commands(resource);
    commands.extend(match resource.name {
        "action" => actions::commands().into_iter().chain(shares::commands()).collect(),
        "action-alias" => aliases::commands(),
        "apikey" => api_keys::commands(),
        "execution" => executions::commands(),
        "inquiry" => inquiries::commands(),
        "key" => keys::commands(),
        "pack" => packs::commands(),
        "route" => routes::commands(),
        "rule" => rules::commands(),
        "sensor" => sensors::commands(),
        "trace" => trace::commands(),
        "trigger" => triggers::commands(),
        "trigger-instance" => triggers::instance_commands(),
        "webhook" => webhooks::commands(),
        _ => Vec::new(),
    });
    Command::group(resource.name, resource.about, commands)
}

/// Returns the program with its global options, which come before the command.
pub fn program() -> clap::Command {
    args::command("st2", "Command line of Squall, compatible with StackStorm's").args([
        flag("--version", "Print the version"),
        option(
            "--url",
            "Base URL of all services: http://HOST for StackStorm's three ports, http://HOST:PORT for one port that \
             serves everything [default: $ST2_BASE_URL or http://127.0.0.1]",
        ),
        option("--auth-url", "URL of the authentication service [default: $ST2_AUTH_URL]"),
        option("--api-url", "URL of the API, with its version [default: $ST2_API_URL]"),
        option("--stream-url", "URL of the event stream [default: $ST2_STREAM_URL]"),
        option("--api-version", "Version of the API [default: $ST2_API_VERSION or v1]"),
        option(
            "--cacert",
            "CA bundle to verify certificates with, or \"yes\" for the system's; without it, certificates aren't \
             verified [default: $ST2_CACERT]",
        ),
        option("--basic-auth", "user:password for a proxy in front of the API [default: $ST2_BASIC_AUTH]"),
        option("--config-file", "Configuration file [default: $ST2_CONFIG_FILE or ~/.st2/config]"),
        flag("--print-config", "Print the configuration, including passwords"),
        flag("--skip-config", "Ignore the configuration file"),
        flag("--debug", "Print requests and responses"),
        flag("--enable-profiler", "Accepted for compatibility, and ignored"),
        option("--generate-completion", "Print a completion script for this shell: bash, zsh or fish"),
        option("--generate-man", "Write manual pages to this directory"),
    ])
}

/// Returns the program with all commands.
pub fn tree() -> clap::Command {
    program().subcommands(NAMES.split(' ').filter_map(command).map(Command::describe))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resources::RESOURCES;

    #[test]
    fn every_command_is_in_the_tree() {
        assert!(RESOURCES.iter().all(|resource| NAMES.split(' ').any(|name| name == resource.name)));
        let tree = tree();
        assert_eq!(tree.get_subcommands().map(clap::Command::get_name).collect::<Vec<_>>().join(" "), NAMES);
        for command in tree.get_subcommands() {
            assert!(command.get_about().is_some(), "{command:?}");
        }
    }

    #[test]
    fn options_and_arguments_of_each_command_are_consistent() {
        tree().debug_assert();
    }
}
