"""Rules on webhooks: their criteria, the templates in their parameters, and flow control."""

from __future__ import annotations

import json
from collections.abc import Iterator

from ..content import TEXT, command, orquesta, rule
from ..node import Node
from ..observers import essence, fire, run, started
from ..sites import PLAIN
from ..usage import Json, Observation, Observer, Usage, identifier, observed

BODY = {"host": "web1", "load": 3.5, "tags": ["a", "b"], "none": None, "items": [{"state": "up"}, {"state": "down"}]}
# The field, the operator, a pattern that matches, and one that doesn't.
CRITERIA: list[tuple[str, str, Json, Json]] = [
    ("host", "equals", "web1", "WEB1"),
    ("host", "nequals", "db1", "web1"),
    ("host", "iequals", "WEB1", "db1"),
    ("host", "startswith", "web", "db"),
    ("host", "iendswith", "B1", "2"),
    ("host", "matchwildcard", "web?", "db*"),
    ("host", "regex", r"b\d$", "^b"),
    ("host", "inside", ["web1", "web2"], ["db1"]),
    ("load", "greaterthan", 3, 4),
    ("load", "lessthan", 4, 3),
    ("tags", "contains", "a", "c"),
    ("tags", "ncontains", "c", "a"),
    ("items[1].state", "equals", "down", "up"),
    ("host", "neq", "{{ st2kv.system.region }}", "{{ trigger.body.host }}"),
]
# Values of a parameter. HOSTS and TEXT stand for the variables that they read.
TEMPLATES: dict[str, Json] = {
    "text-in-list": ["{{ TEXT }}", "end"],
    "text-in-mapping": {"message": "Failed: {{ TEXT }}", "count": "{{ HOSTS | length }}"},
    "nested": {"blocks": [{"text": "{{ TEXT }} on {{ HOSTS | join(', ') }}"}]},
    "json-escape": {"message": "{{ TEXT | json_escape }}"},
    "whole-list": "{{ HOSTS }}",
    "json-text": '{"text": "{{ TEXT }}", "hosts": {{ HOSTS | to_json_string }}}',
    "elements": ["""{{ HOSTS | join('", "') }}"""],
    "quoted-names": ["""Hosts "{{ HOSTS | join('", "') }}" failed"""],
    "quoted-names-truncated": ["""Hosts "{{ HOSTS | join('", "') | truncate(80) }}" failed"""],
    "quoted-names-in-mapping": {"message": """Hosts "{{ HOSTS | join('", "') | upper }}" failed"""},
    "truncated-in-mapping": {"message": """Hosts "{{ HOSTS | join('", "') | truncate(80) }}" failed"""},
    "sentence-in-mapping": {"message": """{{ ('Hosts "' ~ HOSTS | join('", "') ~ '" failed') | truncate(80) }}"""},
    "set-in-mapping": {"message": """{% set names %}"{{ HOSTS | join('", "') }}"{% endset %}Hosts {{ names }} failed"""},
    "pair-in-mapping": {"message": """Moved "{{ HOSTS | join('": "') | truncate(80) }}" today"""},
    "pair-block-in-mapping": {"message": """{% set pair %}"{{ HOSTS | join('": "') }}"{% endset %}Moved {{ pair }} today"""},
    "loop": ["{% for host in HOSTS %}{{ host }};{% endfor %}"],
    "key": {"region": "{{ st2kv.system.region }}"},
}
TEXTS = {"word": "full", "quotes": 'say "hi" in C:\\new', "lines": "first\nsecond"}
# Further fields of a rule, the bodies that it gets in turn, and the value that it passes on.
FLOWS: dict[str, tuple[Json, list[Json], str]] = {
    "for-each": ({"for_each": "trigger.body.hosts"}, [{"hosts": ["a", "b"]}], "item"),
    "for-each-with-criteria": (
        {"for_each": "trigger.body.hosts", "criteria": {"item": {"type": "equals", "pattern": "b"}}},
        [{"hosts": ["a", "b"]}],
        "item",
    ),
    "once-within": ({"throttle": {"once_within": "1d"}}, [{"v": "a"}, {"v": "b"}], "trigger.body.v"),
    "once-for-each-key": (
        {"key": "{{ trigger.body.v }}", "throttle": {"once_within": "1d"}},
        [{"v": "a"}, {"v": "b"}, {"v": "a"}],
        "rule_key",
    ),
    "threshold": ({"throttle": {"threshold": 2, "within": "1d"}}, [{"v": "a"}, {"v": "b"}, {"v": "c"}], "events | length"),
    "default": ({}, [{"v": "a"}, {}], "trigger.body.v | default('none')"),
    "template-in-event": ({}, [{"v": "{{ 6 * 7 }} <% 1 %>"}], "trigger.body.v"),
}


def reading(prefix: str, template: Json) -> Json:
    return json.loads(json.dumps(template).replace("HOSTS", f"{prefix}hosts").replace("TEXT", f"{prefix}text"))


def mirror(owner: str, template: Json) -> tuple[str, Json]:
    """Returns a workflow whose output is its parameter, and its files."""
    is_list = isinstance(template, list) or template == "{{ HOSTS }}"
    ref = f"{owner}.mirror_{'list' if is_list else 'mapping'}"
    parameters = {"v": {"type": "array" if is_list else "object"}, "hosts": {"type": "array"}, "text": TEXT}
    return ref, orquesta(ref, parameters, {"nothing": {"action": "core.noop"}}, output=[{"v": "<% ctx(v) %>"}])


def sequence(url: str, bodies: list[Json]) -> Observer:
    def observe(node: Node) -> Observation:
        rounds = [started(node, node.send(url, body)) for body in bodies]
        statuses = {execution["status"] for executions in rounds for execution in executions}
        return observed(statuses == {"succeeded"}, [sorted((essence(it["result"]) for it in found), key=str) for found in rounds])

    return observe


def usages() -> Iterator[Usage]:
    for field, operator, *patterns in CRITERIA:
        for count, pattern in zip((1, 0), patterns):
            name = f"{identifier(field)}-{operator}/{'matches' if count else 'differs'}"
            criteria = {f"trigger.body.{field}": {"type": operator, "pattern": pattern}}
            files = rule(f"old.{identifier(name)}", "core.noop", {}, criteria=criteria)
            yield Usage(f"rules/criteria/{name}", PLAIN, fire(identifier(name), BODY, count), files)
    for name, template in TEMPLATES.items():
        for label, text in TEXTS.items():
            if label != "word" and "TEXT" not in str(template):
                continue
            given = {"hosts": ["web1", "web2"], "text": text}
            ref, files = mirror("old", template)
            observe, is_essential = run(ref, given | {"v": reading("", template)}), "truncated" in name
            yield Usage(f"rules/template/request/{name}/{label}", PLAIN, observe, files, is_essential=is_essential)
            for owner in ("old", "new"):
                (ref, files), url = mirror(owner, template), identifier(owner, name, label)
                parameters = {"v": reading("trigger.body.", template)}
                yield Usage(
                    f"rules/template/{owner}/{name}/{label}",
                    PLAIN,
                    fire(url, given),
                    files | rule(f"{owner}.{url}", ref, parameters),
                )
    for name, (fields, bodies, value) in FLOWS.items():
        url = identifier("flow", name)
        files = command("old.show", "args {{ v | shell_quote }}", {"v": TEXT})
        files |= rule(f"old.{url}", "old.show", {"v": f"got {{{{ {value} }}}}"}, **fields)
        yield Usage(f"rules/flow/{name}", PLAIN, sequence(url, bodies), files)
