//! Debian's sshd or Dropbear as a child process, with its own port, host key and authorized key.

use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// Possible locations of sshd, which isn't on every user's PATH.
const PROGRAMS: [&str; 3] = ["/usr/sbin/sshd", "/usr/local/sbin/sshd", "/usr/bin/sshd"];
/// The release that `scripts/deps.sh` installs, relative to the home directory.
const OPENSSH_10: &str = ".cache/squall/openssh-10.5p1/bin/sshd";

/// User and password of an sshd with its own user.
pub const USER: &str = "squall-probe";
pub const PASSWORD: &str = "open sesame";

/// [`Machine::mounts`] of a hardened host.
pub const NO_EXECUTION: &str =
    "for it in /tmp /var/tmp; do mount -t tmpfs -o noexec none $it; done; mount -o remount,bind,noexec /dev/shm";

/// The ways in which hosts with a user of their own differ.
#[derive(Debug, Clone, Copy)]
pub struct Machine<'a> {
    pub is_dropbear: bool,
    pub login_shell: &'a str,
    /// Commands that change the host's own mounts.
    pub mounts: &'a str,
}

impl Default for Machine<'_> {
    fn default() -> Self {
        Self { is_dropbear: false, login_shell: "/bin/bash", mounts: "" }
    }
}

pub struct Sshd {
    process: Child,
    pub port: u16,
    pub user: String,
    pub directory: tempfile::TempDir,
}

impl Sshd {
    /// Starts an sshd. Returns `None` and prints the reason if it is not installed.
    pub fn start() -> Option<Self> {
        Self::listening("127.0.0.1")
    }

    /// Starts an sshd with OpenSSH's default limit on concurrent logins.
    pub fn jump_host() -> Option<Self> {
        Self::with("127.0.0.1", "MaxStartups 10:30:100", None)
    }

    pub fn listening(address: &str) -> Option<Self> {
        Self::with(address, "", None)
    }

    /// Starts an sshd with additional lines of configuration. With `sudoers`, it has a user of its own, [`USER`] with
    /// [`PASSWORD`], that doesn't exist elsewhere on the machine; the text defines its rights.
    ///
    /// Also returns `None` if that user can't be created, which requires root, `unshare` and sudo.
    pub fn with(address: &str, more: &str, sudoers: Option<&str>) -> Option<Self> {
        Self::on(Machine::default(), address, more, sudoers)
    }

    /// Like [`Self::with`]. Dropbear ignores `more`.
    pub fn on(machine: Machine<'_>, address: &str, more: &str, sudoers: Option<&str>) -> Option<Self> {
        Self::from_programs(&PROGRAMS, machine, address, more, sudoers)
    }

    /// Starts OpenSSH 10, which bans a client after a few failed logins, with additional lines of configuration.
    pub fn openssh_10(more: &str) -> Option<Self> {
        let program = std::env::home_dir().unwrap().join(OPENSSH_10);
        Self::from_programs(&[&program.to_string_lossy()], Machine::default(), "127.0.0.1", more, None)
    }

    /// Starts the first of the programs that exists.
    fn from_programs(
        programs: &[&str],
        machine: Machine<'_>,
        address: &str,
        more: &str,
        sudoers: Option<&str>,
    ) -> Option<Self> {
        // Without its mounts, a host's fake `reboot` would be that of this machine.
        assert!(machine.mounts.is_empty() || sudoers.is_some(), "only a host with sudoers has mounts of its own");
        let is_root = output("id", &["-u"]) == "0";
        if sudoers.is_some() && !(is_root && Path::new("/etc/sudoers").exists()) {
            reference::skip(if is_root { reference::Missing::Program("sudo") } else { reference::Missing::Root });
            return None;
        }
        let Some(program) = programs.iter().copied().find(|path| Path::new(path).exists()) else {
            reference::skip(reference::Missing::Program("sshd"));
            return None;
        };
        let program = if machine.is_dropbear { "/usr/sbin/dropbear" } else { program };
        if let Some(missing) = [program, machine.login_shell].into_iter().find(|path| !Path::new(path).exists()) {
            reference::skip(reference::Missing::Program(missing));
            return None;
        }
        // The host's mounts may hide the usual places.
        let directory =
            if machine.mounts.is_empty() { tempfile::tempdir() } else { tempfile::tempdir_in("/dev/shm") }.unwrap();
        let at = |name: &str| directory.path().join(name);
        keygen(&at("host"), "ed25519", "");
        keygen(&at("key"), "ed25519", "");
        std::fs::copy(at("key.pub"), at("authorized")).unwrap();
        let user = if sudoers.is_some() { USER.to_owned() } else { output("id", &["-un"]) };
        if is_root {
            // Directory that sshd requires for its unprivileged process when run by root.
            let empty = if program.ends_with(OPENSSH_10) { "/var/empty" } else { "/run/sshd" };
            std::fs::create_dir_all(empty).unwrap();
            std::fs::set_permissions(empty, PermissionsExt::from_mode(0o755)).unwrap();
        }
        let port = servers::free_port();
        // Uses another home directory, so that this machine's `.bashrc` doesn't affect tests and measurements.
        let config = format!(
            "Port {port}\nListenAddress {address}\nHostKey {}\nAuthorizedKeysFile {}\nPidFile none\nStrictModes no\n\
             UsePAM no\nPermitRootLogin yes\nAllowUsers {user}@127.0.0.0/8\nUseDNS no\n\
             SetEnv HOME={}\n{more}\nPasswordAuthentication no\nMaxStartups 1000\nLogLevel VERBOSE\n",
            at("host").display(),
            at("authorized").display(),
            directory.path().display()
        );
        std::fs::write(at("config"), config).unwrap();
        let log = std::fs::File::create(at("log")).unwrap();
        // Commands would inherit the signals that the test ignores, such as SIGUSR2 under `perf record`.
        let mut command = Command::new("env");
        command.arg("--default-signal");
        if let Some(sudoers) = sudoers {
            command.args(["unshare", "--mount", "sh", "-c", &add_user(directory.path(), machine, sudoers), "sh"]);
        }
        command.arg(program);
        if machine.is_dropbear {
            output("dropbearkey", &["-t", "ed25519", "-f", &at("dropbear").to_string_lossy()]);
            std::fs::create_dir_all(at("home/.ssh")).unwrap();
            std::fs::hard_link(at("authorized"), at("home/.ssh/authorized_keys")).unwrap();
            command
                .args(["-F", "-E", "-s", "-p", &format!("{address}:{port}"), "-r"])
                .arg(at("dropbear"))
                .arg("-P")
                .arg(at("dropbear.pid"));
        } else {
            command.args(["-D", "-e", "-f"]).arg(at("config"));
        }
        let process = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log).spawn().unwrap();
        let sshd = Self { process, port, user, directory };
        let deadline = Instant::now() + Duration::from_secs(20);
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            assert!(Instant::now() < deadline, "sshd does not listen: {}", sshd.log());
            std::thread::sleep(Duration::from_millis(20));
        }
        Some(sshd)
    }

    pub fn at(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Returns the private key that the sshd accepts.
    pub fn key(&self) -> PathBuf {
        self.at("key")
    }

    /// Accepts another key as well.
    pub fn authorize(&self, public: &Path) {
        let mut all = std::fs::read_to_string(self.at("authorized")).unwrap();
        all.push_str(&std::fs::read_to_string(public).unwrap());
        std::fs::write(self.at("authorized"), all).unwrap();
    }

    /// Returns a block of an ssh configuration that leads to this sshd.
    pub fn host_block(&self, name: &str) -> String {
        let (port, user, key) = (self.port, &self.user, self.key());
        format!("Host {name}\n HostName 127.0.0.1\n Port {port}\n User {user}\n IdentityFile {}\n", key.display())
    }

    /// Returns the number of successful logins so far.
    pub fn logins(&self) -> usize {
        self.log()
            .lines()
            .filter(|line| {
                (line.starts_with("Accepted ") && line.contains(" ssh2")) || line.contains(" auth succeeded ")
            })
            .count()
    }

    /// Returns the number of commands so far.
    pub fn commands(&self) -> usize {
        self.log().matches("Starting session: ").count()
    }

    /// Signals the processes of all open connections, with their commands. For clients, `KILL` is like a reboot.
    pub fn signal_connections(&self, signal: &str) {
        self.signal_descendants(signal, ".");
    }

    /// Ends all open connections, and leaves their commands running.
    pub fn drop_connections(&self) {
        self.signal_descendants("KILL", "^sshd");
    }

    fn signal_descendants(&self, signal: &str, name: &str) {
        let (mut all, mut parents) = (Vec::new(), vec![self.process.id().to_string()]);
        while !parents.is_empty() {
            let children = Command::new("pgrep").args(["-P", &parents.join(","), name]).output().unwrap().stdout;
            parents = String::from_utf8(children).unwrap().lines().map(str::to_owned).collect();
            all.extend(parents.clone());
        }
        // Some may have ended meanwhile.
        Command::new("kill").args(["-s", signal]).args(all).output().unwrap();
    }

    pub fn log(&self) -> String {
        std::fs::read_to_string(self.at("log")).unwrap_or_default()
    }
}

/// Returns a script that mounts other versions of the system's user files, and then runs its arguments.
fn add_user(directory: &Path, machine: Machine<'_>, sudoers: &str) -> String {
    std::fs::set_permissions(directory, PermissionsExt::from_mode(0o755)).unwrap();
    let hash = output("openssl", &["passwd", "-6", PASSWORD]);
    let (mut script, shell) = (format!("set -e\n{}\n", machine.mounts), machine.login_shell);
    let home = if machine.is_dropbear { directory.join("home") } else { PathBuf::from("/tmp") };
    for (name, mode, line) in [
        ("passwd", 0o644, format!("{USER}:x:61234:61234::{}:{shell}\n", home.display())),
        ("shells", 0o644, format!("{shell}\n")),
        ("group", 0o644, format!("{USER}:x:61234:\n")),
        ("shadow", 0o600, format!("{USER}:{hash}:19000:0:99999:7:::\n")),
        ("sudoers", 0o440, format!("Defaults env_reset, !lecture, passwd_tries=1\n{sudoers}\n")),
    ] {
        let original = format!("/etc/{name}");
        let old = if name == "sudoers" { String::new() } else { std::fs::read_to_string(&original).unwrap() };
        let file = directory.join(name);
        std::fs::write(&file, old + &line).unwrap();
        std::fs::set_permissions(&file, PermissionsExt::from_mode(mode)).unwrap();
        script.push_str(&format!("mount --bind '{}' {original}\n", file.display()));
    }
    script + "exec \"$@\"\n"
}

impl Drop for Sshd {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Kills the process of a test's sshd that serves the connection of this process.
pub fn drop_connection(pid: &str) {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    if stat.contains("(sshd") || stat.contains("(dropbear") {
        output("kill", &["-KILL", pid]);
    } else {
        drop_connection(stat.split(' ').nth(3).unwrap());
    }
}

pub fn keygen(file: &Path, kind: &str, passphrase: &str) {
    output("ssh-keygen", &["-q", "-t", kind, "-N", passphrase, "-C", "test", "-f", &file.to_string_lossy()]);
}

pub fn output(program: &str, arguments: &[&str]) -> String {
    let output = Command::new(program).args(arguments).stdin(Stdio::null()).output().unwrap();
    assert!(output.status.success(), "{program}: {output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}
