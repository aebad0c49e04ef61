"""Lists the crates, npm packages and scripts that nothing refers to, and exits with 1 if there are any.

The search is by name, so it needs no build, and covers the dependencies of tests and of the workspace too. A crate lists
dependencies that only generated code names, or that only enable a feature, in its Cargo.toml:

    [package.metadata]
    used-indirectly = ["prost"]
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

# The first segment of a path, or a crate that is imported as a whole.
CRATE_NAME = re.compile(r"\b(?<!\w::)(\w+)::|\b(?:use|extern crate) (\w+)")
COMMENT = re.compile(r"^\s*//.*", re.MULTILINE)
INCLUDED_MODULE = re.compile(r'#\[path = "(.+?)"\]')
WORKSPACE_DEPENDENCIES = re.compile(r"^\[workspace\.dependencies\]\n((?:(?!\[).*\n)*)", re.MULTILINE)


def list_files(folder: Path, *patterns: str) -> list[Path]:
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *patterns]
    names = subprocess.check_output(command, cwd=folder, text=True).split("\0")
    return [folder / name for name in names if (folder / name).is_file()]


def named_crates(source: Path) -> set[str]:
    code = COMMENT.sub("", source.read_text())
    names = {first or whole for first, whole in CRATE_NAME.findall(code)}
    for module in (source.parent / path for path in INCLUDED_MODULE.findall(code)):
        for included in module.parent.glob("**/*.rs" if module.name == "mod.rs" else module.name):
            names |= named_crates(included)
    return names


def unused_crates(root: Path) -> Iterator[str]:
    metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--format-version=1", "--no-deps"], cwd=root))
    named: dict[Path, set[str]] = {manifest.parent: set() for manifest in list_files(root, "*Cargo.toml")}
    for source in list_files(root, "*.rs"):
        named[next(folder for folder in source.parents if folder in named)] |= named_crates(source)

    declared: set[str] = set()
    for package in metadata["packages"]:
        manifest = Path(package["manifest_path"])
        dependencies = {dependency["rename"] or dependency["name"] for dependency in package["dependencies"]}
        declared |= dependencies
        # A crate depends on itself only to enable features for its tests.
        dependencies.discard(package["name"])
        # A library may also drop the hyphen of its package, as that of md-5 does.
        unnamed = {name for name in dependencies if not {name.replace("-", "_"), name.replace("-", "")} & named[manifest.parent]}
        excepted = set((package["metadata"] or {}).get("used-indirectly", []))
        for name in sorted(unnamed - excepted):
            yield f"{manifest.relative_to(root)}: remove {name}, or list it in package.metadata.used-indirectly"
        for name in sorted(excepted - unnamed):
            yield f"{manifest.relative_to(root)}: remove {name} from used-indirectly"

    for table in WORKSPACE_DEPENDENCIES.findall((root / "Cargo.toml").read_text()):
        for name in sorted(set(re.findall(r"^([\w-]+) =", table, re.MULTILINE)) - declared):
            yield f"Cargo.toml: no crate depends on {name}"


def unused_npm_packages(root: Path) -> Iterator[str]:
    code = "".join(source.read_text() for source in list_files(root, "web/src/*.ts", "web/src/*.tsx"))
    for name in json.loads((root / "web/package.json").read_text())["dependencies"]:
        if not re.search(rf'(from |import[ (])"{re.escape(name)}["/]', code):
            yield f"web/package.json: nothing imports {name}"


def unused_scripts(root: Path) -> Iterator[str]:
    """Yields the scripts that no script, test, configuration or page names. unittest finds those in scripts/tests."""
    patterns = ["Makefile", ".*/*", "scripts", "*.sh", "*.md", "*.toml", "*tests/*.rs", "web/test/*.ts", "*package.json"]
    sources = list_files(root, *patterns, ":!CHANGELOG.md", ":!scripts/tests")
    texts = {source: source.read_text(errors="replace") for source in sources}
    for script in list_files(root, "scripts", ":!scripts/tests"):
        mention = re.compile(rf"/{re.escape(script.name)}\b|\nfrom {re.escape(script.stem)} import ")
        if not any(script.stem in text and mention.search(text) for source, text in texts.items() if source != script):
            yield f"{script.relative_to(root)}: nothing runs or documents it"


def find_unused(root: Path) -> list[str]:
    return [*unused_crates(root), *unused_npm_packages(root), *unused_scripts(root)]


if __name__ == "__main__":
    sys.exit("\n".join(find_unused(Path(__file__).resolve().parents[1])) or None)
