"""Compares today's results with the recordings, and verifies the exceptions."""

from __future__ import annotations

import configparser
import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path

from timeouts import accepts_any_timeout

from .recordings import Recordings, family
from .upgrade_notes import sections_with
from .usage import Observation, is_at_least

EXCEPTIONS = Path(__file__).with_name("exceptions.ini")
REQUIRED_KEYS = {"usages", "releases", "old", "noted", "unchanged"}
OTHER_KEYS = {"new", "wrong because", "changed default"}
# The defaults that 0.5.0 changed on purpose, with the families in which they show.
CHANGED_DEFAULTS = {
    "summaries of mail": ["routes"],
    "incidents by key": ["routes"],
    "what a freeze holds": ["policies"],
    "the least permissions of new packs": ["operators"],
}
# The least length of a reason, and of a quotation.
MIN_WORDS = 5


@dataclass(frozen=True)
class Change:
    """An exception: results of releases that today's programs don't give, on purpose."""

    title: str
    patterns: list[str]
    releases: list[str]
    # `old` has text that only the old result contains, and `new` has text that only today's contains. Several entries
    # are alternatives. `new` can be empty.
    old: list[str]
    new: list[str]
    unchanged: str

    def covers(self, usage: str, release: str, result: str) -> bool:
        is_named = release in self.releases and any(fnmatchcase(usage, pattern) for pattern in self.patterns)
        return is_named and any(text in result for text in self.old)

    def affects(self, usage: str, recordings: Recordings) -> bool:
        return any(self.covers(usage, release, result) for release, result in promised(recordings, usage).items())


class InvalidExceptionsError(ValueError):
    """Its message has a line for each mistake."""


def entry_problems(entry: dict[str, str], notes: str) -> Iterator[str]:
    """Checks what an exception says, apart from its results."""
    yield from (f"`{key}` is missing" for key in sorted(REQUIRED_KEYS - set(entry)))
    yield from (f"unknown key `{key}`" for key in sorted(set(entry) - REQUIRED_KEYS - OTHER_KEYS))
    reason, default = entry.get("wrong because"), entry.get("changed default")
    if (reason is None) == (default is None):
        yield "it needs either `wrong because` or `changed default`"
    if reason and not (len(reason.split()) >= MIN_WORDS and reason.endswith(".")):
        yield f"`wrong because` must be a whole sentence, with at least {MIN_WORDS} words and a period"
    if default in CHANGED_DEFAULTS:
        for pattern in entry.get("usages", "").split():
            if family(pattern) not in CHANGED_DEFAULTS[default]:
                yield f"`{default}` concerns only {' and '.join(CHANGED_DEFAULTS[default])}, not {pattern}"
    elif default:
        yield f"the only changed defaults are: {'; '.join(CHANGED_DEFAULTS)}"
    if any(map(accepts_any_timeout, lines(entry, "new"))):
        yield "`new` accepts any timeout"
    releases = entry.get("releases", "").split()
    if not all(re.fullmatch(r"\d+\.\d+\.\d+", release) for release in releases):
        yield "`releases` must be versions such as 0.5.0, with spaces between them"
    elif "noted" in entry:
        yield from note_problems(entry["noted"], releases, default is not None, notes)


def note_problems(quotation: str, releases: list[str], is_default: bool, notes: str) -> Iterator[str]:
    sections = sections_with(quotation, notes)
    later = [section for section in sections if not any(is_at_least(release, section.release) for release in releases)]
    if len(quotation.split()) < MIN_WORDS:
        yield f"`noted` must quote at least {MIN_WORDS} words"
    elif not sections:
        yield "`noted` doesn't occur in the upgrade notes"
    elif not later:
        yield f"`noted` must be in the notes of a release after {' and '.join(releases)}"
    elif not any(section.is_about_defaults == is_default for section in later):
        yield f"`noted` must be among the {'changed defaults' if is_default else 'corrections'} in the upgrade notes"


def lines(entry: dict[str, str], key: str) -> list[str]:
    return [line for line in entry.get(key, "").splitlines() if line]


def read_changes(text: str, notes: str) -> list[Change]:
    """`notes` is the text of the upgrade notes."""
    parser = configparser.ConfigParser(interpolation=None)
    try:
        parser.read_string(text, EXCEPTIONS.name)
    except configparser.Error as error:
        raise InvalidExceptionsError(" ".join(str(error).split())) from error
    entries = {
        title: {key: value.strip() for key, value in parser[title].items() if value.strip()} for title in parser.sections()
    }
    if found := [
        f"exception [{title}]: {problem}" for title, entry in entries.items() for problem in entry_problems(entry, notes)
    ]:
        raise InvalidExceptionsError("\n".join(found))
    return [
        Change(
            title,
            entry["usages"].split(),
            entry["releases"].split(),
            lines(entry, "old"),
            lines(entry, "new"),
            entry["unchanged"],
        )
        for title, entry in entries.items()
    ]


def promised(recordings: Recordings, usage: str) -> dict[str, str]:
    """Returns the result of each release on which a usage works."""
    return {release: found.text for release, found in recordings.get(usage, {}).items() if found.works}


def kept(recordings: Recordings, usage: str, changes: list[Change]) -> dict[str, str]:
    """Like `promised`, but without the results that exceptions give up."""
    results = promised(recordings, usage).items()
    return {release: text for release, text in results if not any(change.covers(usage, release, text) for change in changes)}


def recording_problems(usages: Collection[str], recordings: Recordings, releases: Collection[str]) -> Iterator[str]:
    for usage in usages:
        if missing := [release for release in releases if release not in recordings.get(usage, {})]:
            yield f"not recorded on {', '.join(missing)}: {usage}"
    yield from (f"recorded, but no longer a usage: {usage}" for usage in recordings if usage not in usages)


def breaks(results: dict[str, Observation], recordings: Recordings, changes: list[Change]) -> Iterator[str]:
    for usage, today in sorted(results.items()):
        expected = promised(recordings, usage) if today.is_incomplete else kept(recordings, usage, changes)
        if differing := [f"  {release}: {text}" for release, text in sorted(expected.items()) if text != today.text]:
            yield "\n".join([f"broken: {usage}", *differing, f"  today: {today.text}"])


def failures(results: dict[str, Observation], recordings: Recordings, required: Collection[str]) -> Iterator[str]:
    """Yields the required usages that work neither today nor on any recorded release."""
    for usage, today in sorted(results.items()):
        if usage in required and not today.works and not promised(recordings, usage):
            yield f"broken: {usage}\n  no recorded release can do this, but it must work\n  today: {today.text}"


def neighbour_problems(change: Change, results: dict[str, Observation], recordings: Recordings) -> Iterator[str]:
    if change.unchanged not in recordings:
        yield f"the neighbour is an unknown usage: {change.unchanged}"
        return
    if family(change.unchanged) not in map(family, change.patterns):
        yield f"the neighbour must be of the same family: {change.unchanged}"
    for release in change.releases:
        recorded = promised(recordings, change.unchanged).get(release)
        if recorded is None:
            yield f"the neighbour doesn't work on {release}: {change.unchanged}"
        elif change.unchanged in results and results[change.unchanged].text != recorded:
            yield f"the neighbour has changed since {release}: {change.unchanged}"


def change_problems(
    change: Change, results: dict[str, Observation], recordings: Recordings, changes: list[Change]
) -> Iterator[str]:
    """Verifies an exception, as far as its usages have run."""
    old_results = [(usage, release, text) for usage in recordings for release, text in promised(recordings, usage).items()]
    covered = [result for result in old_results if change.covers(*result)]
    for pattern in change.patterns:
        for release in change.releases:
            if not any(fnmatchcase(usage, pattern) and release == other for usage, other, _ in covered):
                yield f"stale: no usage {pattern} has the old result on {release}"
    yield from neighbour_problems(change, results, recordings)
    for usage, release, old in covered:
        if not change.new and not kept(recordings, usage, changes):
            yield f"`new` is needed, because no release has today's result of {usage}"
        if usage not in results:
            continue
        new = results[usage].text
        if all(text in new for text in change.old if text in old):
            yield f"stale: {usage} still has the result of {release}\n  today: {new}"
        elif change.new and not any(text in new and text not in old for text in change.new):
            yield f"`new` isn't what has appeared in {usage}\n  {release}: {old}\n  today: {new}"


def problems(
    results: dict[str, Observation], recordings: Recordings, changes: list[Change], required: Collection[str] = ()
) -> list[str]:
    found = [*breaks(results, recordings, changes), *failures(results, recordings, required)]
    return found + [
        f"exception [{it.title}]: {problem}" for it in changes for problem in change_problems(it, results, recordings, changes)
    ]
