"""Restart of the interpreter for variables that only take effect at the start of a process: `LD_…` for the loader and
`PYTHON…` for the interpreter.

A request that sets one is handled by a new interpreter in the same process, with the same process id and descriptors.
So is that of a pack which replaces a preloaded library.
"""

import os
import sys
from typing import Dict, NoReturn, Optional

from squall_host import imports

__all__ = ["is_needed", "restart"]

# Descriptor of the control socket in an interpreter that handles a single request.
CONTROL_FD = 3

# PYTHONPATH doesn't count: `child` sets up the import path itself, and with the variable, modules of the pack would
# precede the interpreter's own.
_PREFIXES = ("LD_", "PYTHON")

_MEMORY_DIRECTORY = "/dev/shm"

Variables = Dict[str, Optional[str]]


def is_needed(variables: Variables) -> bool:
    """Returns `True` if one of the variables would have no effect without a restart."""
    for name, value in variables.items():
        if name.startswith(_PREFIXES) and name != "PYTHONPATH" and os.environ.get(name) != value:
            return True
    return False


def restart(control: int, request: bytes, variables: Variables) -> NoReturn:
    """Starts the interpreter with the variables, and passes on the request that has already been read. Does not return.
    """
    if control != CONTROL_FD:
        os.dup2(control, CONTROL_FD)
    os.set_inheritable(CONTROL_FD, True)
    kept = _anonymous_file()
    with open(kept, "wb", closefd=False) as file:
        file.write(request)
    os.lseek(kept, 0, os.SEEK_SET)
    environment = dict(os.environ)
    for name, value in _early(variables).items():
        environment.pop(name, None)
        if value is not None:
            environment[name] = value
    program = os.path.join(os.path.dirname(os.path.abspath(__file__)), "__main__.py")
    base = ["--base-packages=" + imports.base_packages] if imports.base_packages else []
    arguments = [sys.executable, "-u", "-X", "utf8", program, *base, "once", str(kept)]
    os.execve(sys.executable, arguments, environment)


def _anonymous_file() -> int:
    """Returns an inheritable descriptor of a new file without a name. It is in memory if possible, because requests
    contain secrets.
    """
    try:
        return os.memfd_create("request", 0)
    except (AttributeError, OSError):
        # Python was built against a glibc before 2.27, or the kernel rejects the call.
        import tempfile

    is_in_memory = os.access(_MEMORY_DIRECTORY, os.W_OK)
    with tempfile.TemporaryFile(dir=_MEMORY_DIRECTORY if is_in_memory else None) as file:
        fd = os.dup(file.fileno())
    os.set_inheritable(fd, True)
    return fd


def _early(variables: Variables) -> Variables:
    names = (name for name in variables if name.startswith(_PREFIXES) and name != "PYTHONPATH")
    return {name: variables[name] for name in names}
