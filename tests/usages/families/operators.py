"""The habits of operators: reloads, new packs, imported crontabs, and a disk that has little room."""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from ..content import command, orquesta, pack, python
from ..machine import MOUNTS, mount, write
from ..node import DATA, PACKS, Node
from ..observers import outcome, terminal
from ..sites import PLAIN, set_keys
from ..usage import Files, Observation, Observer, Site, Usage, identifier, observed

MIB = 1 << 20
# The time for which a node must keep working on a filled disk. It checks the disk each second.
TRIAL_PERIOD = 3.0
STACKSTORM = Path("/opt/stackstorm")
OPS = pack("ops") | command("ops.job", "echo ran")


def install_commands(node: Node) -> None:
    node.administer(f"cp {MOUNTS}/commands/st2* /usr/local/bin; install -Dt /usr/local/lib/squall {MOUNTS}/commands/*.sh")


OPERATED = Site("operated", files=OPS, after_start=(install_commands, set_keys), is_serial=True)
# Files that appear in a copy of the node's packs in /opt/stackstorm.
LEFTOVERS: dict[str, Files] = {
    "copy": {},
    "log-in-pack": {"packs/ops/debug.log": "started\n"},
    "log-beside-packs": {"packs/install.log": "started\n"},
    "log-beside-configs": {"configs/update.log": "started\n"},
    "compiled-python": {"packs/ops/actions/__pycache__/job.pyc": ""},
    "other-folder": {"st2/notes.txt": "moved\n"},
}
# A crontab, and the word by which the report of its import may point out a problem.
CRONTABS = {
    "plain": ("15 2 * * * echo hello", None),
    "gpg-key": ("GPGKEY=0123ABCD\n15 2 * * * echo hello", "GPGKEY"),
    "password": ("DB_PASSWORD=hunter2\n15 2 * * * echo hello", "DB_PASSWORD"),
    "input": ("15 2 * * * cat%first%second", None),
    "api": (
        '15 2 * * * curl -sf -o /dev/null -H "X-Auth-Token: $ST2_ACTION_AUTH_TOKEN" "$ST2_ACTION_API_URL/keys/region"',
        "API",
    ),
}
READS = {
    "own-key": "[self.action_service.set_value('a', 'b'), self.action_service.get_value('a')][1]",
    "shared-key": "{'region': self.action_service.get_value('region', local=False)}",
}
COMMANDS = {
    "run": "st2 run core.local cmd='echo a b' --key stdout",
    "run-remote": "st2 run core.remote hosts=web1 cmd=whereami --key web1.stdout",
    "keys": "st2 key set color 'dark blue' >/dev/null; st2 key get color -j -a value; st2 key delete color >/dev/null",
    "exit-code": "st2 run core.local cmd='exit 3' >/dev/null || echo $?",
    "action-list": "st2 action list --pack linux -j -a ref | grep -w linux.cp",
}
# A task of an Orquesta workflow, and a script that reads what `st2 run` prints about it.
WORKFLOW_READS = {
    "items-text": ({"with": "<% list(a, b) %>", "action": "core.echo message=<% item() %>"}, "| tail -n 1 | cut -c 1-3"),
    "template-error": (
        {"action": "core.echo", "input": {"message": "{% for r in [{}] %}\n{{ r.item.name }}\n{% endfor %}"}},
        "-k 'errors[0].message' | sed 's/^[.]*//'",
    ),
}


def reload_with(leftovers: Files) -> Observer:
    def observe(node: Node) -> Observation:
        shutil.rmtree(STACKSTORM, ignore_errors=True)
        shutil.copytree(PACKS / "ops", STACKSTORM / "packs/ops")
        write(STACKSTORM, leftovers)
        for name in leftovers:
            os.utime(STACKSTORM / name, (time.time() + 60,) * 2)
        code = node.shell("st2-register-content --register-all", Path("/srv")).returncode
        shutil.rmtree(STACKSTORM)
        return observed(code == 0, {"exit": code})

    return observe


def reload_after_edit(node: Node) -> Observation:
    """The node doesn't read this edit, so the reload must not succeed."""
    seen = reload_with({"packs/ops/actions/job.yaml": "name: job\n"})(node)
    return replace(seen, works=not seen.works)


def imported(name: str) -> Observer:
    """Observes the run of an imported job, and whether the import mentions a subject."""

    def observe(node: Node) -> Observation:
        (crontab, subject), owner, directory = CRONTABS[name], identifier("cron", name), Path("/srv/crontabs")
        write(directory, {f"{owner}.txt": f"MAILTO=''\n{crontab}\n"})
        report = node.shell(f"squall pack new {owner} --from-crontab {owner}.txt --timezone UTC", directory).stdout
        node.administer(f"rm -r {directory}/{owner}/rules; cp -r {directory}/{owner} {PACKS}; st2 pack register {owner}")
        [job] = node.call("GET", f"actions?pack={owner}")
        execution = node.run(job["ref"])
        if subject is None:
            return outcome(execution)
        is_mentioned = subject in report
        seen = outcome(execution, report=f"{'mentions' if is_mentioned else 'is silent on'} {subject}")
        # A secret must be pointed out, while a job that runs needs no remark.
        return replace(seen, works=seen.works and (is_mentioned or name == "api"))

    return observe


def in_new_pack(name: str) -> Observer:
    def observe(node: Node) -> Observation:
        owner = identifier("fresh", name)
        node.administer(f"cd {PACKS}; squall pack new {owner}; rm -r {owner}/rules")
        write(PACKS, python(f"{owner}.read", READS[name]))
        node.administer(f"st2 pack register {owner}")
        execution = node.run(f"{owner}.read")
        is_explained = execution["status"] == "failed" and "key_value_pair_view" in str(execution["result"])
        return outcome(execution, **({"names": "the missing permission"} if is_explained else {}))

    return observe


def use_disk_of_700_mib(_node: Node) -> None:
    mount("-t", "tmpfs", "-o", "size=700m,mode=755", "none", DATA)


SMALL_DISK = Site("small-disk", before_start=(use_disk_of_700_mib,), is_serial=True)


def with_room(mib: int) -> Observer:
    """Observes work while other files leave the node this much of its disk."""

    def observe(node: Node) -> Observation:
        with (DATA / "other files").open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, (700 - mib) * MIB)
        time.sleep(TRIAL_PERIOD)
        return outcome(node.run("core.local", {"cmd": "echo ran"}))

    return observe


def usages() -> Iterator[Usage]:
    for name, leftovers in LEFTOVERS.items():
        yield Usage(f"operators/reload/{name}", OPERATED, reload_with(leftovers), is_essential=name == "log-in-pack")
    yield Usage("operators/reload/ignored-edit", OPERATED, reload_after_edit)
    for name in CRONTABS:
        yield Usage(f"operators/crontab/{name}", OPERATED, imported(name), is_essential=name in ("api", "gpg-key"))
    for name in READS:
        yield Usage(f"operators/new-pack/{name}", OPERATED, in_new_pack(name), is_essential=True)
    # `st2 run` prints a dot for each time that it has waited.
    for name, line in COMMANDS.items():
        yield Usage(f"operators/st2/{name}", PLAIN, terminal(name, line, shows=r"(?m)^[^.\n].*"))
    for name, (only_task, reading) in WORKFLOW_READS.items():
        ref = f"old.st2_{identifier(name)}"
        script = terminal(name, f"(st2 run {ref} {reading}) || true", shows=r"(?m)^.+")
        yield Usage(f"operators/st2/{name}", PLAIN, script, orquesta(ref, {}, {"only": only_task}), since="0.5.0")
    script = terminal("remote-text", "st2 run core.remote hosts=web1,web2 cmd='echo a' | tail -n 8")
    yield Usage("operators/st2/remote-text", PLAIN, script, since="0.5.0")
    # In this order, no usage depends on the recovery from an earlier one.
    for mib in (200, 100, 79):
        yield Usage(f"operators/disk/{mib}-mib-free", SMALL_DISK, with_room(mib), is_essential=mib == 79)
