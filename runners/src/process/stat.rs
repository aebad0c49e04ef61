//! State of a process, from `/proc/<pid>/stat`.

use rustix::process::Pid;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stat {
    /// All threads have ended, but the process has not been reaped.
    pub has_ended: bool,
    /// `None` if the parent is outside of the PID namespace.
    pub parent: Option<Pid>,
    pub group: Option<Pid>,
    pub session: Option<Pid>,
    pub is_sudo: bool,
    /// Clock ticks between the boot and the start of the process.
    pub started_at: u64,
}

impl Stat {
    /// Returns `None` if the process doesn't exist, or `/proc` hides it.
    pub fn read(pid: Pid) -> Option<Self> {
        let bytes = std::fs::read(format!("/proc/{}/stat", pid.as_raw_nonzero())).ok()?;
        Self::parse(&String::from_utf8_lossy(&bytes))
    }

    /// Parses `pid (name) state parent …`, where the name may contain any characters.
    fn parse(line: &str) -> Option<Self> {
        let (head, rest) = line.rsplit_once(") ")?;
        let fields: Vec<&str> = rest.split(' ').collect();
        // By the numbers of proc(5), in which the state is the third field.
        let field = |number: usize| fields.get(number - 3).copied();
        let threads: u32 = field(20)?.parse().ok()?;
        Some(Self {
            // The state is that of the first thread, which may end before the others.
            has_ended: matches!(field(3)?, "Z" | "X") && threads <= 1,
            parent: Pid::from_raw(field(4)?.parse().ok()?),
            // Both are -1 for a process that is being removed.
            group: Pid::from_raw(field(5)?.parse::<i32>().ok()?.max(0)),
            session: Pid::from_raw(field(6)?.parse::<i32>().ok()?.max(0)),
            is_sudo: head.split_once(" (")?.1 == "sudo",
            started_at: field(22)?.parse().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_has_ended_with_its_last_thread() {
        let parse = |state: &str, threads: u32| {
            Stat::parse(&format!("7 (a) Z) {state} 1 6 5 0 -1 4194304 90 0 0 0 0 0 0 0 20 0 {threads} 0 4711 0 0\n"))
        };
        let [parent, group, session] = [1, 6, 5].map(Pid::from_raw);
        assert_eq!(
            parse("Z", 1),
            Some(Stat { has_ended: true, parent, group, session, is_sudo: false, started_at: 4711 })
        );
        assert!(!parse("Z", 2).unwrap().has_ended && !parse("S", 1).unwrap().has_ended);
        assert_eq!(Stat::parse(""), None);
    }
}
