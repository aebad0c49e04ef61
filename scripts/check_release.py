"""Prints the version of the commit that is checked out, or exits with the reasons why it can't be released."""

from __future__ import annotations

import argparse
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
# Files and keys that repeat the version in Cargo.toml.
VERSION_FIELDS = [
    ("deploy/helm/squall/Chart.yaml", "version"),
    ("deploy/helm/squall/Chart.yaml", "appVersion"),
    ("deploy/ansible/galaxy.yml", "version"),
]
VERSION = re.compile(r"\d+\.\d+\.\d+")


def git(root: Path, *arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=root, text=True).rstrip()


def read_field(path: Path, key: str) -> str:
    found = re.search(rf'^{key} ?[:=] ?"?([^"\s]+)', path.read_text(), re.MULTILINE)
    return found[1] if found else "missing"


def read_version(root: Path) -> str:
    return read_field(root / "Cargo.toml", "version")


def version_problems(root: Path, version: str) -> Iterator[str]:
    for name, key in VERSION_FIELDS:
        if (found := read_field(root / name, key)) != version:
            yield f"{name}: {key} is {found}, but Cargo.toml has {version}"
    if f'name = "squall"\nversion = "{version}"' not in (root / "Cargo.lock").read_text():
        yield f"Cargo.lock doesn't have squall {version}: run `cargo update --workspace`"


def changelog_problems(root: Path, version: str) -> Iterator[str]:
    changelog = (root / "CHANGELOG.md").read_text()
    heading, _, changes = changelog.partition("\n## ")[2].partition("\n## ")[0].partition("\n")
    if heading != version:
        yield f"CHANGELOG.md: the first section must be '## {version}', not '## {heading}'"
    if not re.search(r"^[^#\s]", changes, re.MULTILINE):
        yield "CHANGELOG.md: the first section lists no changes"

    last = re.search(rf"^\| ({VERSION.pattern}) \| `(\w+)`", changelog.partition("\n## Releases\n")[2], re.MULTILINE)
    if not last:
        yield "CHANGELOG.md: the table under '## Releases' is missing"
        return
    if [*map(int, version.split("."))] <= [*map(int, last[1].split("."))]:
        yield f"Cargo.toml: {version} isn't newer than the last release, {last[1]}"
    if (compared := read_field(root / "scripts/last-release.sh", "release")) != last[2]:
        yield f"scripts/last-release.sh compares with {compared}, but the last release in CHANGELOG.md is {last[2]}"


def git_problems(root: Path, version: str, tag: str) -> Iterator[str]:
    if changes := git(root, "status", "--porcelain"):
        yield f"there are uncommitted changes:\n{changes}"
    expected = f"v{version}"
    on_commit = git(root, "tag", "--list", "v[0-9]*", "--points-at", "HEAD").split()
    for other in sorted({tag, *on_commit} - {"", expected}):
        yield f"the tag must be {expected}, not {other}"
    if git(root, "tag", "--list", expected) != git(root, "tag", "--list", expected, "--points-at", "HEAD"):
        yield f"the tag {expected} belongs to another commit"


def program_problems(programs: Path, version: str) -> Iterator[str]:
    for program, option in [(programs / "squall", "-V"), (programs / "st2", "--version")]:
        try:
            reported = subprocess.check_output([program, option], text=True, timeout=60).strip()
        except (OSError, subprocess.SubprocessError) as error:
            yield f"{program} doesn't run: {error}"
            continue
        if not reported.endswith(f" {version}"):
            yield f"{program} reports '{reported}', not {version}"


def find_problems(root: Path, tag: str = "", programs: Path | None = None) -> Iterator[str]:
    version = read_version(root)
    if not VERSION.fullmatch(version):
        yield f"Cargo.toml: the version must be MAJOR.MINOR.PATCH, not {version}"
        return
    yield from version_problems(root, version)
    yield from changelog_problems(root, version)
    yield from git_problems(root, version, tag)
    if programs:
        yield from program_problems(programs.resolve(), version)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tag", default="", help="git tag that must match the version")
    parser.add_argument("--programs", type=Path, help="directory of prebuilt programs that must have the version")
    arguments = parser.parse_args()
    if problems := list(find_problems(ROOT, arguments.tag, arguments.programs)):
        sys.exit("\n* ".join(["This commit can't be released:", *problems]))
    print(read_version(ROOT))
