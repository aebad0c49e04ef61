"""Builds only the programs that have tests with certain names.

A program can list its tests only once it is built, so the names are searched in the sources. That may select a program
too many, but none too few: `check` compares the search with the programs' own lists in each `make test`.
"""

from __future__ import annotations

import argparse
import json
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

MODULE = re.compile(r"\bmod (\w+)")
PATH = re.compile(r'#\[path = "(.+?)"')
TEST = re.compile(r"#\[(?:\w+::)?test\b.*?\bfn (\w+)", re.DOTALL)
MACRO_DEFINITION = re.compile(r"^macro_rules! (\w+) \{.*?^\}", re.DOTALL | re.MULTILINE)
STARTS_PROGRAM = re.compile(r'\be2e::|\bbinary\("')
WORD = re.compile(r"\w+")


@dataclass(frozen=True)
class Target:
    package: str
    kind: str
    name: str
    # Every word that may be a part of a test's name.
    words: str
    starts_programs: bool

    def may_have(self, pattern: str) -> bool:
        return all(part in self.words for part in WORD.findall(pattern))


class Workspace:
    def __init__(self) -> None:
        metadata = subprocess.check_output(["cargo", "metadata", "--format-version=1", "--locked", "--no-deps"])
        packages = json.loads(metadata)["packages"]
        found = [
            (package["name"], target, read_sources(Path(target["src_path"])))
            for package in packages
            for target in package["targets"]
            if target["kind"] != ["custom-build"]
        ]
        macros: dict[str, str] = {}
        for definition in (match for *_, code in found for match in MACRO_DEFINITION.finditer(code)):
            if "test" in definition[0]:
                macros[definition[1]] = macros.get(definition[1], "") + definition[0]
        self.targets = [
            Target(package, target["kind"][0], target["name"], words(code, macros), bool(STARTS_PROGRAM.search(code)))
            for package, target, code in found
            if target["test"]
        ]
        libraries = {package for package, target, _ in found if target["kind"][0] in ("lib", "proc-macro")}
        # `--workspace --lib` builds the tests of all libraries. These packages have none, but turn on the same features.
        self.all_features = [f"--package={package['name']}" for package in packages if package["name"] not in libraries]


def read_sources(root: Path) -> str:
    """Returns the code of a target: its root, and the files of the modules that the root declares."""
    code = root.read_text()
    if root.name in ("lib.rs", "main.rs") and "#[path" not in code:
        texts = {file: file.read_text() for file in root.parent.rglob("*.rs")}
        elsewhere = [file.parent / path for file, text in texts.items() for path in PATH.findall(text)]
        return "\n".join([*texts.values(), *(read_sources(file) for file in elsewhere if file.is_file())])
    names = MODULE.findall(code) + [path.removesuffix(".rs") for path in PATH.findall(code)]
    places = [root.parent / name.removesuffix("/mod") for name in names]
    files = [file for place in places for file in [place.with_suffix(".rs"), *place.rglob("*.rs")] if file.is_file()]
    return "\n".join([code, *(file.read_text() for file in files)])


def words(code: str, macros: dict[str, str]) -> str:
    found = MODULE.findall(code) + TEST.findall(code)
    for name, definition in macros.items():
        for call in re.findall(rf"{name}! ?(?:\(.*?\);|\{{.*?\n\}})", code, re.DOTALL):
            found += WORD.findall(call + definition)
    return " ".join(set(found))


def build(workspace: Workspace, patterns: list[str]) -> None:
    """Prints nextest's description of the built programs."""
    selected = [target for target in workspace.targets if any(map(target.may_have, patterns))]
    if not selected:
        sys.exit(f"No test's name contains {' or '.join(patterns)}.")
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
    problems = [
        f"`make test ONLY=…` doesn't find {name} in {suite['binary-id']}."
        for suite in json.load(sys.stdin)["rust-suites"].values()
        for name in suite["testcases"]
        if not targets[suite["package-name"], suite["kind"], suite["binary-name"]].may_have(name)
    ]
    differences = sorted(features(workspace.all_features) - features(["--workspace"]))
    problems += [f"tests/features/Cargo.toml must turn on more features than these: {line}" for line in differences]
    sys.exit("\n".join(problems) or 0)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=["build", "check"])
    parser.add_argument("names", nargs="*", help="parts of the names of tests")
    arguments = parser.parse_args()
    try:
        if arguments.command == "build":
            build(Workspace(), arguments.names)
        else:
            check(Workspace())
    except subprocess.CalledProcessError as error:
        sys.exit(error.returncode)
