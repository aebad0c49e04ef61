"""`squall pack validate --strict` on packs that a release has accepted, as their CI runs it."""

from __future__ import annotations

from collections.abc import Iterator

from ..content import TEXT, chain, command, orquesta, pack, policy, python, resource, rule, script, steps, task
from ..observers import terminal
from ..sites import PLAIN
from ..usage import FIRST_RELEASE, Files, Json, Usage

V = {"v": TEXT | {"default": "a"}}
ECHO = task("core.echo", {"message": "<% ctx(v) %>"})
JOB = command("ops.job", "args -- {{ v | shell_quote }}", V)
ITEMS = {"action": "core.echo", "input": {"message": "<% item() %>"}}
ANSWERED = [{"when": "<% succeeded() and result().response.continue %>", "do": "go"}]
NIGHTS = {"timezone": "UTC", "allow": [{"from": "22:00", "to": "04:00"}]}
WEBHOOK = {"webhook": {"url": "https://example.org/hook"}, "events": ["failed", "recovered"]}


def flow(tasks: Json, **definition: Json) -> Files:
    return orquesta("ops.flow", V, tasks, **definition)


def timer(kind: str, **parameters: Json) -> Files:
    return JOB | rule("ops.tick", "ops.job", {}, trigger={"type": f"core.st2.{kind}", "parameters": parameters})


def after_status(test: str) -> Files:
    then = {"name": "then", "if": f"{{{{ steps.go.status {test} }}}}", "run": "date"}
    return steps("ops.flow", {}, {"name": "go", "allow_failure": True, "run": "date"}, then, output={})


def for_some_hosts(items: str, condition: str) -> Files:
    go = {"name": "go", "if": f"{{{{ {condition} }}}}", "host": "{{ item }}", "run": "uptime"}
    hosts = {"hosts": {"type": "array", "format": "host", "required": True}}
    return steps("ops.flow", hosts, {"name": "each", "for_each": items, "steps": [go]}, output={})


PACKS: dict[str, Files] = {
    "command": JOB,
    "unquoted-parameter": command("ops.job", "ls {{ v }}", V),
    "remote-command": command("ops.job", "uptime", {"hosts": {"default": "web1"}}, "remote-shell-cmd"),
    "secret-parameter": command("ops.job", "true", {"password": TEXT | {"secret": True}}),
    "password-from-key": command("ops.job", "true", {"password": TEXT | {"default": "{{ st2kv.system.pw | decrypt_kv }}"}}),
    "script": script("ops.job", '#!/bin/sh\necho "$1"\n', {"v": TEXT | {"position": 0}}),
    "script-with-packages": script("ops.job", '#!/usr/bin/env python3\n# /// script\n# dependencies = ["humanize"]\n# ///\n'),
    "python": python("ops.job", "given", V),
    "chain": chain("ops.flow", V, {"name": "a", "ref": "core.echo", "parameters": {"message": "{{ v }}"}}),
    "workflow": flow({"go": ECHO}),
    "items": flow({"each": ITEMS | {"with": {"items": "<% list(1, 2) %>"}}}),
    "concurrency": flow({"each": ITEMS | {"with": {"items": "<% list(1, 2) %>", "concurrency": 2}}}),
    "ask": flow({"ask": {"action": "core.ask", "next": ANSWERED}, "go": ECHO}),
    "ask-with-ttl": flow({"ask": {"action": "core.ask", "input": {"ttl": 60}, "next": ANSWERED}, "go": ECHO}),
    "approve": flow({"ask": task("core.approve", {"title": "Go on?"}, "go", out="yes"), "go": ECHO}),
    "approve-with-route": {
        **flow({"ask": task("core.approve", {"title": "Go on?", "route": "ops.oncall"}, "go", out="yes"), "go": ECHO}),
        **resource("routes", "ops.oncall", **WEBHOOK),
    },
    "retry": flow({"go": ECHO | {"retry": {"count": 3, "delay": 5}}}),
    "join": flow({"a": ECHO | {"next": [{"when": "<% succeeded() %>", "do": "c"}]}, "c": ECHO | {"join": "all"}}),
    "cleanup": flow({"go": ECHO, "tidy": {"action": "core.noop"}}, **{"finally": ["tidy"]}),
    "cleanup-with-published": flow(
        {"go": task("core.noop", {}, made="x"), "tidy": {"action": "core.echo", "input": {"message": "<% ctx(made) %>"}}},
        **{"finally": ["tidy"]},
    ),
    "host-parameter": orquesta("ops.flow", {"v": {"type": "string", "format": "host", "default": "group:web"}}, {"go": ECHO}),
    "remote-task": flow({"go": task("core.remote", {"hosts": "<% ctx(v) %>", "cmd": "uptime"}, out="done")}),
    "webhook-rule": JOB | rule("ops.hook", "ops.job", {"v": "{{ trigger.body.v }}"}),
    "rule-with-quoting": rule("ops.hook", "core.local", {"cmd": "echo {{ trigger.body.v | shell_quote }} | cat"}),
    "rule-with-variable": rule("ops.hook", "core.local", {"cmd": 'echo "$V"', "env": {"V": "{{ trigger.body.v }}"}}),
    "rule-with-double-quotes": rule(
        "ops.hook", "core.local", {"cmd": "env", "env": {"V": '{{ trigger.body.v | default("x") }}'}}
    ),
    "rule-with-number": rule("ops.hook", "core.local", {"cmd": "sleep {{ trigger.body.v | int }}"}),
    "rule-with-condition": rule("ops.hook", "core.local", {"cmd": "ls {{ '-l' if trigger.body.v else '' }}"}),
    "rule-with-host": rule("ops.hook", "core.remote", {"hosts": "{{ trigger.body.host }}", "cmd": "uptime"}),
    "rule-with-password": rule("ops.hook", "core.remote", {"hosts": "web1", "cmd": "uptime", "password": "hunter2"}),
    "rule-with-key": JOB | rule("ops.hook", "ops.job", {}, key="{{ trigger.body.host }}", throttle={"once_within": "15m"}),
    "rule-to-workflow": {
        **flow({"go": task("core.local", {"cmd": "echo <% shell_quote(ctx(v)) %>"})}),
        **rule("ops.hook", "ops.flow", {"v": "{{ trigger.body.v }}"}),
    },
    "cron": timer("CronTimer", crontab="15 2 * * 1-5"),
    "interval": timer("IntervalTimer", unit="minutes", delta=5),
    "limit": JOB | policy("ops.one", "ops.job", "concurrency", threshold=1),
    "window": JOB | policy("ops.nights", "ops.job", "window", **NIGHTS),
    "freeze": JOB | policy("ops.freeze", "ops.*", "window", timezone="UTC", **{"except": ["2001-01-01"]}),
    "approval": JOB | policy("ops.ask", "ops.job", "approval", users=["ana"]),
    "route": JOB | resource("routes", "ops.oncall", **WEBHOOK),
    "route-with-key": JOB | resource("routes", "ops.oncall", **WEBHOOK | {"webhook": {"url": "{{ st2kv.system.url }}"}}),
    "steps": steps("ops.flow", V, {"name": "go", "env": {"V": "{{ v }}"}, "run": 'echo "$V"'}),
    "steps-repeated": steps("ops.flow", {}, {"name": "go", "for_each": "{{ range(3) }}", "run": "date"}, output={}),
    "steps-without-host": steps("ops.flow", {}, {"name": "go", "for_each": "group:web", "run": "uptime"}, output={}),
    "steps-about-hosts": steps(
        "ops.flow", {}, {"name": "go", "for_each": "group:web", "env": {"H": "{{ item }}"}, "run": 'ping "$H"'}, output={}
    ),
    "steps-with-price": steps("ops.flow", V, {"name": "ask", "approve": {"title": "Pay ${{ v }}?"}}, output={}),
    "steps-with-dollar": steps("ops.flow", V, {"name": "go", "env": {"V": "${{ v }}"}, "run": 'echo "$V"'}),
    "steps-with-status": after_status("== 'succeeded'"),
    "steps-with-spare-status": after_status("in ['failed', 'timeout']"),
    "steps-with-unknown-status": after_status("== 'success'"),
    "steps-for-address": for_some_hosts("{{ hosts }}", "item == 'web1' or 'web2' in hosts"),
    "steps-for-host-name": for_some_hosts("group:web", "item == 'web1'"),
    "steps-for-group": for_some_hosts("{{ hosts }}", "'group:prod' in hosts"),
    "steps-unless-empty": steps(
        "ops.flow", {"v": {"type": "string"}}, {"name": "go", "if": "{{ v != '' }}", "run": "date"}, output={}
    ),
    "steps-on-hosts": steps(
        "ops.flow",
        {},
        {"name": "go", "for_each": "group:web", "batch": 2, "host": "{{ item }}", "run": "uptime"},
        output={"a": 1},
    ),
}
GENERATORS = {
    "new": "squall pack new ops",
    "new-with-steps": "squall pack new --steps ops",
    "added-script": "echo 'echo $SITE' >backup.sh; squall pack add backup.sh --pack ops --param site",
    "crontab": "echo '15 2 * * * /usr/local/bin/backup' | squall pack new ops --from-crontab - --timezone UTC",
}
VALIDATE = "squall pack validate --strict ops"


def usages() -> Iterator[Usage]:
    for edition in (1, 2):
        for name, files in PACKS.items():
            usage = f"validation/edition-{edition}/{name}"
            if edition == 2 or not name.startswith("steps"):
                observe = terminal(usage, VALIDATE, {**pack("ops", edition), **files}, "is valid")
                since = "0.5.0" if name.startswith("steps") else FIRST_RELEASE
                yield Usage(usage, PLAIN, observe, since=since, is_essential=name in ("concurrency", "ask"))
    for name, line in GENERATORS.items():
        usage = f"validation/generated/{name}"
        yield Usage(usage, PLAIN, terminal(usage, f"{{ {line}; }} >log\n{VALIDATE}", shows="is valid"))
