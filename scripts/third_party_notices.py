"""Prints the license notices of what others have written in `squall` and `st2`: third_party_notices.py TARGET_TRIPLE.

They are read from the libraries in the bill of materials, and from the built manual. Each text is printed once, below the
names of all its users. The same sources give the same bytes.
"""

from __future__ import annotations

import gzip
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from bill_of_materials import ROOT, crates, npm_folders

LICENSE_FILE = re.compile(r"(?i)((un)?licen[cs]es?|copying|copyright|notices?)([-_.].*)?")
CODE_SUFFIXES = {".rs", ".c", ".h", ".js", ".ts", ".py", ".sh"}
UNSHIPPED_FOLDERS = {"tests", "examples", "benches", "node_modules"}
LEADING_COMMENTS = re.compile(r"(?:/\*.*?\*/\n?)+", re.DOTALL)
ATTRIBUTION = re.compile(r"(?i)licen[cs]e|copyright|original")
INTRODUCTION = """Third-party notices

The programs squall and st2 contain the following software. Each text comes with the components listed above it.
Where a component offers a choice of licenses, all of them are reproduced.
The source code of each crate is available at https://crates.io, and that of each npm package at https://www.npmjs.com.
The notices of Rust's standard library are in rust-standard-library.html."""


@dataclass(frozen=True, order=True)
class Notice:
    component: str
    text: str


def license_files(folder: Path) -> Iterator[Path]:
    """Yields a library's license files, including those of the libraries that it bundles."""
    for parent, folders, names in os.walk(folder):
        folders[:] = set(folders) - UNSHIPPED_FOLDERS
        is_license_folder = os.path.basename(parent).lower() == "licenses"
        paths = (Path(parent, name) for name in names if is_license_folder or LICENSE_FILE.fullmatch(name))
        yield from (path for path in paths if path.suffix not in CODE_SUFFIXES)


@cache
def standard_text(expression: str) -> str:
    """Returns the text of one of the licenses that a library without license files offers."""
    sysroot = subprocess.check_output(["rustc", "--print", "sysroot"], cwd=ROOT, text=True).strip()
    for name in sorted(expression.split(" OR ")):
        if (path := Path(sysroot, "share/doc/rust/licenses", f"{name}.txt")).is_file():
            return path.read_text(encoding="utf-8")
    return ""


def library_notices(name: str, expression: str, folder: Path, authors: Iterable[str] = ()) -> list[Notice]:
    if not folder.is_dir():
        sys.exit(f"{name} isn't installed in {folder}: run `make build` first")
    component = f"{name} ({expression})"
    texts = (path.read_text(encoding="utf-8", errors="replace") for path in license_files(folder))
    # Some crates were published with the target of a symbolic link in place of the text.
    if notices := [Notice(component, text) for text in texts if not text.startswith("../")]:
        return notices
    if not (text := standard_text(expression)):
        sys.exit(f"{name} has no license file, and the Rust toolchain has no text for '{expression}'")
    return [Notice(f"{component}, by {', '.join(authors) or 'its contributors'}", text)]


def crate_notices(target: str) -> Iterator[Notice]:
    command = ["cargo", "metadata", "--locked", "--format-version=1", "--filter-platform", target]
    metadata = json.loads(subprocess.check_output(command, cwd=ROOT))
    packages = {(package["name"], package["version"]): package for package in metadata["packages"]}
    for crate in set(crates(target)):
        package = packages[crate.name, crate.version]
        folder = Path(package["manifest_path"]).parent
        yield from library_notices(f"crate {crate.name} {crate.version}", crate.license, folder, package["authors"])


def npm_notices() -> Iterator[Notice]:
    for folder, package in npm_folders():
        yield from library_notices(f"npm package {package.name} {package.version}", package.license, folder)


def manual_notices(manual: Path) -> Iterator[Notice]:
    """mdBook ships its scripts, styles and icons without license files, so their notices are the comments in them."""
    yield Notice(
        "manual: mdBook's scripts and styles (MPL-2.0)",
        "The license is at https://mozilla.org/MPL/2.0/, and the source code at https://github.com/rust-lang/mdBook.",
    )
    for path in [*manual.glob("*.js.gz"), *manual.glob("*.css.gz")]:
        comments = LEADING_COMMENTS.match(gzip.decompress(path.read_bytes()).decode())
        if comments and ATTRIBUTION.search(comments[0]):
            yield Notice(f"manual: {path.stem}", comments[0])
            if "MIT" in comments[0].split():
                yield Notice(f"manual: {path.stem}", standard_text("MIT"))
    for comment in re.findall("<!--!(.*?)-->", gzip.decompress((manual / "index.html.gz").read_bytes()).decode()):
        yield Notice("manual: icons", comment)


def all_notices(target: str) -> Iterator[Notice]:
    yield from crate_notices(target)
    # A build without Node.js embeds neither of these.
    if (ROOT / "web/dist/ui").is_dir():
        yield from npm_notices()
    if (manual := ROOT / "web/dist/manual").is_dir():
        yield from manual_notices(manual)


def render(notices: Iterable[Notice]) -> str:
    groups: dict[str, list[Notice]] = {}
    for notice in sorted(notices):
        groups.setdefault(" ".join(notice.text.split()), []).append(notice)
    sections = [
        "\n".join(["=" * 80, *sorted({notice.component for notice in group}), "-" * 80, group[0].text.strip("\n")])
        for group in groups.values()
    ]
    return "\n\n".join([INTRODUCTION, *sections]) + "\n"


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    sys.stdout.buffer.write(render(all_notices(sys.argv[1])).encode())
