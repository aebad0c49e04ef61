"""Callers choose hosts, or authors do: plain addresses, registered hosts, and the tokens that reach them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial

from ..access import ADMINISTRATOR, CALLERS, OPERATOR, ROLE, SHARE, SHARE_IN_EDITION_2, WITH_HOSTS, WITHOUT_HOSTS
from ..content import TEXT, command, fixed, orquesta, policy, script, steps, task
from ..observers import denied, run
from ..usage import FIRST_RELEASE, Files, Json, Usage

REMOTE = "remote-shell-cmd"
# Prints the host, the user, and whether the command has a token.
PROBE = 'whereami; args "$(id -un)" "${ST2_ACTION_AUTH_TOKEN:+token}"'
# Fails without a token.
CLIENT = 'whereami; test -n "$ST2_ACTION_AUTH_TOKEN" && args "$(id -un)"'
V = {"v": TEXT}
HOST_LIST = {"hosts": {"type": "array", "format": "host"}}
HOST_TEXT = {"hosts": {"type": "string", "format": "host"}}
OUTPUTS = "<% result().values().select($.stdout).orderBy($) %>"
Content = Callable[[str], Files]


def remote(hosts: str, cmd: str = PROBE, **given: Json) -> Json:
    return task("core.remote", {"hosts": hosts, "cmd": cmd} | given, out=OUTPUTS)


def flow(parameters: Json, *tasks: Json, **definition: Json) -> Content:
    return lambda ref: orquesta(ref, parameters, dict(zip(["first", "second"], tasks)), **definition)


def on(hosts: Json, parameters: Json = None, cmd: str = PROBE) -> Content:
    return lambda ref: command(ref, cmd, {"hosts": hosts} | (parameters or {}), REMOTE)


def calling(parameters: Json, inner: Content, given: Json, out: str = OUTPUTS) -> Content:
    return lambda ref: {**inner(f"{ref}_in"), **flow(parameters, task(f"{ref}_in", given, out=out))(ref)}


def locked(content: Content) -> Content:
    return lambda ref: {**content(ref), **policy(ref, ref, "concurrency.host")}


def rollout(parameters: Json, items: str = "{{ hosts }}") -> Content:
    step = {"name": "each", "for_each": items, "host": "{{ item }}", "run": PROBE}
    return lambda ref: steps(ref, parameters, step, output={"out": "{{ steps.each.results | map(attribute='stdout') | list }}"})


def authors_choices(host: str, other: str) -> dict[str, tuple[Content, Json]]:
    """Returns actions in which the author chooses the host, with the caller's values."""
    client, client_task = partial(on, cmd=CLIENT), partial(remote, cmd=CLIENT)
    named = task("core.local", {"cmd": f"echo {host}"}, "second")
    busy = task("core.local", {"cmd": 'args "$V"', "env": {"V": "<% ctx(v) %>"}}, "second")
    listed = {"v": TEXT | {"enum": [host, other]}}
    by_stage = f"<% dict(test => '{host}', live => '{other}').get(ctx(v)) %>"
    return {
        "fixed": (client(fixed(host), V), {"v": "a;b"}),
        "fixed-with-value": (client(fixed(host), V, cmd=f"{CLIENT} {{{{ v | shell_quote }}}}"), {"v": "host:db1; it's"}),
        "fixed-with-directory": (client(fixed(host), V | {"cwd": fixed("/{{ v }}")}, cmd="pwd"), {"v": "usr/bin"}),
        "fixed-with-sudo": (
            client(fixed(host), V | {"sudo": fixed(True)}, cmd="args $(id -un) {{ v | shell_quote }}"),
            {"v": "it's $5"},
        ),
        "fixed-script": (
            lambda ref: script(ref, f'#!/bin/sh\n{CLIENT} "$@"\n', V | {"hosts": fixed(host)}, "remote-shell-script"),
            {"v": "a;b"},
        ),
        "default": (client({"default": host}, V), {"v": "a;b"}),
        "default-sent-back": (client({"default": host}), {"hosts": host}),
        "enum": (client({"enum": [host, other]}), {"hosts": other}),
        "enum-in-default": (client(fixed("{{ v }}"), listed), {"v": other}),
        "enum-in-name": (client(fixed(host[:-1] + "{{ v }}"), {"v": TEXT | {"enum": ["1", "2"]}}), {"v": "2"}),
        "condition": (client(fixed(f"{{{{ '{host}' if v == 'test' else '{other}' }}}}"), V, cmd="whereami"), {"v": "live"}),
        "task": (flow(V, client_task(host)), {"v": "a;b"}),
        "task-with-value": (flow(V, client_task(host, cmd=CLIENT + " <% shell_quote(ctx(v)) %>")), {"v": "group:db"}),
        "task-with-variable": (flow(V, client_task(host, cmd=CLIENT + ' "$V"', env={"V": "<% ctx(v) %>"})), {"v": "host:db1"}),
        "task-with-enum": (flow(listed, client_task("<% ctx(v) %>")), {"v": other}),
        "task-with-lookup": (flow(V, client_task(by_stage, cmd="whereami")), {"v": "live"}),
        "workflow-variable": (flow(V, client_task("<% ctx(target) %>"), vars=[{"target": host}]), {"v": "a;b"}),
        "workflow-default": (flow(V | {"target": TEXT | {"default": host}}, client_task("<% ctx(target) %>")), {"v": "a;b"}),
        "earlier-task-without-input": (flow(V, named, client_task("<% ctx(out) %>")), {}),
        "earlier-task": (flow(V, named, client_task("<% ctx(out) %>")), {"v": "unread"}),
        "earlier-task-by-name": (flow(V, named, client_task("<% task(first).result.stdout %>")), {"v": "a;b"}),
        "after-task-with-value": (flow(V, busy, client_task(host)), {"v": "a;b"}),
        "own-action": (calling(V, client(TEXT, V), {"hosts": host, "v": "<% ctx(v) %>"}), {"v": "a;b"}),
        "nested": (calling(V, flow(V, client_task("<% ctx(v) %>")), {"v": host}, "<% result().output.out %>"), {"v": "a;b"}),
    }


def callers_choices(host: str, other: str) -> dict[str, tuple[Content, Json]]:
    """Returns actions in which the caller chooses the host, with the caller's values."""
    each = task("core.remote", {"hosts": "<% item() %>", "cmd": PROBE}, out="<% result().select($.values().first().stdout) %>")
    return {
        "declared": (on(TEXT), {"hosts": host}),
        "declared-several": (on(TEXT), {"hosts": f"{host},{other}"}),
        "declared-with-spaces": (on(TEXT), {"hosts": f"{host}, {other}"}),
        "in-default": (on(fixed("{{ v }}"), V), {"v": host}),
        "in-name": (on(fixed(host[:-1] + "{{ v }}"), V), {"v": "2"}),
        "lowered": (on(fixed("{{ v | lower }}"), V), {"v": host.upper()}),
        "input": (flow(V, remote("<% ctx(v) %>")), {"v": host}),
        "marked-text": (flow(HOST_TEXT, remote("<% ctx(hosts) %>")), {"hosts": host}),
        "marked-list": (flow(HOST_LIST, remote("<% ctx(hosts).join(',') %>")), {"hosts": [host, other]}),
        "marked-items": (flow(HOST_LIST, each | {"with": {"items": "<% ctx(hosts) %>"}}), {"hosts": [host, other]}),
        "marked-and-empty": (flow(HOST_LIST, task("core.echo", {"message": "<% len(ctx(hosts)) %> hosts"})), {"hosts": []}),
        "marked-and-omitted": (flow(HOST_TEXT | V, remote(host, CLIENT)), {"v": "a"}),
    }


FORBIDDEN_WITH_SHARE = callers_choices("web1", "web2").keys() - {"marked-and-empty", "marked-and-omitted"}
# Further values of `hosts`.
ADDRESSES = ["deploy@web1", "web1:22", "deploy@127.0.1.2:22", "WEB1", "web1,web1", "deploy@127.0.1.1 as front"]
SELECTORS = ["group:web", "group:web,-host:web3", "group:web,-group:canary", "host:web1,web2", "group:canary,host:web1"]
# Values of parameters with `format: host` that no task logs in to.
LABELS = ["group:unknown", "host:unknown", "web*", "all:!db", "https://web1/health", "db1.example.org:5432", ""]

# Templates that read the text of a parameter with `format: host`.
TEXT_USES = {
    "alone": "{{ hosts }}",
    "in-text": "to {{ hosts }}/x",
    "split": "{{ hosts.split(',') | length }} {{ hosts.split(',')[0] }}",
    "methods": "{{ hosts.startswith('host:') }} {{ hosts.upper() }}",
    "filters": "{{ hosts | replace(',', ' ') }} {{ hosts | host_name }} {{ hosts | shell_quote }} {{ hosts | to_json_string }}",
    "compared": "{{ hosts == 'web1' }} {{ hosts != '' }} {{ 'web' in hosts }} {{ hosts in ['web1', 'host:web1'] }}",
    "appended": "{{ hosts + ',a' }} {{ hosts ~ ',b' }} {{ '%s,c' % hosts }}",
    "sliced": "{{ hosts[5:] }}",
    "or-else": "{{ hosts or 'none' }} {{ hosts | default('none') }} {{ hosts | length > 0 }}",
    "key": "{{ {'web1': 'a'}.get(hosts, 'b') }}",
    "length": "{{ hosts | length }}",
}


def text_in_steps() -> Iterator[Usage]:
    """Steps use a text with `format: host`, which has one host or several."""
    shown = {
        name: {"name": "use", "env": {"V": template}, "run": 'args "$V"'} for name, template in TEXT_USES.items()
    }
    cases: dict[str, tuple[Json, str]] = {name: (step, "{{ steps.use.stdout }}") for name, step in shown.items()}
    loop = {"name": "use", "host": "{{ item }}", "run": "whereami"}
    results = "{{ steps.use.results | map(attribute='stdout') | list }}"
    remote_step = {"name": "use", "action": "core.remote", "input": {"hosts": "{{ hosts }}", "cmd": "whereami"}}
    cases |= {
        "host": ({"name": "use", "host": "{{ hosts }}", "run": "whereami"}, "{{ steps.use.stdout }}"),
        "input": (remote_step, "{{ steps.use.result.values() | map(attribute='stdout') | sort }}"),
        "output": ({"name": "use", "action": "core.noop"}, "{{ hosts }}"),
        "nested": ({"name": "use", "steps": [remote_step | {"name": "inner"}]}, "{{ steps.use.status }}"),
        "loop": (loop | {"for_each": "{{ hosts }}"}, results),
        "loop-split": (loop | {"for_each": "{{ hosts.split(',') }}"}, results),
        "loop-extended": (loop | {"for_each": "{{ hosts + ',host:web3' }}"}, results),
        "loop-with-default": (loop | {"for_each": "{{ hosts or 'group:db' }}"}, results),
    }
    for name, (step, out) in cases.items():
        ref = OPERATOR.ref("text", name)
        for hosts in ("web1", "host:web1", "deploy@web1,web2", "group:web,-host:web3"):
            usage = f"hosts/text-in-steps/{name}/{hosts}"
            files, must_work = steps(ref, HOST_TEXT, step, output={"out": out}), name == "loop"
            yield Usage(usage, WITH_HOSTS, run(ref, {"hosts": hosts}, OPERATOR.user), files, "0.5.0", must_work=must_work)
    ref = SHARE_IN_EDITION_2.ref("text", "enum-in-name")
    parameters = {"v": TEXT | {"enum": ["1", "2"]}, "hosts": HOST_TEXT["hosts"] | fixed("host:db1,host:web{{ v }}")}
    observe = run(ref, {"v": "2"}, SHARE_IN_EDITION_2.user)
    yield Usage("hosts/text-in-steps/enum-in-name", WITH_HOSTS, observe, rollout(parameters)(ref), "0.5.0")
    ref = OPERATOR.ref("text", "label")
    for label in LABELS:
        usage = f"hosts/text-in-steps/without-hosts/{label or 'empty'}"
        observe = run(ref, {"hosts": label}, OPERATOR.user)
        yield Usage(usage, WITHOUT_HOSTS, observe, steps(ref, HOST_TEXT, shown["alone"]), "0.5.0")


def usages() -> Iterator[Usage]:
    yield from text_in_steps()
    kinds = [("plain", WITHOUT_HOSTS, "", FIRST_RELEASE), ("plain-beside-registered", WITH_HOSTS, "", FIRST_RELEASE)]
    for kind, site, prefix, since in [*kinds, ("registered", WITH_HOSTS, "host:", "0.5.0")]:
        cases = authors_choices(f"{prefix}web1", f"{prefix}web2") | callers_choices(f"{prefix}web1", f"{prefix}web2")
        callers = {"plain": [ROLE, SHARE, OPERATOR], "registered": [it for it in CALLERS if it.name != "share2"]}
        for caller in callers.get(kind, [SHARE, OPERATOR]):
            for name, (content, given) in cases.items():
                ref, is_essential = caller.ref(kind, name), (kind, caller, name) == ("plain", OPERATOR, "earlier-task")
                # A share gives no right to registered hosts.
                is_forbidden = kind == "registered" and caller == SHARE and name in FORBIDDEN_WITH_SHARE
                observe = (denied if is_forbidden else run)(ref, given, caller.user)
                usage, must_work = f"hosts/{kind}/{caller.name}/{name}", name.startswith("earlier-task")
                yield Usage(usage, site, observe, content(ref), since, is_essential, must_work)
    for caller in (ADMINISTRATOR, OPERATOR):
        ref = caller.ref("any-host")
        for hosts in ADDRESSES + SELECTORS:
            name, since = hosts.replace(" ", "-"), "0.5.0" if hosts in SELECTORS else FIRST_RELEASE
            yield Usage(
                f"hosts/list/{caller.name}/{name}", WITH_HOSTS, run(ref, {"hosts": hosts}, caller.user), on(TEXT)(ref), since
            )
    for caller in (ADMINISTRATOR, SHARE, OPERATOR):
        ref = caller.ref("label")
        files = flow(HOST_TEXT, task("core.echo", {"message": "for <% ctx(hosts) %>"}))(ref)
        for kind, site, _, _ in kinds:
            for label in LABELS:
                observe, name = run(ref, {"hosts": label}, caller.user), f"hosts/label/{kind}/{caller.name}/{label or 'empty'}"
                yield Usage(name, site, observe, files, is_essential=caller == ADMINISTRATOR and label.startswith("group:"))
    rollouts: dict[str, tuple[Content, Json]] = {
        "group": (rollout(HOST_LIST), {"hosts": ["group:web"]}),
        "group-as-text": (rollout(HOST_TEXT), {"hosts": "group:web,-host:web2"}),
        "default-group": (rollout({"hosts": HOST_TEXT["hosts"] | {"default": "group:web"}} | V), {"v": "a;b"}),
        "authors-group": (rollout(V, "group:web"), {"v": "group:db"}),
        "group-by-enum": (rollout({"v": TEXT | {"enum": ["canary", "web"]}}, "group:{{ v }}"), {"v": "canary"}),
        "addresses": (rollout(HOST_LIST), {"hosts": ["web1", "deploy@web2"]}),
        "locked-group": (locked(rollout(HOST_LIST)), {"hosts": ["group:canary"]}),
        "locked-default": (locked(rollout({"hosts": HOST_TEXT["hosts"] | {"default": "group:canary"}} | V)), {"v": "a"}),
        "locked-address": (locked(on(TEXT)), {"hosts": "127.0.1.77"}),
        "locked-command": (locked(on(fixed("host:web2"), V)), {"v": "a;b"}),
    }
    for caller in (SHARE_IN_EDITION_2, OPERATOR):
        for name, (content, given) in rollouts.items():
            ref = caller.ref("rollout", name)
            yield Usage(f"hosts/rollout/{caller.name}/{name}", WITH_HOSTS, run(ref, given, caller.user), content(ref), "0.5.0")
    for caller in (ROLE, SHARE, OPERATOR):
        ref = caller.ref("any-host")
        for hosts in ("host:db1", "group:db", "host:spare1"):
            observe = denied(ref, {"hosts": hosts}, caller.user)
            yield Usage(f"hosts/forbidden/{caller.name}/{hosts}", WITH_HOSTS, observe, on(TEXT)(ref), "0.5.0")
