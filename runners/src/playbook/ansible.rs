//! The processes of `ansible-playbook`: their user, directory, environment and credentials.

use std::io;
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::sync::watch;

use super::events::Events;
use super::jobs::MARK_VARIABLE;
use super::parameters::Parameters;
use super::selected_hosts::SelectedHosts;
use super::ssh_defaults::SshDefaults;
use super::workspace::Workspace;
use crate::attempt_files;
use crate::live_output::LiveOutput;
use crate::process::spawn::Environment;
use crate::process::{AttemptCgroup, Child, Command, Limits, Pipes, ProcessOutcome, SystemUser, supervise};
use crate::runner::{Attempt, AttemptError};
use crate::shell::execute::user_environment;
use crate::stop::StopReceiver;

/// Takes the directory, and then Ansible's arguments. It enters the directory with the rights of the action's user.
const LAUNCHER: &str = r#"command -v ansible-playbook >/dev/null || {
    echo 'ansible-playbook was not found. Install ansible-core on the node.' >&2; exit 127; }
cd "$1" && shift && exec ansible-playbook "$@""#;
const DEFAULT_PLUGIN_PATH: &str = "~/.ansible/plugins/callback:/usr/share/ansible/plugins/callback";
/// Parent of the directory for ssh's sockets, whose paths must be short.
const SOCKETS_PARENT: &str = "/tmp";
const KEY_FILE: &str = "key";

/// The settings that a playbook shares with the one that stops it.
pub struct Ansible {
    pub playbook: PathBuf,
    pub workspace: Workspace,
    pub selected: SelectedHosts,
    /// Each attempt has its own, because ssh would share a connection between different credentials.
    _sockets: Workspace,
    user: Option<SystemUser>,
    directory: PathBuf,
    arguments: Vec<String>,
    environment: Environment,
}

pub struct AnsibleProcess {
    child: Child,
    pipes: Pipes,
    socket: UnixStream,
}

impl Ansible {
    pub async fn prepare(run: &Attempt<'_>, parameters: &Parameters) -> Result<Self, AttemptError> {
        let user = match run.team_user().await? {
            Some(user) => Some(user),
            None => run.host.python.user()?.cloned(),
        };
        let user = user.as_ref().map(SystemUser::for_run);
        let workspace = Workspace::create(&attempt_files::root(run.host, run.services), user.as_ref()).await?;
        let sockets = Workspace::create(Path::new(SOCKETS_PARENT), user.as_ref()).await?;
        workspace.write("squall_events.py", include_str!("squall_events.py")).await?;
        let mut arguments = Vec::from_iter(parameters.inventory.iter().map(|source| format!("--inventory={source}")));
        let mut selected = SelectedHosts::default();
        if let Some(hosts) = &parameters.hosts {
            selected = SelectedHosts::read(run, hosts)?;
            arguments
                .push(format!("--inventory={}", workspace.write("hosts.json", &selected.inventory()).await?.display()));
        }
        for (option, name, text) in [
            ("--extra-vars=@", "variables.json", Some(&parameters.variables()?)),
            ("--private-key=", KEY_FILE, parameters.private_key.as_ref()),
            ("--vault-password-file=", "vault", parameters.vault_password.as_ref()),
        ] {
            if let Some(text) = text {
                let file = workspace.write(name, &format!("{}\n", text.trim_end())).await?;
                arguments.push(format!("{option}{}", file.display()));
            }
        }
        for (number, (id, password)) in parameters.vault_passwords.iter().flatten().enumerate() {
            // Ansible reads what follows the first `@` as a file or a program.
            if id.is_empty() || id.contains('@') {
                return Err(AttemptError::new("A vault ID in \"vault_passwords\" can't be empty or contain \"@\"."));
            }
            let file = workspace.write(&format!("vault{number}"), &format!("{}\n", password.trim_end())).await?;
            arguments.push(format!("--vault-id={id}@{}", file.display()));
        }
        if parameters.node_ssh_settings {
            let key = parameters.private_key.as_ref().map(|_| workspace.path().join(KEY_FILE));
            let is_node_user = user.as_ref().is_none_or(|user| user.uid == nix::unistd::geteuid().as_raw());
            let defaults = Box::pin(SshDefaults::new(run, &workspace, key.as_deref(), is_node_user)).await?;
            workspace.write("ssh_defaults.json", &serde_json::to_string(&defaults)?).await?;
        }
        let environment = environment(run, user.as_ref(), workspace.path(), sockets.path()).await?;
        let directory = working_directory(run, parameters).await?;
        let playbook = directory.join(&parameters.playbook);
        Ok(Self { playbook, workspace, selected, _sockets: sockets, user, directory, arguments, environment })
    }

    pub fn start(
        &self,
        playbook: &Path,
        options: Vec<String>,
        group: Option<&AttemptCgroup>,
    ) -> io::Result<(AnsibleProcess, Events)> {
        let (pipes, stdout, stderr) = Pipes::open(self.user.as_ref())?;
        let (socket, theirs) = UnixStream::pair()?;
        socket.set_nonblocking(true)?;
        let events = Events::new(tokio::net::UnixStream::from_std(socket.try_clone()?)?);
        let shell = ["sh", "-c", LAUNCHER, "sh"].map(str::to_owned);
        let paths = [self.directory.as_path(), playbook].map(|path| path.display().to_string());
        let command = Command {
            program: "/bin/sh".to_owned(),
            args: shell.into_iter().chain(paths).chain(self.arguments.iter().cloned()).chain(options).collect(),
            environment: self.environment.clone(),
            descriptors: vec![(stdout, 1), (stderr, 2), (theirs.into(), 3)],
            join: group.map(AttemptCgroup::join_files).unwrap_or_default(),
            directory: None,
            user: self.user.clone(),
        };
        Ok((AnsibleProcess { child: command.spawn()?, pipes, socket }, events))
    }
}

impl AnsibleProcess {
    /// Waits for the end of the process. Its events then end too, even if a descendant holds their socket open.
    pub async fn wait(
        mut self,
        run: &Attempt<'_>,
        timeout: Duration,
        mut stop: StopReceiver,
        live: &LiveOutput,
    ) -> io::Result<ProcessOutcome> {
        let options = &run.host.options;
        let limits = Limits { timeout: Some(timeout), grace: options.kill_grace, output: options.output_limit };
        let finished = supervise(&mut self.child, self.pipes, limits, &mut stop, live, watch::channel(false).1).await;
        self.socket.shutdown(Shutdown::Both)?;
        finished
    }
}

/// Returns `cwd`, or else the folder of a playbook with an absolute path, or else the pack of the calling workflow.
async fn working_directory(run: &Attempt<'_>, parameters: &Parameters) -> Result<PathBuf, AttemptError> {
    let of_playbook = Path::new(&parameters.playbook).parent().filter(|folder| folder.is_absolute());
    let named = parameters.cwd.as_deref().map(Path::new).or(of_playbook).unwrap_or(Path::new(""));
    if named.is_absolute() {
        return Ok(named.to_owned());
    }
    let pack = Box::pin(run.workflow_pack_directory()).await?;
    let outside = || AttemptError::new("Outside a workflow, \"playbook\" or \"cwd\" must be an absolute path.");
    Ok(pack.ok_or_else(outside)?.join(named))
}

async fn environment(
    run: &Attempt<'_>,
    user: Option<&SystemUser>,
    workspace: &Path,
    sockets: &Path,
) -> Result<Environment, AttemptError> {
    let (options, mut environment) = (&run.host.options, run.host.environment.clone());
    let team = run.execution.context.server.acting_team.as_deref();
    if !options.ssh.lends_credentials_to(team) {
        environment.remove("SSH_AUTH_SOCK");
    }
    environment.extend(user.into_iter().flat_map(SystemUser::variables));
    let defaults = [
        ("LC_ALL", "C.UTF-8"),
        // It holds the arguments of tasks. The default is in the home directory, which actions share.
        ("ANSIBLE_LOCAL_TEMP", &workspace.join("tmp").display().to_string()),
        // By default, Ansible leaves out the diffs of files above 102 KiB, and only warns of an unreadable inventory.
        ("ANSIBLE_MAX_DIFF_SIZE", &options.output_limit.to_string()),
        (
            "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED",
            &run.parameters.action.get("inventory").is_some_and(|source| source.is_string()).to_string(),
        ),
    ];
    environment.extend(defaults.map(|(name, value)| (name.to_owned(), value.to_owned())));
    user_environment(&run.parameters.runner, &mut environment)?;
    environment.extend(run.environment(false).await?);
    let other_plugins = environment.get("ANSIBLE_CALLBACK_PLUGINS").map_or(DEFAULT_PLUGIN_PATH, String::as_str);
    let fixed = [
        ("ANSIBLE_STDOUT_CALLBACK", "squall_events"),
        ("ANSIBLE_CALLBACK_PLUGINS", &format!("{}:{other_plugins}", workspace.display())),
        ("ANSIBLE_SSH_CONTROL_PATH_DIR", &sockets.display().to_string()),
        ("ANSIBLE_FORCE_COLOR", "false"),
        ("SQUALL_MARK_VARIABLE", MARK_VARIABLE),
    ];
    environment.extend(fixed.map(|(name, value)| (name.to_owned(), value.to_owned())));
    Ok(environment)
}
