"""The releases whose results are recorded. Run as a program, this prints the version and the commit of each."""

from __future__ import annotations

import re
from pathlib import Path

from .usage import FIRST_RELEASE, is_at_least

ROOT = Path(__file__).resolve().parents[2]


def releases() -> dict[str, str]:
    """Returns the commits by version, oldest first."""
    table = (ROOT / "CHANGELOG.md").read_text().partition("\n## Releases\n")[2]
    rows = re.findall(r"^\| (\d+\.\d+\.\d+) \| `(\w+)`", table, re.MULTILINE)
    return {version: commit for version, commit in reversed(rows) if is_at_least(version, FIRST_RELEASE)}


if __name__ == "__main__":
    for release in releases().items():
        print(*release)
