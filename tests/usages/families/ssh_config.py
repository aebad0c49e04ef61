"""Configurations of OpenSSH that lead the name `front` to a host."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from ..machine import KEY, write
from ..node import Node
from ..observers import outcome
from ..usage import Observation, Observer, Site, Usage

CONFIG = "/srv/ssh/config"
FRONT = "Host front\n  HostName web2\n  User deploy\n"
FILES = {CONFIG: "", "/srv/ssh/files/front.conf": FRONT, "/srv/ssh/mixed/front.conf": FRONT, "/srv/ssh/mixed/old/notes": ""}
SITE = Site("ssh-config", {"SQUALL_SSH__CONFIG_FILE": CONFIG}, before_start=(lambda _: write(Path("/"), FILES),), is_serial=True)
CONFIGS = {
    "alias": FRONT,
    "equals-and-comments": "# The front\nHost=front # one\n\thostname=web2\n\tUSER deploy\n",
    "patterns": "Host fr* !from\n  HostName web2\nHost *\n  User deploy\n  ServerAliveInterval 30\n",
    "match": "Match originalhost front\n  HostName web2\n  User deploy\n",
    "identity": f"{FRONT}  IdentityFile {KEY}\n  IdentitiesOnly yes\n",
    "ignored-keywords": f"{FRONT}  ControlMaster auto\n  ForwardAgent yes\n  Compression yes\n",
    "jump-host": f"{FRONT}  ProxyJump deploy@web1\n",
    "proxy-command": f"{FRONT}  ProxyCommand busybox nc %h %p\n",
    "include-file": "Include /srv/ssh/files/front.conf\n",
    "include-pattern": "Include /srv/ssh/files/*\n",
    "include-nothing": f"Include /srv/ssh/missing/*\n{FRONT}",
    "include-with-folder": "Include /srv/ssh/mixed/*\n",
}


def destination(node: Node) -> str:
    """Returns the host and the user that OpenSSH chooses."""
    lines = node.shell(f"ssh -G -F {CONFIG} front", Path("/srv")).stdout.splitlines()
    settings = dict(line.partition(" ")[::2] for line in lines)
    return f"{settings['hostname']}<{settings['user']}>"


def log_in(config: str) -> Observer:
    def observe(node: Node) -> Observation:
        Path(CONFIG).write_text(config)
        execution = node.run("core.remote", {"hosts": "front", "cmd": "whereami; args $(id -un)"})
        seen = outcome(execution)
        return replace(seen, works=seen.works and execution["result"]["front"]["stdout"] == destination(node))

    return observe


def usages() -> Iterator[Usage]:
    for name, config in CONFIGS.items():
        yield Usage(f"ssh_config/{name}", SITE, log_in(config), is_essential=name == "include-with-folder", must_work=True)
