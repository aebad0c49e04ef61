"""Re-runs from tasks: after a cleanup, and with edited input. Each usage observes what its re-run has done."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from ..content import TEXT, orquesta, steps
from ..node import Node
from ..sites import PLAIN
from ..usage import Json, Observation, Observer, Usage, identifier, observed

SINCE = "0.5.0"
ITEMS = ["a", "b", "c"]


def log(name: str, text: str, fails: str = "") -> str:
    """Returns a command that logs a text. It fails if the text is `fails`, until the usage has repaired that."""
    return f'echo "{text}" >>/tmp/{name}.log; test "{text}" != "{fails}" || test -e /tmp/{name}.repaired'


def rerun(ref: str, body: Json) -> Observer:
    def observe(node: Node) -> Observation:
        name = ref.split(".")[1]
        failed = node.run(ref)
        node.administer(f"touch /tmp/{name}.repaired; : >/tmp/{name}.log")
        again = node.wait(node.call("POST", f"executions/{failed['id']}/re_run", body)["id"])
        done = sorted(Path(f"/tmp/{name}.log").read_text().split())
        return observed(failed["status"] == "failed" and again["status"] == "succeeded", {again["status"]: done})

    return observe


def after_cleanup() -> Iterator[Usage]:
    undo = {"name": "undo", "run": "true"}
    tell = {"name": "tell", "action": "core.echo", "input": {"message": "failed"}}
    failed_only = {"failed_only": True}
    whole_step = {"tasks": ["patch"], "reset": ["patch"]}
    cases: dict[str, tuple[str, Json, Json]] = {
        "only-told": ("b", {"on_failure": [tell]}, failed_only),
        "skipped-rollback": ("b", {"on_failure": [undo | {"if": "{{ false }}"}]}, failed_only),
        "finally": ("b", {"finally": [undo]}, failed_only),
        "no-success-to-undo": ("a", {"on_failure": [undo]}, failed_only),
        "all-items-again": ("b", {"on_failure": [undo]}, whole_step),
        "whole-workflow": ("b", {"on_failure": [undo]}, {}),
    }
    for label, (fails, cleanup, body) in cases.items():
        name = identifier("reruns", label)
        patch = {"name": "patch", "for_each": ITEMS, "env": {"V": "{{ item }}"}, "run": log(name, "$V", fails)}
        files = steps(f"new.{name}", {}, patch, output={}, **cleanup)
        yield Usage(f"reruns/steps/{label}", PLAIN, rerun(f"new.{name}", body), files, SINCE)
    tasks = {"patch": loop("reruns_rollback", "b"), "undo": {"action": "core.local", "input": {"cmd": "true"}}}
    files = orquesta("old.reruns_rollback", {}, tasks, on_failure=["undo"])
    yield Usage("reruns/orquesta/rollback", PLAIN, rerun("old.reruns_rollback", {"tasks": ["patch"]}), files, SINCE)


def loop(name: str, fails: str) -> Json:
    given = {"cmd": log(name, "<% item() %>$V", fails), "env": {"V": ""}}
    return {"with": {"items": "<% [a, b, c] %>", "batch": 1}, "action": "core.local", "input": given}


def with_edits() -> Iterator[Usage]:
    for label, fails, is_own, reset in [
        ("common", "b", False, []),
        ("common-and-reset", "b", False, ["patch"]),
        ("own-of-last-item", "c", True, []),
        ("own-of-earlier-item", "b", True, []),
        ("own-and-reset", "b", True, ["patch"]),
    ]:
        name = identifier("reruns", label)
        edit: Json = {"cmd": log(name, "edited")} if is_own else {"env": {"V": "+"}}
        body = {"tasks": ["patch"], "reset": reset, "input": {"patch": edit}}
        files = orquesta(f"old.{name}", {}, {"patch": loop(name, fails)})
        yield Usage(f"reruns/edit/{label}", PLAIN, rerun(f"old.{name}", body), files, SINCE)
    # Two of three child workflows fail, and had the same value for the edited parameter.
    given = {"cmd": "test <% ctx(host) %> = a || { " + log("reruns_children", "<% ctx(host) %>$V") + '; test -n "$V"; }'}
    given |= {"env": "<% dict(V => ctx(host).substring(1)) %>"}
    files = orquesta("old.reruns_child", {"host": TEXT}, {"patch": {"action": "core.local", "input": given}})
    each = {"with": {"items": "<% [a, b, c] %>"}, "action": "old.reruns_child", "input": {"host": "<% item() %>"}}
    files |= orquesta("old.reruns_children", {}, {"each": each})
    body = {"tasks": ["each.patch"], "input": {"each.patch": {"env": {"V": "+"}}}}
    yield Usage("reruns/edit/common-in-children", PLAIN, rerun("old.reruns_children", body), files, SINCE)


def with_edited_scripts() -> Iterator[Usage]:
    edits: dict[str, Json] = {
        "variable": {"R": "v9"},
        "lowercase-variable": {"env_low": "z"},
        "new-variable": {"env": {"NEW": "n"}},
        "number": {"R": 9},
        "null": {"R": None},
        "timeout-as-text": {"timeout": "77"},
        "timeout-as-fraction": {"timeout": 77.0},
        "sudo-as-number": {"sudo": 0},
        "unused-setting": {"kwarg_op": "-"},
        "variable-in-env": {"env": {"R": "v9"}},
    }
    for label, edit in edits.items():
        name = identifier("reruns_script", label)
        patch = {"name": "patch", "env": {"R": "v2", "low": "a"}, "run": log(name, "$R$low${NEW-}", "v2a")}
        body = {"tasks": ["patch"], "input": {"patch": edit}}
        files = steps(f"new.{name}", {}, patch, output={})
        yield Usage(f"reruns/edit-script/{label}", PLAIN, rerun(f"new.{name}", body), files, SINCE)


def usages() -> Iterator[Usage]:
    yield from after_cleanup()
    yield from with_edits()
    yield from with_edited_scripts()
