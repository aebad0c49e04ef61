//! Makes a control group of version 2 pass its controllers on to subgroups.
//!
//! Except for the root, a group that does so must not contain processes. The kernel enforces that for `memory`. For `pids`
//! and `cpu` it accepts the change, but turns the group into the root of a threaded subtree ("domain threaded"), whose
//! subgroups no process can join. So the node leaves its group first.

use std::fs;
use std::io;
use std::iter;
use std::path::Path;
use std::time::Duration;

use rustix::process::{Pid, getpid};

use super::stat::Stat;

/// Subgroup of the node's own group to which the node moves.
const NODE: &str = "squall-node";

/// Bounds of the wait for the node's children to leave the group: one may fork meanwhile, or be about to end.
const MAX_MOVE_ATTEMPTS: usize = 20;
const MOVE_INTERVAL: Duration = Duration::from_millis(5);

/// Maximum number of ancestors of a process that are searched for the node.
const MAX_ANCESTORS: usize = 64;

/// Moves this process and its descendants from the group `own` to a subgroup. Fails if other processes are in the group.
pub fn vacate(own: &Path) -> io::Result<()> {
    // Only the root has no type. The root of a container's namespace has one, and is a group like any other.
    if !own.join("cgroup.type").exists() {
        return Ok(());
    }
    let node = own.join(NODE);
    fs::create_dir_all(&node)?;
    let mut remaining = members(own)?;
    for _ in 0..MAX_MOVE_ATTEMPTS {
        let ours: Vec<Pid> = remaining.iter().flatten().copied().filter(|pid| is_own(*pid)).collect();
        for pid in ours {
            match fs::write(node.join("cgroup.procs"), pid.as_raw_nonzero().to_string()) {
                Err(error) if error.raw_os_error() == Some(libc::ESRCH) => {}
                moved => moved?,
            }
        }
        remaining = members(own)?;
        if remaining.is_empty() {
            return Ok(());
        }
        std::thread::sleep(MOVE_INTERVAL);
    }
    Err(io::Error::other("it contains processes other than the node's; give the node a control group of its own"))
}

/// Makes a group an ordinary one again that is "domain threaded" because the node was started in it while the
/// controllers of an earlier node were still enabled.
pub fn reset_if_threaded(own: &Path) -> io::Result<()> {
    if !fs::read_to_string(own.join("cgroup.type")).is_ok_and(|kind| kind.trim() == "domain threaded") {
        return Ok(());
    }
    let control = own.join("cgroup.subtree_control");
    let enabled = fs::read_to_string(&control)?;
    fs::write(control, enabled.split_whitespace().map(|name| format!("-{name}")).collect::<Vec<_>>().join(" "))
}

/// Makes a controller available in the subgroups of a group.
pub fn enable(group: &Path, controller: &str) -> io::Result<()> {
    fs::write(group.join("cgroup.subtree_control"), format!("+{controller}"))
}

/// Returns the processes of a group, with `None` for those of other PID namespaces.
fn members(group: &Path) -> io::Result<Vec<Option<Pid>>> {
    let list = fs::read_to_string(group.join("cgroup.procs"))?;
    Ok(list.lines().map(|line| line.parse().ok().and_then(Pid::from_raw)).collect())
}

/// Returns `true` for this process and its descendants.
fn is_own(pid: Pid) -> bool {
    let me = getpid();
    iter::successors(Some(pid), |pid| Stat::read(*pid)?.parent).take(MAX_ANCESTORS).any(|pid| pid == me)
}
