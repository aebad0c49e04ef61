"""The crates of the workspace and their test programs, as far as Cargo and the sources tell without a build."""

from __future__ import annotations

import json
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

MODULE = re.compile(r"\bmod (\w+)")
PATH = re.compile(r'#\[path = "(.+?)"')
TEST = re.compile(r"#\[(?:\w+::)?test\b.*?\bfn (\w+)", re.DOTALL)
MACRO_DEFINITION = re.compile(r"^macro_rules! (\w+) \{.*?^\}", re.DOTALL | re.MULTILINE)
STARTS_PROGRAM = re.compile(r'\be2e::|\bbinary\("')
WORD = re.compile(r"\w+")


@dataclass(frozen=True)
class Crate:
    name: str
    folder: PurePosixPath
    dependencies: set[str]
    test_dependencies: set[str]


@dataclass(frozen=True)
class Target:
    """A test program. Its kind is `test` for integration tests, and otherwise that of the code with the unit tests."""

    package: str
    kind: str
    name: str
    root: PurePosixPath
    # Every word that may be a part of a test's name.
    words: str
    starts_programs: bool

    @property
    def id(self) -> str:
        return f"{self.package}/{self.kind}/{self.name}"

    def may_have(self, pattern: str) -> bool:
        return all(part in self.words for part in WORD.findall(pattern))


class Workspace:
    def __init__(self) -> None:
        metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--format-version=1", "--locked", "--no-deps"]))
        packages = metadata["packages"]

        def relative(path: str) -> PurePosixPath:
            return PurePosixPath(path).relative_to(metadata["workspace_root"])

        self.crates = [
            Crate(
                package["name"],
                relative(package["manifest_path"]).parent,
                {dependency["name"] for dependency in package["dependencies"] if dependency["kind"] != "dev"},
                {dependency["name"] for dependency in package["dependencies"] if dependency["kind"] == "dev"},
            )
            for package in packages
        ]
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
            Target(
                package,
                target["kind"][0],
                target["name"],
                relative(target["src_path"]),
                words(code, macros),
                bool(STARTS_PROGRAM.search(code)),
            )
            for package, target, code in found
            if target["test"]
        ]
        libraries = {package for package, target, _ in found if target["kind"][0] in ("lib", "proc-macro")}
        # `--workspace --lib` builds the tests of all libraries. These packages have none, but turn on the same features.
        self.all_features = [f"--package={package['name']}" for package in packages if package["name"] not in libraries]

    def dependents(self, packages: set[str]) -> set[str]:
        """Returns the other crates whose code or tests are compiled with one of these."""
        affected = set(packages)
        while more := {crate.name for crate in self.crates if crate.dependencies & affected} - affected:
            affected |= more
        return (affected | {crate.name for crate in self.crates if crate.test_dependencies & affected}) - packages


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
