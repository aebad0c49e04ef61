"""Each kind of policy on each kind of action, and a freeze of all actions."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import date, timedelta
from pathlib import Path

from ..content import TEXT, command, fixed, orquesta, pack, policy, resource, rule, steps, task
from ..node import COMPLETED, Node
from ..observers import outcome, run
from ..receivers import URL, posts, receive_webhooks
from ..sites import PLAIN
from ..usage import FIRST_RELEASE, Files, Json, Observation, Observer, Site, Usage, identifier, observed
from ..waiting import until

V = {"v": TEXT}
# Each runs the command in `v`.
KINDS: dict[str, Callable[[str], Files]] = {
    "command": lambda ref: command(ref, "{{ v }}", V),
    "remote": lambda ref: command(ref, "{{ v }}", V | {"hosts": fixed("web3")}, "remote-shell-cmd"),
    "workflow": lambda ref: orquesta(ref, V, {"only": task("core.local", {"cmd": "<% ctx(v) %>"})}),
    "steps": lambda ref: steps(ref, V, {"name": "only", "env": {"V": "{{ v }}"}, "run": 'eval "$V"'}),
}
SETTLED = (*COMPLETED, "delayed")
OPEN: dict[str, Json] = {"timezone": "UTC", "except": ["2001-01-01"]}
CLOSED = OPEN | {"except": [{"from": str(date.today() - timedelta(3)), "to": str(date.today() + timedelta(3))}]}


def second_run(ref: str, expected: str) -> Observer:
    """Observes a run that is requested while another one lasts."""

    def observe(node: Node) -> Observation:
        first = node.begin(ref, {"v": f"job {ref}"})
        node.wait(first, ("running", *COMPLETED))
        second = node.begin(ref, {"v": "echo second"})
        meanwhile = node.wait(second, SETTLED)["status"]
        Path(f"/tmp/{ref}.go").touch()
        statuses = [meanwhile, node.wait(first)["status"], node.wait(second)["status"]]
        return observed(meanwhile == expected, statuses)

    return observe


def retried(ref: str) -> Observer:
    def observe(node: Node) -> Observation:
        node.run(ref, {"v": f"test -e /tmp/{ref} || {{ touch /tmp/{ref}; exit 1; }}"})
        both = until("the retry", lambda: found if len(found := node.call("GET", f"executions?action={ref}")) > 1 else None)
        statuses = sorted(node.wait(execution["id"])["status"] for execution in both)
        return observed(statuses == ["failed", "succeeded"], statuses)

    return observe


def overridden(ref: str) -> Observer:
    def observe(node: Node) -> Observation:
        execution = node.begin(ref, {"v": "echo ran"})
        before = node.wait(execution, SETTLED)["status"]
        node.call("POST", f"executions/{execution}/override_window", {"reason": "An incident"})
        return outcome(node.wait(execution), before=before)

    return observe


def decided(ref: str, decision: str, ends: str) -> Observer:
    def observe(node: Node) -> Observation:
        execution = node.begin(ref, {"v": "echo ran"})
        [approval] = until("the approval", lambda: [it for it in node.call("GET", "inquiries?limit=-1") if ref in str(it)])
        before = node.wait(execution, SETTLED)["status"]
        node.call("POST", f"inquiries/{approval['id']}/{decision}", {})
        return outcome(node.wait(execution), ends, before=before)

    return observe


# The type of policy, its parameters, and the way to observe an action that has it.
POLICIES: dict[str, tuple[str, Json, Callable[[str], Observer]]] = {
    "delay": ("concurrency", {"threshold": 1}, lambda ref: second_run(ref, "delayed")),
    "cancel": ("concurrency", {"threshold": 1, "action": "cancel"}, lambda ref: second_run(ref, "canceled")),
    "room-for-two": ("concurrency", {"threshold": 2}, lambda ref: second_run(ref, "succeeded")),
    "by-attribute": ("concurrency.attr", {"threshold": 1, "attributes": ["v"]}, lambda ref: second_run(ref, "succeeded")),
    "retry": ("retry", {"retry_on": "failure", "max_retry_count": 1}, retried),
    "open-window": ("window", OPEN, lambda ref: run(ref, {"v": "echo ran"})),
    "closed-window": ("window", CLOSED, overridden),
    "canceling-window": ("window", CLOSED | {"action": "cancel"}, lambda ref: run(ref, {"v": "echo ran"}, ends="canceled")),
    "approved": ("approval", {}, lambda ref: decided(ref, "approve", "succeeded")),
    "rejected": ("approval", {}, lambda ref: decided(ref, "reject", "failed")),
}

FREEZE_FILES = pack("ops", 2) | resource("routes", "ops.oncall", webhook={"url": f"{URL}/oncall"})
FREEZE = Site("freeze", files=FREEZE_FILES, before_start=(receive_webhooks,), is_serial=True)
ALERTS: dict[str, tuple[str, Json]] = {
    "http": ("core.http", {"url": f"{URL}/alert", "method": "POST", "body": "failed"}),
    "notify": ("core.notify", {"route": "ops.oncall", "subject": "failed"}),
}


@contextmanager
def frozen(node: Node, **parameters: Json) -> Iterator[None]:
    [freeze] = policy("ops.freeze", "*", "window", **CLOSED, **parameters).values()
    node.call("POST", "policies", freeze | {"pack": "ops"})
    try:
        yield
    finally:
        node.call("DELETE", "policies/ops.freeze")


def alerted(name: str) -> Observer:
    """Observes the alert for a job that fails during a freeze."""

    def observe(node: Node) -> Observation:
        node.wait(node.begin(f"ops.failing_{name}"), ("running", *COMPLETED))
        with frozen(node):
            Path(f"/tmp/{name}.go").touch()
            [alert] = until("the alert", lambda: node.call("GET", f"executions?action={ALERTS[name][0]}"))
            status = node.wait(alert["id"], SETTLED)["status"]
            if status == "succeeded":
                until("the message", lambda: posts("alert" if name == "http" else "oncall"))
        return observed(status == "succeeded", {"alert": status})

    return observe


def during_freeze(expected: str, **parameters: Json) -> Observer:
    def observe(node: Node) -> Observation:
        with frozen(node, **parameters):
            status = node.wait(node.begin("core.local", {"cmd": "true"}), SETTLED)["status"]
        return observed(status == expected, status)

    return observe


def usages() -> Iterator[Usage]:
    for kind, content in KINDS.items():
        for name, (policy_type, parameters, observer) in POLICIES.items():
            ref, since = f"new.{identifier('policy', kind, name)}", "0.5.0" if kind == "steps" else FIRST_RELEASE
            files = {**content(ref), **policy(ref, ref, policy_type, **parameters)}
            yield Usage(f"policies/{kind}/{name}", PLAIN, observer(ref), files, since)
    ref = "new.policy_lock"
    files = {**KINDS["remote"](ref), **policy(ref, ref, "concurrency.host")}
    yield Usage("policies/remote/host-lock", PLAIN, second_run(ref, "delayed"), files, "0.5.0")
    yield Usage("policies/freeze/change", FREEZE, during_freeze("delayed"))
    yield Usage("policies/freeze/exempt", FREEZE, during_freeze("succeeded", exempt=["core.local"]), since="0.5.0")
    for name, (alert, given) in ALERTS.items():
        criteria = {"trigger.action_ref": {"type": "equals", "pattern": f"ops.failing_{name}"}}
        files = rule(f"ops.alert_{name}", alert, given, trigger={"type": "core.st2.execution.failed"}, criteria=criteria)
        yield Usage(
            f"policies/freeze/alert-by-{name}",
            FREEZE,
            alerted(name),
            files | command(f"ops.failing_{name}", f"job {name}; false", {"timeout": fixed(3600)}),
        )
