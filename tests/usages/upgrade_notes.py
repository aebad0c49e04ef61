"""Finds quotations in the upgrade notes."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).parents[2]
PAGES = ["docs/operations/upgrading.md", "docs/operations/earlier-upgrades.md"]
LINK = re.compile(r"\[([^\[\]]*)\]\([^()]*\)")


@dataclass(frozen=True)
class Section:
    release: str
    is_about_defaults: bool
    text: str


def read_notes() -> str:
    """Returns the notes of all releases."""
    return "\n".join((ROOT / page).read_text() for page in PAGES)


def plain(markdown: str) -> str:
    """Removes the targets of links, backticks and line breaks."""
    return " ".join(LINK.sub(r"\1", markdown).replace("`", "").split())


def sections_with(quotation: str, notes: str) -> list[Section]:
    sections = [
        Section(release, part.startswith("Changed defaults"), plain(part))
        for release, text in re.findall(r"(?ms)^## Upgrade to (\S+)$(.*?)(?=^##? |\Z)", notes)
        for part in text.split("\n### ")
    ]
    return [section for section in sections if plain(quotation) in section.text]
