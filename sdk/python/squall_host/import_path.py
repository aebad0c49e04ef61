"""Import path that notices when a pack puts its own copies of libraries in front, as with `sys.path.insert(0, vendor)`.

Python doesn't search the path for a loaded module, so a preloaded library would win over the pack's copy.
"""

import os
import sys
from types import FunctionType, ModuleType
from typing import Any, Iterator, List, SupportsIndex

from squall_host import imports

__all__ = ["ImportPath"]


class ImportPath(List[str]):
    """Value of `sys.path` that unloads the preloaded libraries which a new entry hides."""

    __slots__ = ()

    def insert(self, index: SupportsIndex, entry: str) -> None:
        before = list(self)
        super().insert(index, entry)
        self._unload_hidden(before)

    def __setitem__(self, index: Any, value: Any) -> None:
        before = list(self)
        super().__setitem__(index, value)
        self._unload_hidden(before)

    def __radd__(self, first: List[str]) -> "ImportPath":
        joined = ImportPath([*first, *self])
        joined._unload_hidden(self)
        return joined

    def _unload_hidden(self, before: List[str]) -> None:
        for position, entry in enumerate(self):
            # The action's own directory is already there, at the end.
            if isinstance(entry, str) and self.count(entry) > before.count(entry):
                for name in _preloaded_names(entry):
                    source = imports.library_directory(name)
                    is_hidden = source in self and source not in self[: position + 1]
                    if is_hidden and not _is_used_by_pack(name):
                        imports.unload(name)


def _preloaded_names(directory: str) -> Iterator[str]:
    """Yields the modules and packages of a directory that have the names of preloaded ones."""
    try:
        entries = os.listdir(directory)
    except (OSError, ValueError):
        return
    for entry in entries:
        name = entry[:-3] if entry.endswith(".py") else entry
        if name in imports.preloaded and imports.is_module(directory, entry):
            yield name


def _is_used_by_pack(name: str) -> bool:
    """Returns `True` if the pack has already imported a library, so that a fresh interpreter would keep it too."""
    for user, module in list(sys.modules.items()):
        members = vars(module) if type(module) is ModuleType and user.partition(".")[0] not in imports.preloaded else {}
        file = members.get("__file__")
        if isinstance(file, str) and not file.startswith(imports.roots()):
            if any(_defining_module(value).partition(".")[0] == name for value in list(members.values())):
                return True
    return False


def _defining_module(value: object) -> str:
    if isinstance(value, ModuleType):
        return value.__name__
    return str((value if isinstance(value, (type, FunctionType)) else type(value)).__module__)
