"""Recognition of a script that was given the runner `python-script`, before importing it does the script's work."""

import os
import sys
from types import CodeType
from typing import Any, Iterator, List

ADVICE = (
    "The runner python-script needs a class with a run method. To run a plain script, set runner_type: local-shell-script, "
    "and start the file with #!/usr/bin/env python3.\n"
)

# The flag of code that belongs to a function, as opposed to the body of a class.
_CO_NEWLOCALS = 0x2

# Names with which a file can get a class without a `class` statement.
_GENERATORS = frozenset(
    "type types abc dataclasses namedtuple eval exec globals locals vars setattr getattr modules importlib imp runpy pickle "
    "__import__ __module__ __class__".split()
)
# Names with which a script can end its process while it is imported. With status 0, the execution succeeds.
_EXITS = frozenset("exit _exit quit SystemExit unittest".split())


def is_plain_script(code: CodeType, path: str) -> bool:
    """Returns `True` if importing the file can lead neither to a class nor to an exit. In doubt, returns `False`."""
    if _has_class(code) or not path.endswith(".py"):
        return False
    if any(name in _GENERATORS or name in _EXITS or name.startswith(("execl", "execv")) for name in _names(code)):
        return False
    # Unlike `ast`, this module is built in, so no file of a pack can hide it.
    import _ast

    with open(path, "rb") as file:
        tree: Any = compile(file.read(), path, "exec", _ast.PyCF_ONLY_AST, dont_inherit=True)
    if any(isinstance(statement, _ast.Raise) for statement in tree.body):
        # The file's own error says more.
        return False
    pending: List[Any] = [tree]
    while pending:
        node = pending.pop()
        if isinstance(node, _ast.Import) and not all(_is_standard(alias.name, path) for alias in node.names):
            return False
        if isinstance(node, _ast.ImportFrom) and not _is_standard(node.module or "", path):
            return False
        pending.extend(node if isinstance(node, list) else vars(node).values() if isinstance(node, _ast.AST) else ())
    return True


def _has_class(code: CodeType) -> bool:
    blocks = (constant for constant in code.co_consts if isinstance(constant, CodeType))
    return any(not block.co_flags & _CO_NEWLOCALS or _has_class(block) for block in blocks)


def _names(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names(constant)


def _is_standard(module: str, path: str) -> bool:
    """Returns `True` for a module of the standard library. Any other module may generate a class, or exit."""
    name = module.partition(".")[0]
    beside = os.path.join(os.path.dirname(path), name)
    # Python lists its standard library since 3.10.
    standard = getattr(sys, "stdlib_module_names", sys.builtin_module_names)
    return name in standard and not os.path.isdir(beside) and not os.path.exists(beside + ".py")
