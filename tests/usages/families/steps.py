"""Workflows with steps: each kind of step with each control, and the values that scripts get."""

from __future__ import annotations

from collections.abc import Iterator

from .. import machine
from ..content import TEXT, pack, steps
from ..node import PACKS, Node
from ..observers import outcome, run
from ..sites import PLAIN
from ..usage import Json, Observation, Observer, Usage, identifier, observed, one_in
from ..values import VALUES

SINCE = "0.5.0"
# Each fails if the parameter `code` isn't 0.
SCRIPT = {"env": {"CODE": "{{ code }}"}, "run": 'echo "$(id -un)"; exit "$CODE"'}
KINDS: dict[str, Json] = {
    "script": SCRIPT,
    "sudo": SCRIPT | {"sudo": True},
    "host": SCRIPT | {"host": "deploy@web1"},
    "host-sudo": SCRIPT | {"host": "zsh-pty@web2", "sudo": True},
    "action": {"action": "core.local", "input": {"cmd": "exit {{ code }}"}},
    "nested": {"steps": [{"name": "inner"} | SCRIPT]},
}
# Keys of the step, the exit code, and the status with which the workflow should end.
CONTROLS: dict[str, tuple[Json, int, str]] = {
    "alone": ({}, 0, "succeeded"),
    "failing": ({}, 3, "failed"),
    "if-true": ({"if": "{{ code == 0 }}"}, 0, "succeeded"),
    "if-false": ({"if": "{{ code == 0 }}"}, 3, "succeeded"),
    "allow-failure": ({"allow_failure": True}, 3, "succeeded"),
    "retry": ({"retry": {"count": 1}}, 3, "failed"),
    "timeout": ({"timeout": "1h"}, 0, "succeeded"),
    "items": ({"for_each": ["a", "b"]}, 0, "succeeded"),
    "no-items": ({"for_each": "{{ [] }}"}, 3, "succeeded"),
    "batches": ({"for_each": ["a", "b", "c"], "batch": [1, "100%"]}, 0, "succeeded"),
    "failing-items": ({"for_each": ["a", "b"]}, 3, "failed"),
    "max-failures": ({"for_each": ["a", "b"], "max_failures": "100%"}, 3, "succeeded"),
}
FIELDS = {
    "status": "{{ steps.main.status }}",
    "after": "{{ steps.after.status }}",
}
# Scripts, with the `env` that they read.
SCRIPTS: dict[str, tuple[str, Json]] = {
    "types": ('args "$A" "$B" "$C" "$D"', {"A": "{{ 1 }}", "B": "{{ [1, 'a'] }}", "C": "{{ none }}", "D": "{{ true }}"}),
    "keys": ('args "$A" "${#B}"', {"A": "{{ st2kv('system.region') }}", "B": "{{ st2kv('system.token', decrypt=true) }}"}),
    "no-template": ("args '{{ 6 * 7 }}' '<% 1 %>'", {}),
    "python": ("#!/usr/bin/env python3\nprint(6 * 7)", {}),
    "directory": ("pwd", {}),
    "and-list": ("false && echo no\necho after", {}),
}
# What a step reads of the earlier steps `probe`, which is a loop, `facts` and `idle`. Its own items are indexes.
READS = {
    "status": "{{ steps.probe.status }}",
    "index": "{{ steps.probe.results[item].stdout }} {{ steps.probe.results[-1].return_code }}",
    "length": "{{ steps.probe.results[item + 1].status if item + 1 < steps.probe.results | length else 'last' }}",
    "all": "{{ steps.probe.results | map(attribute='stdout') | reverse | join(',') }}",
    "slice": "{{ (steps.probe.results[item:] + steps.probe.results[:item]) | map(attribute='stdout') | list }}",
    "own-item": "{% for item in [1] %}{{ steps.probe.results[item].stdout }}{% endfor %}",
    "computed-name": "{{ steps['fa' ~ 'cts'].result.stdout.get('b', 'none') }} {{ steps.facts.result.stdout.keys() | list }}",
    "skipped": "{{ steps.idle.stdout | default('unset') }} {{ steps.idle.status }}",
}


def continue_with_corrected_list(node: Node) -> Observation:
    node.call("PUT", "keys/steps_codes", {"name": "steps_codes", "value": "0 3"})
    failed = node.run("new.listed")
    node.call("PUT", "keys/steps_codes", {"name": "steps_codes", "value": "0 00"})
    return outcome(node.wait(node.call("POST", f"executions/{failed['id']}/re_run", {"failed_only": True})["id"]))


def reading_earlier_steps() -> Iterator[Usage]:
    earlier = [
        {"name": "probe", "for_each": ["a", "b"], "env": {"V": "{{ item }}"}, "run": 'echo "$V"'},
        {"name": "facts", "action": "core.local", "input": {"cmd": """echo '{"a": 1}'"""}},
        {"name": "idle", "if": False, "run": "true"},
    ]
    for name, template in READS.items():
        for place in ("loop", "nested"):
            ref = f"new.{identifier('steps_read', place, name)}"
            note: dict[str, Json] = {"env": {"V": template}, "run": f'echo "$V" >>/tmp/{ref}'}
            each = {"name": "each", "for_each": [0, 1]} | (note if place == "loop" else {"steps": [{"name": "note"} | note]})
            files = steps(ref, {}, *earlier, each, {"name": "show", "run": f"cat /tmp/{ref}"})
            yield Usage(f"steps/read/{place}/{name}", PLAIN, run(ref), files, SINCE)
    codes = "{{ st2kv('system.steps_codes').split() }}"
    listed = {"name": "each", "for_each": codes, "env": {"V": "{{ item }}"}, "run": 'echo "code $V"; exit "$V"'}
    files = steps("new.listed", {}, listed, output={"out": "{{ steps.each.results | map(attribute='stdout') | list }}"})
    yield Usage("steps/re-run/corrected-list", PLAIN, continue_with_corrected_list, files, SINCE)


def decide(ref: str, decision: str, ends: str) -> Observer:
    def observe(node: Node) -> Observation:
        execution = node.begin(ref)
        node.call("POST", f"inquiries/{node.inquiry(execution)}/{decision}", {})
        return outcome(node.wait(execution), ends)

    return observe


def continue_after_repair(node: Node) -> Observation:
    failed = node.run("new.repaired")
    node.administer("touch /tmp/repaired")
    return outcome(node.wait(node.call("POST", f"executions/{failed['id']}/re_run", {"failed_only": True})["id"]))


def continue_with_changed_file(name: str, keys: Json, fields: Json) -> Usage:
    """Corrects the script of a failed step. Also adds `keys` to the step, and `fields` to its file."""
    owner = identifier("steps_changed", name)
    step = {"name": "work", "run": "false"}

    def observe(node: Node) -> Observation:
        failed = node.run(f"{owner}.job")
        machine.write(PACKS, steps(f"{owner}.job", {}, step | {"run": "id -un"} | keys, **fields))
        node.call("POST", "packs/register", {"packs": [owner]})
        again = node.request("POST", f"executions/{failed['id']}/re_run", {"failed_only": True})
        return observed(False, {"refused": again.status}) if again.status >= 400 else outcome(node.wait(again.body["id"]))

    return Usage(f"steps/re-run/changed/{name}", PLAIN, observe, pack(owner, 2) | steps(f"{owner}.job", {}, step), SINCE)


def with_tasks(ref: str, code: int, ends: str) -> Observer:
    def observe(node: Node) -> Observation:
        execution = node.run(ref, {"code": code})
        tasks = node.call("GET", f"executions/{execution['id']}/children?depth=1")
        return outcome(execution, ends, tasks=sorted(f"{it['context']['orquesta']['task_name']} {it['status']}" for it in tasks))

    return observe


def usages() -> Iterator[Usage]:
    after, undo, tidy = ({"name": name, "action": "core.noop"} for name in ("after", "undo", "tidy"))
    for kind, step in KINDS.items():
        for control, (keys, code, ends) in CONTROLS.items():
            ref = f"new.{identifier('steps', kind, control)}"
            cleanup = {"on_failure": [undo], "finally": [tidy], "output": FIELDS}
            files = steps(ref, {"code": {"type": "integer"}}, {"name": "main"} | step | keys, after, **cleanup)
            yield Usage(f"steps/{kind}/{control}", PLAIN, with_tasks(ref, code, ends), files, SINCE)
    places: dict[str, Json] = {"node": {}, "sudo": {"sudo": True}, "fish": {"host": "fish@web1"}, "tcsh": {"host": "tcsh@web1"}}
    for place, keys in places.items():
        ref = f"new.steps_value_{place}"
        files = steps(ref, {"v": TEXT}, {"name": "show", "env": {"V": "{{ v }}"}, "run": 'args "$V"'} | keys)
        for label, value in VALUES.items():
            if one_in(4, place, label):
                yield Usage(f"steps/value/{place}/{label}", PLAIN, run(ref, {"v": value}), files, SINCE)
        for name, (text, env) in SCRIPTS.items():
            ref = f"new.{identifier('steps', place, name)}"
            files = steps(ref, {}, {"name": "show", "env": env, "run": text} | keys)
            yield Usage(f"steps/script/{place}/{name}", PLAIN, run(ref), files, SINCE)
        ref = f"new.steps_files_{place}"
        write = {"name": "write", "run": 'echo report >"$SQUALL_OUTPUT_DIR/a.txt"'} | keys
        read = {"name": "read", "files": {"F": "{{ steps.write.files['a.txt'] }}"}, "run": 'cat "$F"'} | keys
        yield Usage(f"steps/files/{place}", PLAIN, run(ref), steps(ref, {}, write, read), SINCE)
    asking = steps("new.asking", {}, {"name": "ask", "approve": {"title": "Go on?"}}, {"name": "go", "run": "echo went"})
    yield Usage("steps/approve/approved", PLAIN, decide("new.asking", "approve", "succeeded"), asking, SINCE)
    yield Usage("steps/approve/rejected", PLAIN, decide("new.asking", "reject", "failed"), asking, SINCE)
    count, check = {"name": "count", "run": "echo once >>/tmp/count"}, {"name": "check", "run": "cat /tmp/repaired /tmp/count"}
    yield Usage("steps/re-run/failed-only", PLAIN, continue_after_repair, steps("new.repaired", {}, count, check), SINCE)
    yield continue_with_changed_file("script", {}, {})
    yield continue_with_changed_file("sudo", {"sudo": True}, {})
    yield continue_with_changed_file("description", {}, {"description": "Does the work."})
    yield continue_with_changed_file("condition", {"if": False}, {})
    yield from reading_earlier_steps()
