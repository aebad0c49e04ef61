"""Runs the usages of one site, in namespaces of its own. Reads an `Order` as a line of JSON, and prints a line for each usage."""

from __future__ import annotations

import json
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, replace

from . import machine
from .families import all_usages
from .node import Node, RefusedError
from .observers import MAX_REASON_CHARACTERS
from .usage import Json, Observation, Usage, observed

MAX_CONCURRENT_USAGES = 6


@dataclass(frozen=True)
class Order:
    names: list[str]
    version: str
    directories: dict[str, str]


def observe(node: Node, usage: Usage) -> Observation:
    try:
        return usage.observe(node)
    except RefusedError as error:
        return observed(False, {"refused": error.status, "reason": error.reason[:MAX_REASON_CHARACTERS]})
    # Another release may answer in any way, and the other usages must still run.
    except Exception as error:
        return replace(observed(False, {"incomplete": repr(error)}), is_incomplete=True)


def files_of(usages: list[Usage]) -> dict[str, Json]:
    files = dict(usages[0].site.files)
    for usage in usages:
        for path, content in usage.files.items():
            if files.setdefault(path, content) != content:
                raise ValueError(f"{usage.name} and another usage have different contents for {path}")
    return files


def exit_with_parent() -> None:
    """The end of this process ends all others in its namespace."""
    os.read(sys.stdin.fileno(), 1)
    os._exit(1)


def main() -> None:
    order = Order(**json.loads(sys.stdin.readline()))
    threading.Thread(target=exit_with_parent, daemon=True).start()
    known = all_usages()
    usages = [known[name] for name in order.names]
    site = usages[0].site
    machine.enter(order.directories)
    node = Node(site, order.version)
    node.start(files_of(usages))
    with ThreadPoolExecutor(1 if site.is_serial else MAX_CONCURRENT_USAGES) as pool:
        for usage, observation in zip(usages, pool.map(lambda usage: observe(node, usage), usages)):
            print(json.dumps([usage.name, asdict(observation)]), flush=True)


if __name__ == "__main__":
    main()
