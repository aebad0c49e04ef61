"""Prints the report that ends a run of scripts/test.sh, and exits with 1 if the run failed.

The directory of the run has:

* `steps.tsv`: the name, exit status and seconds of each step;
* `NAME.xml`: results of tests in JUnit's format;
* `NAME.skipped`: the suite, name, missing prerequisite and remedy of tests that couldn't run, even if `NAME.xml` lists
  them as passed;
* `cpu.tsv`, optionally: the suite, name, user seconds and system seconds of each Rust test;
* `earlier-steps.tsv` and `earlier-tests.tsv` in a resumed run: the steps and Rust tests that had passed before it.
"""

from __future__ import annotations

import argparse
import enum
import sys
from collections import Counter, defaultdict
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

SLOWEST = 10
COSTLIEST_MODULES = 20
# For each test of `make test`.
MAX_CPU_SECONDS = 10
# A plain clone lacks this prerequisite. Tests report it only if `reference::folder` finds no directory of recordings.
RECORDINGS = "recordings of StackStorm"


class Outcome(enum.IntEnum):
    """Outcome of a test. Of several runs, such as with and without root, the highest one counts."""

    SKIPPED = 0
    PASSED = 1
    FAILED = 2


@dataclass
class Result:
    outcome: Outcome
    seconds: float = 0
    reason: str = ""
    is_required: bool = True


def rows(path: Path) -> list[list[str]]:
    return [line.split("\t") for line in path.read_text().splitlines()] if path.exists() else []


def read_run(directory: Path, run: str) -> dict[str, Result]:
    results: dict[str, Result] = {}
    for suite, test, missing, remedy in rows(directory / f"{run}.skipped"):
        name, is_required = f"{suite} {test}", missing != RECORDINGS
        if is_required or name not in results:
            results[name] = Result(Outcome.SKIPPED, reason=f"for lack of {missing}: {remedy}", is_required=is_required)
    junit = directory / f"{run}.xml"
    seen: Counter[str] = Counter()
    for case in ElementTree.parse(junit).iter("testcase") if junit.exists() else ():
        name, seconds = f"{case.get('classname')} {case.get('name')}", float(case.get("time", 0))
        seen[name] += 1
        if seen[name] > 1:
            name += f" ({seen[name]})"
        skipped = case.find("skipped")
        if case.find("failure") is not None or case.find("error") is not None:
            results[name] = Result(Outcome.FAILED, seconds)
        elif skipped is not None:
            results.setdefault(name, Result(Outcome.SKIPPED, reason=f"({skipped.get('message', 'no reason given')})"))
        else:
            results.setdefault(name, Result(Outcome.PASSED, seconds))
    return results


def read(directory: Path) -> dict[str, Result]:
    results: dict[str, Result] = {}
    for run in sorted({path.stem for path in directory.iterdir()}):
        for name, result in read_run(directory, run).items():
            if name not in results or result.outcome >= results[name].outcome:
                results[name] = result
    return results


def section(title: str, lines: list[str]) -> None:
    if lines:
        print(f"\n== {title}", *lines, sep="\n")


def read_cpu(directory: Path) -> dict[str, float]:
    """Returns the seconds of CPU time of each Rust test's last run."""
    seconds = {}
    for row in rows(directory / "cpu.tsv"):
        try:
            suite, test, user, system, *_ = row
            seconds[f"{suite} {test}"] = float(user) + float(system)
        except ValueError:
            print(f"cpu.tsv: ignoring the malformed row {row}", file=sys.stderr)
    return seconds


def report_costly_tests(cpu: dict[str, float]) -> None:
    costly = sorted(((seconds, name) for name, seconds in cpu.items() if seconds > MAX_CPU_SECONDS), reverse=True)
    title = f"Tests with more than {MAX_CPU_SECONDS} s of CPU time: make them smaller, or move them to a long suite"
    section(title, [f"{seconds:6.1f} s  {name}" for seconds, name in costly])


def report_modules(directory: Path, cpu: dict[str, float]) -> None:
    """Prints the top-level test modules that took the most CPU time, and lists all of them in a file."""
    modules: dict[str, list[float]] = defaultdict(list)
    for name, seconds in cpu.items():
        suite, _, test = name.partition(" ")
        module, separator, _name = test.partition("::")
        modules[f"{suite} {module}" if separator else suite].append(seconds)
    if not modules:
        return
    ranked = sorted(modules.items(), key=lambda entry: -sum(entry[1]))
    lines = [f"{sum(times):6.1f} s {len(times):4} tests  {module}" for module, times in ranked]
    listing = directory / "cpu-by-module.txt"
    listing.write_text("\n".join(lines) + "\n")
    total = sum(sum(times) for times in modules.values())
    section(f"CPU time of test modules: {total:.0f} s in total, all listed in {listing}", lines[:COSTLIEST_MODULES])


def report(directory: Path, allows_skips: bool, names_costly_tests: bool = False) -> bool:
    """Prints the report, and returns `True` if the run succeeded."""
    steps, results = rows(directory / "steps.tsv"), read(directory)
    section("Steps", [f"{seconds:>6} s  {name}" for name, _, seconds in steps])
    cpu = read_cpu(directory)
    report_modules(directory, cpu)
    if names_costly_tests:
        report_costly_tests(cpu)
    ran = [(result.seconds, name) for name, result in results.items() if result.outcome != Outcome.SKIPPED]
    section("Slowest tests", [f"{seconds:6.1f} s  {name}" for seconds, name in sorted(ran, reverse=True)[:SLOWEST]])

    skipped = defaultdict(list)
    for name, result in sorted(results.items()):
        if result.outcome == Outcome.SKIPPED:
            skipped[result.reason].append(name)
    listing = directory / "skipped.txt"
    listing.write_text("".join(f"{name} {reason}\n" for reason, names in skipped.items() for name in names))
    section(f"Skipped tests, named in {listing}", [f"{len(names):6} {reason}" for reason, names in skipped.items()])

    if (directory / "earlier-tests.tsv").exists():
        earlier = {name for name, *_ in rows(directory / "earlier-steps.tsv")} - {name for name, *_ in steps}
        tests = f"{len(rows(directory / 'earlier-tests.tsv'))} Rust tests"
        section("Resumed: these passed earlier on the same files, and didn't run again", [*sorted(earlier), tests])

    failures = [f"step: {name}" for name, status, _ in steps if status != "0"]
    failures += [f"test: {name}" for name, result in results.items() if result.outcome == Outcome.FAILED]
    if not allows_skips:
        required = [name for names in skipped.values() for name in names if results[name].is_required]
        failures += [f"skipped despite SQUALL_TEST_NO_SKIPS: {name}" for name in required]
    section("FAILED", failures)

    if results:
        counts = Counter(result.outcome for result in results.values())
        print(f"\n{counts[Outcome.PASSED]} passed, {counts[Outcome.FAILED]} failed, {counts[Outcome.SKIPPED]} skipped")
    return not failures


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--no-skips", action="store_true", help="fail if a test was skipped, except for lack of recordings")
    parser.add_argument("--name-costly-tests", action="store_true", help="name the tests that cost too much for `make test`")
    arguments = parser.parse_args()
    sys.exit(0 if report(arguments.directory, not arguments.no_skips, arguments.name_costly_tests) else 1)
