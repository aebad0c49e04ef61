"""Turns new namespaces into the same machine everywhere: its users, names, directories and SSH server."""

from __future__ import annotations

import fcntl
import json
import os
import socket
import struct
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .usage import Files
from .waiting import until

NAME = "node1"
# One server answers for all of them, on port 22.
HOSTS = {name: f"127.0.1.{number}" for number, name in enumerate(["web1", "web2", "web3", "db1", "spare1"], 1)}
# The directories of the real machine that a site needs are mounted below this one.
MOUNTS = Path("/run/usages")
KEY = Path("/srv/ssh/key")
AUTHORIZED_KEYS = Path("/srv/ssh/authorized_keys")
SYSTEM_PACKAGES = Path("/usr/lib/python3/dist-packages")
EMPTIED = ["/home", "/opt", "/srv", "/tmp", "/usr/local", "/var/lib", "/var/tmp", "/dev/shm", "/etc/squall"]
# Nodes would otherwise share the machine's control groups, which they name after their process IDs.
EMPTIED += ["/sys/fs/cgroup", str(SYSTEM_PACKAGES)]
ENVIRONMENT = {"PATH": f"{MOUNTS}/programs:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", "HOME": "/home/root", "LANG": "C.UTF-8"}
ENVIRONMENT |= {"TZ": "UTC", "USER": "root", "PIP_CONFIG_FILE": "/dev/null"}
SUDO_PASSWORD = "correct horse"
TOOLS = {
    "args": """for argument; do printf '<%s>' "$argument"; done""",
    "whereami": 'set -- $SSH_CONNECTION\ngetent hosts "$3" | awk \'{ printf "%s", $2 }\'',
    # Runs until the usage lets it finish.
    "job": 'until [ -e "/tmp/$1.go" ]; do sleep 0.2; done\n: >"/tmp/$1.done"',
    "drop-stderr": 'exec /bin/sh -c "$SSH_ORIGINAL_COMMAND" 2>/dev/null',
    "merge-stderr": 'exec /bin/sh -c "$SSH_ORIGINAL_COMMAND" 2>&1',
    "log-command": 'printf "%s\\n" "$SSH_ORIGINAL_COMMAND" >>"$HOME/commands"\nexec /bin/sh -c "$SSH_ORIGINAL_COMMAND"',
}


@dataclass(frozen=True)
class Login:
    shell: str = "/bin/bash"
    # Name and text of a file in the home directory.
    startup: tuple[str, str] | None = None
    # One of `TOOLS`, which sshd runs instead of each command.
    wrapper: str | None = None


SHELLS = {
    "bash": Login(startup=(".bashrc", "case $- in *i*) ;; *) return ;; esac\nalias ls='ls --color'\n")),
    "bash-greeting": Login(startup=(".bashrc", "echo Welcome\n")),
    "bash-options": Login(startup=(".bashrc", "shopt -s extglob nullglob\nset -o noclobber -o pipefail\numask 077\n")),
    "dash": Login("/bin/dash", (".profile", "umask 022\n")),
    "busybox": Login("/usr/local/bin/ash", (".profile", "umask 022\n")),
    "zsh": Login("/bin/zsh", (".zshenv", "typeset -U path\npath=(~/bin $path)\n")),
    "zsh-extendedglob": Login("/bin/zsh", (".zshenv", "setopt extendedglob\n")),
    "zsh-options": Login("/bin/zsh", (".zshenv", "setopt noclobber nullglob shwordsplit pipefail\n")),
    "fish": Login("/usr/bin/fish", (".config/fish/config.fish", "set -gx EDITOR vi\nset fish_greeting\n")),
    "tcsh": Login("/bin/tcsh", (".tcshrc", "setenv EDITOR vi\nset noclobber\nif ($?prompt) set prompt='%m> '\n")),
    "drops-stderr": Login(wrapper="drop-stderr"),
    "merges-stderr": Login(wrapper="merge-stderr"),
    "logs-commands": Login(wrapper="log-command"),
}
# Each shell has a user for each of these suffixes, with these defaults in sudoers.
SUDOERS = {"": "!use_pty", "-pty": "use_pty"}
# `stanley` is the system user. `careful` needs a password for sudo, and `legacy` a terminal.
LOGINS = {name: Login() for name in ("stanley", "deploy", "careful", "legacy")}
LOGINS |= {shell + suffix: login for shell, login in SHELLS.items() for suffix in SUDOERS}


def mount(*arguments: str | Path) -> None:
    subprocess.run(["mount", "--no-mtab", *arguments], check=True)


def write(root: Path, files: Files) -> None:
    for name, content in files.items():
        path = root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        text = content if isinstance(content, str) else json.dumps(content, ensure_ascii=False, indent=1)
        path.write_text(text, encoding="utf-8")
        if text.startswith("#!"):
            path.chmod(0o755)


def enter(directories: dict[str, str]) -> None:
    """Hides the real machine, except for the directories, which appear in `MOUNTS` under their keys."""
    if os.getppid() != 1:
        raise RuntimeError("This must run in namespaces of its own.")
    os.environ.clear()
    os.environ.update(ENVIRONMENT)
    os.umask(0o022)
    mount("-t", "tmpfs", "-o", "mode=755", "none", "/run")
    for name, directory in directories.items():
        (MOUNTS / name).mkdir(parents=True)
        mount("--bind", "-o", "ro", directory, MOUNTS / name)
    os.chdir("/")
    for layer in ("upper", "work"):
        (MOUNTS / layer).mkdir()
    mount("-t", "overlay", "-o", f"lowerdir=/etc,upperdir={MOUNTS}/upper,workdir={MOUNTS}/work", "none", "/etc")
    for emptied in filter(os.path.isdir, EMPTIED):
        mount("-t", "tmpfs", "-o", "mode=1777" if emptied.endswith(("tmp", "shm")) else "mode=755", "none", emptied)
    socket.sethostname(NAME)
    set_flags, is_up = 0x8914, 1
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, set_flags, struct.pack("16sH22x", b"lo", is_up))
    write(Path("/usr/local/bin"), {name: f"#!/bin/sh\n{text}\n" for name, text in TOOLS.items()})
    Path("/usr/local/bin/ash").symlink_to("/bin/busybox")
    add_users()
    start_sshd()


def add_users() -> None:
    numbers = {name: number for number, name in enumerate(LOGINS, 2000)}
    password = subprocess.check_output(["openssl", "passwd", "-6", SUDO_PASSWORD], text=True).strip()
    tables = {
        "passwd": ["root:x:0:0::/home/root:/bin/bash", "sshd:x:100:65534::/run/sshd:/bin/false"]
        + [f"{name}:x:{numbers[name]}:{numbers[name]}::/home/{name}:{login.shell}" for name, login in LOGINS.items()],
        "group": ["root:x:0:", "tty:x:5:", *(f"{name}:x:{number}:" for name, number in numbers.items())],
        "shadow": [f"{name}:{password}:19000::::::" for name in ["root", *LOGINS]],
        "hosts": ["127.0.0.1 localhost", f"127.0.0.2 {NAME}.example.org {NAME}", *(f"{at} {name}" for name, at in HOSTS.items())],
        "sudoers": ["Defaults env_reset, !fqdn, !lecture, !use_pty, secure_path=/usr/local/bin:/usr/bin:/bin"]
        + [f"Defaults:{shell}{suffix} {defaults}" for shell in SHELLS for suffix, defaults in SUDOERS.items()]
        + ["Defaults:legacy requiretty", "ALL ALL=(ALL:ALL) NOPASSWD: ALL", "careful ALL=(ALL) PASSWD: ALL"],
    }
    for name, lines in tables.items():
        write(Path("/etc"), {name: "\n".join([*lines, ""])})
    Path("/home/root").mkdir()
    for name, login in LOGINS.items():
        home = Path("/home", name)
        home.mkdir()
        write(home, dict([login.startup] if login.startup else []))
        for path in [home, *home.rglob("*")]:
            os.chown(path, numbers[name], numbers[name])


def start_sshd() -> None:
    directory = KEY.parent
    for created in (directory, Path("/run/sshd")):
        created.mkdir()
    for key in (KEY, directory / "host_key"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    AUTHORIZED_KEYS.write_text(KEY.with_suffix(".pub").read_text())
    settings = [f"HostKey {directory}/host_key", f"AuthorizedKeysFile {AUTHORIZED_KEYS}", "PidFile none", "StrictModes no"]
    # The default key exchange takes a tenth of a second for each login.
    settings += ["KexAlgorithms curve25519-sha256", "MaxStartups 100", "Subsystem sftp internal-sftp"]
    settings += [f"SetEnv PATH=/usr/local/bin:/usr/bin:/bin TZ={ENVIRONMENT['TZ']}"]
    settings += [f"Match User {name}\n  ForceCommand {login.wrapper}" for name, login in LOGINS.items() if login.wrapper]
    write(directory, {"sshd_config": "\n".join([*settings, ""]), "log": ""})
    subprocess.Popen(["/usr/sbin/sshd", "-D", "-f", directory / "sshd_config", "-E", directory / "log"], stdin=subprocess.DEVNULL)
    until("sshd", lambda: "Server listening" in (directory / "log").read_text())


def is_running(text: str) -> bool:
    """Returns `True` if a process has the text in its arguments or its environment."""
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if any(text.encode() in (process / name).read_bytes() for name in ("cmdline", "environ")):
                return True
        except OSError:
            continue
    return False


def job_finishes(name: str) -> bool:
    """Lets `job NAME` finish. Returns `False` if it has been ended before."""
    Path(f"/tmp/{name}.go").touch()
    done, absences = Path(f"/tmp/{name}.done"), []

    def has_ended() -> bool:
        absences.append(not is_running(name))
        # A process shows no arguments while it starts another program.
        return done.exists() or absences[-3:] == [True] * 3

    until("the end of the job", has_ended)
    return done.exists()
