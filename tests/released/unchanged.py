"""Finds the tests in a release's tree that today's tree has unchanged.

    unchanged.py PART TREE         exits with 0 if that is true of the whole part
    unchanged.py sdk-files TREE    prints the names of such files among the SDK's tests
"""

from __future__ import annotations

import re
import sys
from pathlib import Path

from examples import PACK_ADDITIONS, WALKTHROUGHS
from pages import ROOT, code_blocks

SDK_TESTS = "sdk/python/tests"


def read(path: Path) -> bytes | list[tuple[str, str]] | None:
    """Returns the content that affects tests. For a page, this is its code blocks."""
    if not path.is_file():
        return None
    if path.suffix == ".md":
        return [(block.language, block.text) for block in code_blocks(path.read_text())]
    return path.read_bytes()


def is_unchanged(part: str, released: Path) -> bool:
    # Today's lists of pages are the release's too, unless examples.py differs.
    patterns = {
        "sdk": [f"{SDK_TESTS}/**/*"],
        "manual": ["tests/manual/examples.py", "tests/manual/pages.py", "docs/recipes/*.md", *WALKTHROUGHS, *PACK_ADDITIONS],
    }
    files = [path for pattern in patterns.get(part, []) for path in released.glob(pattern)]
    return bool(files) and all(read(path) == read(ROOT / path.relative_to(released)) for path in files)


def unchanged_sdk_files(released: Path, current: Path) -> list[str]:
    """Returns the test files that are the same in both folders, as are all helpers and the test files that they name."""
    changed = {path for path in released.rglob("*") if read(path) != read(current / path.relative_to(released))}
    tests = set(released.glob("test_*.py"))
    if changed - tests:
        return []
    while changed:
        tests -= changed
        changed = {test for test in tests if any(re.search(rf"\b{path.stem}\b", test.read_text()) for path in changed)}
    return sorted(test.name for test in tests)


if __name__ == "__main__":
    subject, tree = sys.argv[1], Path(sys.argv[2])
    if subject == "sdk-files":
        print(*unchanged_sdk_files(tree / SDK_TESTS, ROOT / SDK_TESTS))
    else:
        sys.exit(0 if is_unchanged(subject, tree) else 1)
