"""Everyday commands in each login shell, with and without sudo, and what they leave behind on the host."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

from ..content import TEXT, pack, script
from ..machine import SHELLS, SUDO_PASSWORD, is_running, job_finishes
from ..node import Node
from ..observers import outcome, run
from ..usage import Json, Observation, Observer, Site, Usage, observed, one_in
from ..waiting import until

SCRIPTS = {"local": "local-shell-script", "remote": "remote-shell-script"}
FILES = pack("shells")
for place, runner in SCRIPTS.items():
    FILES |= script(f"shells.{place}_show", '#!/bin/sh\nargs "$@"\n', {"v": TEXT | {"position": 0}, "name": TEXT}, runner)
    FILES |= script(f"shells.{place}_start", '#!/bin/sh\njob "$1" >/dev/null 2>&1 &\n', {"v": TEXT | {"position": 0}}, runner)
SITE = Site("shells", files=FILES)


@dataclass(frozen=True)
class Idiom:
    cmd: str
    parameters: dict[str, Json] = field(default_factory=dict)
    ends: str = "succeeded"
    # A regular expression for the places in which it is correct.
    places: str = ""


POSIX = "^(?!fish/plain)"
IDIOMS = {
    "echo": Idiom("echo hi"),
    "user": Idiom("id -un"),
    "exit-code": Idiom("echo partial; exit 3", ends="failed"),
    "stderr": Idiom("sh -c 'echo warning >&2'"),
    "variable": Idiom('args "$V"', {"env": {"V": 'it\'s $5 & "more"'}}),
    "backslashes": Idiom('args "$V"', {"env": {"V": "C:\\\\new\\table"}}),
    "lines-in-variable": Idiom("printenv V", {"env": {"V": "first\nsecond"}}),
    "directory": Idiom("pwd", {"cwd": "/usr/bin"}),
    "pipeline": Idiom("printf 'b\\na\\n' | sort | head -n 1"),
    "and-or": Idiom("test -d /tmp && echo yes || echo no"),
    "quotes": Idiom("""args 'a b' "c d" e\\ f '#' "it's" """),
    "substitution": Idiom('args "$(echo a b)"'),
    "backticks": Idiom("args `echo a`", places=POSIX),
    "assignment": Idiom('x=1; args "$x" "${unset:-default}"'),
    "loop": Idiom("for x in a b; do args $x; done"),
    "condition": Idiom("if [ -d /tmp ]; then echo yes; else echo no; fi"),
    "glob": Idiom("args /usr/local/bin/arg*"),
    "redirection": Idiom("ls /missing >/dev/null 2>&1; echo after"),
    "here-document": Idiom("cat <<END\nfirst\n  second\nEND"),
    "several-lines": Idiom("echo first\n\necho second\n"),
    "comment": Idiom("echo hi # it's a comment"),
    "exclamation": Idiom("args 'done!' a!b"),
    "awk": Idiom("echo a b | awk '{ print $2 }'"),
    "sed": Idiom("echo a.b | sed 's/\\./\\\\/'"),
    "accents": Idiom("echo größe 日本"),
    "json": Idiom("""echo '{"a": [1, 2]}'"""),
    "no-line-end": Idiom("printf a"),
    "silent": Idiom("true"),
    "exec": Idiom("exec echo replaced"),
    "errexit": Idiom("set -e; false; echo unreached", ends="failed", places=POSIX),
    "trap": Idiom("trap 'echo cleaned' EXIT; echo work"),
    "wait": Idiom("echo child & wait"),
    "closed-pipe": Idiom("yes 2>/dev/null | head -n 1", places="^(?!.*options)"),
    "much-output": Idiom("seq 20000 | tail -n 1"),
    "inner-sudo": Idiom("sudo -n id -un"),
    "fish-backslashes": Idiom(r"for x in 'a\\b'; args $x; end", places="fish/plain"),
    "fish-regex": Idiom(r"string replace -r '\\d+' N abc123", places="fish/plain"),
    "fish-variable": Idiom(r"""set dir /etc; echo "in $dir"; echo a.b | sed 's/\\./-/' """, places="fish/plain"),
    "fish-and-or": Idiom(r"echo a.b | grep -q 'a\\.b'; and echo found; or echo missing", places="fish/plain"),
    "sh-positional": Idiom(r"set a b; args $2 'and\\or'", places="fish/plain"),
    "line-number": Idiom("echo $LINENO", places="^(bash|zsh)/sudo"),
    "bash-syntax": Idiom("[[ a == a* ]] && args {1..3}", places="^(bash|zsh|node)|sudo"),
    "fish-syntax": Idiom("set x (echo a); and args $x", places="fish/plain"),
}
COMMON_IDIOMS = ("echo", "exit-code", "variable")
# Each starts `job NAME`, and returns without waiting for it.
BACKGROUND = {
    "ampersand": "job {} >/dev/null 2>&1 &",
    "nohup": "nohup job {} >/dev/null 2>&1 &",
    "subshell": "(job {} </dev/null >/dev/null 2>&1 &); echo started",
    "setsid": "setsid -f job {} </dev/null >/dev/null 2>&1",
}
# Each cleans up if it is stopped during its work.
CLEANUPS = {
    "cleanup": "trap '{cleanup}; exit 1' TERM; {work}",
    "cleanup-at-exit": "trap '{cleanup}' EXIT; {work}",
    "cleanup-of-child": "(trap '{cleanup}; exit 1' TERM; {work}); echo done",
}


@dataclass(frozen=True)
class Place:
    """A way to run commands: the kind of runner, and its parameters."""

    name: str
    kind: str
    parameters: dict[str, Json]

    @property
    def is_main(self) -> bool:
        return self.name.partition("/")[0] in ("bash", "node")


def places() -> Iterator[Place]:
    yield Place("node/plain", "local", {})
    yield Place("node/sudo", "local", {"sudo": True})
    for shell in SHELLS:
        yield Place(f"{shell}/plain", "remote", {"hosts": f"{shell}@web1"})
        yield Place(f"{shell}/sudo", "remote", {"hosts": f"{shell}@web1", "sudo": True})
        yield Place(f"{shell}/sudo-pty", "remote", {"hosts": f"{shell}-pty@web1", "sudo": True})
    yield Place("bash/sudo-password", "remote", {"hosts": "careful@web1", "sudo": True, "sudo_password": SUDO_PASSWORD})
    yield Place("bash/sudo-requiretty", "remote", {"hosts": "legacy@web1", "sudo": True})


def runs_command(place: Place, cmd: str, **parameters: Json) -> tuple[str, Json]:
    given = place.parameters | {"cmd": cmd} | parameters
    return f"core.{place.kind}{'_sudo' if given.pop('sudo', False) else ''}", given


def leaves_job(job: str, action: str, parameters: Json) -> Observer:
    def observe(node: Node) -> Observation:
        execution = node.run(action, parameters)
        survives = job_finishes(job)
        seen = outcome(execution, job="finishes" if survives else "is killed")
        return replace(seen, works=seen.works and survives)

    return observe


def stops_job(job: str, place: Place, ends: str) -> Observer:
    def observe(node: Node) -> Observation:
        execution = node.begin(*runs_command(place, f"job {job}", timeout=3 if ends == "timeout" else 600))
        if ends == "canceled":
            until("the job", lambda: is_running(f"bin/job\0{job}") or node.has_completed(execution))
            node.request("DELETE", f"executions/{execution}")
        status = node.wait(execution)["status"]
        survives = job_finishes(job)
        return observed(status == ends and not survives, {"status": status, "job": "keeps running" if survives else "is ended"})

    return observe


def cleans_up(job: str, place: Place, line: str) -> Observer:
    def observe(node: Node) -> Observation:
        begun, finished = Path(f"/tmp/{job}.begun"), Path(f"/tmp/{job}.finished")
        cmd = line.format(cleanup=f"sleep 1 && touch {finished}", work=f"sh -c 'touch {begun}; exec sleep 600'")
        execution = node.begin(*runs_command(place, cmd, timeout=600))
        until("the command", begun.exists)
        node.request("DELETE", f"executions/{execution}")
        status = node.wait(execution)["status"]
        is_clean = finished.exists()
        return observed(status == "canceled" and is_clean, {"status": status, "cleanup": "finishes" if is_clean else "is killed"})

    return observe


def usages() -> Iterator[Usage]:
    for place in places():
        prefix = f"shells/{place.name}"
        for name, idiom in IDIOMS.items():
            is_chosen = place.is_main or name in COMMON_IDIOMS or one_in(2 if "plain" in place.name else 8, place.name, name)
            if re.search(idiom.places, place.name) and (is_chosen or place.name == "fish/plain"):
                observe = run(*runs_command(place, idiom.cmd, **idiom.parameters), ends=idiom.ends)
                yield Usage(f"{prefix}/{name}", SITE, observe, is_essential=name == "echo" and "plain" in place.name)
        observe = run(f"shells.{place.kind}_show", place.parameters | {"v": "it's $5 & more!", "name": "a b"})
        yield Usage(f"{prefix}/script", SITE, observe)
        job = hashlib.sha256(place.name.encode()).hexdigest()[:12]
        for name, line in BACKGROUND.items():
            if place.is_main or name == "ampersand":
                observe = leaves_job(f"{name}-{job}", *runs_command(place, line.format(f"{name}-{job}")))
                is_essential = place.is_main and name == "ampersand"
                yield Usage(f"{prefix}/background-{name}", SITE, observe, is_essential=is_essential, must_work=True)
        if place.is_main:
            observe = leaves_job(f"script-{job}", f"shells.{place.kind}_start", place.parameters | {"v": f"script-{job}"})
            yield Usage(f"{prefix}/background-script", SITE, observe)
        if re.search("^bash/|^(zsh|busybox|logs-commands)/sudo", place.name):
            for name, line in CLEANUPS.items():
                yield Usage(f"{prefix}/{name}", SITE, cleans_up(f"{name}-{job}", place, line), must_work=True)
        for ends in ("timeout", "canceled"):
            if place.is_main or "stderr" in place.name or one_in(2, place.name, ends):
                observe = stops_job(f"{ends}-{job}", place, ends)
                yield Usage(f"{prefix}/{ends}", SITE, observe, is_essential=place.name == "drops-stderr/plain")
