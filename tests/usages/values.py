"""Values that people pass to actions, and the ways in which authors put them into commands."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from .usage import Json

VALUES = {
    "word": "nginx",
    "mixed-case": "Web_01.Prod",
    "path": "/var/log/app.log",
    "relative-path": "../shared/a.txt",
    "address": "ana@example.org",
    "percent": "50%",
    "assignment": "level=debug",
    "commas": "a,b,c",
    "accents": "größe-日本",
    "selector": "group:web",
    "words": "two words",
    "padded": " padded ",
    "empty": "",
    "glob": "*.nothing",
    "apostrophe": "it's",
    "quotes": 'say "hi"',
    "pipe": "|",
    "pipes": "a|b|c",
    "semicolon": "done; next",
    "ampersand": "R&D",
    "dollar": "$5 or $HOME",
    "substitution": "$(date) `id`",
    "comparison": "a > b",
    "parentheses": "fix (urgent)",
    "hash": "#42",
    "backslash": "C:\\new\\table",
    "lines": "first\nsecond",
    "tilde": "~ana",
    "braces": "{a,b}",
    "json": '{"a": [1, "b"]}',
    "url": "https://example.org/a?b=1&c=2#d",
    "regex": "^(a|b).*$",
    "exclamation": "done!",
    "go-template": "{{.Names}}",
    "authors-text": "args",
    "authors-pipe": "| cat",
    "days-ago": "-1day",
    "hours-ago": "-2 hours",
    "negative": "-0.5",
    "dash": "-",
    "bullet": "- item",
    "inner-option": "use --force",
    "option": "-rf",
    "long-option": "--force",
}
# These are values only where no program can take them for options.
OPTIONS = ("-rf", "--force")


def anything(value: str) -> bool:
    return True


def no_option(value: str) -> bool:
    return value not in OPTIONS


def without(signs: str, can_be_option: bool = False) -> Callable[[str], bool]:
    return lambda value: not set(signs) & set(value) and (can_be_option or no_option(value))


def unquoted(value: str) -> bool:
    return without("'\"|;&$`<>()#\\\n~{")(value) and " -" not in value


@dataclass(frozen=True)
class Template:
    """A command with the parameter `v`, and the values for which it is correct."""

    cmd: str
    suits: Callable[[str], bool] = no_option
    # Further parameters of the action.
    parameters: dict[str, Json] = field(default_factory=dict)


IN_VARIABLE = {"env": {"default": {"V": "{{ v }}"}, "immutable": True}}
TEMPLATES = {
    "quoted": Template("args {{ v | shell_quote }}"),
    "after-dashes": Template("args -- {{ v | shell_quote }}", anything),
    "option-value": Template("args -d {{ v | shell_quote }} -x"),
    "joined-option": Template("args --name={{ v | shell_quote }}", anything),
    "in-path": Template("args /srv/{{ v | shell_quote }}/current", anything),
    "twice": Template("args {{ v | shell_quote }} {{ v | shell_quote }}.bak"),
    "pipeline": Template("args {{ v | shell_quote }} | cat"),
    "list-of-commands": Template("cd /tmp && args {{ v | shell_quote }}; args done >&2"),
    "substitution": Template('x=$(args {{ v | shell_quote }}); args "$x"'),
    "quoted-substitution": Template('args "got $(args {{ v | shell_quote }})"'),
    "assignment": Template('V={{ v | shell_quote }}; args "$V"', anything),
    "prefix-assignment": Template("V={{ v | shell_quote }} printenv V", anything),
    "test": Template("if [ {{ v | shell_quote }} = nginx ]; then args same; else args other; fi"),
    "case": Template("case {{ v | shell_quote }} in n*|a*) args first ;; *) args other ;; esac"),
    "loop": Template('for x in one {{ v | shell_quote }}; do args "$x"; done'),
    "function": Template('show() { args "$@"; }\n# it\'s "only" a comment\nshow \\\n  {{ v | shell_quote }}'),
    "here-string": Template("cat <<< {{ v | shell_quote }}"),
    "after-here-document": Template("cat <<END\nit's a note\nEND\nargs {{ v | shell_quote }}"),
    "after-expansions": Template("args \"${UNSET:-a b}\" $((1 << 2)) $'a\\'b' {{ v | shell_quote }}"),
    "argument-of-sh": Template("sh -c 'args \"$1\"' sh {{ v | shell_quote }}"),
    "quoted-twice": Template("sh -c {{ ('args ' ~ (v | shell_quote)) | shell_quote }}"),
    "variable": Template('args "$V"', anything, IN_VARIABLE),
    "variable-and-pipe": Template('args "$V" | cat; args "(end)" >&2', anything, IN_VARIABLE),
    "variable-and-quoted": Template('args "$V" -- {{ v | shell_quote }} | cat', anything, IN_VARIABLE),
    "unread": Template("args fixed | cat; args '$HOME' >&2", anything),
    "condition": Template("args {% if v %}--verbose{% else %}--quiet{% endif %} | cat", anything),
    "conditional-value": Template("args {{ '--all' if v == 'nginx' else '--some; args more' }}", anything),
    "lookup": Template("args {{ {'nginx': '-n'}.get(v, '-x') }}", anything),
    "optional": Template("args{% if v %} --name {{ v | shell_quote }}{% endif %}"),
    "length": Template("args {{ v | length }}", anything),
    "lower": Template("args {{ v | lower | shell_quote }}"),
    "trim": Template("args {{ v | trim | shell_quote }}"),
    "replace": Template("args {{ v | replace(' ', '_') | shell_quote }}"),
    "or-default": Template("args {{ (v or '--all') | shell_quote }}"),
    "concatenation": Template("args {{ ('note: ' ~ v ~ '; end') | shell_quote }}", anything),
    "format": Template("args {{ 'name=%s' | format(v) | shell_quote }}", anything),
    "json": Template("args {{ {'text': v} | to_json_string | shell_quote }}", anything),
    "split": Template("args {{ v.split(',') | map('shell_quote') | join(' ') }}"),
    "for": Template("args{% for part in v.split(',') %} -e {{ part | shell_quote }}{% endfor %}"),
    "set": Template("{% set word = v | shell_quote %}args {{ word }}"),
    "set-block": Template("{% set words %}-e {{ v | shell_quote }}{% endset %}args {{ words }}"),
    "macro": Template("{% macro flag(x) %}-e {{ x | shell_quote }}{% endmacro %}args {{ flag(v) }}"),
    "command-in-one-tag": Template("{{ 'args ' ~ (v | shell_quote) ~ ' | cat' }}"),
    "joined-words": Template("{{ ['args', '-n', v] | map('shell_quote') | join(' ') }}"),
    "sanitized": Template("args {{ v | regex_replace('[^a-z]', '') }}", anything),
    "escaped-by-hand": Template("args '{{ v | replace(\"'\", \"'\\\\''\") }}'"),
    "through-default": Template(
        "args {{ file | shell_quote }}", anything, {"file": {"type": "string", "default": "/srv/{{ v }}"}}
    ),
    "quoted-in-default": Template(
        "args {{ flags }}", no_option, {"flags": {"type": "string", "default": "-e {{ v | shell_quote }}"}}
    ),
    "beside-authors-words": Template(
        "args {{ v | shell_quote }} {{ rest }}", no_option, {"rest": {"type": "string", "default": "-x | cat"}}
    ),
    "shell-words": Template("args {{ v | shell_words }}", lambda value: without("'\"\\~")(value) and " -" not in value),
    "double-quotes": Template('args "{{ v }}"', without('"$`\\')),
    "in-sentence": Template('args "Restarting {{ v }} as $((1 + 1))"', without('"$`\\', can_be_option=True)),
    "single-quotes": Template("args '{{ v }}'", without("'")),
    "here-document": Template("cat <<END\nname: {{ v }}\nEND", without("$`\\", can_be_option=True)),
    "literal-here-document": Template("cat <<'END'\nname: {{ v }}\nEND", anything),
    "comment": Template("args fixed # for {{ v }}", without("\n", can_be_option=True)),
    "bare": Template("args {{ v }}", unquoted),
    "bare-upper": Template("args {{ v | upper }}", unquoted),
    "bare-in-path": Template("args /srv/{{ v }}/current", unquoted),
    "bare-option-value": Template("args --name={{ v }} | cat", unquoted),
}
