//! Control groups (version 2, or the controllers of version 1) that limit memory, processes and processor time of an
//! attempt as a whole, whatever users its processes run as and whatever sessions they create.
//!
//! An attempt's first process joins the group before it does anything else, so that none of its descendants is outside.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use super::cgroup_mounts::{Version, find};
use super::cgroup_subtree;

/// Subgroup of the node's own group, followed by the node's process id, that holds the groups of attempts.
const RUNS: &str = "squall-runs-";

/// Group in which the node tries each limit when it starts.
const TRIAL: &str = "trial";

/// Files that limit swap.
const SWAP_V1: &str = "memory.memsw.limit_in_bytes";
const SWAP_V2: &str = "memory.swap.max";

/// Period of the processor time quota, in microseconds.
const PERIOD: u64 = 100_000;

/// Maximum number of groups that are removed later, when their last processes have ended. Further ones are left behind.
const MAX_UNREMOVED_CGROUPS: usize = 1000;

/// Limits for all processes of one attempt together; `None` is unlimited.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct GroupLimits {
    /// Maximum memory in bytes.
    pub memory: Option<u64>,
    /// Maximum number of processes and threads.
    pub processes: Option<u64>,
    /// Number of processors; 0.5 is half the time of one.
    pub cpus: Option<f64>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Limit {
    Memory(u64),
    Processes(u64),
    Cpus(f64),
}

impl GroupLimits {
    fn iter(&self) -> impl Iterator<Item = Limit> {
        [self.memory.map(Limit::Memory), self.processes.map(Limit::Processes), self.cpus.map(Limit::Cpus)]
            .into_iter()
            .flatten()
    }
}

impl Limit {
    /// Returns the key in the node's configuration.
    const fn key(self) -> &'static str {
        match self {
            Self::Memory(_) => "runners.action_memory",
            Self::Processes(_) => "runners.action_processes",
            Self::Cpus(_) => "runners.action_cpus",
        }
    }

    const fn controller(self) -> &'static str {
        match self {
            Self::Memory(_) => "memory",
            Self::Processes(_) => "pids",
            Self::Cpus(_) => "cpu",
        }
    }

    /// Returns the files of a group and their contents, in the order of writing.
    fn settings(self, version: Version) -> Vec<(&'static str, String)> {
        let quota = |cpus: f64| (cpus * PERIOD as f64).max(1000.0) as u64;
        match (self, version) {
            (Self::Memory(bytes), Version::Two) => vec![("memory.max", bytes.to_string()), (SWAP_V2, "0".to_owned())],
            (Self::Memory(bytes), Version::One) => {
                vec![("memory.limit_in_bytes", bytes.to_string()), (SWAP_V1, bytes.to_string())]
            }
            (Self::Processes(count), _) => vec![("pids.max", count.to_string())],
            (Self::Cpus(cpus), Version::Two) => vec![("cpu.max", format!("{} {PERIOD}", quota(cpus)))],
            (Self::Cpus(cpus), Version::One) => {
                vec![("cpu.cfs_period_us", PERIOD.to_string()), ("cpu.cfs_quota_us", quota(cpus).to_string())]
            }
        }
    }

    /// Sets the limit in a group. The error names the file.
    fn apply(self, group: &Path, version: Version) -> io::Result<()> {
        for (file, value) in self.settings(version) {
            let path = group.join(file);
            match fs::write(&path, &value) {
                Ok(()) => {}
                // Some systems don't account for swap. The kernel answers EACCES for a file that a group doesn't have.
                Err(error) if file == SWAP_V1 || (file == SWAP_V2 && !path.exists()) => {
                    tracing::debug!(file, %error, "swap is not limited");
                }
                Err(error) => {
                    return Err(io::Error::new(error.kind(), format!("can't set {file} to {value}: {error}")));
                }
            }
        }
        Ok(())
    }

    /// Checks that the kernel accepts the limit for subgroups of `runs`, which is a subgroup of `own`.
    fn try_in(self, own: &Path, runs: &Path, version: Version) -> io::Result<()> {
        if version == Version::Two {
            cgroup_subtree::enable(own, self.controller())?;
            cgroup_subtree::enable(runs, self.controller())?;
        }
        let trial = runs.join(TRIAL);
        fs::create_dir_all(&trial)?;
        let applied = self.apply(&trial, version);
        is_removed(&trial);
        applied
    }
}

/// Creates control groups for attempts.
pub struct CgroupParent {
    limits: GroupLimits,
    /// Parent directories of attempts' groups, each with the limits that its hierarchy enforces.
    parents: Vec<(PathBuf, Version, Vec<Limit>)>,
    /// Limits that can't be enforced, with the reasons.
    unenforced: Vec<(Limit, String)>,
    left: Mutex<Vec<PathBuf>>,
}

pub struct AttemptCgroup {
    groups: Arc<CgroupParent>,
    directories: Vec<PathBuf>,
}

impl CgroupParent {
    /// Creates the parent groups, and tries each limit. One that can't be enforced, because the system lacks its
    /// controller or this process may not change its groups, is left out: see [`Self::unenforced`].
    pub fn prepare(limits: GroupLimits) -> Self {
        let mut this = Self { limits, parents: Vec::new(), unenforced: Vec::new(), left: Mutex::default() };
        // All groups are located first, because this process may move to another one.
        let mut hierarchies: BTreeMap<PathBuf, (Version, Vec<Limit>)> = BTreeMap::new();
        for limit in limits.iter() {
            match own_group(limit.controller()) {
                Ok((own, version)) => hierarchies.entry(own).or_insert((version, Vec::new())).1.push(limit),
                Err(reason) => this.unenforced.push((limit, reason)),
            }
        }
        for (own, (version, wanted)) in hierarchies {
            this.add_parent(&own, version, wanted);
        }
        this
    }

    fn add_parent(&mut self, own: &Path, version: Version, wanted: Vec<Limit>) {
        let reason = |error: &io::Error| format!("control group {}: {error}", own.display());
        let runs = match parent(own, version) {
            Ok(runs) => runs,
            Err(error) => return self.unenforced.extend(wanted.into_iter().map(|limit| (limit, reason(&error)))),
        };
        let mut enforced = Vec::new();
        for limit in wanted {
            match limit.try_in(own, &runs, version) {
                Ok(()) => enforced.push(limit),
                Err(error) => self.unenforced.push((limit, reason(&error))),
            }
        }
        if enforced.is_empty() {
            is_removed(&runs);
        } else {
            self.parents.push((runs, version, enforced));
        }
    }

    /// Returns `true` if attempts need groups, because at least one limit is enforced.
    pub fn is_limiting(&self) -> bool {
        !self.parents.is_empty()
    }

    /// Names the limits that are not enforced, with the reasons. Returns `None` if there are none.
    pub fn unenforced(&self) -> Option<String> {
        let each = self.unenforced.iter().map(|(limit, reason)| format!("{} is not enforced ({reason})", limit.key()));
        Some(each.collect::<Vec<_>>().join("; ")).filter(|text| !text.is_empty())
    }

    pub fn make(self: &Arc<Self>, name: &str) -> io::Result<AttemptCgroup> {
        self.left.lock().retain(|directory| !is_removed(directory));
        let mut group = AttemptCgroup { groups: self.clone(), directories: Vec::new() };
        for (parent, version, limits) in &self.parents {
            let directory = parent.join(name);
            fs::create_dir_all(&directory)?;
            group.directories.push(directory.clone());
            limits.iter().try_for_each(|limit| limit.apply(&directory, *version))?;
        }
        Ok(group)
    }
}

fn own_group(controller: &str) -> Result<(PathBuf, Version), String> {
    let read = |file: &str| fs::read_to_string(file).map_err(|error| format!("{file}: {error}"));
    find(&read("/proc/self/cgroup")?, &read("/proc/self/mountinfo")?, controller)
        .ok_or_else(|| format!("the controller {controller} is not available in the node's control group"))
}

fn is_removed(directory: &Path) -> bool {
    fs::remove_dir(directory).is_ok() || !directory.exists()
}

/// Removes the empty groups of an ended node. This never fails: another node may be removing them at the same time, and
/// groups that stay don't affect this node's limits.
fn remove_leftovers(runs: &Path) {
    for run in fs::read_dir(runs).into_iter().flatten().flatten().filter(|entry| entry.path().is_dir()) {
        is_removed(&run.path());
    }
    is_removed(runs);
}

/// Returns the directory for this process's attempts below its own group. Removes those of ended processes.
fn parent(own: &Path, version: Version) -> io::Result<PathBuf> {
    let mut has_had_node = false;
    for old in fs::read_dir(own)?.filter_map(Result::ok) {
        let name = old.file_name();
        let pid = name.to_str().and_then(|name| name.strip_prefix(RUNS));
        has_had_node |= pid.is_some();
        if pid.is_some_and(|pid| !Path::new("/proc").join(pid).exists()) {
            remove_leftovers(&old.path());
        }
    }
    if version == Version::Two {
        if has_had_node {
            cgroup_subtree::reset_if_threaded(own)?;
        }
        cgroup_subtree::vacate(own)?;
    }
    let runs = own.join(format!("{RUNS}{}", std::process::id()));
    fs::create_dir_all(&runs)?;
    Ok(runs)
}

impl AttemptCgroup {
    /// Files to which a process writes `0` to join the group.
    pub fn join_files(&self) -> Vec<PathBuf> {
        self.directories.iter().map(|directory| directory.join("cgroup.procs")).collect()
    }

    /// Moves a process into the group, before it has started others.
    pub async fn add(&self, pid: i32) -> io::Result<()> {
        for file in self.join_files() {
            match tokio::fs::write(file, pid.to_string()).await {
                // The process has ended already, and its output says why.
                Err(error) if error.raw_os_error() == Some(libc::ESRCH) => {}
                added => added?,
            }
        }
        Ok(())
    }

    /// Ends the attempt: kills its processes `by_force`, or returns the message of [`Self::out_of_memory`].
    pub async fn end(self, by_force: bool) -> Option<String> {
        let ended = tokio::task::spawn_blocking(move || {
            if by_force {
                self.kill();
                return None;
            }
            self.out_of_memory()
        });
        ended.await.ok().flatten()
    }

    /// Kills all processes of the group, daemons included.
    pub fn kill(&self) {
        for directory in &self.directories {
            if fs::write(directory.join("cgroup.kill"), "1").is_ok() {
                continue;
            }
            // Repeated, because a process may fork meanwhile.
            for _ in 0..10 {
                let members = fs::read_to_string(directory.join("cgroup.procs")).unwrap_or_default();
                let members: Vec<i32> = members.lines().filter_map(|line| line.parse().ok()).collect();
                for pid in &members {
                    let _ = nix::sys::signal::kill(
                        nix::unistd::Pid::from_raw(*pid),
                        super::session_signals::Signal::SIGKILL,
                    );
                }
                if members.is_empty() {
                    break;
                }
            }
        }
    }

    /// Returns a message if the kernel killed a process of the group for exceeding the memory limit.
    pub fn out_of_memory(&self) -> Option<String> {
        let limit = self.groups.limits.memory?;
        let killed = self.directories.iter().any(|directory| {
            ["memory.events", "memory.oom_control"].iter().any(|file| {
                let text = fs::read_to_string(directory.join(file)).unwrap_or_default();
                let count = text.lines().find_map(|line| line.strip_prefix("oom_kill ")?.trim().parse::<u64>().ok());
                count.is_some_and(|count| count > 0)
            })
        });
        killed.then(|| format!("a process of the action was killed: together they may use {limit} bytes of memory"))
    }
}

impl Drop for AttemptCgroup {
    /// Removes the group, or later if processes are left, which keep their limits.
    fn drop(&mut self) {
        for directory in self.directories.drain(..) {
            if !is_removed(&directory) {
                let mut left = self.groups.left.lock();
                if left.len() < MAX_UNREMOVED_CGROUPS {
                    left.push(directory);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cgroup_limits_are_written() {
        let limits = GroupLimits { memory: Some(1 << 20), processes: Some(5), cpus: Some(0.5) };
        let all = |version| -> Vec<_> { limits.iter().flat_map(|limit| limit.settings(version)).collect() };
        let text = |settings: Vec<(&str, String)>| {
            settings.iter().map(|(file, value)| format!("{file}={value}")).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(text(all(Version::Two)), "memory.max=1048576 memory.swap.max=0 pids.max=5 cpu.max=50000 100000");
        assert_eq!(
            text(all(Version::One)),
            "memory.limit_in_bytes=1048576 memory.memsw.limit_in_bytes=1048576 pids.max=5 cpu.cfs_period_us=100000 \
             cpu.cfs_quota_us=50000"
        );
        let unlimited = CgroupParent::prepare(GroupLimits::default());
        assert!(!unlimited.is_limiting() && unlimited.unenforced().is_none());
    }

    /// Uses plain directories in place of the kernel's.
    #[test]
    fn groups_come_and_go() {
        let directory = tempfile::tempdir().unwrap();
        let own = directory.path();
        // No process has this id.
        let old = own.join(format!("{RUNS}99999999"));
        fs::create_dir_all(old.join("run")).unwrap();
        let runs = parent(own, Version::Two).unwrap();
        assert!(!old.exists());
        let limits = GroupLimits { memory: Some(4096), ..GroupLimits::default() };
        let parents = vec![(runs.clone(), Version::Two, limits.iter().collect())];
        let groups = Arc::new(CgroupParent { limits, parents, unenforced: Vec::new(), left: Mutex::default() });
        let group = groups.make("one").unwrap();
        assert_eq!(group.join_files(), [runs.join("one/cgroup.procs")]);
        assert_eq!(fs::read_to_string(runs.join("one/memory.max")).unwrap(), "4096");
        assert_eq!(group.out_of_memory(), None);
        fs::write(runs.join("one/memory.events"), "low 0\noom 1\noom_kill 1\n").unwrap();
        assert!(group.out_of_memory().unwrap().contains("4096 bytes"));
        // Files in the directory prevent its removal, as processes in a group would.
        drop(group);
        assert_eq!(groups.left.lock().len(), 1);
        for file in fs::read_dir(runs.join("one")).unwrap() {
            fs::remove_file(file.unwrap().path()).unwrap();
        }
        drop(groups.make("two").unwrap());
        assert!(!runs.join("one").exists());
    }

    #[test]
    fn nodes_that_start_together_all_get_their_groups() {
        let directory = tempfile::tempdir().unwrap();
        let own = directory.path();
        for ended in 0..500 {
            fs::create_dir_all(own.join(format!("{RUNS}99999{ended:03}/run"))).unwrap();
        }
        let start = std::sync::Barrier::new(4);
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    start.wait();
                    assert!(parent(own, Version::One).unwrap().is_dir());
                });
            }
        });
        assert_eq!(fs::read_dir(own).unwrap().count(), 1);
    }
}
