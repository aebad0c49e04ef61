"""The usual ways to observe a usage. They keep only the fields that they know, so a release may add others."""

from __future__ import annotations

import re
from pathlib import Path

from . import machine
from .node import ADMIN, Node
from .usage import Files, Json, Observation, Observer, identifier, observed

FIELDS = ("stdout", "stderr", "return_code", "exit_code", "result", "output", "published", "status_code", "body")
MAX_REASON_CHARACTERS = 130


def essence(result: Json) -> Json:
    """Returns the output of a command, of each host, or of a workflow. Empty text and an exit code of 0 are left out."""
    if not isinstance(result, dict):
        return result
    hosts = {name: essence(part) for name, part in result.items() if isinstance(part, dict) and "succeeded" in part}
    shown = {name: result[name] for name in FIELDS if result.get(name) not in (None, 0 if name.endswith("_code") else "")}
    # The stderr of a Python action is the SDK's log, whose wording may change.
    return hosts or {name: value for name, value in shown.items() if name != "stderr" or "exit_code" not in result}


def reason(result: Json) -> str:
    """Returns the beginning of the first error in a result."""
    if not isinstance(result, dict):
        return ""
    own = result.get("error") or next((error.get("message") for error in result.get("errors") or []), None)
    if "exit_code" in result:
        own = own or str(result.get("stderr")).strip().rpartition("\n")[2]
    return str(own or next(filter(None, map(reason, result.values())), ""))[:MAX_REASON_CHARACTERS]


def outcome(execution: Json, ends: str = "succeeded", **effects: Json) -> Observation:
    """Observes an execution whose user expects the status `ends`. The wording of errors may change, so it isn't compared."""
    works = execution["status"] == ends
    seen = {execution["status"]: essence(execution.get("result"))} | effects
    return observed(works, seen if works else seen | {"reason": reason(execution.get("result"))})


def run(action: str, parameters: Json = None, user: str = ADMIN, ends: str = "succeeded") -> Observer:
    return lambda node: outcome(node.run(action, parameters, user), ends)


def denied(action: str, parameters: Json, user: str = ADMIN) -> Observer:
    """Observes a request that must be refused, or end in a failure."""

    def observe(node: Node) -> Observation:
        response = node.request("POST", "executions", {"action": action, "parameters": parameters}, user)
        is_denied = response.status in (400, 403) or node.wait(response.body["id"])["status"] == "failed"
        return observed(is_denied, "denied" if is_denied else "accepted")

    return observe


def started(node: Node, event: str) -> list[Json]:
    """Returns the completed executions that the rules have started for an event."""
    return [node.wait(found["execution_id"]) for found in node.enforcements(event) if found.get("execution_id")]


def fire(url: str, body: Json, count: int = 1) -> Observer:
    """Observes the executions that a request to a webhook starts, of which its user expects `count`."""

    def observe(node: Node) -> Observation:
        executions = started(node, node.send(url, body))
        works = [execution["status"] for execution in executions] == ["succeeded"] * count
        return observed(works, sorted(({it["status"]: essence(it.get("result"))} for it in executions), key=str))

    return observe


def terminal(name: str, script: str, files: Files | None = None, shows: str = r"(?s).+", user: str = ADMIN) -> Observer:
    """Observes a script in a directory with these files: its exit code, and the parts of its output that match `shows`."""

    def observe(node: Node) -> Observation:
        directory = Path("/srv/work", identifier(name))
        machine.write(directory, files or {})
        ended = node.shell(script, directory, user)
        if ended.returncode != 0:
            return observed(False, {"exit": ended.returncode, "reason": ended.stdout[-MAX_REASON_CHARACTERS:]})
        return observed(True, re.findall(shows, ended.stdout))

    return observe
