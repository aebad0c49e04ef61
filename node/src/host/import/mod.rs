//! `squall import`: takes over the database and files of a StackStorm installation.

mod configuration;
mod scratch;

use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::Args;
use content::install::packs_root;
use domain::{Parts, Rbac, Services};
use import::{Destination, Installation, Report, Retention, Settings, Source, Target};
use nix::unistd::geteuid;

use self::configuration::Proposal;
use self::scratch::Scratch;
use super::stackstorm_dir;
use crate::command::print;
use crate::config::{self, Config};
use crate::data_dir::{DataDir, write_private};
use crate::listen::Addresses;
use crate::startup::StartupStatus;
use crate::{run, servers, start_guards};

const LINK_NOTE: &str = "not linked: to keep using the paths below /opt/stackstorm, run `squall link-stackstorm`";
const RBAC_NOTE: &str = "RBAC: StackStorm restricts its users, so the node starts only with rbac.enable = true, or with \
                         rbac.ignore_imported_roles = true, which lets every user and API key do everything";

#[derive(Debug, Args)]
pub struct ImportArguments {
    /// StackStorm's database: the URL of the MongoDB, or a directory that mongodump has written. If the URL has a user
    /// without a password, the one in StackStorm's configuration is used.
    #[arg(long, value_name = "URL|DIR")]
    mongodb: String,
    /// StackStorm's configuration. In a copy of the installation, the files that it names may lie beside it.
    #[arg(long, value_name = "FILE", default_value = "/etc/st2/st2.conf")]
    config: PathBuf,
    /// Only report what is new and what would be left out.
    #[arg(long)]
    dry_run: bool,
    /// Configuration of the node that takes everything over [default: /etc/squall/squall.toml].
    #[arg(long, value_name = "FILE", conflicts_with = "data_dir")]
    node_config: Option<PathBuf>,
    /// Data directory of the node.
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
}

pub async fn run(arguments: &ImportArguments) -> Result<()> {
    let config = config::load_local(arguments.data_dir.as_deref(), arguments.node_config.as_deref())?
        .context("which node should receive the import? Specify --node-config or --data-dir")?;
    let installation = Installation::read(&arguments.config)?;
    let password = installation.database_password();
    let source = Source::open(&arguments.mongodb, installation.database(), password).await?;
    let dry_run = arguments.dry_run;
    let (config, installation, prepared) = tokio::task::spawn_blocking(move || {
        let prepared = prepare(&config, &installation, dry_run);
        (config, installation, prepared)
    })
    .await?;
    let prepared = prepared?;
    let report = import_into(&config, &prepared, installation, source).await;
    // A trial in another directory leaves the rest of the machine alone.
    let is_installed = arguments.data_dir.is_none() && arguments.node_config.is_none();
    if dry_run {
        let links =
            if is_installed { "will be linked: the directories in /opt/stackstorm, to the node's" } else { LINK_NOTE };
        return print(&format!("{}\n{links}\n{}", report?, prepared.notes));
    }
    let report = report.context("the import is incomplete, and the node won't start until you repeat it")?;
    let node = prepared.node.clone();
    let links = tokio::task::spawn_blocking(move || {
        node.drop_outdated_admin_password()?;
        std::fs::remove_file(node.incomplete_import_mark())?;
        let linked = is_installed
            .then(|| stackstorm_dir::link(&config, false).unwrap_or_else(|error| format!("{LINK_NOTE} ({error:#})")));
        anyhow::Ok(linked.unwrap_or_else(|| LINK_NOTE.to_owned()))
    })
    .await??;
    print(&format!("{report}\n{links}\n{}", prepared.notes))
}

/// The node's data directory, ready for the import.
struct Prepared {
    node: DataDir,
    /// `Some` in a dry run.
    scratch: Option<Scratch>,
    /// Lines for the report.
    notes: String,
    /// The configuration that the node is to start with, unless it needs a correction.
    proposed: Option<Config>,
}

impl Prepared {
    /// Returns the directory that may be written to.
    fn writable(&self) -> &DataDir {
        self.scratch.as_ref().map_or(&self.node, |scratch| &scratch.data)
    }
}

/// Checks the node, and writes the files that must exist before any data does. Blocks.
fn prepare(config: &Config, installation: &Installation, dry_run: bool) -> Result<Prepared> {
    let dir = &config.node.data_dir;
    // Fails before anything is written.
    installation.crypto()?;
    let node = if dry_run {
        DataDir { root: dir.canonicalize().or_else(|_| std::path::absolute(dir))? }
    } else {
        let runs = config.store.is_embedded() && Addresses::read(dir)?.is_some();
        ensure!(!runs, "a node runs on {}: stop it first, for example with systemctl stop squall", dir.display());
        DataDir::open(dir)?
    };
    let lacks_key = config.keyvalue.encryption_key_path.is_none() && node.own_key()?.is_none();
    ensure!(
        !(config.cluster.is_on() && lacks_key),
        "start the node once before the import: the cluster hasn't agreed on a key for secrets"
    );
    start_guards::ensure_restored(&node)?;
    let scratch = dry_run.then(|| Scratch::copy_of(&node)).transpose()?;
    let writable = scratch.as_ref().map_or(&node, |scratch| &scratch.data);
    // The first import creates the key. After one, a missing key is a loss.
    writable.crypto(config.keyvalue.encryption_key_path.as_deref())?;
    let Proposal { config: proposed, mut notes } =
        configuration::write(config, &Settings::of(installation), &node, writable)?;
    if installation.uses_rbac() {
        write_private(&writable.rbac_mark(), "")?;
        notes.extend(["\n", RBAC_NOTE]);
    }
    write_private(&writable.incomplete_import_mark(), "")?;
    if let Some(owner) = node.root.metadata().ok().map(|dir| dir.uid()).filter(|owner| *owner != geteuid().as_raw()) {
        let dir = node.root.display();
        notes.push_str(&format!("\nowner: if the node runs as the owner of {dir}, run `chown -R {owner} {dir}` first"));
    }
    Ok(Prepared { node, scratch, notes, proposed })
}

async fn import_into(
    config: &Config,
    prepared: &Prepared,
    installation: Installation,
    source: Source,
) -> Result<Report> {
    let (data, writable, dry_run) = (&prepared.node, prepared.writable(), prepared.scratch.is_some());
    let crypto = writable.crypto(config.keyvalue.encryption_key_path.as_deref())?;
    let board = StartupStatus::new(&["store", "workflow"]);
    let store = servers::store(config, writable, &board).await?;
    let workflows = servers::workflow(config, writable, &board).await?;
    // Nothing is read from the system packs.
    let settings = run::settings(config, data, &data.root.join("system-packs"));
    let files = Destination {
        packs: packs_root(&settings),
        base_path: settings.base_path.clone(),
        htpasswd: config.auth.htpasswd_file.clone().unwrap_or_else(|| data.htpasswd()),
    };
    // The import runs nothing on behalf of a user.
    let services =
        Services::new(Parts { crypto: Some(crypto), ..Parts::single_node(store.port.clone(), settings, Rbac::Off) });
    let history = prepared.proposed.as_ref().unwrap_or(config).garbage_collector.of_history().into_iter();
    let retentions = history
        .filter_map(|(setting, ttl, (collection, field))| Some(Retention { collection, field, ttl: ttl?, setting }));
    let retentions = retentions.collect();
    let progress = |part: &str| drop(writeln!(std::io::stderr(), "importing {part}"));
    let target = Target { services, workflows: workflows.clone(), files, retentions, dry_run, progress };
    let report = Box::pin(import::import(target, installation, source)).await;
    workflows.close().await;
    store.close.await;
    report
}
