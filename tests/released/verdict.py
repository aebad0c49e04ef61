"""Judges the JUnit results of one part: exactly the tests in exceptions.ini must fail, each in the way that it says."""

from __future__ import annotations

import argparse
import sys
from configparser import ConfigParser
from pathlib import Path
from xml.etree import ElementTree

from timeouts import accepts_any_timeout

EXCEPTIONS = Path(__file__).with_name("exceptions.ini")
PARTS = ("e2e", "sdk", "openapi")


def read_exceptions(text: str, part: str) -> dict[str, str]:
    """Returns the text that each excepted test of a part fails with. Its lines are alternatives."""
    parser = ConfigParser(interpolation=None)
    parser.read_string(text)
    exceptions = {}
    for section in parser.sections():
        owner, _, test = section.partition(" ")
        entry = parser[section]
        if owner not in PARTS or not entry.get("fails with") or not entry.get("corrects"):
            raise ValueError(f"[{section}] must begin with one of {PARTS}, and have `fails with` and `corrects`")
        if any(map(accepts_any_timeout, entry["fails with"].splitlines())):
            raise ValueError(f"[{section}] accepts any timeout")
        if owner == part:
            exceptions[test] = entry["fails with"]
    return exceptions


def read_results(directory: Path, part: str) -> dict[str, str | None]:
    """Returns the output of each test that failed, and `None` for each that passed."""
    results: dict[str, str | None] = {}
    for path in sorted(directory.glob("*.xml")):
        for case in ElementTree.parse(path).iter("testcase"):
            name = f"{case.attrib['classname']}.{case.attrib['name']}" if part == "sdk" else case.attrib["name"]
            if case.find("failure") is not None or case.find("error") is not None:
                results[name] = "".join(case.itertext())
            elif case.find("skipped") is None:
                results.setdefault(name, None)
    return results


def problems(results: dict[str, str | None], exceptions: dict[str, str], is_partial: bool = False) -> list[str]:
    found = [] if results else ["no test ran"]
    found += [f"broken: {name}" for name, output in results.items() if output is not None and name not in exceptions]
    for name, expected in exceptions.items():
        if name not in results:
            found += [] if is_partial else [f"excepted, but didn't run: {name}"]
        elif (output := results[name]) is None:
            found.append(f"excepted, but passes: {name}")
        elif not any(line in output for line in expected.splitlines() if line):
            found.append(f"excepted, but fails in another way: {name}")
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", choices=PARTS)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--partial", action="store_true", help="only some of the tests ran")
    arguments = parser.parse_args()
    results = read_results(arguments.directory, arguments.part)
    exceptions = read_exceptions(EXCEPTIONS.read_text(), arguments.part)
    if found := problems(results, exceptions, arguments.partial):
        sys.exit("\n".join([*found, "See tests/released/README.md."]))
    excepted = len(exceptions.keys() & results.keys())
    print(f"{len(results) - excepted} passed, {excepted} failed as {EXCEPTIONS.name} says")


if __name__ == "__main__":
    main()
