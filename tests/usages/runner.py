"""Runs usages against a directory of programs, with a worker for each site."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path

from mail import install_server

from .releases import ROOT, releases
from .usage import Observation, Usage, is_at_least, observed
from .worker import Order

MAX_CONCURRENT_SITES = 3
REQUIRED = "unshare /usr/bin/python3 /usr/sbin/sshd ssh sudo openssl curl dash zsh fish tcsh busybox".split()
NAMESPACES = ["unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"]
# The shell is process 1, and collects the processes whose parents have ended.
WORKER = ["sh", "-c", "/usr/bin/python3 -BEs -m usages.worker; exit"]
# The commands that packages install beside the programs, such as `st2-register-content`.
COMMANDS = "deploy/packages/bin"


def as_root(command: list[str]) -> list[str]:
    return command if os.geteuid() == 0 else ["sudo", "--non-interactive", *command]


def missing_requirement() -> str | None:
    if program := next((program for program in REQUIRED if not shutil.which(program)), None):
        return f"{program}, which `scripts/deps.sh test` installs"
    can_isolate = subprocess.run(as_root([*NAMESPACES, "true"]), capture_output=True).returncode == 0
    return None if can_isolate else "root or sudo, with the right to create namespaces"


def version_of(programs: Path) -> str:
    return subprocess.check_output([programs / "squall", "-V"], text=True).split()[1]


def copy_commands(version: str, directory: Path) -> None:
    """Copies the commands that belong to a version: those of its commit, or else today's."""
    if commit := releases().get(version):
        archive = subprocess.check_output(["git", "archive", f"{commit}:{COMMANDS}"], cwd=ROOT)
        subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
    else:
        shutil.copytree(ROOT / COMMANDS, directory, dirs_exist_ok=True)


def run_site(name: str, order: Order) -> dict[str, Observation]:
    begin, command = time.monotonic(), as_root([*NAMESPACES, *WORKER])
    with subprocess.Popen(command, cwd=ROOT / "tests", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as worker:
        assert worker.stdin and worker.stdout
        print(json.dumps(asdict(order)), file=worker.stdin, flush=True)
        results = {usage: Observation(**fields) for usage, fields in map(json.loads, worker.stdout)}
        # Closing its input would end it with an error.
        worker.wait()
    if worker.returncode != 0 or len(results) != len(order.names):
        sys.exit(f"The site {name} has failed with {order.version}.")
    print(f"{order.version}, site {name}: {len(results)} usages in {time.monotonic() - begin:.0f} s", file=sys.stderr)
    return results


def run_usages(programs: Path, usages: Iterable[Usage]) -> dict[str, Observation]:
    version = version_of(programs)
    results: dict[str, Observation] = {}
    sites = defaultdict(list)
    for usage in usages:
        if is_at_least(version, usage.since):
            sites[usage.site.name].append(usage.name)
        else:
            results[usage.name] = observed(False, {"since": usage.since})
    with tempfile.TemporaryDirectory() as commands, ThreadPoolExecutor(MAX_CONCURRENT_SITES) as pool:
        copy_commands(version, Path(commands))
        mail_server = next(install_server().parents[1].glob("lib/python*/site-packages"))
        directories = {"programs": str(programs), "commands": commands, "mail-server": str(mail_server)}
        largest_first = sorted(sites, key=lambda site: -len(sites[site]))
        for found in pool.map(lambda site: run_site(site, Order(sites[site], version, directories)), largest_first):
            results |= found
    return results
