"""Tests of a registered host's login: by the API, as an action, and as a step whose workflow reads the result."""

from __future__ import annotations

from collections.abc import Iterator

from ..access import OPERATOR, WITH_HOSTS
from ..content import TEXT, steps
from ..node import Node
from ..observers import run
from ..usage import Json, Observation, Observer, Usage, observed


def register(node: Node, name: str) -> str:
    """Registers a host that refuses connections."""
    node.call("PUT", f"hosts/{name}", {"address": "127.0.9.9", "port": 1})
    return name


def findings(test: Json) -> Json:
    return {"succeeded": test["succeeded"], "checks": [[check["step"], check["state"]] for check in test["checks"]]}


def by_api(node: Node) -> Observation:
    test = node.call("POST", f"hosts/{register(node, 'closed-api')}/test")
    return observed(not test["succeeded"], findings(test))


def result_of_action(node: Node) -> Observation:
    test = node.run("core.test_host", {"name": register(node, "closed-result")})["result"]["result"]
    return observed(not test["succeeded"], findings(test))


def status_of_action(node: Node) -> Observation:
    execution = node.run("core.test_host", {"name": register(node, "closed-status")})
    works = execution["result"]["result"]["succeeded"]
    return observed(not works, {"login_works": works, "status": execution["status"]})


def in_workflow(ref: str) -> Observer:
    return lambda node: run(ref, {"name": register(node, "closed-step")})(node)


def list_without_pages(node: Node) -> Observation:
    hosts = node.call("GET", "hosts?group=web", user=OPERATOR.user)
    choices = node.call("GET", f"host_choices?action={OPERATOR.pack}.any", user=OPERATOR.user)
    return observed(bool(hosts), {"hosts": [[host["name"], host["groups"]] for host in hosts], "choices": choices})


def usages() -> Iterator[Usage]:
    for observe in (by_api, result_of_action, status_of_action, list_without_pages):
        yield Usage(f"login_tests/{observe.__name__.replace('_', '-')}", WITH_HOSTS, observe, {}, "0.5.0")
    ref = "shared2.login_test"
    step = {"name": "test", "action": "core.test_host", "input": {"name": "{{ name }}"}}
    files = steps(ref, {"name": TEXT}, step, output={"works": "{{ steps.test.result.result.succeeded }}"})
    yield Usage("login_tests/in-workflow", WITH_HOSTS, in_workflow(ref), files, "0.5.0")
