"""Compares today's results with the recordings, and verifies the exceptions."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from configparser import ConfigParser
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path

from timeouts import accepts_any_timeout

from .recordings import Recordings, family
from .usage import Observation

EXCEPTIONS = Path(__file__).with_name("exceptions.ini")
REQUIRED_KEYS = {"usages", "releases", "old", "unchanged"}
CHANGED_DEFAULTS = ("summaries of mail", "incidents by key", "what a freeze holds", "the least permissions of new packs")


@dataclass(frozen=True)
class Change:
    """An exception: results of releases that today's programs don't give, on purpose."""

    title: str
    patterns: list[str]
    releases: list[str]
    # Text that only the old result has, and text that only today's has. Several are alternatives. `new` can be empty.
    old: list[str]
    new: list[str]
    unchanged: str

    def covers(self, usage: str, release: str, result: str) -> bool:
        is_named = release in self.releases and any(fnmatchcase(usage, pattern) for pattern in self.patterns)
        return is_named and any(text in result for text in self.old)

    def affects(self, usage: str, recordings: Recordings) -> bool:
        return any(self.covers(usage, release, result) for release, result in promised(recordings, usage).items())


def read_changes(text: str) -> list[Change]:
    parser = ConfigParser(interpolation=None)
    parser.read_string(text)
    changes = []
    for title in parser.sections():
        entry = {key: value.strip() for key, value in parser[title].items() if value.strip()}
        if set(entry) - {"new"} not in (REQUIRED_KEYS | {"wrong because"}, REQUIRED_KEYS | {"changed default"}):
            raise ValueError(f"[{title}] must have {sorted(REQUIRED_KEYS)}, and either `wrong because` or `changed default`")
        if entry.get("changed default") not in (None, *CHANGED_DEFAULTS):
            raise ValueError(f"[{title}]: the only changed defaults are {CHANGED_DEFAULTS}")
        old, new = ([line for line in entry.get(key, "").splitlines() if line] for key in ("old", "new"))
        if any(map(accepts_any_timeout, new)):
            raise ValueError(f"[{title}] accepts any timeout")
        changes.append(Change(title, entry["usages"].split(), entry["releases"].split(), old, new, entry["unchanged"]))
    return changes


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
    """Yields the usages that must work, but do so neither today nor on a release."""
    for usage, today in sorted(results.items()):
        if usage in required and not today.works and not promised(recordings, usage):
            yield f"broken: {usage}\n  no recorded release can do this, but it must work\n  today: {today.text}"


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
    if family(change.unchanged) not in map(family, change.patterns):
        yield f"the neighbour must be of the same family: {change.unchanged}"
    for release in change.releases:
        recorded = promised(recordings, change.unchanged).get(release)
        if recorded is None:
            yield f"the neighbour doesn't work on {release}: {change.unchanged}"
        elif change.unchanged in results and results[change.unchanged].text != recorded:
            yield f"the neighbour has changed since {release}: {change.unchanged}"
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
