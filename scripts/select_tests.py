"""Chooses and builds test programs for scripts/test.sh.

A program can list its tests only once it is built, so the names are searched in the sources. That may select a program
too many, but none too few: `check` compares the search with the programs' own lists in each `make test`.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys

from changed_tests import git_files, program_of
from subjects import Module, read_subjects, table_problems, to_filter
from workspace import Workspace


def find(workspace: Workspace, patterns: list[str]) -> None:
    """Prints the programs that may have a test whose name contains one of the patterns."""
    selected = [target.id for target in workspace.targets if any(map(target.may_have, patterns))]
    if not selected:
        sys.exit(f"No test's name contains {' or '.join(patterns)}.")
    print(*selected)


def build(workspace: Workspace, programs: list[str]) -> None:
    """Prints nextest's description of the built programs."""
    selected = [target for target in workspace.targets if target.id in programs]
    starts_programs = any(target.starts_programs for target in selected)
    if starts_programs or any(target.package in ("gateway", "squall") for target in selected):
        subprocess.run(["scripts/build-web.sh"], stdout=sys.stderr, check=True)
    if starts_programs:
        tests = [f"--test={target.name}" for target in selected if target.kind == "test"]
        subprocess.run(["scripts/build-debug.sh", "--bins", *tests], stdout=sys.stderr, check=True)
    others = [f"--{target.kind}={target.name}" for target in selected if target.kind != "lib"]
    libraries = [f"--package={target.package}" for target in selected if target.kind == "lib"]
    command = ["cargo-nextest", "nextest", "list", "--locked", "--list-type=binaries-only", "--message-format=json"]
    first, *rest = (
        json.loads(subprocess.check_output(command + scope + chosen))
        for scope, chosen in [(["--workspace"], others), (["--lib", *workspace.all_features], libraries)]
        if chosen
    )
    for description in rest:
        first["rust-binaries"].update(description["rust-binaries"])
    json.dump(first, sys.stdout)


def features(selection: list[str]) -> set[str]:
    command = ["cargo", "tree", "--locked", "--prefix=none", "--format={p} {f}", *selection]
    return {line.removesuffix("(*)").strip() for line in subprocess.check_output(command, text=True).splitlines()}


def check(workspace: Workspace) -> None:
    """Reads nextest's list of all tests from standard input."""
    targets = {(target.package, target.kind, target.name): target for target in workspace.targets}
    tests = [
        (targets[suite["package-name"], suite["kind"], suite["binary-name"]], name)
        for suite in json.load(sys.stdin)["rust-suites"].values()
        for name in suite["testcases"]
    ]
    problems = [f"`make test ONLY=…` doesn't find {name} in {target.id}." for target, name in tests if not target.may_have(name)]
    modules = [Module(target.package, tuple(name.split("::")) if target.kind == "test" else ()) for target, name in tests]
    files = [file for file in git_files("ls-files") if not program_of(workspace, file)]
    problems += table_problems(read_subjects(), files, modules)
    differences = sorted(features(workspace.all_features) - features(["--workspace"]))
    problems += [f"tests/features/Cargo.toml must turn on more features than these: {line}" for line in differences]
    sys.exit("\n".join(problems) or 0)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("find", help="print the programs with tests of these names").add_argument("names", nargs="+")
    commands.add_parser("build", help="build these programs").add_argument("programs", nargs="+")
    commands.add_parser("check", help="check the search and the table of subjects against all tests")
    commands.add_parser("main-paths", help="print nextest's filter for the main paths of all subjects")
    arguments = parser.parse_args()
    try:
        match arguments.command:
            case "find":
                find(Workspace(), arguments.names)
            case "build":
                build(Workspace(), arguments.programs)
            case "check":
                check(Workspace())
            case "main-paths":
                print(to_filter(test for subject in read_subjects() for test in subject.main))
    except subprocess.CalledProcessError as error:
        sys.exit(error.returncode)
