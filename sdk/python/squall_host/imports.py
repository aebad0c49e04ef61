"""Preloading of modules that actions import, so that they are not imported again by each action.

An action reports the modules that it had to import (`report`). After a second such report, the warm interpreter forks a
successor, which imports them (`load`) and forks the following actions. Only modules of the standard library, the SDK
and the interpreter's installed packages are preloaded. Those of packs are not, because their files may change at any
time. Modules whose import has side effects (threads, open files, signal handlers, environment variables, log handlers)
are excluded.
"""

# The modules `signal` and `socket` add enums and classes to these, which would make each fork more expensive.
import _signal as signal
import _socket as socket
import functools
import importlib
import importlib.util
import itertools
import json
import logging
import os
import sys
import sysconfig
import warnings
from typing import Any, FrozenSet, Iterable, List, Optional, Set, Tuple

# Limits of the datagram with the names. Longer lists are truncated.
MAX_NAMES = 4000
MAX_BYTES = 150000

# Top-level names of the preloaded modules.
preloaded: Set[str] = set()

# Directory of the base packages, which packs use without requiring them, if it exists.
base_packages: Optional[str] = None


def offer_distutils() -> None:
    """Makes `distutils` available, which Python lacks since 3.12. setuptools contains it, but enables it only in its
    own virtualenv.
    """
    if importlib.util.find_spec("distutils") is None and importlib.util.find_spec("_distutils_hack") is not None:
        importlib.import_module("_distutils_hack").add_shim()


@functools.lru_cache(maxsize=None)
def roots() -> Tuple[str, ...]:
    """Returns the directories whose modules may be preloaded, each with a trailing slash."""
    paths = sysconfig.get_paths()
    found = {paths.get(name) for name in ("stdlib", "platstdlib", "purelib", "platlib")}
    found.add(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
    found.add(base_packages)
    return tuple({os.path.realpath(path) + "/" for path in found if path} | {path + "/" for path in found if path})


def fresh(known: FrozenSet[str]) -> List[str]:
    """Returns the names of modules that may be preloaded and were loaded after those in `known`, in the order of their
    first import. Misses some if known modules were removed.
    """
    # Looks only at the end of the table. Whatever Python looks at gets another reference count, which copies the page
    # that this process shares with the warm interpreter.
    latest = list(itertools.islice(reversed(sys.modules), max(len(sys.modules) - len(known), 0)))
    allowed = roots()
    names = []
    for name in reversed(latest):
        if name in known or name == "__main__":
            continue
        origin = getattr(getattr(sys.modules.get(name), "__spec__", None), "origin", None)
        if origin in ("built-in", "frozen") or (isinstance(origin, str) and origin.startswith(allowed)):
            names.append(name)
    return names[:MAX_NAMES]


def datagram_pipe() -> Tuple[int, int]:
    """Creates a pipe that keeps messages apart. Returns its reading and writing end, neither of which blocks."""
    ends = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
    for end in ends:
        end.setblocking(False)
    return ends[0].detach(), ends[1].detach()


def report(fd: int, known: FrozenSet[str]) -> None:
    """Sends the names of newly imported modules to the interpreter that forked this process."""
    names = fresh(known)
    if not names:
        return
    data = json.dumps(names).encode()
    if len(data) > MAX_BYTES:
        return
    try:
        os.write(fd, data)
    except OSError:
        # Errors are ignored, because a later action reports the modules again.
        pass


def load(names: Iterable[str]) -> Optional[str]:
    """Imports modules. Returns the top-level name of the first one whose import has side effects, or `None`."""
    path, show = list(sys.path), warnings.showwarning
    # Warnings of libraries are for the packs that import them, not for the node's log.
    warnings.showwarning = lambda *_, **__: None
    try:
        return _load(names)
    finally:
        warnings.showwarning = show
        sys.path[:] = path


def _load(names: Iterable[str]) -> Optional[str]:
    before = _traces()
    for name in names:
        try:
            importlib.import_module(name)
        except Exception:
            # Some modules can only be imported in certain situations.
            continue
        top = name.partition(".")[0]
        if _traces() != before:
            return top
        preloaded.add(top)
    return None


def _traces() -> Tuple[Any, ...]:
    """Returns the state of the process that an import must not change."""
    handlers = [signal.getsignal(number) for number in signal.valid_signals()]
    root = logging.getLogger()
    return (
        len(os.listdir("/proc/self/task")),
        sorted(os.listdir("/proc/self/fd")),
        handlers,
        dict(os.environ),
        (root.level, list(root.handlers)),
        os.getcwd(),
        socket.getdefaulttimeout(),
    )


def give_way(directories: Iterable[str]) -> bool:
    """Unloads preloaded modules that a pack replaces by its own in one of the directories. Returns `True` if one is an
    installed library, which other preloaded ones may have imported.
    """
    is_library = False
    for directory in directories:
        try:
            entries = os.listdir(directory)
        except OSError:
            continue
        own = (directory + "/", os.path.realpath(directory) + "/")
        for entry in entries:
            top = entry[:-3] if entry.endswith(".py") else entry
            if top in preloaded and not _is_loaded_from(top, own):
                is_library |= is_module(directory, entry) and library_directory(top) is not None
                unload(top)
    return is_library


def is_module(directory: str, entry: str) -> bool:
    """Returns `True` if the entry of a directory is a Python file or a regular package."""
    return entry.endswith(".py") or os.path.isfile(os.path.join(directory, entry, "__init__.py"))


def library_directory(top: str) -> Optional[str]:
    """Returns the entry of the import path from which a module was loaded, or `None` for the standard library."""
    spec = getattr(sys.modules.get(top), "__spec__", None)
    if spec is None or not spec.has_location:
        return None
    directory: str = os.path.dirname(spec.origin)
    if spec.submodule_search_locations:
        directory = os.path.dirname(directory)
    return None if directory == os.path.dirname(os.__file__) or directory.endswith("/lib-dynload") else directory


def unload(top: str) -> None:
    """Removes a preloaded module with its submodules, so that the next import searches for it."""
    preloaded.discard(top)
    for name in [name for name in sys.modules if name == top or name.startswith(top + ".")]:
        del sys.modules[name]


def _is_loaded_from(name: str, directories: Tuple[str, ...]) -> bool:
    """Returns `True` if a module's file is below one of the directories, which end with a slash."""
    origin = getattr(getattr(sys.modules.get(name), "__spec__", None), "origin", None)
    return isinstance(origin, str) and origin.startswith(directories)


def before_fork() -> None:
    """Looks up what every forked process would have to look up, which takes longer than most actions."""
    roots()
    # No finder has this module, so each one reads all of its directories.
    importlib.util.find_spec("squall_absent")


def after_fork() -> None:
    """Resets state that forked processes must not share."""
    random = sys.modules.get("numpy.random")
    if random is not None and hasattr(random, "seed"):
        random.seed()
