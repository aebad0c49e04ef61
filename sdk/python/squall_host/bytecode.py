"""Program that writes the bytecode of a directory tree into `__pycache__`, for actions whose user may not write there.

It runs as root on files that others may change meanwhile. So, unlike `compileall`, it follows no links, and gives the
bytecode the owner and permissions of its source. It runs none of the code. The bytecode has a hash of its source, which
Python checks at each import, so even a change that keeps a file's size and time applies at once.
"""

import contextlib
import errno
import marshal
import os
import resource
import stat
import sys
from importlib.util import MAGIC_NUMBER, source_hash
from typing import Tuple

CACHE = "__pycache__"
# Flags in the header of bytecode (PEP 552).
CHECKED_HASH = (0b11).to_bytes(4, "little")

MAX_SOURCE_BYTES = 4 << 20
MAX_MEMORY_BYTES = 1 << 30


def compile_tree(root: str) -> None:
    """Compiles the files whose bytecode is missing or outdated, and skips those for which that is impossible."""
    for path, directories, names, directory in os.fwalk(root):
        directories[:] = [name for name in directories if _has_modules(os.path.join(path, name))]
        for name in names:
            if name.endswith(".py"):
                # The action that imports an invalid file reports the error.
                with contextlib.suppress(OSError, SyntaxError, ValueError, RecursionError, MemoryError):
                    _compile_file(directory, path, name)


def _has_modules(directory: str) -> bool:
    """Returns `False` for a folder whose Python files may be data, such as templates. Actions list and copy these."""
    return os.path.basename(directory) == "lib" or os.path.lexists(os.path.join(directory, "__init__.py"))


def _compile_file(directory: int, path: str, name: str) -> None:
    source, status = _read(directory, name, MAX_SOURCE_BYTES + 1)
    if len(source) > MAX_SOURCE_BYTES:
        return
    header = MAGIC_NUMBER + CHECKED_HASH + source_hash(source)
    target = "%s.%s.pyc" % (name[: -len(".py")], sys.implementation.cache_tag)
    cache = _open_cache(directory)
    try:
        with contextlib.suppress(OSError):
            found, cached = _read(cache, target, len(header))
            if found == header and _access(cached) == _access(status):
                return
        code = compile(source, os.path.join(path, name), "exec", dont_inherit=True)
        _replace(cache, target, header + marshal.dumps(code), status)
    finally:
        os.close(cache)


def _read(directory: int, name: str, size: int) -> Tuple[bytes, os.stat_result]:
    """Returns the beginning and the status of a regular file."""
    flags = os.O_NOFOLLOW | os.O_NONBLOCK | os.O_NOCTTY
    with open(name, "rb", opener=lambda path, mode: os.open(path, mode | flags, dir_fd=directory)) as file:
        status = os.fstat(file.fileno())
        if not stat.S_ISREG(status.st_mode):
            raise OSError(errno.EINVAL, "not a regular file", name)
        return file.read(size), status


def _access(status: os.stat_result) -> Tuple[int, int, int]:
    return status.st_uid, status.st_gid, status.st_mode & 0o666


def _open_cache(directory: int) -> int:
    """Opens the directory for bytecode. A new one gets the owner and permissions of its parent."""
    parent = os.fstat(directory)
    own_user, own_group = os.geteuid(), os.getegid()
    # Changing the owner afterwards could hit another directory that was moved into its place.
    try:
        os.setegid(parent.st_gid)
        os.seteuid(parent.st_uid)
        with contextlib.suppress(FileExistsError):
            os.mkdir(CACHE, stat.S_IMODE(parent.st_mode), dir_fd=directory)
    finally:
        os.seteuid(own_user)
        os.setegid(own_group)
    return os.open(CACHE, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=directory)


def _replace(cache: int, name: str, data: bytes, source: os.stat_result) -> None:
    """Writes a file, which appears under its name only when it is complete."""
    user, group, mode = _access(source)
    draft = "%s.%s" % (name, os.urandom(8).hex())
    fd = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=cache)
    try:
        with open(fd, "wb") as file:
            os.fchown(fd, user, group)
            os.fchmod(fd, mode)
            file.write(data)
        os.replace(draft, name, src_dir_fd=cache, dst_dir_fd=cache)
    except OSError:
        os.unlink(draft, dir_fd=cache)
        raise


if __name__ == "__main__":
    # The node may have a lower limit.
    with contextlib.suppress(ValueError):
        resource.setrlimit(resource.RLIMIT_AS, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
    os.umask(0)
    compile_tree(sys.argv[1])
