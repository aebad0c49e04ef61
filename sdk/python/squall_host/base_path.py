"""The place of the base packages on the import path.

They follow the operating system's packages, so a library that works there isn't hidden. A self-contained set was installed
without regard to those, and has its own copies of some. Such a copy replaces the system's in two cases: another package of
the set needs a newer version than the system has, or the system's library fails to import.

The node also runs this file by itself, so it imports only the standard library.
"""

from __future__ import annotations

import functools
import importlib.util
import os
import re
import sys
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType
from typing import Any, Iterable, Iterator

__all__ = ["add"]

# Start of the directories that the operating system's package manager fills.
SYSTEM_PREFIX = "/usr/lib"


def add(directory: str, place: int) -> None:
    """Adds the directory of the base packages to the import path."""
    sys.path.insert(place, directory)
    system = [path for path in map(str, sys.path) if path.startswith(SYSTEM_PREFIX) and path.endswith("-packages")]
    is_self_contained = "include-system-site-packages = false" in _read(directory, "../../../pyvenv.cfg")
    if system and is_self_contained:
        finders: list[Any] = sys.meta_path
        finders.insert(finders.index(PathFinder) if PathFinder in finders else len(finders), _Finder(directory, system))


class _Finder:
    """Finder of the libraries that both the system and the set have."""

    def __init__(self, directory: str, system: list[str]) -> None:
        self._directory = directory
        self._system = system

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        own = PathFinder.find_spec(name, [self._directory]) if path is None else None
        if own is None or own.origin is None:
            return None
        found = PathFinder.find_spec(name)
        if found is None or not (found.origin or "").startswith(tuple(path + os.sep for path in self._system)):
            return None
        if name in _needed_modules(self._directory, tuple(self._system)):
            return own
        if isinstance(found.loader, SourceFileLoader):
            found.loader = _FallbackLoader(found.loader, own)
        return found


class _FallbackLoader(SourceFileLoader):
    """Loader of a library of the system, which may not fit the versions that a pack has installed."""

    def __init__(self, loader: SourceFileLoader, fallback: ModuleSpec) -> None:
        super().__init__(loader.name, loader.path)
        self._fallback = fallback

    def exec_module(self, module: ModuleType) -> None:
        try:
            super().exec_module(module)
        except Exception:
            if self._fallback.loader is None:
                raise
        else:
            return
        for name in [name for name in sys.modules if name.startswith(self.name + ".")]:
            del sys.modules[name]
        # An import returns what it finds here afterwards.
        sys.modules[self.name] = replacement = importlib.util.module_from_spec(self._fallback)
        self._fallback.loader.exec_module(replacement)


@functools.lru_cache(maxsize=None)
def _needed_modules(directory: str, system: tuple[str, ...]) -> frozenset[str]:
    """Returns the top-level modules of the needed packages of the set.

    A package is needed if the system lacks it, or if another needed package requires a newer version than the system
    has.
    """
    own = {name: entry for name, _, entry in _packages(directory)}
    versions = {name: version for path in reversed(system) for name, version, _ in _packages(path)}
    needed = [name for name in own if name not in versions]
    for package in needed:
        for name, minimum in _minimums(_read(directory, own[package], "METADATA")):
            if name in own and name not in needed and _numbers(versions[name]) < _numbers(minimum):
                needed.append(name)
    files = (line for name in needed for line in _read(directory, own[name], "RECORD").splitlines())
    return frozenset(file.partition("/")[0].partition(".")[0] for file in files)


def _packages(directory: str) -> Iterator[tuple[str, str, str]]:
    """Yields the name, the version and the folder with the metadata of each package in a directory."""
    entries: Iterable[str] = os.listdir(directory) if os.path.isdir(directory) else ()
    for entry in entries:
        match = re.fullmatch(r"(.+?)-(\d[^-]*)(-.*)?\.(dist|egg)-info", entry)
        if match:
            yield _normalize(match[1]), match[2], entry


def _minimums(metadata: str) -> Iterator[tuple[str, str]]:
    """Yields each package that is required outside of extras, with its lowest version."""
    for name, versions, marker in re.findall(r"^Requires-Dist: *([\w.-]+)([^;\n]*)(.*)", metadata, re.MULTILINE):
        if "extra" not in marker:
            yield from ((_normalize(name), version) for version in re.findall(r"(?:>=?|[~=]=) *(\d[\d.]*)", versions))


def _normalize(name: str) -> str:
    return re.sub(r"[-_.]+", "_", name).lower()


def _numbers(version: str) -> list[int]:
    numbers = [int(part) for part in re.findall(r"\d+", re.split(r"[^\d.]", version)[0])]
    return numbers + [0] * (8 - len(numbers))


def _read(*parts: str) -> str:
    try:
        with open(os.path.join(*parts), encoding="utf-8", errors="replace") as file:
            return file.read()
    except OSError:
        return ""
