//! The state of processes, as `/proc` reports it.

use std::fs;
use std::path::{Path, PathBuf};

/// The fields of `/proc/…/stat` that are needed here.
struct Stat {
    id: i32,
    state: char,
    parent: u32,
    group: i32,
    start_time: String,
}

impl Stat {
    /// Returns `None` if the process or thread is gone.
    fn read(dir: &Path) -> Option<Self> {
        /// Position among the fields that follow the name.
        const START_TIME_FIELD: usize = 19;
        let text = fs::read_to_string(dir.join("stat")).ok()?;
        let (id, _) = text.split_once(' ')?;
        let (_, after_name) = text.rsplit_once(')')?;
        let fields = Vec::from_iter(after_name.split_whitespace());
        let [state, parent, group] = fields.first_chunk()?;
        Some(Self {
            id: id.parse().ok()?,
            state: state.parse().ok()?,
            parent: parent.parse().ok()?,
            group: group.parse().ok()?,
            start_time: fields.get(START_TIME_FIELD)?.to_string(),
        })
    }

    fn has_ended(&self) -> bool {
        matches!(self.state, 'Z' | 'X')
    }

    fn is_stopped(&self) -> bool {
        matches!(self.state, 'T' | 't')
    }
}

fn process_dir(pid: i32) -> PathBuf {
    PathBuf::from(format!("/proc/{pid}"))
}

/// Returns the processes or threads that a directory lists.
fn listed_in(dir: &Path) -> impl Iterator<Item = Stat> + use<> {
    fs::read_dir(dir).into_iter().flatten().flatten().filter_map(|entry| Stat::read(&entry.path()))
}

/// Returns the start time of a process in clock ticks since boot; `None` if it has ended.
pub fn start_time(pid: i32) -> Option<String> {
    Stat::read(&process_dir(pid)).filter(|process| !process.has_ended()).map(|process| process.start_time)
}

/// Returns the children of a process that lead process groups of their own.
pub fn detached_children(parent: u32) -> Vec<i32> {
    let children = listed_in(Path::new("/proc")).filter(|process| process.parent == parent);
    children.filter(|child| child.group == child.id).map(|child| child.id).collect()
}

/// Returns `true` if no thread of these process groups is running or runnable.
pub fn stands_still(groups: &[i32]) -> bool {
    let members = listed_in(Path::new("/proc")).filter(|process| groups.contains(&process.group));
    let mut threads = members.flat_map(|process| listed_in(&process_dir(process.id).join("task")));
    threads.all(|thread| thread.is_stopped() || thread.has_ended())
}
