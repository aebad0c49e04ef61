"""The values that templates and YAML give to steps: comparisons, parameters without a value, and steps that were skipped."""

from __future__ import annotations

from collections.abc import Iterator

from ..content import TEXT, orquesta, pack, steps, task
from ..observers import run, terminal
from ..sites import PLAIN
from ..usage import Json, Usage, identifier

SINCE = "0.5.0"
PARAMETERS = {
    "tag": TEXT,
    "other": TEXT,
    "keep": {"type": "integer"},
    "users": {"type": "array"},
    "limit": {"type": "integer", "default": 90},
    "force": {"type": "boolean", "default": True},
    "data": {"type": "object", "default": {"id": None, "mixed": [3, "a", 1]}},
}
USED = {"name": "used", "run": "echo 5"}
BUILD = {"name": "build", "if": False, "run": "echo built"}
# Each is passed to a script that follows these two steps.
TEMPLATES = {
    "order/converted": "{{ steps.used.stdout | int > limit }}",
    "order/texts": "{{ steps.used.stdout > '10' }}",
    "order/chain": "{{ 0 <= steps.used.return_code < limit <= 90.0 }}",
    "order/chain-that-ends-early": "{{ limit < 1 < steps.build.stdout }}",
    "order/boolean": "{{ force > 0 }}",
    "order/unset-and-text": "{{ tag < '1.0' }}",
    "order/unset-but-tested": "{{ keep is not none and keep > 0 }}",
    "order/lists": "{{ [1, 'a'] < [2, 0] }}",
    "order/sorted-texts": "{{ ['b', 'A', '10', '9'] | sort }}",
    "order/grouped": "{{ [{'a': 1}, {'a': none}] | groupby('a') | length }}",
    "order/equality": "{{ steps.used.stdout == 5 }}",
    "mixed/output": "{{ steps.used.stdout > limit }}",
    "mixed/unset": "{{ keep < 3 }}",
    "mixed/test": "{{ steps.used.stdout is gt(90) }}",
    "mixed/list": "{{ data.mixed > 90 }}",
    "mixed/max": "{{ data.mixed | max > 90 }}",
    "unset/alone": "{{ tag }}",
    "unset/in-text": "app:{{ tag }}",
    "unset/or": "app:{{ tag or 'latest' }}",
    "unset/default-for-false": "app:{{ tag | default('latest', true) }}",
    "unset/default-that-is-unset": "{{ tag | default(other) is none }}",
    "unset/defined": "{{ tag is defined }}",
    "unset/null-in-data": "{{ data.id | default('x') is none }}",
    "unset/boolean-in-text": "--force={{ force }}",
    "default/alone": "{{ tag | default('latest') }}",
    "default/in-text": "app:{{ tag | default('latest') }}",
    "skipped/output": "{{ steps.build.stdout | default(steps.used.stdout) | upper }}",
    "skipped/get": "{{ steps.build.get('stdout', 'a') | default('b') }}",
    "skipped/in-list": "{{ [steps.build.stdout, steps.used.stdout] | select('defined') | list | default([]) }}",
    "skipped/status": "{{ steps.build.status | upper | default('') }}",
}
# These failed on the first release with steps.
REPAIRED = {
    "skipped/file": "{{ steps.build.files['ui.gz'] | default('none') }}",
    "skipped/parsed": "{{ (steps.build.stdout | from_json_string).id | default(0) }}",
}
FILES = {"files/unset": "{{ upload | default('') }}", "files/skipped": "{{ steps.build.files['ui.gz'] | default('') }}"}
UNQUOTED = """\
name: unquoted
steps:
  - name: show
    for_each: [3.9, 3.10, no]
    env: {ITEM: "{{ item }}", MODE: 0644, ON_ERROR: no, LIMIT: 1_000}
    run: args "$ITEM" "$MODE" "$ON_ERROR" "$LIMIT"
output:
  out: "{{ steps.show.results | map(attribute='stdout') | list }}"
"""
# Steps that do what their authors meant, although they resemble mistakes.
ACCEPTED = {
    "boolean-for-a-program": "{name: a, env: {ANSIBLE_HOST_KEY_CHECKING: no, DEBUG: True, MAX: 1_000}, run: ansible all -m ping}",
    "boolean-for-the-script": """{name: a, env: {CLEAN: yes}, run: 'test "$CLEAN" = true'}""",
    "tested-parameter": """{name: a, if: "{{ tag is not none }}", env: {IMAGE: "app:{{ tag }}"}, run: env}""",
    "parameter-in-a-title": """{name: a, approve: {title: "Deploy {{ tag }}?"}}""",
    "parameter-that-callers-set": """{name: a, if: "{{ keep > 0 }}", run: env}""",
}


def showing(template: str) -> dict[str, Json]:
    return {"name": "show", "env": {"V": template}, "run": 'args "$V"'}


def usages() -> Iterator[Usage]:
    for name, template in (TEMPLATES | REPAIRED).items():
        ref = f"new.{identifier('step_values', name)}"
        files = steps(ref, PARAMETERS, USED, BUILD, showing(template))
        yield Usage(f"step_values/{name}", PLAIN, run(ref), files, SINCE, must_work=name in REPAIRED)
    loop = {"name": "add", "for_each": "{{ users | default([]) }}", "env": {"U": "{{ item }}"}, "run": "false"}
    files = steps("new.step_values_loop", PARAMETERS, loop, showing("{{ steps.add.status }}"))
    yield Usage("step_values/default/loop", PLAIN, run("new.step_values_loop"), files, SINCE, must_work=True)
    for name, template in FILES.items():
        ref = f"new.{identifier('step_values', name)}"
        read = {"name": "read", "files": {"F": template}, "run": 'args "${F-unset}"'}
        files = steps(ref, {"upload": {"type": "file"}}, BUILD, read)
        yield Usage(f"step_values/{name}", PLAIN, run(ref), files, SINCE, must_work=True)
    for name, path in {"missing": "files/none", "absolute": "/etc/hostname"}.items():
        ref = f"new.{identifier('step_values', 'constant', name)}"
        files = steps(ref, {}, {"name": "read", "if": False, "files": {"F": path}, "run": "true"}, USED)
        yield Usage(f"step_values/files/skipped-constant-{name}", PLAIN, run(ref), files, SINCE, must_work=True)
    login = {key: "{{ tag | default('') }}" for key in ("private_key", "passphrase", "password", "sudo_password")}
    remote = {"name": "show", "host": "deploy@web1", "sudo": True, "input": login, "run": "id -un"}
    files = steps("new.step_values_login", PARAMETERS, remote)
    yield Usage("step_values/unset/credentials", PLAIN, run("new.step_values_login"), files, SINCE)
    yield Usage("step_values/unquoted", PLAIN, run("new.unquoted"), {"new/actions/unquoted.yaml": UNQUOTED}, SINCE)
    message = "{{ '5' > 90 }} {{ ctx().tag | default('latest') }} {{ [1, 'a'] | max }}"
    files = orquesta("new.step_values_orquesta", {"tag": TEXT}, {"show": task("core.echo", {"message": message})})
    yield Usage("step_values/orquesta", PLAIN, run("new.step_values_orquesta"), files, SINCE)
    for name, step in ACCEPTED.items():
        usage = f"step_values/strict/{name}"
        text = f"name: flow\nparameters: {{tag: {{type: string}}, keep: {{type: integer}}}}\nsteps:\n  - {step}\n"
        files = pack("ops", 2) | {"ops/actions/flow.yaml": text}
        yield Usage(usage, PLAIN, terminal(usage, "squall pack validate --strict ops", files, "is valid"), since=SINCE)
