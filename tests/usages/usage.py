"""The types in which families describe their usages."""

from __future__ import annotations

import json
import re
import zlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .node import Node

Json = Any
# Contents by path. A relative path starts in the node's directory of packs. A value that isn't text is written as JSON.
Files = Mapping[str, Json]
FIRST_RELEASE = "0.4.0"
ID = re.compile(r"\b[0-9a-f]{24}\b")
TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z| UTC)?")


@dataclass(frozen=True)
class Observation:
    """The result of a usage, as its user sees it."""

    # Set if the usage did what its user meant, which can be to report a failure. Only such a result must stay.
    works: bool
    # One line of JSON, without IDs and times.
    text: str
    # Set if a wait reached its deadline, or the usage raised an error. No listed exception can accept such a result.
    is_incomplete: bool = False


def observed(works: bool, result: Json) -> Observation:
    text = json.dumps(result, ensure_ascii=False, sort_keys=True)
    return Observation(works, TIME.sub("TIME", ID.sub("ID", text)))


Observer = Callable[["Node"], Observation]


@dataclass(frozen=True)
class Site:
    """A node with its machine, which the usages that name it share."""

    name: str
    environment: Mapping[str, str] = field(default_factory=dict)
    files: Files = field(default_factory=dict)
    # Run before the node starts, and after it has registered its packs.
    before_start: tuple[Callable[[Node], object], ...] = ()
    after_start: tuple[Callable[[Node], object], ...] = ()
    # Set if each usage changes something that the others would notice.
    is_serial: bool = False


@dataclass(frozen=True)
class Usage:
    # `FAMILY/…`
    name: str
    site: Site
    observe: Observer
    files: Files = field(default_factory=dict)
    # The first release with the features that it uses.
    since: str = FIRST_RELEASE
    # Set if it is part of the sample whatever its name.
    is_essential: bool = False
    # Set if it must work even where no recording does, as when it broke before the first recorded release.
    must_work: bool = False


def one_in(count: int, *names: str) -> bool:
    """Thins out combinations. The choice depends only on the names, so adding a combination changes no other."""
    return zlib.crc32("/".join(names).encode()) // 7 % count == 0


def identifier(*names: str) -> str:
    """Returns a name for a pack, an action or a file."""
    return re.sub(r"[^a-z0-9]+", "_", "_".join(names).lower())


def is_at_least(version: str, release: str) -> bool:
    return [*map(int, version.split("."))] >= [*map(int, release.split("."))]
