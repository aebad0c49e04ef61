"""Reads tests/subjects.toml, the table of the product's subjects with their code and their tests."""

from __future__ import annotations

import re
import sys
import tomllib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

TABLE = Path("tests/subjects.toml")
KEYS = ["folders", "modules", "checks", "main"]
ALTERNATIVES = re.compile(r"(.*)\{(.*)\}(.*)")


@dataclass(frozen=True, order=True)
class Module:
    """The integration tests of a package that are in `path`, or all its tests if that is empty."""

    package: str
    path: tuple[str, ...] = ()

    @staticmethod
    def parse(name: str) -> Module:
        package, *path = name.split("::")
        return Module(package, tuple(path))

    def __str__(self) -> str:
        return "::".join([self.package, *self.path])

    def contains(self, other: Module) -> bool:
        return self.package == other.package and other.path[: len(self.path)] == self.path

    def to_filter(self) -> str:
        tests = f" & kind(test) & test(/^{'::'.join(self.path)}(::|$)/)" if self.path else ""
        return f"(package(={self.package}){tests})"


@dataclass(frozen=True)
class Subject:
    name: str
    folders: list[PurePosixPath]
    modules: list[Module]
    checks: list[str]
    main: list[Module]


def expand(names: list[str]) -> Iterator[str]:
    for name in names:
        if match := ALTERNATIVES.fullmatch(name):
            yield from (match[1] + middle + match[3] for middle in match[2].split(","))
        else:
            yield name


def parse_subject(name: str, row: object) -> Subject:
    if not isinstance(row, dict) or "folders" not in row:
        raise ValueError(f"[{name}] needs the key folders")
    for key, value in row.items():
        if key not in KEYS:
            raise ValueError(f"[{name}] has the key {key}, which is none of {', '.join(KEYS)}")
        if not isinstance(value, list) or not all(isinstance(item, str) for item in value):
            raise ValueError(f"{key} of [{name}] must be a list of strings")
    return Subject(
        name,
        [PurePosixPath(folder) for folder in expand(row["folders"])],
        [Module.parse(module) for module in expand(row.get("modules", []))],
        row.get("checks", []),
        [Module.parse(f"e2e::{test}") for test in expand(row.get("main", []))],
    )


def parse_subjects(text: str) -> list[Subject]:
    return [parse_subject(name, row) for name, row in tomllib.loads(text).items()]


def read_subjects() -> list[Subject]:
    try:
        return parse_subjects(TABLE.read_text())
    except ValueError as error:
        sys.exit(f"{TABLE}: {error}")


def closest_folder(subjects: list[Subject], file: PurePosixPath) -> PurePosixPath | None:
    """Returns the entry of the table that names the file most exactly."""
    folders = {folder for subject in subjects for folder in subject.folders}
    return next((folder for folder in [file, *file.parents] if folder in folders), None)


def to_filter(modules: Iterable[Module]) -> str:
    """Returns the expression with which nextest selects these modules."""
    return " + ".join(module.to_filter() for module in modules) or "none()"


def table_problems(subjects: list[Subject], files: list[PurePosixPath], tests: list[Module]) -> list[str]:
    """Compares the table with the tracked files and the tests. A unit test is given as its package alone."""
    parents = {Module(test.package, test.path[:length]) for test in tests for length in range(len(test.path) + 1)}
    named = {module for subject in subjects for module in subject.modules}
    problems = []
    for subject in subjects:
        unknown = [str(folder) for folder in subject.folders if not Path(folder).exists()]
        unknown += [str(module) for module in subject.modules + subject.main if module not in parents]
        problems += [f"[{subject.name}] names {name}, which doesn't exist." for name in unknown]
    forgotten = {
        Module(test.package, test.path[:-1] or test.path)
        for test in tests
        if test.path and not any(module.contains(test) for module in named)
    }
    problems += [f"no subject has the module {module}." for module in sorted(forgotten)]
    # Markdown beside the code needs only the check of its links.
    problems += [f"no subject has the file {it}." for it in files if it.suffix != ".md" and not closest_folder(subjects, it)]
    return [f"{TABLE}: {problem}" for problem in problems]
