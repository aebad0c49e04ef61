"""Checks the reference of steps against their schema: each key has a heading, its types, a default and an example.

Usage: steps_reference.py [PROGRAMS]. With programs, `squall pack validate` also checks every example of the page.
"""

from __future__ import annotations

import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml
from pages import ROOT, code_blocks

PAGE = "docs/reference/steps.md"
SCHEMA = ROOT / "operations/workflow/src/steps/schema.yaml"
# The keys under other headings are those of a step.
FILE_SECTION = "The file"
LISTS = ("steps", "on_failure", "finally")
ENTRY = re.compile(r"^### `([\w.]+)`\n(.*?)(?=^##|\Z)", re.MULTILINE | re.DOTALL)
SUMMARY = re.compile(r"\n\*\*Type:\*\* (?P<types>[a-z, ]+)\. \*\*(?:(?P<required>Required\.\*\*)|Default:\*\* \S.*)\n")
# The page's names of types that JSON Schema doesn't have.
JSON_TYPES = {
    "duration": {"integer", "string"},
    "expression": {"string"},
    "list": {"array"},
    "mapping": {"object"},
    "percentage": {"string"},
    "selectors": {"string"},
}
# The route that examples send through.
ROUTE = {"name": "oncall", "chat": {"channel": "ops"}}


@dataclass(frozen=True, order=True)
class Key:
    """`path` has dots between the names of nested keys, as in `retry.count`."""

    is_of_file: bool
    path: str

    def __str__(self) -> str:
        return f"`{self.path}` of {'the file' if self.is_of_file else 'a step'}"


@dataclass(frozen=True)
class Declaration:
    types: frozenset[str]
    is_required: bool


def declarations(schema: dict[str, Any], is_of_file: bool, prefix: str = "") -> Iterator[tuple[Key, Declaration]]:
    for name, field in schema.get("properties", {}).items():
        types = {field["type"]} if isinstance(field["type"], str) else set(field["type"])
        yield Key(is_of_file, prefix + name), Declaration(frozenset(types - {"null"}), name in schema.get("required", []))
        yield from declarations(field, is_of_file, f"{prefix}{name}.")


def entries(page: str) -> Iterator[tuple[Key, str]]:
    for section in page.split("\n## "):
        for path, text in ENTRY.findall(section):
            yield Key(section.startswith(f"{FILE_SECTION}\n"), path), text


def as_file(example: str) -> dict[str, Any]:
    """An example is a list of steps, or a part of a file."""
    value = yaml.safe_load(example)
    return {"steps": value} if isinstance(value, list) else dict(value)


def has_path(value: Any, path: str) -> bool:
    name, _, rest = path.partition(".")
    return isinstance(value, dict) and name in value and (not rest or has_path(value[name], rest))


def uses(file: dict[str, Any], key: Key) -> bool:
    steps = [step for section in LISTS for step in file.get(section, [])]
    nested = [inner for step in steps for section in LISTS for inner in step.get(section, [])]
    return any(has_path(value, key.path) for value in ([file] if key.is_of_file else steps + nested))


def entry_errors(key: Key, text: str, declared: Declaration) -> Iterator[str]:
    if summary := SUMMARY.match(text):
        types = {kind for name in re.split(r", | or ", summary["types"]) for kind in JSON_TYPES.get(name, {name})}
        if types != declared.types:
            yield f"has the types {sorted(types)}, but {sorted(declared.types)} in the schema"
        if bool(summary["required"]) != declared.is_required:
            yield f"is {'required' if declared.is_required else 'optional'} in the schema"
    else:
        yield "must begin with `**Type:** ….`, followed by `**Default:** ….` or `**Required.**`"
    if not any(uses(as_file(block.text), key) for block in code_blocks(text) if block.language == "yaml"):
        yield "needs an example that uses it"


def key_errors(page: str) -> Iterator[str]:
    schema = yaml.safe_load(SCHEMA.read_text())
    # The key `steps` is what makes a file a workflow with steps.
    declared = dict([*declarations(schema | {"required": ["steps"]}, True), *declarations(schema["step"], False)])
    described = dict(entries(page))
    for key in sorted(declared.keys() | described.keys()):
        if key not in described:
            yield f"{PAGE}: {key} needs the heading ### `{key.path}`"
        elif key not in declared:
            yield f"{PAGE}: {key} isn't in the schema"
        else:
            yield from (f"{PAGE}: {key} {error}" for error in entry_errors(key, described[key], declared[key]))


def example_errors(page: str, programs: Path) -> Iterator[str]:
    """Validates a pack that has each example as a workflow, which is named after its line."""
    examples = {block.line: as_file(block.text) for block in code_blocks(page) if block.language == "yaml"}
    parameters = next(example for example in examples.values() if list(example) == ["parameters"])
    files = {"pack.yaml": {"name": "ops", "description": "Examples.", "version": "1.0.0", "author": "Ana", "edition": 2}}
    files["routes/oncall.yaml"] = dict(ROUTE)
    files["files/app.conf"] = {}
    for line, example in examples.items():
        if example is not parameters:
            files[f"actions/line_{line}.yaml"] = parameters | example | {"name": f"line_{line}"}
    with tempfile.TemporaryDirectory() as directory:
        for name, content in files.items():
            path = Path(directory, "ops", name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(yaml.safe_dump(content, sort_keys=False))
        command = [str(programs.resolve() / "squall"), "pack", "validate", "--strict", "ops"]
        result = subprocess.run(command, cwd=directory, check=False, capture_output=True, text=True, timeout=120)
    if result.returncode:
        yield f"{PAGE}: an example is invalid:\n{result.stdout}{result.stderr}"


def find_errors(programs: Path | None) -> Iterator[str]:
    page = (ROOT / PAGE).read_text()
    yield from key_errors(page)
    if programs:
        yield from example_errors(page, programs)


if __name__ == "__main__":
    sys.exit("\n".join(find_errors(Path(sys.argv[1]) if sys.argv[1:] else None)) or None)
