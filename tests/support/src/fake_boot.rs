//! The boot id and the `reboot` of a test's [sshd](crate::sshd). The test decides when a requested reboot happens.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

pub struct FakeBoot {
    directory: tempfile::TempDir,
}

impl Default for FakeBoot {
    fn default() -> Self {
        let boot = Self { directory: tempfile::tempdir_in("/dev/shm").unwrap() };
        std::fs::set_permissions(&boot.directory, Permissions::from_mode(0o777)).unwrap();
        std::fs::create_dir(boot.at("tmp")).unwrap();
        std::fs::set_permissions(boot.at("tmp"), Permissions::from_mode(0o1777)).unwrap();
        let requests = boot.at("requests").display().to_string();
        let program = format!("#!/bin/sh\necho \"$(id -u) $(cat /proc/sys/kernel/random/boot_id)\" >>'{requests}'\n");
        std::fs::write(boot.at("reboot"), program).unwrap();
        boot.boot("first");
        boot
    }
}

impl FakeBoot {
    /// Returns the host's [`mounts`](crate::sshd::Machine::mounts). If one of the commands fails, no sshd starts.
    ///
    /// The host can't reboot the real machine. Its `reboot` is replaced, and the ways
    /// around them are closed (the sockets of systemd, signals to the first process, and the system call).
    pub fn mounts(&self) -> String {
        let directory = self.directory.path().display();
        format!(
            r#"mount -t tmpfs -o mode=755 none /run; mkdir -m 755 /run/sshd
            mount -t tmpfs -o mode=755 none /usr/local/bin; install -m 755 '{directory}/reboot' /usr/local/bin/reboot
            for it in /usr/local/sbin /usr/sbin /usr/bin /sbin /bin; do
                [ ! -e $it/reboot ] || mount --bind /usr/local/bin/reboot $it/reboot
            done
            mount --bind '{directory}/tmp' /tmp
            mount --bind '{directory}/boot_id' /proc/sys/kernel/random/boot_id
            set -- setpriv --bounding-set -sys_boot unshare --pid --fork --kill-child "$@""#
        )
    }

    /// Gives the host a boot id, and wipes its `/tmp`.
    pub fn boot(&self, id: &str) {
        // The mount follows the file and not its name, and a reader must never find it empty.
        let mut options = std::fs::File::options();
        let file = options.write(true).create(true).truncate(false).open(self.at("boot_id")).unwrap();
        std::os::unix::fs::FileExt::write_all_at(&file, format!("{id}\n").as_bytes(), 0).unwrap();
        for entry in std::fs::read_dir(self.at("tmp")).unwrap().flatten() {
            // The host may remove it first.
            let _ = std::fs::remove_dir_all(entry.path());
        }
    }

    /// Returns the user id and the boot id of each call of `reboot`.
    pub fn requests(&self) -> Vec<String> {
        std::fs::read_to_string(self.at("requests")).unwrap_or_default().lines().map(str::to_owned).collect()
    }

    /// Returns the path of a file that exists once `reboot` was called.
    pub fn requests_file(&self) -> PathBuf {
        self.at("requests")
    }

    pub async fn until_requested(&self, count: usize) {
        crate::eventually("the reboot is requested", || async { (self.requests().len() >= count).then_some(()) }).await;
    }

    fn at(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }
}
