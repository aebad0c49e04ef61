"""Each module here is a family. Its function `usages` yields them, with names that begin with the module's."""

from __future__ import annotations

import functools
import importlib
import pkgutil

from ..usage import Site, Usage


class InvalidUsageError(ValueError):
    """A family yields a usage that can't be told from another."""


@functools.cache
def all_usages() -> dict[str, Usage]:
    usages: dict[str, Usage] = {}
    sites: dict[str, Site] = {}
    for module in pkgutil.iter_modules(__path__):
        for usage in importlib.import_module(f"{__name__}.{module.name}").usages():
            if usage.name in usages or not usage.name.startswith(f"{module.name}/") or len(usage.name.split()) != 1:
                raise InvalidUsageError(f"The name {usage.name!r} must be unique, begin with {module.name}/ and have no spaces.")
            if sites.setdefault(usage.site.name, usage.site) != usage.site:
                raise InvalidUsageError(f"Two sites have the name {usage.site.name}.")
            usages[usage.name] = usage
    return usages
