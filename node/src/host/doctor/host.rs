//! Checks of this host and of the node's configuration, for which no node has to run.

use std::path::Path;
use std::time::SystemTime;

use nix::sys::statvfs::statvfs;
use runners::python_script::interpreter;

use super::Finding;
use crate::action_users::ActionUsers;
use crate::cluster::store_owner::refusal_file;
use crate::config::{Config, Role};
use crate::data_dir::DataDir;
use crate::upkeep::certificates;
use crate::{membership, start_guards};

/// Free space in MiB below which a warning is due, and a failure.
const LOW_DISK_MIB: u64 = 1_024;
const FULL_DISK_MIB: u64 = 64;

pub(super) fn check_data_dir(dir: &Path) -> Vec<Finding> {
    let mut findings = vec![match statvfs(dir) {
        Ok(disk) => judge_disk(disk.blocks_available().saturating_mul(disk.fragment_size()) >> 20),
        Err(error) => Finding::failure("disk", format!("{}: {}", dir.display(), error.desc()), "Check node.data_dir."),
    }];
    let data = DataDir { root: dir.to_owned() };
    findings.extend(start_guards::ensure_complete(&data).err().map(|error| obstacle("data", &error)));
    if refusal_file(&data.raft()).exists() {
        findings.push(Finding::failure(
            "group",
            "the node was refused, because its store belongs to another Raft group",
            "To join that group, set cluster.peers and run `squall cluster reset`. To replace it, run `squall cluster take-over`.",
        ));
    }
    findings
}

fn obstacle(topic: &'static str, error: &anyhow::Error) -> Finding {
    Finding::failure(topic, format!("{error:#}"), "The node doesn't start until this is fixed.")
}

fn judge_disk(free_mib: u64) -> Finding {
    let (text, advice) = (format!("{free_mib} MiB free"), "Free disk space. A node that can't write stops working.");
    match free_mib {
        ..FULL_DISK_MIB => Finding::failure("disk", text, advice),
        FULL_DISK_MIB..LOW_DISK_MIB => Finding::warning("disk", text, advice),
        _ => Finding::ok("disk", text),
    }
}

pub(super) async fn check_config(config: &Config) -> Vec<Finding> {
    let mut findings = vec![check_history(config)];
    let data = DataDir { root: config.node.data_dir.clone() };
    findings.extend(start_guards::ensure_roles_apply(config, &data).err().map(|error| obstacle("roles", &error)));
    if config.node.has(Role::Runner) || config.node.has(Role::Sensors) {
        findings.push(match interpreter::resolve(config.runners.python.as_deref()).await {
            Ok(path) => Finding::ok("python", path.display().to_string()),
            Err(error) => {
                Finding::warning("python", error.0, "Install Python or set runners.python, and restart the node.")
            }
        });
        findings.push(check_users(config).await);
    }
    if let Some(file) = config.ssh.config_file.as_ref().filter(|_| config.node.has(Role::Runner)) {
        findings.push(super::ssh::check(file).await);
    }
    if !config.workflow.is_embedded() {
        findings.push(super::commits::check(config).await);
    }
    if config.cluster.is_on() {
        findings.push(check_certificates(config).await);
        if config.cluster.peers.is_empty() {
            findings.push(Finding::warning(
                "group",
                "cluster.peers is empty, so this node can't find its group if it loses its Raft state",
                "List the addresses of the voting nodes in cluster.peers.",
            ));
        }
    }
    findings
}

fn check_history(config: &Config) -> Finding {
    let unlimited = config.garbage_collector.of_history().into_iter().filter(|(_, ttl, _)| ttl.is_none());
    let keys: Vec<&str> = unlimited.map(|(key, ..)| key).collect();
    if keys.is_empty() {
        return Finding::ok("history", "old records are deleted");
    }
    let advice = format!("In [garbage_collector], set {}, for example to \"90d\".", keys.join(", "));
    Finding::warning("history", "it is kept forever, so the database grows without bound", advice)
}

async fn check_users(config: &Config) -> Finding {
    match ActionUsers::find(config).await {
        Ok(users) if users.summary.as_deref() == Some("ok") => Finding::ok("users", "actions run as their own user"),
        Ok(users) => Finding::warning(
            "users",
            format!("actions and sensors: {}", users.summary.unwrap_or_default()),
            "Run the node and this command as root, set system.user to another user that exists, and keep \
             runners.isolate_actions on.",
        ),
        Err(error) => obstacle("users", &error),
    }
}

async fn check_certificates(config: &Config) -> Finding {
    let expiry = match membership::cluster(config) {
        Ok(Some(cluster)) => raft::admin::certificate_expiry(&cluster.tls).await.map_err(anyhow::Error::from),
        other => other.map(|_| None),
    };
    match expiry {
        Ok(expiry) => judge_expiry(expiry, SystemTime::now()),
        Err(error) => Finding::failure("certificates", format!("{error:#}"), "Check the files in [cluster]."),
    }
}

fn judge_expiry(expiry: Option<SystemTime>, now: SystemTime) -> Finding {
    let advice = "Issue a new one with `squall cluster cert`, and replace the files.";
    match expiry.map(|expiry| expiry.duration_since(now).map(|left| left.as_secs() / 86_400)) {
        None => Finding::ok("certificates", "they don't expire"),
        Some(Err(_)) => Finding::failure("certificates", "one has expired", advice),
        Some(Ok(days @ ..certificates::WARNING_DAYS)) => {
            Finding::warning("certificates", format!("one expires in {days} days"), advice)
        }
        Some(Ok(days)) => Finding::ok("certificates", format!("valid for {days} more days")),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::Severity::{Failure, Ok, Warning};
    use super::*;

    #[test]
    fn disk_and_certificates_warn_before_they_fail() {
        assert_eq!([10, 500, 5_000].map(|free| judge_disk(free).severity), [Failure, Warning, Ok]);
        let day = |number: u64| SystemTime::UNIX_EPOCH + Duration::from_secs(number * 86_400);
        assert_eq!([99, 110, 200].map(|end| judge_expiry(Some(day(end)), day(100)).severity), [Failure, Warning, Ok]);
    }
}
