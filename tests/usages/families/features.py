"""Old content, alone and beside each newer feature in use. A release that lacks the feature runs it alone."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from ..access import ROLES, appoint_administrators
from ..content import TEXT, chain, command, fixed, orquesta, pack, policy, python, resource, rule, script, steps, task
from ..machine import HOSTS, write
from ..node import PACKS, Node
from ..observers import fire, run
from ..receivers import URL, receive_webhooks
from ..sites import set_keys
from ..usage import FIRST_RELEASE, Files, Json, Observer, Site, Usage
from .policies import CLOSED

V = {"v": TEXT}
PROBE = "whereami; args $(id -un)"
ECHO = task("core.echo", {"message": "for <% ctx(v) %>"})
EACH = task("core.remote", {"hosts": "<% item() %>", "cmd": PROBE}, out="<% result().select($.values().first().stdout) %>")
LABEL = orquesta("old.label", {"v": {"type": "string", "format": "host"}}, {"say": ECHO})
CONTENT: dict[str, tuple[Observer, Files]] = {
    "command": (run("core.local", {"cmd": "echo {{ st2kv.system.region }}"}), {}),
    "remote": (run("core.remote", {"hosts": "web1,deploy@web2:22", "cmd": PROBE}), {}),
    "remote-sudo": (run("core.remote_sudo", {"hosts": HOSTS["web1"], "cmd": "id -un"}), {}),
    "remote-with-user": (run("core.remote", {"hosts": "web1", "username": "dash", "cmd": PROBE}), {}),
    "script": (run("old.script", {"v": "group:web"}), script("old.script", '#!/bin/sh\nargs "$@"\n', V)),
    "python": (run("old.python"), python("old.python", "self.action_service.get_value('region', local=False)")),
    "http": (run("core.http", {"url": f"{URL}/old", "method": "POST", "body": "a"}), {}),
    "failure": (run("core.local", {"cmd": "exit 3"}, ends="failed"), {}),
    "label-of-group": (run("old.label", {"v": "group:web"}), LABEL),
    "label-of-host": (run("old.label", {"v": "web1"}), LABEL),
    "label-of-pattern": (run("old.label", {"v": "web*:!db"}), LABEL),
    "label-in-command": (
        run("old.labeled", {"v": "group:web"}),
        command("old.labeled", "args {{ v | shell_quote }}", {"v": TEXT | {"format": "host"}}),
    ),
    "items-on-hosts": (
        run("old.each", {"v": ["web1", "web2"]}),
        orquesta("old.each", {"v": {"type": "array", "format": "host"}}, {"each": EACH | {"with": {"items": "<% ctx(v) %>"}}}),
    ),
    "steps-as-name": (run("old.steps", {"steps": 3}), command("old.steps", "seq {{ steps }}", {"steps": {"type": "integer"}})),
    "chain": (
        run("old.chain", {"v": "a"}),
        chain(
            "old.chain",
            V,
            {"name": "a", "ref": "core.echo", "parameters": {"message": "{{ v }}"}, "publish": {"out": "{{ a.stdout }}"}},
        ),
    ),
    "rule": (fire("hook", {"host": "web1"}), rule("old.hook", "core.remote", {"hosts": "{{ trigger.body.host }}", "cmd": PROBE})),
    "own-routes-folder": (run("old.routed"), command("old.routed", "echo ran") | {"old/routes/static.yaml": {"via": "10.0.0.1"}}),
}


@dataclass(frozen=True)
class Feature:
    since: str
    # Files of the pack `other`, and requests that use the feature.
    files: Files = field(default_factory=dict)
    requests: list[tuple[str, str, Json]] = field(default_factory=list)
    environment: dict[str, str] = field(default_factory=dict)


def starts(ref: str) -> tuple[str, str, Json]:
    return "POST", "executions", {"action": ref}


HOST: list[tuple[str, str, Json]] = [("PUT", "hosts/db1", {"address": HOSTS["db1"], "groups": ["db"]})]
FEATURES = {
    "alone": Feature(FIRST_RELEASE),
    "hosts": Feature("0.5.0", requests=HOST),
    "host-of-same-name": Feature(
        "0.5.0",
        requests=[("POST", "ssh_keys", {"name": "fleet"}), ("PUT", "hosts/web1", {"address": HOSTS["db1"], "key": "fleet"})],
    ),
    "maintenance": Feature("0.5.0", requests=[*HOST, ("PUT", "hosts/db1/maintenance", {"reason": "A new disk"})]),
    "host-lock": Feature(
        "0.5.0",
        command("other.change", "job lock", {"hosts": fixed("web1"), "timeout": fixed(3600)}, "remote-shell-cmd")
        | policy("other.lock", "other.change", "concurrency.host"),
        [starts("other.change")],
    ),
    "steps": Feature(
        "0.5.0",
        steps("other.flow", {}, {"name": "ask", "approve": {"title": "Go on?"}}, {"name": "go", "run": "true"}),
        [starts("other.flow")],
    ),
    "route": Feature(
        FIRST_RELEASE, resource("routes", "other.all", webhook={"url": f"{URL}/all"}, packs=["*"], events=["failed"])
    ),
    "freeze": Feature(FIRST_RELEASE, policy("other.freeze", "other.*", "window", **CLOSED)),
    "team": Feature(FIRST_RELEASE, requests=[("PUT", "teams/other", {"name": "other", "packs": ["other"]})], environment=ROLES),
}


def use(feature: Feature) -> Callable[[Node], None]:
    def set_up(node: Node) -> None:
        if node.has(feature.since):
            write(PACKS, {**pack("other", 2), **feature.files})
            node.call("POST", "packs/register", {"packs": ["other"]})
            for request in feature.requests:
                node.call(*request)

    return set_up


def usages() -> Iterator[Usage]:
    for name, feature in FEATURES.items():
        before = (receive_webhooks, appoint_administrators) if feature.environment else (receive_webhooks,)
        site = Site(f"beside-{name}", feature.environment, pack("old"), before, (set_keys, use(feature)))
        for content, (observe, files) in CONTENT.items():
            yield Usage(
                f"features/{name}/{content}", site, observe, files, is_essential=(name, content) == ("hosts", "label-of-group")
            )
