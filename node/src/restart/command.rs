//! `squall restart`.

use std::io::ErrorKind;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use model::{Clock, Id, SystemClock};

use super::{Progress, START_TIMEOUT, Status, request_file};
use crate::command::{ExitError, print};
use crate::data_dir::DataDir;
use crate::host::{LocalNode, data_dir};
use crate::listen::Addresses;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Time in which the node must take the request. It is shorter than systemd's limit for a reload.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
/// Exit code if there is no node that can wait for its actions.
const UNSUPPORTED: u8 = 3;
const NEEDS_ACCESS: &str = "this command must run as root or as the node's user";

#[derive(Debug, Args)]
pub struct RestartArguments {
    /// Return as soon as the node has accepted the request.
    #[arg(long, group = "mode")]
    no_wait: bool,
    /// Only show what a pending restart is waiting for.
    #[arg(long, group = "mode")]
    status: bool,
    /// Withdraw a pending restart.
    #[arg(long, group = "mode")]
    cancel: bool,
    #[command(flatten)]
    node: LocalNode,
}

pub async fn run(arguments: &RestartArguments) -> Result<()> {
    let dir = data_dir(&arguments.node)?;
    let Some(before) = live_status(&dir).context(NEEDS_ACCESS)? else {
        print(&match Addresses::read(&dir)? {
            Some(_) => "The running node is older than 0.5.0, and can't wait for its actions. Drain it with \
                        `squall cluster drain`, restart its service, and uncordon it."
                .to_owned(),
            None => format!("No node is ready on {}. Start or restart its service.", dir.display()),
        })?;
        return Err(ExitError(UNSUPPORTED).into());
    };
    if arguments.status {
        return print(&describe(&before.progress));
    }
    if arguments.cancel {
        return match tokio::fs::remove_file(request_file(&dir)).await {
            Ok(()) => print("The restart is canceled."),
            Err(error) if error.kind() == ErrorKind::NotFound => print(&describe(&Progress::None)),
            Err(error) => Err(error).context(NEEDS_ACCESS),
        };
    }
    crate::upkeep::reserve::make_room(&dir);
    let request = Id::fresh(SystemClock.now());
    files::replace(&request_file(&dir), request.to_string().as_bytes(), 0o644).context("can't request the restart")?;
    follow(&dir, &before, arguments.no_wait).await
}

/// Returns the status, unless a node that has crashed left it behind.
fn live_status(dir: &Path) -> Result<Option<Status>> {
    Ok(Status::read(dir)?.filter(|_| raft::identity::is_in_use(&DataDir { root: dir.to_owned() }.raft())))
}

async fn follow(dir: &Path, before: &Status, no_wait: bool) -> Result<()> {
    let (mut seen_at, mut shown) = (Instant::now(), None);
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let progress = match live_status(dir)? {
            Some(status) if status.started_at != before.started_at => return print("The node has restarted."),
            Some(status) if status.request == before.request && shown.is_none() => {
                ensure!(seen_at.elapsed() < ANSWER_TIMEOUT, "the node doesn't respond; check its log");
                continue;
            }
            Some(status) => status.progress,
            None => Progress::Restarting,
        };
        match &progress {
            Progress::None => bail!("the restart was canceled"),
            Progress::Refused(_) => bail!("{}", describe(&progress)),
            _ if no_wait => return print(&describe(&progress)),
            Progress::Blocked(text) => bail!("the restart is still pending. {text}"),
            Progress::Waiting(_) => seen_at = Instant::now(),
            Progress::Restarting => {
                ensure!(seen_at.elapsed() < START_TIMEOUT, "the node hasn't come back; check its log")
            }
        }
        if shown.as_ref() != Some(&progress) {
            print(&describe(&progress))?;
            shown = Some(progress);
        }
    }
}

fn describe(progress: &Progress) -> String {
    match progress {
        Progress::None => "No restart is pending.".to_owned(),
        Progress::Refused(error) => format!("{error}\nThe node has refused to restart, and keeps running."),
        Progress::Waiting(text) | Progress::Blocked(text) => text.clone(),
        Progress::Restarting => "The node is restarting.".to_owned(),
    }
}
