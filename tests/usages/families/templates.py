"""Callers pass values to commands: each template with the values for which it is correct."""

from __future__ import annotations

from collections.abc import Iterator

from ..access import ADMINISTRATOR, CALLERS, OPERATOR, SHARE, WITHOUT_HOSTS
from ..content import TEXT, command, fixed
from ..observers import denied, run
from ..usage import Json, Usage, one_in
from ..values import TEMPLATES, VALUES

# The common templates get every value, and every template gets the common values. Other combinations are thinned out.
COMMON_TEMPLATES = ("quoted", "after-dashes", "variable-and-pipe", "double-quotes", "single-quotes", "bare")
COMMON_VALUES = ("word", "words", "apostrophe", "pipe", "semicolon", "days-ago", "option")
OFFERED_TEMPLATES = (*COMMON_TEMPLATES, "lower", "through-default")

SEPARATOR = {"line": TEXT, "separator": TEXT, "env": fixed({"SEP": "{{ separator }}"})}
LIST = {"v": {"type": "array", "items": TEXT}}
MAPPING = {"v": {"type": "object"}}
# Commands with other parameters than one text: the command, its parameters, and the caller's values.
CASES: dict[str, tuple[str, Json, Json]] = {
    "separator-in-variable": ('echo {{ line | shell_quote }} | cut -d "$SEP" -f2', SEPARATOR, {"line": "a|b", "separator": "|"}),
    "relative-date": ("date -u -d '2020-02-02 '{{ v | shell_quote }} +%F", {"v": TEXT}, {"v": "-1day"}),
    "date-option": ("date -d {{ v | shell_quote }} >/dev/null && args ok", {"v": TEXT}, {"v": "-1day"}),
    "integer": ("args -n {{ v }} $(({{ v }} + 1))", {"v": {"type": "integer"}}, {"v": 3}),
    "negative-integer": ("args {{ v }} $(({{ v }} + 1))", {"v": {"type": "integer"}}, {"v": -3}),
    "integer-as-option": ("seq 9 | tail -{{ v }}", {"v": {"type": "integer"}}, {"v": 2}),
    "integer-after-dash": ("args -mtime -{{ v }} -size +{{ v }}k", {"v": {"type": "integer"}}, {"v": 2}),
    "text-as-integer": ("args $(({{ v | int }} * 2))", {"v": TEXT}, {"v": "21"}),
    "digits-in-arithmetic": ("args $(({{ v }} * 2))", {"v": TEXT}, {"v": "21"}),
    "number": ("args {{ v }}", {"v": {"type": "number"}}, {"v": -0.25}),
    "boolean": ("args {{ '--force' if v else '' }} {{ v }}", {"v": {"type": "boolean"}}, {"v": True}),
    "boolean-as-command": ("if {{ v | lower }}; then args yes; fi", {"v": {"type": "boolean"}}, {"v": True}),
    "enum-of-options": ("args {{ v }}", {"v": {"type": "string", "enum": ["-a", "--all"]}}, {"v": "--all"}),
    "enum-of-commands": ("{{ v }}", {"v": {"type": "string", "enum": ["args a | cat", "true"]}}, {"v": "args a | cat"}),
    "enum-as-option-name": ("args --{{ v }}", {"v": {"type": "string", "enum": ["all", "none"]}}, {"v": "all"}),
    "enum-in-list": ("args {{ v | join(' ') }}", {"v": {"type": "array", "items": {"enum": ["-a", "-b"]}}}, {"v": ["-a", "-b"]}),
    "choices": ("args {{ v }}", {"v": {"type": "string", "choices": {"key": "web.flags"}}}, {"v": "-x | cat"}),
    "pattern": ("args {{ v }}", {"v": {"type": "string", "pattern": "^[a-z/]+$"}}, {"v": "a/b"}),
    "pattern-of-options": ("args {{ v }}", {"v": {"type": "string", "pattern": "^-v+$"}}, {"v": "-vv"}),
    "default-left-alone": ("args {{ flags }} {{ v }}", {"v": TEXT, "flags": TEXT | {"default": "-x -y"}}, {"v": "a/b"}),
    "default-sent-back": ("args {{ v }}", {"v": TEXT | {"default": "-x | cat"}}, {"v": "-x | cat"}),
    "null": ("args {{ v | default('-x', true) }}", {"v": TEXT}, {"v": None}),
    "omitted": ("args {{ v | default('-x', true) }}", {"v": TEXT}, {}),
    "secret": ("args {{ v | shell_quote }} | wc -c", {"v": TEXT | {"secret": True}}, {"v": "p@ss;w0rd$"}),
    "verbatim": ("args {{ v | shell_quote }}", {"v": TEXT | {"verbatim": True}}, {"v": "{{ 6 * 7 }}"}),
    "callers-template": ("args {{ v | shell_quote }}", {"v": TEXT, "w": TEXT}, {"v": "{{ w }}; {{ 6 * 7 }}", "w": "a b"}),
    "callers-name": ("args {{ action_context.user }} {{ v | shell_quote }}", {"v": TEXT}, {"v": "a;b"}),
    "neighbours": ("args {{ v }}{{ w }} {{ v }}-{{ w }}", {"v": TEXT, "w": TEXT}, {"v": "a/b", "w": "c"}),
    "empty-before-dash": ("args {{ v }}-suffix", {"v": TEXT}, {"v": ""}),
    "same-as-authors-option": ("args -x --name={{ v | shell_quote }}", {"v": TEXT}, {"v": "-x"}),
    "program-in-directory": ("/usr/local/bin/{{ v }} a", {"v": TEXT}, {"v": "args"}),
    "subcommand": ("args service {{ v }} --now", {"v": TEXT}, {"v": "restart"}),
    "output-file": ("args a >/tmp/$$-{{ v | shell_quote }}; cat /tmp/$$-{{ v | shell_quote }}", {"v": TEXT}, {"v": "my report"}),
    "input-file": ("head -c 4 <{{ v }}", {"v": TEXT}, {"v": "/etc/passwd"}),
    "sed-script": ("echo old | sed 's/old/{{ v }}/'", {"v": TEXT}, {"v": "new (2)"}),
    "awk-variable": ("awk -v x={{ v | shell_quote }} 'BEGIN { print x }'", {"v": TEXT}, {"v": "a; b"}),
    "json-by-hand": ("""args '{"name": "{{ v }}"}'""", {"v": TEXT}, {"v": "R&D (new)"}),
    "double-brackets": ("[[ {{ v | shell_quote }} == a* ]] && args yes", {"v": TEXT}, {"v": "a|b"}),
    "shell-array": ('a=({{ v | shell_quote }} b); args "${a[@]}"', {"v": TEXT}, {"v": "a|b"}),
    "shell-default": ('args "${UNSET:-{{ v }}}"', {"v": TEXT}, {"v": "a/b"}),
    "backticks": ("args `echo {{ v | shell_quote }}`", {"v": TEXT}, {"v": "a/b"}),
    "process-substitution": ("cat <(args {{ v | shell_quote }})", {"v": TEXT}, {"v": "a;b"}),
    "list": ("args {{ v | map('shell_quote') | join(' ') }}", LIST, {"v": ["a b", "it's", "|", "-1day"]}),
    "list-after-dashes": ("args -- {{ v | map('shell_quote') | join(' ') }}", LIST, {"v": ["-rf", "a;b"]}),
    "list-bare": ("args {{ v | join(' ') }}", LIST, {"v": ["a", "/b/c"]}),
    "list-with-commas": ("args {{ v | join(',') | shell_quote }}", LIST, {"v": ["a b", "c;d"]}),
    "list-with-options-between": ("args -e {{ v | map('shell_quote') | join(' -e ') }}", LIST, {"v": ["a b", "c"]}),
    "list-with-quotes-between": ("""args "{{ v | join('" "') }}" """, LIST, {"v": ["a b", "c"]}),
    "list-of-commands": ("{% for x in v %}args {{ x | shell_quote }}; {% endfor %}", LIST, {"v": ["a b", ";"]}),
    "list-element": ("args {{ v | sort | first | shell_quote }} {{ v[-1] }}", LIST, {"v": ["a;b", "c"]}),
    "list-as-json": ("args {{ v | to_json_string | shell_quote }}", LIST, {"v": ["it's", "-x"]}),
    "empty-list": ("args a {{ v | join(' ') }} -x", LIST, {"v": []}),
    "mapping": ("args{% for k, x in v.items() %} -e {{ k }}={{ x | shell_quote }}{% endfor %}", MAPPING, {"v": {"a": "b; c"}}),
    "mapping-field": ("args {{ v.name | shell_quote }} | cat", MAPPING, {"v": {"name": "a b", "unread": "| cat"}}),
    "mapping-as-json": ("args {{ v | to_json_string | shell_quote }}", MAPPING, {"v": {"-x": ["$(id)", 1, None]}}),
    "directory": ("pwd", {"v": TEXT, "cwd": fixed("/{{ v }}")}, {"v": "usr/bin"}),
    "declared-directory": ("pwd", {"cwd": TEXT}, {"cwd": "/usr/bin"}),
    "declared-environment": ('args "$A"', {"env": {"type": "object"}}, {"env": {"A": "a; b"}}),
    "timeout": ("args a | cat", {}, {"timeout": 600}),
    "as-root": ("args $(id -un) {{ v | shell_quote }}", {"v": TEXT, "sudo": fixed(True)}, {"v": "it's $5"}),
}
# Values that would become code or an option: the template, and the value.
MISUSES = {
    "second-command": ("bare", "a; args b"),
    "substitution": ("double-quotes", "$(args b)"),
    "closed-quote": ("single-quotes", "a'; args 'b"),
    "option": ("quoted", "--force"),
}


def usages() -> Iterator[Usage]:
    for caller in CALLERS:
        for name, template in TEMPLATES.items():
            ref = caller.ref("template", name)
            files = command(ref, template.cmd, {"v": TEXT} | template.parameters)
            for label, value in VALUES.items():
                if caller == SHARE:
                    is_chosen = name in COMMON_TEMPLATES or label in COMMON_VALUES or one_in(5, name, label)
                else:
                    is_chosen = name in OFFERED_TEMPLATES and one_in(8, caller.name, name, label)
                if is_chosen and template.suits(value):
                    yield Usage(
                        f"templates/{caller.name}/{name}/{label}", WITHOUT_HOSTS, run(ref, {"v": value}, caller.user), files
                    )
    for caller in (ADMINISTRATOR, SHARE, OPERATOR):
        for name, (cmd, parameters, given) in CASES.items():
            ref = caller.ref("case", name)
            observe, is_essential = run(ref, given, caller.user), name in ("separator-in-variable", "date-option")
            files = command(ref, cmd, parameters)
            yield Usage(f"templates/{caller.name}/case/{name}", WITHOUT_HOSTS, observe, files, is_essential=is_essential)
    for caller in (SHARE, OPERATOR):
        for name, (template_name, value) in MISUSES.items():
            ref = caller.ref("template", template_name)
            files = command(ref, TEMPLATES[template_name].cmd, {"v": TEXT})
            yield Usage(f"templates/{caller.name}/misuse/{name}", WITHOUT_HOSTS, denied(ref, {"v": value}, caller.user), files)
