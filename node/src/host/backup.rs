//! `squall backup` and `squall restore`.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use backup::resumption::{Continuing, MAX_COUNTED_TICKS, Resumption, SkippedTicks};
use backup::{Installation, PausedWorkflow, Progress, RestoreOptions, Restored, Staged};
use clap::Args;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::{LocalNode, data_dir, service};
use crate::command::print;
use crate::config::{self, Config};
use crate::data_dir::DataDir;
use crate::listen::Addresses;
use crate::startup::StartupStatus;
use crate::{servers, signals};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, Args)]
pub struct BackupArguments {
    /// The archive to write (tar.gz).
    file: PathBuf,
    /// Include the key. Anyone who gets the archive can then read its secrets.
    #[arg(long)]
    with_key: bool,
    /// Leave out the state of workflows, for a cluster whose PostgreSQL is lost.
    #[arg(long)]
    without_workflows: bool,
    /// Don't list the configured paths that need a separate backup.
    #[arg(long)]
    no_hints: bool,
    #[command(flatten)]
    node: LocalNode,
}

#[derive(Debug, Args)]
pub struct RestoreArguments {
    /// The archive.
    file: PathBuf,
    /// The datastore-key.json from the time of the backup [default: the archive's key, or else this node's].
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Restore even if no key can read the secrets. They and the packs' configurations are lost.
    #[arg(long, conflicts_with = "key")]
    without_secrets: bool,
    /// Restore only this node's files: users, local packs and overrides. For the other nodes of a cluster.
    #[arg(long)]
    files_only: bool,
    /// Restore only the state of workflows, for a cluster whose PostgreSQL was replaced.
    #[arg(long, conflicts_with = "files_only")]
    workflows_only: bool,
    /// Cordon all nodes, so that you can review unfinished executions before any action starts.
    #[arg(long, conflicts_with_all = ["files_only", "workflows_only"])]
    hold: bool,
    /// Let timers catch up on the time since the backup. Use it if Squall hasn't run since.
    #[arg(long, conflicts_with_all = ["files_only", "workflows_only"])]
    catch_up: bool,
    /// Only check that the archive is intact and that its secrets can be read.
    #[arg(long)]
    dry_run: bool,
    /// Don't print the next steps for a cluster.
    #[arg(long)]
    no_hints: bool,
    #[command(flatten)]
    node: LocalNode,
}

pub async fn backup(arguments: &BackupArguments) -> Result<()> {
    let (config, stop) = (load(&arguments.node)?, signals::stop_requested()?);
    ensure!(
        config.cluster.is_on() || !arguments.without_workflows,
        "--without-workflows is for the nodes of a cluster"
    );
    let (installation, progress) = (connect(&config, !arguments.without_workflows, &stop).await?, Progress::new(stop));
    let created = backup::create(&installation, &arguments.file, arguments.with_key, &progress).await;
    progress.finish();
    let created = created?;
    print(&format!("{}: {} bytes", arguments.file.display(), created.size))?;
    let content = config.content.base_path.iter().map(|path| ("content.base_path", path));
    let content = content.chain(config.content.packs_dirs.iter().map(|path| ("content.packs_dirs", path)));
    let users = config.auth.htpasswd_file.iter().map(|path| ("auth.htpasswd_file", path));
    for (key, path) in content.chain(users) {
        if !arguments.no_hints && !path.starts_with(&config.node.data_dir) {
            warn(&format!("{key} is outside the data directory: back up {} separately", path.display()));
        }
    }
    for path in &created.links {
        warn(&format!("{} points outside the data directory, so the archive doesn't have its content", path.display()));
    }
    for path in &created.keys {
        warn(&format!("{} is a key, and was left out", path.display()));
    }
    if arguments.without_workflows {
        warn("the archive has no state of workflows: restoring it fails those that are in progress");
    }
    warn_of_lost_secrets(&created.lost_secrets);
    warn_of_unreadable(created.unreadable);
    Ok(())
}

pub async fn restore(arguments: &RestoreArguments) -> Result<()> {
    let (config, stop) = (load(&arguments.node)?, signals::stop_requested()?);
    let (dir, is_cluster) = (&config.node.data_dir, config.cluster.is_on());
    ensure!(is_cluster || !arguments.files_only, "--files-only is for the nodes of a cluster");
    ensure!(is_cluster || !arguments.workflows_only, "--workflows-only is for the nodes of a cluster");
    let is_service = service::uses(dir).await;
    if !is_service && !arguments.dry_run {
        ensure_stopped(dir)?;
    }
    let installation = match arguments.files_only {
        true => without_servers(&config),
        false => connect(&config, true, &stop).await?,
    };
    let options = RestoreOptions {
        key: arguments.key.clone(),
        without_secrets: arguments.without_secrets,
        workflows_only: arguments.workflows_only,
        catch_up: arguments.catch_up,
        hold: arguments.hold.then(|| config.node_name()),
    };
    let progress = Progress::new(stop);
    let restore = async {
        let staged = backup::stage(&installation, &arguments.file, &options, &progress).await?;
        let losses = staged.losses.clone();
        if arguments.dry_run {
            return Ok((None, losses));
        }
        anyhow::Ok((Some(apply(staged, &installation, is_service, &progress).await?), losses))
    };
    let restored = restore.await;
    progress.finish();
    let (restored, losses) = restored?;
    if losses.lacks_key {
        warn("the configurations of packs can't be read: set them again");
    }
    warn_of_lost_secrets(&losses.secrets);
    match restored {
        Some(restored) => {
            report(&restored, arguments, &installation)?;
            // A service has started again by now, and so will the nodes of a playbook.
            advise_to_hold(&restored, arguments, !is_service && !arguments.no_hints)
        }
        None => print(&format!("{} can be restored here. Nothing was changed.", arguments.file.display())),
    }
}

async fn apply(staged: Staged, installation: &Installation, is_service: bool, progress: &Progress) -> Result<Restored> {
    if is_service {
        service::stop().await?;
    }
    let apply = async {
        ensure_stopped(&installation.data_dir)?;
        staged.apply(installation, progress).await
    };
    let restored = apply.await;
    // After a failure, the node either has its previous data or refuses to start.
    let started = if is_service { service::start().await } else { Ok(()) };
    let restored = restored?;
    started.context("the backup is restored, but the node didn't start").map(|()| restored)
}

fn report(restored: &Restored, arguments: &RestoreArguments, installation: &Installation) -> Result<()> {
    let (dir, file) = (installation.data_dir.display(), arguments.file.display());
    if let Some(previous) = &restored.previous {
        print(&format!("The replaced data is in {}. Delete it when you no longer need it.", previous.display()))?;
    }
    match installation.is_cluster {
        true if arguments.files_only => print(&format!("{dir} has the files of {file}."))?,
        true if arguments.workflows_only => print(&format!("The cluster has the workflows of {file}."))?,
        true if arguments.no_hints => print(&format!("The cluster has the data of {file}."))?,
        true => print(&format!(
            "The cluster has the data of {file}. Repeat this command with --files-only on each other node, then start them."
        ))?,
        false => print(&format!("{dir} has the data of {file}."))?,
    }
    warn_of_unreadable(restored.unreadable);
    if arguments.files_only || arguments.workflows_only { Ok(()) } else { report_resumption(&restored.resumption) }
}

fn advise_to_hold(restored: &Restored, arguments: &RestoreArguments, is_in_time: bool) -> Result<()> {
    let is_whole = !arguments.files_only && !arguments.workflows_only;
    if is_in_time && is_whole && !arguments.hold && !restored.resumption.continuing.listed.is_empty() {
        print("To review them before anything runs, repeat this restore with --hold before you start Squall.")?;
    }
    Ok(())
}

fn report_resumption(Resumption { skipped, unfinished, paused, continuing, held_nodes }: &Resumption) -> Result<()> {
    if !skipped.is_empty() {
        print("Timers resume from now. These runs were due after the backup, and are skipped:")?;
    }
    for SkippedTicks { rule, count, first, last } in skipped {
        print(&match *count {
            1 => format!("  {rule}: the run at {first}"),
            MAX_COUNTED_TICKS.. => format!("  {rule}: all runs from {first} to {last}"),
            _ => format!("  {rule}: {count} runs from {first} to {last}"),
        })?;
    }
    if *unfinished > 0 {
        print(&format!("Executions that were unfinished at the time of the backup: {unfinished}"))?;
    }
    report_paused(paused)?;
    report_continuing(continuing)?;
    if !held_nodes.is_empty() {
        print(
            "These nodes are cordoned, and start no action. With Squall running, cancel the executions that must not \
             continue. Then run:",
        )?;
    }
    held_nodes.iter().try_for_each(|node| print(&format!("  squall cluster uncordon {node}")))
}

fn report_paused(workflows: &[PausedWorkflow]) -> Result<()> {
    if workflows.is_empty() {
        return Ok(());
    }
    print("These workflows had a running task, whose outcome is unknown. They start no further task and no cleanup:")?;
    for PausedWorkflow { id, action, tasks } in workflows {
        let tasks = Vec::from_iter(tasks.iter().map(|(task, hosts)| with_hosts(task, hosts)));
        print(&format!("  {id}  {action}: {}", tasks.join(", ")))?;
    }
    print("Check what these tasks have done. Then, with Squall running, decide about each workflow:")?;
    print("  st2 execution resume ID          continues as after a failure, including any cleanup")?;
    print("  st2 execution cancel --force ID  ends it without its cleanup")
}

fn with_hosts(task: &str, hosts: &BTreeSet<String>) -> String {
    const MAX_HOSTS: usize = 10;
    let listed = Vec::from_iter(hosts.iter().take(MAX_HOSTS).map(String::as_str)).join(", ");
    match hosts.len() {
        0 => task.to_owned(),
        1..=MAX_HOSTS => format!("{task} (on {listed})"),
        count => format!("{task} (on {listed} and {} more)", count - MAX_HOSTS),
    }
}

fn report_continuing(Continuing { listed, unlisted }: &Continuing) -> Result<()> {
    if listed.is_empty() {
        return Ok(());
    }
    print("These executions continue from the time of the backup. Whatever they did after it runs AGAIN:")?;
    for (id, action) in listed {
        print(&format!("  {id}  {action}"))?;
    }
    if *unlisted > 0 {
        print(&format!("  and {unlisted} more"))?;
    }
    Ok(())
}

fn warn_of_lost_secrets(names: &[String]) {
    if !names.is_empty() {
        let advice = "find the datastore-key.json that encrypted them, or set them again";
        warn(&format!("the key can't read these secrets; {advice}: {}", names.join(", ")));
    }
}

fn warn_of_unreadable(count: u64) {
    if count > 0 {
        warn(&format!("{count} damaged documents can't be read and were left out"));
    }
}

fn warn(text: &str) {
    let _ = writeln!(std::io::stderr(), "warning: {text}");
}

fn ensure_stopped(dir: &Path) -> Result<()> {
    // A node that is starting has no addresses yet.
    let runs = Addresses::read(dir)?.is_some() || raft::identity::is_in_use(&DataDir { root: dir.to_owned() }.raft());
    ensure!(!runs, "a node is running on {}: stop it first", dir.display());
    Ok(())
}

/// Returns the node's configuration. `--data-dir` alone stands for a single node, unless the installed one has it.
fn load(node: &LocalNode) -> Result<Config> {
    let dir = data_dir(node)?;
    let installed = config::load_installed(node.config.as_deref()).ok().flatten();
    if let Some(config) = installed.filter(|config| config.node.data_dir == dir) {
        return Ok(config);
    }
    let config = config::load_local(Some(&dir), None)?.context("which node? Specify --config or --data-dir")?;
    let is_of_cluster = dir.join("cluster.json").exists() && !dir.join("squall.db").exists();
    ensure!(config.cluster.is_on() || !is_of_cluster, "{} belongs to a node of a cluster: use --config", dir.display());
    Ok(config)
}

fn without_servers(config: &Config) -> Installation {
    Installation {
        data_dir: config.node.data_dir.clone(),
        is_cluster: config.cluster.is_on(),
        key_file: config.keyvalue.encryption_key_path.clone(),
        store: None,
        workflows: None,
    }
}

/// Connects to the databases that are on servers. The connections end with the process.
async fn connect(config: &Config, with_workflows: bool, stop: &CancellationToken) -> Result<Installation> {
    let (data, board) = (DataDir { root: config.node.data_dir.clone() }, StartupStatus::new(&["store", "workflow"]));
    board.set("store", Ok(()));
    let mut installation = without_servers(config);
    let connect = async {
        if !config.store.is_embedded() {
            board.set("store", Err("connecting".to_owned()));
            installation.store = Some(servers::store(config, &data, &board).await?.port);
        }
        if with_workflows && !config.workflow.is_embedded() {
            installation.workflows = Some(servers::workflow(config, &data, &board).await?);
        }
        anyhow::Ok(())
    };
    match stop.run_until_cancelled(timeout(CONNECT_TIMEOUT, connect)).await.context("interrupted")? {
        Ok(connected) => connected.map(|()| installation),
        Err(_) => bail!("can't connect to the databases within {CONNECT_TIMEOUT:?}: {}", board.first_problem()),
    }
}
