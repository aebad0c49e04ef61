"""The hosts of the recipes: OpenSSH servers behind a jump host, each with its own `/srv`, and a user who may use sudo."""

from __future__ import annotations

import os
import pwd
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

SSHD = "/usr/sbin/sshd"
HOSTS = [f"web{number}" for number in range(1, 9)]
USER, UID = "squall-deploy", 61235
START_TIMEOUT = 30.0
# Runs in a mount namespace, so the machine's own files don't change.
START = """set -e
for name in passwd group shadow sudoers; do mount --bind $name /etc/$name; done
mount --bind "$0" /srv
exec "$@"
"""


def missing_requirement() -> str | None:
    if os.geteuid() != 0:
        return "root"
    return next((Path(program).name for program in (SSHD, "ssh", "sudo", "unshare") if not shutil.which(program)), None)


def write_accounts(directory: Path) -> None:
    (directory / "home").mkdir()
    os.chown(directory / "home", UID, UID)
    for name, text in {
        "passwd": Path("/etc/passwd").read_text() + f"{USER}:x:{UID}:{UID}::{directory}/home:/bin/sh\n",
        "group": f"root:x:0:\n{USER}:x:{UID}:\n",
        "shadow": f"root:*:19000::::::\n{USER}:*:19000::::::\n",
        "sudoers": f"Defaults env_reset, !fqdn\n{USER} ALL=(ALL) NOPASSWD: ALL\n",
    }.items():
        (directory / name).write_text(text)
        (directory / name).chmod(0o444)
    for name in ("key", "host_key"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", directory / name], check=True)
    (directory / "known_hosts").write_text("[127.0.0.1]:* " + (directory / "host_key.pub").read_text())
    # Where the system user exists, it runs Ansible.
    with suppress(KeyError):
        os.chown(directory / "key", pwd.getpwnam("stanley").pw_uid, -1)


@contextmanager
def server(directory: Path, name: str) -> Iterator[int]:
    """Starts a host, and yields its port."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    (directory / name).mkdir()
    log = directory / f"{name}.log"
    log.touch()
    options = {
        "ListenAddress": f"127.0.0.1:{port}",
        "HostKey": directory / "host_key",
        "AuthorizedKeysFile": f"{directory}/key.pub .ssh/authorized_keys",
        "AllowUsers": USER,
        "PidFile": "none",
        "StrictModes": "no",
        "Subsystem": "sftp internal-sftp",
        # The default takes a tenth of a second for each login.
        "KexAlgorithms": "curve25519-sha256",
    }
    sshd = [SSHD, "-D", "-f", "/dev/null", "-E", str(log), *(f"-o{option}={value}" for option, value in options.items())]
    with subprocess.Popen(["unshare", "--mount", "sh", "-c", START, name, *sshd], cwd=directory) as process:
        try:
            deadline = time.monotonic() + START_TIMEOUT
            while "Server listening" not in log.read_text():
                if process.poll() is not None or time.monotonic() > deadline:
                    raise RuntimeError(f"The sshd of {name} doesn't listen: {log.read_text()}")
                time.sleep(0.01)
            yield port
        finally:
            process.terminate()


@contextmanager
def running_fleet(directory: Path) -> Iterator[dict[str, str]]:
    """Starts the hosts, and yields the environment with which the node and Ansible reach them."""
    directory.mkdir()
    Path("/run/sshd").mkdir(mode=0o755, exist_ok=True)
    write_accounts(directory)
    config = directory / "ssh_config"
    with ExitStack() as servers:
        ports = {name: servers.enter_context(server(directory, name)) for name in ["jump", *HOSTS]}
        config.write_text(
            "".join(f"Host {name}\n  Port {port}\n" for name, port in ports.items())
            + "Host web*\n  ProxyJump jump\n"
            + f"Host jump web*\n  HostName 127.0.0.1\n  User {USER}\n  IdentityFile {directory}/key\n"
            + f"  UserKnownHostsFile {directory}/known_hosts\n"
        )
        yield {
            "SQUALL_SSH__CONFIG_FILE": str(config),
            "SQUALL_SSH__KNOWN_HOSTS": str(directory / "known_hosts"),
            "ANSIBLE_SSH_ARGS": "-o ControlMaster=auto -o ControlPersist=5s",
            "ANSIBLE_PIPELINING": "true",
            "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3",
        }
        if "Accepted publickey" not in (directory / "jump.log").read_text():
            raise RuntimeError("No example has logged in through the jump host.")
