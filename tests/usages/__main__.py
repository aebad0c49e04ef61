"""Checks or records usages. scripts/usages.sh runs this."""

from __future__ import annotations

import argparse
import os
import sys
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NoReturn

from . import recordings
from .comparison import EXCEPTIONS, InvalidExceptionsError, problems, promised, read_changes, recording_problems
from .families import InvalidUsageError, all_usages
from .releases import releases
from .runner import missing_requirement, run_usages, version_of
from .upgrade_notes import read_notes
from .usage import Usage, one_in

# The sample has the essential usages, and one in this many of the others.
SAMPLE_DIVISOR = 8


def select(patterns: list[str]) -> list[Usage]:
    try:
        usages = all_usages()
    except InvalidUsageError as error:
        sys.exit(str(error))
    chosen = {} if patterns else usages
    for pattern in patterns:
        found = {name: usage for name, usage in usages.items() if fnmatchcase(name, pattern) or fnmatchcase(name, f"{pattern}/*")}
        if not found:
            sys.exit(f"No usage matches {pattern}.")
        chosen |= found
    return list(chosen.values())


def record(programs: Path, usages: list[Usage], is_missing_only: bool) -> None:
    release = version_of(programs)
    if release not in releases():
        sys.exit(f"{programs} has {release}, which isn't among the releases in CHANGELOG.md.")
    earlier = recordings.read()
    results = run_usages(programs, [it for it in usages if not (is_missing_only and release in earlier.get(it.name, {}))])
    known = all_usages()
    recorded = {name: found for name, found in recordings.read().items() if name in known}
    for name, observation in results.items():
        if not observation.is_incomplete:
            recorded.setdefault(name, {})[release] = observation
    recordings.write(recorded)
    print(f"{sum(found.works for found in results.values())} of {len(results)} usages work on {release}")
    if incomplete := [f"not recorded: {name}: {found.text}" for name, found in results.items() if found.is_incomplete]:
        sys.exit("\n".join(incomplete))


def reject(found: list[str]) -> NoReturn:
    count = "1 problem" if len(found) == 1 else f"{len(found)} problems"
    sys.exit("\n".join([*found, f"The check found {count}. See tests/usages/README.md."]))


def check(programs: Path, usages: list[Usage]) -> None:
    try:
        changes = read_changes(EXCEPTIONS.read_text(), read_notes())
    except InvalidExceptionsError as error:
        reject(str(error).splitlines())
    known, recorded = all_usages(), recordings.read()
    names = {usage.name for usage in usages}
    names |= {change.unchanged for change in changes if any(change.affects(name, recorded) for name in names)}
    protected = [usage for name, usage in known.items() if name in names and (usage.must_work or promised(recorded, name))]
    required = {usage.name for usage in protected if usage.must_work}
    results = run_usages(programs, protected)
    if found := [*recording_problems(known, recorded, releases()), *problems(results, recorded, changes, required)]:
        reject(found)
    excepted = sum(any(change.affects(name, recorded) for change in changes) for name in results)
    print(f"{len(results) - excepted} usages are unchanged, and {excepted} have changed as {EXCEPTIONS.name} says.")
    print(f"{len(names) - len(results)} didn't run, because they work on no release.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=["check", "sample", "show", "record", "record-missing"])
    parser.add_argument("programs", type=Path)
    parser.add_argument("patterns", nargs="*")
    arguments = parser.parse_args()
    command, programs, usages = arguments.command, arguments.programs.resolve(), select(arguments.patterns)
    if missing := missing_requirement():
        if command != "sample" or "SQUALL_TEST_NO_SKIPS" in os.environ:
            sys.exit(f"The usages need {missing}.")
        print(f"SKIPPED: the usages need {missing}.")
    elif command == "show":
        for name, found in sorted(run_usages(programs, usages).items()):
            print(name, "works" if found.works else "fails", found.text, sep="\t")
    elif command == "sample":
        check(programs, [usage for usage in usages if usage.is_essential or one_in(SAMPLE_DIVISOR, "sample", usage.name)])
    elif command == "check":
        check(programs, usages)
    else:
        record(programs, usages, command == "record-missing")


main()
