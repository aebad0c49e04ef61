//! Location of this process's control groups, from `/proc/self/cgroup` and `/proc/self/mountinfo`.

use std::path::{Path, PathBuf};

/// Version of control groups: version 1 has a hierarchy for each controller, version 2 a single one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Version {
    One,
    Two,
}

/// Returns the directory of this process's group for a controller (`memory`, `pids`, `cpu`), or `None` if the system
/// lacks the controller or doesn't pass it on to the group.
pub fn find(own: &str, mounts: &str, controller: &str) -> Option<(PathBuf, Version)> {
    // Lines are `id:controllers:path`; those of version 2 are `0::path`.
    let path_of = |matches: &dyn Fn(&str) -> bool| {
        own.lines().find_map(|line| {
            let mut parts = line.splitn(3, ':').skip(1);
            let (controllers, path) = (parts.next()?, parts.next()?);
            matches(controllers).then_some(path)
        })
    };
    match path_of(&|controllers| controllers.split(',').any(|one| one == controller)) {
        Some(path) => mounted(mounts, "cgroup", Some(controller), path).map(|directory| (directory, Version::One)),
        None => path_of(&str::is_empty)
            .and_then(|path| mounted(mounts, "cgroup2", None, path))
            .filter(|directory| has(directory, controller))
            .map(|directory| (directory, Version::Two)),
    }
}

/// Returns the directory of a group, from the first mount of its hierarchy.
fn mounted(mounts: &str, kind: &str, controller: Option<&str>, path: &str) -> Option<PathBuf> {
    mounts.lines().find_map(|line| {
        // `id parent device root point options … - kind source options`
        let (left, right) = line.split_once(" - ")?;
        let mut right = right.split(' ');
        let (this, options) = (right.next()?, right.nth(1)?);
        if this != kind || controller.is_some_and(|name| !options.split(',').any(|option| option == name)) {
            return None;
        }
        let mut left = left.split(' ').skip(3);
        let (root, point) = (left.next()?, left.next()?);
        // In a container, the mount shows only a part of the hierarchy.
        let below = Path::new(path).strip_prefix(root).unwrap_or(Path::new(""));
        Some(Path::new(point).join(below))
    })
}

fn has(directory: &Path, controller: &str) -> bool {
    let text = std::fs::read_to_string(directory.join("cgroup.controllers")).unwrap_or_default();
    text.split_whitespace().any(|one| one == controller)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_1_has_a_place_for_each() {
        let own = "8:pids:/\n4:memory:/jobs/a\n1:cpu,cpuacct:/x\n0::/\n";
        let mounts = "30 24 0:26 / /cg/memory rw - cgroup cgroup rw,memory\n31 24 0:27 / /cg/cpu rw - cgroup cgroup rw,cpu,cpuacct\n\
                      32 24 0:28 / /cg/pids rw - cgroup cgroup rw,pids\n33 24 0:29 / /cg/unified rw - cgroup2 cgroup2 rw\n";
        for (controller, path) in [("memory", "/cg/memory/jobs/a"), ("pids", "/cg/pids"), ("cpu", "/cg/cpu/x")] {
            assert_eq!(find(own, mounts, controller), Some((path.into(), Version::One)));
        }
    }

    #[test]
    fn version_2_has_one_for_all_that_it_may_pass_on() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::create_dir(directory.path().join("squall.service")).unwrap();
        std::fs::write(directory.path().join("squall.service/cgroup.controllers"), "memory pids\n").unwrap();
        let own = "0::/system.slice/squall.service\n";
        let mounts = format!("30 24 0:26 /system.slice {} rw - cgroup2 cgroup2 rw\n", directory.path().display());
        for controller in ["memory", "pids"] {
            assert_eq!(find(own, &mounts, controller), Some((directory.path().join("squall.service"), Version::Two)));
        }
        assert_eq!(find(own, &mounts, "cpu"), None);
        assert_eq!(find(own, "", "memory"), None);
    }
}
