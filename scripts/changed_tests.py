"""Chooses the tests that the work since a commit can have broken, for `make test-changed`.

It explains the choice on standard error, and prints three lines for scripts/test.sh: the further parts to run, the test
programs to build, and nextest's filter.
"""

from __future__ import annotations

import argparse
import re
import subprocess
import sys
import textwrap
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path, PurePosixPath

from subjects import TABLE, Module, Subject, closest_folder, read_subjects, to_filter
from workspace import Crate, Target, Workspace

# The parts of a crate's folder that are compiled, or that its tests read.
CRATE_CONTENT = {"Cargo.toml", "build.rs", "proto", "src", "testdata", "tests"}
# A line of a program's root that changes no test.
DECLARATION = re.compile(r"(//.*|#!\[.*|mod \w+;)?")
HAS_TEST = re.compile(r"#\[(\w+::)?test\b")
LINE_WIDTH = 120


@dataclass
class Choice:
    # Each with a file for which it was chosen.
    subjects: dict[str, PurePosixPath] = field(default_factory=dict)
    crates: set[str] = field(default_factory=set)
    # Only their unit tests run.
    dependents: set[str] = field(default_factory=set)
    modules: set[Module] = field(default_factory=set)
    checks: set[str] = field(default_factory=set)
    files_without_subject: list[PurePosixPath] = field(default_factory=list)

    def all_modules(self) -> list[Module]:
        """Returns the crates and modules to test, without those that another one contains."""
        modules = self.modules | {Module(crate) for crate in self.crates}
        return sorted(module for module in modules if not any(other.contains(module) for other in modules - {module}))

    def needs(self, target: Target) -> bool:
        if target.kind != "test":
            return target.package in self.dependents or Module(target.package) in self.all_modules()
        return any(module.package == target.package and target.may_have("::".join(module.path)) for module in self.all_modules())

    def to_filter(self) -> str:
        units = "".join(f" + (package(={crate}) - kind(test))" for crate in sorted(self.dependents))
        return to_filter(self.all_modules()) + units


def git_files(command: str, *arguments: str) -> list[PurePosixPath]:
    names = subprocess.check_output(["git", command, "-z", *arguments], text=True)
    return [PurePosixPath(name) for name in names.split("\0") if name]


def changed_files(commit: str) -> list[PurePosixPath]:
    """Returns the files that were added, edited or deleted since this branch left the commit, committed or not."""
    changed = git_files("diff", "--name-only", "--no-renames", "--merge-base", commit, "--")
    return sorted({*changed, *git_files("ls-files", "--others", "--exclude-standard")})


def default_commit() -> str:
    """Returns the branch into which work is merged, so that all the commits of another branch count as changes."""
    for name in ["origin/main", "main"]:
        if subprocess.run(["git", "rev-parse", "--verify", name], capture_output=True).returncode == 0:
            return name
    return "HEAD"


def crate_of(workspace: Workspace, file: PurePosixPath) -> Crate | None:
    crates = {crate.folder: crate for crate in workspace.crates}
    crate = next((crates[folder] for folder in file.parents if folder in crates), None)
    return crate if crate and file.relative_to(crate.folder).parts[0] in CRATE_CONTENT else None


def program_of(workspace: Workspace, file: PurePosixPath) -> Target | None:
    """Returns the program of integration tests in whose folder the file is."""
    programs = [target for target in workspace.targets if target.kind == "test" and file.is_relative_to(target.root.parent)]
    return max(programs, key=lambda program: (program.root == file, program.root.name == "main.rs"), default=None)


def modules_that_use(program: Target, file: PurePosixPath) -> set[Module]:
    """Returns the modules of a program of integration tests that one of its own files can break."""
    folder = program.root.parent
    sources = {PurePosixPath(source): source.read_text() for source in Path(folder).rglob("*.rs")}
    if file == program.root or program.root.name != "main.rs":
        only_lists_modules = all(DECLARATION.fullmatch(line) for line in sources[program.root].splitlines())
        return set() if only_lists_modules else {Module(program.package)}
    if file.suffix == ".rs" and file not in sources:
        return set()
    with_tests = [source.with_suffix("") for source, code in sources.items() if HAS_TEST.search(code)]

    def module_of(path: PurePosixPath) -> Module:
        """Returns the nearest module that has tests. Helpers and data thus belong to the module of their folder."""
        places = [path.with_suffix(""), *path.parents]
        place = next(it for it in places if it == folder or any(source.is_relative_to(it) for source in with_tests))
        return Module(program.package, tuple(part for part in place.relative_to(folder).parts if part != "mod"))

    mention = f"crate::{'::'.join(module_of(file).path)}::"
    return {module_of(source) for source in [file, *(source for source, code in sources.items() if mention in code)]}


def choose(workspace: Workspace, subjects: list[Subject], files: list[PurePosixPath]) -> Choice:
    choice = Choice()
    for file in files:
        folder, program = closest_folder(subjects, file), program_of(workspace, file)
        # A test's own file breaks only tests, unless the table says that other code uses it too.
        if program and not (folder and folder.is_relative_to(program.root.parent)):
            choice.modules |= modules_that_use(program, file)
            # Modules may have been added or removed.
            if file == program.root or file.name == "mod.rs" or not Path(file).exists():
                choice.checks.add("selection")
        elif file.suffix == ".md" and folder != file and file.parts[0] != "docs":
            choice.checks.add("links")
        else:
            if crate := crate_of(workspace, file):
                choice.crates.add(crate.name)
            if not folder:
                choice.files_without_subject.append(file)
            for subject in (subject for subject in subjects if folder in subject.folders):
                choice.subjects.setdefault(subject.name, file)
                choice.modules.update(subject.modules, subject.main)
                choice.checks.update(subject.checks)
    choice.dependents = workspace.dependents(choice.crates) & {it.package for it in workspace.targets if it.kind != "test"}
    return choice


def explain(choice: Choice, subjects: list[Subject]) -> str:
    def listing(title: str, names: Iterable[object]) -> str:
        text = ", ".join(map(str, names))
        return text and textwrap.fill(f"{title}: {text}", LINE_WIDTH, subsequent_indent="    ", break_on_hyphens=False)

    lines = [
        *(f"Subject {name}, for {file}" for name, file in choice.subjects.items()),
        listing("All tests of", (module for module in choice.all_modules() if not module.path)),
        listing("The unit tests of", sorted(choice.dependents - {str(module) for module in choice.all_modules()})),
        listing("The modules", (module for module in choice.all_modules() if module.path)),
        listing("The checks", sorted(choice.checks)),
        listing("Left out: `make lint`, and the subjects", (it.name for it in subjects if it.name not in choice.subjects)),
        listing(f"Left out, because they are in no subject of {TABLE}", choice.files_without_subject),
        "" if choice.checks or choice.all_modules() else "No test runs.",
    ]
    return "\n".join(filter(None, lines))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", nargs="?", help="by default origin/main, or else main")
    commit = parser.parse_args().commit or default_commit()
    try:
        files = changed_files(commit)
    except subprocess.CalledProcessError:
        sys.exit(f"Can't compare this tree with {commit}. Name a commit, as in `make test-changed SINCE=HEAD~2`.")
    if not files:
        print(f"Nothing has changed since {commit}. SINCE=COMMIT names another commit.", file=sys.stderr)
        return
    workspace, subjects = Workspace(), read_subjects()
    choice = choose(workspace, subjects, files)
    count = "1 file has" if len(files) == 1 else f"{len(files)} files have"
    print(f"== {count} changed since {commit}", explain(choice, subjects), sep="\n", file=sys.stderr)
    programs = [target.id for target in workspace.targets if choice.needs(target)]
    print(" ".join(sorted(choice.checks)), " ".join(programs), choice.to_filter() if programs else "", sep="\n")


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as error:
        sys.exit(error.returncode)
