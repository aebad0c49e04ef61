"""Base packages, available to every pack, while the node is still installing them.

Actions and sensors start without them. Only an import of a module that these packages contain, and that exists nowhere
else, waits until they are installed. After the first attempt to install them, the node writes a file with a JSON
object: the `directory` to import them from, or the `reason` why there is none.

Imports by installed packages don't wait. Their requirements were installed with them, and they work without optional
modules, such as `simplejson` for `requests`.
"""

from __future__ import annotations

import contextlib
import importlib
import json
import os
import sys
import time
from importlib.machinery import ModuleSpec, PathFinder
from types import FrameType
from typing import Any, Callable

from squall_host import base_path, imports

__all__ = ["brings", "expect"]

# Interval in seconds between checks for the node's file.
PAUSE = 0.1

# Directory of the import system's code that isn't frozen.
_IMPORTLIB = os.path.dirname(importlib.__file__)

WaitCallback = Callable[[bool], None]


class _Finder:
    """Finder that precedes all others until the packages are installed or the attempt has failed."""

    def __init__(self, packages: dict[str, Any], folder: str, on_wait: WaitCallback) -> None:
        self.names = frozenset(packages["names"])
        self._file = packages["file"]
        self._until = time.monotonic() + packages["seconds"]
        # Directory of the file that runs. It must come after the packages on the import path, where it already is.
        self._folder = folder
        self._on_wait = on_wait

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        if name not in self.names or _is_installed(_importer()) or self._is_elsewhere(name):
            return None
        self._resolve(name)
        # Repeats the whole search, because other finders may have been asked before this one.
        return _search(name, list(sys.meta_path))

    def _is_elsewhere(self, name: str) -> bool:
        """Return whether the module exists without the packages, as `distutils` does in a virtualenv's setuptools."""
        if PathFinder.find_spec(name, [entry for entry in sys.path if entry != self._folder]) is not None:
            return True
        finders = list(sys.meta_path)
        if self not in finders or PathFinder not in finders:
            return False
        # Finders behind `PathFinder` are for modules that no other finder has.
        return _search(name, finders[finders.index(self) + 1 : finders.index(PathFinder)]) is not None

    def _resolve(self, name: str) -> None:
        answer = self._read() or self._wait(name)
        if self not in sys.meta_path:
            # Another thread has already handled the node's answer.
            return
        directory = answer.get("directory")
        if directory is None:
            _warn(f"{name} isn't there: the packages available to every pack {answer['reason']}")
        elif _is_for_this_python(directory):
            place = sys.path.index(self._folder) if self._folder in sys.path else len(sys.path)
            base_path.add(directory, place)
            # For Python programs that the action starts.
            os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, (os.environ.get("PYTHONPATH"), directory)))
        # Last, because other threads continue as soon as the finder is removed.
        with contextlib.suppress(ValueError):
            sys.meta_path.remove(self)
        importlib.invalidate_caches()
        if directory is not None:
            imports.offer_distutils()

    def _wait(self, name: str) -> dict[str, Any]:
        _warn(f"waiting for {name}: the node is installing the packages available to every pack")
        self._on_wait(True)
        try:
            while time.monotonic() < self._until:
                time.sleep(PAUSE)
                answer = self._read()
                if answer is not None:
                    return answer
        finally:
            self._on_wait(False)
        return {"reason": "are still being installed"}

    def _read(self) -> dict[str, Any] | None:
        try:
            with open(self._file, encoding="utf-8") as file:
                return json.load(file)
        except FileNotFoundError:
            return None
        except (OSError, ValueError) as error:
            return {"reason": f"can't be found: {error}"}


def expect(packages: dict[str, Any], folder: str, on_wait: WaitCallback) -> None:
    """Makes imports wait for `packages`, a dict of module `names`, the node's `file`, and the maximum time in
    `seconds`.

    `folder` is the directory of the file that runs. `on_wait` is called with `True` when an import begins to wait, and
    with `False` when it continues.
    """
    sys.meta_path.insert(0, _Finder(packages, folder, on_wait))


def brings(name: str) -> bool:
    """Returns `True` if the packages contain the module and are not yet installed."""
    return any(isinstance(finder, _Finder) and name in finder.names for finder in sys.meta_path)


def _search(name: str, finders: list[Any]) -> ModuleSpec | None:
    for finder in finders:
        # Old ones, such as that of six before 1.16, have no `find_spec`.
        find_spec = getattr(finder, "find_spec", None)
        spec = find_spec(name, None) if find_spec else None
        if spec is not None:
            return spec
    return None


def _importer() -> str:
    """Returns the file of the code that contains the import."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        file = frame.f_code.co_filename
        if file != __file__ and not file.startswith("<frozen ") and os.path.dirname(file) != _IMPORTLIB:
            return file
        frame = frame.f_back
    return ""


def _is_installed(file: str) -> bool:
    # Debian's own packages lie in `dist-packages`.
    return any(f"{os.sep}{name}{os.sep}" in file for name in ("site-packages", "dist-packages"))


def _is_for_this_python(directory: str) -> bool:
    return os.path.basename(os.path.dirname(directory)) == f"python{sys.version_info[0]}.{sys.version_info[1]}"


def _warn(text: str) -> None:
    print("Squall: " + text, file=sys.stderr, flush=True)
