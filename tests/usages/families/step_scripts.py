"""The script of a step as a process, on the node and on hosts: its variables, its signals and its end."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from ..content import pack, steps
from ..machine import SUDO_PASSWORD, is_running, job_finishes
from ..node import Node
from ..usage import Json, Observation, Observer, Site, Usage, identifier, observed
from ..waiting import until

SINCE = "0.5.0"
SITE = Site("step-scripts", files=pack("scripts", 2))
MAIN_PLACES: dict[str, Json] = {
    "node": {},
    "node-sudo": {"sudo": True},
    "host": {"host": "bash@web1"},
    "host-sudo": {"host": "bash-pty@web1", "sudo": True},
}
OTHER_PLACES: dict[str, Json] = {shell: {"host": f"{shell}@web1"} for shell in ("dash", "zsh", "fish", "tcsh")} | {
    "password": {"host": "careful@web1", "sudo": True, "input": {"sudo_password": SUDO_PASSWORD}},
    "requiretty": {"host": "legacy@web1", "sudo": True},
}
FIELDS = {name: f"{{{{ steps.main.{name} }}}}" for name in ("status", "stdout", "return_code")}


@dataclass(frozen=True)
class Script:
    text: str
    # What its author expects.
    stdout: str = ""
    status: str = "succeeded"
    env: dict[str, str] = field(default_factory=dict)
    is_for_all_places: bool = False
    is_refused_as_root: bool = False
    is_stopped: bool = False


def variable(name: str, value: str, is_for_all_places: bool = False) -> Script:
    return Script(f"/usr/bin/printenv {name}", value, env={name: value}, is_for_all_places=is_for_all_places)


KILL_GROUP = "trap 'trap \"\" TERM; kill 0' EXIT; sleep 600 & echo done"
SCRIPTS = {
    "signal-term": Script("echo before; kill -TERM $$", "before", "failed", is_for_all_places=True),
    "signal-kill": Script("kill -KILL $$", status="failed"),
    "signal-int": Script("kill -INT $$", status="failed"),
    "signal-with-interpreter": Script("#!/bin/sh\nkill -TERM $$", status="failed"),
    "signal-kill-with-interpreter": Script("#!/bin/sh\nkill -KILL $$", status="failed"),
    "signal-of-child": Script("sh -c 'kill -TERM $$'; echo unreached", status="failed"),
    "signal-trapped": Script("trap 'echo caught' HUP; kill -HUP $$", "caught"),
    "closed-pipe": Script("yes | head -n 1", "y", "failed"),
    "kill-group": Script(KILL_GROUP, "done", is_for_all_places=True),
    "kill-group-after-sudo": Script(f"sudo -n true; {KILL_GROUP}", "done"),
    "kill-group-with-files": Script(f'touch "$SQUALL_OUTPUT_DIR/a"; {KILL_GROUP}', "done"),
    "high-exit-code": Script("exit 255", status="failed"),
    "missing-interpreter": Script("#!/no/such/program\n", status="failed"),
    "interpreter-by-name": Script("#!sh\necho found", "found"),
    "interpreter-with-option": Script("#!/bin/sh -e\nfalse; echo unreached", status="failed"),
    "empty-input": Script("cat; echo after", "after"),
    "directory-variable": Script("#!/usr/bin/env python3\nimport os; print(os.environ['PWD'])", "/tmp"),
    "output-by-path": Script("echo shown >/dev/stdout", "shown"),
    "variable-path": variable("PATH", "/srv/app/bin:/usr/bin:/bin", is_for_all_places=True),
    "variable-short-path": variable("PATH", "/srv/app/bin"),
    "variable-user": variable("USER", "app"),
    "variable-home": variable("HOME", "/srv/app"),
    "variable-pythonpath": variable("PYTHONPATH", "/srv/app/lib"),
    "variable-library-path": variable("LD_LIBRARY_PATH", "/srv/app/lib"),
    "variable-uid": variable("UID", "1234", is_for_all_places=True),
    "variable-groups": variable("GROUPS", "adm,web"),
    "variable-hostname": variable("HOSTNAME", "app1"),
    "variable-status": variable("status", "ready", is_for_all_places=True),
    "variable-token": variable("ST2_ACTION_AUTH_TOKEN", "own"),
    "variable-parentheses": variable("V", "() in front"),
    "variable-seconds": Script("echo $((SECONDS / 1000))", "5", env={"SECONDS": "5000"}),
    "variable-shell-options": Script("shopt -qo noclobber; echo set", "set", env={"SHELLOPTS": "noclobber"}),
    "variable-trace-prompt": Script("exec 2>&1; set -x; true", "> true", env={"PS4": "> "}, is_refused_as_root=True),
    # Bash replaces the value, so the step must be refused.
    "variable-pwd": Script('echo "$PWD"', status="failed", env={"PWD": "secret"}),
    "variable-unread-pwd": Script("echo ran", "ran", env={"PWD": "secret"}),
}
# The script ends at once when it is stopped, and its program takes a second.
CLEANUP = """sh -c 'trap "sleep 1; touch $0.finished; exit 1" TERM; sleep 600 & touch "$0.begun"; wait' "$FILE"; echo done"""


def workflow(ref: str, keys: Json, text: str, env: dict[str, str]) -> dict[str, Json]:
    return steps(ref, {}, {"name": "main", "run": text, "env": env, "allow_failure": True} | keys, output=FIELDS)


def ends(ref: str, script: Script) -> Observer:
    def observe(node: Node) -> Observation:
        seen = node.run(ref)["result"].get("output") or {}
        if script.is_stopped:
            # It is -1 or -9, because the limits of the step and of its script pass together.
            seen.pop("return_code", None)
        return observed(seen.get("status") == script.status and script.stdout in seen["stdout"], seen)

    return observe


def cancel(node: Node, execution: str) -> None:
    node.call("PUT", f"executions/{execution}", {"status": "canceled", "force": True})
    node.wait(execution)
    for task in node.call("GET", f"executions/{execution}/children"):
        node.wait(task["id"])


def cleans_up(ref: str) -> Observer:
    def observe(node: Node) -> Observation:
        execution = node.begin(ref)
        until("the script", Path(f"/tmp/{ref}.begun").exists)
        cancel(node, execution)
        is_clean = Path(f"/tmp/{ref}.finished").exists()
        return observed(is_clean, {"cleanup": "finishes" if is_clean else "is killed"})

    return observe


def leaves_daemon(ref: str, is_canceled: bool) -> Observer:
    def observe(node: Node) -> Observation:
        execution = node.begin(ref)
        until("the daemon", lambda: is_running(f"bin/job\0{ref}"))
        if is_canceled:
            cancel(node, execution)
        node.wait(execution)
        survives = job_finishes(ref)
        return observed(survives or is_canceled, {"daemon": "keeps running" if survives else "is ended"})

    return observe


def usages() -> Iterator[Usage]:
    def usage(place: str, name: str, keys: Json, script: Script) -> Usage:
        ref = f"scripts.{identifier(place, name)}"
        files = workflow(ref, keys, script.text, script.env)
        must_work = not (script.is_refused_as_root and "sudo" in keys)
        return Usage(f"step_scripts/{place}/{name}", SITE, ends(ref, script), files, SINCE, must_work=must_work)

    for place, keys in (MAIN_PLACES | OTHER_PLACES).items():
        for name, script in SCRIPTS.items():
            if place in MAIN_PLACES or script.is_for_all_places:
                yield usage(place, name, keys, script)
    for place, keys in MAIN_PLACES.items():
        slow = Script("echo copied; sleep 600", "copied", "failed", is_stopped=True)
        yield usage(place, "timeout", keys | {"timeout": "10s"}, slow)
        ref = f"scripts.{identifier(place, 'cleanup')}"
        files = workflow(ref, keys, CLEANUP, {"FILE": f"/tmp/{ref}"})
        yield Usage(f"step_scripts/{place}/cleanup", SITE, cleans_up(ref), files, SINCE, must_work=True)
        for name, rest in {"daemon-stays": "true", "daemon-at-cancellation": "sleep 600"}.items():
            ref = f"scripts.{identifier(place, name)}"
            files = workflow(ref, keys, f"setsid -f job {ref} >/dev/null 2>&1; {rest}", {})
            yield Usage(f"step_scripts/{place}/{name}", SITE, leaves_daemon(ref, rest != "true"), files, SINCE)
    for suffix, sudo in {"": False, "-sudo": True}.items():
        yield usage(f"host{suffix}", "login-greeting", {"host": "bash-greeting@web1", "sudo": sudo}, Script("echo hi", "hi"))
        yield usage(f"host{suffix}", "login-umask", {"host": "bash-options@web1", "sudo": sudo}, Script("umask", "0077"))
