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
REQUIRED_KEYS = {"usages", "releases", "old", "new", "unchanged"}
CHANGED_DEFAULTS = ("summaries of mail", "incidents by key", "what a freeze holds", "the least permissions of new packs")


@dataclass(frozen=True)
class Change:
    """An exception: results of releases that today's programs don't give, on purpose."""

    title: str
    patterns: list[str]
    releases: list[str]
    # Text that only the old result has, and text that only today's has. Several are alternatives.
    old: list[str]
    new: list[str]
    unchanged: str

    def names(self, usage: str) -> bool:
        return any(fnmatchcase(usage, pattern) for pattern in self.patterns)

    def covers(self, usage: str, release: str) -> bool:
        return release in self.releases and self.names(usage)


def read_changes(text: str) -> list[Change]:
    parser = ConfigParser(interpolation=None)
    parser.read_string(text)
    changes = []
    for title in parser.sections():
        entry = {key: value.strip() for key, value in parser[title].items() if value.strip()}
        if set(entry) not in (REQUIRED_KEYS | {"wrong because"}, REQUIRED_KEYS | {"changed default"}):
            raise ValueError(f"[{title}] must have {sorted(REQUIRED_KEYS)}, and either `wrong because` or `changed default`")
        if entry.get("changed default") not in (None, *CHANGED_DEFAULTS):
            raise ValueError(f"[{title}]: the only changed defaults are {CHANGED_DEFAULTS}")
        old, new = ([line for line in entry[key].splitlines() if line] for key in ("old", "new"))
        if any(map(accepts_any_timeout, new)):
            raise ValueError(f"[{title}] accepts any timeout")
        changes.append(Change(title, entry["usages"].split(), entry["releases"].split(), old, new, entry["unchanged"]))
    return changes


def promised(recordings: Recordings, usage: str) -> dict[str, str]:
    """Returns the result of each release on which a usage works."""
    return {release: found.text for release, found in recordings.get(usage, {}).items() if found.works}


def recording_problems(usages: Collection[str], recordings: Recordings, releases: Collection[str]) -> Iterator[str]:
    for usage in usages:
        if missing := [release for release in releases if release not in recordings.get(usage, {})]:
            yield f"not recorded on {', '.join(missing)}: {usage}"
    yield from (f"recorded, but no longer a usage: {usage}" for usage in recordings if usage not in usages)


def breaks(results: dict[str, Observation], recordings: Recordings, changes: list[Change]) -> Iterator[str]:
    for usage, today in sorted(results.items()):
        kept = promised(recordings, usage)
        if not today.is_incomplete:
            kept = {release: text for release, text in kept.items() if not any(it.covers(usage, release) for it in changes)}
        if differing := [f"  {release}: {text}" for release, text in sorted(kept.items()) if text != today.text]:
            yield "\n".join([f"broken: {usage}", *differing, f"  today: {today.text}"])


def change_problems(change: Change, results: dict[str, Observation], recordings: Recordings) -> Iterator[str]:
    """Verifies an exception, as far as its usages have run."""
    covered = [
        (usage, release) for usage in recordings for release in promised(recordings, usage) if change.covers(usage, release)
    ]
    for pattern in change.patterns:
        for release in change.releases:
            if not any(fnmatchcase(usage, pattern) and release == other for usage, other in covered):
                yield f"stale: no usage {pattern} works on {release}"
    if family(change.unchanged) not in {family(usage) for usage, _ in covered} or change.names(change.unchanged):
        yield f"the neighbour must be another usage of the same family: {change.unchanged}"
    for release in change.releases:
        recorded = promised(recordings, change.unchanged).get(release)
        if recorded is None:
            yield f"the neighbour doesn't work on {release}: {change.unchanged}"
        elif change.unchanged in results and results[change.unchanged].text != recorded:
            yield f"the neighbour has changed since {release}: {change.unchanged}"
    for usage, release in covered:
        if usage not in results:
            continue
        old, new = recordings[usage][release].text, results[usage].text
        if old == new:
            yield f"stale: {usage} has the result of {release}"
        elif not any(text in old and text not in new for text in change.old):
            yield f"`old` isn't what has gone from {usage}\n  {release}: {old}\n  today: {new}"
        elif not any(text in new and text not in old for text in change.new):
            yield f"`new` isn't what has appeared in {usage}\n  {release}: {old}\n  today: {new}"


def problems(results: dict[str, Observation], recordings: Recordings, changes: list[Change]) -> list[str]:
    found = list(breaks(results, recordings, changes))
    return found + [
        f"exception [{it.title}]: {problem}" for it in changes for problem in change_problems(it, results, recordings)
    ]
