//! Writes the node's configuration with the settings of `st2.conf` to a file for the operator to review.

use std::path::Path;

use anyhow::{Context, Result};
use import::Settings;

use crate::action_users::ActionUsers;
use crate::config::{self, Config};
use crate::data_dir::{DataDir, write_private};

const HEADER: &str = "# The node's configuration with the settings of StackStorm's st2.conf, written by `squall import`.\n\
                      # No node reads this file by itself, and the next import replaces it.\n\n";

pub struct Proposal {
    /// `None` if the file needs a correction before it can be loaded.
    pub config: Option<Config>,
    /// Lines for the report.
    pub notes: String,
}

/// Writes the file to `written`. `node` is the node's data directory, which is another one in a dry run. Blocks.
pub fn write(config: &Config, settings: &Settings, node: &DataDir, written: &DataDir) -> Result<Proposal> {
    let mut table = match config.sources.file() {
        Some(file) => read(file).with_context(|| format!("can't read {}", file.display()))?,
        None => {
            let section =
                toml::Table::from_iter([("data_dir".to_owned(), node.root.to_string_lossy().as_ref().into())]);
            toml::Table::from_iter([("node".to_owned(), section.into())])
        }
    };
    settings.apply(&mut table)?;
    let file = written.imported_config();
    write_private(&file, format!("{HEADER}{}", toml::to_string(&table)?))?;

    let shown = node.imported_config().display().to_string();
    let mut lines = format!(
        "configuration: the import writes the node's configuration with the settings of st2.conf to {shown}: review it, \
         and start the node with it"
    );
    let proposed = config::load(Some(&file));
    match &proposed {
        Ok(proposed) => {
            lines.extend(obstacles(proposed).map(|text| format!("\nconfiguration: before the start: {text}")))
        }
        Err(error) => {
            let error = error.to_string().replace(&file.display().to_string(), &shown);
            lines.push_str(&format!("\nconfiguration: correct this first: {error}"));
        }
    }
    Ok(Proposal { config: proposed.ok(), notes: lines })
}

/// Returns what this host lacks for a node with this configuration.
fn obstacles(config: &Config) -> impl Iterator<Item = String> {
    let authority = config.auth.ldap.ca_file.as_ref().filter(|file| !file.exists());
    let authority = authority.map(|file| format!("copy the LDAP server's CA certificate to {}", file.display()));
    authority.into_iter().chain(ActionUsers::new(config).err().map(|error| error.to_string()))
}

fn read(file: &Path) -> Result<toml::Table> {
    let text = model::text::decode(std::fs::read(file)?)?;
    Ok(toml::from_str(&text)?)
}
