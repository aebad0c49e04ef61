//! `squall link-stackstorm`: lets the paths below `/opt/stackstorm` lead to the node's files.

use anyhow::{Context, Result, ensure};
use clap::{Args, ValueEnum};
use content::stackstorm_dir::Counterpart;

use super::LocalNode;
use crate::command::print;
use crate::config::{self, Config};

#[derive(Debug, Args)]
pub struct LinkArguments {
    /// Change nothing, and fail if one of these directories has changes that the node doesn't read.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    check: Vec<Directory>,
    /// Link a directory even if it has such changes. They stay in NAME.before-squall.
    #[arg(long, conflicts_with = "check")]
    ignore_changes: bool,
    #[command(flatten)]
    node: LocalNode,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Directory {
    Packs,
    Configs,
    Overrides,
    Rbac,
    Virtualenvs,
}

impl Directory {
    pub const ALL: [Self; 5] = [Self::Packs, Self::Configs, Self::Overrides, Self::Rbac, Self::Virtualenvs];

    /// Returns `None` if the node reads StackStorm's path already.
    fn unlinked(self, config: &Config) -> Option<Counterpart> {
        let below_base = |name| (name, config.base_path().join(name));
        let (name, ours) = match self {
            Self::Packs if config.content.packs_dirs.contains(&config.base_path().join("packs")) => below_base("packs"),
            Self::Packs => ("packs", config.node.data_dir.join("packs")),
            Self::Configs => below_base("configs"),
            Self::Overrides => below_base("overrides"),
            Self::Rbac => ("rbac", config.rbac_dir()),
            Self::Virtualenvs => below_base("virtualenvs"),
        };
        let (content, theirs) = (&config.content, config.content.stackstorm_dir.join(name));
        let is_read = content
            .packs_dirs
            .iter()
            .chain(&content.configs_dir)
            .chain(&content.overrides_dir)
            .chain([&ours])
            .any(|dir| *dir == theirs);
        Some(Counterpart { theirs, ours }).filter(|pair| !is_read && !pair.is_linked())
    }
}

pub async fn run(arguments: LinkArguments) -> Result<()> {
    let LinkArguments { check, ignore_changes, node } = arguments;
    let config = config::load_local(node.data_dir.as_deref(), node.config.as_deref());
    tokio::task::spawn_blocking(move || match config {
        // The commands that check also run where there is no node, and for users who can't read its configuration.
        Ok(None) | Err(_) if !check.is_empty() => Ok(()),
        Ok(Some(config)) if !check.is_empty() => require_no_changes(&config, &check),
        config => {
            print(&link(&config?.context("no node is installed: specify --config or --data-dir")?, ignore_changes)?)
        }
    })
    .await?
}

/// Describes the changes that the node doesn't read. Virtualenvs don't count, because each product builds its own. Blocks.
pub fn ignored_changes(config: &Config, directories: &[Directory]) -> Vec<String> {
    let copied = directories.iter().filter(|directory| **directory != Directory::Virtualenvs);
    copied.filter_map(|directory| directory.unlinked(config)?.ignored_changes()).collect()
}

fn require_no_changes(config: &Config, directories: &[Directory]) -> Result<()> {
    let changes = ignored_changes(config, directories);
    ensure!(
        changes.is_empty(),
        "{}\nTo leave these changes behind, run `squall link-stackstorm --ignore-changes`.",
        changes.join("\n")
    );
    Ok(())
}

/// Links all directories, and returns a report. Blocks.
pub fn link(config: &Config, ignore_changes: bool) -> Result<String> {
    let root = &config.content.stackstorm_dir;
    ensure!(
        !root.join("st2/bin/st2api").exists(),
        "StackStorm is still installed in {}: remove its package first",
        root.display()
    );
    if !ignore_changes {
        require_no_changes(config, &Directory::ALL)?;
    }
    let mut lines = vec![format!("linked: the directories in {} lead to the node's", root.display())];
    for pair in Directory::ALL.iter().filter_map(|directory| directory.unlinked(config)) {
        let kept = pair.link().with_context(|| format!("can't link {}", pair.theirs.display()))?;
        lines.extend(kept.map(|kept| format!("kept: the former files are in {}", kept.display())));
    }
    Ok(lines.join("\n"))
}
