"""The values of callers travel to a command: through scripts, workflows, steps, responses, files, re-runs and rules."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from ..access import ADMINISTRATOR, CALLERS, MAINTAINER, OPERATOR, SHARE, WITHOUT_HOSTS, Caller
from ..content import TEXT, action, chain, command, fixed, orquesta, python, rule, script, steps, task
from ..node import ADMIN, Node
from ..observers import fire, outcome, terminal
from ..usage import FIRST_RELEASE, Files, Json, Observation, Usage, identifier, one_in
from ..values import VALUES, anything, no_option, unquoted, without

V = {"v": TEXT}
QUOTED = "args {{ v | shell_quote }} | cat"
YAQL = "args <% shell_quote(ctx(v)) %> | cat"
SHOW = '#!/bin/sh\nargs "$@" "$V"\n'
FORM = {"schema": {"type": "object", "properties": {"text": TEXT}}}
COMMON_VALUES = ("word", "apostrophe", "pipe", "days-ago")


def directly(node: Node, ref: str, user: str, value: str) -> Json:
    return node.run(ref, {"v": value}, user)


def as_response(node: Node, ref: str, user: str, value: str) -> Json:
    execution = node.begin(ref, {"v": "unread"}, user)
    if inquiry := node.inquiry(execution):
        node.call("PUT", f"inquiries/{inquiry}", {"id": inquiry, "response": {"text": value}}, user)
    return node.wait(execution)


def with_approval(node: Node, ref: str, user: str, value: str) -> Json:
    execution = node.begin(ref, {"v": value}, user)
    if inquiry := node.inquiry(execution):
        node.call("POST", f"inquiries/{inquiry}/approve", {"comment": value}, user)
    return node.wait(execution)


def as_file(node: Node, ref: str, user: str, value: str) -> Json:
    return node.run(ref, {"v": node.call("POST", f"files?action={ref}&name=my+list.txt", f"{value}\n".encode(), user)}, user)


def rerun(by: str | None = None, is_edited: bool = False) -> Callable[[Node, str, str, str], Json]:
    def repeat(node: Node, ref: str, user: str, value: str) -> Json:
        first = node.run(ref, {"v": "first" if is_edited else value}, user)
        changes = {"parameters": {"v": value}} if is_edited else {}
        return node.wait(node.call("POST", f"executions/{first['id']}/re_run", changes, by or user)["id"])

    return repeat


@dataclass(frozen=True)
class Path:
    # Returns the files of the action with this ref.
    files: Callable[[str], Files]
    suits: Callable[[str], bool] = no_option
    start: Callable[[Node, str, str, str], Json] = directly
    since: str = FIRST_RELEASE


def local(cmd: str, then: str | None = None, env: Json = None) -> Json:
    return task("core.local", {"cmd": cmd} | ({"env": env} if env else {}), then)


def flow(*tasks: Json, **definition: Json) -> Callable[[str], Files]:
    """Returns a workflow whose tasks are named `first`, `second` and `third`."""
    return lambda ref: orquesta(ref, V, dict(zip(["first", "second", "third"], tasks)), **definition)


def calling(inner: Callable[[str], Files], result: str = "stdout", given: str = "<% ctx(v) %>") -> Callable[[str], Files]:
    return lambda ref: {**inner(f"{ref}_in"), **flow(task(f"{ref}_in", {"v": given}, out=f"<% result().{result} %>"))(ref)}


def quoted(ref: str) -> Files:
    return command(ref, QUOTED, V)


def link(name: str, cmd: str, **fields: Json) -> Json:
    return {
        "name": name,
        "ref": "core.local",
        "parameters": {"cmd": cmd},
        "publish": {"out": f"{{{{ {name}.stdout }}}}"},
    } | fields


ECHOED = task("core.local", {"cmd": 'printf "x%s" "$V"', "env": {"V": "<% ctx(v) %>"}}, "second")
ASKED = task("core.ask", FORM, "second", out="<% result().response.text %>")
USE_OUT = local("args <% shell_quote(ctx(out)) %> | cat")
STEP = {"name": "show", "env": {"V": "{{ v }}"}, "run": 'args "$V" | cat'}
PATHS = {
    "script-position": Path(lambda ref: script(ref, SHOW, {"v": TEXT | {"position": 0}})),
    "script-after-dashes": Path(
        lambda ref: script(ref, SHOW, {"end": TEXT | fixed("--") | {"position": 0}, "v": TEXT | {"position": 1}}), anything
    ),
    "script-named": Path(lambda ref: script(ref, SHOW, V), anything),
    "script-option": Path(lambda ref: script(ref, SHOW, {"v": TEXT | {"option": "-n"}})),
    "script-variable": Path(lambda ref: script(ref, SHOW, {"v": TEXT | {"env": "V"}}), anything),
    "script-default": Path(
        lambda ref: script(ref, SHOW, V | {"file": TEXT | {"default": "/srv/{{ v }}", "position": 0}}), anything
    ),
    "python": Path(lambda ref: python(ref, "given", V), anything),
    "open-command": Path(
        lambda ref: action(ref, "local-shell-cmd", {"cmd": TEXT}),
        unquoted,
        lambda node, ref, user, value: node.run(ref, {"cmd": f"args {value} | cat; args -x"}, user),
    ),
    "yaql": Path(flow(local(YAQL))),
    "yaql-bare": Path(flow(local("args <% ctx(v) %> | cat")), unquoted),
    "yaql-double-quotes": Path(flow(local('args "<% ctx(v) %>" | cat')), without('"$`\\')),
    "yaql-concatenation": Path(flow(local("<% 'args ' + shell_quote(ctx(v).toLower()) + ' | cat' %>"))),
    "yaql-join": Path(flow(local("args <% ctx(v).split(',').select(shell_quote($)).join(' -e ') %>"))),
    "yaql-switch": Path(flow(local("args <% switch(ctx(v) = 'nginx' => '--all', true => '--some; args more') %>")), anything),
    "yaql-whole-context": Path(flow(local("args <% shell_quote(ctx().v) %> <% ctx().flags %>"), vars=[{"flags": "-x | cat"}])),
    "jinja": Path(flow(local("args {{ ctx('v') | shell_quote }} | cat"))),
    "jinja-blocks": Path(flow(local("args{% if ctx().v %} -e {{ ctx().v | shell_quote }}{% endif %} | cat"))),
    "inline-parameters": Path(flow(task('core.local cmd="args <% shell_quote(ctx(v)) %>"', {}))),
    "task-variable": Path(flow(local('args "$V" | cat; args "(end)" >&2', env={"V": "<% ctx(v) %>"})), anything),
    "echo": Path(flow(task("core.echo", {"message": "<% ctx(v) %>"})), anything),
    "unread-input": Path(flow(local("echo 'a | cat'", "second"), local("args <% ctx(out) %>")), anything),
    "command-in-variable": Path(flow(local("<% ctx(line) %>"), vars=[{"line": YAQL}])),
    "command-in-mapping": Path(
        flow(local("<% ctx(plan).cmd %>"), vars=[{"plan": {"cmd": "args -x | cat", "v": "<% ctx(v) %>"}}])
    ),
    "published-command": Path(flow(task("core.noop", {}, "second", out=YAQL), local("<% ctx(out) %>"))),
    "result": Path(flow(ECHOED, USE_OUT), anything),
    "result-by-task": Path(flow(ECHOED, local("args <% shell_quote(task(first).result.stdout) %> | cat")), anything),
    "exit-code": Path(flow(ECHOED, local("args -<% task(first).result.return_code %> | cat")), anything),
    "items": Path(
        flow(
            task("core.local", {"cmd": "args <% shell_quote(item()) %> | cat"}, out="<% result().select($.stdout) %>")
            | {"with": {"items": "<% list(ctx(v), 'b;c') %>"}}
        )
    ),
    "authors-items": Path(
        flow(
            task("core.local", {"cmd": "args <% item() %> <% shell_quote(ctx(v)) %>"}, out="<% result().select($.stdout) %>")
            | {"with": {"items": "<% list('-a', '-b') %>"}}
        )
    ),
    "cleanup": Path(flow(local(YAQL), local(YAQL), **{"finally": ["second"]})),
    "own-action": Path(calling(quoted)),
    "own-action-with-authors-words": Path(
        calling(lambda ref: command(ref, "args {{ v }}", V), given="-e <% shell_quote(ctx(v)) %> | cat")
    ),
    "own-script": Path(calling(lambda ref: script(ref, SHOW, {"v": TEXT | {"position": 0}}))),
    "internal-action": Path(calling(lambda ref: command(ref, QUOTED, V, internal=True))),
    "nested": Path(calling(calling(quoted), "output.out")),
    "chain": Path(lambda ref: chain(ref, V, link("a", QUOTED))),
    "chain-result": Path(
        lambda ref: chain(ref, V, link("a", QUOTED, **{"on-success": "b"}), link("b", "args {{ a.stdout | shell_quote }}"))
    ),
    "response": Path(flow(ASKED, USE_OUT), start=as_response),
    "response-in-variable": Path(flow(ASKED, local('args "$V" | cat', env={"V": "<% ctx(out) %>"})), anything, as_response),
    "approval": Path(
        flow(task("core.approve", {"title": "Use <% ctx(v) %>?"}, "second", out="x"), local(YAQL)), start=with_approval
    ),
    "comment": Path(
        flow(task("core.approve", {"title": "Go on?"}, "second", out="note: <% result().comment %>"), USE_OUT),
        anything,
        with_approval,
    ),
    "file": Path(lambda ref: command(ref, "cat {{ v }} | cat", {"v": {"type": "file"}}), anything, as_file),
    "re-run": Path(quoted, start=rerun()),
    "re-run-edited": Path(quoted, start=rerun(is_edited=True)),
    "re-run-by-admin": Path(flow(local(YAQL)), start=rerun(ADMIN)),
    "step": Path(lambda ref: steps(ref, V, STEP), anything, since="0.5.0"),
    "step-with-command": Path(
        lambda ref: steps(
            ref, V, {"name": "a", "action": "core.local", "input": {"cmd": QUOTED}}, output={"out": "{{ steps.a.result.stdout }}"}
        ),
        since="0.5.0",
    ),
    "step-result": Path(
        lambda ref: steps(ref, V, STEP, STEP | {"name": "again", "env": {"V": "{{ steps.show.stdout }}"}}),
        anything,
        since="0.5.0",
    ),
    "step-items": Path(
        lambda ref: steps(
            ref,
            V,
            {"name": "each", "for_each": "{{ [v, 'b'] }}", "env": {"V": "{{ item }}"}, "run": 'args "$V"'},
            output={"out": "{{ steps.each.results | map(attribute='stdout') | list }}"},
        ),
        anything,
        since="0.5.0",
    ),
}


def travel(caller: Caller, name: str, label: str) -> Usage:
    path, ref = PATHS[name], caller.ref("path", name)

    def observe(node: Node) -> Observation:
        return outcome(path.start(node, ref, caller.user, VALUES[label]))

    return Usage(f"callers/{caller.name}/{name}/{label}", WITHOUT_HOSTS, observe, path.files(ref), path.since, must_work=True)


def saved_rule(caller: Caller, label: str) -> Usage:
    """The caller saves a rule with a constant value."""
    ref, name = caller.ref("path", "re-run"), identifier("web", caller.name, label)
    [saved] = rule(f"{caller.pack}.{name}", ref, {"v": VALUES[label]}).values()

    def observe(node: Node) -> Observation:
        node.call("POST", "rules", saved | {"pack": caller.pack}, caller.user)
        return fire(name, {})(node)

    return Usage(f"callers/{caller.name}/saved-rule/{label}", WITHOUT_HOSTS, observe, quoted(ref))


def usages() -> Iterator[Usage]:
    for name, path in PATHS.items():
        for caller in CALLERS:
            if name.startswith("step") and caller.pack == "shared":
                continue
            is_main = caller == (OPERATOR if name.startswith("step") else SHARE)
            for label in (label for label, value in VALUES.items() if path.suits(value)):
                is_common = (is_main and label in COMMON_VALUES) or (caller == OPERATOR and label == "semicolon")
                if is_common or one_in(16 if is_main else 150, caller.name, name, label):
                    yield travel(caller, name, label)
    for label in (*COMMON_VALUES, "semicolon"):
        yield from (saved_rule(caller, label) for caller in (ADMINISTRATOR, MAINTAINER))
        for caller in (SHARE, OPERATOR):
            ref, name = caller.ref("path", "re-run"), f"callers/{caller.name}/st2/{label}"
            line = f'st2 run {ref} v="$(cat value)" --key stdout'
            yield Usage(name, WITHOUT_HOSTS, terminal(name, line, {"value": VALUES[label]}, user=caller.user), quoted(ref))
    for owner in ("shared", "web"):
        for kind, files in {"command": quoted, "workflow": flow(local(YAQL))}.items():
            for label in (*COMMON_VALUES, "substitution", "go-template"):
                url, ref = identifier("web", owner, kind, label), f"{owner}.event_{kind}"
                content = {**files(ref), **rule(f"{owner}.{url}", ref, {"v": "{{ trigger.body.v }}"})}
                yield Usage(f"callers/event/{owner}/{kind}/{label}", WITHOUT_HOSTS, fire(url, {"v": VALUES[label]}), content)
