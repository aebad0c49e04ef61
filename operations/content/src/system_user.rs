//! System user for the code of packs if the node runs as root: actions, sensors, installation of what packs require.
//!
//! Each action and sensor also gets a group of its own, which keeps its environment from the others: it holds their
//! tokens. The kernel lets a process read the environment and memory of another one, or trace it, only if its user
//! **and** its group equal all user and group ids of the other one, or if it has `CAP_SYS_PTRACE`
//! (`ptrace_may_access`). Descendants inherit the group, and programs that they start don't change it.
//!
//! The alternatives do less, or cost more:
//! * `PR_SET_DUMPABLE` ends with `exec`, so it doesn't protect what a shell starts.
//! * Another user for each action has another home, other files and no rights in `sudoers`.
//! * In a PID namespace, actions can't see or signal the machine's processes, which many are for. Its first process
//!   ignores SIGTERM, daemons end with it, and it takes a mount of `/proc` for each action.
//!
//! Processes of other actions stay visible, with their command lines. Where `/proc` is mounted with `hidepid=2`, they
//! aren't: that option asks the kernel the same question.

use std::ffi::CString;
use std::io;
use std::ops::Range;
use std::sync::LazyLock;

use nix::unistd::{User, geteuid, getgrouplist};
use rustix::thread::{Gid, Uid, set_thread_groups, set_thread_res_gid, set_thread_res_uid};
use serde::Serialize;

/// Prefix of the variables that configure the node. Some hold secrets, so the code of packs doesn't get them.
pub const CONFIGURATION: &str = "SQUALL_";

/// Ids of the groups for single actions. No distribution gives them to anybody, and there are enough that none comes
/// twice while files of the earlier action could matter.
const OWN_GROUPS: Range<u32> = 0x7000_0000..0x7fff_ffff;

/// `false` in containers whose users and groups are mapped to a few of the machine's.
static HAS_OWN_GROUPS: LazyLock<bool> =
    LazyLock::new(|| std::fs::read_to_string("/proc/self/gid_map").is_ok_and(|map| is_mapped(&map, &OWN_GROUPS)));

/// User of this machine, in the form that `sdk/python/squall_host/child.py` reads.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
pub struct SystemUser {
    pub name: String,
    pub home: String,
    pub uid: u32,
    pub gid: u32,
    pub groups: Vec<u32>,
    /// Gives each action a group of its own.
    #[serde(skip)]
    is_isolating: bool,
}

/// Reason why a user of the machine isn't found.
#[derive(Debug, thiserror::Error)]
pub enum UserError {
    #[error("user \"{name}\" of this node: there is no such user")]
    Unknown { name: String },
    #[error("user \"{name}\" of this node: {error}")]
    LookupFailed { name: String, error: nix::Error },
    #[error("the team's code must run as user \"{name}\" (os_user), which needs a node that runs as root")]
    NotRoot { name: String },
    #[error("the team's os_user \"{name}\" is the node's own user, who can read all of its secrets")]
    OwnUser { name: String },
    #[error("the look-up of a user was interrupted: {0}")]
    Interrupted(#[from] tokio::task::JoinError),
}

impl SystemUser {
    /// Looks up a user. Blocks, possibly for long where users come from a directory
    /// service. With `isolate`, each of the user's actions gets a group of its own, if this machine permits that.
    pub fn find(name: &str, isolate: bool) -> Result<Self, UserError> {
        let failed = |error| UserError::LookupFailed { name: name.to_owned(), error };
        let unknown = || UserError::Unknown { name: name.to_owned() };
        let user = User::from_name(name).map_err(failed)?.ok_or_else(unknown)?;
        let text = CString::new(name).map_err(|_| unknown())?;
        let groups = getgrouplist(&text, user.gid).map_err(failed)?;
        Ok(Self {
            name: user.name,
            home: user.dir.to_string_lossy().into_owned(),
            uid: user.uid.as_raw(),
            gid: user.gid.as_raw(),
            groups: groups.into_iter().map(nix::unistd::Gid::as_raw).collect(),
            is_isolating: isolate && *HAS_OWN_GROUPS,
        })
    }

    /// Looks up the user that a team names, if any. Fails if the node can't change to it: no other user takes its place.
    pub async fn of_team(name: Option<String>, isolate: bool) -> Result<Option<Self>, UserError> {
        let Some(name) = name else { return Ok(None) };
        match tokio::task::spawn_blocking(move || Self::find(&name, isolate)).await?? {
            user if user.is_own() => Err(UserError::OwnUser { name: user.name }),
            user if !geteuid().is_root() => Err(UserError::NotRoot { name: user.name }),
            user => Ok(Some(user)),
        }
    }

    /// Returns `true` if the node runs as this user.
    pub fn is_own(&self) -> bool {
        geteuid().as_raw() == self.uid
    }

    /// Returns `true` if actions of this user can't read each other's environment.
    pub const fn is_isolating(&self) -> bool {
        self.is_isolating
    }

    /// Returns the ids for one action or sensor. The user's own group is still among its groups.
    pub fn for_run(&self) -> Self {
        let gid = if self.is_isolating { rand::random_range(OWN_GROUPS) } else { self.gid };
        Self { gid, ..self.clone() }
    }

    /// Returns the variables that name the user.
    pub fn variables(&self) -> [(String, String); 3] {
        [("HOME", &self.home), ("USER", &self.name), ("LOGNAME", &self.name)]
            .map(|(name, value)| (name.to_owned(), value.clone()))
    }

    /// Returns a function that turns a new process of root into one of this user, before it executes a program. It makes
    /// system calls and nothing else, because the new process must neither allocate nor lock. The C library's functions
    /// would change all threads of the node.
    ///
    /// `PR_SET_NO_NEW_PRIVS` isn't set: actions may use `sudo`, as far as `sudoers` permits it.
    pub fn switch(&self) -> impl Fn() -> io::Result<()> + Send + Sync + use<> {
        let (uid, gid) = (Uid::from_raw(self.uid), Gid::from_raw(self.gid));
        let groups: Vec<Gid> = self.groups.iter().copied().map(Gid::from_raw).collect();
        move || {
            set_thread_groups(&groups)?;
            set_thread_res_gid(gid, gid, gid)?;
            Ok(set_thread_res_uid(uid, uid, uid)?)
        }
    }
}

/// Returns `true` if all of these ids exist in a user namespace, by its `uid_map` or `gid_map`: lines of the first id
/// inside, the first id outside and their number.
fn is_mapped(map: &str, ids: &Range<u32>) -> bool {
    map.lines().any(|line| {
        let numbers: Vec<u64> = line.split_whitespace().filter_map(|number| number.parse().ok()).collect();
        matches!(numbers[..], [first, _, count]
            if first <= u64::from(ids.start) && u64::from(ids.end) <= first.saturating_add(count))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_groups_need_a_map_that_has_them() {
        assert!(is_mapped("         0          0 4294967295\n", &OWN_GROUPS));
        assert!(!is_mapped("         0       1000          1\n         1     100000      65536\n", &OWN_GROUPS));
        assert!(!is_mapped("", &OWN_GROUPS));
    }

    #[test]
    fn runs_of_one_user_differ_in_their_group() {
        let user = |is_isolating| SystemUser {
            name: "stanley".to_owned(),
            home: "/home/stanley".to_owned(),
            uid: 998,
            gid: 997,
            groups: vec![997, 27],
            is_isolating,
        };
        let run = user(true).for_run();
        assert!(OWN_GROUPS.contains(&run.gid) && run.groups == [997, 27], "{run:?}");
        assert_eq!(user(false).for_run(), user(false));
    }
}
