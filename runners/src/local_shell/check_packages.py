"""Fails unless this Python has the packages that a script lists. Arguments: the script's folder, and its requirements."""

import sys

# The working directory isn't on the script's import path.
sys.path[:] = filter(None, sys.path)

import importlib.metadata  # noqa: E402
import importlib.util  # noqa: E402
import json  # noqa: E402
import operator  # noqa: E402
import re  # noqa: E402
from typing import Any, List, Optional  # noqa: E402

COMPARISONS = {"==": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


def find_parser() -> Any:
    """Returns the class `Requirement` of the library `packaging`, if any copy of it is installed."""
    for package in ("packaging", "pip._vendor.packaging", "pkg_resources._vendor.packaging"):
        try:
            return importlib.import_module(package + ".requirements").Requirement
        except ImportError:
            continue
    return None


def installed(name: str) -> Optional[importlib.metadata.Distribution]:
    try:
        return importlib.metadata.distribution(name)
    except importlib.metadata.PackageNotFoundError:
        return None


def is_met(requirement: Any, extra: str = "") -> bool:
    if requirement.marker and not requirement.marker.evaluate({"extra": extra}):
        return True
    found = installed(requirement.name)
    if found is None:
        return False
    if requirement.url:
        return bool(json.loads(found.read_text("direct_url.json") or "{}").get("url") == requirement.url)
    optional = [type(requirement)(text) for text in found.requires or () if "extra" in text.partition(";")[2]]
    has_extras = all(is_met(other, name) for name in requirement.extras for other in optional)
    return has_extras and requirement.specifier.contains(found.version, prereleases=True)


def is_plain_requirement_met(text: str) -> bool:
    """Serves where `packaging` is missing. Knows only versions that consist of numbers, and fails for all else."""
    name, *clauses = re.split(r",|(?<=\w)(?=[<>=!~])", text.replace(" ", ""))
    found = installed(name)
    return found is not None and all(holds(found.version, clause) for clause in clauses)


def holds(version: str, clause: str) -> bool:
    sign, wanted = clause[: len(clause) - len(clause.lstrip("<>=!~"))], clause.lstrip("<>=!~")
    if sign == "~=":
        return holds(version, ">=" + wanted) and holds(version, "==%s.*" % wanted.rpartition(".")[0])
    if wanted.endswith(".*"):
        length = wanted.count(".")
        return bool(COMPARISONS[sign](numbers(version)[:length], numbers(wanted[:-2])[:length]))
    return bool(COMPARISONS[sign](numbers(version), numbers(wanted)))


def numbers(version: str) -> List[int]:
    parts = [int(part) for part in version.split(".")]
    return parts + [0] * (8 - len(parts))


def is_present(text: str, parser: Any) -> bool:
    try:
        # Any version will do for a bare name, so a module without metadata does too.
        if re.fullmatch(r"[\w-]+", text):
            return installed(text) is not None or importlib.util.find_spec(text.replace("-", "_")) is not None
        return is_met(parser(text)) if parser else is_plain_requirement_met(text)
    except (KeyError, ValueError, RecursionError):
        return False


def main() -> None:
    parser = find_parser()
    # Last, so that none of the pack's scripts is taken for a standard module.
    sys.path.append(sys.argv[1])
    missing = [text for text in sys.argv[2:] if not is_present(text, parser)]
    if missing:
        sys.exit("The node's Python lacks " + ", ".join(missing))


main()
