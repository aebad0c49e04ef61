//! Hosts on which Squall runs scripts. Each runs OpenSSH, and has its own network, processes and temporary directories.
//!
//! As on a real host, a reboot empties `/tmp` and `/dev/shm`, keeps `/var/tmp`, and gives the host a new boot id. Its
//! connections end without a word to the nodes.

use std::fs::{self, File};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::Duration;

use anyhow::{Context, Result};
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use parking_lot::Mutex;

use super::Network;
use crate::checker::fleet::{HOST_DOWN, HOST_UP, STARTED};
use crate::ledger::Ledger;
use crate::link::{Link, run, signal_all};

pub const SSH_HOSTS: usize = 5;
/// Path at which a host sees its [ledger](SshHost::ledger).
pub const HOST_LEDGER: &str = "/run/lab/host.ledger";
/// Path at which a host sees the directory that the nodes share.
pub const SHARED_ON_HOST: &str = "/run/shared";

const DIR_ON_HOST: &str = "/run/lab";
const SSHD: &str = "/usr/sbin/sshd";
const SSH_PORT: u16 = 22;
const BOOT_TIMEOUT: Duration = Duration::from_secs(60);
const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);
/// Time for which a reboot waits for a script that it can interrupt.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(4);
/// Time between SIGTERM and SIGKILL in a shutdown.
const SHUTDOWN_TIME: Duration = Duration::from_millis(500);

/// Returns the name under which a host is registered.
pub fn host_name(host: usize) -> String {
    format!("web{}", host + 1)
}

#[derive(Debug, Clone)]
pub struct SshHost {
    pub name: String,
    pub link: Link,
    /// Holds the files that outlast a reboot.
    pub dir: PathBuf,
    /// The host's scripts write to it, and the lab adds when the host was down.
    pub ledger: Ledger,
}

impl SshHost {
    /// Lets root log in with this key.
    pub fn authorize(&self, public_key: &str) -> Result<()> {
        Ok(fs::write(self.dir.join("authorized_keys"), format!("{public_key}\n"))?)
    }

    /// Returns the log of sshd.
    pub fn log(&self) -> String {
        fs::read_to_string(self.dir.join("sshd.log")).unwrap_or_default()
    }

    /// Kills the processes of sshd that serve a connection. Their commands keep running.
    pub fn drop_connections(&self) {
        let serves = |pid: &Pid| {
            let title = fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
            title.starts_with("sshd") && !title.contains("[listener]")
        };
        signal_all(&Vec::from_iter(self.link.processes().into_iter().filter(serves)), Signal::SIGKILL);
    }

    fn create(name: String, link: Link, shared: &Path) -> Result<Self> {
        let dir = shared.join("hosts").join(&name);
        fs::create_dir_all(dir.join("var-tmp"))?;
        run("ssh-keygen", &["-q", "-t", "ed25519", "-N", "", "-f", &dir.join("host_key").to_string_lossy()])?;
        // With another home directory, this machine's `.bashrc` has no effect.
        let config = format!(
            "Port {SSH_PORT}\nHostKey {DIR_ON_HOST}/host_key\nAuthorizedKeysFile {DIR_ON_HOST}/authorized_keys\n\
             PidFile none\nStrictModes no\nUsePAM no\nPermitRootLogin prohibit-password\nPasswordAuthentication no\n\
             SetEnv HOME={DIR_ON_HOST}\nLogLevel VERBOSE\n"
        );
        fs::write(dir.join("sshd_config"), config)?;
        let ledger = Ledger::create(&dir, "host")?;
        Ok(Self { name, link, dir, ledger })
    }

    /// Starts the host's first process, which runs sshd and reaps orphans.
    fn launch(&self) -> Result<Child> {
        fs::write(self.dir.join("boot_id"), fs::read("/proc/sys/kernel/random/uuid")?)?;
        // The directory may be below one of those that are replaced, so it is mounted first.
        let init = format!(
            "mount -t tmpfs -o mode=755 none /run; mkdir -m 755 /run/sshd {DIR_ON_HOST}
            mount --bind \"$0\" {DIR_ON_HOST}; mkdir {SHARED_ON_HOST}; mount --bind \"$0/../..\" {SHARED_ON_HOST}
            mount --bind {DIR_ON_HOST}/boot_id /proc/sys/kernel/random/boot_id
            mount --bind {DIR_ON_HOST}/var-tmp /var/tmp; mount -t tmpfs none /tmp; mount -t tmpfs none /dev/shm
            {SSHD} -D -e -f {DIR_ON_HOST}/sshd_config & wait"
        );
        let log = File::options().create(true).append(true).open(self.dir.join("sshd.log"))?;
        let mut command = self.link.command(Path::new("unshare"));
        command.args(["--pid", "--kill-child", "--mount-proc", "sh", "-ec", &init]).arg(&self.dir);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).spawn().context("can't start a host")
    }

    fn wait_until_listening(&self) -> Result<()> {
        let address = SocketAddr::new(self.link.address.parse()?, SSH_PORT);
        let listens = || Ok(TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).is_ok());
        servers::wait_for(&format!("sshd of {} listens", self.name), BOOT_TIMEOUT, listens).with_context(|| self.log())
    }
}

/// The hosts. Dropping this value powers them off. All methods block.
#[derive(Debug, Default)]
pub struct SshHosts {
    pub hosts: Vec<SshHost>,
    /// The process that runs each host, while that is up.
    machines: Mutex<Vec<Option<Child>>>,
}

impl SshHosts {
    pub fn is_installed() -> bool {
        Path::new(SSHD).exists()
    }

    /// Starts the hosts, with their directories below `shared`.
    pub fn start(network: &mut Network, shared: &Path) -> Result<Self> {
        let mut started = Self::default();
        for index in 0..SSH_HOSTS {
            let host = SshHost::create(host_name(index), network.add_ssh_host()?, shared)?;
            started.machines.get_mut().push(Some(host.launch()?));
            started.hosts.push(host);
        }
        started.hosts.iter().try_for_each(SshHost::wait_until_listening)?;
        Ok(started)
    }

    /// Stops a host, preferably during a script. In an orderly shutdown, its processes get SIGTERM while the network is still up.
    pub fn shut_down(&self, index: usize, is_orderly: bool) -> Result<()> {
        let host = self.hosts.get(index).context("there is no such host")?;
        let runs_script = || Ok(host.ledger.entries()?.last().is_some_and(|entry| entry.event == STARTED));
        // An idle host reboots too.
        let _ = servers::wait_for("a script runs", SCRIPT_TIMEOUT, runs_script);
        host.ledger.append(HOST_DOWN, &host.name)?;
        if is_orderly {
            signal_all(&host.link.processes(), Signal::SIGTERM);
            std::thread::sleep(SHUTDOWN_TIME);
        }
        host.link.unplug()?;
        self.power_off(index);
        Ok(())
    }

    /// Starts a host that is down. It gets a new network stack, which knows none of its former connections.
    pub fn boot(&self, index: usize) -> Result<()> {
        let host = self.hosts.get(index).context("there is no such host")?;
        host.link.remove_namespace();
        host.link.create_namespace()?;
        self.machines.lock()[index] = Some(host.launch()?);
        host.wait_until_listening()?;
        host.ledger.append(HOST_UP, &host.name)
    }

    fn power_off(&self, index: usize) {
        self.hosts[index].link.power_off();
        let machine = self.machines.lock()[index].take();
        if let Some(mut machine) = machine {
            let _ = machine.kill();
            let _ = machine.wait();
        }
    }
}

impl Drop for SshHosts {
    fn drop(&mut self) {
        (0..self.hosts.len()).for_each(|index| self.power_off(index));
    }
}
