//! Warns of certificates before they expire.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use model::cluster::node_warning::{NodeWarning, WarningTopic};
use raft::RaftGroup;
use x509_parser::pem::Pem;

use super::warnings::Warnings;

pub const WARNING_DAYS: u64 = 30;
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
const SECONDS_PER_DAY: u64 = 86_400;

/// Checks the cluster's certificates, that of the node's port, and those in a directory. Never returns.
pub async fn watch(group: RaftGroup, own: Option<PathBuf>, directory: PathBuf, warnings: Warnings) {
    loop {
        let (own, directory) = (own.clone(), directory.clone());
        let read = move || {
            let files = std::fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
            Vec::from_iter(
                files.chain(own).filter_map(|path| Some((expiry(&path)?, path.file_name()?.display().to_string()))),
            )
        };
        let mut found = tokio::task::spawn_blocking(read).await.unwrap_or_default();
        found.extend(group.certificate_expiry().map(|at| (at, "of the cluster".to_owned())));
        warnings.set(
            WarningTopic::Certificates,
            found.iter().min().and_then(|(at, name)| judge(name, *at, SystemTime::now())),
        );
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

/// Returns the expiry of the first certificate in a file. Blocks.
fn expiry(path: &Path) -> Option<SystemTime> {
    let text = std::fs::read(path).ok()?;
    let pem = Pem::iter_from_buffer(&text).map_while(Result::ok).find(|pem| pem.label == "CERTIFICATE")?;
    let seconds = pem.parse_x509().ok()?.validity().not_after.timestamp();
    UNIX_EPOCH.checked_add(Duration::from_secs(seconds.try_into().ok()?))
}

fn judge(name: &str, expiry: SystemTime, now: SystemTime) -> Option<NodeWarning> {
    let (title, when) = match expiry.duration_since(now).map(|left| left.as_secs() / SECONDS_PER_DAY) {
        Ok(WARNING_DAYS..) => return None,
        Ok(0 | 1) => ("Certificate expiring", "expires within two days".to_owned()),
        Ok(days) => ("Certificate expiring", format!("expires in {days} days")),
        Err(_) => ("Certificate expired", "has expired".to_owned()),
    };
    let advice = "Replace its file, or run the playbook renew_certificates if Ansible has issued it.";
    Some(NodeWarning::new(title, format!("The certificate {name} {when}. {advice}")))
}
