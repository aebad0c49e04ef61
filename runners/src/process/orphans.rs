//! Reaping of processes that actions left behind, on a node that is the first process of its container.
//!
//! When a process's parent ends, the kernel makes it a child of the first process, and its id stays in use until that
//! has waited for it. On other machines init does this.

use std::collections::HashSet;
use std::time::Duration;

use rustix::process::{Pid, WaitId, WaitIdOptions};
use tokio_util::sync::CancellationToken;

use super::stat::Stat;

/// Interval between checks. The node reaps its own children at once, so one that is still there is an orphan.
const REAP_INTERVAL: Duration = Duration::from_secs(30);

/// Reaps orphans until `cancel`. On any other process than the first it only waits for `cancel`.
pub async fn reap(cancel: CancellationToken) {
    let me = std::process::id();
    if me != 1 {
        return cancel.cancelled().await;
    }
    let mut seen = HashSet::new();
    while cancel.run_until_cancelled(tokio::time::sleep(REAP_INTERVAL)).await.is_some() {
        let before = std::mem::take(&mut seen);
        // The runtime reports panics, and the next check follows anyway.
        seen = tokio::task::spawn_blocking(move || find_orphans(me, &before)).await.unwrap_or_default();
    }
}

/// Reaps the ended children of `parent` that were there before, and returns those that have ended since.
fn find_orphans(parent: u32, before: &HashSet<i32>) -> HashSet<i32> {
    let mut ended = ended_children(parent);
    for pid in before.iter().filter_map(|pid| ended.take(pid)) {
        if let Some(pid) = Pid::from_raw(pid) {
            // Another task may have reaped it meanwhile.
            let _ = rustix::process::waitid(WaitId::Pid(pid), WaitIdOptions::EXITED | WaitIdOptions::NOHANG);
        }
    }
    ended
}

fn ended_children(parent: u32) -> HashSet<i32> {
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<i32>().ok());
    let parent = Pid::from_raw(parent.cast_signed());
    pids.filter(|pid| {
        Pid::from_raw(*pid).and_then(Stat::read).is_some_and(|stat| stat.has_ended && stat.parent == parent)
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    #[test]
    #[expect(clippy::zombie_processes, reason = "that is what it is about")]
    fn orphan_is_stopped_at_second_check() {
        let child = std::process::Command::new("true").spawn().unwrap();
        let (pid, me) = (i32::try_from(child.id()).unwrap(), std::process::id());
        let deadline = Instant::now() + Duration::from_secs(30);
        let mut seen = HashSet::new();
        while !seen.contains(&pid) {
            assert!(Instant::now() < deadline, "it doesn't end");
            std::thread::sleep(Duration::from_millis(5));
            seen = find_orphans(me, &HashSet::new());
        }
        assert!(!find_orphans(me, &seen).contains(&pid));
        assert!(!std::path::Path::new(&format!("/proc/{pid}")).exists());
    }
}
