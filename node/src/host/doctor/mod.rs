//! `squall doctor`: checks the node on this host and its cluster for common mistakes, and says what to do. It changes
//! nothing.

mod cluster;
mod commits;
mod host;
mod node_warnings;
mod outbox;
mod redundancy;
mod references;
mod rights;
mod secrets;
mod ssh;
mod teams;
mod upgrade;

use std::fmt;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::stackstorm_dir::{Directory, ignored_changes};
use super::{LocalAccess, LocalNode, data_dir};
use crate::command::print;
use crate::config;
use crate::data_dir::DataDir;

const TOKEN_TTL: Duration = Duration::from_secs(600);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Severity {
    Ok,
    /// It may be intended.
    Note,
    /// It works, but may fail later or isn't safe.
    Warning,
    Failure,
}

/// Outcome of one check.
#[derive(Debug)]
struct Finding {
    severity: Severity,
    topic: &'static str,
    text: String,
    /// The next step for the operator; empty if all is well.
    advice: String,
}

impl Finding {
    fn ok(topic: &'static str, text: impl Into<String>) -> Self {
        Self { severity: Severity::Ok, topic, text: text.into(), advice: String::new() }
    }

    fn warning(topic: &'static str, text: impl Into<String>, advice: impl Into<String>) -> Self {
        Self { severity: Severity::Warning, topic, text: text.into(), advice: advice.into() }
    }

    fn note(topic: &'static str, text: impl Into<String>, advice: impl Into<String>) -> Self {
        Self { severity: Severity::Note, ..Self::warning(topic, text, advice) }
    }

    fn failure(topic: &'static str, text: impl Into<String>, advice: impl Into<String>) -> Self {
        Self { severity: Severity::Failure, ..Self::warning(topic, text, advice) }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let label = match self.severity {
            Severity::Ok => "ok",
            Severity::Note => "note",
            Severity::Warning => "WARN",
            Severity::Failure => "FAIL",
        };
        write!(f, "{label:<5} {}: {}", self.topic, self.text)?;
        if self.advice.is_empty() { Ok(()) } else { write!(f, "\n      {}", self.advice) }
    }
}

/// Runs all checks. Fails if one finds something that doesn't work.
pub async fn run(node: &LocalNode) -> Result<()> {
    let dir = data_dir(node)?;
    let mut findings = host::check_data_dir(&dir);
    let config = config::load_installed(node.config.as_deref()).ok().flatten();
    let config = config.filter(|config| config.node.data_dir == dir);
    match &config {
        Some(config) => findings.extend(host::check_config(config).await),
        None => findings.push(Finding::warning(
            "configuration",
            "not checked",
            "If the node has a configuration file, pass --config FILE instead of --data-dir.",
        )),
    }
    let ignored = config.iter().flat_map(|config| ignored_changes(config, &Directory::ALL));
    findings.extend(ignored.map(|text| Finding::warning("migration", text, "")));
    let users = |config: &config::Config| {
        [Some(config.system.user.clone()), config.runners.python_user.clone(), config.sensors.user.clone()]
    };
    let shared_users: Vec<String> = config.iter().flat_map(users).flatten().collect();
    let key_file = config.as_ref().and_then(|config| config.keyvalue.encryption_key_path.clone());
    let key_file = key_file.unwrap_or_else(|| DataDir { root: dir.clone() }.key_file());
    findings.extend(match LocalAccess::find(&dir, TOKEN_TTL) {
        Ok(Some(access)) => {
            let api = access.client()?;
            let mut findings = cluster::check(&api).await;
            findings.extend(redundancy::check(&api).await);
            findings.push(secrets::check(&api, &key_file).await);
            findings.extend(references::check(&api).await);
            findings.extend(outbox::check(&api).await);
            findings.extend(node_warnings::check(&api).await);
            findings.extend(teams::check(&api, &shared_users, config.as_ref().map(|config| &config.ssh)).await);
            findings.extend(rights::check(&api, config.as_ref()).await);
            findings.extend(upgrade::check(&api).await);
            findings
        }
        Ok(None) => vec![Finding::failure(
            "node",
            format!("no node on {} has finished starting", dir.display()),
            "Start it. If it is starting, its log and /healthz/ready say what it waits for.",
        )],
        Err(error) => {
            vec![Finding::failure("node", format!("{error:#}"), "Run this command as root or as the node's user.")]
        }
    });
    for finding in &findings {
        print(&finding.to_string())?;
    }
    let failures = findings.iter().filter(|finding| finding.severity == Severity::Failure).count();
    ensure!(failures == 0, "{failures} of {} checks failed", findings.len());
    Ok(())
}
