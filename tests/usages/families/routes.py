"""The messages that each kind of route sends in everyday situations. Each usage has a pack and a receiver of its own."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from ..content import command, orquesta, pack, resource, rule, task
from ..machine import mount
from ..node import DATA, Node
from ..observers import started
from ..receivers import URL, mails, posts, receive_mail
from ..sites import PLAIN
from ..usage import Json, Observation, Observer, Site, Usage, identifier, observed
from ..waiting import until

CODE = {"code": {"type": "integer", "default": 1}}
JOBS = [f"job{number}" for number in range(1, 7)]
END = "The end"
CAUSE = "cannot open the archive"
KINDS = ("mail", "json", "slack", "pagerduty")
# The time for which a message that must not arrive is awaited. Nodes check their disks each second.
QUIET_PERIOD = 5.0


def route(owner: str, kind: str, **fields: Json) -> dict[str, Json]:
    destination: dict[str, Json] = {"webhook": {"url": f"{URL}/{owner}", "format": kind}}
    if kind == "mail":
        destination = {"mail": {"url": "smtp://localhost", "from": "squall@example.org", "to": [f"{owner}@example.org"]}}
    if kind == "pagerduty":
        destination["webhook"]["routing_key"] = "{{ st2kv.system.token | decrypt_kv }}"
    return resource("routes", f"{owner}.oncall", **destination, **({"events": ["failed", "recovered", "approval"]} | fields))


@dataclass(frozen=True)
class Scene:
    node: Node
    pack: str
    kind: str

    def messages(self) -> list[Json]:
        return mails(self.pack) if self.kind == "mail" else posts(self.pack)

    def expect(self, text: str) -> None:
        until(f"a message with {text}", lambda: text in str(self.messages()))

    def expect_count(self, count: int) -> None:
        until(f"message {count}", lambda: len(self.messages()) >= count)

    def expect_recovery(self) -> None:
        self.expect("resolve" if self.kind == "pagerduty" else "Recovered")

    def settle(self, execution: Json) -> None:
        """Waits until the routes have got the failure of an execution."""

        def is_handled() -> bool:
            events = self.node.call("GET", "triggerinstances?trigger=core.st2.execution.failed&status=processed&limit=-1")
            return any(event["payload"]["execution_id"] == execution["id"] for event in events)

        if execution["status"] != "succeeded":
            until("the event of a failure", is_handled)

    def run(self, name: str, **parameters: Json) -> None:
        self.settle(self.node.run(f"{self.pack}.{name}", parameters))

    def received(self) -> list[str]:
        """Sends a final message, and returns a line for each message that arrived before it."""
        self.node.run("core.notify", {"route": f"{self.pack}.oncall", "subject": END})
        self.expect(END)
        lines: list[str] = []
        incidents: dict[str, int] = {}
        for message in self.messages():
            if self.kind == "pagerduty":
                incident = incidents.setdefault(message.get("dedup_key"), len(incidents) + 1)
                line = f"{message['event_action']} {incident} {message.get('payload', {}).get('summary', '')}"
            else:
                line = message["text"].partition("\n")[0] if self.kind == "slack" else message["subject"]
            lines.append(line.strip().replace(self.pack, "PACK") + (" [cause]" if CAUSE in str(message) else ""))
        # Resolving an alert again has no effect.
        return [it for at, it in enumerate(lines) if END not in it and not (it.startswith("resolve") and it in lines[:at])]


def failure(scene: Scene) -> None:
    scene.run("job1", code=0)
    scene.run("job1")
    scene.expect_count(1)


def recovery(scene: Scene) -> None:
    scene.run("job1")
    scene.run("job1")
    scene.run("job1", code=0)
    scene.expect_recovery()


def two_jobs(scene: Scene) -> None:
    for count, job in enumerate(JOBS[:2], 1):
        scene.run(job)
        scene.expect_count(count)


def workflows(scene: Scene) -> None:
    scene.run("tolerant")
    scene.run("flow")
    scene.expect_count(1)


def by_rule(scene: Scene, hosts: str = "a") -> None:
    for host, code in [*((host, 1) for host in hosts), (hosts[0], 0)]:
        for execution in started(scene.node, scene.node.send(scene.pack, {"host": host, "code": code})):
            scene.settle(execution)
    scene.expect_recovery()


def rejection(scene: Scene) -> None:
    execution = scene.node.begin(f"{scene.pack}.asking")
    inquiry = scene.node.inquiry(execution)
    scene.expect_count(1)
    scene.node.call("POST", f"inquiries/{inquiry}/reject", {})
    scene.settle(scene.node.wait(execution))
    scene.expect_count(2)


def own_message(scene: Scene) -> None:
    scene.node.run("core.notify", {"route": f"{scene.pack}.oncall", "subject": "Größe <b> & {x}", "text": CAUSE})


# A situation, and further fields of the route and of the pack's rule.
SITUATIONS: dict[str, tuple[Callable[[Scene], None], Json, Json]] = {
    "failure": (failure, {}, {}),
    "recovery": (recovery, {}, {}),
    "two-jobs": (two_jobs, {}, {}),
    "workflows": (workflows, {}, {}),
    "rule": (by_rule, {}, {}),
    "keys": (lambda scene: by_rule(scene, "abc"), {}, {"key": "{{ trigger.body.host }}"}),
    "rejection": (rejection, {}, {}),
    "own-message": (own_message, {"events": []}, {}),
}


def content(owner: str) -> dict[str, Json]:
    files = pack(owner, 2)
    for job in JOBS:
        files |= command(f"{owner}.{job}", f"test {{{{ code }}}} = 0 || {{ echo {CAUSE} >&2; exit 1; }}", CODE)
    handled = {"action": f"{owner}.job2", "next": [{"when": "<% failed() %>", "do": "noop"}]}
    files |= orquesta(f"{owner}.tolerant", {}, {"try": handled}) | orquesta(
        f"{owner}.flow", {}, {"work": task(f"{owner}.job1", {})}
    )
    return files | orquesta(f"{owner}.asking", {}, {"ask": task("core.approve", {"title": "Go on?"}, out="yes")})


def played(owner: str, kind: str, situation: Callable[[Scene], None]) -> Observer:
    def observe(node: Node) -> Observation:
        scene = Scene(node, owner, kind)
        situation(scene)
        return observed(True, scene.received())

    return observe


def outage(owner: str, kind: str) -> Observer:
    def observe(node: Node) -> Observation:
        scene = Scene(node, owner, kind)
        for job in JOBS:
            node.begin(f"{owner}.{job}")
        for job in JOBS:
            scene.expect(job)
        return observed(True, {"messages": len(scene.received())})

    return observe


def excluded(scene: Scene) -> None:
    scene.node.run(f"{scene.pack}.job2")
    failure(scene)


def use_small_disk(_node: Node) -> None:
    mount("-t", "tmpfs", "-o", "size=200m,mode=755", "none", DATA)


def fill_disk(_node: Node) -> None:
    """Leaves less than a tenth of the disk, but enough to work."""
    disk = os.statvfs(DATA)
    with (DATA / "other files").open("wb") as file:
        os.posix_fallocate(file.fileno(), 0, disk.f_bavail * disk.f_frsize - (18 << 20))
    time.sleep(QUIET_PERIOD)


LOW_DISK = Site("low-disk", before_start=(use_small_disk, receive_mail), after_start=(fill_disk,))
# Further fields of a route, and whether it should hear of the disk.
AUDIENCES: dict[str, tuple[Json, bool]] = {
    "one-action": ({"actions": ["disk_one_action.job1"]}, False),
    "own-pack": ({}, False),
    "everything": ({"packs": ["*"]}, True),
}


def warned(owner: str, is_expected: bool) -> Observer:
    def observe(node: Node) -> Observation:
        scene = Scene(node, owner, "mail")
        if is_expected:
            scene.expect("Disk")
        received = scene.received()
        return observed(bool(received) == is_expected, received)

    return observe


def usages() -> Iterator[Usage]:
    for kind in KINDS:
        for name, (situation, route_fields, rule_fields) in SITUATIONS.items():
            owner = identifier(kind, name)
            files = content(owner) | route(owner, kind, **route_fields)
            files |= rule(f"{owner}.{owner}", f"{owner}.job1", {"code": "{{ trigger.body.code }}"}, **rule_fields)
            yield Usage(f"routes/{kind}/{name}", PLAIN, played(owner, kind, situation), files)
        owner = f"{kind}_outage"
        yield Usage(f"routes/{kind}/outage", PLAIN, outage(owner, kind), content(owner) | route(owner, kind))
    for field, job in {"actions": "job1", "exclude_actions": "job2"}.items():
        owner = f"mail_{field}"
        files = content(owner) | route(owner, "mail", **{field: [f"{owner}.{job}"]})
        yield Usage(f"routes/mail/{field}", PLAIN, played(owner, "mail", excluded), files)
    for name, (fields, is_expected) in AUDIENCES.items():
        owner, since = identifier("disk", name), "0.5.0" if is_expected else "0.4.0"
        files = content(owner) | route(owner, "mail", **fields)
        yield Usage(
            f"routes/low-disk/{name}", LOW_DISK, warned(owner, is_expected), files, since, is_essential=name == "one-action"
        )
